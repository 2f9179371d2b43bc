/* sched/recurring/crontab.h: the tables of scrontab, and when their jobs run next.
 *
 * An entry is one job that keeps its ID. After a run it is pending again, with the next matching time as its begin
 * time. That is a step of applying the run's end, so no failover can lose or repeat it. A job recurs exactly as long
 * as its owner's table lists it. */
#ifndef SCHED_RECURRING_CRONTAB_H
#define SCHED_RECURRING_CRONTAB_H

#include "sched/record/state.h"

/* Checks all of SET but the resource requests of its jobs. Errors of an entry begin with "line N: ". */
int sch__crontab_check(const struct sch_state *st, const Mu__CronTableSet *set, struct mu_err *err);
/* Stores or removes the table. Its entries have the job IDs from FIRST_JOB on. */
void sch__crontab_store(struct sch_ev *ev, const Mu__CronTableSet *set, uint32_t first_job);
/* The pending jobs of UID's table, in RET, which has room for MU_CRON_ENTRIES_MAX. Returns their number. */
size_t sch__crontab_pending(const struct sch_state *st, uint32_t uid, struct sch_job **ret);

bool sch__cron_recurs(const struct sch_state *st, const struct sch_job *j);
/* Gives J, which recurs and is pending but in no queue, its next begin time. */
void sch__cron_plan(struct sch_ev *ev, struct sch_job *j);
/* The same for a job that is queued already. */
void sch__cron_plan_again(struct sch_ev *ev, struct sch_job *j);
/* Moves J, which recurs and is pending, past the run that it waits for. */
void sch__cron_skip(struct sch_ev *ev, struct sch_job *j);
/* If J recurs, comments out its entry, so that it no longer does. */
void sch__cron_disable(struct sch_ev *ev, const struct sch_job *j);
/* Refuses to cancel J if that needs scancel --cron. */
int sch__cron_check_signal(const struct sch_state *st, const struct sch_job *j, const Mu__JobSignal *signal,
			   struct mu_err *err);
/* Refuses a submission or update that has JobSpec.cron, and an update of a job that recurs. */
int sch__cron_check_request(const struct sch_state *st, const Mu__Event *event, struct mu_err *err);

int sch__evolve_time_zone_set(struct sch_ev *ev);

#endif
