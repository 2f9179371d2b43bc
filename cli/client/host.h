/* cli/client/host.h: what a command can do to the host on which it runs.
 *
 * muster-web runs commands for remote users. It links libmu_cli but not libmu_cli_local, which has these actions,
 * so code in libmu_cli reaches them only through c->host. That is NULL in the server. */
#ifndef CLI_CLIENT_HOST_H
#define CLI_CLIENT_HOST_H

#include "cli/client/cli.h"
#include "log/os/files.h"

/* The functions of the same names, which cli/main.c lists. */
struct cli_host {
	int (*files_write)(int dir, const char *path, int flags, mode_t mode, const void *data, size_t len);
	int (*exec_history)(struct cli *c, const char *verb, size_t count, char **words);
	int (*filter_script_check)(const Mu__Config *config, const char *path, uint32_t uid,
				   struct mu_err *err);
	int (*take_identity)(const char *user, const char *group, struct mu_err *err);
	int (*prompt)(struct cli *c, int (*line)(void *arg, char **words, size_t count), void *arg);
};

/* Creates or overwrites a file that the user has named. 0 or a negated errno value. */
int cli_write_file(const struct cli *c, const char *path, const struct mu_buf *content);

/* Replaces the process by muster-history VERB WORDS. On failure it prints why and returns an exit code. */
int muster_history(struct cli *c, const char *verb, size_t count, char **words);

#endif
