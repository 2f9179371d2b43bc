/* cli/submit/option_check.c: see option_check.h. */
#include "cli/submit/option_check.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/args/identity.h"
#include "cli/client/caller.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/submit/het.h"
#include "cli/submit/option_values.h"
#include "cli/submit/spank.h"
#include "cli/submit/x11.h"
#include "log/os/diag.h"

static int check_options(struct cli *c, struct cli_args *args, struct mu_err *err)
{
	return cli_check_option_values(c, args, err) ? err->code : cli_x11_check(c, args, err);
}

void cli_setenv(void *unused, const char *name, const char *value)
{
	setenv(name, value, 1);
}

void cli_export_submit_dir(void)
{
	char here[PATH_MAX];

	if (getcwd(here, sizeof here))
		setenv("SLURM_SUBMIT_DIR", here, 1);
}

/* Only a person at a terminal is told: some tools read the job's ID from the output and the errors together. */
static void warn_of_ignored_options(struct cli *c, const struct cli_args *args)
{
	/* A job's variables repeat its options, of which the submitter has been told. */
	bool is_in_job = getenv("SLURM_JOB_ID") != NULL;
	MU_CLEANUP(mu_buf_free) struct mu_buf names = {0};

	if (cli_args_has(args, OPT_quiet) || cli_args_has(args, OPT_parsable) || !isatty(STDERR_FILENO))
		return;
	for (int id = 0; id < OPT_COUNT; id++) {
		bool is_ignored = strncmp(mu_options[id].help, "ignored", strlen("ignored")) == 0;
		bool is_given = is_in_job ? cli_args_written(args, id) : cli_args_has(args, id);

		if (is_ignored && is_given)
			mu_buf_printf(&names, "%s--%s", names.len ? ", " : "", mu_options[id].name);
	}
	if (names.len)
		cli_warning(c, "ignoring %s; see muster-slurm(7)", (char *)names.data);
}

int cli_prepare_job_options(struct cli *c, struct cli_args *args, struct mu_err *err)
{
	if (check_options(c, args, err) ||
	    cli_take_identity(cli_args_value(args, OPT_uid), cli_args_value(args, OPT_gid), err))
		return err->code;
	warn_of_ignored_options(c, args);
	cli_export_options(c->command, args, cli_setenv, NULL);
	return cli_spank_take_options(args, err);
}

int cli_check_later_parts(struct cli *c, struct cli_part *parts, size_t count, struct mu_err *err)
{
	for (size_t i = 1; i < count; i++) {
		if (cli_args_has(&parts[i].args, OPT_uid) || cli_args_has(&parts[i].args, OPT_gid))
			return mu_fail(err, MU_EINVAL,
				       "--uid and --gid apply to all components: give them for the first");
		if (check_options(c, &parts[i].args, err) || cli_spank_take_options(&parts[i].args, err))
			return mu_wrap(err, "component %zu", i);
	}
	return 0;
}

int cli_prepare_parts(struct cli *c, struct cli_part *parts, size_t count, struct mu_err *err)
{
	return cli_prepare_job_options(c, &parts[0].args, err) ? err->code
							       : cli_check_later_parts(c, parts, count, err);
}

bool cli_wants_node_debug(struct cli *c, const struct cli_args *args)
{
	const char *level = cli_args_value(args, OPT_slurmd_debug);
	uint32_t slurm_uid = 0;
	enum diag_level parsed = DIAG_ERROR;

	if (!level || (!diag_level_parse(level, &parsed) && parsed <= DIAG_ERROR))
		return false;
	if (c->conf.slurm_user)
		(void)cli_user_id(c->conf.slurm_user, &slurm_uid, NULL);
	if (cli_uid() == 0 || cli_uid() == slurm_uid)
		return true;
	cli_error(c, "--slurmd-debug is ignored: only root and SlurmUser can use it");
	return false;
}
