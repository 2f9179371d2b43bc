/* proto/value/gpu_usage.h: reading the recorded use of a run's GPUs. Pure. */
#ifndef PROTO_VALUE_GPU_USAGE_H
#define PROTO_VALUE_GPU_USAGE_H

#include <stdbool.h>

#include "proto/schema/rows.pb-c.h"

enum { MU_GPU_POINTS_MAX = 32, MU_GPU_NOT_MEASURED = 255 };

/* Whether LIST, which is sorted by name, has NODE. *RET_AT is where it is or belongs. */
bool mu_gpu_usage_find(Mu__NodeGpuUsage *const *list, size_t count, const char *node, size_t *ret_at);

/* The idle seconds of GPU among the first SEC of the run; it never falls as SEC grows. Intervals at 0 % are idle
 * throughout, and the other measured ones share the rest of the idle time. The last lasts until the next report. */
int64_t mu_gpu_idle_until(const Mu__NodeGpuUsage *node, const Mu__GpuUsage *gpu, int64_t sec);
/* The idle seconds of JOB's GPU INDEX on NAME between two Unix times; -1 if it was not measured. */
int64_t mu_gpu_idle_between(const Mu__JobRow *job, const char *name, uint32_t index, int64_t from,
			    int64_t to);

/* ---- Energy, in joules. 0 means that it was not measured. ---- */

enum { MU_JOULES_PER_KWH = 3600000 };

static inline uint64_t mu_joules(uint64_t millijoules)
{
	return millijoules / 1000 + (millijoules % 1000 >= 500);
}

uint64_t mu_node_joules(const Mu__NodeGpuUsage *node);
/* What the record JOB has on the node NAME, and on all nodes. A run that shrank has it all in its last record. */
uint64_t mu_job_joules_on(const Mu__JobRow *job, const char *name);
uint64_t mu_job_joules(const Mu__JobRow *job);
/* The part of mu_job_joules_on between two Unix times. The energy is spread evenly over the record's time, or while
 * the job runs over the time up to the node's last report. Adjacent periods add up. */
int64_t mu_job_joules_between(const Mu__JobRow *job, const char *name, int64_t from, int64_t to);

#endif
