/* sched/budgets.h: the budgets that hold for the jobs of an association. */
#ifndef SCHED_BUDGETS_H
#define SCHED_BUDGETS_H

#include "sched/sched.h"

/* Fills in the budgets of ROW, which is the share of a user's association: each GrpTRESMins and GrpWall that limits its jobs
 * in some partition and QOS that they may use. Accounts come first, from the root down. Texts are borrowed from ST.
 * A partial state needs the partitions, and the QOS of the running jobs. */
void sch_explain_budgets(const struct sch_state *st, Mu__ShareRow *row, struct mu_arena *arena);

#endif
