/* sched/service/release.h: the steps by which a new script proves itself.
 *
 * Its first replica must stay ready for the trial time. It gets requests only in the second half, so a script that crashes by itself
 * fails none. The old replicas then get successors in turn, and any failure of those brings the old revision back. */
#ifndef SCHED_SERVICE_RELEASE_H
#define SCHED_SERVICE_RELEASE_H

#include "sched/service/review.h"

void sch__judge_trial(struct sch_review *r);
void sch__judge_rollout(struct sch_review *r);

#endif
