/* log/ctld/upgrade_actions.c: see upgrade_actions.h. */
#include "log/ctld/upgrade_actions.h"

#include <string.h>

#include "log/shared/setup.h"
#include "proto/config/conf_cgroup.h"
#include "proto/config/keys.h"

enum time { BEFORE, AFTER };

struct action {
	const char *topic, *text;
	uint32_t feature_version;
	enum time time;
	bool applies;
};

static bool is_set(const Mu__Config *config, enum mu_conf_key key)
{
	return strcmp(mu_conf_text(config, key), mu_conf_text(NULL, key)) != 0;
}

static bool has_gres(const Mu__Config *config)
{
	for (size_t i = 0; i < config->n_node; i++)
		if (config->node[i]->n_gres)
			return true;
	return is_set(config, MU_KEY_GresTypes);
}

#define ALWAYS true
#define HAS_GRES has_gres(config)
#define KEY(name) is_set(config, MU_KEY_##name)
#define OPTION(name) mu_conf_word_given(config, MU_WORD_##name)

/* Only a running cluster knows whether its dynamic nodes have a Topology, so any that allows such nodes counts. */
static bool has_setting_ignored_by_0_3(const Mu__Config *config)
{
	bool backfill =
	    OPTION(SchedulerParameters_assoc_limit_stop) || OPTION(SchedulerParameters_bf_min_age_reserve);
	bool ranks = OPTION(TopologyParam_BlockAsNodeRank) || OPTION(TopologyParam_SwitchAsNodeRank);
	bool no_cgroups = mu_cgroup_conf_is_disabled(config, false);
	bool restart = OPTION(SlurmctldParameters_reconfig_on_restart);

	return backfill || ranks || no_cgroups || restart || KEY(DisableRootJobs) || KEY(MaxNodeCount);
}

/* NULL for the current feature version. */
static const char *release_of(uint32_t feature_version)
{
#define MU_UPGRADE_FROM(version, release) \
	if (feature_version == (version)) \
		return release;
#define MU_UPGRADE_ACTION(...)
#include "log/ctld/upgrade_actions.def"
#undef MU_UPGRADE_FROM
#undef MU_UPGRADE_ACTION
	return NULL;
}

/* Leaves out the backquotes, which are for the manual. */
static void print_action(const struct action *action, FILE *out)
{
	fprintf(out, "  %s: ", action->topic);
	for (const char *at = action->text; *at; at++)
		if (*at != '`')
			fputc(*at, out);
	fputc('\n', out);
}

static void print_actions(const Mu__Config *config, uint32_t feature_version, enum time time, FILE *out)
{
	const struct action actions[] = {
#define MU_UPGRADE_FROM(...)
#define MU_UPGRADE_ACTION(topic, version, when, condition, page, text) \
	{topic, text, version, when, condition},
#include "log/ctld/upgrade_actions.def"
	};
	const char *heading = time == BEFORE ? "Before the upgrade:\n" : "When all hosts are upgraded:\n";

	fputs(heading, out);
	for (size_t i = 0; i < sizeof actions / sizeof *actions; i++)
		if (actions[i].applies && actions[i].time == time &&
		    feature_version <= actions[i].feature_version)
			print_action(&actions[i], out);
}

static int read_feature_version(const Mu__Config *config, const char *name, uint32_t *ret, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct view *view = NULL;
	int code = ctl_archive_open(ctl_archive_dir(config, name, &arena), NULL, NULL, &arena, &view, err);

	if (!code)
		code = view_feature_version(view, ret, err);
	view_close(view);
	return code;
}

void upgrade_actions_print(const Mu__Config *config, const char *name, FILE *out)
{
	struct mu_err err = {0};
	uint32_t feature_version = 0;
	int code = read_feature_version(config, name, &feature_version, &err);

	if (code && code != MU_ENOENT)
		fprintf(out, "Whether an upgrade needs any action was not checked: %s\n\n", err.text);
	if (code || !release_of(feature_version))
		return;
	fprintf(out,
		"This cluster has feature version %u, that of Muster %s. The manual's page upgrading.md has "
		"the procedure.\n",
		feature_version, release_of(feature_version));
	print_actions(config, feature_version, BEFORE, out);
	print_actions(config, feature_version, AFTER, out);
	fputs("  Reconfiguration: Run scontrol reconfigure when muster controller list shows the new feature "
	      "version.\n\n",
	      out);
}
