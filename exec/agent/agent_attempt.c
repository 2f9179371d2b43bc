/* exec/agent/agent_attempt.c: an attempt's life on this node, from the order to the report that nothing of it is
 * left. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "exec/agent/job_notices.h"
#include "exec/agent/job_signals.h"
#include "exec/agent/runtime/agent.h"
#include "exec/agent/absent_holder.h"
#include "exec/agent/agent_attempt.h"
#include "exec/agent/launch/agent_container.h"
#include "exec/agent/launch/agent_errand.h"
#include "exec/agent/agent_extern.h"
#include "exec/agent/agent_gpu.h"
#include "exec/agent/agent_hold.h"
#include "exec/agent/gpu_start.h"
#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/agent_limit.h"
#include "exec/agent/launch/agent_lost.h"
#include "exec/agent/launch/agent_mail.h"
#include "exec/agent/launch/agent_private.h"
#include "exec/agent/launch/agent_prog.h"
#include "exec/agent/agent_resize.h"
#include "exec/agent/launch/agent_reboot.h"
#include "exec/agent/launch/agent_shm.h"
#include "exec/agent/launch/agent_spare.h"
#include "exec/agent/launch/agent_x11.h"
#include "exec/agent/agent_suspend.h"
#include "exec/agent/agent_waiting.h"
#include "exec/agent/launch/burst.h"
#include "exec/agent/launch/cgroup_pool.h"
#include "exec/agent/launch/hang_watch.h"
#include "exec/agent/launch/job_cgroup.h"
#include "exec/agent/launch/job_groups.h"
#include "exec/agent/launch/progress_file.h"
#include "exec/agent/launch/run_gpus.h"
#include "exec/agent/launch/run_health.h"
#include "exec/agent/launch/run_outcome.h"
#include "exec/agent/launch/run_progress.h"
#include "exec/agent/launch/site_files.h"
#include "exec/agent/launch/spool_pool.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/agent/runtime/blob_cache.h"
#include "exec/agent/runtime/herd.h"
#include "exec/agent/runtime/ledger.h"
#include "exec/agent/runtime/feature_version.h"
#include "exec/agent/runtime/run_failure.h"
#include "exec/agent/step_kill.h"
#include "exec/cgroup/cgroup_base.h"
#include "exec/common/shepherd.h"
#include "exec/common/spool.h"
#include "log/os/diag.h"
#include "proto/base/bits.h"
#include "proto/config/conf.h"
#include "proto/schema/pb.h"
#include "proto/value/signals.h"
#include "proto/value/spec_hints.h"
#include "proto/value/states.h"

enum {
	SETTLE_KILL_MSEC = 50, /* how long the loop waits for a group to empty before it comes back later */
	DYING_USEC = 3000000, /* a process gets this long to exit after SIGKILL */
	LOST_REPORT_USEC = 1000000,
	SETTLE_AGAIN_USEC = 300000
};

static const struct agent_step *batch_of(const struct agent_attempt *t)
{
	for (const struct agent_step *s = t->step; s; s = s->next)
		if (s->order->step == MU_STEP_BATCH)
			return s;
	return NULL;
}

/* --signal comes so long before the time limit that it is part of the order. */
static void plan_warning(struct agent_attempt *t)
{
	const Mu__JobSpec *spec = t->order->spec;
	int64_t left = agent_limit_left_sec(t);
	bool wanted = spec->signal_number && left && !t->record->warned;
	const struct agent_step *batch = batch_of(t);
	int64_t now = exe_boot_usec();
	int64_t began = batch ? now - agent_step_age_usec(batch->order) : t->record->begin_mono_usec;
	int64_t earliest = began + MU_SIGNAL_EARLIEST_SEC * INT64_C(1000000);
	int64_t asked = now + (left - (int64_t)spec->signal_before_sec) * 1000000;

	t->warn_boot_usec = wanted ? MAX(asked, earliest) : 0;
}

struct agent_attempt *agent_attempt_add(struct agent *a, Mu__AttemptRecord *record, struct mu_arena arena)
{
	struct agent_attempt *t = calloc(1, sizeof *t);
	if (!t)
		abort();
	t->arena = arena;
	t->record = record;
	*record->order->spec = mu_spec_from_hints(record->order->spec);
	t->order = record->order;
	snprintf(t->name, sizeof t->name, "job_%u_%u", t->order->job, t->order->attempt);
	snprintf(t->dir, sizeof t->dir, "%s/%s", a->spool, t->name);
	job_cgroup_reset(a, t);
	t->saved_step = record->next_step;
	t->codes.derived = record->derived_code;
	t->next = a->attempt;
	a->attempt = t;
	a->attempt_count++;
	if (!(t->order->batch_host && t->order->spec->batch) && agent_time_left_sec(t))
		t->deadline_boot_usec = exe_boot_usec() + agent_time_left_sec(t) * 1000000;
	/* Components of a heterogeneous job beside the first end with it. */
	if (t->order->batch_host && !t->order->spec->batch && !t->order->het_offset && !record->claimed)
		t->unheld_boot_usec = exe_boot_usec() + AGENT_CLAIM_USEC;
	plan_warning(t);
	return t;
}

void agent_step_free(struct agent_step *s)
{
	if (s->control >= 0)
		close(s->control);
	if (s->cpus)
		mu_bits_free(s->cpus);
	mu_buf_free(&s->out);
	stream_reader_free(&s->reader);
	mu_arena_free(&s->look_arena);
	mu_arena_free(&s->arena);
	free(s);
}

static void free_attempt(struct agent *a, struct agent_attempt *t)
{
	for (struct agent_attempt **at = &a->attempt; *at; at = &(*at)->next)
		if (*at == t) {
			*at = t->next;
			break;
		}
	a->attempt_count--;
	if (a->blob_for == t)
		a->blob_for = NULL;
	for (struct agent_step *s = t->step, *next; s; s = next) {
		next = s->next;
		agent_step_free(s);
	}
	agent_spare_free(t);
	mu_buf_free(&t->script);
	mu_buf_free(&t->env);
	mu_arena_free(&t->arena);
	free(t);
}

void agent_attempt_forget(struct agent *a, struct agent_attempt *t)
{
	struct mu_err err = {0};
	if (!spool_pool_keep(a, t) && exe_spool_remove(a->spool_dir, t->name, &err))
		diag_error("%s: %s", t->name, err.text);
	diag_debug("%s: removed from the spool directory", t->name);
	free_attempt(a, t);
}

/* ---- the end ---- */

static void put_steps(struct agent *a, struct agent_attempt *t, Mu__AttemptEnded *e)
{
	size_t count = 0;
	for (struct agent_step *s = t->step; s; s = s->next)
		count += !s->told_end;
	e->step = mu_arena_alloc(&t->arena, (count + 2) * sizeof *e->step);
	Mu__StepRow *outer = mu_arena_alloc(&t->arena, sizeof *outer);
	if (agent_extern_row(a, t, true, outer))
		e->step[e->n_step++] = outer;
	for (struct agent_step *s = t->step; s; s = s->next)
		if (!s->told_end && s->ended) { /* on its way or not: saying it twice harms nobody */
			e->step[e->n_step] = mu_arena_alloc(&t->arena, sizeof **e->step);
			agent_step_row(a, s, e->step[e->n_step++]);
		}
}

/* How the attempt ended, from the batch script's end or from what ended the attempt as a whole. */
static Mu__AttemptEnded *describe_end(struct agent *a, struct agent_attempt *t)
{
	Mu__AttemptEnded *e = mu_arena_alloc(&t->arena, sizeof *e);
	const struct agent_step *batch = batch_of(t);
	mu__attempt_ended__init(e);
	e->has_job = e->has_attempt = e->has_batch = e->has_exit_code = e->has_exit_signal = 1;
	e->has_cause = e->has_span_usec = e->has_oom_kills = e->has_released = 1;
	e->job = t->order->job;
	e->attempt = t->order->attempt;
	e->node = a->node;
	e->batch = t->order->batch_host;
	e->cause = t->record->end_cause;
	e->span_usec = exe_boot_usec() - t->record->begin_mono_usec;
	e->released = true;
	if (batch && batch->end) {
		const Mu__StepEnd *b = batch->end;
		e->exit_code = b->exit_code;
		e->exit_signal = b->exit_signal;
		if (b->cause != END_NONE && (e->cause == END_NONE || e->cause == END_JOB_OVER))
			e->cause = b->cause;
		e->detail = b->detail;
		e->span_usec = b->span_usec;
		e->oom_kills = b->usage ? b->usage->oom_kills : 0;
	}
	if (!batch && e->cause == END_NONE)
		e->exit_code = t->record->release_code & 0xff;
	if (!batch && e->cause == END_NONE && t->record->release_code > 0xff)
		e->exit_signal = t->record->release_code >> 8;
	if (!batch && e->exit_signal == EXE_OOM_SIGNAL)
		e->cause = END_OOM;
	absent_holder_describe_end(a, t, e);
	if (!e->detail && t->record->ended)
		e->detail = t->record->ended->detail;
	e->drain = t->record->drain;
	e->gpu_fault = run_health_gpu_fault(a, t);
	run_progress_describe_end(t, e);
	run_failure_describe(t, batch ? batch->end : NULL, e);
	put_steps(a, t, e);
	return e;
}

/* Something of the attempt stays for a while: how it ended is told all the same. */
static void tell_early(struct agent *a, struct agent_attempt *t)
{
	if (t->early && (t->early_sent || strcmp(t->early->drain ? t->early->drain : "",
						 t->record->drain ? t->record->drain : "") == 0))
		return;
	t->early = describe_end(a, t);
	t->early->released = false;
	agent_mail_end(a, t, t->early);
	t->early_told = false;
}

/* The job's first node knows them before the controllers do. */
static void note_codes(struct agent_attempt *t)
{
	const struct agent_step *batch = batch_of(t);
	if (!t->order->batch_host || t->order->het_offset)
		return;
	t->codes.exit_code =
	    batch && batch->end ? batch->end->exit_code : (int32_t)(t->record->release_code & 0xff);
	t->codes.exit_signal =
	    batch && batch->end ? batch->end->exit_signal : (int32_t)(t->record->release_code >> 8);
	for (const struct agent_step *s = t->step; s; s = s->next)
		if (s != batch && s->end && s->end->exit_code > t->codes.derived)
			t->codes.derived = s->end->exit_code;
}

/* SPANK plugins run with the Prolog and the Epilog, even if those name no PROGRAM. */
static bool has_site_code(const struct agent *a, const char *program)
{
	return (program && program[0]) || mu_conf_MusterSpank(a->live);
}

static void drain_for_epilog(struct agent_attempt *t)
{
	t->record->drain = "Epilog error";
	t->record->has_epilog_failed = t->record->epilog_failed = true;
	t->record->has_drain_passes = t->record->drain_passes = false;
}

/* True while the epilog runs, or is to be waited for. */
static bool epilog_first(struct agent *a, struct agent_attempt *t)
{
	const char *program = mu_conf_stored(a->live, MU_KEY_Epilog);
	struct mu_err err = {0};
	if (t->prog_running)
		return true;
	if (!has_site_code(a, program) || t->record->epiloged || t->record->end_cause == END_NO_SUCH_ATTEMPT)
		return false;
	t->phase = EXE_ENDING;
	t->record->has_epiloged = 1;
	if (agent_prog_start(a, AGENT_EPILOG, t, program, &t->prog_running, &err)) {
		t->record->epiloged = true;
		drain_for_epilog(t);
		diag_error("job %u: %s", t->order->job, err.text);
	}
	if (t->prog_running)
		tell_early(a, t);
	t->force_boot_usec = INT64_MAX;
	return t->prog_running;
}

void agent_attempt_epilog_ended(struct agent *a, struct agent_attempt *t, bool good, const char *detail)
{
	(void)detail;
	t->prog_running = false;
	t->record->has_epiloged = 1;
	t->record->epiloged = true;
	if (!good)
		drain_for_epilog(t);
	agent_attempt_save(t, false);
	agent_attempt_settle(a, t);
}

void agent_attempt_settle(struct agent *a, struct agent_attempt *t)
{
	struct mu_err err = {0};
	bool over = t->phase == EXE_ENDING || (batch_of(t) && batch_of(t)->ended);
	if (t->phase == EXE_ENDED || !over || t->steps_live || t->prog_running || t->clearing)
		return;
	if (exe_boot_usec() < t->report_boot_usec) {
		t->force_boot_usec = t->report_boot_usec;
		return;
	}
	agent_extern_close(a, t);
	agent_x11_clean(t);
	if (cgroup_pool_keep(a, t))
		t->group_made = false;
	if (t->group_made && !exe_cgroup_vanish(&a->host, t->cgroup) &&
	    (exe_cgroup_kill(&a->host, t->cgroup, SETTLE_KILL_MSEC, &err) ||
	     exe_cgroup_remove(&a->host, t->cgroup, &err))) {
		t->phase = EXE_ENDING;
		if (t->force_boot_usec < exe_boot_usec())
			diag_error("%s: %s", t->name, err.text);
		t->force_boot_usec = exe_boot_usec() + SETTLE_AGAIN_USEC;
		return;
	}
	job_cgroup_reset(a, t);
	if (!agent_gpu_release(a, t)) { /* The epilog or the next job's prolog may reset them. */
		t->phase = EXE_ENDING;
		t->force_boot_usec = exe_boot_usec() + SETTLE_AGAIN_USEC;
		return;
	}
	note_codes(t);
	if (epilog_first(a, t))
		return;
	if (run_health_start(a, t)) {
		tell_early(a, t);
		return;
	}
	if (agent_private_remove(a, t) || agent_images_remove(a, t)) {
		t->phase = EXE_ENDING;
		t->force_boot_usec = exe_boot_usec() + SETTLE_AGAIN_USEC;
		return;
	}
	t->record->ended = describe_end(a, t);
	if (t->order->report_gpu_usage)
		t->record->ended->gpu_usage = run_gpus_usage(t, &t->arena);
	t->phase = EXE_ENDED;
	agent_shm_after(a, t);
	agent_attempt_save(t, false); /* forced to disk where the report of it must wait */
	const Mu__AttemptEnded *e = t->record->ended;
	agent_mail_end(a, t, e);
	diag_info("job %u run %u ended on this node: %s, exit %d:%d%s%s", e->job, e->attempt,
		  mu_end_cause_word(e->cause), e->exit_code, e->exit_signal, e->detail ? ", " : "",
		  e->detail ? e->detail : "");
}

static void send_end(struct agent_step *s, uint32_t cause, uint32_t by_uid, bool at_once)
{
	if (s->ended || s->lead)
		return;
	exe_herd_put_end(&s->out, cause, by_uid, at_once);
	agent_step_flush(s);
}

/* The batch script comes last. Its sruns forward SIGTERM to their tasks, and a step whose tasks die of that before
 * its daemon knows the cause would end as failed, without a message. */
static void end_steps(struct agent_attempt *t, uint32_t cause, uint32_t by_uid, bool at_once)
{
	for (struct agent_step *s = t->step; s; s = s->next)
		if (s->order->step != MU_STEP_BATCH)
			send_end(s, cause, by_uid, at_once);
	for (struct agent_step *s = t->step; s; s = s->next)
		if (s->order->step == MU_STEP_BATCH)
			send_end(s, cause, by_uid, at_once);
}

void agent_attempt_end(struct agent *a, struct agent_attempt *t, uint32_t cause, uint32_t by_uid,
		       bool at_once)
{
	bool fresh = t->phase != EXE_ENDING;
	if (t->phase == EXE_ENDED)
		return;
	if (fresh) {
		t->phase = EXE_ENDING;
		agent_spare_free(t);
		t->record->has_ending = t->record->has_end_cause = 1;
		t->record->ending = true;
		t->record->end_cause = cause;
		bool step_failed_here = t->record->failure == MU_FAILURE_STEP_START && batch_of(t);
		if (cause == END_LAUNCH_FAILED || t->record->failure == MU_FAILURE_TASK_START || step_failed_here)
			run_failure_pace(t);
		agent_suspend_over(a, t);
		t->wants_script = t->wants_env = false;
		/* Without a step left it is over in a moment, and saved then. But a holder that is told
		 * goes, and would not say it again to another agent. */
		if (t->steps_live || t->record->claimed)
			agent_attempt_save(t, false);
		agent_hold_over(a, t, cause);
		t->end_by_uid = by_uid;
		/* Other nodes hear of a lost holder only when this one has told its end. */
		agent_leads_end(a, t, cause, at_once || t->unheld_boot_usec);
		diag_info("job %u run %u: terminating: %s", t->order->job, t->order->attempt,
			  mu_end_cause_word(cause));
	}
	t->force_boot_usec = exe_boot_usec() + (at_once ? 0 : (int64_t)a->kill_wait_sec * 1000000) +
			     (int64_t)a->config->unkillable_timeout_sec * 1000000;
	if (!t->unkillable_boot_usec || at_once)
		t->unkillable_boot_usec = t->force_boot_usec;
	end_steps(t, cause == END_NONE ? END_JOB_OVER : cause, by_uid, at_once);
	bool saved = !fresh || t->steps_live;
	agent_attempt_settle(a, t);
	if (!saved && t->phase != EXE_ENDED)
		agent_attempt_save(t, false);
}

void agent_attempt_fail(struct agent *a, struct agent_attempt *t, enum mu_failure failure, const char *detail)
{
	Mu__AttemptEnded *e = mu_arena_alloc(&t->arena, sizeof *e);
	mu__attempt_ended__init(e);
	e->detail = mu_arena_strdup(&t->arena, detail);
	t->record->ended = e;
	run_failure_set(t, failure);
	diag_error("job %u run %u cannot be launched: %s", t->order->job, t->order->attempt, detail);
	agent_attempt_end(a, t, END_LAUNCH_FAILED, 0, true);
}

void agent_attempt_step_ended(struct agent *a, struct agent_attempt *t, struct agent_step *s)
{
	agent_step_read_end(a, t, s);
	diag_debug("job %u step %u ended: %d:%d", t->order->job, s->order->step, s->end->exit_code,
		   s->end->exit_signal);
	if (s->order->step == MU_STEP_BATCH && t->phase != EXE_ENDING && t->phase != EXE_ENDED)
		agent_attempt_end(a, t, s->end->cause, s->end->by_uid, false);
	else if (agent_job_has_timed_out(t))
		agent_attempt_end(a, t, END_TIME_LIMIT, 0, false);
	agent_attempt_settle(a, t);
}

/* ---- the start ---- */

static Mu__AttemptRecord *record_new(struct agent *a, const Mu__AttemptOrder *order, uint64_t pos,
				     struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf copy = {0};
	Mu__AttemptRecord *r = mu_arena_alloc(arena, sizeof *r);
	mu__attempt_record__init(r);
	mu_pb_pack(&order->base, &copy);
	r->order =
	    (Mu__AttemptOrder *)mu_pb_unpack(&mu__attempt_order__descriptor, copy.data, copy.len, arena);
	if (!r->order)
		return NULL;
	/* The end of an attempt that was lost is ordered without what it was. */
	if (!r->order->spec) {
		r->order->spec = mu_arena_alloc(arena, sizeof *r->order->spec);
		mu__job_spec__init(r->order->spec);
	}
	r->cgroup = job_cgroup_choose(a, order, arena);
	r->has_boot_id = r->has_begin_mono_usec = r->has_begin_usec = r->has_pos = r->has_signal_seq = 1;
	r->boot_id = (ProtobufCBinaryData){16, a->inventory.boot_id};
	r->begin_mono_usec = exe_boot_usec();
	r->begin_usec = exe_wall_usec();
	r->pos = pos;
	r->signal_seq = order->signal_seq;
	return r;
}

/* The attempt's folder and record, in the file system before anything of it exists: another agent process
 * finds them. They need not be forced to disk: after a power cut nothing of the attempt runs, and the boot id
 * says so. */
static struct agent_attempt *take_up(struct agent *a, const Mu__AttemptOrder *order, uint64_t pos, uint32_t end_cause)
{
	struct mu_arena arena = {0};
	Mu__AttemptRecord *r =
	    a->attempt_count < AGENT_ATTEMPTS_MAX ? record_new(a, order, pos, &arena) : NULL;
	if (!r) {
		diag_error("job %u run %u: cannot accept the launch request (%zu jobs on this node)",
			   order->job, order->attempt, a->attempt_count);
		mu_arena_free(&arena);
		return NULL;
	}
	r->has_ending = r->ending = r->has_end_cause = end_cause != END_NONE;
	r->end_cause = end_cause;
	struct agent_attempt *t = agent_attempt_add(a, r, arena);
	if (spool_pool_take(a, t))
		return t;
	if (mkdirat(a->spool_dir, t->name, 0711) && errno != EEXIST)
		diag_error("%s: %s", t->dir, strerror(errno));
	agent_attempt_save_new(t);
	return t;
}

static bool gpus_allow_start(struct agent *a, struct agent_attempt *t)
{
	Mu__AttemptEnded ended = MU__ATTEMPT_ENDED__INIT;
	enum gpu_start verdict = gpu_start_check(a, t, &ended.detail);
	if (verdict == GPU_START_ELSEWHERE) {
		t->record->ended = mu_arena_dup(&t->arena, &ended, sizeof ended);
		agent_attempt_end(a, t, END_NODE_FAIL, 0, true);
	}
	return verdict == GPU_START_NOW;
}

void agent_attempt_blobs(struct agent *a, struct agent_attempt *t)
{
	struct mu_err err = {0};
	const Mu__JobSpec *spec = t->order->spec;
	if (t->wants_script && !t->script.len && agent_blob_known(a, &spec->script_hash, &t->script))
		t->wants_script = false;
	if (t->wants_env && !t->env.len && agent_blob_known(a, &spec->env_hash, &t->env))
		t->wants_env = false;
	if (t->wants_script || t->wants_env || t->prog_running || t->order->wait_nodes ||
	    t->phase != EXE_STARTING || !job_groups_resolve(a, t) || !gpus_allow_start(a, t))
		return;
	int code = exe_env_ready(t->order, (struct mu_view){t->env.data, t->env.len}, &err);
	if (code == MU_EBUSY) {
		t->user_retry_boot_usec = exe_boot_usec() + EXE_ENV_RETRY_USEC;
		return;
	}
	enum mu_failure failure = code ? MU_FAILURE_USER_LOOKUP : MU_FAILURE_CONFINEMENT;
	t->reuses = burst_allows_reuse(a, t);
	if (burst_awaits_turn(t)) {
		/* Only a script that is written ahead can be reused: see spool_pool_before_launch. The launch reports errors. */
		(void)agent_launch_write_script(a, t, &err);
		return;
	}
	if (code == 0)
		code = site_files_for_job(a, t, &failure, &err);
	if (code == MU_EBUSY)
		return;
	if (code == 0)
		code = agent_group_make(a, t, &err);
	if (code == 0)
		agent_extern_open(a, t);
	if (code == 0)
		code = agent_launch_batch(a, t, &failure, &err);
	mu_buf_free(&t->script);
	mu_buf_free(&t->env);
	if (code) {
		agent_attempt_fail(a, t, failure, err.text);
	} else {
		t->record->has_launched = t->record->launched = true;
		agent_attempt_save(t, false);
		plan_warning(t);
		t->phase = EXE_RUNNING;
		agent_suspend_apply(a, t);
		agent_mail_begin(a, t);
	}
}

/* An allocation is there when its group is. */
static void open_allocation(struct agent *a, struct agent_attempt *t)
{
	struct mu_err err = {0};
	if (t->order->wait_nodes || !job_groups_resolve(a, t) || !gpus_allow_start(a, t))
		return;
	enum mu_failure failure = MU_FAILURE_CONFINEMENT;
	int code = site_files_for_job(a, t, &failure, &err);
	if (code == MU_EBUSY)
		return;
	if (code || agent_group_make(a, t, &err)) {
		agent_attempt_fail(a, t, failure, err.text);
	} else {
		(void)progress_file_make(a, t, &t->arena); /* A launcher may come by ssh, with the variable of another node. */
		agent_extern_open(a, t);
		t->phase = EXE_RUNNING;
		agent_suspend_apply(a, t);
		agent_mail_begin(a, t);
	}
}

static bool has_script(const struct agent_attempt *t)
{
	return t->order->batch_host && t->order->spec->batch;
}

/* The prolog runs on every node of the allocation before anything of the job does. False: it cannot. */
static bool prolog_begin(struct agent *a, struct agent_attempt *t)
{
	const char *program = mu_conf_stored(a->live, MU_KEY_Prolog);
	struct mu_err err = {0};
	if (!has_site_code(a, program) || t->record->prologed)
		return true;
	if (agent_prog_start(a, AGENT_PROLOG, t, program, &t->prog_running, &err) == 0)
		return true;
	agent_attempt_prolog_ended(a, t, false, err.text);
	return false;
}

void agent_attempt_prolog_ended(struct agent *a, struct agent_attempt *t, bool good, const char *detail)
{
	t->prog_running = false;
	t->record->has_prologed = 1;
	t->record->prologed = true;
	if (!good)
		t->record->drain = "Prolog error";
	/* If the run is ending for another cause, only this code tells the controllers what the drain is for. */
	if (!good && !agent_predates(a, SCH_LEVEL_NODE_RULES))
		run_failure_set(t, MU_FAILURE_PROLOG);
	agent_attempt_save(t, false);
	if (t->phase != EXE_STARTING)
		agent_attempt_settle(a, t);
	else if (!good)
		agent_attempt_fail(a, t, MU_FAILURE_PROLOG, detail);
	else if (has_script(t))
		agent_attempt_blobs(a, t);
	else
		open_allocation(a, t);
}

/* What a fresh order needs before it runs. */
void agent_attempt_begin(struct agent *a, struct agent_attempt *t)
{
	t->phase = EXE_STARTING;
	if (!prolog_begin(a, t))
		return;
	if (!has_script(t)) {
		if (!t->prog_running)
			open_allocation(a, t);
		return;
	}
	t->wants_script = true;
	t->wants_env = t->order->spec->env_hash.len > 0;
	if (t->order->spec->script_hash.len == 0) {
		agent_attempt_fail(a, t, MU_FAILURE_REQUEST, "the launch request has no batch script");
		return;
	}
	agent_attempt_blobs(a, t);
}

void agent_attempt_lost(struct agent *a, const Mu__AttemptOrder *order)
{
	struct agent_attempt *t = take_up(a, order, ledger_position()->pos, END_NODE_FAIL);
	Mu__AttemptEnded ended = MU__ATTEMPT_ENDED__INIT;
	if (!t)
		return;
	diag_error("job %u run %u is not started again: this node no longer has its record", order->job, order->attempt);
	ended.detail = mu_arena_printf(&t->arena, "node %s no longer has the job", a->node);
	t->record->ended = mu_arena_dup(&t->arena, &ended, sizeof ended);
	job_cgroup_recover(a, t);
	t->group_made = true;
	t->phase = EXE_ENDING;
	/* If its tasks here were killed first, the script on another node would fail before the cause is known. */
	if (order->n_alloc > 1 || order->n_het) {
		tell_early(a, t);
		t->report_boot_usec = exe_boot_usec() + LOST_REPORT_USEC;
	}
	agent_attempt_settle(a, t);
}

/* See ledger.h for the order of these writes. */
static void accept_run(struct agent *a, const Mu__AttemptOrder *order, uint64_t pos)
{
	burst_count_start();
	if (ledger_has(order->job, order->attempt))
		agent_attempt_lost(a, order);
	else if (take_up(a, order, pos, END_NONE))
		ledger_add(order->job, order->attempt, order->start_usec);
}

static void start(struct agent *a, struct agent_attempt *t)
{
	const Mu__AttemptOrder *order = t->order;
	diag_info("job %u run %u: starting for uid %u", order->job, order->attempt, order->uid);
	agent_attempt_begin(a, t);
}

/* An end is ordered for what this node does not have: it says so, by the same path as any other end. */
static void report_lost(struct agent *a, const Mu__AttemptOrder *order, uint64_t pos)
{
	/* The loss of its tasks here may be why the script on another node has ended. */
	if ((!order->batch_host || order->het_offset) && ledger_has(order->job, order->attempt)) {
		agent_attempt_lost(a, order);
		return;
	}
	struct agent_attempt *t = take_up(a, order, pos, END_NO_SUCH_ATTEMPT);
	if (!t)
		return;
	job_cgroup_recover(a, t);
	t->group_made = true;
	t->phase = EXE_ENDING;
	agent_attempt_settle(a, t);
}

/* ---- orders ---- */

static void begin_grace_time(struct agent *a, struct agent_attempt *t)
{
	agent_tell_preempted(t);
	if (job_signals_owes_warning(a, t))
		job_signals_warn(t);
	else
		job_signals_warn_steps(t, SIGTERM, false);
}

static void deliver_new_signals(struct agent *a, struct agent_attempt *t, const Mu__AttemptOrder *order)
{
	if (t->phase != EXE_RUNNING || order->signal_seq <= t->record->signal_seq)
		return;
	if (order->signal_seq - t->record->signal_seq > order->n_earlier_signal + 1)
		diag_error("job %u: signals came faster than this node fetched them; the oldest are lost",
			   order->job);
	for (Mu__RunSignal sent; exe_orders_next_signal(order, &t->record->signal_seq, &sent);) {
		if (sent.flags & MU_SIGNAL_CONTINUE) /* Only a preemption sets it. */
			begin_grace_time(a, t);
		else
			job_signals_deliver(a, t, &sent);
	}
	agent_attempt_save(t, false);
}

void agent_attempt_limits(struct agent_attempt *t)
{
	int64_t left = agent_time_left_sec(t);
	if (t->deadline_boot_usec || !batch_of(t))
		t->deadline_boot_usec = left ? exe_boot_usec() + left * 1000000 : 0;
	plan_warning(t);
}

/* A time limit that was changed while the job runs. */
static void follow_limit(struct agent *a, struct agent_attempt *t, const Mu__AttemptOrder *order)
{
	if ((order->time_limit_sec == t->order->time_limit_sec &&
	     order->over_time_sec == t->order->over_time_sec) ||
	    t->phase != EXE_RUNNING)
		return;
	t->record->order->has_time_limit_sec = 1;
	t->record->order->time_limit_sec = order->time_limit_sec;
	t->record->order->has_over_time_sec = 1;
	t->record->order->over_time_sec = order->over_time_sec;
	agent_attempt_save(t, false);
	agent_attempt_limits(t);
	agent_limit_steps(t);
}

/* All other nodes are ready: what waited for them begins. */
static void follow_nodes(struct agent *a, struct agent_attempt *t, const Mu__AttemptOrder *order)
{
	if (!t->order->wait_nodes || order->wait_nodes || order->phase != MU__PHASE__PHASE_RUN)
		return;
	t->record->order->wait_nodes = 0;
	job_groups_follow(t, order);
	agent_attempt_save(t, false);
	if (t->phase != EXE_STARTING || t->prog_running)
		return;
	if (has_script(t))
		agent_attempt_blobs(a, t);
	else
		open_allocation(a, t);
}

static void act(struct agent *a, const Mu__OrderSet *set, const struct exe_todo *todo, bool may_start)
{
	struct agent_attempt *t = agent_attempt_find(a, todo->job, todo->attempt);
	switch (todo->act) {
	case EXE_START:
		if (t && t->phase == EXE_STARTING)
			start(a, t);
		break;
	case EXE_SIGNAL:
		deliver_new_signals(a, t, todo->order);
		break;
	case EXE_END:
		if (!todo->order) {
			agent_attempt_end(a, t, END_NO_SUCH_ATTEMPT, 0, true);
			break;
		}
		t->codes = (struct agent_codes){todo->order->exit_code, todo->order->exit_signal,
						todo->order->derived_code};
		t->record->has_check_health = t->record->check_health = todo->order->check_health;
		if (todo->order->signal_number) /* A signal may come just before scancel. */
			deliver_new_signals(a, t, todo->order);
		if (todo->order->end_cause == END_PREEMPT && job_signals_owes_warning(a, t))
			job_signals_warn(t);
		if (todo->order->end_cause == END_NODE_FAIL && todo->order->failed_node && t->phase == EXE_RUNNING)
			agent_tell_node_failed(a, t, todo->order->failed_node);
		agent_attempt_end(a, t, todo->order->end_cause, todo->order->end_by_uid, false);
		break;
	case EXE_FORGET: /* agent_apply has done that. */
		break;
	case EXE_REPORT_LOST:
		if (may_start)
			report_lost(a, todo->order, set->pos);
		break;
	}
}

void agent_apply(struct agent *a, const Mu__OrderSet *set)
{
	static struct exe_held held[AGENT_ATTEMPTS_MAX];
	static struct exe_todo todo[2 * AGENT_ATTEMPTS_MAX];
	bool may_start = a->registered && a->first_check == FIRST_CHECK_OVER && set->pos >= a->register_pos &&
			 !a->config_wanted && !a->config_differs;
	size_t n = 0;
	for (struct agent_attempt *t = a->attempt; t && n < AGENT_ATTEMPTS_MAX; t = t->next)
		held[n++] =
		    (struct exe_held){t->order->job, t->order->attempt, t->phase, t->record->signal_seq};
	for (size_t i = 0; i < set->n_attempt; i++) {
		struct agent_attempt *t =
		    agent_attempt_find(a, set->attempt[i]->job, set->attempt[i]->attempt);
		if (t && !t->discarded) {
			run_outcome_follow(t, set->attempt[i]);
			follow_limit(a, t, set->attempt[i]);
			hang_watch_follow(t, set->attempt[i]);
			agent_suspend_follow(a, t, set->attempt[i]);
			agent_resize_follow(a, t, set->attempt[i]);
			agent_waiting_follow(t, set->attempt[i]);
			follow_nodes(a, t, set->attempt[i]);
		}
	}
	size_t count = exe_orders_compare(set, held, n, todo, sizeof todo / sizeof *todo);
	/* Finished runs go first, so that new ones can have their directories. */
	for (size_t i = 0; i < count && i < sizeof todo / sizeof *todo; i++)
		if (todo[i].act == EXE_FORGET)
			agent_attempt_forget(a, agent_attempt_find(a, todo[i].job, todo[i].attempt));
	for (size_t i = 0; may_start && i < count && i < sizeof todo / sizeof *todo; i++)
		if (todo[i].act == EXE_START)
			accept_run(a, todo[i].order, set->pos);
	ledger_save(a);
	for (size_t i = 0; i < count && i < sizeof todo / sizeof *todo; i++)
		act(a, set, &todo[i], may_start);
	if (may_start)
		agent_errands_apply(a, set);
	if (may_start)
		agent_reboot_apply(a, set);
	agent_lost_apply(a, set);
	a->looked = true;
	/* What could not be started yet must come again: the base stays unknown. */
	a->base_digest_len = may_start && set->digest.len <= sizeof a->base_digest ? set->digest.len : 0;
	memcpy(a->base_digest, set->digest.data, a->base_digest_len);
	a->base_pos = may_start ? set->pos : 0;
}

/* ---- time ---- */

struct names {
	char text[400];
	size_t used;
};

static void name_process(void *arg, pid_t pid)
{
	struct names *n = arg;
	char path[64], word[32] = "?";
	snprintf(path, sizeof path, "/proc/%d/comm", pid);
	FILE *f = fopen(path, "re");
	if (f && fgets(word, sizeof word, f))
		word[strcspn(word, "\n")] = 0;
	if (f)
		fclose(f);
	if (n->used + 64 < sizeof n->text)
		n->used +=
		    (size_t)snprintf(n->text + n->used, sizeof n->text - n->used, " %s[%d]", word, pid);
}

/* What survives SIGKILL past UnkillableStepTimeout takes the node out of service, by name. */
static void look_for_unkillable(struct agent *a, struct agent_attempt *t)
{
	struct names n = {.used = 0};
	struct mu_err err = {0};
	const char *program = mu_conf_stored(a->live, MU_KEY_UnkillableStepProgram);
	bool running;
	int64_t now = exe_boot_usec();
	if (!t->unkillable_boot_usec)
		t->unkillable_boot_usec = now + (int64_t)a->config->unkillable_timeout_sec * 1000000;
	if (now < t->unkillable_boot_usec || t->record->drain)
		return;
	bool has_tasks = exe_cgroup_each(&a->host, t->cgroup, name_process, &n) != 0;
	if (step_kill_survivors(t, name_process, &n) == 0 && !has_tasks)
		return;
	t->record->has_drain_passes = t->record->drain_passes = !has_tasks;
	t->record->drain =
	    mu_arena_printf(&t->arena, "Kill task failed:%s%s", n.text, has_tasks ? "" : step_kill_output_mount(t));
	diag_error("job %u: processes still running after SIGKILL:%s", t->order->job, n.text);
	agent_attempt_save(t, false);
	tell_early(a, t);
	if (program && program[0] && agent_prog_start(a, AGENT_UNKILLABLE, t, program, &running, &err))
		diag_error("%s", err.text);
}

static void force(struct agent *a, struct agent_attempt *t)
{
	/* The shepherds had their time. What survives SIGKILL is the kernel's; it is tried until it is gone.
	 */
	if (t->steps_live) {
		/* A step daemon that hangs has killed nothing, so this may be the first SIGKILL. */
		bool empty = exe_cgroup_kill_once(&a->host, t->cgroup) == 0;
		if ((empty && step_kill_daemons(t)) || !t->forced)
			t->unkillable_boot_usec = exe_boot_usec() + DYING_USEC;
		t->forced = true;
	}
	if (t->private_removed || t->images_removed || t->private_pending)
		tell_early(a, t); /* Removing its directories takes long. */
	look_for_unkillable(a, t);
	t->force_boot_usec = exe_boot_usec() + SETTLE_AGAIN_USEC;
	agent_attempt_settle(a, t);
}

static void give_turns(struct agent *a)
{
	struct agent_attempt *t;
	for (int i = 0; i < BURST_STARTS_AT_ONCE && (t = burst_next_turn(a)); i++) {
		t->turn = TURN_GIVEN;
		agent_attempt_blobs(a, t);
	}
}

void agent_attempts_timer(struct agent *a)
{
	struct agent_attempt *overdue = NULL;
	int64_t now = exe_boot_usec();
	give_turns(a);
	agent_spare_jobs_timer(now);
	cgroup_pool_timer(now);
	job_cgroup_timer(a, now);
	spool_pool_timer(a, now);
	if (!a->attempt)
		exe_cgroup_base_close();
	for (struct agent_attempt *t = a->attempt; t; t = t->next) {
		if (t->user_retry_boot_usec && now >= t->user_retry_boot_usec) {
			t->user_retry_boot_usec = 0;
			if (has_script(t))
				agent_attempt_blobs(a, t);
			else if (t->phase == EXE_STARTING)
				open_allocation(a, t);
		}
		agent_attempt_save_timer(t, now);
		if (t->freeze_boot_usec && now >= t->freeze_boot_usec)
			agent_suspend_apply(a, t);
		if (agent_mail_due(t) <= now)
			agent_mail_timer(a, t, now);
		if (agent_hold_due(t) <= now)
			agent_hold_timer(a, t, now);
		if (agent_spare_due(t) <= now)
			agent_spare_timer(t, now);
		if (t->phase == EXE_RUNNING && t->warn_boot_usec && now >= t->warn_boot_usec)
			job_signals_warn(t);
		uint32_t cause;
		if (absent_holder_ends_job(t, now, &cause))
			agent_attempt_end(a, t, cause, t->order->uid, false);
		if (t->phase == EXE_RUNNING && t->deadline_boot_usec && now >= t->deadline_boot_usec)
			agent_attempt_end(a, t, END_TIME_LIMIT, 0, false);
		if (t->phase == EXE_RUNNING && t->unheld_boot_usec && now >= t->unheld_boot_usec)
			agent_attempt_end(a, t, END_CANCEL, t->order->uid, false);
		if (t->phase == EXE_ENDING && now >= t->force_boot_usec &&
		    (!overdue || t->force_boot_usec < overdue->force_boot_usec))
			overdue = t;
	}
	if (overdue) /* One in a turn: killing waits a little, and a hung mount can hold hundreds of jobs. */
		force(a, overdue);
}

int64_t agent_attempts_due(struct agent *a)
{
	int64_t due = MIN(agent_spare_jobs_due(), cgroup_pool_due());
	due = MIN(due, spool_pool_due());
	if (burst_next_turn(a))
		return 0;
	for (struct agent_attempt *t = a->attempt; t; t = t->next) {
		if (t->user_retry_boot_usec && t->user_retry_boot_usec < due)
			due = t->user_retry_boot_usec;
		if (t->replace_boot_usec && t->replace_boot_usec < due)
			due = t->replace_boot_usec;
		if (t->freeze_boot_usec && t->freeze_boot_usec < due)
			due = t->freeze_boot_usec;
		if (agent_mail_due(t) < due)
			due = agent_mail_due(t);
		if (agent_hold_due(t) < due)
			due = agent_hold_due(t);
		if (agent_spare_due(t) < due)
			due = agent_spare_due(t);
		if (t->phase == EXE_RUNNING && t->warn_boot_usec && t->warn_boot_usec < due)
			due = t->warn_boot_usec;
		if (t->phase == EXE_RUNNING && t->deadline_boot_usec && t->deadline_boot_usec < due)
			due = t->deadline_boot_usec;
		if (t->phase == EXE_RUNNING && t->unheld_boot_usec && t->unheld_boot_usec < due)
			due = t->unheld_boot_usec;
		if (t->phase == EXE_ENDING && t->force_boot_usec < due)
			due = t->force_boot_usec;
	}
	return due;
}
