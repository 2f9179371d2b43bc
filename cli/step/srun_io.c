/* cli/step/srun_io.c: srun as the terminal of its step: standard input to the tasks, their output here, signals
 * there. One thread, poll. Each direction is held by credit, so that neither side buffers without bound. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <termios.h>
#include <time.h>
#include <unistd.h>

#include "cli/client/ask.h"
#include "cli/client/message.h"
#include "cli/submit/option_check.h"
#include "cli/submit/spec.h"
#include "cli/step/srun.h"
#include "cli/step/srun_pmi.h"
#include "cli/step/srun_result.h"
#include "cli/step/srun_signals.h"
#include "proto/base/map.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"
#include "proto/value/task_failure.h"
#include "proto/value/usage.h"

enum { READ_BYTES = 64 * 1024, OUT_MAX = 128 * 1024, TASKS_MAX = 65536, SECOND_MSEC = 1000 };
enum { JOB_END_MSEC = 2000 }; /* see take_sigterm */
enum { KILLED_MSEC = 30000 }; /* for killed tasks to free their memory and run their epilogs */

enum { ONLY_ALL = -1, ONLY_NONE = -2 };

struct ended {
	bool known;
	int code, signal;
	bool oom, told;
	const char *node;
};

struct io {
	struct srun *srun;
	struct cli *cli;
	int signals;
	bool pty, raw; /* raw: the terminal is to be given back as BEFORE */
	struct termios before;
	bool stdin_open, label;
	size_t open;   /* nodes whose step is not over */
	bool kill_all; /* a task failed and -K was given */
	uint16_t stdin_channel;
	int label_width;
	int only[2];	/* --output-filter, --error-filter: this task, ONLY_ALL or ONLY_NONE */
	bool left;	/* sattach was told to go */
	struct srun_sink own[2];
	bool output_lost;
	bool debug; /* --slurmd-debug: what the nodes report of each task is printed */
	bool abort_told;
	bool stopped; /* this srun has cancelled the step for a signal */
	bool task_aborted; /* through PMI or PMIx */
	bool pmi_failed; /* this srun has ended the step for that */
	int abort_code;	   /* of the first such task */
	bool killed_all; /* the tasks are reported together, when all have ended */
	struct srun_pmi *pmi;
	struct ended *task;
	const struct ended *last_told; /* the failure that was reported last */
	Mu__TaskFailure *first_failure;
	bool knows_oom_victim; /* FIRST_FAILURE is it, whichever task exited first */
	uint32_t tasks, tasks_over;
	int64_t interrupt_msec, first_end_msec;
	int64_t give_up_msec; /* when nodes that have not ended their part are lost; 0: never */
	int64_t kill_msec;    /* when a request to end turns into SIGKILL; 0: never */
	int64_t term_msec;    /* when a SIGTERM that was held back is forwarded; 0: never */
	int64_t continued_msec; /* when SIGCONT last came; 0: never */
	struct mu_map failed_nodes; /* of the job; each is reported once */
	bool has_failed_node; /* one of the step's own */
	unsigned interrupts;
	int64_t wait_sec;
	int step_code, step_signal;
	uint32_t cause; /* as the first node told that had one */
	const char *detail;
};

/* ---- output ---- */

static void send_signal(struct io *io, int number);

/* As in a pipe on one host the tasks get SIGPIPE once nobody reads their output, and those that ignore it go
 * on. */
static void reader_gone(struct io *io, const struct srun_sink *to, int cause)
{
	if (to == &io->own[1] || cause == EBADF)
		return;
	if (cause != EPIPE) {
		if (!io->output_lost)
			cli_error(io->cli, "Cannot write task output: %s", strerror(cause));
		io->output_lost = true;
		return;
	}
	if (io->srun->joins)
		io->left = true;
	else if (!io->srun->is_dispensable)
		send_signal(io, SIGPIPE);
}

static void put_all(struct io *io, struct srun_sink *to, const uint8_t *data, size_t len)
{
	int fd = to->file;

	while (len && !to->broken) {
		ssize_t n = write(fd, data, len);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0 && errno == EAGAIN) {
			struct pollfd p = {fd, POLLOUT, 0};

			poll(&p, 1, -1);
			continue;
		}
		if (n < 0) {
			to->broken = errno != ENOSPC && errno != EDQUOT; /* Space may become free. */
			reader_gone(io, to, errno);
			return;
		}
		data += n;
		len -= (size_t)n;
	}
}

static void put_labelled(struct io *io, const struct srun *of, struct srun_sink *to, uint16_t channel,
			 const uint8_t *data, size_t len)
{
	char label[32];
	int width = of == io->srun ? io->label_width : snprintf(NULL, 0, "%u", of->last_task);
	int n = snprintf(label, sizeof label, "%*u: ", width, channel);

	while (len) {
		const uint8_t *newline = memchr(data, '\n', len);
		size_t part = newline ? (size_t)(newline - data) + 1 : len;

		/* Another task's line begins: the unfinished one ends here. */
		if (to->partial && to->partial != channel + 1)
			put_all(io, to, (const uint8_t *)"\n", 1);
		if (to->partial != channel + 1)
			put_all(io, to, (const uint8_t *)label, (size_t)n);
		put_all(io, to, data, part);
		to->partial = newline ? 0 : channel + 1;
		data += part;
		len -= part;
	}
}

/* Ends the last labelled line, if its task did not. */
static void finish_lines(struct io *io, struct srun_sink sinks[2])
{
	for (int k = 0; k < 2; k++) {
		if (sinks[k].partial)
			put_all(io, &sinks[k], (const uint8_t *)"\n", 1);
		sinks[k].partial = 0;
	}
}

static int take_output(struct io *io, struct srun_conn *c, int which, const struct stream_frame *f)
{
	struct srun_sink *asked = &c->of->sink[which], *to = asked->file ? asked : &io->own[which];
	uint32_t grant;

	if (stream_received(&c->out, (uint32_t)f->payload.len))
		return MU_EPROTO;
	if ((io->only[which] != ONLY_ALL && io->only[which] != f->channel) ||
	    (asked->one_task && asked->task != f->channel))
		;
	else if (io->label)
		put_labelled(io, c->of, to, f->channel, f->payload.data, f->payload.len);
	else
		put_all(io, to, f->payload.data, f->payload.len);
	grant = stream_consumed(&c->out, (uint32_t)f->payload.len);
	if (grant)
		stream_put_u32(&c->to_send, STREAM_CREDIT_GRANT, 0, grant);
	return 0;
}

/* ---- ends ---- */

static void tell_failures(struct io *io);
static void say_aborted(struct io *io);

/* --kill-on-bad-exit. The step ends by itself on the node of FAILED; the other nodes get the same grace. */
static void terminate_step(struct io *io, const struct srun_conn *failed)
{
	io->kill_all = false;
	tell_failures(io);
	if (!io->srun->joins && !io->cli->quiet)
		cli_say(io->cli, "Terminating StepId=%u.%u", io->srun->job.job, io->srun->granted->step);
	for (size_t i = 0; i < io->srun->conns; i++) {
		struct srun_conn *c = &io->srun->conn[i];

		if (c == failed || c->over || c->lost)
			continue;
		io->kill_msec = cli_mono_msec() + io->cli->conf.kill_wait_sec * (int64_t)SECOND_MSEC;
		if (io->abort_told) /* Each node ends its part, and a signal from here would hide the cause. */
			continue;
		stream_put_u32(&c->to_send, STREAM_SIGNAL, STREAM_ALL, SIGCONT);
		stream_put_u32(&c->to_send, STREAM_SIGNAL, STREAM_SIGNAL_TERMINATES, SIGTERM);
	}
}

static void take_task_end(struct io *io, struct srun_conn *c, const struct stream_frame *f)
{
	const Mu__TaskEnded *m = (Mu__TaskEnded *)mu_pb_unpack(&mu__task_ended__descriptor, f->payload.data,
							       f->payload.len, &io->cli->arena);

	if (!m || m->task >= io->tasks || io->task[m->task].known)
		return;
	io->task[m->task] =
	    (struct ended){true, m->exit_code, m->exit_signal, m->oom, false, m->node ? m->node : c->node};
	io->tasks_over++;
	mu_task_failure_note(&io->first_failure, m->task, io->task[m->task].node, m->exit_code, m->exit_signal, &io->cli->arena);
	if (io->debug)
		fprintf(stderr, "slurmstepd: debug: task %u ended on %s with exit code %d and signal %d\n", m->task, c->node,
			m->exit_code, m->exit_signal);
	if (!io->first_end_msec)
		io->first_end_msec = cli_mono_msec();
	if (io->kill_all && (m->exit_code || m->exit_signal))
		terminate_step(io, c);
}

/* A PMI exchange can never complete, so its tasks would wait for ever. */
static void fail_pmi(struct io *io, const struct mu_err *err)
{
	if (io->abort_told || io->task_aborted || !io->open) /* the step is being ended already */
		return;
	cli_error(io->cli, "%s", err->text);
	io->pmi_failed = true;
	send_signal(io, SIGKILL);
}

static void close_conn(struct io *io, struct srun_conn *c, bool lost)
{
	struct mu_err err = {0};

	if (c->over || c->lost)
		return;
	c->over = !lost;
	c->lost = lost;
	io->open--;
	if (srun_pmi_node_ended(io->pmi, (size_t)(c - io->srun->conn), &err))
		fail_pmi(io, &err);
}

static bool was_step_ended;

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/lsan_interface.h>

/* The end of a job also sends SIGCONT to its sruns, and LeakSanitizer hangs if that arrives during its check. */
__attribute__((visibility("default"))) int __lsan_is_turned_off(void)
{
	return was_step_ended;
}
#endif

/* The causes for which a node announces that it ends a step. */
static bool is_abort(uint32_t cause)
{
	return cause == END_CANCEL || cause == END_TIME_LIMIT || cause == END_PREEMPT || cause == END_REQUEUE ||
	       cause == END_DEADLINE || cause == END_NODE_FAIL;
}

static void take_step_end(struct io *io, struct srun_conn *c, const struct stream_frame *f)
{
	const Mu__StepEnded *m = (Mu__StepEnded *)mu_pb_unpack(&mu__step_ended__descriptor, f->payload.data,
							       f->payload.len, &io->cli->arena);

	if (m && m->has_abort_code && !io->task_aborted) {
		io->task_aborted = true;
		io->abort_code = (uint8_t)m->abort_code;
	}
	close_conn(io, c, false);
	if (!m)
		return;
	was_step_ended = was_step_ended || m->cause != END_NONE;
	/* The signal of a grace time aborts nothing, but sattach cannot tell it from the preemption itself. */
	if (is_abort(m->cause) && (m->cause != END_PREEMPT || io->srun->joins))
		say_aborted(io);
	if (m->has_span_usec && c->granted_msec)
		c->ended_msec = c->granted_msec + m->span_usec / 1000;
	c->has_succeeded = !m->exit_code && !m->exit_signal && m->cause == END_NONE && !m->start_failed;
	c->start_failed = m->start_failed;
	c->tasks_started = m->tasks_started;
	io->step_code = m->exit_code > io->step_code ? m->exit_code : io->step_code;
	io->step_signal = m->exit_signal > io->step_signal ? m->exit_signal : io->step_signal;
	if (io->cause == END_NONE)
		io->cause = m->cause;
	if (m->first_failure && !io->knows_oom_victim) {
		io->first_failure = m->first_failure;
		io->knows_oom_victim = true;
	}
	if (m->kill_step && io->open && !io->srun->joins)
		send_signal(io, SIGKILL);
	if ((m->cause == END_GIVEN_BACK && !io->srun->no_kill) || m->cause == END_NODE_FAIL)
		io->give_up_msec = cli_mono_msec() + (io->cli->conf.kill_wait_sec + 5) * (int64_t)SECOND_MSEC;
	io->srun->node_shut_down = io->srun->node_shut_down || m->node_shut_down;
	if (m->detail && *m->detail)
		io->detail = m->detail;
	if (m->usage)
		mu_usage_merge(io->srun->one_job ? &io->srun->usage : &c->of->usage, m->usage, c->node, &io->cli->arena);
}

static bool same_end(const struct ended *a, const struct ended *b)
{
	return b->known && !b->told && a->code == b->code && a->signal == b->signal && a->oom == b->oom &&
	       strcmp(a->node, b->node) == 0;
}

/* "task 0", "tasks 0-2,5" of those that ended like FIRST; marks them as told. */
static void name_tasks(struct io *io, uint32_t first, struct mu_buf *out)
{
	struct ended like = io->task[first];
	unsigned count = 0;
	struct mu_buf list MU_CLEANUP(mu_buf_free) = {0};

	for (uint32_t i = first; i < io->tasks; i++) {
		uint32_t last = i;

		if (!same_end(&like, &io->task[i]))
			continue;
		while (last + 1 < io->tasks && same_end(&like, &io->task[last + 1]))
			last++;
		mu_buf_printf(&list, "%s%u", count ? "," : "", i);
		if (last > i)
			mu_buf_printf(&list, "-%u", last);
		for (uint32_t k = i; k <= last; k++)
			io->task[k].told = true;
		count += last - i + 1;
		i = last;
	}
	mu_buf_printf(out, "%s %s", count > 1 ? "tasks" : "task", (char *)list.data);
}

/* SLURM_SRUN_REDUCE_TASK_EXIT_MSG leaves out a line that would have the result of the one before. */
static bool repeats_last_failure(struct io *io, const struct ended *e)
{
	const char *reduce = getenv("SLURM_SRUN_REDUCE_TASK_EXIT_MSG");
	const struct ended *last = io->last_told;

	io->last_told = e;
	if (!last || !reduce || !strtol(reduce, NULL, 10))
		return false;
	return e->code == last->code && e->signal == last->signal && e->oom == last->oom;
}

/* Failures since the last call, those alike on one line. */
static void tell_failures(struct io *io)
{
	for (uint32_t i = 0; i < io->tasks; i++) {
		const struct ended *e = &io->task[i];
		struct mu_buf names MU_CLEANUP(mu_buf_free) = {0};

		if (!e->known || e->told || (!e->code && !e->signal && !e->oom))
			continue;
		name_tasks(io, i, &names);
		if (repeats_last_failure(io, e))
			continue;
		if (e->oom)
			cli_error(io->cli, "%s: %s: Out Of Memory", e->node, (char *)names.data);
		else if (e->signal)
			cli_error(io->cli, "%s: %s: %s", e->node, (char *)names.data, strsignal(e->signal));
		else
			cli_error(io->cli, "%s: %s: Exited with exit code %d", e->node, (char *)names.data,
				  e->code);
	}
}

static bool ran_out_of_memory(const struct io *io)
{
	for (uint32_t i = 0; i < io->tasks; i++)
		if (io->task[i].oom)
			return true;
	return io->cause == END_OOM;
}

static int exit_code(struct io *io)
{
	int highest = 0, highest_signal = 0;
	bool killed = false, oom = ran_out_of_memory(io);

	for (uint32_t i = 0; i < io->tasks; i++) {
		const struct ended *e = &io->task[i];

		killed = killed || (!e->oom && (e->signal == SIGKILL || e->signal == SIGTERM));
		highest = e->code > highest ? e->code : highest;
		highest_signal = e->signal > highest_signal ? e->signal : highest_signal;
	}
	if (highest_signal) { /* It prevails over any exit code. */
		highest = 128 + highest_signal;
		io->srun->signal = highest_signal;
	}
	if (io->abort_code) { /* The other tasks were killed for it. */
		highest = io->abort_code;
		io->srun->signal = 0;
	}
	/* The status of a step that was stopped, or met a shutdown, can be worse than that of its tasks. */
	if ((io->stopped || !highest) && io->step_signal && io->cause != END_OOM && !io->task_aborted) {
		io->srun->signal = io->step_signal;
		io->step_code = 0;
		highest = 128 + io->step_signal;
	}
	if (killed && !io->abort_told && !io->task_aborted && !io->srun->joins)
		cli_say(io->cli, "Force Terminated StepId=%u.%u", io->srun->job.job, io->srun->granted->step);
	if (io->detail)
		cli_error(io->cli, "%s", io->detail);
	for (size_t i = 0; i < io->srun->conns; i++) {
		if (!io->srun->conn[i].lost || io->srun->conn[i].node_failed)
			continue;
		cli_error(io->cli,
			  "The connection to StepId=%u.%u was lost on %s; use sacct to see how the step ended",
			  io->srun->job.job, io->srun->granted->step, io->srun->conn[i].node);
		return highest ? highest : 1;
	}
	if (!highest && (io->tasks_over < io->tasks || io->cause == END_LAUNCH_FAILED || io->pmi_failed)) {
		io->srun->signal = io->step_signal;
		highest = io->step_signal ? 128 + io->step_signal : io->step_code ? io->step_code : 1;
	}
	if (io->cause == END_OOM)
		io->srun->signal = io->step_signal;
	bool launch_failed = io->cause == END_LAUNCH_FAILED && io->srun->signal; /* Not 128 + that signal. */
	if (launch_failed || io->has_failed_node || (oom && !io->srun->joins))
		return 1;
	return highest ? highest : io->output_lost || io->cause == END_OOM;
}

/* ---- signals ---- */

static void send_signal_on(struct io *io, uint16_t channel, int number)
{
	for (size_t i = 0; i < io->srun->conns; i++)
		if (!io->srun->conn[i].over && !io->srun->conn[i].lost)
			stream_put_u32(&io->srun->conn[i].to_send, STREAM_SIGNAL, channel, (uint32_t)number);
}

static void send_signal(struct io *io, int number)
{
	send_signal_on(io, STREAM_ALL, number);
}

enum task_status { TASK_RUNNING, TASK_FAILED, TASK_EXITED };

static enum task_status status_of(const struct ended *e)
{
	return !e->known ? TASK_RUNNING : e->code || e->signal || e->oom ? TASK_FAILED : TASK_EXITED;
}

static void tell_status(struct io *io, enum task_status status, const char *words)
{
	struct mu_buf list MU_CLEANUP(mu_buf_free) = {0};
	unsigned count = 0;

	for (uint32_t i = 0; i < io->tasks; i++) {
		uint32_t last = i;

		if (status_of(&io->task[i]) != status)
			continue;
		while (last + 1 < io->tasks && status_of(&io->task[last + 1]) == status)
			last++;
		mu_buf_printf(&list, "%s%u", count ? "," : "", i);
		if (last > i)
			mu_buf_printf(&list, "-%u", last);
		count += last - i + 1;
		i = last;
	}
	if (count)
		cli_say(io->cli, "StepId=%u.%u %s %s: %s", io->srun->job.job, io->srun->granted->step,
			count > 1 ? "tasks" : "task", (char *)list.data, words);
}

static void tell_running(struct io *io)
{
	tell_status(io, TASK_RUNNING, "running");
	tell_status(io, TASK_FAILED, "exited abnormally");
	tell_status(io, TASK_EXITED, "exited");
}

/* KillWait, and the time that the ends take to come here. */
static void say_aborted(struct io *io)
{
	if (!io->abort_told)
		cli_say(io->cli, "Job step aborted: Waiting up to %u seconds for job step to finish.",
			io->cli->conf.kill_wait_sec + 2);
	io->abort_told = true;
}

static void abort_step(struct io *io)
{
	say_aborted(io);
	io->killed_all = true;
	send_signal_on(io, STREAM_SIGNAL_CANCELS, SIGKILL);
}

static void send_interrupt(struct io *io)
{
	cli_say(io->cli, "sending Ctrl-C to StepId=%u.%u", io->srun->job.job, io->srun->granted->step);
	send_signal(io, SIGINT);
}

static void force_termination(struct io *io)
{
	cli_say(io->cli, "forcing job termination");
	abort_step(io);
}

/* Cancels the step. Its tasks get signal NUMBER, and are killed after KillWait. */
static void stop_step(struct io *io, int number)
{
	if (io->stopped)
		return;
	if (!io->abort_told)
		cli_say(io->cli, "forcing job termination");
	say_aborted(io);
	io->stopped = true;
	send_signal_on(io, STREAM_SIGNAL_STOPS, number);
	io->kill_msec = cli_mono_msec() + (io->cli->conf.kill_wait_sec + 1) * (int64_t)SECOND_MSEC;
}

/* The tasks have a second to say where they were. */
static void abort_for_interrupt(struct io *io)
{
	cli_say(io->cli, "sending Ctrl-C to StepId=%u.%u", io->srun->job.job, io->srun->granted->step);
	stop_step(io, SIGINT);
	io->kill_msec = cli_mono_msec() + (io->srun->was_interrupted ? 0 : SECOND_MSEC);
	io->srun->was_interrupted = true;
}

static void interrupted(struct io *io)
{
	int64_t now = cli_mono_msec();
	const struct cli_args *args = io->srun->args;
	bool is_repeated = io->interrupts && now - io->interrupt_msec <= SECOND_MSEC;
	bool aborts = cli_args_has(args, OPT_quit_on_interrupt) || (is_repeated && !cli_args_has(args, OPT_disable_status));

	if (aborts) {
		abort_for_interrupt(io);
		return;
	}
	if (cli_args_has(args, OPT_disable_status)) {
		if (io->interrupts < 2)
			send_interrupt(io);
		else
			force_termination(io);
		io->interrupts++;
	} else {
		cli_say(io->cli, "interrupt (one more within 1 sec to abort)");
		tell_running(io);
		io->interrupts = 1;
	}
	io->interrupt_msec = now;
}

/* ---- the terminal ---- */

static void send_size(struct io *io)
{
	struct winsize size = {0};

	if (!io->pty || io->srun->joins || ioctl(STDIN_FILENO, TIOCGWINSZ, &size))
		return;
	const uint8_t payload[4] = {(uint8_t)(size.ws_row >> 8), (uint8_t)size.ws_row,
				    (uint8_t)(size.ws_col >> 8), (uint8_t)size.ws_col};
	for (size_t i = 0; i < io->srun->conns; i++)
		if (!io->srun->conn[i].over && !io->srun->conn[i].lost)
			stream_put(&io->srun->conn[i].to_send, STREAM_WINSIZE, 0, payload, sizeof payload);
}

/* Every key is the task's: its own terminal makes signals of them. */
static void take_terminal(struct io *io)
{
	struct termios raw;

	if (!io->pty || tcgetattr(STDIN_FILENO, &io->before))
		return;
	raw = io->before;
	cfmakeraw(&raw);
	io->raw = tcsetattr(STDIN_FILENO, TCSANOW, &raw) == 0;
	send_size(io); /* it may have changed since the request */
}

static void give_terminal_back(struct io *io)
{
	if (io->raw)
		tcsetattr(STDIN_FILENO, TCSADRAIN, &io->before);
	io->raw = false;
}

/* The end of a batch job sends SIGCONT and SIGTERM to the script's sruns, and the nodes end the steps at about the same
 * time. Such a SIGTERM is forwarded only if no node does so: tasks that died of it first would hide the cause. */
static void take_sigterm(struct io *io)
{
	int64_t now = cli_mono_msec();

	if (io->continued_msec && now - io->continued_msec < JOB_END_MSEC)
		io->term_msec = now + JOB_END_MSEC;
	else
		stop_step(io, SIGTERM);
}

static void take_signals(struct io *io)
{
	struct signalfd_siginfo info;
	bool terminated = false;

	while (read(io->signals, &info, sizeof info) == sizeof info) {
		if (srun_signal_is_dropped(io->srun, &info))
			continue;
		if (info.ssi_signo == SIGCONT)
			io->continued_msec = cli_mono_msec();
		else if (io->srun->joins || io->srun->is_dispensable)
			io->left = io->left || info.ssi_signo != SIGWINCH;
		else if (info.ssi_signo == SIGWINCH)
			send_size(io);
		else if (info.ssi_signo == SIGINT && !io->raw)
			interrupted(io);
		else if (info.ssi_signo == SIGTERM) /* It is read before a SIGCONT that came earlier. */
			terminated = true;
		else if (info.ssi_signo == SIGHUP || info.ssi_signo == SIGQUIT || info.ssi_signo == SIGPIPE)
			stop_step(io, (int)info.ssi_signo);
		else
			send_signal(io, (int)info.ssi_signo);
	}
	if (terminated)
		take_sigterm(io);
}

/* ---- input ---- */

/* Every node gets all of it and hands it to the tasks that it is for. */
static void send_stdin(struct io *io, const uint8_t *data, size_t len)
{
	for (size_t i = 0; i < io->srun->conns; i++) {
		struct srun_conn *c = &io->srun->conn[i];

		if (c->over || c->lost)
			continue;
		stream_put(&c->to_send, STREAM_STDIN, io->stdin_channel, data, len);
		if (len)
			stream_sent(&c->in, (uint32_t)len);
	}
}

/* What every node can take. */
static uint32_t stdin_room(const struct io *io)
{
	uint32_t least = UINT32_MAX;

	for (size_t i = 0; i < io->srun->conns; i++) {
		const struct srun_conn *c = &io->srun->conn[i];
		uint32_t may = stream_may_send(&c->in);

		if (c->over || c->lost)
			continue;
		if (c->to_send.len - c->sent >= OUT_MAX)
			may = 0;
		least = may < least ? may : least;
	}
	return least == UINT32_MAX ? 0 : least;
}

/* What is typed is then the shell's, and to read it would stop us. */
static bool in_background(const struct io *io)
{
	pid_t front = io->stdin_open ? tcgetpgrp(io->srun->input) : -1;

	return front > 0 && front != getpgrp();
}

static void take_stdin(struct io *io)
{
	uint8_t chunk[READ_BYTES];
	uint32_t may = stdin_room(io);
	ssize_t n = read(io->srun->input, chunk, may < sizeof chunk ? may : sizeof chunk);

	if (n < 0 && (errno == EINTR || errno == EAGAIN))
		return;
	if (n <= 0) {
		if (!io->srun->joins)
			send_stdin(io, NULL, 0);
		io->stdin_open = false;
		return;
	}
	send_stdin(io, chunk, (size_t)n);
}

static void choose_stdin(struct io *io)
{
	const char *how = cli_args_value(io->srun->args, io->srun->joins ? OPT_attach_input : OPT_input);

	io->stdin_channel = STREAM_ALL;
	io->stdin_open = !how || io->srun->input || strcmp(how, "all") == 0;
	if (how && *how && strspn(how, "0123456789") == strlen(how)) {
		io->stdin_channel = (uint16_t)strtoul(how, NULL, 10);
		io->stdin_open = true;
	}
	/* A closed descriptor is an end of file, not an error. */
	if (io->stdin_open && fcntl(io->srun->input, F_GETFD) < 0) {
		io->stdin_open = false;
		if (!io->srun->joins)
			send_stdin(io, NULL, 0);
	}
}

static int filter(const struct io *io, int option)
{
	const char *how = cli_args_value(io->srun->args, option);

	if (!io->srun->joins || !how || strcmp(how, "all") == 0)
		return ONLY_ALL;
	return strcmp(how, "none") == 0 ? ONLY_NONE : (int)strtoul(how, NULL, 10);
}

/* ---- the connection ---- */

/* A node that still runs ends its part within KillWait. A dead one may never close its connection. */
static void take_node_failure(struct io *io, struct mu_view name)
{
	char *node = mu_arena_printf(&io->cli->arena, "%.*s", (int)name.len, (const char *)name.data);

	if (mu_map_get_str(&io->failed_nodes, node))
		return;
	mu_map_put_str(&io->failed_nodes, node, node);
	for (size_t i = 0; i < io->srun->conns; i++) {
		if (strcmp(io->srun->conn[i].node, node) != 0)
			continue;
		io->srun->conn[i].node_failed = true;
		io->has_failed_node = true;
		io->give_up_msec = cli_mono_msec() + (io->cli->conf.kill_wait_sec + 5) * (int64_t)SECOND_MSEC;
		cli_error(io->cli, "Node failure on %s", node);
	}
}

static void take_notice(struct io *io, const struct stream_frame *f)
{
	if (f->channel == STREAM_NOTICE_ENDING)
		say_aborted(io);
	else if (f->channel == STREAM_NOTICE_NODE_FAILED)
		take_node_failure(io, f->payload);
}

static void put_line(struct io *io, struct srun_sink *to, struct mu_view text)
{
	/* A raw terminal does not return to the first column by itself. */
	const char *ending = io->raw && to == &io->own[1] && isatty(STDERR_FILENO) ? "\r\n" : "\n";
	MU_CLEANUP(mu_buf_free) struct mu_buf lines = {0};

	for (size_t i = 0; i < text.len; i++) {
		if (text.data[i] != '\n')
			mu_buf_add(&lines, &text.data[i], 1);
		else if (i + 1 < text.len)
			mu_buf_str(&lines, ending);
	}
	mu_buf_str(&lines, ending);
	put_all(io, to, lines.data, lines.len);
}

/* A message of the step daemon counts as error output of the node's first task. */
static void take_text(struct io *io, struct srun_conn *c, const struct stream_frame *f)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf line = {0};

	if (io->label)
		mu_buf_printf(&line, "%*u: ", io->label_width, f->channel);
	mu_buf_add(&line, f->payload.data, f->payload.len);
	put_line(io, &io->own[1], (struct mu_view){line.data, line.len});
	if (c->of->sink[1].file)
		put_line(io, &c->of->sink[1], (struct mu_view){line.data, line.len});
}

static int take_frame(struct io *io, struct srun_conn *c, const struct stream_frame *f)
{
	struct mu_err err = {0};
	uint32_t bytes;

	switch (f->kind) {
	case STREAM_STDOUT:
		return take_output(io, c, 0, f);
	case STREAM_STDERR:
		return take_output(io, c, 1, f);
	case STREAM_CREDIT_GRANT:
		return stream_get_u32(f, &bytes) ? MU_EPROTO : stream_granted(&c->in, bytes);
	case STREAM_TASK_ENDED:
		take_task_end(io, c, f);
		return 0;
	case STREAM_STEP_ENDED:
		take_step_end(io, c, f);
		return 0;
	case STREAM_TEXT:
		take_text(io, c, f);
		return 0;
	case STREAM_STARTED:
		if (io->debug && stream_get_u32(f, &bytes) == 0)
			fprintf(stderr, "slurmstepd: debug: task %u (%u) started on %s\n", f->channel, bytes, c->node);
		__attribute__((fallthrough));
	case STREAM_PMI:
		if (srun_pmi_take(io->pmi, (size_t)(c - io->srun->conn), f, &err))
			fail_pmi(io, &err);
		return 0;
	case STREAM_NOTICE:
		take_notice(io, f);
		return 0;
	default:
		return 0; /* what later versions may add */
	}
}

/* A node that is lost takes the step with it, unless that has --no-kill. */
static void lose(struct io *io, struct srun_conn *c)
{
	close_conn(io, c, true);
	if (io->open && !io->srun->joins && !io->srun->no_kill)
		send_signal(io, SIGKILL);
}

static void take_frames(struct io *io, struct srun_conn *c)
{
	struct stream_frame f;
	int rc;

	while (!c->over && (rc = stream_next(&c->reader, &f)) != 0) {
		if (rc < 0 || take_frame(io, c, &f)) {
			cli_error(io->cli, "%s on the step's connection to %s",
				  rc == MU_EAUTH ? "Data was altered in transit" : "Malformed message", c->node);
			shutdown(c->fd, SHUT_RDWR);
			lose(io, c);
			return;
		}
	}
	if (!io->killed_all)
		tell_failures(io);
}

static void receive(struct io *io, struct srun_conn *c)
{
	uint8_t chunk[READ_BYTES];
	ssize_t n = recv(c->fd, chunk, sizeof chunk, MSG_DONTWAIT);

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n <= 0) {
		if (!io->srun->joins)
			cli_error(io->cli, "Lost the connection to node %s", c->node);
		lose(io, c);
		return;
	}
	stream_feed(&c->reader, chunk, (size_t)n);
	take_frames(io, c);
}

static void transmit(struct srun_conn *c)
{
	/* If this fails, what the step still had to say is read first. */
	(void)stream_flush(c->fd, &c->reader, &c->to_send, &c->sent);
}

/* --wait: the others get this long after the first task has ended. */
static int time_left(struct io *io)
{
	int64_t left;

	if (!io->wait_sec || !io->first_end_msec)
		return -1;
	left = io->first_end_msec + io->wait_sec * 1000 - cli_mono_msec();
	if (left > 0)
		return (int)left;
	cli_say(io->cli, "First task exited %llds ago", (long long)io->wait_sec);
	tell_running(io);
	cli_say(io->cli, "Terminating StepId=%u.%u", io->srun->job.job, io->srun->granted->step);
	abort_step(io);
	io->wait_sec = 0;
	return -1;
}

/* The job has lost or released a node of this step. If that one has failed, its part will never be told. */
static void give_up(struct io *io)
{
	if (!io->give_up_msec || cli_mono_msec() < io->give_up_msec)
		return;
	for (size_t i = 0; i < io->srun->conns; i++)
		if (!io->srun->no_kill || io->stopped || io->srun->conn[i].node_failed || io->cause == END_NODE_FAIL)
			close_conn(io, &io->srun->conn[i], true);
	io->give_up_msec = 0;
}

static void serve(struct io *io, struct srun_conn *c, short events)
{
	if (c->over || c->lost)
		return;
	if (c->to_send.len > c->sent)
		transmit(c);
	if (events & (POLLIN | POLLHUP | POLLERR))
		receive(io, c);
}

static void loop(struct io *io)
{
	struct srun *s = io->srun;
	struct pollfd *p = mu_arena_alloc(&io->cli->arena, (s->conns + 2) * sizeof *p);

	for (size_t i = 0; i < s->conns; i++)
		take_frames(io, &s->conn[i]); /* what came with the grant */
	while (io->open && !io->left) {
		int timeout = time_left(io);
		bool away = in_background(io);

		if (io->kill_msec && cli_mono_msec() >= io->kill_msec) {
			io->kill_msec = 0;
			if (io->stopped) /* A dead node must not keep srun. */
				io->give_up_msec = cli_mono_msec() + KILLED_MSEC;
			send_signal(io, SIGKILL);
		}
		if (io->term_msec && cli_mono_msec() >= io->term_msec) {
			io->term_msec = 0;
			stop_step(io, SIGTERM);
		}
		/* No signal says when these are over. */
		bool has_timer = away || io->give_up_msec || io->kill_msec || io->term_msec;

		if (has_timer && (timeout < 0 || timeout > SECOND_MSEC / 4))
			timeout = SECOND_MSEC / 4;

		for (size_t i = 0; i < s->conns; i++) {
			struct srun_conn *c = &s->conn[i];

			srun_pmi_next(io->pmi, i, &c->to_send);
			bool more = c->to_send.len > c->sent;

			p[i] = (struct pollfd){c->over || c->lost ? -1 : c->fd,
					       (short)(POLLIN | (more ? POLLOUT : 0)), 0};
		}
		p[s->conns] = (struct pollfd){io->signals, POLLIN, 0};
		p[s->conns + 1] =
		    (struct pollfd){io->stdin_open && stdin_room(io) && !away ? s->input : -1, POLLIN, 0};
		if (poll(p, s->conns + 2, timeout) < 0 && errno != EINTR)
			break;
		if (p[s->conns].revents)
			take_signals(io);
		if (p[s->conns + 1].revents && !in_background(io))
			take_stdin(io);
		for (size_t i = 0; i < s->conns; i++)
			serve(io, &s->conn[i], p[i].revents);
		give_up(io);
	}
	tell_failures(io);
}

static void tell_managers(const struct io *io, int code)
{
	Mu__StepEnded m = MU__STEP_ENDED__INIT;

	m.has_exit_code = m.has_exit_signal = m.has_cause = 1;
	m.cause = io->cause;
	m.detail = (char *)io->detail;
	m.exit_code = io->cause == END_OOM ? 0 : io->step_signal ? io->step_code : code;
	m.exit_signal = io->step_signal;
	m.first_failure = io->first_failure;
	srun_result_send(io->srun, m, io->signals);
}

int srun_stream(struct srun *s)
{
	struct io io = {
	    .srun = s,
	    .cli = s->cli,
	    .own = {{.file = STDOUT_FILENO}, {.file = STDERR_FILENO}},
	};
	const char *wait = cli_args_value(s->args, OPT_wait_step);
	uint32_t most;
	int rc;

	io.only[0] = filter(&io, OPT_attach_output);
	io.only[1] = filter(&io, OPT_attach_error);
	for (size_t i = 0; i < s->granted->n_tasks; i++)
		io.tasks += s->granted->tasks[i];
	if (io.tasks > TASKS_MAX)
		io.tasks = TASKS_MAX;
	io.task = mu_arena_alloc(&s->cli->arena, (io.tasks + 1) * sizeof *io.task);
	io.pty = cli_args_has(s->args, OPT_pty);
	io.label = cli_args_has(s->args, OPT_label) && !io.pty;
	io.label_width = 1;
	for (most = io.tasks ? io.tasks - 1 : 0; most >= 10; most /= 10)
		io.label_width++;
	io.wait_sec = wait ? (int64_t)strtoul(wait, NULL, 10) : s->granted->wait_sec;
	io.open = s->conns;
	io.debug = cli_wants_node_debug(s->cli, s->args);
	io.kill_all = s->granted->kill_on_bad_exit;
	const char **names = mu_arena_alloc(&s->cli->arena, (s->conns + 1) * sizeof *names);

	for (size_t i = 0; i < s->conns; i++) {
		names[i] = s->conn[i].node;
		stream_credit_init(&s->conn[i].in, STREAM_CREDIT);
		stream_credit_init(&s->conn[i].out, STREAM_CREDIT);
	}
	io.pmi = srun_pmi_new(names, s->conns);
	io.signals = srun_signals_open(s);
	choose_stdin(&io);
	take_terminal(&io);
	loop(&io);
	finish_lines(&io, io.own);
	finish_lines(&io, s->sink);
	srun_pmi_free(io.pmi);
	mu_map_clear(&io.failed_nodes);
	give_terminal_back(&io);
	srun_report_failed_start(s);
	rc = io.left ? 1 : exit_code(&io);
	if (!io.left)
		tell_managers(&io, rc > 255 ? 255 : rc);
	if (io.signals >= 0)
		close(io.signals);
	return rc > 255 ? 255 : rc;
}
