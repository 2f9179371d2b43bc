/* sched/trace/facts.h: collects the facts about one start or preemption, and groups jobs and nodes by cause. */
#ifndef SCHED_TRACE_FACTS_H
#define SCHED_TRACE_FACTS_H

#include "proto/value/trace.h"
#include "sched/record/state.h"
#include "sched/trace.h"

/* As in TraceFact. Texts are copied. */
struct sch_fact {
	enum mu_trace_cause cause;
	const char *name, *detail;
	int64_t value, chosen_value; /* absent if both are 0 */
	int64_t time_usec;
	const struct sch_job *for_job; /* of a fact about nodes */
};

/* All memory is in ARENA. */
struct sch_facts {
	const struct sch_state *st;
	const struct sch_trace_request *request;
	struct mu_arena *arena;
	struct sch_fact_group *groups;
	size_t count;
};

bool sch__facts_may_name(const struct sch_facts *facts, const struct sch_job *job);
Mu__TraceJob *sch__trace_job(const struct sch_job *job, struct mu_arena *arena);

/* Equal facts form one group. Once a cause has many groups, further facts lose their details. */
void sch__fact(struct sch_facts *facts, struct sch_fact fact);
void sch__node_fact(struct sch_facts *facts, const struct sch_node *node, struct sch_fact fact);
/* A job that the caller may not see is only counted, under the cause IF_PRIVATE. */
void sch__job_fact(struct sch_facts *facts, const struct sch_job *job, struct sch_fact fact,
		   enum mu_trace_cause if_private);

void sch__facts_write(const struct sch_facts *facts, Mu__TracedAction *action);

#endif
