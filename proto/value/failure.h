/* proto/value/failure.h: the codes of failures.def. A step daemon or agent names the failure, and the state
 * machine acts on its blame (sched/fault/). Pure. */
#ifndef PROTO_VALUE_FAILURE_H
#define PROTO_VALUE_FAILURE_H

#include <stdint.h>

enum mu_failure {
	MU_FAILURE_NONE,
#define MU_FAILURE(name, number, blame, description) MU_FAILURE_##name = (number),
#include "proto/value/failures.def"
#undef MU_FAILURE
};

enum mu_blame {
	MU_BLAME_NOBODY,      /* the launch is tried again later */
	MU_BLAME_JOB,	      /* the job fails, and the node stays in service */
	MU_BLAME_JOB_OR_NODE, /* the job's fault, unless similar launches succeed on other nodes */
	MU_BLAME_NODE,	      /* the job is requeued; a failed launch also drains the node */
};

/* An unknown code is nobody's fault. */
static inline enum mu_blame mu_failure_blame(uint32_t failure)
{
	static const enum mu_blame blames[] = {
#define MU_FAILURE(name, number, blame, description) [number] = MU_BLAME_##blame,
#include "proto/value/failures.def"
#undef MU_FAILURE
	};
	return failure < sizeof blames / sizeof *blames ? blames[failure] : MU_BLAME_NOBODY;
}

/* Static text. */
static inline const char *mu_failure_text(uint32_t failure)
{
	static const char *const texts[] = {
#define MU_FAILURE(name, number, blame, description) [number] = (description),
#include "proto/value/failures.def"
#undef MU_FAILURE
	};
	return failure < sizeof texts / sizeof *texts && texts[failure] ? texts[failure] : "unknown failure";
}

#endif
