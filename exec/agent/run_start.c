/* exec/agent/run_start.c: see run_start.h. */
#include "exec/agent/run_start.h"

#include <assert.h>

#include "exec/agent/agent_extern.h"
#include "exec/agent/agent_hold.h"
#include "exec/agent/agent_limit.h"
#include "exec/agent/agent_suspend.h"
#include "exec/agent/gpu_start.h"
#include "exec/agent/job_signals.h"
#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/launch/agent_mail.h"
#include "exec/agent/launch/burst.h"
#include "exec/agent/launch/job_groups.h"
#include "exec/agent/launch/progress_file.h"
#include "exec/agent/launch/site_files.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/agent/runtime/blob_cache.h"
#include "exec/agent/runtime/run_request.h"
#include "exec/agent/watchdog/keeper.h"
#include "exec/common/spool.h"
#include "log/os/diag.h"
#include "proto/value/signals.h"
#include "proto/value/states.h"

bool run_needs_blob(struct agent *a, struct agent_attempt *t)
{
	const Mu__JobSpec *spec = t->order->spec;

	if (!run_is_starting(t->record) || !(t->wants_script || t->wants_env))
		return false;
	if (t->wants_script && !t->script.len && agent_blob_known(a, &spec->script_hash, &t->script))
		t->wants_script = false;
	if (t->wants_env && !t->env.len && agent_blob_known(a, &spec->env_hash, &t->env))
		t->wants_env = false;
	if (t->wants_script || t->wants_env)
		return true;
	agent_attempt_continue(t, RUN_PHASE(WAITING));
	return false;
}

static bool gpus_allow_start(struct agent *a, struct agent_attempt *t)
{
	char *reason = NULL;
	enum gpu_start verdict = gpu_start_check(a, t, &reason);

	if (verdict == GPU_START_ELSEWHERE)
		run_request_kill(t, END_NODE_FAIL, reason);
	return verdict == GPU_START_NOW;
}

/* 0, MU_EBUSY if the script has to wait, or an error with *RET_FAILURE. */
static int prepare_script(struct agent *a, struct agent_attempt *t, enum mu_failure *ret_failure,
			  struct mu_err *err)
{
	if (!t->order->spec->script_hash.len) {
		*ret_failure = MU_FAILURE_REQUEST;
		return mu_fail(err, MU_EINVAL, "the launch request has no batch script");
	}
	int code = exe_env_ready(t->order, (struct mu_view){t->env.data, t->env.len}, err);

	if (code == MU_EBUSY)
		t->facts.work.retry_usec = exe_boot_usec() + EXE_ENV_RETRY_USEC;
	if (code) {
		*ret_failure = MU_FAILURE_USER_LOOKUP;
		return code;
	}
	t->reuses = burst_allows_reuse(a, t);
	if (!burst_awaits_turn(t))
		return 0;
	/* Only a script that is written ahead can be reused: see spool_pool_before_launch. The launch reports errors. */
	(void)agent_launch_write_script(a, t, err);
	return MU_EBUSY;
}

static int launch(struct agent *a, struct agent_attempt *t, enum mu_failure *ret_failure, struct mu_err *err)
{
	int code = agent_group_make(a, t, err);

	if (!code)
		code = job_groups_publish(t, err);
	if (code)
		return code;
	agent_extern_open(a, t);
	if (run_has_script(t->order))
		return agent_launch_batch(a, t, ret_failure, err);
	(void)progress_file_make(
	    a, t, &t->arena); /* A launcher may come by ssh, with the variable of another node. */
	return 0;
}

/* Whatever makes it wait also sets the time of the next try, or calls agent_attempt_continue. */
void run_do_launch(struct agent *a, struct agent_attempt *t)
{
	enum mu_failure failure = MU_FAILURE_CONFINEMENT;
	struct mu_err err = {0};
	bool needs_blob = run_needs_blob(a, t);

	assert(t->facts.script == RUN_SCRIPT_ABSENT);
	t->facts.work = (struct run_work){.state = RUN_WORK_BUSY};
	if (keeper_is_frozen(t)) {
		t->facts.work.retry_usec = exe_boot_usec() + AGENT_RETRY_USEC;
		return;
	}
	if (needs_blob || !job_groups_resolve(a, t) || !gpus_allow_start(a, t))
		return;
	int code = run_has_script(t->order) ? prepare_script(a, t, &failure, &err) : 0;

	if (code == 0)
		code = site_files_for_job(a, t, &failure, &err);
	if (code == MU_EBUSY)
		return;
	if (code == 0)
		code = launch(a, t, &failure, &err);
	mu_buf_free(&t->script);
	mu_buf_free(&t->env);
	if (code)
		run_request_failure(t, failure, err.text);
	else
		t->facts.work.state = RUN_WORK_DONE;
}

void run_do_adopt(struct agent *a, struct agent_attempt *t)
{
	agent_extern_open(a, t);
	agent_suspend_apply(a, t);
	agent_suspend_follow(a, t);
	agent_mail_begin(a, t);
	t->facts.work.state = RUN_WORK_DONE;
}

void run_do_follow(struct agent *a, struct agent_attempt *t)
{
	agent_suspend_follow(a, t);
	agent_limit_steps(t);
	t->facts.order_is_new = false;
}

void run_do_signal(struct agent *a, struct agent_attempt *t)
{
	const Mu__AttemptOrder *order = t->order;
	uint64_t number = t->record->signal_seq;

	if (order->signal_seq - number > order->n_earlier_signal + 1)
		diag_error("job %u: signals came faster than this node fetched them; the oldest are lost",
			   order->job);
	for (Mu__RunSignal sent; exe_orders_next_signal(order, &number, &sent);) {
		if (sent.flags & MU_SIGNAL_CONTINUE) { /* Only a preemption sets it. */
			agent_tell_preempted(t);
			job_signals_begin_grace(a, t);
		} else {
			job_signals_deliver(t, &sent);
		}
		t->record->has_signal_seq = true;
		t->record->signal_seq = number;
		agent_attempt_save(t, false);
	}
}
