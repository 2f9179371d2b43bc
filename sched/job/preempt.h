/* sched/job/preempt.h: jobs that give way to others. Room-internal.
 *
 * Who may: with preempt/partition_prio a job of a partition of a higher PriorityTier; with preempt/qos a job
 * whose QOS names the other's in Preempt (WITHIN: of the same QOS, with a higher priority). How is the
 * PreemptMode of the partition or QOS of the job that gives way, else the cluster's: it is suspended, or
 * requeued, or ended; one that cannot be requeued is ended. A job that is exempt for a while after its start,
 * runs in a reservation, or gives way already is left alone. A heterogeneous job gives way as a whole, to a
 * job that all its components would give way to, and counts as one; to one
 * gives way who would do so to each of its components, and only where all of them then start.
 *
 * Which: jobs give way only when the other job then starts, at once where they are suspended, else on a
 * claimed plan that nobody may push and that stands until they are gone. Victims are ordered by the tier or
 * QOS priority, then by their own priority, lowest first, then the youngest start, then the highest id
 * (youngest_first: by start and id alone). Of that order no more is taken than is needed at all; within it
 * one job that is enough alone goes before several, and of several none is left in that could be left out.
 *
 * Suspended jobs go on where their CPUs are free and no plan before their place wants them. A job that
 * stopped its partition does not keep them from that: it may wait for the memory that they hold, and it can
 * suspend again whom it suspended. */
#ifndef SCHED_PREEMPT_H
#define SCHED_PREEMPT_H

#include "sched/record/state.h"
/* False if V does not run, runs in a reservation, or is leaving already. */
bool sch__may_be_preempted(const struct sch_job *v);
/* How V would give way to J in P; OFF: not at all. *ret_rank orders victims, lowest first. */
enum sch_preempt_how sch__preempt_way(const struct sch_state *st, const struct sch_job *v,
				      const struct sch_job *j, const struct sch_part *p, uint32_t *ret_rank);
/* Whether the pending V, if it ran in PART, would be requeued without a grace time when it is preempted. Its own
 * --no-requeue is not looked at. */
bool sch__gives_way_at_once(const struct sch_state *st, const struct sch_job *v, const struct sch_part *part);
/* Whether the tier of P or the QOS of J lets J preempt the pending V in PART, whatever their priorities become. */
bool sch__always_preempts(const struct sch_state *st, const struct sch_job *j, const struct sch_part *p,
			  const struct sch_job *v, const struct sch_part *part);
bool sch__preempt_within(const struct sch_state *st, const struct sch_qos *q); /* NULL: no */
/* False if no job of Q preempts one of the QOS with the name OTHER. */
bool sch__qos_may_preempt(const struct sch_state *st, const struct sch_qos *q, const char *other);
bool sch__preempt_exempt(const struct sch_state *st,
			 const struct sch_job *v); /* still, as of the last tick */
int64_t sch__preempt_grace_sec(const struct sch_state *st, const struct sch_job *v);
/* For how long from its start V is exempt; 0: not. */
int64_t sch__preempt_exempt_sec(const struct sch_state *st, const struct sch_job *v);

/* A borrowing job is reclaimed whatever PreemptType says: with the longer GraceTime of its partition and QOS, and not before
 * it has run for its PreemptExemptTime. For each earlier reclaim, that time counts as further work that it would lose. Until its time,
 * the reclaim only waits in its row. At that time it is signalled, unless no claim needs its nodes any more. */
struct sch_reclaim_terms {
	int64_t grace_usec, not_before_usec, protection_usec;
};
struct sch_reclaim_terms sch__reclaim_terms(const struct sch_state *st, const struct sch_job *v);
/* Its parts, for a job of the QOS Q, which may be NULL. */
int64_t sch__reclaim_least_run_usec(const struct sch_state *st, const struct sch_qos *q);
int64_t sch__reclaim_protection_usec(uint32_t reclaims, int64_t least_run_usec);
/* Forgets a reclaim that still waits. J must be out of the indexes (sch__due_clear). */
void sch__reclaim_withdraw(struct sch_state *st, struct sch_job *j);
/* An operator is about to suspend J. It then cannot leave in time, so the jobs that wait for it choose their victims again. */
void sch__spare_for_suspension(struct sch_ev *ev, struct sch_job *j);

/* Forgets the grace time of all components of J, whose script had finished before it began. */
void sch__preempt_withdraw(struct sch_state *st, struct sch_job *j);

void sch__preempted(struct sch_ev *ev, const Mu__Preempt *p);
void sch__preempt_end(struct sch_ev *ev, struct sch_job *j); /* its grace is over, or it had none */
void sch__preempt_exempts_end(struct sch_ev *ev);	     /* those whose exemption is over */

#endif
