/* sched/record/job_rare.h: changes the rarely used fields of a job. Read them with sch__rare. */
#ifndef SCHED_RECORD_JOB_RARE_H
#define SCHED_RECORD_JOB_RARE_H

#include "sched/record/state.h"

/* J's own fields, which are allocated at the first call and stay until sch__rare_free. */
struct sch_job_rare *sch__rare_own(struct sch_state *st, struct sch_job *j);
/* J's plan and dependency must have been cleared. */
void sch__rare_free(struct sch_state *st, struct sch_job *j);

/* These allocate nothing for empty values. */
void sch__job_set_errand_node(struct sch_state *st, struct sch_job *j, const char *name);
void sch__job_set_resv(struct sch_state *st, struct sch_job *j, const char *name);
/* The reservations and licenses that SPEC asks for. */
void sch__job_set_wishes(struct sch_state *st, struct sch_job *j, const Mu__JobSpec *spec);
/* The deadline and minimum time of SPEC. */
void sch__job_set_time_bounds(struct sch_state *st, struct sch_job *j, const Mu__JobSpec *spec);

#endif
