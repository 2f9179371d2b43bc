/* sched/explain/choices.h: the names that are worth trying in a user's request. Admission decides which are allowed. */
#ifndef SCHED_EXPLAIN_CHOICES_H
#define SCHED_EXPLAIN_CHOICES_H

#include "sched/state/resv.h"

/* The accounts in which USER, who may be NULL, has an association. The list ends with NULL, and borrows from ST. */
const char **sch__accounts_of(const struct sch_state *st, const char *user, struct mu_arena *arena);
/* Whether R is active at some time from now to BY_USEC, and is not for maintenance. */
bool sch__resv_is_offered(const struct sch_state *st, const struct sch_resv *r, int64_t by_usec);

#endif
