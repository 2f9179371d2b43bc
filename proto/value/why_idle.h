/* proto/value/why_idle.h: why a pending job does not get the idle nodes, in words. Pure. */
#ifndef PROTO_WHY_IDLE_H
#define PROTO_WHY_IDLE_H

#include "proto/base/buf.h"
#include "proto/value/why_phrases.h"

/* Appends a sentence for each partition that has idle nodes, on one line without its end; or nothing. */
void mu_why_idle(const Mu__WaitRow *wait, struct mu_buf *out);
/* Appends sentences about the reservations that keep those nodes, each after a space. */
void mu_why_idle_reservations(const Mu__WaitRow *wait, const struct mu_zone *zone, struct mu_buf *out);

/* What topology/block asks of its nodes, and the room in each block. WAIT must have blocks. */
void mu_why_blocks(const Mu__WaitRow *wait, struct mu_buf *out);

#endif
