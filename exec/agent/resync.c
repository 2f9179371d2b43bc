/* exec/agent/resync.c: see resync.h. */
#include "exec/agent/resync.h"

#include <inttypes.h>

#include "exec/agent/agent_enroll.h"
#include "exec/agent/launch/agent_errand.h"
#include "exec/agent/run_driver.h"
#include "exec/agent/run_table.h"
#include "exec/agent/runtime/agent_link.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/agent/runtime/ledger.h"
#include "exec/agent/runtime/run_request.h"
#include "log/os/diag.h"
#include "proto/schema/bytes.h"
#include "proto/value/states.h"

/* Controllers that have lost their disks may have started an empty cluster. The node then waits for the real one. */
static int check_may_change_cluster(const struct agent *a, const Mu__LogPosition *to, struct mu_err *err)
{
	bool clean_start = a->clean && !a->answered_boot_usec;
	bool was_restored = to->generation > 1;
	bool intended = to->founded_on_request || was_restored || ledger_key_was_replaced(a) ||
			ledger_is_former_cluster(to->cluster_id);

	if (clean_start || (intended && !run_table_has_running(a)))
		return 0;
	if (run_table_has_running(a))
		return mu_fail(
		    err, MU_EBUSY,
		    "the controller has started a new cluster, while jobs of the former one run here; "
		    "mount or restore its StateSaveLocation, or restart the agent once with slurmd -c to "
		    "kill them");
	return mu_fail(
	    err, MU_EBUSY,
	    "the controller has started a new cluster with the key of the former one; mount or restore "
	    "its StateSaveLocation, or restart the agent once with slurmd -c to join the new cluster");
}

static int begin(struct agent *a, const Mu__LogPosition *to, struct mu_err *err)
{
	const Mu__LogPosition *from = ledger_position();
	bool other_cluster = from->generation && !mu_same_bytes(from->cluster_id, to->cluster_id);
	bool other_log = other_cluster || (from->generation && from->generation != to->generation);
	int code = other_cluster ? check_may_change_cluster(a, to, err) : 0;

	if (code)
		return code;
	if (other_cluster)
		ledger_leave_cluster();
	diag_info("the controllers' log continues at position %" PRIu64 " of generation %" PRIu64
		  ", but this node has seen position %" PRIu64 " of generation %" PRIu64
		  "; comparing its jobs",
		  to->pos, to->generation, from->pos, from->generation);
	/* Within a generation, only a second such reply moves the position back: a leader may just have been replaced. */
	ledger_begin_resync(other_log || ledger_is_resyncing() ? to : NULL);
	ledger_save(a);
	a->registered = a->looked = false;
	a->register_wanted = a->config_wanted = true;
	a->seen_pos = a->base_pos = a->register_pos = 0;
	a->base_digest_len = 0;
	agent_errands_report_again(a);
	return 0;
}

int resync_check_reply(struct agent *a, const Mu__Reply *reply, struct mu_err *err)
{
	const Mu__LogPosition *seen = ledger_position();

	if (reply->origin && seen->generation && reply->origin->generation > seen->generation)
		agent_enroll_forget_registration();
	if (reply->resync)
		return begin(a, reply->resync, err);
	if (reply->answer_case != MU__REPLY__ANSWER_ORDERS || !reply->orders->has_pos ||
	    reply->orders->pos >= seen->pos)
		return 0;
	agent_link_turn_away(a->poll_link);
	return mu_fail(err, MU_ENOTREADY,
		       "it is at log position %" PRIu64 ", but this node has seen %" PRIu64,
		       reply->orders->pos, seen->pos);
}

static const Mu__AttemptOrder *find_same_run(const Mu__OrderSet *set, const Mu__AttemptOrder *held)
{
	for (size_t i = 0; i < set->n_attempt; i++) {
		const Mu__AttemptOrder *order = set->attempt[i];

		if (order->job == held->job && order->attempt == held->attempt &&
		    order->start_usec == held->start_usec && mu_same_bytes(order->job_key, held->job_key))
			return order;
	}
	return NULL;
}

/* What was reported or signalled since the backup is not in the restored log. */
static void keep_run(struct agent_attempt *t, const Mu__AttemptOrder *order)
{
	t->record->acknowledged = false;
	t->early_delivery = t->ready_delivery = AGENT_UNSENT;
	t->extern_told = false;
	for (struct agent_step *s = t->step; s; s = s->next)
		if (!s->order->is_part)
			s->logged = STEP_ROW_NONE;
	if (t->record->signal_seq > order->signal_seq)
		t->record->signal_seq = t->record->order->signal_seq = order->signal_seq;
	t->record->pos = ledger_position()->pos;
	agent_attempt_save(t, false);
	ledger_add(order->job, order->attempt, order->start_usec);
}

static void compare_run(struct agent *a, struct agent_attempt *t, const Mu__OrderSet *set)
{
	const Mu__AttemptOrder *order = find_same_run(set, t->order);

	if (order) {
		keep_run(t, order);
		return;
	}
	diag_error("job %u run %u of uid %u is not in the controllers' log; discarding it", t->order->job,
		   t->order->attempt, t->order->uid);
	t->discarded = true;
	run_request_kill(t, END_NODE_FAIL, NULL);
	run_advance(a, t);
}

void resync_runs(struct agent *a, const Mu__OrderSet *set)
{
	if (!ledger_is_resyncing())
		return;
	for (struct agent_attempt *t = a->attempt, *next; t; t = next) {
		next = t->next;
		if (!a->looked && !t->discarded)
			compare_run(a, t, set);
		if (t->discarded && run_has_ended(t->record))
			run_table_forget(a, t);
	}
}
