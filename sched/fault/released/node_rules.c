/* sched/fault/released/node_rules.c: see node_rules.h. */
#include "sched/fault/released/node_rules.h"

#include "proto/value/failure.h"

const struct sch_node_rule *sch__node_rule(uint32_t evidence)
{
	static const struct sch_node_rule rules[] = {
	    [SCH_EVIDENCE_NONE] = {.text = "a job failed"},
#define SCH_NODE_RULE(name, number, failures, avoid_sec, nodes, success, drain, job, text) \
	[number] = {failures,		avoid_sec,     nodes, SCH_SUCCESS_##success,       \
		    SCH_DRAINS_##drain, SCH_JOB_##job, text},
#include "sched/fault/released/node_rules.def"
	};

	return &rules[evidence < sizeof rules / sizeof *rules ? evidence : SCH_EVIDENCE_NONE];
}

enum sch_evidence sch__launch_evidence(uint32_t failure)
{
	static const enum sch_evidence kinds[] = {
#define SCH_LAUNCH_FAILURE(failure, rule) [MU_FAILURE_##failure] = SCH_EVIDENCE_##rule,
#include "sched/fault/released/node_rules.def"
	};

	return failure < sizeof kinds / sizeof *kinds ? kinds[failure] : SCH_EVIDENCE_SERVICE;
}
