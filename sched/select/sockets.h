/* sched/select/sockets.h: the sockets of one node, for --ntasks-per-socket, --gpus-per-socket and enforce-binding.
 * Pure. */
#ifndef SCHED_SELECT_SOCKETS_H
#define SCHED_SELECT_SOCKETS_H

#include "sched/record/state.h"

enum { SCH_SOCKETS_MAX = 64 };

struct sch_sockets {
	uint32_t count, width;		/* WIDTH: CPUs of each */
	uint32_t cpus[SCH_SOCKETS_MAX]; /* free, of each */
	/* Of the sockets that have enough free GPUs and CPUs, most free CPUs first. */
	uint32_t order[SCH_SOCKETS_MAX], usable;
	bool located; /* the socket of every GPU is known */
};

/* True if requests by socket apply to N: it has a few sockets of several cores each. */
bool sch__has_sockets(const struct sch_node *n);

/* What is free in R. A socket is usable with GPUS free GPUs of the kind that ASK names; ASK may be NULL. Where R has
 * only counts, as on the timeline, the free CPUs and GPUs are taken to lie together. N must have sockets. */
void sch__sockets_free(const struct sch_node *n, const struct sch_room *r, const struct sch_ask *ask,
		       uint32_t gpus, struct sch_sockets *ret);

/* The most CPUs that a job with GPUs on LEAST to MOST sockets can have. Any smaller job then fits on as many
 * of the first usable sockets as its CPUs would fill. */
uint32_t sch__sockets_cpus(const struct sch_sockets *s, uint32_t least, uint32_t most);

/* Sets in RET the node's indexes of GPUS free GPUs on each of the first COUNT usable sockets. S must be located. */
void sch__sockets_gpus(const struct sch_sockets *s, const struct sch_node *n, const struct sch_room *r,
		       const struct sch_ask *ask, uint32_t gpus, uint32_t count, struct mu_bits *ret);

/* The fewest sockets of N that have COUNT GPUs between them, free or not; 0 unless the socket of every GPU is known. */
uint32_t sch__sockets_for_gpus(const struct sch_node *n, uint64_t count);

/* Counts as taken in R each free device whose cores are known, and have none of CPUS. */
void sch__take_far_devices(const struct sch_node *n, const struct mu_bits *cpus, struct sch_room *r);

#endif
