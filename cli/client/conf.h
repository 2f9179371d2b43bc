/* cli/client/conf.h: interface of conf.c. */
#ifndef CLI_CLIENT_CONF_H
#define CLI_CLIENT_CONF_H

#include "cli/client/cli.h"
#include "proto/config/keys.h"

/* cli_conf.path of a configuration that came from a server and is in no file. */
#define CLI_CONF_FETCHED "(fetched)"

/* Reads the keys above from $SLURM_CONF, else $MUSTER_CONF, else the default places, else a server. Skips
 * everything else unread. 0, MU_ENOENT (no file: names the places), MU_EIO, MU_ESYNTAX. Strings live in ARENA. */
int cli_conf_read(struct mu_arena *arena, struct cli_conf *ret, struct mu_err *err);
/* Reads c->conf the first time, and repeats that result afterwards. */
int cli_conf_load(struct cli *c, struct mu_err *err);
/* Reads the keys from PATH. Unlike cli_conf_read, it does not apply AuthInfo to this process. */
int cli_conf_file(const char *path, struct mu_arena *arena, struct cli_conf *ret, struct mu_err *err);
/* As cli_conf_read, from text; INCLUDE lines are followed relative to PATH. */
int cli_conf_text(const char *path, const char *text, struct mu_arena *arena, struct cli_conf *ret,
		  struct mu_err *err);
/* Replaces values of the local file by the active ones that came with an allocation or a step. */
void cli_conf_adopt(struct cli *c, Mu__KeyValue *const *settings, size_t count);
/* Whether this host's file has WORD, a flag of SlurmctldParameters. */
bool cli_conf_has_option(const struct cli_conf *conf, enum mu_conf_word word);
/* Where the file is: borrowed from ARENA; MU_ENOENT. */
int cli_conf_find(struct mu_arena *arena, const char **ret_path, struct mu_err *err);
/* The whole of PATH in ARENA, at most 64 MiB. 0, MU_ENOENT, MU_EIO, MU_ELIMIT. */
int cli_read_file(const char *path, size_t max, struct mu_arena *arena, char **ret, size_t *ret_len,
		  struct mu_err *err);

#endif
