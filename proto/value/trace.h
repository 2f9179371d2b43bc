/* proto/value/trace.h: the trace of a scheduling decision, as text and as JSON. Pure. */
#ifndef PROTO_VALUE_TRACE_H
#define PROTO_VALUE_TRACE_H

#include "proto/schema/trace.pb-c.h"
#include "proto/value/json.h"
#include "proto/value/trace_cause.h"
#include "proto/value/units.h"

enum mu_trace_section { MU_TRACE_ORDER, MU_TRACE_NODES, MU_TRACE_GPUS, MU_TRACE_VICTIMS, MU_TRACE_SECTIONS };

enum mu_trace_private {
	MU_TRACE_PRIVATE_NONE,
	MU_TRACE_PRIVATE_JOBS,
	MU_TRACE_PRIVATE_RESERVATIONS,
	MU_TRACE_PRIVATE_USAGE
};

struct mu_trace_row {
	const char *name, *text;
	enum mu_trace_cause cause;
	enum mu_trace_section section;
	enum mu_trace_private private_data;
};

/* NULL for a cause that only a later version knows. */
const struct mu_trace_row *mu_trace_row(uint32_t cause);
/* Appends whole lines. Unprintable characters are masked. */
void mu_trace_print(const Mu__DecisionTrace *trace, const struct mu_zone *zone, struct mu_buf *out);
/* The same for the FACTS by which a pending job is refused its nodes. */
void mu_trace_print_refusal(Mu__TraceFact **facts, size_t count, const struct mu_zone *zone,
			    struct mu_buf *out);
/* Writes the member "decisions". */
void mu_trace_json(Mu__DecisionTrace *const *traces, size_t count, const struct mu_zone *zone,
		   struct mu_json *json);

#endif
