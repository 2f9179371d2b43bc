/* log/client/filter_program.c: see filter_program.h. */
#include "log/client/filter_program.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <spawn.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/buf.h"
#include "proto/config/conf.h"
#include "proto/config/submit_plugins.h"

int filter_program_find(struct mu_arena *arena, char **ret_path, struct mu_err *err)
{
	static const char *const places[] = {".", "../libexec/muster", "../log/ctld"};
	char self[PATH_MAX] = "";
	char *slash = readlink("/proc/self/exe", self, sizeof self - 1) > 0 ? strrchr(self, '/') : NULL;

	for (size_t i = 0; slash && i < sizeof places / sizeof *places; i++) {
		char *path =
		    mu_arena_printf(arena, "%.*s/%s/muster-filter", (int)(slash - self), self, places[i]);

		if (access(path, X_OK) == 0) {
			*ret_path = path;
			return 0;
		}
	}
	return mu_fail(err, MU_ENOENT,
		       "the program muster-filter, which comes with musterd, is not installed");
}

char *filter_script_path(const char *conf_path, struct mu_arena *arena)
{
	const char *slash = strrchr(conf_path, '/');

	return mu_arena_printf(arena, "%.*s" MU_SUBMIT_SCRIPT, slash ? (int)(slash + 1 - conf_path) : 0,
			       conf_path);
}

/* Returns 0 with the wait status and the line that the program has printed, or an errno value. */
static int run(char *const *argv, int *ret_status, char ret_line[MU_ERR_TEXT])
{
	posix_spawn_file_actions_t actions;
	int ends[2];
	pid_t pid;

	if (pipe2(ends, O_CLOEXEC))
		return errno;
	posix_spawn_file_actions_init(&actions);
	posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO);
	int error = posix_spawn(&pid, argv[0], &actions, NULL, argv, environ);
	posix_spawn_file_actions_destroy(&actions);
	close(ends[1]);
	while (!error && waitpid(pid, ret_status, 0) < 0)
		error = errno == EINTR ? 0 : errno;
	(void)fcntl(ends[0], F_SETFL, O_NONBLOCK);
	if (read(ends[0], ret_line, MU_ERR_TEXT - 1) > 0)
		ret_line[strcspn(ret_line, "\n")] = 0;
	close(ends[0]);
	return error;
}

int filter_script_check(const Mu__Config *config, const char *conf_path, uint32_t slurm_uid,
			struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	char *argv[] = {NULL,
			(char *)"--check",
			filter_script_path(conf_path, &arena),
			config->cluster_name,
			mu_arena_printf(&arena, "%u", slurm_uid),
			NULL};
	char line[MU_ERR_TEXT] = "";
	int status = 0;

	if (!mu_submit_plugin_listed(mu_conf_JobSubmitPlugins(config), MU_SUBMIT_LUA))
		return 0;
	if (filter_program_find(&arena, &argv[0], err))
		return MU_ENOENT;
	int error = run(argv, &status, line);
	if (error)
		return mu_fail(err, MU_ENOENT, "cannot run %s: %s", argv[0], strerror(error));
	return status ? mu_fail(err, MU_EFILTER, "%s", *line ? line : "the script crashes while it is loaded")
		      : 0;
}
