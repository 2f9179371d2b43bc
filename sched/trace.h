/* sched/trace.h: the reasons for the starts and preemptions of a logged decision. For readers only, on a state of their own. */
#ifndef SCHED_TRACE_H
#define SCHED_TRACE_H

#include "proto/schema/trace.pb-c.h"
#include "sched/sched.h"

/* One trace has at most so many actions. */
enum { SCH_TRACE_ACTIONS_MAX = 8 };

struct sch_trace_request {
	const Mu__Decided *logged;
	const Mu__JobRow
	    *job; /* only what starts or preempts this job, or preempts for it; NULL: everything */
	/* Whether the caller may see a job. ACCOUNT may be NULL. Without this function, all jobs are visible. */
	bool (*may_see)(const void *arg, uint32_t uid, const char *account);
	const void *arg;
};

/* Runs the scheduler on BASIS, the state at the decision's basis, and sets RET's status. If the result is the logged one,
 * RET gets the actions, in ARENA. Costs one slice, and a part of one for each action. */
void sch_trace(const struct sch_state *basis, const struct sch_trace_request *request, struct mu_arena *arena,
	       Mu__DecisionTrace *ret);

/* Fills WAIT's refusal, for a caller who may see everything. WAIT explains a job of ST. */
void sch_trace_refusal(const struct sch_state *st, struct mu_arena *arena, Mu__WaitRow *wait);

#endif
