/* cli/submit/submitter.c: see submitter.h. */
#include "cli/submit/submitter.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "cli/client/conf.h"
#include "cli/submit/option_values.h"
#include "cli/submit/spec.h"
#include "proto/base/text_file.h"
#include "proto/value/export_mask.h"

enum { ENVIRONMENT_MAX = 3 << 20, LINE_BYTES = 16384 };

const char *cli_absolute_path(struct mu_arena *arena, const char *path)
{
	char *cwd;
	const char *full;

	if (path[0] == '/')
		return path;
	cwd = getcwd(NULL, 0);
	full = mu_arena_printf(arena, "%s/%s", cwd ? cwd : "", path);
	free(cwd);
	return full;
}

static char *printable_line(struct mu_arena *arena, const char *name, int argc, char **argv)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf line = {0};
	char **masked = mu_export_mask_words(name, (size_t)argc, argv, arena);

	mu_buf_str(&line, name);
	for (int i = 0; i < argc && line.len < LINE_BYTES; i++)
		mu_buf_printf(&line, " %s", masked[i]);
	for (size_t i = 0; i < line.len; i++) {
		if (line.data[i] == '\n' || line.data[i] == '\t')
			line.data[i] = ' ';
		else if (line.data[i] < 0x20 || line.data[i] == 0x7f)
			line.data[i] = '?';
	}
	return mu_arena_strdup(arena, (char *)line.data);
}

static bool is_ascii(const char *p)
{
	while (*p && (unsigned char)*p < 0x80)
		p++;
	return !*p;
}

static void make_work_dir_absolute(struct mu_arena *arena, Mu__JobSpec *spec)
{
	const char *dir = spec->has_work_dir && spec->work_dir.len ? (char *)spec->work_dir.data : ".";

	if (dir[0] == '/')
		return;
	char *full = mu_arena_strdup(arena, cli_absolute_path(arena, dir));
	size_t len = strlen(full);

	if (len > 2 && strcmp(full + len - 2, "/.") == 0)
		full[len - 2] = '\0';
	spec->has_work_dir = 1;
	spec->work_dir = (ProtobufCBinaryData){strlen(full), (uint8_t *)full};
}

mode_t cli_submitter_umask(mode_t mask)
{
	const char *given = getenv("SLURM_UMASK");

	return given && *given ? (mode_t)strtoul(given, NULL, 8) & 0777 : mask;
}

int cli_describe_submitter(struct cli *c, const char *command, int argc, char **argv, mode_t mask,
			   Mu__JobSpec *spec, struct mu_err *err)
{
	char host[256] = "";
	const char *line = printable_line(&c->arena, command, argc, argv);

	gethostname(host, sizeof host - 1);
	spec->has_batch = 1;
	spec->submit_host = mu_arena_strdup(&c->arena, host);
	spec->has_submit_sid = spec->has_umask = 1;
	spec->submit_sid = (uint32_t)getsid(0);
	spec->umask = cli_submitter_umask(mask);
	if (spec->name)
		spec->name = mu_text_to_utf8(spec->name, strlen(spec->name), &c->arena);
	if (spec->comment)
		spec->comment = mu_text_to_utf8(spec->comment, strlen(spec->comment), &c->arena);
	spec->submit_line = (char *)(is_ascii(line) ? line : command);
	make_work_dir_absolute(&c->arena, spec);
	int rc = cli_spec_check(spec, err);

	return rc ? rc : cli_check_against_config(c, spec, err);
}

bool cli_has_variable(const struct mu_buf *env, const char *prefix)
{
	for (size_t at = 0; at < env->len; at += strlen((char *)env->data + at) + 1)
		if (strncmp((char *)env->data + at, prefix, strlen(prefix)) == 0)
			return true;
	return false;
}

int cli_batch_environment(struct cli *c, const struct cli_args *args, const char *export,
			  char *const *variables, struct mu_buf *env, struct mu_err *err)
{
	const char *file = cli_args_value(args, OPT_export_file);
	int rc;

	if (file) {
		char *text;
		size_t len;

		if (strspn(file, "0123456789") == strlen(file) && strtoul(file, NULL, 10) > STDERR_FILENO)
			file = mu_arena_printf(&c->arena, "/dev/fd/%s", file);
		rc = cli_read_file(file, ENVIRONMENT_MAX, &c->arena, &text, &len, err);
		if (rc)
			return mu_wrap(err, "Could not open user environment file %s", file);
		mu_buf_add(env, text, len);
		if (len && text[len - 1])
			mu_buf_add(env, "", 1);
	}
	MU_CLEANUP(mu_buf_free) struct mu_buf exported = {0};

	rc = file && !export ? 0 : cli_environment_make(export, variables, &exported, err);
	if (rc)
		return rc;
	for (size_t at = 0; at < exported.len; at += strlen((char *)exported.data + at) + 1) {
		const char *entry = (char *)exported.data + at;

		if (!file || !cli_has_variable(
				 env, mu_arena_printf(&c->arena, "%.*s=", (int)strcspn(entry, "="), entry)))
			mu_buf_add(env, entry, strlen(entry) + 1);
	}
	cli_environment_limits(cli_propagate(args), env);
	/* The default for the job's steps, unless the caller has set one. */
	const char *for_steps = getenv("SLURM_EXPORT_ENV");

	if (export && strcasecmp(export, "ALL") != 0 && !cli_has_variable(env, "SLURM_EXPORT_ENV="))
		mu_buf_printf(env, "SLURM_EXPORT_ENV=%s%c", for_steps ? for_steps : export, 0);
	if (env->len > ENVIRONMENT_MAX)
		return mu_fail(
		    err, MU_ELIMIT,
		    "The environment is %zu bytes, but the maximum for a job is %d; reduce it with --export",
		    env->len, ENVIRONMENT_MAX);
	return 0;
}
