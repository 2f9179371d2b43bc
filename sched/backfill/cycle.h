/* sched/backfill/cycle.h: one slice of a scheduling cycle while it is computed: where it is in the queues, what it has
 * decided, and what that has taken. All memory is in the slice's arena, except for bit sets and maps. */
#ifndef SCHED_BACKFILL_CYCLE_H
#define SCHED_BACKFILL_CYCLE_H

#include "proto/base/map_walk.h"
#include "sched/backfill/limit_line.h"
#include "sched/select/place.h"

struct sch_list {
	void **v;
	size_t count, cap;
};

/* What a slice has learned about a request. A slice only takes resources, so what failed once fails again. */
struct sch_request_notes {
	struct sch_request request;
	struct sch_request_terms terms;
	struct sch_request_notes *next; /* of the same shape */
	uint32_t reason; /* why it cannot run as things are, whatever is free; else REASON_None */
	const char *detail;
	uint32_t first_node; /* no node of a lower rank takes it alone */
	uint32_t misses;     /* searches beside the plans that have failed */
	bool no_room;	     /* it does not fit beside the running jobs */
	/* No job of this length or more gets a start within the backfill window; 0: unknown. */
	int64_t unplannable_usec;
	uint32_t unplannable_epoch;
	/* Preemption does not help a job of this QOS, with at most this priority and at least this length. */
	int64_t no_victims_usec;
	const struct sch_str *no_victims_qos;
	uint32_t no_victims_priority;
	/* The result of sch__resv_kept for this length, outside reservations. */
	int64_t reserved_usec;
	const char *reserved_text;
};

/* The plans of partitions that share nodes. bf_max_job_test applies to each such pool by itself. */
struct sch_pool {
	struct mu_bits nodes;
	uint32_t plans, plans_ahead; /* "ahead": of jobs that the cycle has passed */
	uint32_t extra, extra_ahead; /* the same, without the first plan of each partition */
	struct sch_rank last;	     /* of the last job that had a plan when the slice began */
	struct sch_pool *merged_into;
};

enum { SCH_QUEUE_BATCH = 32 };

/* The queue of one partition. */
struct sch_queue {
	struct sch_part *part;
	uint32_t tier;
	struct sch_job *head; /* the next job; NULL: none is left */
	uint64_t head_key;
	uint64_t seen_key; /* of the last job that the cycle has passed */
	uint32_t passed;   /* jobs, as far as they matter */
	uint32_t waiting;  /* of those, how many wait for nodes */
	bool blocked;	   /* one of those waits for the partition's nodes */
	uint64_t blocker_key;
	const struct sch_job *blocker;
	struct sch_pool *pool;
	uint32_t plans, plans_ahead;
	uint32_t unreserved_plans_ahead; /* of jobs that name no reservation */
	bool has_plan_for_nodes;	 /* a planned job ahead waits for nodes alone */
	bool all_contested;		 /* planned jobs ahead could use each of its nodes */
	uint64_t unexamined_key;	 /* from here on, the limit guard has not walked its jobs */
	uint64_t examined;		 /* the number of jobs before that key */
	uint64_t kind_seeks;		 /* this and the next two: see limit_kinds.c */
	struct mu_map limit_groups;	 /* by tally; never iterated */
	struct mu_map kind_heads;	 /* by key */
	struct mu_map stops;		 /* in a settled cycle: the new and the planned jobs, by key */
	struct sch_capacity *capacity;
	struct sch_gap_summary *gaps;
	struct sch_job *batch[SCH_QUEUE_BATCH]; /* from BATCH_NEXT on, the jobs right behind HEAD */
	uint64_t batch_key[SCH_QUEUE_BATCH];
	uint32_t batch_next, batch_count;
	struct mu_map_walk rest; /* the jobs behind those */
};

/* A planned job that the cycle has passed. */
struct sch_passed_job {
	const struct sch_job *job;
	const struct sch_part *part;
};

/* One node of a start of this slice. */
struct sch_begun {
	const struct sch_node *node;
	const Mu__AllocNode *row;
	int64_t until_usec;
	bool exclusive;
	const struct sch_job *job;
	const struct sch_part *part;
};

struct sch_cycle {
	const struct sch_state *st;
	struct mu_arena *arena;
	int64_t now_usec;
	int64_t window_end_usec; /* the latest start of a new plan, except for the first ones */
	int64_t min_age_usec;	 /* bf_min_age_reserve */
	bool personal;		 /* it matters whose job is where, so requests differ by user */

	uint64_t steps, budget;
	uint64_t setup; /* steps that every slice repeats; they do not count against the budget */
	size_t bytes;
	uint32_t rows; /* that applying the decision will write */
	struct sch_list starts, reasons, stops, lost, preemptions, resumed;
	struct sch_list replanned; /* jobs whose plans have changed; their plans are on the timeline */
	struct mu_map is_replanned;

	struct sch_queue *queue; /* by order of the partitions */
	uint32_t queue_count;
	struct sch_rank at; /* the tier and key of the job that is being visited, */
	uint32_t at_queue;  /* and its queue */
	/* Only new jobs have come since the last cycle, and they have disturbed nothing so far. */
	bool settled;
	/* A firm plan has given up its place, which a job ahead may take in the next cycle. Until then the plans
	 * behind that job may yet move, so nothing more starts. */
	bool awaits_plans_ahead;

	struct sch_overlay overlay; /* the nodes with this slice's starts */
	struct sch_extra extra;	    /* the same for limits */
	struct sch_list begun;
	struct mu_bits available; /* nodes with something free that any job may take */
	struct mu_bits set_aside; /* those that only jobs which resume may have; see expedite.h */
	struct mu_bits awaited;	  /* nodes that a job ahead waits for */
	struct mu_bits named;	  /* of those: by jobs that block no partition */
	struct mu_map started;	  /* struct sch_started by job ID */
	struct mu_map arrays;	  /* the same by array ID, for all its tasks together */
	uint32_t ids;		  /* new job IDs that the starts will take */
	struct mu_map preempted;  /* jobs that this slice ends, preempts or resumes */
	struct sch_victim_list *victims;
	struct sch_leaving *leaving;
	struct sch_list suspended; /* by preemption, in order; see resume.h */
	size_t suspended_next;

	struct sch_ledger *ledger; /* of the accounts' quotas; NULL: there are none */
	struct sch_reclaim_list *reclaim_lists;
	struct sch_turns *turns;
	struct sch_planned_owners *planned_owners;

	struct sch_line *line; /* NULL until it is needed; until then, the rows have the current plans */
	bool claims;	       /* some plan is a claim */
	uint64_t load_version; /* grows with each start and each plan that is passed */
	struct sch_list passed_jobs;
	struct sch_limit_line limits; /* with the plans of the first PASSED_IN_LIMITS passed jobs */
	size_t passed_in_limits;
	struct sch_list limit_takers, limit_waiters; /* see limit_guard.c */
	struct mu_map waiter_sizes, limit_stops;
	const struct sch_job *last_passer; /* see sch__was_clearly_passed */
	struct mu_bits planned_for; /* the nodes that the first PLANNED_FOR_COUNT passed jobs could use */
	size_t planned_for_count;
	const struct sch_job *last_kept; /* whose plan was last kept or made */
	struct mu_bits array_nodes;	 /* for which more tasks of an array wait than may have a plan */
	struct mu_map user_plans;	 /* uint32_t by UID; only with bf_max_job_user */

	struct sch_request_notes **by_shape;
	struct sch_list requests;
	struct mu_map resv_masks;	 /* struct mu_bits by length; see placement.c */
	struct sch_pick *pick;		 /* node_count places, for any search */
	const struct sch_resv **choices; /* for sch__resv_choices */
};

/* Where a job may look for nodes in one visit. */
struct sch_scope {
	const struct mu_bits *nodes;
	bool urgent;	    /* it goes before the queue, and respects only claims */
	bool fills_gap;	    /* the plans on NODES yield to it, so it respects only claims; see gap_fill.h */
	bool same_nodes;    /* it must get all the nodes that it keeps in order to resume */
	bool planned_nodes; /* it must get the nodes of its plan */
	int64_t wait_usec;  /* until the jobs are gone that are preempted for it */
	/* Of a job within its account's quota (owners.h); else NULL. It must stay within RIGHT, and preempts VICTIMS. */
	const struct sch_entitlement *right;
	struct sch_victim_list *victims;
};

void sch__cycle_open(struct sch_cycle *c, const struct sch_state *st, uint32_t budget,
		     struct mu_arena *arena);
void sch__cycle_close(struct sch_cycle *c);

void sch__list_add(struct sch_cycle *c, struct sch_list *list, void *item);
/* Counts a part of the decision against the size of one slice. */
void sch__cycle_charge(struct sch_cycle *c, size_t bytes, uint32_t rows);
bool sch__cycle_is_full(const struct sch_cycle *c);
/* True when the slice is full or has used up its steps. */
bool sch__cycle_exhausted(const struct sch_cycle *c);

/* ---- queues ---- */

struct sch_queue *sch__queue_of(const struct sch_cycle *c, const struct sch_part *part);
bool sch__queue_is_open(const struct sch_queue *q);
/* Makes the first job with at least that key the head. */
void sch__queue_seek(struct sch_queue *q, uint64_t key);
void sch__queue_advance(struct sch_queue *q);
/* Whether the cycle has gone past the place of JOB in Q. */
bool sch__cycle_has_passed(const struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job);

/* ---- jobs ---- */

/* The request of JOB in PART, which jobs of the same shape and terms share. It has notes. */
const struct sch_request *sch__cycle_request(struct sch_cycle *c, const struct sch_job *job,
					     const struct sch_part *part);
/* A copy of REQUEST that the caller may change, with its own bit sets and empty notes. */
struct sch_request *sch__cycle_copy_request(struct sch_cycle *c, const struct sch_request *request);
/* What keeps JOB out of PART whatever is free: limits, and what is left of its last run. */
uint32_t sch__cycle_obstacle(const struct sch_cycle *c, const struct sch_job *job,
			     const struct sch_part *part);
/* Sets the pending reason of all components, if Q is the job's first partition. */
void sch__cycle_reason(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job,
		       uint32_t reason, const char *detail);
/* True if JOB is past its deadline, or is about to be cancelled or held. */
bool sch__cycle_withholds(const struct sch_cycle *c, const struct sch_job *job);

/* How many tasks of JOB this slice has started; 0 or 1 unless it is an array. */
uint32_t sch__tasks_started(const struct sch_cycle *c, const struct sch_job *job);
bool sch__all_started(const struct sch_cycle *c, const struct sch_job *job);
/* How many more would start if there were room, within the array's own limit. */
uint32_t sch__tasks_ready(const struct sch_cycle *c, const struct sch_job *job);
/* Says in START which task starts, and notes that it does. */
void sch__take_task(struct sch_cycle *c, const struct sch_job *job, Mu__Start *start);

/* ---- the timeline ---- */

struct sch_line *sch__cycle_line(struct sch_cycle *c);
/* Whose plans JOB respects in this visit. */
struct sch_view sch__cycle_view(const struct sch_cycle *c, const struct sch_scope *scope,
				const struct sch_job *job, const struct sch_part *part,
				const struct sch_resv *resv);

/* The current plans of a job. They are all in one partition. */
struct sch_plan_summary {
	const struct sch_part *part;
	int64_t start_usec; /* of the first */
	uint32_t count, claims;
};
struct sch_plan_summary sch__cycle_plans(const struct sch_cycle *c, const struct sch_job *job);

#endif
