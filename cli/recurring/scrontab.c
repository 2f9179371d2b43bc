/* cli/recurring/scrontab.c: lists, edits, installs and removes a user's table of recurring jobs. */
#include "cli/recurring/scrontab.h"

#include <string.h>
#include <unistd.h>

#include "cli/args/option.h"
#include "cli/client/caller.h"
#include "cli/client/conf.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/client/safe_text.h"
#include "cli/recurring/crontab_edit.h"
#include "cli/recurring/crontab_install.h"
#include "cli/submit/spec.h"

static int read_stdin(struct cli *c, char **ret_text, size_t *ret_len, struct mu_err *err)
{
	*ret_text = mu_arena_alloc(&c->arena, CLI_SCRIPT_MAX + 1);
	*ret_len = fread(*ret_text, 1, CLI_SCRIPT_MAX + 1, stdin);
	if (ferror(stdin))
		return mu_fail(err, MU_EIO, "cannot read standard input: %m");
	return *ret_len > CLI_SCRIPT_MAX ? mu_fail(err, MU_ELIMIT, "standard input is too large for a table")
					 : 0;
}

/* PATH is NULL if no file was named. */
static int install(struct cli *c, uint32_t uid, const char *path, struct mu_err *err)
{
	bool from_stdin = !path || strcmp(path, "-") == 0;
	char *text = NULL;
	size_t len = 0;
	int rc = from_stdin ? read_stdin(c, &text, &len, err)
			    : cli_read_file(path, CLI_SCRIPT_MAX, &c->arena, &text, &len, err);

	if (rc)
		return rc;
	if (!path && !len)
		return mu_fail(err, MU_EINVAL, "standard input is empty; use -e, -l, -r or a file");
	return crontab_install(c, uid, from_stdin ? "standard input" : path,
			       (struct mu_view){(uint8_t *)text, len}, err);
}

static int check_arguments(struct cli *c, const struct cli_args *args, uint32_t *ret_uid, struct mu_err *err)
{
	const char *user = cli_args_value(args, OPT_cron_user);
	size_t actions = args->word_count + cli_args_has(args, OPT_cron_edit) +
			 cli_args_has(args, OPT_cron_list) + cli_args_has(args, OPT_cron_remove);

	if (actions > 1)
		return mu_fail(err, MU_EINVAL, "give only one of -e, -l, -r and a file");
	if (cli_args_has(args, OPT_at) && !cli_args_has(args, OPT_cron_list))
		return mu_fail(err, MU_EINVAL, "--at can be used only with -l");
	*ret_uid = cli_uid();
	if (user && cli_user_id(user, ret_uid, NULL))
		return mu_fail(err, MU_EUSER, "Invalid user %s", user);
	int rc = cli_one_cluster(c, args, err);

	return rc ? rc : cli_take_at(c, args, err);
}

/* Returns an exit code, or an error for the caller to print. */
static int run(struct cli *c, const struct cli_args *args, uint32_t uid, struct mu_err *err)
{
	bool list = cli_args_has(args, OPT_cron_list), remove = cli_args_has(args, OPT_cron_remove);
	bool edit = cli_args_has(args, OPT_cron_edit) || (!args->word_count && isatty(STDIN_FILENO));
	char *text = NULL;
	int rc = list || remove ? 0 : crontab_check_enabled(c, err);

	if (!rc && (list || remove || edit))
		rc = crontab_fetch(c, uid, &text, err);
	if (rc)
		return rc;
	if (!list && !remove)
		return edit ? crontab_edit(c, uid, text)
			    : install(c, uid, args->word_count ? args->words[0] : NULL, err);
	if (!text) {
		(void)fprintf(stderr, "no crontab for %s\n", cli_user_name(&c->arena, uid));
		return 1;
	}
	if (remove)
		return crontab_remove(c, uid, err);
	cli_print_verbatim(c, text, strlen(text));
	return 0;
}

int cli_scrontab(struct cli *c, int argc, char **argv)
{
	struct cli_args args = {0};
	struct mu_err err = {0};
	uint32_t uid = 0;
	int rc = 0;

	if (cli_begin(c, argc, argv, false, &args, &rc))
		return rc;
	rc = check_arguments(c, &args, &uid, &err);
	if (!rc)
		rc = run(c, &args, uid, &err);
	if (rc < 0)
		cli_error(c, "%s", err.text);
	return rc != 0;
}
