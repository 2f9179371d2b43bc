/* sched/job/hang.h: whether a job hangs, and what its --gpu-idle option then asks for.
 *
 * Each node times its own GPUs, and reports when they have all been idle for too long and when that ends. The job
 * hangs when the last of its nodes says so, in all its components, and some GPU was busy during the run. */
#ifndef SCHED_JOB_HANG_H
#define SCHED_JOB_HANG_H

#include "sched/job/evolve_attempt.h"

bool sch__gpus_hang(const struct sch_state *st, const struct sch_job *j);

/* If the job of PART hangs, notes that and sends its signal. Call after a change before which it did not hang.
 * Returns the job that the caller must end with SCH_END_HANG, or NULL. */
struct sch_job *sch__hang_respond(struct sch_ev *ev, const struct sch_job *part);

#endif
