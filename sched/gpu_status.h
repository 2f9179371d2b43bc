/* sched/gpu_status.h: whether something keeps the GPUs of most nodes from being used. */
#ifndef SCHED_GPU_STATUS_H
#define SCHED_GPU_STATUS_H

#include "sched/sched.h"

struct sch_gpu_status {
	uint32_t nodes; /* that have GPUs and should be in service */
	uint32_t held;	/* those of them that take no jobs because of their GPUs */
	/* They are most of the nodes, or runs on them are being kept because they were. */
	bool is_outage;
	const char *node, *reason; /* of one held node, valid until the next event */
};

/* Visits every node once. */
struct sch_gpu_status sch_gpu_status(const struct sch_state *st);

#endif
