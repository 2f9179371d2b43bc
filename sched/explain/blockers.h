/* sched/explain/blockers.h: finds the jobs that keep a pending job from starting now, by trials with the scheduler's
 * node selection on a private timeline. Each function removes the jobs that it finds from that timeline, so that the
 * next one names only what is still in the way. */
#ifndef SCHED_EXPLAIN_BLOCKERS_H
#define SCHED_EXPLAIN_BLOCKERS_H

#include "sched/backfill/cycle.h"
#include "sched/explain/candidates.h"
#include "sched/select/place.h"

/* A component of a heterogeneous job that must start together with the job of a trial. */
struct sch_component {
	const struct sch_job *job;
	struct sch_candidates c;
	int64_t until_usec;
	struct sch_job **license_holders; /* already named as obstacles */
	size_t license_holder_count;
	struct sch_pick *pick; /* its places in the last trial that fitted */
	uint32_t count;
};

struct sch_trial {
	const struct sch_state *st;
	const struct sch_job *job;
	struct mu_arena *arena;
	struct sch_candidates c;
	struct sch_component *others;
	uint32_t other_count;
	bool apart;		       /* each component gets nodes of its own */
	struct mu_bits all_nodes;      /* the candidates of all components */
	struct mu_bits barred;	       /* those that none of them may have */
	int64_t from_usec, until_usec; /* when it would run */
	struct sch_overlay rooms;
	struct sch_line line;
	struct sch_pick *pick;
	struct mu_map removed;	 /* running jobs, by ID */
	bool with_licenses;	 /* only pending jobs can still keep its licenses from it */
	bool replanned;		 /* a reservation was taken out, which drops all plans */
	struct mu_bits started;	 /* the nodes of pending jobs that start in the trial */
	struct sch_job released; /* the job with the priority that it has when it is not held */
	struct sch_cycle *cycle;
	struct sch_rights rights; /* of that */
	uint64_t steps;
	uint64_t
	    search_steps; /* for one search; past them, the jobs that have not been ruled out count as blockers */
	bool is_cut;	  /* that has happened */
};

/* The view of the job of the trial, as if it were not held. */
struct sch_view sch__trial_view(const struct sch_trial *t, enum sch_plans_seen plans, const char *licenses);
/* Adds to RET the nodes that are required by the components after the Kth of t->others, the job included. */
void sch__required_after(const struct sch_trial *t, uint32_t k, struct mu_bits *ret);
/* How many nodes of t->pick the job gets beside the running jobs; 0: it does not fit. */
uint32_t sch__trial_fit(struct sch_trial *t);
/* Takes the running job J out of the trial. */
void sch__trial_remove(struct sch_trial *t, struct sch_job *j);

/* Adds to RET, by ID, running jobs whose end lets the job fit, none of which can be spared. It prefers those on the
 * job's planned nodes, then those that end first. False if the job would not fit even on idle nodes. */
bool sch__running_blockers(struct sch_trial *t, struct mu_map *ret);

/* Of the COUNT pending JOBS, those without which the job starts, and with any of which it does not. The first AHEAD
 * of them are served before it; the others only keep their planned starts. */
struct sch_job_list sch__pending_blockers(struct sch_trial *t, const struct sch_job *const *jobs,
					  size_t count, size_t ahead);

/* The sum of the ReclaimBar that keep a job with STANDING from taking the running jobs BLOCKERS, which are by ID. */
uint32_t sch__reclaim_bars(struct sch_ledger *ledger, const struct sch_job_standing *standing,
			   const struct mu_map *blockers);

#endif
