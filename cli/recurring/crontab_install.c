/* cli/recurring/crontab_install.c: see crontab_install.h. */
#include "cli/recurring/crontab_install.h"

#include <string.h>
#include <strings.h>

#include "cli/client/active_config.h"
#include "cli/client/ask.h"
#include "cli/client/message.h"
#include "cli/client/query.h"
#include "cli/recurring/crontab_file.h"
#include "cli/submit/allocate.h"
#include "cli/submit/filter.h"
#include "cli/submit/option_check.h"
#include "cli/submit/spec.h"
#include "cli/submit/srun_image.h"
#include "log/os/nss.h"
#include "proto/config/conf.h"
#include "proto/schema/bytes.h"

/* Everyone sees a job's name and command, so they leave out arguments and assignments, which may be secret. */
static char *program_of(const char *command, struct mu_arena *arena)
{
	size_t len = strcspn(command, " \t;&|<>=");

	return len && len <= 200 && command[len] != '=' ? mu_arena_printf(arena, "%.*s", (int)len, command)
							: "scrontab";
}

/* The job gets its owner's login environment on the node, and nothing of this process's. */
static int make_environment(struct cli *c, const Mu__JobSpec *spec, const char *home, Mu__CronEntryAsk *ret,
			    struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf env = {0};
	char *const base[] = {NULL};
	int rc = cli_environment_make(spec->export, base, &env, err);

	if (rc)
		return rc;
	mu_buf_printf(&env, "SLURM_SUBMIT_DIR=%s%c", home, 0);
	if (spec->export)
		mu_buf_printf(&env, "SLURM_EXPORT_ENV=%s%c", spec->export, 0);
	ret->environment = (ProtobufCBinaryData){env.len, mu_arena_dup(&c->arena, env.data, env.len)};
	return 0;
}

static int make_spec(struct cli *c, struct crontab_entry *entry, const char *home, Mu__JobSpec *ret,
		     struct mu_err *err)
{
	struct cli_args *options = &entry->options;

	if (cli_filter_options(c, options, NULL, err))
		return MU_EINVAL;
	const char *export = cli_args_value(options, OPT_export), *dir = cli_args_value(options, OPT_chdir);
	char *const login[] = {"--get-user-env"};
	int rc = 0;

	if (!cli_args_has(options, OPT_get_user_env) && (!export || strcasecmp(export, "NIL") != 0))
		rc = cli_args_words(options, MU_SBATCH, CLI_SCRIPT, login, 1, false, &c->arena, err);
	if (rc || cli_prepare_job_options(c, options, err) || cli_spec_make(options, &c->arena, ret, err) ||
	    cli_spec_hosts(options, false, &c->arena, ret, err) || cli_spec_job(c, options, ret, err) ||
	    cli_image_ask(c, options, &ret->image, &ret->container, err))
		return MU_EINVAL;
	ret->has_batch = ret->batch = ret->has_command = ret->has_work_dir = 1;
	ret->cron = entry->schedule;
	ret->command = mu_bytes_of(program_of(entry->command, &c->arena));
	if (!ret->name)
		ret->name = (char *)ret->command.data;
	if (!dir)
		ret->work_dir = mu_bytes_of(mu_arena_strdup(&c->arena, home));
	else if (*dir != '/')
		ret->work_dir = mu_bytes_of(mu_arena_printf(&c->arena, "%s/%s", home, dir));
	return cli_spec_surroundings(c, "scrontab", 0, NULL, ret, err);
}

static int make_entry(struct cli *c, struct crontab_entry *entry, const char *home, Mu__CronEntryAsk *ret,
		      struct mu_err *err)
{
	mu__cron_entry_ask__init(ret);
	ret->spec = mu_arena_alloc(&c->arena, sizeof *ret->spec);
	mu__job_spec__init(ret->spec);
	ret->has_first_line = ret->has_last_line = ret->has_script = ret->has_environment = 1;
	ret->first_line = entry->first_line;
	ret->last_line = entry->last_line;
	ret->script = mu_bytes_of(
	    mu_arena_printf(&c->arena, "#!/bin/sh\n# scrontab: %s\n\n%s\n", entry->schedule, entry->command));
	c->command = MU_SBATCH;
	int rc = make_spec(c, entry, home, ret->spec, err);

	c->command = MU_SCRONTAB;
	return rc ? rc : make_environment(c, ret->spec, home, ret, err);
}

static int send_table(struct cli *c, uint32_t uid, Mu__CronTableAsk *ask, struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__Reply *reply = NULL;

	ask->has_uid = 1;
	ask->uid = uid;
	request.ask_case = MU__REQUEST__ASK_CRON_TABLE;
	request.cron_table = ask;
	return cli_ask_done(c, &request, &reply, err);
}

int crontab_fetch(struct cli *c, uint32_t uid, char **ret_text, struct mu_err *err)
{
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_CRONTAB);
	Mu__CronTableRow *row = NULL;

	query.uid = &uid;
	query.n_uid = 1;
	c->exact_text = true;
	int rc = cli_query_one(c, &query, &mu__cron_table_row__descriptor, (void **)&row, err);

	c->exact_text = false;
	*ret_text = row ? row->text : NULL;
	return rc;
}

int crontab_check_enabled(struct cli *c, struct mu_err *err)
{
	const Mu__ConfigRow *row = NULL;
	int rc = muster_held_config(c, &row, err);

	if (rc || mu_conf_ScronParameters_enable(row->config))
		return rc;
	return mu_fail(err, MU_EDISABLED,
		       "scrontab is disabled on this cluster; it needs ScronParameters=enable");
}

int crontab_install(struct cli *c, uint32_t uid, const char *name, struct mu_view text, struct mu_err *err)
{
	struct crontab *table = mu_arena_alloc(&c->arena, sizeof *table);
	Mu__CronEntryAsk *entries[MU_CRON_ENTRIES_MAX];
	Mu__CronTableAsk ask = MU__CRON_TABLE_ASK__INIT;
	const struct passwd *user = nss_user_by_id(uid, &c->arena);

	if (!user)
		return mu_fail(err, MU_EUSER, "there is no user with ID %u on this host", uid);
	const char *home = *user->pw_dir == '/' ? user->pw_dir : "/";

	table->plugin_options = c->plugin_options;
	int rc = crontab_parse(name, (const char *)text.data, text.len, &c->arena, table, err);

	if (rc)
		return rc;
	for (size_t i = 0; i < table->count; i++) {
		entries[i] = mu_arena_alloc(&c->arena, sizeof *entries[i]);
		rc = make_entry(c, &table->entry[i], home, entries[i], err);
		if (rc) {
			mu_wrap(err, "line %u", table->entry[i].last_line);
			return rc;
		}
	}
	ask.text = table->text;
	ask.entry = entries;
	ask.n_entry = table->count;
	rc = send_table(c, uid, &ask, err);
	for (size_t i = 0; !rc && i < table->warning_count; i++)
		cli_warning(c, "%s", table->warning[i]);
	return rc;
}

int crontab_remove(struct cli *c, uint32_t uid, struct mu_err *err)
{
	Mu__CronTableAsk ask = MU__CRON_TABLE_ASK__INIT;

	return send_table(c, uid, &ask, err);
}
