/* cli/step/libraries.h: the shared libraries of a program, for --send-libs. */
#ifndef CLI_SUBMIT_LIBRARIES_H
#define CLI_SUBMIT_LIBRARIES_H

#include "cli/client/cli.h"

/* The absolute paths that ldd lists for PROGRAM, in ARENA, except those below the directories in EXCLUDED, a comma
 * list or "NONE". A static program or a script has none. Blocks while ldd runs. */
int cli_find_libraries(const char *program, const char *excluded, struct mu_arena *arena, char ***ret_paths,
		       size_t *ret_count, struct mu_err *err);

#endif
