/* sched/backfill/idle_trial.h: with MusterIdleGpuMode=report, no real cycle preempts idle jobs. A trial cycle over the
 * same state does, and only its choice of them is logged. */
#ifndef SCHED_BACKFILL_IDLE_TRIAL_H
#define SCHED_BACKFILL_IDLE_TRIAL_H

#include "sched/backfill/cycle.h"

/* Whether the next slice has a trial. A submission to a long queue waits for that of the next ordinary cycle. */
bool sch__needs_idle_trial(const struct sch_state *st);
bool sch__is_idle_trial(const struct sch_cycle *c);
/* Adds to DECISION which idle jobs the finished TRIAL has preempted, where the state says otherwise. */
void sch__report_idle_victims(struct sch_cycle *trial, Mu__Decided *decision);

#endif
