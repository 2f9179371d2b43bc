/* exec/stepd/shepherd_common.c: messages, failure and termination of a step. */

#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "exec/stepd/shepherd_common.h"
#include "exec/common/shepherd.h"
#include "exec/stepd/shepherd_step.h"
#include "exec/common/spool.h"
#include "exec/stepd/shepherd_watch.h"
#include "log/os/files.h"
#include "proto/base/map.h"
#include "proto/value/states.h"

enum { SLOW_READER_USEC = 1000000 };

void shep_say(struct shep_step *s, const char *format, ...)
{
	char line[1024];
	va_list args;
	int used = snprintf(line, sizeof line, "slurmstepd: error: ");
	va_start(args, format);
	vsnprintf(line + used, sizeof line - (size_t)used - 1, format, args);
	va_end(args);
	shep_say_line(s, line);
}

/* A frozen run may have a successor, which writes to the same files. */
static bool is_frozen(const struct shep_step *s)
{
	return faccessat(s->dir, EXE_SPOOL_FROZEN, F_OK, 0) == 0;
}

void shep_say_line(struct shep_step *s, const char *line)
{
	uint16_t task = s->task_count ? (uint16_t)s->task[0].number : 0; /* whose label the line gets */

	if (s->srun.fd >= 0)
		stream_put(&s->srun.out, STREAM_TEXT, task, line, strlen(line));
	shep_watch_put(s, STREAM_TEXT, task, line, strlen(line), false);
	if (s->say_fd >= 0 && !is_frozen(s))
		dprintf(s->say_fd, "%s\n", line);
}

void shep_notify(struct shep_step *s, enum stream_notice notice, struct mu_view payload)
{
	if (s->srun.fd >= 0)
		stream_put(&s->srun.out, STREAM_NOTICE, notice, payload.data, payload.len);
	shep_watch_put(s, STREAM_NOTICE, notice, payload.data, payload.len, false);
}

static const char *cause_words(uint32_t cause)
{
	static const struct {
		uint32_t cause;
		const char *words;
	} row[] = {{END_CANCEL, ""},
		   {END_TIME_LIMIT, " DUE TO TIME LIMIT"},
		   {END_PREEMPT, " DUE TO PREEMPTION"},
		   {END_REQUEUE, " DUE TO JOB REQUEUE"},
		   {END_NODE_FAIL, " DUE TO NODE FAILURE, SEE SLURMCTLD LOG FOR DETAILS"},
		   {END_DEADLINE, " DUE TO JOB DEADLINE"}};
	for (size_t i = 0; i < sizeof row / sizeof *row; i++)
		if (row[i].cause == cause)
			return row[i].words;
	return NULL;
}

/* Only the step's first node says this. */
static void say_end(struct shep_step *s, uint32_t cause)
{
	char date[32], what[48];
	time_t now = (time_t)(exe_wall_usec() / 1000000);
	struct tm tm;
	const char *words = cause_words(cause);
	if (!words || s->order->step_node_index > 0 || (cause == END_CANCEL && s->has_said_end))
		return;
	s->has_said_end = true;
	strftime(date, sizeof date, "%Y-%m-%dT%H:%M:%S", localtime_r(&now, &tm));
	if (s->order->step == MU_STEP_BATCH)
		snprintf(what, sizeof what, "JOB %u", s->order->job);
	else
		snprintf(what, sizeof what, "STEP %u.%s", s->order->job, s->word);
	shep_say(s, "*** %s ON %s CANCELLED AT %s%s ***", what, s->order->node, date, words);
}

void shep_say_cancelled(struct shep_step *s)
{
	if (step_is_active(&s->record) && s->order->step != MU_STEP_BATCH)
		say_end(s, END_CANCEL);
}

void shep_say_killed(struct shep_step *s)
{
	say_end(s, END_CANCEL);
}

static void notify_ending(struct shep_step *s, uint32_t cause)
{
	uint8_t payload[4];

	mu_put_be32(payload, cause);
	if (cause_words(cause))
		shep_notify(s, STREAM_NOTICE_ENDING, (struct mu_view){payload, sizeof payload});
}

void shep_fail(struct shep_step *s, uint32_t cause, const char *detail)
{
	shep_note_cause(s, cause, 0);
	if (!s->detail[0])
		snprintf(s->detail, sizeof s->detail, "%s", detail);
}

/* Whether the task is alive, and has SIGTERM in the signal set that /proc shows after LABEL. */
static bool has_sigterm_in(const struct shep_task *t, const char *label)
{
	char path[64], status[16384];
	snprintf(path, sizeof path, "/proc/%d/status", t->pid);
	if (t->exited || files_read_start(path, status, sizeof status) <= 0 || strstr(status, "\nState:\tZ"))
		return false;
	const char *set = strstr(status, label);
	return !set || strtoull(set + strlen(label), NULL, 16) >> (SIGTERM - 1) & 1;
}

static bool can_answer_sigterm(const struct shep_task *t)
{
	return has_sigterm_in(t, "\nSigCgt:") || has_sigterm_in(t, "\nSigIgn:");
}

static bool sleeps_in_sigwait(const struct shep_task *t)
{
	char path[64], call[32];
	snprintf(path, sizeof path, "/proc/%d/syscall", t->pid);
	return files_read_start(path, call, sizeof call) > 0 && strtol(call, NULL, 10) == SYS_rt_sigtimedwait;
}

/* Whether the task takes SIGTERM by sigwait or a signalfd. During sigwait, /proc does not show it as blocked. The task
 * may be getting the signal right now, so the checks follow it: asleep, woken, busy with the signal, and asleep again. */
static bool waits_for_sigterm(const struct shep_task *t)
{
	return sleeps_in_sigwait(t) || has_sigterm_in(t, "\nShdPnd:") || has_sigterm_in(t, "\nSigBlk:") ||
	       sleeps_in_sigwait(t);
}

void shep_check_shutdown(struct shep_step *s)
{
	if (s->sigterm_boot_usec == s->checked_sigterm_usec)
		return;
	s->checked_sigterm_usec = s->sigterm_boot_usec;
	for (const struct shep_task *t = s->task; t < s->task + s->task_count; t++) {
		siginfo_t end = {0};

		if (!t->pid || t->exited)
			continue;
		if (can_answer_sigterm(t) || waits_for_sigterm(t) ||
		    (waitid(P_PID, (id_t)t->pid, &end, WEXITED | WNOHANG | WNOWAIT) == 0 && end.si_pid))
			s->may_answer_shutdown = true;
	}
}

static void terminate(struct shep_step *s)
{
	uint32_t cause = s->facts.request.is_set ? s->facts.request.cause : s->record.cause;

	s->facts.was_terminated = true;
	notify_ending(s, cause);
	say_end(s, cause);
	/* Without cgroups, this would undo the watchdog's freeze. */
	if (!is_frozen(s)) {
		exe_cgroup_freeze(&s->host, s->order->cgroup, false, NULL);
		exe_cgroup_signal(&s->host, s->order->cgroup, SIGCONT);
	}
	/* A script can exit just before the signal, because its steps have died first. */
	s->interrupted = s->order->step == MU_STEP_BATCH && exe_cause_is_everywhere(cause) &&
			 !can_answer_sigterm(&s->task[0]);
	shep_signal_step(s, s->stop_signal ? s->stop_signal : SIGTERM);
}

/* The steps of a script look for its record when they lose their srun, so that one stays with the run. */
static bool must_store_record(const struct shep_step *s)
{
	siginfo_t info;

	if (s->has_slow_reader)
		return s->record.phase == STEP_PHASE(DRAINING);
	if (s->record.cause != END_NONE)
		return s->record.phase <= STEP_PHASE(KILLING);
	return s->order->step == MU_STEP_BATCH && s->record.phase == STEP_PHASE(KILLING) &&
	       waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) == 0;
}

/* A full spool must not keep the step from being ended. */
static void store_record(struct shep_step *s)
{
	char name[32];

	snprintf(name, sizeof name, "step_%s.state", s->word);
	if (step_has_ended(&s->record) && s->has_stored_record && s->order->step != MU_STEP_BATCH)
		unlinkat(s->dir, name, 0);
	else if (must_store_record(s) && exe_spool_write_pb(s->dir, name, &s->record.base, false, NULL) == 0)
		s->has_stored_record = true;
}

int64_t shep_slow_reader_due(const struct shep_step *s)
{
	if (s->record.phase != STEP_PHASE(DRAINING) || s->has_slow_reader)
		return INT64_MAX;
	return s->record.empty_boot_usec + SLOW_READER_USEC;
}

void shep_slow_reader_timer(struct shep_step *s, int64_t now_boot_usec)
{
	if (now_boot_usec < shep_slow_reader_due(s))
		return;
	s->has_slow_reader = true;
	store_record(s);
}

enum step_action shep_advance(struct shep_step *s)
{
	struct step_plan plan;

	do {
		step_next(&s->record, &s->facts, exe_boot_usec(), &plan);
		s->record = plan.record;
		if (plan.has_changed)
			store_record(s);
		if (plan.action == STEP_DO_TERMINATE)
			terminate(s);
	} while (plan.has_changed || plan.action == STEP_DO_TERMINATE);
	s->wake_usec = plan.wake_usec;
	return plan.action;
}

void shep_note_cause(struct shep_step *s, uint32_t cause, uint32_t by_uid)
{
	s->facts.notice = (struct run_cause){.is_set = true, .cause = cause, .by_uid = by_uid};
	if (cause != END_NONE)
		shep_advance(s);
}

void shep_end(struct shep_step *s, uint32_t cause, uint32_t by_uid, bool at_once)
{
	s->facts.request =
	    (struct run_cause){.is_set = true, .cause = cause, .by_uid = by_uid, .at_once = at_once};
	shep_advance(s);
}

void shep_abort(struct shep_step *s, int32_t exit_code)
{
	if (step_is_active(&s->record)) {
		s->aborted = true;
		s->abort_code = exit_code;
	}
	shep_end(s, END_NONE, 0, true);
}

static bool launching(const struct shep_task *t)
{
	return t->pid && !t->exited && t->launch_fd >= 0;
}

struct signalled {
	const struct shep_step *s;
	int number;
	bool runtimes; /* nothing but runtimes is there: they get it themselves */
};

static void signal_settled(void *arg, pid_t pid)
{
	const struct signalled *x = arg;
	/* A container's processes get it once: their runtime, which is the task, would pass it on. */
	for (size_t i = 0; i < x->s->task_count; i++)
		if (x->s->task[i].pid == pid &&
		    (launching(&x->s->task[i]) || (x->s->order->container && !x->runtimes)))
			return;
	kill(pid, x->number);
}

static void count_inside(void *arg, pid_t pid)
{
	struct signalled *x = arg;
	for (size_t i = 0; i < x->s->task_count; i++)
		if (x->s->task[i].pid == pid)
			return;
	x->runtimes = false;
}

void shep_signal(struct shep_step *s, int number, bool tasks_only)
{
	struct signalled settled = {s, number, true};
	bool some = false;
	s->signalled = true;
	s->killed = s->killed || number == SIGKILL;
	for (size_t i = 0; i < s->task_count; i++) {
		struct shep_task *t = &s->task[i];
		if (launching(t) && number != SIGKILL) {
			t->owed |= 1ULL << (number - 1);
			some = true;
		} else if (launching(t) || (tasks_only && t->pid && !t->exited)) {
			kill(t->pid, number);
		}
	}
	if (tasks_only)
		return;
	if (s->order->container)
		exe_cgroup_each(&s->host, s->order->cgroup, count_inside, &settled);
	if (some || s->order->container)
		exe_cgroup_each(&s->host, s->order->cgroup, signal_settled, &settled);
	else
		exe_cgroup_signal(&s->host, s->order->cgroup, number);
}

void shep_signal_step(struct shep_step *s, int number)
{
	bool tasks_only =
	    s->order->spares_children && number != SIGKILL && number != SIGSTOP && number != SIGCONT;

	/* With --wait-for-children, they stand for a task that has exited. */
	for (size_t i = 0; i < s->task_count; i++)
		if (s->task[i].exited && !s->task[i].ended)
			tasks_only = false;
	shep_signal(s, number, tasks_only);
}

void shep_peer_close(struct shep_peer *p)
{
	if (p->fd >= 0)
		close(p->fd);
	for (size_t i = 0; i < SHEP_PASSED; i++) {
		if (p->passed[i])
			close(p->passed[i] - 1);
		p->passed[i] = 0;
	}
	p->fd = -1;
	p->stays = false;
	p->out_used = 0;
	stream_reader_free(&p->reader);
	mu_buf_free(&p->out);
}

void shep_buffer_drop(struct mu_buf *buffer, size_t bytes)
{
	struct mu_buf rest = {0};

	if (bytes == 0)
		return;
	if (bytes < buffer->len)
		mu_buf_add(&rest, buffer->data + bytes, buffer->len - bytes);
	mu_buf_free(buffer);
	*buffer = rest;
}

bool shep_peer_flush(struct shep_peer *p)
{
	if (p->fd < 0)
		mu_buf_reset(&p->out);
	else if (stream_flush(p->fd, &p->reader, &p->out, &p->out_used))
		shep_peer_close(p);
	if (p->out.len == 0) {
		mu_buf_free(&p->out);
	} else if (p->out_used > p->out.len / 2) { /* A reader that is always behind never empties it. */
		shep_buffer_drop(&p->out, p->out_used);
		p->reader.sealed -= p->out_used;
		p->out_used = 0;
	}
	return p->fd >= 0;
}
