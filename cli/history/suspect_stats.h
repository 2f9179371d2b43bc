/* cli/history/suspect_stats.h: finds nodes and GPUs on which jobs fail more often than chance. Pure.
 *
 * Runs are compared only within a stratum: the same user, partition, number of nodes and number of GPUs. If the
 * hardware does not matter, the failures among the runs that used a node or GPU are hypergeometric in each
 * stratum, and the p-value is the exact tail of their sum (the exact Cochran-Mantel-Haenszel test). Failures come
 * in bursts, so of one user's runs on a node or GPU only one counts in each burst, and the user who contributes
 * most is left out of the p-value. It is then multiplied by the number of nodes and GPUs (Bonferroni).
 *
 * The strongest suspect is reported first. Its runs are removed before the next one is looked for, so that it
 * does not cast suspicion on the hardware that shared jobs with it. */
#ifndef CLI_HISTORY_SUSPECT_STATS_H
#define CLI_HISTORY_SUSPECT_STATS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/arena.h"

enum { SUSPECT_EXAMPLES = 5, SUSPECT_WHOLE_NODE = -1 };

struct suspect_use {
	const char *node;
	int32_t gpu; /* an index, or SUSPECT_WHOLE_NODE */
};

struct suspect_run {
	uint32_t job, array_job; /* array_job 0: none */
	const char *user, *partition;
	int64_t start_usec;
	bool failed;
	uint32_t gpu_count;	       /* also where their indexes are not known */
	const struct suspect_use *use; /* each node once with SUSPECT_WHOLE_NODE, and each GPU */
	size_t use_count;
};

struct suspect {
	const char *node;
	const int32_t *gpu; /* none: the node. Several: the runs cannot tell them apart */
	size_t gpu_count;
	uint32_t runs, failures, users;	    /* that count; users who had a failure */
	double expected, p_value;	    /* p_value is corrected, and at least 1e-300 */
	uint32_t example[SUSPECT_EXAMPLES]; /* the latest failed jobs */
	size_t example_count;
};

struct suspect_report {
	const struct suspect *suspect;
	size_t count;
	size_t runs, failures, nodes, gpus; /* of everything that was added */
	size_t left_out; /* runs that count on none of their nodes, because they are later in a burst */
};

struct suspect_data;

struct suspect_data *suspect_data_new(void);
void suspect_data_free(struct suspect_data *data);
/* Copies RUN. Runs may come in any order. */
void suspect_data_add(struct suspect_data *data, const struct suspect_run *run);

/* Call it once. Reports what has a corrected p-value of at most ALPHA. A user's runs on a node or GPU are one
 * burst if they start within BURST_USEC of its first, or belong to the same array; 0 counts every run. The report
 * is in DATA. */
struct suspect_report suspect_find(struct suspect_data *data, double alpha, int64_t burst_usec);

#endif
