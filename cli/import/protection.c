/* See protection.h. */
#include "cli/import/protection.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/client/active_config.h"
#include "cli/client/shown_config.h"
#include "proto/config/conf.h"
#include "proto/config/keep.h"

static const char *const private_kinds[] = {"accounts",	  "events",	  "jobs",  "nodes",
					    "partitions", "reservations", "usage", "users"};

/* For how long Slurm keeps something. No text means for ever. */
struct period {
	const char *text;
	int64_t sec;
};

struct database {
	struct mu_arena *arena;
	const char *config; /* slurmdbd's part of sacctmgr show config */
};

/* The kinds that are in either list. */
static const char *join_private(const char *a, const char *b, struct mu_arena *arena)
{
	const char *list = "", *both = mu_arena_printf(arena, "%s,%s", a, b);

	for (size_t i = 0; i < sizeof private_kinds / sizeof *private_kinds; i++) {
		const char *kind = private_kinds[i];
		const char *singular = mu_arena_printf(arena, "%.*s", (int)strlen(kind) - 1, kind);

		if (mu_list_has(both, kind) || mu_list_has(both, singular) || mu_list_has(both, "all"))
			list = mu_arena_printf(arena, "%s%s%s", list, *list ? "," : "", kind);
	}
	return list;
}

static const char *setting(const struct database *d, const char *key)
{
	return shown_config_value(d->config, key, d->arena);
}

static bool is_yes(const struct database *d, const char *key)
{
	return strcasecmp(setting(d, key), "yes") == 0;
}

/* What Slurm archives is not lost, and Muster has no such archive, so it keeps that. Slurm purges only at the start of a
 * month, day or hour (slurmdbd.conf(5)), and so keeps a record for up to one more. */
static struct period purge_period(const struct database *d, const char *purge_key, const char *archive_key)
{
	const char *script = setting(d, "ArchiveScript");
	char *unit, text[MU_KEEP_TEXT];
	int64_t count = strtoll(setting(d, purge_key), &unit, 10);
	struct period period = {0};

	if (count <= 0 || count >= INT32_MAX || is_yes(d, archive_key) || *script == '/')
		return period;
	unit += strspn(unit, " ");
	period.text = mu_arena_printf(d->arena, "%" PRId64 "%s", count + 1, unit);
	if (mu_keep_parse(period.text, &period.sec, text, NULL))
		return (struct period){0};
	return period;
}

static struct period longer(struct period a, struct period b)
{
	if (!a.text || !b.text)
		return (struct period){0};
	return a.sec > b.sec ? a : b;
}

static void read_retention(const struct database *d, struct protection *p)
{
	/* Muster computes its reports from the records, where Slurm has tables of usage. */
	struct period usage = purge_period(d, "PurgeUsageAfter", "ArchiveUsage");
	struct period jobs = purge_period(d, "PurgeJobAfter", "ArchiveJobs");
	struct period scripts = purge_period(d, "PurgeJobScriptAfter", "ArchiveJobScript");
	struct period periods[MU_KEEP_TIERS] = {
	    [MU_KEEP_EVENTS] = jobs, /* The log's entries have all that a job's record has. */
	    [MU_KEEP_SCRIPTS] = scripts.text ? scripts : jobs,
	    [MU_KEEP_JOB_DETAILS] = jobs,
	    [MU_KEEP_JOBS] = longer(jobs, usage),
	    [MU_KEEP_STEPS] = purge_period(d, "PurgeStepAfter", "ArchiveSteps"),
	    [MU_KEEP_NODES] = longer(purge_period(d, "PurgeEventAfter", "ArchiveEvents"), usage),
	    [MU_KEEP_RESERVATIONS] = longer(purge_period(d, "PurgeResvAfter", "ArchiveResvs"), usage),
	    [MU_KEEP_ACTS] = purge_period(d, "PurgeTXNAfter", "ArchiveTXN")};

	for (enum mu_keep_tier tier = 0; tier < MU_KEEP_TIERS; tier++)
		if (periods[tier].text)
			p->retention = mu_arena_printf(d->arena, "%s%s=%s\n", p->retention, mu_keep_key(tier),
						       periods[tier].text);
	p->keeps_archived_jobs = strtoll(setting(d, "PurgeJobAfter"), NULL, 10) > 0 && !jobs.text;
}

int protection_read(const struct move *m, const char *also_private, struct protection *ret,
		    struct mu_err *err)
{
	struct database d = {.arena = &m->cli->arena};
	char *text;

	*ret = (struct protection){
	    .private_data = join_private(m->slurm_private_data, also_private ? also_private : "", d.arena),
	    .retention = ""};
	if (!m->slurm_has_database)
		return 0;
	if (slurm_run(m, WORDS("sacctmgr", "show", "config"), d.arena, &text, err))
		return err->code;
	d.config = strstr(text, "SlurmDBD configuration");
	if (!d.config || !*setting(&d, "PrivateData"))
		return mu_fail(err, MU_EIO,
			       "Slurm's sacctmgr show config lacks the PrivateData of slurmdbd; check that "
			       "slurmdbd runs");
	ret->private_data = join_private(ret->private_data, setting(&d, "PrivateData"), d.arena);
	ret->disables_coordinators = is_yes(&d, "DisableCoordDBD");
	read_retention(&d, ret);
	return 0;
}

const char *protection_lines(const struct move *m, const struct protection *p)
{
	struct mu_arena *arena = &m->cli->arena;

	for (char *rest = mu_arena_strdup(arena, p->retention); *rest;)
		move_report("Purging:  %s", strsep(&rest, "\n"));
	if (p->keeps_archived_jobs)
		move_report("Purging:  job records stay, because Slurm keeps an archive of them; to purge "
			    "them, set MusterKeepJobs");
	if (!*p->private_data)
		return p->retention;
	move_report("Privacy:  PrivateData=%s", p->private_data);
	return mu_arena_printf(arena, "PrivateData=%s\n%s", p->private_data, p->retention);
}

int protection_check(const struct move *m, const struct protection *p, struct mu_err *err)
{
	const Mu__ConfigRow *own;

	if (muster_held_config(m->cli, &own, err))
		return err->code;
	const char *present = join_private(mu_conf_PrivateData(own->config), "", &m->cli->arena);
	const char *needed = join_private(present, p->private_data, &m->cli->arena);

	if (strcmp(present, needed) == 0)
		return 0;
	return mu_fail(
	    err, MU_EINVAL,
	    "Slurm keeps more private than Muster; set PrivateData=%s in muster.conf, run scontrol "
	    "reconfigure, and repeat the command",
	    needed);
}
