/* proto/value/why_obstacle.h: the sentence about each kind of obstacle to a job's start, and its remedy. Pure. */
#ifndef PROTO_VALUE_WHY_OBSTACLE_H
#define PROTO_VALUE_WHY_OBSTACLE_H

#include <stdbool.h>

#include "proto/base/buf.h"
#include "proto/schema/why.pb-c.h"
#include "proto/value/units.h"

/* What a reason of states.def means, and what would let the job start sooner; NULL for one that has no row in
 * why.def and is no limit. The help has the variables of why.def. */
const char *mu_why_meaning(uint32_t reason);
const char *mu_why_help(uint32_t reason);

/* Appends the sentence about one obstacle of WAIT, without a line end. */
void mu_why_obstacle(const Mu__WaitRow *wait, const Mu__Obstacle *obstacle, const struct mu_zone *zone,
		     struct mu_buf *out);
/* Appends what would remove it, without a line end. Returns false if nothing is known. */
bool mu_why_remedy(const Mu__WaitRow *wait, const Mu__Obstacle *obstacle, struct mu_buf *out);
/* True if a person asked for the change of MOMENT, and not a node or the scheduler. */
bool mu_why_is_request(const Mu__Moment *moment);
/* Appends a space and a sentence about the limit that the job shares with the job ahead in O, if there is one. */
void mu_why_shared_limit(const Mu__Obstacle *o, struct mu_buf *out);

#endif
