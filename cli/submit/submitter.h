/* cli/submit/submitter.h: what a new job takes from the process that submits it. Nothing here changes that process. */
#ifndef CLI_SUBMIT_SUBMITTER_H
#define CLI_SUBMIT_SUBMITTER_H

#include <sys/types.h>

#include "cli/args/option.h"
#include "cli/client/cli.h"

/* PATH itself, or else in ARENA. */
const char *cli_absolute_path(struct mu_arena *arena, const char *path);

/* Adds the host, session, umask MASK, directory and command line to SPEC, and checks the result. */
int cli_describe_submitter(struct cli *c, const char *command, int argc, char **argv, mode_t mask,
			   Mu__JobSpec *spec, struct mu_err *err);

/* Appends a batch job's environment to ENV, each entry with a NUL byte: those of VARIABLES that EXPORT selects, or
 * the content of --export-file; and the resource limits. */
int cli_batch_environment(struct cli *c, const struct cli_args *args, const char *export,
			  char *const *variables, struct mu_buf *env, struct mu_err *err);
/* Whether an entry of ENV begins with PREFIX, such as "PATH=". */
bool cli_has_variable(const struct mu_buf *env, const char *prefix);
/* The umask of a new job: SLURM_UMASK, or else MASK. */
mode_t cli_submitter_umask(mode_t mask);

#endif
