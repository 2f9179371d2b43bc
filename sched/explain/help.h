/* sched/explain/help.h: interface of help.c. */
#ifndef SCHED_EXPLAIN_HELP_H
#define SCHED_EXPLAIN_HELP_H

#include "sched/record/state.h"

/* Copies of State to decide over again. A copy has neither answers nor steps; ROWS grows by those
 * copied; NULL when it does not load. Folding gives the verdict's code, with its sentence in ERR (may be
 * NULL); settling decides until nothing is left. */
struct sch_state *sch__copy(const struct sch_state *st, uint64_t *rows);
int sch__copy_fold(struct sch_state *st, Mu__Event *event, struct sch_changes *changes, struct mu_err *err);
/* Applies EVENT as an entry of that time. CHANGES keeps what it changed, for the caller to reset. */
int sch__copy_apply(struct sch_state *st, Mu__Event *event, int64_t time_usec, struct sch_changes *changes,
		    struct sch_verdict *verdict, struct mu_err *err);
void sch__copy_settle(struct sch_state *st, struct sch_changes *changes);

#endif
