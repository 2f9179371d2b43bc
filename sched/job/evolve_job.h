/* sched/job/evolve_job.h: interface of evolve_job.c. */
#ifndef SCHED_APPLY_EVOLVE_JOB_H
#define SCHED_APPLY_EVOLVE_JOB_H

#include "proto/value/array.h"
#include "sched/record/state.h"

void sch__waiting_reason(struct sch_ev *ev, struct sch_job *j);

bool sch__may_act(const struct sch_ev *ev, const struct sch_job *j); /* its owner, and operators */
/* Coordinators of its account may cancel, hold and requeue it too. */
bool sch__may_stop(const struct sch_state *st, const Mu__Author *a, const struct sch_job *j);
/* Whether the author coordinates its account, and so may suspend it, resume it, and change when and how long it runs. */
bool sch__may_manage(const struct sch_ev *ev, const struct sch_job *j);
/* The code with which J's state refuses a signal or the cancellation of a step, or 0. As in Slurm, it is the answer to
 * every user. */
int sch__signal_refusal_by_state(const struct sch_state *st, const Mu__JobSignal *s, const struct sch_job *j);
void sch__job_renice(struct sch_ev *ev, struct sch_job *j, const Mu__JobSpec *spec);
struct sch_resv;
/* R is about to be removed. Many jobs that ask for it follow in slices of WORK_FORGET_RESERVATION. */
void sch__jobs_forget_resv(struct sch_ev *ev, const struct sch_resv *r);
bool sch__resv_forget_slice(struct sch_ev *ev, Mu__WorkRow *row);

/* Checks the jobs of a table that sch__crontab_check has accepted. *RET has an element for each, in ARENA. */
int sch__cron_jobs_check(const struct sch_state *st, const Mu__CronTableSet *set, struct mu_arena *arena,
			 struct sch_want **ret, struct mu_err *err);

/* Creates the job of S for OWNER, within an event that is no submission. The caller puts it into the queue. */
struct sch_job *sch__job_create_for(struct sch_ev *ev, const Mu__Author *owner, Mu__Submitted *s,
				    const struct sch_want *want);

#define SCH_SPEC_BYTES_MAX (96u * 1024u)

/* Whether J accepts the signal, hold, requeue or suspension in EV: 0, or the refusal. Writes nothing. */
int sch__job_request_check(struct sch_ev *ev, struct sch_job *j, struct mu_err *err);
/* sch__request_check for the array tasks that the event names. */
int sch__job_request_check_tasks(struct sch_ev *ev, struct mu_err *err);
/* A slice of WORK_JOB_REQUEST; true after the last. */
bool sch__job_request_slice(struct sch_ev *ev, Mu__WorkRow *row);

/* What the spec came to. The job is in no queue. */
void sch__job_apply(struct sch_state *st, struct sch_job *j, Mu__JobSpec *spec, const struct sch_want *w);
/* Takes the job out of its place, gives it another priority, and puts it where that belongs. */
void sch__job_rank(struct sch_ev *ev, struct sch_job *j, uint32_t priority, bool by_admin);

/* J's priority once SPEC has another nice value or site factor. A hold and a number given by hand stay as J
 * has them: what SPEC says of them may have been lifted since, or never granted. */
uint32_t sch__job_priority_again(const struct sch_state *st, struct sch_job *j, const Mu__JobSpec *spec);

#endif
