/* sched/fault/end_record.h: applies the policy of run_end.h to a job, and keeps the result in the job's row.
 * Nothing else writes requeue_after; tests/lint/lint.py checks that. */
#ifndef SCHED_FAULT_END_RECORD_H
#define SCHED_FAULT_END_RECORD_H

#include "sched/fault/run_end.h"
#include "sched/record/state.h"

/* For a heterogeneous job, the first component decides these two. */
bool sch__job_is_batch(const struct sch_state *st, const struct sch_job *j);
bool sch__job_requeues(const struct sch_state *st, const struct sch_job *j);

/* The caller sets `unstarted`, if it knows that. */
struct sch_end_facts sch__end_facts(const struct sch_state *st, const struct sch_job *j);

/* What would become of J if its run ended for CAUSE now. */
struct sch_run_end sch__end_decide(const struct sch_state *st, const struct sch_job *j,
				   enum sch_end_cause cause);

/* Whether J has been signalled for a preemption, which is then the result of its run. */
bool sch__in_grace_time(const struct sch_state *st, const struct sch_job *j);

/* The cause with which the run of J ends if CAUSE arises now. As in Slurm, only scancel and scontrol requeue replace a
 * preemption. */
enum sch_end_cause sch__prevailing_cause(const struct sch_state *st, const struct sch_job *j,
					 enum sch_end_cause cause);

/* The end of J's run if a requeue without a hold is requested now. A job that answers its preemption, or another
 * interruption, by requeueing itself is requeued for that first cause. */
struct sch_run_end sch__requested_requeue(const struct sch_state *st, const struct sch_job *j);

/* The stored cause of the last run of J, or SCH_END_UNKNOWN. */
enum sch_end_cause sch__end_cause(const struct sch_job *j);

/* Stores END, or replaces an earlier one. The caller changes the state of J. */
void sch__end_store(struct sch_state *st, struct sch_job *j, struct sch_run_end end);

/* The part of the end of J that is stored: its cause, its state, the requeue and a user's hold. */
struct sch_run_end sch__end_stored(const struct sch_job *j);

/* The requeue of J has been carried out, or has become needless. */
void sch__end_clear_requeue(struct sch_state *st, struct sch_job *j);

/* Holds J, which is pending and not in the queues. DETAIL may be NULL. */
void sch__job_hold(struct sch_state *st, struct sch_job *j, bool by_admin, uint32_t reason,
		   const char *detail);

#endif
