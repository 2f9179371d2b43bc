/* sched/policy/gpu_idle_check.h: the admission of --gpu-idle. */
#ifndef SCHED_POLICY_GPU_IDLE_CHECK_H
#define SCHED_POLICY_GPU_IDLE_CHECK_H

#include "sched/record/state.h"

/* 0, or why the option cannot be honored for SPEC. */
int sch__gpu_idle_check(const struct sch_state *st, const Mu__JobSpec *spec, struct mu_err *err);

#endif
