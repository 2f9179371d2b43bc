/* proto/value/why.h: why a job waits, in words. Pure. */
#ifndef PROTO_WHY_H
#define PROTO_WHY_H

#include <stdbool.h>

#include "proto/base/buf.h"
#include "proto/value/units.h"
#include "proto/schema/why.pb-c.h"

/* What a reason of states.def means, and what would let the job start sooner; NULL for one that has no row in
 * why.def and is no limit. */
const char *mu_why_meaning(uint32_t reason);
const char *mu_why_help(uint32_t reason);

/* Appends the sentence about one obstacle of WAIT, without a line end. */
void mu_why_obstacle(const Mu__WaitRow *wait, const Mu__Obstacle *obstacle, const struct mu_zone *zone, struct mu_buf *out);
/* What would remove it; static, and NULL if nothing is known. */
const char *mu_why_remedy(const Mu__WaitRow *wait, const Mu__Obstacle *obstacle);
/* The obstacle behind WAIT's reason, for controllers of release 0.1.0, which list none. It borrows from WAIT. */
Mu__Obstacle mu_why_only_obstacle(const Mu__WaitRow *wait);
/* True if a person asked for the change of MOMENT, and not a node or the scheduler. */
bool mu_why_is_request(const Mu__Moment *moment);
/* The expected start and, where known, its nodes: simulated if possible, else planned or estimated. 0: none. */
int64_t mu_why_start(const Mu__WaitRow *wait, const char **ret_nodes);

/* Appends the main cause in whole sentences: "It waits for 8 GPUs on n1, ...". */
void mu_why_cause(const Mu__WaitRow *wait, const struct mu_zone *zone, struct mu_buf *out);
/* Appends what follows "Job 12 ": the expected start, then the main cause. */
void mu_why_summary(const Mu__WaitRow *wait, const struct mu_zone *zone, struct mu_buf *out);
/* Appends the sentence about the responsive policy's term; nothing if FACTORS is NULL or has none. */
void mu_why_responsive(const Mu__PriorityRow *factors, struct mu_buf *out);
/* Appends whole lines: the request, each obstacle with its jobs, nodes and remedy, and the planned start. Without
 * VERBOSE, the lines follow the main cause without repeating it, and fit a screen. */
void mu_why_print(const Mu__WaitRow *wait, const struct mu_zone *zone, bool verbose, struct mu_buf *out);
/* The same with the layout and sentences of version 0.2.0. Clears the fields of WAIT that this text does not show. */
void mu_why_print_0_2(Mu__WaitRow *wait, const struct mu_zone *zone, struct mu_buf *out);

#endif
