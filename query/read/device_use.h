/* query/read/device_use.h: which steps of a job had one of its devices, and whether they used it. Pure. */
#ifndef QUERY_READ_DEVICE_USE_H
#define QUERY_READ_DEVICE_USE_H

#include <stdbool.h>

#include "proto/schema/wire.pb-c.h"

/* One of a job's devices, or all of a kind on a node where they have no numbers. */
struct device {
	const char *node;
	const Mu__GresGot *kind;
	uint32_t index;
};

/* False for the batch step and its like, which have all of the job's devices, whatever they do. */
bool device_step_has_any(const Mu__StepRow *s);
/* A step that does not say which devices it had, had all. */
bool device_held_by_step(const Mu__StepRow *s, const struct device *d);
/* True if D is a GPU, and the step's sampled GPU utilization and memory stayed zero. */
bool device_idle_in_step(const Mu__StepRow *s, const struct device *d);
/* True if the batch script was sampled on D's node, and did not touch its GPUs. */
bool device_idle_in_script(const Mu__HistRow *row, const struct device *d);

int64_t device_gpu_count(const Mu__AllocNode *alloc);
/* Sorts ROW's steps by their starts. It must have some. */
void device_sort_steps(const Mu__HistRow *row);

#endif
