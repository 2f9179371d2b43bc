/* sched/backfill/class_walk.h: goes through the queue of one partition, and leaves out the classes that sleep.
 *
 * It merges the classes of sched/state/job_class.h by their next jobs. So it costs a look at each class, and at each job that
 * it stops at. */
#ifndef SCHED_BACKFILL_CLASS_WALK_H
#define SCHED_BACKFILL_CLASS_WALK_H

#include "proto/base/map_walk.h"
#include "sched/record/state.h"

/* In place of a count of vain visits. The class is not judged before the next vain visit, which brings the count to 0. */
#define SCH_JUST_SERVED UINT32_MAX

/* The place of one class in a walk. */
struct sch_class_turn {
	struct sch_job_class *class;
	const struct sch_job *job;
	uint64_t key;
	struct sch_class_turn *next_sleeper;
	bool waits_for_limit;
	/* For whoever judges the class: */
	uint32_t vain_visits;
	bool is_judged;	  /* since the last visit */
	uint32_t reason;  /* for which it was refused; REASON_None: it was not */
	uint64_t version; /* of what was free then */
	bool gets_plans;  /* some of its jobs might */
	/* It was refused on the nodes that it chose. That holds only until the slice takes or passes anything, so it does not sleep. */
	bool depends_on_nodes;
	uint64_t load_version;
};

struct sch_class_walk {
	const struct sch_job *head; /* the next job; NULL: none is left */
	uint64_t head_key;
	struct sch_class_turn *turn; /* of the head's class; NULL if that sleeps */

	const struct sch_part *part; /* NULL until it is opened */
	struct mu_arena *arena;
	uint64_t from_key;
	struct mu_map_walk unopened;
	struct sch_class_turn **heap, *sleepers;
	size_t heap_count;
	struct mu_map stops;
};

/* Makes the first job with at least that key the head. */
void sch__walk_open(struct sch_class_walk *walk, const struct sch_part *part, uint64_t key,
		    struct mu_arena *arena);
void sch__walk_done(struct sch_class_walk *walk);
/* The walk will stop at JOB, which has KEY, even if its class sleeps. This takes effect with the next of the calls below. */
void sch__walk_stop_at(struct sch_class_walk *walk, const struct sch_job *job, uint64_t key);

void sch__walk_advance(struct sch_class_walk *walk);
/* The same, and leaves out all further jobs of the head's class. */
void sch__walk_skip_class(struct sch_class_walk *walk);
/* One of those two for a head whose class is refused, by what its turn says. */
void sch__walk_pass_refused(struct sch_class_walk *walk);
/* Takes up again from KEY on the classes that it has left out; those that wait for a limit only WITH_LIMITS. */
void sch__walk_wake(struct sch_class_walk *walk, uint64_t key, bool with_limits);

#endif
