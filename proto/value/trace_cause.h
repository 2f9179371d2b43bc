/* proto/value/trace_cause.h: the rows of trace.def, as constants. */
#ifndef PROTO_VALUE_TRACE_CAUSE_H
#define PROTO_VALUE_TRACE_CAUSE_H

enum mu_trace_cause {
	TRACE_NONE,
#define MU_TRACE(name, number, ...) TRACE_##name = (number),
#include "proto/value/trace.def"
};

#endif
