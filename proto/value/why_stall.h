/* proto/value/why_stall.h: what a node does instead of running a job's work, in words. Pure; all append to OUT. */
#ifndef PROTO_VALUE_WHY_STALL_H
#define PROTO_VALUE_WHY_STALL_H

#include "proto/base/buf.h"
#include "proto/schema/why.pb-c.h"
#include "proto/value/units.h"

struct mu_stall_text {
	const char *name;    /* "epilog" */
	const char *meaning; /* for the job whose run it is */
	const char *subject; /* for a job that waits for it: "the Epilog" */
};

/* Never NULL. */
const struct mu_stall_text *mu_why_stall_text(const Mu__PhaseNodes *stall);
/* A space and the sentence about its time-out, if a setting governs that. */
void mu_why_stall_limit(const Mu__PhaseNodes *stall, const struct mu_zone *zone, struct mu_buf *out);
/* "It waits for the Epilog of job 3 on n1, since ...", and the time-out. */
void mu_why_stall(const Mu__PhaseNodes *stall, const struct mu_zone *zone, struct mu_buf *out);

#endif
