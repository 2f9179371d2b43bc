/* proto/value/errand.h: what readers of rows ask about a job's errands (enum Errand in orders.proto). */
#ifndef PROTO_ERRAND_H
#define PROTO_ERRAND_H

#include <stdbool.h>

#include "proto/schema/orders.pb-c.h"
#include "proto/value/states.h"

/* WaitAsk.until, beside the values in wire.proto: all its nodes are ready for the job, or it has ended. */
enum { MU_WAIT_READY = 4 };

/* A job in STATE with ERRANDS has its nodes and has not begun: people know it as CONFIGURING. */
static inline bool mu_job_configures(uint32_t state, uint32_t errands)
{
	uint32_t before = 1u << MU__ERRAND__ERRAND_READY | 1u << MU__ERRAND__ERRAND_PROLOG |
			  1u << MU__ERRAND__ERRAND_BOOT;
	return state == JOB_RUNNING && (errands & before);
}

#endif
