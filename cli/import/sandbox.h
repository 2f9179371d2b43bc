/* The trial cluster of muster import slurm --into: a sandbox as muster fork makes it, from a configuration alone. */
#ifndef CLI_IMPORT_SANDBOX_H
#define CLI_IMPORT_SANDBOX_H

#include "cli/client/cli.h"

#define SANDBOX_OF_LOOK "sandbox" /* its name in the directory of --look */

struct sandbox {
	const char *dir; /* absolute */
	bool is_new;
};

/* Creates the sandbox DIR from the file CONF with a history that begins at SINCE_USEC, or starts the one that an earlier
 * import created. Points this process at it, so C must not have read a configuration yet. */
int sandbox_open(struct cli *c, const char *dir, const char *conf, int64_t since_usec, struct sandbox *ret,
		 struct mu_err *err);
/* Appends LINES to the configuration of the sandbox that this process points at. They act at its next reconfiguration. */
int sandbox_configure(struct cli *c, const char *lines, struct mu_err *err);
/* Locks DIR, the directory of --look, until this process ends. It must be new, empty or from an earlier --look. */
int sandbox_claim(struct cli *c, const char *dir, struct mu_err *err);
/* Stops and removes a sandbox that is new. */
void sandbox_discard(struct cli *c, const struct sandbox *s);
/* Prints how to use it, for a history from FIRST_USEC to LAST_USEC. */
void sandbox_describe(struct cli *c, const struct sandbox *s, int64_t first_usec, int64_t last_usec);

#endif
