/* cli/step/sbcast_tree.h: sbcast as the root of the tree of log/broadcast/tree.h. */
#ifndef CLI_STEP_SBCAST_TREE_H
#define CLI_STEP_SBCAST_TREE_H

#include <sys/stat.h>

#include "cli/args/option.h"
#include "cli/client/door.h"

struct sbcast_file {
	const char *source, *destination;
	bool is_library;
};

/* Fills RET, in C's arena, with what all files of the command share: the options and the nodes. */
int sbcast_tree_plan(struct cli *c, const struct cli_args *args, const struct cli_job *job,
		     Mu__BroadcastAsk *ret, struct mu_err *err);

/* Sends FILE, which is open as standard input and has the status ST. Returns false after printing the errors.
 * Without --timeout, it waits for an agent as srun does.
 * PLAN loses the nodes that have failed, so that they get no further file. */
bool sbcast_tree_send(struct cli *c, const struct cli_args *args, const struct cli_job *job,
		      Mu__BroadcastAsk *plan, const struct sbcast_file *file, const struct stat *st);

#endif
