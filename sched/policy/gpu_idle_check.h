/* sched/policy/gpu_idle_check.h: the admission of --gpu-idle and the other options against hangs. */
#ifndef SCHED_POLICY_GPU_IDLE_CHECK_H
#define SCHED_POLICY_GPU_IDLE_CHECK_H

#include "sched/record/state.h"

/* 0, or why one of them cannot be honored for SPEC. */
int sch__gpu_idle_check(const struct sch_state *st, const Mu__JobSpec *spec, struct mu_err *err);

#endif
