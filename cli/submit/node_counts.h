/* cli/submit/node_counts.h: the value of --nodes. */
#ifndef CLI_SUBMIT_NODE_COUNTS_H
#define CLI_SUBMIT_NODE_COUNTS_H

#include "proto/base/arena.h"
#include "proto/base/err.h"
#include "proto/schema/spec.pb-c.h"

/* Sets the least and the most nodes of SPEC from TEXT: "2", "2-4", a list such as "1,2,4-6", or "1-9:2", which as in
 * Slurm is every second count from 1 to below 9. The last two also set its node_counts, in ARENA. */
int cli_node_counts_set(const char *text, struct mu_arena *arena, Mu__JobSpec *spec, struct mu_err *err);

#endif
