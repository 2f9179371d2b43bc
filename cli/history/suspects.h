/* cli/history/suspects.h: muster suspects. */
#ifndef CLI_HISTORY_SUSPECTS_H
#define CLI_HISTORY_SUSPECTS_H

#include "cli/client/cli.h"
#include "proto/value/json.h"

/* Returns the exit code, which is 0 also if there are suspects. */
int muster_suspects(struct cli *c, size_t count, char **words);

/* Writes the members of the command's JSON report for a period. It writes nothing if it fails. */
int suspects_report(struct cli *c, int64_t from_usec, int64_t to_usec, struct mu_json *json,
		    struct mu_err *err);

struct gpu_suspicion {
	const struct gpu_suspicion *next;
	const char *node;
	const int32_t *gpu; /* several, if the runs cannot tell them apart */
	size_t gpu_count;
	const char *text, *command; /* a sentence; what drains the GPU */
};

/* The GPUs that muster suspects names by default at the time of C's last answer, the strongest first, in C's arena.
 * With a host list in NODES, it gives NULL early if none of those can be meant. Blocks while it reads recent job records. An
 * error gives NULL too. */
const struct gpu_suspicion *suspects_find_gpus(struct cli *c, const char *nodes);
/* Whether X is about NODE, and neither that node nor all of its suspect GPUs are drained. */
bool suspicion_is_open(const struct gpu_suspicion *x, const Mu__NodeRow *node);
/* Prints those that RUN has had, if it has failed. */
void suspects_print_for_run(struct cli *c, const Mu__JobRow *run);

#endif
