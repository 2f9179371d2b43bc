/* qstat -q and -Q: partitions as PBS queues. */
#ifndef CLI_WRAPPERS_QSTAT_QUEUES_H
#define CLI_WRAPPERS_QSTAT_QUEUES_H

#include "cli/wrappers/options.h"

/* Lists the queues that the operands name, or all. Returns 0 or a negative error. */
int qstat_list_queues(struct cli *c, const struct wrapper_args *args, struct mu_err *err);
/* False also if the controller does not answer. */
bool qstat_is_queue(struct cli *c, const char *name);

#endif
