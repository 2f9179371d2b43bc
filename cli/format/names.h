/* cli/format/names.h: the names of a cluster's things that the caller may see, for completion and for advice. */
#ifndef CLI_FORMAT_NAMES_H
#define CLI_FORMAT_NAMES_H

#include "cli/client/cli.h"

enum cli_name_kind {
	CLI_NAMES_NONE,
	CLI_NAMES_PARTITIONS, /* those that sinfo lists */
	CLI_NAMES_NODES,      /* of these partitions; the next three are what those nodes have */
	CLI_NAMES_FEATURES,
	CLI_NAMES_GPU_TYPES,
	CLI_NAMES_GRES, /* "gpu" and "gpu:a100" */
	CLI_NAMES_LICENSES,
	CLI_NAMES_RESERVATIONS,
	CLI_NAMES_ACCOUNTS,
	CLI_NAMES_OWN_ACCOUNTS,
	CLI_NAMES_QOS,
	CLI_NAMES_OWN_QOS,
	CLI_NAMES_ACTIVE_JOBS, /* IDs of the caller's jobs that have not ended; root gets everyone's */
	CLI_NAMES_JOBS,	       /* also those that have just ended */
	CLI_NAMES_JOB_NAMES,   /* of the active ones */
};

struct cli_names {
	char **name; /* sorted, without repetitions */
	size_t count;
};

/* Asks the controllers. The list is in C's arena, and is empty if they do not answer. */
struct cli_names cli_names_get(struct cli *c, enum cli_name_kind kind);
bool cli_names_have(const struct cli_names *names, const char *name);

#endif
