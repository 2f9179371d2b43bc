/* sched/state/rows_job.h: interface of rows_job.c. */
#ifndef SCHED_STATE_ROWS_JOB_H
#define SCHED_STATE_ROWS_JOB_H

#include "sched/record/state.h"

void sch__job_pack(const struct sch_job *j, struct mu_buf *out);
Mu__JobRow *sch__job_row(const struct sch_job *j, struct mu_arena *arena); /* complete, spec opened */
/* Gives SPEC those fields of FROM that can have the values of variables. It borrows them. */
void sch__spec_set_secrets(Mu__JobSpec *spec, const Mu__JobSpec *from);
Mu__AllocNode *sch__alloc_row(const struct sch_alloc *a, struct mu_arena *arena);
/* For sch__job_load, in scratch memory. NULL if ROW is malformed. */
Mu__JobRow *sch__job_decode(struct sch_state *st, struct mu_view row);
int sch__job_load(struct sch_state *st, const Mu__JobRow *row, struct mu_err *err);
void sch__job_free(struct sch_state *st, struct sch_job *j);
void sch__alloc_clear(struct sch_state *st, struct sch_alloc *a);
void sch__run_left_drop(struct sch_state *st, struct sch_run *run, uint32_t index);

#endif
