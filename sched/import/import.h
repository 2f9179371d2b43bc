/* The JobsImported event: finished jobs from Slurm's accounting.
 *
 * They never become jobs of the state. Applying the event charges their decayed usage to associations and QOS, raises
 * the next job ID, and notes in the cluster's row that it was applied. From that note the query database knows which
 * event to take the job records from (query/store/imported.h). */
#ifndef SCHED_IMPORT_IMPORT_H
#define SCHED_IMPORT_IMPORT_H

#include "sched/record/state.h"

/* 0, MU_EPERM (not an administrator), MU_ELIMIT, or MU_EINVAL (malformed, or another import came in between). */
int sch__import_check(const struct sch_state *st, const Mu__Event *event, struct mu_err *err);

#endif
