/* sched/access.h: whose access has been withdrawn, for the controllers. Rows are borrowed until the next event. */
#ifndef SCHED_ACCESS_H
#define SCHED_ACCESS_H

#include "sched/sched.h"

/* NULL if the user has none. */
const Mu__AccessRow *sch_access(const struct sch_state *st, uint32_t uid);
/* The row with the lowest user ID from FROM on, or NULL. */
const Mu__AccessRow *sch_next_access(const struct sch_state *st, uint64_t from);
/* Finds the lowest user ID from FROM on that has a job which runs, or waits without a hold. False if there is none. */
bool sch_next_active_user(const struct sch_state *st, uint64_t from, uint32_t *ret_uid);
/* Finds the lowest job ID from FROM on, and that job's owner. False if there is none. */
bool sch_next_job_owner(const struct sch_state *st, uint64_t from, uint32_t *ret_job, uint32_t *ret_uid);

#endif
