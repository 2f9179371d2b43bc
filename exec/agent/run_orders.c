/* exec/agent/run_orders.c: see run_orders.h. */
#include "exec/agent/run_orders.h"

#include <stdlib.h>
#include <string.h>

#include "exec/agent/agent_reload.h"
#include "exec/agent/agent_resize.h"
#include "exec/agent/agent_waiting.h"
#include "exec/agent/launch/agent_errand.h"
#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/launch/agent_lost.h"
#include "exec/agent/launch/agent_reboot.h"
#include "exec/agent/launch/burst.h"
#include "exec/agent/launch/hang_watch.h"
#include "exec/agent/launch/idle_watch.h"
#include "exec/agent/launch/job_cgroup.h"
#include "exec/agent/run_driver.h"
#include "exec/agent/run_report.h"
#include "exec/agent/run_table.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/agent/runtime/ledger.h"
#include "exec/agent/runtime/run_request.h"
#include "exec/cgroup/cgroup_join.h"
#include "exec/common/spool.h"
#include "exec/run/order.h"
#include "log/os/diag.h"
#include "proto/value/states.h"

enum { LOST_REPORT_USEC = 1000000 };

struct ordered_run {
	const Mu__AttemptOrder *order;
	struct agent_attempt *run; /* NULL if the node does not have it */
};

static int compare_runs(const void *first, const void *second)
{
	const Mu__AttemptOrder *x = ((const struct ordered_run *)first)->order;
	const Mu__AttemptOrder *y = ((const struct ordered_run *)second)->order;

	if (x->job != y->job)
		return x->job < y->job ? -1 : 1;
	if (x->attempt != y->attempt)
		return x->attempt < y->attempt ? -1 : 1;
	return 0;
}

void run_orders_end_lost(struct agent *a, const Mu__AttemptOrder *order)
{
	struct agent_attempt *t = run_table_accept(a, order, ledger_position()->pos, END_NODE_FAIL);

	if (!t)
		return;
	diag_error("job %u run %u is not started again: this node no longer has its record", order->job,
		   order->attempt);
	run_set_end_detail(t, mu_arena_printf(&t->arena, "node %s no longer has the job", a->node));
	job_cgroup_recover(a, t);
	if (ledger_predates_restore(order) && !exe_cgroup_exists(&a->host, t->cgroup))
		t->record->has_ended_before = t->record->ended_before = true;
	/* If its tasks here were killed first, the script on another node would fail before the cause is known. */
	if (order->n_alloc > 1 || order->n_het) {
		run_report_early(a, t);
		t->facts.hold_usec = exe_boot_usec() + LOST_REPORT_USEC;
	}
	run_advance(a, t);
}

/* Returns the new run if it is still to be advanced. See ledger.h for the order of these writes. */
static struct agent_attempt *accept_run(struct agent *a, const Mu__AttemptOrder *order, uint64_t pos)
{
	bool is_to_run = order->phase != MU__PHASE__PHASE_END;
	/* The loss of its tasks here may be why the script on another node has ended. */
	bool may_explain_end = !order->batch_host || order->het_offset;

	if (ledger_has(order->job, order->attempt) && (is_to_run || may_explain_end)) {
		run_orders_end_lost(a, order);
		return NULL;
	}
	struct agent_attempt *t = run_table_accept(a, order, pos, is_to_run ? END_NONE : END_NO_SUCH_ATTEMPT);

	if (t && is_to_run) {
		burst_count_start();
		ledger_add(order->job, order->attempt, order->start_usec);
		diag_info("job %u run %u: starting for uid %u", order->job, order->attempt, order->uid);
	} else if (t) {
		job_cgroup_recover(a, t);
	}
	return t;
}

static void announce_reclaim(struct agent_attempt *t)
{
	const char *owner = t->order->reclaimed_for;

	agent_tell_job(t, mu_arena_printf(&t->arena, "*** JOB %u IS BORROWING, AND IS RECLAIMED FOR %s%s ***",
					  t->order->job, *owner ? "ACCOUNT " : "ANOTHER ACCOUNT", owner));
}

static void store_order(struct agent *a, struct agent_attempt *t, const Mu__AttemptOrder *order)
{
	Mu__AttemptOrder before = *t->order;
	bool has_new_hang_limits = hang_watch_limits_differ(t, order);

	if (!run_order_update(t->record->order, order, &t->arena))
		return;
	if (has_new_hang_limits)
		hang_watch_restart(t);
	t->facts.order_is_new = true;
	agent_waiting_follow(t, order);
	if (order->batch_host && order->reclaimed_for && !before.reclaimed_for)
		announce_reclaim(t);
	idle_watch_follow(a, t);
	if (t->order->n_alloc < before.n_alloc)
		agent_resize_follow(a, t, &before);
	agent_attempt_save(t, false); /* last, so that the next agent sees the same changes after a crash */
}

static void drop_unordered(struct agent *a, struct agent_attempt *t)
{
	if (run_has_ended(t->record)) {
		run_table_forget(a, t);
		return;
	}
	run_request_kill(t, END_NO_SUCH_ATTEMPT, NULL);
	run_advance(a, t);
}

static void apply_runs(struct agent *a, const Mu__OrderSet *set, bool may_start)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	size_t count = set->n_attempt;
	struct ordered_run *list = mu_arena_alloc(&scratch, count * sizeof *list);

	for (size_t i = 0; i < count; i++)
		list[i].order = set->attempt[i];
	qsort(list, count, sizeof *list, compare_runs);
	/* Finished runs go first, so that new ones can have their directories. */
	for (struct agent_attempt *t = a->attempt, *next; t; t = next) {
		struct ordered_run key = {.order = t->order};
		struct ordered_run *found = bsearch(&key, list, count, sizeof *list, compare_runs);

		next = t->next;
		if (found)
			found->run = t;
		else
			drop_unordered(a, t);
	}
	for (size_t i = 0; i < count; i++) {
		struct agent_attempt *t = list[i].run;

		if (!t && may_start)
			list[i].run = accept_run(a, list[i].order, set->pos);
		else if (t && !t->discarded && !run_has_ended(t->record))
			store_order(a, t, list[i].order);
	}
	ledger_save(a);
	for (size_t i = 0; i < count; i++)
		if (list[i].run)
			run_advance(a, list[i].run);
}

void run_orders_apply(struct agent *a, const Mu__OrderSet *set)
{
	bool is_registered =
	    a->registered && a->first_check == FIRST_CHECK_OVER && set->pos >= a->register_pos;
	bool may_start =
	    is_registered && !a->config_wanted && !a->config_differs && !agent_reload_holds_starts();

	apply_runs(a, set, may_start);
	if (may_start) {
		agent_errands_apply(a, set);
		agent_reboot_apply(a, set);
	}
	agent_lost_apply(a, set);
	a->looked = true;
	/* What could not be started must be sent again, so the base then stays unknown. */
	a->base_pos = a->base_digest_len = 0;
	if (may_start && set->digest.len && set->digest.len <= sizeof a->base_digest) {
		a->base_digest_len = set->digest.len;
		memcpy(a->base_digest, set->digest.data, set->digest.len);
	}
	if (may_start)
		a->base_pos = set->pos;
}
