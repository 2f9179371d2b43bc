/* proto/value/why_factor.h: the factors that put one pending job before another, in words. Pure. */
#ifndef PROTO_VALUE_WHY_FACTOR_H
#define PROTO_VALUE_WHY_FACTOR_H

#include "proto/base/buf.h"
#include "proto/schema/why.pb-c.h"

/* One or two words, such as "fair share". */
const char *why_factor_name(Mu__OrderFactor factor);
/* What follows "Job 12 goes first ": "because of fair share: ... (priority 5230 against 1200)". */
void why_print_because(const Mu__QueueOrder *order, struct mu_buf *out);

#endif
