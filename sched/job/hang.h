/* sched/job/hang.h: whether a job hangs, and what its options then ask for.
 *
 * Each node times what it sees against the job's limits (proto/value/hang_limit.h), and reports when a limit is
 * reached and when that ends. Over all its nodes and components, the job hangs
 *   with --gpu-idle       if every GPU is idle, and one has been busy during the run;
 *   with --any-gpu-idle   if one GPU is idle, and the job's first work is at least as long ago;
 *   with --idle-output    if the batch host sees no new output;
 *   with --idle-start     if no GPU has been busy or, without GPUs, nothing has been written;
 *   with --idle-progress  if it has made a report.
 * No limit applies while a node has had a report or a pause within that limit (MU_SIGN_ALIVE).
 *
 * The run's RunFault names the node that stalled, if exactly one node has an idle GPU. */
#ifndef SCHED_JOB_HANG_H
#define SCHED_JOB_HANG_H

#include "sched/job/evolve_attempt.h"

/* The kinds of hang that J shows now, as bits by enum mu_hang_kind. Costs a look at each of its nodes. */
unsigned sch__hang_kinds(const struct sch_state *st, const struct sch_job *j);

/* Notes each kind of hang of PART's job that is not among the bits of KNOWN, and sends its signal. Returns the job
 * that the caller must end with SCH_END_HANG, or NULL. */
struct sch_job *sch__hang_respond(struct sch_ev *ev, const struct sch_job *part, unsigned known);

#endif
