/* exec/agent/run_stop.c: see run_stop.h. */
#include "exec/agent/run_stop.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "exec/agent/agent_extern.h"
#include "exec/agent/agent_gpu.h"
#include "exec/agent/link_watch.h"
#include "exec/agent/agent_hold.h"
#include "exec/agent/agent_suspend.h"
#include "exec/agent/launch/job_notices.h"
#include "exec/agent/job_signals.h"
#include "exec/agent/launch/agent_container.h"
#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/launch/agent_private.h"
#include "exec/agent/launch/agent_prog.h"
#include "exec/agent/launch/agent_spare.h"
#include "exec/agent/launch/agent_x11.h"
#include "exec/agent/launch/cgroup_pool.h"
#include "exec/agent/launch/job_cgroup.h"
#include "exec/agent/launch/run_progress.h"
#include "exec/agent/run_report.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/agent/runtime/herd.h"
#include "exec/agent/runtime/run_failure.h"
#include "exec/agent/step_kill.h"
#include "exec/agent/step_lead.h"
#include "exec/common/shepherd.h"
#include "exec/common/spool.h"
#include "log/os/diag.h"
#include "log/os/files.h"
#include "proto/config/conf.h"
#include "proto/value/states.h"

#define USEC INT64_C(1000000)

enum {
	EMPTY_WAIT_MSEC = 50, /* how long the loop waits for a cgroup to become empty */
	DYING_USEC = 3000000, /* a process gets this long to exit after SIGKILL */
	RETRY_USEC = 300000,
	NAMES_BYTES = 340,
};

static void end_steps(struct agent_attempt *t, bool batch)
{
	const Mu__AttemptRecord *record = t->record;
	uint32_t cause = record->end_cause == END_NONE ? END_JOB_OVER : record->end_cause;

	for (struct agent_step *s = t->step; s; s = s->next) {
		if (!agent_step_has_daemon(s) || (s->order->step == MU_STEP_BATCH) != batch)
			continue;
		exe_herd_put_end(&s->out, cause, record->end_by_uid, record->end_at_once);
		agent_step_flush(s);
	}
}

static bool failed_to_start(const struct agent_attempt *t)
{
	const Mu__AttemptRecord *record = t->record;

	if (record->failure == MU_FAILURE_STEP_START && run_has_script(t->order))
		return true;
	return record->end_cause == END_LAUNCH_FAILED || record->failure == MU_FAILURE_TASK_START;
}

void run_do_stop(struct agent *a, struct agent_attempt *t)
{
	const Mu__AttemptRecord *record = t->record;
	int64_t wait_sec = record->end_at_once ? 0 : a->kill_wait_sec;

	assert(run_is_ending(record));
	if (failed_to_start(t))
		run_failure_pace(t);
	if (record->end_cause == END_PREEMPT && job_signals_owes_warning(a, t))
		job_signals_warn(t);
	if (record->end_cause == END_NODE_FAIL && t->order->phase == MU__PHASE__PHASE_END &&
	    t->order->failed_node)
		agent_tell_node_failed(a, t, t->order->failed_node);
	agent_spare_free(t);
	agent_suspend_over(a, t);
	agent_hold_over(a, t, record->end_cause);
	step_leads_advance(t);
	/* The script comes first, so that it does not go on after its steps. But if its sruns get the signal too, they pass
	 * it on to tasks whose step daemons must know the cause by then. */
	bool is_script_first =
	    t->step && t->step->order->spares_children && exe_cause_is_everywhere(record->end_cause);

	end_steps(t, is_script_first);
	end_steps(t, !is_script_first);
	t->facts.kill_usec = exe_boot_usec() + (wait_sec + a->config->unkillable_timeout_sec) * USEC;
	t->unkillable_boot_usec = t->facts.kill_usec;
}

static void add_process_name(void *arg, pid_t pid)
{
	struct mu_buf *names = arg;
	char path[64], name[32];

	if (names->len > NAMES_BYTES)
		return;
	(void)snprintf(path, sizeof path, "/proc/%d/comm", pid);
	if (files_read_start(path, name, sizeof name) > 0)
		mu_buf_printf(names, " %.*s[%d]", (int)strcspn(name, "\n"), name, pid);
	else
		mu_buf_printf(names, " ?[%d]", pid);
}

/* Processes that survive SIGKILL for UnkillableStepTimeout drain the node. */
static void report_unkillable(struct agent *a, struct agent_attempt *t)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf names = {0};
	const char *program = mu_conf_UnkillableStepProgram(a->live);
	struct mu_err err = {0};
	bool is_running;

	if (!t->unkillable_boot_usec)
		t->unkillable_boot_usec = exe_boot_usec() + a->config->unkillable_timeout_sec * USEC;
	if (exe_boot_usec() < t->unkillable_boot_usec || t->record->drain)
		return;
	bool has_tasks = exe_cgroup_each(&a->host, t->cgroup, add_process_name, &names) != 0;

	(void)step_kill_survivors(t, add_process_name, &names);
	if (!names.len)
		return;
	diag_error("job %u: processes still running after SIGKILL:%s", t->order->job, (char *)names.data);
	t->record->has_drain_passes = t->record->drain_passes = true;
	t->record->drain = mu_arena_printf(&t->arena, "Kill task failed:%s%s", (char *)names.data,
					   has_tasks ? "" : step_kill_output_mount(t));
	if (*program && agent_prog_start(a, AGENT_UNKILLABLE, t, program, &is_running, &err))
		diag_error("%s", err.text);
	agent_attempt_save(t, false);
}

/* A new agent reports the drain again, because the last one may not have got that far. */
static void look_for_unkillable(struct agent *a, struct agent_attempt *t)
{
	report_unkillable(a, t);
	if (t->record->drain)
		run_report_early(a, t);
}

void run_do_kill(struct agent *a, struct agent_attempt *t)
{
	/* A step daemon that hangs has killed nothing, so this may be the first SIGKILL. */
	bool is_empty = exe_cgroup_kill_once(&a->host, t->cgroup) == 0;

	if ((is_empty && step_kill_daemons(t)) || !t->forced)
		t->unkillable_boot_usec = exe_boot_usec() + DYING_USEC;
	t->forced = true;
	look_for_unkillable(a, t);
	t->facts.kill_usec = exe_boot_usec() + RETRY_USEC;
}

static bool remove_cgroup(struct agent *a, struct agent_attempt *t)
{
	struct mu_err err = {0};

	agent_extern_close(a, t);
	agent_x11_clean(t);
	bool is_gone = cgroup_pool_keep(a, t) || exe_cgroup_vanish(&a->host, t->cgroup);

	if (!is_gone && (exe_cgroup_kill(&a->host, t->cgroup, EMPTY_WAIT_MSEC, &err) ||
			 exe_cgroup_remove(&a->host, t->cgroup, &err))) {
		if (t->facts.work.state == RUN_WORK_NOT_BEGUN)
			diag_info("%s: %s; trying again", t->name, err.text);
		look_for_unkillable(a, t);
		return false;
	}
	job_cgroup_reset(a, t);
	return true;
}

static void try_again_soon(struct agent_attempt *t)
{
	t->facts.work = (struct run_work){RUN_WORK_BUSY, exe_boot_usec() + RETRY_USEC};
}

void run_do_clean(struct agent *a, struct agent_attempt *t)
{
	assert(!t->steps_live);
	run_progress_take_last(t);
	/* The Epilog or the next job's Prolog may reset the GPUs. */
	if (t->cleaners || !remove_cgroup(a, t) || !agent_gpu_release(a, t) || !link_watch_release(a, t))
		try_again_soon(t);
	else
		t->facts.work.state = RUN_WORK_DONE;
}

void run_do_remove(struct agent *a, struct agent_attempt *t)
{
	if (t->cleaners || agent_private_remove(a, t) || agent_images_remove(a, t)) {
		if (t->facts.work.state == RUN_WORK_BUSY) /* It takes long. */
			run_report_early(a, t);
		try_again_soon(t);
		return;
	}
	run_report_final(a, t);
	t->facts.work.state = RUN_WORK_DONE;
}
