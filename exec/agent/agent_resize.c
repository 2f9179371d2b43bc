/* exec/agent/agent_resize.c: a job that runs gave nodes back. Steps with tasks on one of them end as a whole, unless
 * they have --no-kill; new ones are placed on the nodes that are left, and are told of no others. */
#include <string.h>

#include "exec/agent/runtime/agent.h"
#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/launch/job_notices.h"
#include "exec/agent/agent_resize.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/agent/runtime/herd.h"
#include "log/os/diag.h"
#include "proto/base/compare.h"
#include "proto/value/hostlist.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"

enum { STEP_NODES_MAX = 65536 };

static bool all_stay(const struct agent_step *s, const Mu__AttemptOrder *order)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	char **names, **left;
	size_t count = 0, left_count = 0;
	const char *list = s->order->step_node_list;
	if (!list || mu_hostlist_expand(list, STEP_NODES_MAX, &arena, &names, &count, NULL) ||
	    !order->node_list || mu_hostlist_expand(order->node_list, STEP_NODES_MAX, &arena, &left, &left_count, NULL))
		return true;
	for (size_t i = 0; i < count; i++)
		if (!mu_is_among(left, left_count, names[i]))
			return false;
	return true;
}

/* A job with --no-kill shrinks when one of its nodes fails. BEFORE lists the nodes that it had. LAST_FAILED is the node
 * that failed last; if the job was without it already, it has given the others back by choice. */
static void tell_failed_nodes(struct agent *a, struct agent_attempt *t, const char *before, const char *last_failed)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	char **names, **left;
	size_t count = 0, left_count = 0, next = 0;

	if (!before || mu_hostlist_expand(before, STEP_NODES_MAX, &arena, &names, &count, NULL) || !t->order->node_list ||
	    mu_hostlist_expand(t->order->node_list, STEP_NODES_MAX, &arena, &left, &left_count, NULL) ||
	    !mu_is_among(names, count, last_failed))
		return;
	for (size_t i = 0; i < count; i++) { /* The nodes that are left keep their order. */
		if (next < left_count && strcmp(names[i], left[next]) == 0)
			next++;
		else
			agent_tell_node_failed(a, t, names[i]);
	}
}

/* This node replaces a first node that has failed. salloc may connect to it, but is not awaited: it may have had
 * --no-shell. */
static void take_over(Mu__AttemptRecord *record)
{
	record->has_claimed = record->claimed = record->has_held = record->has_next_step = true;
	if (record->next_step < record->order->next_step)
		record->next_step = record->order->next_step;
}

void agent_resize_follow(struct agent *a, struct agent_attempt *t, const Mu__AttemptOrder *before)
{
	const Mu__AttemptOrder *order = t->order;
	if (order->phase != MU__PHASE__PHASE_RUN || t->record->ending)
		return;
	diag_info("job %u: resized to %zu of %zu nodes", order->job, order->n_alloc, before->n_alloc);
	if (order->batch_host && !before->batch_host)
		take_over(t->record);
	if (order->failed_node)
		tell_failed_nodes(a, t, before->node_list, order->failed_node);
	for (struct agent_step *s = t->step; s; s = s->next) {
		bool goes_on = s->order->no_kill && t->order->spec->no_kill;
		if (!agent_step_has_daemon(s) || s->order->step == MU_STEP_BATCH || goes_on || all_stay(s, order))
			continue;
		exe_herd_put_end(&s->out, END_GIVEN_BACK, order->uid, false);
		agent_step_flush(s);
	}
}
