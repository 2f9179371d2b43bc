/* sched/service/condition.h: the step that says whether a service works, and has its owner told if it does not. */
#ifndef SCHED_SERVICE_CONDITION_H
#define SCHED_SERVICE_CONDITION_H

#include "sched/service/review.h"

void sch__judge_condition(struct sch_review *r);

#endif
