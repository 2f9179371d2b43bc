/* sched/recurring/shared_row.h: the one row that scrontab tables and triggers share. sch_recurring reads it. */
#ifndef SCHED_RECURRING_SHARED_ROW_H
#define SCHED_RECURRING_SHARED_ROW_H

#include "sched/record/state.h"
#include "sched/recurring.h"

/* ROW may point into the present row. */
void sch__recurring_store(struct sch_state *st, const Mu__RecurringRow *row);
/* Refuses COMMAND before the feature version that has it. */
int sch__recurring_check_level(const struct sch_state *st, const char *command, struct mu_err *err);

#endif
