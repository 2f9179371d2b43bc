/* proto/value/why_idle.h: why a pending job does not get the idle nodes, in words. Pure. */
#ifndef PROTO_WHY_IDLE_H
#define PROTO_WHY_IDLE_H

#include "proto/base/buf.h"
#include "proto/schema/why.pb-c.h"

/* Appends a sentence for each partition that has idle nodes, on one line without its end; or nothing. */
void mu_why_idle(const Mu__WaitRow *wait, struct mu_buf *out);

#endif
