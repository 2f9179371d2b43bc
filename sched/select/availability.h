/* sched/select/availability.h: the quick test. It compares plain numbers: CPUs, GPUs, memory, one other generic
 * resource, and whether a node is idle.
 *
 * Every amount here is an upper bound of what is free, or a lower bound of what a job needs. So what fails this test
 * would fail node selection too, and what passes still has to be selected. */
#ifndef SCHED_SELECT_AVAILABILITY_H
#define SCHED_SELECT_AVAILABILITY_H

#include "sched/select/timeline.h"

struct sch_amounts {
	int64_t cpus, gpus, mem_mib;
	int64_t devices; /* of sch_minimum.device */
};

/* More than any node has, and small enough to be added up over all nodes. */
#define SCH_PLENTY (INT64_C(1) << 40)

/* The least that a job needs. */
struct sch_minimum {
	struct sch_amounts node, total;
	uint32_t nodes, nodes_max;
	const char *device; /* a generic resource other than GPUs; may be NULL */
	bool idle;	    /* its nodes must have no other job */
	bool system_cpus;   /* it may use the CPUs that a node keeps for the system */
	bool flexible;	    /* TOTAL is more than NODES times NODE */
};

/* Jobs of one size class need at least sch__class_minimum of each node, so they can share upper bounds. */
enum { SCH_SIZE_CLASSES = 18 };

/* The most CPUs and GPUs that any of NODES has. */
struct sch_amounts sch__largest_node(const struct sch_state *st, const struct mu_bits *nodes);
/* Reads of NEED only the shape, the memory, EXCLUSIVE and CPUS_PER_GPU. */
struct sch_minimum sch__minimum(const struct sch_need *need, const struct sch_amounts *largest);
uint32_t sch__size_class(const struct sch_minimum *least);
struct sch_minimum sch__class_minimum(uint32_t size_class);

static inline bool sch__amounts_cover(const struct sch_amounts *have, const struct sch_amounts *need)
{
	return have->gpus >= need->gpus && have->cpus >= need->cpus && have->mem_mib >= need->mem_mib &&
	       have->devices >= need->devices;
}

static inline void sch__amounts_add(struct sch_amounts *sum, const struct sch_amounts *more, int sign)
{
	sum->cpus += sign * more->cpus;
	sum->gpus += sign * more->gpus;
	sum->mem_mib += sign * more->mem_mib;
	sum->devices += sign * more->devices;
}

/* Stores what ROOM leaves free of N, and returns whether that is enough for one node of the job. */
bool sch__free_in_room(const struct sch_state *st, const struct sch_minimum *least, const struct sch_node *n,
		       const struct sch_room *room, struct sch_amounts *ret);

/* A job may start on a node at any time from FROM_USEC to before UNTIL_USEC, and then has at most FREE of it. */
struct sch_offer {
	int64_t from_usec, until_usec;
	struct sch_amounts free;
};

/* The starts that a search considers. */
struct sch_start_range {
	int64_t from_usec, before_usec; /* FROM_USEC is now or later; BEFORE_USEC may be INT64_MAX */
	int64_t length_usec;
};

/* The offers of N within RANGE, in order of time; valid until the next call. A new one begins whenever something on the
 * node changes. Costs a look at each of the node's deltas. */
const struct sch_offer *sch__node_offers(struct sch_line *line, const struct sch_view *view,
					 const struct sch_minimum *least, const struct sch_node *n,
					 const struct sch_start_range *range, uint32_t *ret_count);

/* The spans of time in which a node has enough. */
struct sch_gaps {
	int64_t first_usec;   /* the start of the first gap; INT64_MAX: none */
	int64_t longest_usec; /* the length of the longest gap that ends */
	int64_t last_usec;    /* the start of the gap that never ends; INT64_MAX: none */
};

struct sch_gaps sch__node_gaps(struct sch_line *line, const struct sch_view *view,
			       const struct sch_minimum *least, const struct sch_node *n);

#endif
