/* log/filter/desc_counts.h: the counts of a submission as job_desc has them. Slurm's commands derive some from other
 * options, and sites' rules rely on that. */
#ifndef LOG_FILTER_DESC_COUNTS_H
#define LOG_FILTER_DESC_COUNTS_H

#include "log/filter/desc.h"

struct desc_counts {
	struct value min_nodes, max_nodes, num_tasks, cpus_per_task; /* nil: not set */
	uint64_t min_cpus;
};

/* For an update, and for options that contradict each other, only what is given is set. */
struct desc_counts desc_counts(const struct desc *d);

#endif
