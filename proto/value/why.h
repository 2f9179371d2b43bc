/* proto/value/why.h: why a job waits, in words. Pure. */
#ifndef PROTO_WHY_H
#define PROTO_WHY_H

#include <stdbool.h>

#include "proto/base/buf.h"
#include "proto/value/units.h"
#include "proto/schema/why.pb-c.h"
#include "proto/value/why_obstacle.h"

#define MU_WAIT_EVENT(name) MU__WAIT_EVENT_KIND__WAIT_##name

/* Whether two pending reasons mean the same wait, as Resources and Priority do. */
bool mu_why_same_wait(uint32_t reason, uint32_t other);
/* Whether a request for job ID concerns JOB, which may be a task or a component of it. */
bool mu_why_is_same_job(const Mu__JobRow *job, uint32_t id);

/* Appends the main cause in whole sentences: "It waits for 8 GPUs on n1, ...". */
void mu_why_cause(const Mu__WaitRow *wait, const struct mu_zone *zone, struct mu_buf *out);
/* Appends what follows "Job 12 ": the expected start, then the main cause. */
void mu_why_summary(const Mu__WaitRow *wait, const struct mu_zone *zone, struct mu_buf *out);
/* True if mu_why_remedy removes O for certain, and O decides the start. Whether a smaller request gets past other jobs
 * takes a trial. */
bool mu_why_has_certain_remedy(const Mu__WaitRow *wait, const Mu__Obstacle *o);
/* Appends the remedy for the main cause, if that is certain, is to borrow, or waiting is of no use; else returns false. */
bool mu_why_certain_remedy(const Mu__WaitRow *wait, struct mu_buf *out);
/* True if the start lies beyond the exact part of the simulation. */
bool mu_why_is_estimate(const Mu__WaitRow *wait);
/* Appends the sentence about the responsive policy's term; nothing if FACTORS is NULL or has none. */
void mu_why_responsive(const Mu__PriorityRow *factors, struct mu_buf *out);
/* Appends whole lines that follow the main cause without repeating it: the jobs and nodes in the way, further obstacles, the
 * request and the remedy. These are at most four lines. With VERBOSE no item is left out, and each has a line. */
void mu_why_print(const Mu__WaitRow *wait, const struct mu_zone *zone, bool verbose, struct mu_buf *out);

#endif
