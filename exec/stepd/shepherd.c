/* exec/stepd/shepherd.c: muster-shepherd, the process that looks after one step on one node until nothing of it is
 * left; then, where the agent wishes, after another one of the same user. Owns: the step's control group, its
 * processes, its output and its last word in the spool. One thread, no service that could be away: it goes on
 * when agent and controllers are gone. Leaves to the agent: what is to run, and telling the controllers. */
#include "exec/common/shepherd.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "exec/cgroup/cgroup_base.h"
#include "exec/cgroup/cgroup_scope.h"
#include "exec/common/private_mounts.h"
#include "exec/stepd/shepherd.h"
#include "exec/stepd/shepherd_blame.h"
#include "exec/stepd/shepherd_children.h"
#include "exec/stepd/shepherd_common.h"
#include "exec/stepd/shepherd_container.h"
#include "exec/stepd/shepherd_control.h"
#include "exec/stepd/shepherd_flow.h"
#include "exec/stepd/shepherd_group.h"
#include "exec/stepd/shepherd_hooks.h"
#include "exec/stepd/shepherd_image.h"
#include "exec/stepd/shepherd_memory_limit.h"
#include "exec/stepd/shepherd_oom.h"
#include "exec/stepd/shepherd_output.h"
#include "exec/stepd/shepherd_overrun.h"
#include "exec/stepd/shepherd_pam.h"
#include "exec/stepd/shepherd_pmi.h"
#include "exec/stepd/shepherd_pmix.h"
#include "exec/stepd/shepherd_spawn.h"
#include "exec/stepd/shepherd_status.h"
#include "exec/stepd/shepherd_step.h"
#include "exec/common/spool.h"
#include "exec/stepd/shepherd_usage.h"
#include "exec/stepd/shepherd_watch.h"
#include "log/os/fds.h"
#include "log/os/rmtree.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"
#include "proto/schema/wire.pb-c.h"
#include "proto/value/task_failure.h"

enum {
	CLEAR_PAUSE_MSEC = 5,
	CLEAR_PAUSE_MAX_MSEC = 500,
	IDLE_MSEC = 60000,
	STAY_TASKS_MAX = 64,  /* beyond them another step gets another shepherd: this one has grown */
	IO_STATUS_SIGNAL = 53 /* 0:53: its files could not be opened */
};

/* ---- what is said ---- */

/* ---- ending ---- */

static uint32_t oom_count(struct shep_step *s)
{
	struct exe_cgroup_usage u;
	shep_group_usage(s, true, &u);
	return u.oom_kills;
}

static void task_over(struct shep_step *s, struct shep_task *t);

static void task_ended(struct shep_step *s, struct shep_task *t)
{
	t->ended = true;
	bool has_epilog = s->order->n_task_epilog || shep_image_save_due(s);
	if (!has_epilog || s->record.phase >= STEP_PHASE(KILLING) || shep_epilog_start(s, t))
		task_over(s, t);
}

static void task_exited(struct shep_step *s, struct shep_task *t, int status)
{
	t->exited = true;
	t->status = status;
	if (s->order->step < MU_STEP_BATCH && step_is_active(&s->record))
		mu_task_failure_note(&s->first_failure, t->number, s->order->node, WIFEXITED(status) ? WEXITSTATUS(status) : 0,
				     WIFSIGNALED(status) ? WTERMSIG(status) : 0, &s->arena);
	if (WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL) {
		uint32_t kills = oom_count(s);
		t->oom = kills > s->oom_seen;
		s->oom_seen += t->oom;
	}
	if (!s->order->wait_for_children || (s->order->kill_on_bad_exit && status != 0))
		task_ended(s, t);
}

static void end_childless_tasks(struct shep_step *s)
{
	shep_children_find(s);
	for (size_t i = 0; i < s->task_count; i++) {
		struct shep_task *t = &s->task[i];
		if (t->exited && !t->ended && (!t->has_processes || s->record.phase >= STEP_PHASE(KILLING)))
			task_ended(s, t);
	}
}

/* The task and its epilog are over. */
static void task_over(struct shep_step *s, struct shep_task *t)
{
	if (t->epilog_pid)
		shep_epilog_ended(s, t);
	t->epilog_pid = 0;
	if (shep_hooks)
		shep_hooks->task_ended(s, t);
	s->tasks_live--;
	shep_flow_task_ended(s, t);
	shep_pmi_task_ended(s);
	if (s->tasks_live == 0) {
		s->facts.has_tasks = false;
		shep_advance(s);
	} else if (s->order->kill_on_bad_exit && t->status != 0) {
		shep_say_cancelled(s);
		shep_end(s, END_NONE, 0, false);
	}
}

/* Every process of the step comes here in the end: tasks by birth, the rest because we are their subreaper.
 */
static void reap(struct shep_step *s)
{
	struct signalfd_siginfo info;
	int status;
	while (read(s->child_signal, &info, sizeof info) > 0)
		if (info.ssi_signo == SIGTERM)
			s->sigterm_boot_usec = exe_boot_usec();
	shep_check_shutdown(s);
	for (pid_t pid; (pid = shep_usage_wait(s, &status)) > 0;) {
		if (pid == s->clear_pid)
			s->clear_pid = 0;
		for (size_t i = 0; i < s->task_count; i++)
			if (s->task[i].pid == pid && !s->task[i].exited)
				task_exited(s, &s->task[i], status);
			else if (s->task[i].epilog_pid == pid)
				task_over(s, &s->task[i]);
	}
	if (s->order->wait_for_children)
		end_childless_tasks(s);
}

/* ---- the last word ---- */

static void step_status(const struct shep_step *s, int32_t *ret_code, int32_t *ret_signal)
{
	*ret_code = *ret_signal = 0;
	for (size_t i = 0; i < s->task_count; i++) {
		const struct shep_task *t = &s->task[i];
		if (t->ended && WIFEXITED(t->status) && WEXITSTATUS(t->status) > *ret_code)
			*ret_code = WEXITSTATUS(t->status);
		if (t->ended && WIFSIGNALED(t->status) && WTERMSIG(t->status) > *ret_signal)
			*ret_signal = WTERMSIG(t->status);
	}
	if (!s->stop_signal)
		return;
	/* Slurm kills such tasks at once. The time to save does not change the record. */
	*ret_code = 0;
	if (s->stop_signal != SIGINT || *ret_signal != SIGINT)
		*ret_signal = SIGKILL;
}

static void judge_memory(struct shep_step *s, const Mu__Usage *usage, Mu__StepEnd *end)
{
	if (usage->oom_kills == 0)
		return;
	shep_say(s,
		 "Detected %u oom_kill event%s in StepId=%u.%s. Some of the step tasks have been OOM Killed.",
		 usage->oom_kills, usage->oom_kills == 1 ? "" : "s", s->order->job, s->word);
	shep_oom_name(s, usage->oom_kills);
	/* A step that has lost a task is often cancelled for that, as by srun --wait. */
	bool lost_task = end->cause == END_CANCEL && s->oom_seen && s->order->step < MU_STEP_BATCH;
	if (end->cause == END_NONE || lost_task) {
		end->cause = END_OOM;
		end->exit_code = 0;
		end->exit_signal = EXE_OOM_SIGNAL;
	}
}

static void finish(struct shep_step *s)
{
	Mu__StepEnd end = MU__STEP_END__INIT;
	Mu__Usage usage = MU__USAGE__INIT;
	if (shep_hooks)
		shep_hooks->close(s);
	shep_output_close(s);
	shep_usage(s, &usage);
	end.has_exit_code = end.has_exit_signal = end.has_cause = end.has_start_usec = end.has_end_usec = 1;
	end.has_span_usec = end.has_by_uid = end.has_job = end.has_attempt = 1;
	end.job = s->order->job;
	end.attempt = s->order->attempt;
	step_status(s, &end.exit_code, &end.exit_signal);
	end.cause = s->record.cause;
	end.has_interrupted = end.interrupted = s->interrupted;
	judge_memory(s, &usage, &end);
	if (s->files_failed && end.exit_code == 0 && end.exit_signal == 0)
		end.exit_signal = IO_STATUS_SIGNAL;
	if ((s->failure == MU_FAILURE_PLUGIN || s->failure == MU_FAILURE_PLUGIN_LOAD) && end.exit_code == 0)
		end.exit_code = 1;
	if (s->failure_line && (end.exit_code || end.exit_signal))
		shep_say(s, "%s", s->failure_line);
	shep_blame_describe(s, &end);
	end.detail = s->detail[0] ? s->detail : NULL;
	end.start_usec = s->start_usec;
	end.end_usec = exe_wall_usec() - (exe_boot_usec() - s->record.empty_boot_usec);
	end.span_usec = s->record.empty_boot_usec - s->start_boot_usec;
	if (s->order->is_part)
		end.has_srun_lost = end.srun_lost = s->has_lost_srun;
	end.usage = &usage;
	end.first_failure = s->first_failure;
	end.by_uid = s->record.by_uid;
	struct mu_err err = {0};
	/* An srun need not wait until the empty group is taken away: whatever stays of it goes with the
	 * job's.
	 */
	if (!s->srun_there) {
		end.has_clean = 1;
		end.clean = shep_group_remove(s, &err) == 0;
		if (!end.clean && !end.detail)
			end.detail = err.text;
	}
	if (s->order->pmix)
		shep_pmix_remove_tmpdir(s->dir, s->word);
	/* The agent first: an srun that hears of the end may ask for the same CPUs at once. */
	shep_status_publish(s, &end);
	if (s->srun.fd >= 0 || shep_watched(s)) {
		Mu__StepEnded m = MU__STEP_ENDED__INIT;
		m.has_step = m.has_exit_code = m.has_exit_signal = 1;
		m.step = s->order->step;
		m.exit_code = end.exit_code;
		m.exit_signal = end.exit_signal;
		m.detail = end.detail;
		m.usage = &usage;
		m.has_cause = m.has_span_usec = 1;
		m.span_usec = end.span_usec;
		m.cause = end.cause;
		m.first_failure = end.cause == END_OOM ? end.first_failure : NULL;
		m.has_start_failed = m.start_failed = end.failure == MU_FAILURE_STEP_START;
		m.has_node_shut_down = m.node_shut_down = end.node_shut_down;
		m.has_tasks_started = m.tasks_started = s->task_started && !s->failure;
		m.has_kill_step = m.kill_step = s->aborted || s->memory_limit.has_killed || (s->order->oom_kill_step && usage.oom_kills);
		m.has_abort_code = s->aborted;
		m.abort_code = s->abort_code;
		MU_CLEANUP(mu_buf_free) struct mu_buf b = {0};
		mu_pb_pack(&m.base, &b);
		if (s->srun.fd >= 0)
			stream_put(&s->srun.out, STREAM_STEP_ENDED, 0, b.data, b.len);
		shep_watch_put(s, STREAM_STEP_ENDED, 0, b.data, b.len, false);
	}
}

/* ---- the loop ---- */

struct poll_set {
	struct pollfd *fd;
	size_t count, cap;
};
static size_t add(struct poll_set *p, int fd, short events)
{
	if (fd < 0 || p->count == p->cap)
		return SIZE_MAX;
	p->fd[p->count] = (struct pollfd){fd, events, 0};
	return p->count++;
}
static bool ready(const struct poll_set *p, size_t at)
{
	return at != SIZE_MAX && p->fd[at].revents != 0;
}

static int timeout_msec(struct shep_step *s)
{
	int64_t now = exe_boot_usec(), due = now + (int64_t)IDLE_MSEC * 1000;
	int64_t plugins_due = shep_hooks ? shep_hooks->check_tasks(s) : due;
	if (plugins_due < due)
		due = plugins_due;
	if (s->record.phase == STEP_PHASE(KILLING)) {
		int msec = CLEAR_PAUSE_MSEC << (s->clear_rounds < 8 ? s->clear_rounds / 4 : 7);
		return msec < CLEAR_PAUSE_MAX_MSEC ? msec : CLEAR_PAUSE_MAX_MSEC;
	}
	if (s->wake_usec < due)
		due = s->wake_usec;
	if (s->start_check_boot_usec && s->start_check_boot_usec < due)
		due = s->start_check_boot_usec;
	if (shep_watch_due(s) < due)
		due = shep_watch_due(s);
	if (shep_oom_due(s) < due)
		due = shep_oom_due(s);
	if (shep_slow_reader_due(s) < due)
		due = shep_slow_reader_due(s);
	if (shep_memory_limit_due(s) < due)
		due = shep_memory_limit_due(s);
	if (shep_usage_due(s) < due)
		due = shep_usage_due(s);
	for (size_t i = 0; i < s->task_count; i++)
		if ((s->task[i].out.held.len || s->task[i].err.held.len) && now + SHEP_PARTIAL_USEC < due)
			due = now + SHEP_PARTIAL_USEC;
	return due > now ? (int)((due - now + 999) / 1000) : 0;
}

static void kill_but_srun(void *arg, pid_t pid)
{
	char name[32];
	if (shep_read_proc(pid, "comm", name, sizeof name) && strcmp(name, "srun\n") == 0)
		*(bool *)arg = true;
	else
		kill(pid, SIGKILL);
}

/* A script that is ended mostly dies at once, while its steps have KillWait. Their sruns stay as long: what
 * the tasks say last, and what they used, goes through them. True while there is one. */
static bool spare_sruns(struct shep_step *s, int64_t now_boot_usec)
{
	bool some = false;
	bool steps_have_time = s->order->step == MU_STEP_BATCH && exe_cause_is_everywhere(s->record.cause) &&
			       s->record.kill_boot_usec && now_boot_usec < s->record.kill_boot_usec + EXE_LAST_WORDS_USEC;
	if (steps_have_time || now_boot_usec < s->forward_boot_usec)
		exe_cgroup_each(&s->host, s->order->cgroup, kill_but_srun, &some);
	return some;
}

static void act_on_time(struct shep_step *s)
{
	int64_t now = exe_boot_usec();
	shep_check_shutdown(s);
	shep_flow_timer(s, now);
	shep_usage_timer(s, now);
	shep_oom_timer(s, now);
	shep_memory_limit_timer(s, now);
	shep_control_timer(s, now);
	shep_slow_reader_timer(s, now);
	bool waits = s->clear_pid && now < s->clear_boot_usec;
	if (shep_advance(s) == STEP_DO_KILL && !waits) {
		s->clear_rounds++;
		s->facts.is_empty = !spare_sruns(s, now) && exe_cgroup_kill_once(&s->host, s->order->cgroup) == 0 &&
				    s->tasks_live == 0 && !shep_container_clearing(s);
	}
	if (!s->facts.is_empty)
		return;
	s->facts.has_output = !shep_flow_drained(s);
	if (shep_advance(s) == STEP_DO_FINISH) {
		finish(s);
		s->facts.has_status = true;
		shep_advance(s);
	}
}

/* Slots of one task in the poll set. */
struct slots {
	size_t launch, in, out, err, pmi;
};

static void watch_tasks(struct shep_step *s, struct poll_set *p, struct slots *slot)
{
	for (size_t i = 0; i < s->task_count; i++) {
		struct shep_task *t = &s->task[i];
		slot[i].launch = add(p, t->launch_fd, POLLIN);
		slot[i].in = add(p, t->in.len ? t->in_fd : -1, POLLOUT);
		slot[i].out = add(p, shep_flow_wants(s, &t->out) ? t->out.fd : -1, POLLIN);
		slot[i].err = add(p, shep_flow_wants(s, &t->err) ? t->err.fd : -1, POLLIN);
		slot[i].pmi = add(p, shep_pmi_fd(t), shep_pmi_has_output(t) ? POLLIN | POLLOUT : POLLIN);
	}
}

static void serve_tasks(struct shep_step *s, const struct poll_set *p, const struct slots *slot)
{
	for (size_t i = 0; i < s->task_count; i++) {
		struct shep_task *t = &s->task[i];
		if (ready(p, slot[i].launch))
			shep_launch_read(s, t);
		if (ready(p, slot[i].in))
			shep_flow_stdin(s, t);
		if (ready(p, slot[i].out))
			shep_flow_read(s, t, &t->out);
		if (ready(p, slot[i].err))
			shep_flow_read(s, t, &t->err);
		if (ready(p, slot[i].pmi))
			shep_pmi_serve(s, t);
	}
}

static void turn(struct shep_step *s, struct poll_set *p, struct slots *slot)
{
	size_t control[SHEP_CONTROLS], watch[SHEP_WATCHERS];
	p->count = 0;
	size_t child = add(p, s->child_signal, POLLIN), listener = add(p, s->listener, POLLIN);
	size_t srun = add(p, s->srun.fd, POLLIN | (s->srun.out.len ? POLLOUT : 0));
	size_t pmix = add(p, s->pmix.fd, POLLIN | (s->pmix.out.len ? POLLOUT : 0));
	size_t libpmi = add(p, shep_pmi_listener(s), POLLIN);
	for (size_t i = 0; i < SHEP_CONTROLS; i++)
		control[i] = add(p, s->control[i].fd, POLLIN | (s->control[i].out.len ? POLLOUT : 0));
	for (size_t i = 0; i < SHEP_WATCHERS; i++)
		watch[i] = add(p, s->watch[i].peer.fd, POLLIN | (s->watch[i].peer.out.len ? POLLOUT : 0));
	watch_tasks(s, p, slot);
	if (poll(p->fd, p->count, timeout_msec(s)) < 0 && errno != EINTR)
		abort();
	for (size_t i = 0; i < SHEP_CONTROLS; i++)
		if (ready(p, control[i]))
			shep_control_read(s, &s->control[i]);
	if (ready(p, listener))
		shep_control_accept(s);
	if (ready(p, srun) && (p->fd[srun].revents & ~POLLOUT) && s->srun.fd >= 0)
		shep_flow_srun(s);
	for (size_t i = 0; i < SHEP_WATCHERS; i++)
		if (ready(p, watch[i]) && (p->fd[watch[i]].revents & ~POLLOUT))
			shep_watch_read(s, &s->watch[i]);
	if (ready(p, pmix) && (p->fd[pmix].revents & ~POLLOUT))
		shep_pmix_read(s);
	serve_tasks(s, p, slot);
	if (ready(p, libpmi)) /* after the tasks, whose earlier connections may just have ended */
		shep_pmi_accept(s);
	if (ready(p, child) || s->record.phase == STEP_PHASE(KILLING))
		reap(s);
	act_on_time(s);
	shep_flow_turn(s);
	shep_overrun_check(s);
	for (size_t i = 0; i < SHEP_CONTROLS; i++)
		shep_peer_flush(&s->control[i]);
	shep_flow_flush(s);
	shep_peer_flush(&s->pmix);
	shep_watch_turn(s, exe_boot_usec());
}

/* The step has ended and the spool knows; only srun's bytes may still wait for a slow reader. */
static void flush_srun(struct shep_step *s)
{
	while (shep_peer_flush(&s->srun) && s->srun.out.len) {
		struct pollfd p = {s->srun.fd, POLLOUT, 0};
		if (poll(&p, 1, -1) < 0 && errno != EINTR)
			return;
	}
}

/* ---- start ---- */

static int open_step(struct shep_step *s, const char *word, struct mu_err *err)
{
	char name[40];
	ProtobufCMessage *m;
	snprintf(s->word, sizeof s->word, "%s", word);
	snprintf(name, sizeof name, "step_%s.order", s->word);
	int code = exe_spool_read_pb(s->dir, name, &mu__step_order__descriptor, &s->arena, &m, err);
	if (code)
		return code;
	s->order = (Mu__StepOrder *)m;
	if (!s->order->cgroup || !s->order->node || s->order->n_task == 0 ||
	    s->order->n_task > SHEP_TASKS_MAX)
		return mu_fail(err, MU_EINVAL, "%s is invalid: it needs a cgroup, a node and 1 to %d tasks",
			       name, SHEP_TASKS_MAX);
	s->task_count = s->order->n_task;
	s->task = mu_arena_alloc(&s->arena, s->task_count * sizeof *s->task);
	for (size_t i = 0; i < s->task_count; i++) {
		struct shep_task *t = &s->task[i];
		t->number = s->order->task[i];
		t->launch_fd = t->in_fd = t->out.fd = t->err.fd = -1;
	}
	return 0;
}

static void tell_started(struct shep_step *s)
{
	for (size_t i = 0; s->srun.fd >= 0 && i < s->task_count; i++)
		if (s->task[i].pid)
			stream_put_u32(&s->srun.out, STREAM_STARTED, (uint16_t)s->task[i].number,
				       (uint32_t)s->task[i].pid);
}

static void begin(struct shep_step *s)
{
	struct mu_err err = {0};
	s->start_usec = exe_wall_usec();
	s->start_boot_usec = exe_boot_usec();
	s->facts.kill_wait_usec = s->order->kill_wait_sec * INT64_C(1000000);
	if (s->order->time_limit_sec > 0)
		s->facts.deadline_usec = s->start_boot_usec + s->order->time_limit_sec * 1000000;
	int code = shep_blame(s, MU_FAILURE_PLUGIN_LOAD, shep_hooks_hand_over(s, &err));
	shep_flow_send_grant(s);
	if (code == 0)
		code = shep_blame(s, MU_FAILURE_SPOOL, shep_control_listen(s, &err));
	if (code == 0 && s->order->daemon_cgroup && !s->in_daemon_cgroup) {
		code = shep_blame(s, MU_FAILURE_CONFINEMENT, exe_scope_join(s->order->daemon_cgroup, &err));
		s->in_daemon_cgroup = code == 0;
	}
	if (code == 0)
		code = shep_blame(s, MU_FAILURE_CONFINEMENT, shep_group_make(s, &err));
	if (code == 0 && shep_hooks)
		code = shep_hooks->open(s, &err);
	if (code == 0)
		code = shep_pam_open(s, &err);
	if (code == 0) /* Files are opened in the private directories too. The spool is known by its descriptor. */
		code = shep_blame(s, MU_FAILURE_CONFINEMENT, exe_private_mounts_enter(s->order, &err));
	if (code == 0)
		code = shep_pmi_open(s, &err);
	if (code == 0)
		code = shep_pmix_open(s, &err);
	if (code == 0 && shep_hooks)
		code = shep_hooks->before_tasks(s, &err);
	if (code == 0)
		code = shep_spawn(s, &err);
	if (code == 0 && shep_hooks)
		code = shep_hooks->tasks_forked(s, &err);
	shep_group_full(s);
	tell_started(s);
	if (shep_blame(s, MU_FAILURE_SYSTEM, code)) {
		s->facts.has_tasks = false; /* Those that were started are killed without a warning. */
		shep_fail(s, END_LAUNCH_FAILED, err.text);
		shep_say(s, "%s", err.text);
	}
	shep_advance(s);
}

static void own_signals(struct shep_step *s)
{
	/* Nothing but the step's end ends us: what a terminal or a service manager sends to the agent's group
	 * passes by. */
	sigset_t set;
	sigemptyset(&set);
	sigaddset(&set, SIGCHLD);
	sigaddset(&set, SIGTERM); /* noted as the sign of a shutdown */
	sigprocmask(SIG_BLOCK, &set, NULL);
	s->child_signal = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
	static const int deaf[] = {SIGPIPE, SIGHUP,  SIGINT,  SIGQUIT,
				   SIGUSR1, SIGUSR2, SIGTTOU, SIGTTIN, SIGTSTP};
	struct sigaction ignore = {.sa_handler = SIG_IGN};
	for (size_t i = 0; i < sizeof deaf / sizeof *deaf; i++)
		sigaction(deaf[i], &ignore, NULL);
	prctl(PR_SET_CHILD_SUBREAPER, 1);
}

static void blank(struct shep_step *s)
{
	*s = (struct shep_step){.record = MU__STEP_RECORD__INIT,
				.facts = {.has_tasks = true},
				.dir = -1,
				.lock = -1,
				.listener = -1,
				.child_signal = -1,
				.say_fd = -1,
				.srun = {.fd = -1},
				.pmix = {.fd = -1}};
	for (size_t i = 0; i < SHEP_CONTROLS; i++)
		s->control[i].fd = -1;
	for (size_t i = 0; i < SHEP_WATCHERS; i++)
		s->watch[i].peer.fd = -1;
	for (int c = 0; c < EXE_CONTROLLERS; c++)
		s->door.fd[c] = s->later.fd[c] = -1;
}

/* The step from its start to the last byte for srun. */
static void live(struct shep_step *s)
{
	begin(s);
	shep_control_take_frames(s, &s->control[0]); /* those that were read together with NEXT */
	size_t cap = 8 + SHEP_CONTROLS + SHEP_WATCHERS + 5 * s->task_count;
	struct poll_set p = {.fd = mu_arena_alloc(&s->arena, cap * sizeof(struct pollfd)), .cap = cap};
	struct slots *slot = mu_arena_alloc(&s->arena, s->task_count * sizeof *slot);
	while (!step_has_ended(&s->record))
		turn(s, &p, slot);
	flush_srun(s);
	shep_watch_last(s);
	shep_flow_free(s);
	shep_pmi_close(s);
	shep_pmix_close(s);
	shep_status_keep(s);
	shep_status_report_if_unheard(s);
}

/* ---- one step after another ---- */

/* A step leaves a shepherd as it found it but for mounts and a large heap, and where no process is left that
 * would be counted with the next step. */
static bool as_new(const struct shep_step *s)
{
	const Mu__StepOrder *o = s->order;
	siginfo_t info;
	return !shep_hooks && !exe_private_mounts_needed(o) && !o->container && s->task_count <= STAY_TASKS_MAX &&
	       waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) < 0 && errno == ECHILD;
}

/* Closes every descriptor behind those of standard input and output, but for the COUNT of KEEP. */
static void close_others(const int *keep, size_t count)
{
	int last = 2;
	for (size_t i = 0; i <= count; i++) {
		int next = INT_MAX; /* the least that is kept beyond LAST */
		for (size_t k = 0; k < count; k++)
			if (keep[k] > last && keep[k] < next)
				next = keep[k];
		if (next > last + 1)
			fds_close_range((unsigned)last + 1, (unsigned)next - 1, 0);
		if (next == INT_MAX)
			return;
		last = next;
	}
}

/* The agent that wants us to stay, if there is one; all other connections are closed. */
static struct shep_peer part_from_others(struct shep_step *s)
{
	struct shep_peer agent = {.fd = -1};
	for (size_t i = 0; i < SHEP_CONTROLS; i++) {
		struct shep_peer *p = &s->control[i];
		if (p->fd >= 0 && p->stays && agent.fd < 0 && p->out.len == 0 && as_new(s)) {
			agent = *p;
			*p = (struct shep_peer){.fd = -1};
		}
		shep_peer_close(p);
	}
	return agent;
}

/* Puts the run's NAME at the end of DIR_ARGUMENT, so that ps shows the present job. Slashes fill the rest of its room. */
static void show_run(char *dir_argument, struct mu_view name)
{
	char *end = dir_argument + strlen(dir_argument), *room = strrchr(dir_argument, '/');
	while (room && room > dir_argument && room[-1] == '/')
		room--;
	if (!room || name.len >= (size_t)(end - room))
		return;
	memset(room, '/', (size_t)(end - room));
	memcpy(end - name.len, name.data, name.len);
}

/* Makes S the step that the frame NEXT of its agent brings. */
static bool take_next(struct shep_step *s, const struct stream_frame *next, char *dir_argument)
{
	struct shep_peer *agent = &s->control[0];
	struct mu_err err = {0};
	char word[16];
	uint32_t step = MU_STEP_BATCH;
	int first_fd = agent->passed[0] - 1;
	s->lock = agent->passed[1] - 1;
	agent->passed[0] = agent->passed[1] = 0;
	/* A SIGTERM that came between two steps says nothing about this one. */
	for (struct signalfd_siginfo info; read(s->child_signal, &info, sizeof info) > 0;) {
	}
	if (next->channel == EXE_NEXT_JOB) {
		s->dir = first_fd;
		show_run(dir_argument, next->payload);
	} else if (stream_get_u32(next, &step)) {
		return false;
	}
	exe_step_word(step, word);
	if (open_step(s, word, &err)) {
		dprintf(2, "muster-shepherd: error: %s\n", err.text);
		return false;
	}
	if (next->channel == EXE_NEXT_STEP)
		shep_flow_open(s, first_fd);
	return true;
}

/* Waits for another step; S is that step then. Only what is copied here survives from the last one. */
static bool another(struct shep_step *s, char *dir_argument)
{
	struct shep_peer agent = part_from_others(s);
	struct exe_cgroup_host host = s->host;
	struct exe_cgroup_door door;
	struct shep_kept kept;
	struct stream_frame next;
	int dir = agent.next == EXE_NEXT_STEP ? s->dir : -1, child_signal = s->child_signal;
	bool in_daemon_cgroup = s->in_daemon_cgroup;
	if (s->srun_there)
		shep_group_over(s, agent.fd >= 0);
	kept = s->kept;
	door = s->door;
	mu_arena_free(&s->gpu_arena);
	mu_arena_free(&s->arena);
	blank(s);
	if (agent.fd < 0)
		return false;
	int keep[3 + 2 * EXE_CONTROLLERS] = {agent.fd, dir, child_signal};
	memcpy(keep + 3, door.fd, sizeof door.fd);
	exe_cgroup_base_descriptors(keep + 3 + EXE_CONTROLLERS);
	close_others(keep, sizeof keep / sizeof *keep);
	stream_put(&agent.out, EXE_SHEPHERD_STAY, agent.next, NULL, 0);
	if (!shep_peer_flush(&agent) || !shep_control_next(&agent, &next)) {
		shep_peer_close(&agent);
		if (kept.path[0])
			exe_cgroup_remove(&host, kept.path, NULL);
		return false;
	}
	s->host = host;
	s->door = door;
	s->kept = kept;
	s->dir = dir;
	s->child_signal = child_signal;
	s->in_daemon_cgroup = in_daemon_cgroup;
	s->control[0] = agent;
	return take_next(s, &next, dir_argument);
}

int shep_main(int argc, char **argv)
{
	static struct shep_step s;
	struct mu_err err = {0};
	bool clear = argc == 4 && strcmp(argv[3], "clear") == 0;
	if (argc != 3 && !clear) {
		dprintf(2, "usage: muster-shepherd ATTEMPT_DIR STEP [clear] (started by muster-agent)\n");
		return 1;
	}
	/* The agent removes a job's directories through us, because that can take long. */
	if (strcmp(argv[1], "--remove") == 0)
		return rmtree(argv[2]) != 0;
	blank(&s);
	s.dir = open(argv[1], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (s.dir < 0)
		mu_fail(&err, MU_EIO, "%s: %s", argv[1], strerror(errno));
	else if (clear)
		shep_pmix_remove_tmpdir(s.dir, argv[2]);
	if (s.dir < 0 || open_step(&s, argv[2], &err)) {
		dprintf(2, "muster-shepherd: error: %s\n", err.text);
		return 1;
	}
	if (clear) {
		shep_container_clear(&s);
		return 0;
	}
	s.lock = EXE_FD_LOCK;
	fcntl(EXE_FD_LOCK, F_SETFD, FD_CLOEXEC);
	fcntl(EXE_FD_CONTROL, F_SETFD, FD_CLOEXEC);
	fcntl(EXE_FD_STREAM, F_SETFD, FD_CLOEXEC);
	own_signals(&s);
	shep_control_add(&s, EXE_FD_CONTROL);
	if (s.order->streamed)
		shep_flow_open(&s, EXE_FD_STREAM);
	do
		live(&s);
	while (another(&s, argv[1]));
	return 0;
}
