/* sched/fault/released/node_rules.h: the rows of node_rules.def. */
#ifndef SCHED_FAULT_RELEASED_NODE_RULES_H
#define SCHED_FAULT_RELEASED_NODE_RULES_H

#include <stdint.h>

/* All three count from the last failure on the node, so no job waits for five minutes after a repair. */
enum { SCH_LONGEST_AVOID_SEC = 240, SCH_REST_SEC = 240, SCH_SUSPECT_SEC = 600 };

enum sch_evidence {
	SCH_EVIDENCE_NONE,
#define SCH_NODE_RULE(name, number, ...) SCH_EVIDENCE_##name = (number),
#include "sched/fault/released/node_rules.def"
};

/* Each of the first three includes those before it. */
enum sch_success {
	SCH_SUCCESS_START,	 /* the script of a job of the same user starts */
	SCH_SUCCESS_HALF_MINUTE, /* a task of the same array has run for so long */
	SCH_SUCCESS_COMPLETION,	 /* a job of the same user completes */
	SCH_SUCCESS_EPILOG,	 /* the Epilog of any job passes */
};

enum sch_drain_rule {
	SCH_DRAINS_NEVER,
	SCH_DRAINS_IF_AT_FAULT, /* for SCH_REST_SEC, as the next two */
	SCH_DRAINS_AT_ONCE,
	SCH_DRAINS_AT_ONCE_THEN_LASTING, /* a node at fault stays drained */
	SCH_DRAINS_LASTING,
};

enum sch_job_rule {
	SCH_JOB_UNCHANGED,
	SCH_JOB_REQUEUE,
	SCH_JOB_REQUEUE_OR_HOLD, /* MaxBatchRequeue ends the tries once the failure is the job's own */
	SCH_JOB_TRY,		 /* requeued until the failure is its own, and then it fails */
	SCH_JOB_TRY_IF_IN_DOUBT, /* likewise, but only if something points to the node */
	SCH_JOB_RERUN_TWICE,
	SCH_JOB_RERUN_IF_SIBLINGS_WORK,
};

struct sch_node_rule {
	uint32_t failures;	  /* of one job or array in a row, which make the node suspect */
	uint32_t avoid_sec;	  /* how long that job avoids the node at first; doubles with each round */
	uint32_t nodes;		  /* a failure that meets so many is the job's own; 0: never */
	enum sch_success success; /* clears the node; on another node it is evidence against this one */
	enum sch_drain_rule drain;
	enum sch_job_rule job;
	const char *text;
};

/* Any number has a rule, since it may come from a stored row. */
const struct sch_node_rule *sch__node_rule(uint32_t evidence);

/* For a launch that ended with the code FAILURE. NONE: it is the job's own fault. */
enum sch_evidence sch__launch_evidence(uint32_t failure);

#endif
