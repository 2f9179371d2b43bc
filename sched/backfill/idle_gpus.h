/* sched/backfill/idle_gpus.h: marks the jobs whose GPUs are idle, and says which of them may be preempted.
 *
 * Such a job is a candidate in every list of victims, and comes first. PreemptType, quotas and minimum run times do not protect
 * it. sched/state/idle_mark.h has the life of a mark.
 *
 * With MusterIdleGpuMode=report, no real cycle has such victims. A trial cycle over the same state has, and only its choice
 * of them is logged. */
#ifndef SCHED_BACKFILL_IDLE_GPUS_H
#define SCHED_BACKFILL_IDLE_GPUS_H

#include "sched/record/state.h"

struct sch_cycle;

/* Marks the jobs that all their nodes report as idle, and lifts the marks that the settings no longer support. */
void sch__decide_idle_marks(struct sch_cycle *c);

/* Whether the warning time of any job is over, and MusterIdleGpuMode is that of REPORT_ONLY. */
bool sch__has_idle_victims(const struct sch_state *st, bool report_only);
/* Whether a job may find victims without a quota: by PreemptType, or among idle jobs. */
bool sch__has_preemption(const struct sch_state *st);
/* Whether C may preempt the running JOB, with all its components, for its idle GPUs. */
bool sch__is_idle_victim(const struct sch_cycle *c, const struct sch_job *job);
/* How such a JOB is preempted. */
enum sch_preempt_how sch__idle_victim_mode(const struct sch_state *st, const struct sch_job *job);

/* Whether the next slice has a trial. A submission to a long queue waits for that of the next ordinary cycle. */
bool sch__needs_idle_trial(const struct sch_state *st);
bool sch__is_idle_trial(const struct sch_cycle *c);
/* Adds to DECISION which idle jobs the finished TRIAL has preempted, where the state says otherwise. */
void sch__report_idle_victims(struct sch_cycle *trial, Mu__Decided *decision);

#endif
