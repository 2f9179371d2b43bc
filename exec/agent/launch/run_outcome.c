/* exec/agent/launch/run_outcome.c: see run_outcome.h. */
#include "exec/agent/launch/run_outcome.h"

#include <string.h>

#include "exec/agent/launch/agent_launch.h"

static void follow_text(struct agent_attempt *t, char **mine, const char *ordered)
{
	if (!ordered)
		*mine = NULL;
	else if (!*mine || strcmp(*mine, ordered) != 0)
		*mine = mu_arena_strdup(&t->arena, ordered);
}

static void follow_reclaim(struct agent_attempt *t, const Mu__AttemptOrder *order)
{
	const char *owner = order->reclaimed_for;

	if (!owner || t->record->order->reclaimed_for)
		return;
	follow_text(t, &t->record->order->reclaimed_for, owner);
	if (t->order->batch_host)
		agent_tell_job(
		    t, mu_arena_printf(&t->arena, "*** JOB %u IS BORROWING, AND IS RECLAIMED FOR %s%s ***",
				       order->job, *owner ? "ACCOUNT " : "ANOTHER ACCOUNT", owner));
}

/* What the epilog and the mails use, and what can change while the job runs. */
static void follow_outcome(struct agent_attempt *t, const Mu__AttemptOrder *order)
{
	if (!order->spec)
		return;
	follow_text(t, &t->record->order->spec->mail_type, order->spec->mail_type);
	follow_text(t, &t->record->order->spec->mail_user, order->spec->mail_user);
	t->record->order->has_preempted = t->record->order->preempted = order->preempted;
	t->record->order->has_node_fail_mailed = t->record->order->node_fail_mailed = order->node_fail_mailed;
	t->record->order->has_requeued = order->has_requeued;
	t->record->order->requeued = order->requeued;
}

void run_outcome_follow(struct agent_attempt *t, const Mu__AttemptOrder *order)
{
	follow_outcome(t, order);
	follow_reclaim(t, order);
}
