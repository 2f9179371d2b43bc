/* sched/policy/input_check.h: checks on the values in a request that do not depend on the cluster state. They apply
 * at admission only, so logs that hold other values still replay. */
#ifndef SCHED_POLICY_INPUT_CHECK_H
#define SCHED_POLICY_INPUT_CHECK_H

#include <stdbool.h>

#include "proto/base/err.h"
#include "proto/schema/event.pb-c.h"

/* Refuses numbers that would overflow the scheduler's arithmetic, unsafe mail recipients, and lists of more than
 * TASKS_MAX array tasks (0: no limit). 0 or MU_EINVAL. */
int sch__input_check(const Mu__Event *event, int64_t tasks_max, struct mu_err *err);

/* Whether the submit filter has changed FIELD, by its name in job_submit.lua, of that component. */
bool sch__filter_changed(const Mu__Submitted *s, uint32_t component, const char *field);

#endif
