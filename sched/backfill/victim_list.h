/* sched/backfill/victim_list.h: the running jobs that the jobs of one partition and QOS may preempt, and what each
 * would lose. A list is made once for each slice. See sched/job/preempt.h for who may preempt whom. */
#ifndef SCHED_BACKFILL_VICTIM_LIST_H
#define SCHED_BACKFILL_VICTIM_LIST_H

#include "sched/backfill/cycle.h"

struct sch_held {
	struct sch_job *job;
	struct sch_alloc *alloc;
};

/* A running job; of a heterogeneous one, all components. */
struct sch_victim {
	struct sch_job *job; /* the first */
	struct sch_held *held;
	uint32_t held_count;
	uint32_t rank; /* its tier or QOS priority */
	enum sch_preempt_how how;
	int64_t grace_usec;
	bool reclaims; /* see reclaim.h */
	/* Of a reclaim: the holder of another account whose quota it would fill up; see sch_cover. May be NULL. */
	const struct sch_quota_holder *straddles;
	int64_t not_before_usec; /* of a reclaim: when its minimum run time is over; 0: it is */
	int64_t gone_usec;	 /* when it would have left, after its grace time or at its own limit */
	uint64_t size;		 /* in parts of a GPU */
	uint64_t work;		 /* SIZE times the seconds that it has run */
	uint64_t node_work;	 /* of all candidates on one of its nodes; the least such sum */
	bool lifted;		 /* it is out of the rooms */
	uint32_t wanted_in;	 /* the last trial that had it, by sch_victim_list.trials */
	uint32_t useful_in;	 /* the same for searches */
	Mu__Preempt *order;	 /* once this slice has ended it */
};

enum sch_victim_order {
	SCH_BY_WORK,
	SCH_BY_AGE, /* which is the work for each resource that becomes free */
	SCH_BY_NODE_WORK,
	SCH_BY_PRIORITY, /* strict_order */
	SCH_BY_START,	 /* youngest_first; the only order that does not begin with the rank */
	SCH_VICTIM_ORDERS
};

/* What the candidates hold of one node. */
struct sch_preemptable {
	struct sch_amounts amounts;
	uint64_t work;
	uint32_t jobs;
};

struct sch_victim_list {
	struct sch_victim_list *next;
	const struct sch_part *part;
	const struct sch_str *qos;
	struct sch_victim_list *
	    *by_home;	   /* with quotas: what is left for the jobs of each holder; may be NULL */
	bool within;	   /* jobs of the same QOS may be preempted, */
	uint32_t priority; /* below this priority */
	struct sch_victim *v;
	uint32_t count;
	struct sch_preemptable *by_node; /* by rank; NULL without candidates */
	struct mu_bits nodes;		 /* that have candidates; in the arena */
	struct sch_victim **sorted[SCH_VICTIM_ORDERS];
	uint32_t trials;
	/* For each size class: what the partition would have free without them, on the nodes that would have enough. */
	struct sch_room_after {
		bool known;
		uint32_t nodes;
		struct sch_amounts total;
	} after[SCH_SIZE_CLASSES];
};

/* Takes V out of the rooms and the timeline, or puts it back. */
void sch__victim_lift(struct sch_cycle *c, struct sch_victim *v, bool lifted);
bool sch__victim_holds_any(const struct sch_victim *v, const struct mu_bits *nodes);
/* Adds the nodes of V to NODES. */
void sch__victim_nodes(const struct sch_victim *v, struct mu_bits *nodes);

/* For making a list: appends X, which has at most NODES nodes, to LIST->v, which has room; and completes the list. */
void sch__victim_list_add(struct sch_cycle *c, struct sch_victim_list *list, struct sch_victim *x,
			  uint32_t nodes);
void sch__victim_list_finish(struct sch_cycle *c, struct sch_victim_list *list);

/* NULL if JOB may preempt nobody in PART. */
struct sch_victim_list *sch__victim_list(struct sch_cycle *c, const struct sch_job *job,
					 const struct sch_part *part);
/* All candidates of LIST, the first to be preempted first. */
struct sch_victim **sch__victims_sorted(struct sch_cycle *c, struct sch_victim_list *list,
					enum sch_victim_order order);
void sch__sort_victims(struct sch_victim **v, uint32_t count, enum sch_victim_order order);

#endif
