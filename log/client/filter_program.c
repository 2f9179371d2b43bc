/* log/client/filter_program.c: see filter_program.h. */
#include "log/client/filter_program.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "log/os/spawn.h"
#include "proto/base/buf.h"
#include "proto/config/conf.h"
#include "proto/config/submit_plugins.h"

const char *filter_program_name(const Mu__Config *config)
{
	return strcmp(mu_conf_MusterLuaVersion(config), "5.4") == 0 ? "muster-filter-lua5.4"
								    : "muster-filter";
}

int filter_program_find(const char *name, struct mu_arena *arena, char **ret_path, struct mu_err *err)
{
	*ret_path = spawn_find(name, SPAWN_LIBEXEC, arena);
	if (*ret_path)
		return 0;
	return mu_fail(err, MU_ENOENT, "the program %s, which comes with musterd, is not installed", name);
}

char *filter_script_path(const char *conf_path, struct mu_arena *arena)
{
	const char *slash = strrchr(conf_path, '/');

	return mu_arena_printf(arena, "%.*s" MU_SUBMIT_SCRIPT, slash ? (int)(slash + 1 - conf_path) : 0,
			       conf_path);
}

static int run_check(const Mu__Config *config, const char *option, const char *script, uint32_t slurm_uid,
		     struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	char *argv[] = {NULL,
			(char *)option,
			(char *)script,
			config->cluster_name,
			mu_arena_printf(&arena, "%u", slurm_uid),
			NULL};
	MU_CLEANUP(mu_buf_free) struct mu_buf output = {0};
	int status = 0;

	if (filter_program_find(filter_program_name(config), &arena, &argv[0], err))
		return MU_ENOENT;
	int error = -spawn_run(&(struct spawn){.argv = argv, .fd[1] = SPAWN_OUTPUT}, &output, &status);
	char *line = (char *)output.data;

	line[strcspn(line, "\n")] = 0;
	if (error)
		return mu_fail(err, MU_ENOENT, "cannot run %s: %s", argv[0], strerror(error));
	return status ? mu_fail(err, MU_EFILTER, "%s", *line ? line : "the script crashes while it is loaded")
		      : 0;
}

int filter_script_check(const Mu__Config *config, const char *conf_path, uint32_t slurm_uid,
			struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	if (!mu_submit_plugin_listed(mu_conf_JobSubmitPlugins(config), MU_SUBMIT_LUA))
		return 0;
	return run_check(config, "--check", filter_script_path(conf_path, &arena), slurm_uid, err);
}

int filter_cli_script_check(const Mu__Config *config, const char *conf_path, uint32_t slurm_uid,
			    struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *path = mu_conf_word_text(config, MU_WORD_CliFilterParameters_cli_filter_lua_path, &arena);

	if (!mu_cli_lua_listed(mu_conf_CliFilterPlugins(config)))
		return 0;
	if (!path)
		path = mu_arena_printf(&arena, "%.*s" MU_CLI_SCRIPT, (int)(basename(conf_path) - conf_path),
				       conf_path);
	return run_check(config, "--check-cli", path, slurm_uid, err);
}
