/* sched/backfill/cycle.h: one slice of a scheduling cycle while it is computed: where it is in the queues, what it has
 * decided, and its picture of the cluster. All memory is in the slice's arena, except for bit sets and maps. */
#ifndef SCHED_BACKFILL_CYCLE_H
#define SCHED_BACKFILL_CYCLE_H

#include "sched/backfill/class_walk.h"
#include "sched/backfill/request.h"
#include "sched/backfill/rights.h"
#include "sched/backfill/table.h"
#include "sched/select/place.h"

struct sch_list {
	void **v;
	size_t count, cap;
};

/* The plans of partitions that share nodes. bf_max_job_test applies to each such pool by itself. */
struct sch_pool {
	struct mu_bits nodes;
	uint32_t plans, plans_ahead; /* "ahead": of jobs that the cycle has passed */
	uint32_t extra, extra_ahead; /* the same, without the first plan of each partition */
	struct sch_rank last;	     /* of the last job that had a plan when the slice began */
	struct sch_pool *merged_into;
};

/* The queue of one partition. */
struct sch_queue {
	struct sch_part *part;
	uint32_t tier;
	struct sch_class_walk walk;
	uint64_t seen_key; /* of the last job that the cycle has passed */
	bool blocked;	   /* such a job waits for the partition's nodes */
	const struct sch_job *blocker;
	struct sch_pool *pool;
	uint32_t plans, plans_ahead;
	uint32_t unreserved_plans_ahead; /* of jobs that name no reservation */
	bool has_plan_for_nodes;	 /* a planned job ahead waits for nodes alone */
	bool all_contested;		 /* planned jobs ahead could use each of its nodes */
	uint64_t unexamined_key;	 /* from here on, the limit guard has not walked its jobs */
	struct sch_totals *totals;	 /* see free_nodes.h */
	bool knows_families;		 /* see witness.h */
	uint32_t new_jobs;		 /* in a settled cycle; see sleep.h */
};

/* A planned job that the cycle has passed. */
struct sch_planned_job {
	const struct sch_job *job;
	const struct sch_part *part;
};

/* What will go into the Decided event. */
struct sch_decision {
	struct sch_list starts, reasons, stops, lost, preemptions, resumed;
	struct sch_list idle_gpus, services;
	struct sch_list homes;	   /* see promotion.h */
	struct sch_list replanned; /* jobs whose plans on the timeline differ from their rows */
	size_t bytes;
	uint32_t rows; /* that applying it will write */
	uint32_t ids;  /* new job IDs that the starts will take */
};

/* What this slice has done with one job. */
struct sch_job_notes {
	uint32_t started;	  /* tasks */
	uint32_t next_task;	  /* the ordinal from which on no task has started */
	uint32_t array_started;	  /* of the array that has this ID, in all its jobs */
	uint32_t retries_started; /* of those, further tries of a launch */
	uint32_t reason;	  /* the pending reason, if this slice has changed it */
	bool is_replanned;
	bool is_touched; /* it has started a task or changed its plans, and so differs from its class */
	bool is_taken;	 /* it is stopped, preempted or resumed, and so no candidate for preemption */
	struct sch_charge *charges;
	struct sch_kept_cpus *kept_cpus; /* of a suspended job; see resume.h */
};

/* Counts how often the slice has given something back. */
struct sch_freed {
	uint64_t anything, limits;
};

/* The jobs that are suspended by preemption; see resume.h. */
struct sch_suspended {
	struct mu_map jobs;  /* struct sch_ranked_job, in order: those that the slice has not passed */
	size_t preemptions;  /* of this slice, how many have been looked at */
	bool only_keep_cpus; /* none resumes, because the cycle is a preview */
};

/* See changes.h. */
struct sch_cycle_changes {
	bool are_known;	 /* since the last cycle */
	bool are_listed; /* for the next one */
	struct mu_bits nodes;
	uint64_t line_changes; /* of the timeline, that NODES has */
	struct sch_list restless;
};

enum { SCH_NOTED_WORDS = 64 };

struct sch_cycle {
	const struct sch_state *st;
	struct mu_arena *arena;
	int64_t now_usec;
	int64_t min_age_usec; /* bf_min_age_reserve */
	uint64_t steps, budget;
	uint64_t setup; /* steps that every slice repeats; they do not count against the budget */

	struct sch_decision decision;
	struct sch_table jobs;		 /* struct sch_job_notes by ID */
	uint64_t noted[SCH_NOTED_WORDS]; /* a bit for each of those IDs, modulo their number */

	struct sch_queue *queue; /* by order of the partitions */
	uint32_t queue_count;
	struct sch_rank at; /* the tier and key of the job that is being visited, */
	uint32_t at_queue;  /* and its queue */
	struct sch_suspended suspended;
	struct sch_list planned_ahead; /* struct sch_planned_job */
	struct mu_bits awaited;	       /* nodes that a job ahead waits for */
	struct mu_bits named;	       /* of those: by jobs that block no partition */
	/* A firm plan has given up its place, which a job ahead may take in the next cycle. Until then the plans
	 * behind that job may yet move, so nothing more starts. */
	bool awaits_plans_ahead;
	bool ends_early;       /* it visits no further job, and its decision causes another cycle */
	bool has_victims_left; /* of the job that is being visited; see preemption.h */

	/* The picture of the cluster, with what this slice has decided. Trials change it through the journal. */
	struct sch_journal journal;
	struct sch_overlay overlay;		/* the nodes now */
	struct mu_bits available;		/* those with something free that any job may take */
	struct mu_bits held_for_suspended;	/* no later job preempts there, either */
	const struct sch_timeline_cache *cache; /* see sch__cycle_cache */
	struct sch_line *line; /* NULL until it is needed; until then, the rows have the current plans */
	bool has_claims;
	bool has_idle_victims;	   /* see idle_gpus.h */
	struct sch_extra extra;	   /* the limits */
	struct sch_ledger *ledger; /* the quotas; NULL: there are none */
	struct sch_list charges;   /* to those two; see charges.h */
	struct sch_list *leaving;  /* see leaving.h */
	struct mu_bits vacated;	   /* see victim_nodes.c */
	bool knows_vacated;
	struct sch_preemptable *preemptable; /* by rank; all zeros between two searches for victims */
	struct mu_bits home_nodes;	     /* see sch__choose_on_homes */
	bool has_promoted, has_served_quotas;
	bool has_awaited_homes;	   /* a run was not promoted, because a waiter might start at once */
	uint64_t promoted_version; /* the charge_version of the last promotions */
	uint32_t searches_for_held_nodes;

	struct sch_plan_bounds *bounds;
	struct sch_limit_guard *guard;
	struct sch_observer *observer; /* see observer.h; may be NULL */

	struct sch_cycle_changes changes;
	bool head_rests; /* its visit has found that */

	/* See sleep.h: */
	bool settled, was_settled, has_new_stops;
	size_t new_jobs_left;	     /* to be visited, once for each of their queues */
	struct sch_list new_classes; /* the first job of each */
	struct sch_freed freed, woken;

	/* For the keys of memo.h: */
	uint64_t load_version;	 /* changes with each start or charge, and each plan that is passed */
	uint64_t charge_version; /* the same without those plans */
	struct sch_memo *memo;
	struct sch_lasting *lasting; /* see lasting.h */

	struct sch_pick *pick;		 /* node_count places, for any search */
	const struct sch_resv **choices; /* for sch__resv_choices */
};

/* Where and how a job looks for nodes. */
struct sch_scope {
	struct sch_rights rights;
	const struct mu_bits *nodes;
	bool same_nodes;    /* it must get all the nodes that it keeps in order to resume */
	bool planned_nodes; /* it must get the nodes of its plan */
	int64_t wait_usec;  /* until the jobs are gone that are preempted for it */
};

void sch__list_add(struct sch_cycle *c, struct sch_list *list, void *item);
/* Adds ITEM to LIST of the decision, and counts it against the size of one slice. */
void sch__decision_add(struct sch_cycle *c, struct sch_list *list, void *item, size_t bytes, uint32_t rows);
/* An empty set in the arena that has room for all nodes. */
struct mu_bits sch__cycle_bits(const struct sch_cycle *c);
bool sch__cycle_is_full(const struct sch_cycle *c);
/* The slice has given back nodes or licenses, or WITH_LIMITS also what counts under limits and quotas. */
void sch__note_freed(struct sch_cycle *c, bool with_limits);
/* True when the slice is full or has used up its steps. */
bool sch__cycle_exhausted(const struct sch_cycle *c);
/* Takes from NODES those that this slice gives up for their silence. */
void sch__without_lost_nodes(const struct sch_cycle *c, struct mu_bits *nodes);

/* ---- queues ---- */

struct sch_queue *sch__queue_of(const struct sch_cycle *c, const struct sch_part *part);
bool sch__queue_is_open(const struct sch_queue *q);
/* False if it is closed, or if without backfill a job that waits for nodes has stopped it. Its jobs then only get their reasons. */
bool sch__queue_gives_turns(const struct sch_cycle *c, const struct sch_queue *q);
/* Opens the walk of Q at the first job with at least that key. */
void sch__queue_seek(struct sch_cycle *c, struct sch_queue *q, uint64_t key);
/* JOB no longer is as the others of its class. The walks stop at it even if those sleep. */
void sch__single_out(struct sch_cycle *c, const struct sch_job *job);
/* Whether JOB, which has the same rank in both, tries A before B. */
bool sch__tries_first(const struct sch_cycle *c, const struct sch_job *job, const struct sch_queue *a,
		      const struct sch_queue *b);
/* Whether the cycle has gone past the place of JOB in Q. */
bool sch__cycle_has_passed(const struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job);

/* ---- jobs ---- */

struct sch_job_notes *sch__notes(struct sch_cycle *c, uint32_t id);
/* The same for reading: all zeros if there are none. */
const struct sch_job_notes *sch__read_notes(const struct sch_cycle *c, uint32_t id);

/* What keeps JOB out of PART whatever is free: limits, quotas, and what is left of its last run. */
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

const struct sch_timeline_cache *sch__cycle_cache(struct sch_cycle *c);
struct sch_line *sch__cycle_line(struct sch_cycle *c);

/* As on the timeline, what is overdue happens right after now. */
static inline int64_t sch__after_now(const struct sch_cycle *c, int64_t usec)
{
	return usec > c->now_usec ? usec : c->now_usec + 1;
}

/* Whether a plan for START_USEC, or with 0 none, is due. The earliest plan that a cycle can make is. */
static inline bool sch__is_due(const struct sch_cycle *c, int64_t start_usec)
{
	return start_usec && start_usec <= sch__after_now(c, 0);
}

/* The current plans of a job. They are all in one partition. */
struct sch_plan_summary {
	const struct sch_part *part;
	int64_t start_usec; /* of the first */
	uint32_t count, claims;
};
struct sch_plan_summary sch__cycle_plans(const struct sch_cycle *c, const struct sch_job *job);

#endif
