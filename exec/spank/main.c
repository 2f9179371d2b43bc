/* exec/spank/main.c: muster-spank, the only program on a node that loads SPANK plugins. It is a step daemon (step.h),
 * or runs the other contexts for the agent (exec/common/plugin_report.h). */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "exec/cgroup/cgroup_scope.h"
#include "exec/spank/step.h"
#include "exec/spank/worker.h"
#include "exec/stepd/shepherd.h"
#include "log/os/clock.h"
#include "log/os/diag.h"
#include "log/os/files.h"
#include "proto/schema/pb.h"

enum { ORDER_BYTES_MAX = 16 << 20, SPOOL_CHECK_MSEC = 10000, READY_POLL_MSEC = 10, REPORT_DELAY_SEC = 2 };

static const Mu__StepOrder *order;

static void send_report(const struct exe_plugin_report *report)
{
	(void)files_write_fd(EXE_FD_REPORT, report, sizeof *report);
	close(EXE_FD_REPORT);
}

/* Runs BODY in a worker with the plugins loaded. Returns once there is a report. */
static struct worker start(spank_context_t context, void (*body)(struct worker *w))
{
	struct mu_err err = {0};
	struct worker w;

	if (worker_fork(order, context, &w, &err)) {
		worker_report(&w, MU_FAILURE_SYSTEM, err.text);
		w.ended = true;
	} else if (w.pid == 0) {
		close(EXE_FD_REPORT);
		if (worker_load(order, &err))
			worker_report(&w, MU_FAILURE_PLUGIN_LOAD, err.text);
		else
			body(&w);
		worker_exit(0);
	}
	while (!w.report->complete)
		worker_poll(&w, false);
	return w;
}

/* For a worker that goes on after its report. */
static void report_and_wait(struct worker w)
{
	send_report(w.report);
	while (!w.ended)
		worker_poll(&w, false);
	if (w.report->failure)
		diag_error("%s", w.report->text);
}

static bool call_and_report(struct worker *w, enum plugin_hook hook, enum mu_failure failure)
{
	struct mu_err err = {0};
	int rc = plugins_call(hook, &err);

	worker_report(w, rc ? failure : MU_FAILURE_NONE, err.text);
	return rc == 0;
}

/* ---- the extern step ----
 * It has no step daemon, so its remote context is a worker that lives from the job's prolog to its epilog, also
 * across a restart of the agent. A byte in a FIFO ends it. */

static int extern_fifo = -1;

static const char *fifo_path(void)
{
	return mu_arena_printf(&plugins.arena, "%s/spank_extern", order->spank->job_dir);
}

static void run_extern(struct worker *w)
{
	struct mu_err err = {0};
	struct stat st;

	if (plugins_call(PLUGIN_INIT, &err) || plugins_call(PLUGIN_INIT_POST_OPT, &err)) {
		worker_report(w, MU_FAILURE_PLUGIN, err.text);
		return;
	}
	plugins.task = plugins.job.task;
	plugins.task->pid = getpid();
	call_and_report(w, PLUGIN_TASK_POST_FORK, MU_FAILURE_PLUGIN);
	plugins.task = NULL;
	while (poll(&(struct pollfd){extern_fifo, POLLIN, 0}, 1, SPOOL_CHECK_MSEC) <= 0 &&
	       fstat(extern_fifo, &st) == 0 && st.st_nlink)
		;
	call_and_report(w, PLUGIN_EXIT, MU_FAILURE_PLUGIN);
}

/* The supervisor removes the FIFO at its end. A plugin's children may keep it open for longer. */
static void stop_extern(void)
{
	const char *path = fifo_path();
	int fd = open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC);

	if (fd >= 0 && write(fd, "", 1) == 1)
		while (poll(&(struct pollfd){fd, 0, 0}, 1, 100) <= 0 && access(path, F_OK) == 0)
			;
	if (fd >= 0)
		close(fd);
	unlink(path);
}

static void start_extern(struct worker *prolog)
{
	stop_extern(); /* The unfinished prolog of release 0.5.0 or earlier is repeated. */
	if (mkfifo(fifo_path(), 0600) == 0)
		extern_fifo = open(fifo_path(), O_RDWR | O_CLOEXEC);
	pid_t pid = extern_fifo < 0 ? -1 : fork();

	if (pid < 0) {
		worker_report(prolog, MU_FAILURE_SYSTEM,
			      mu_arena_printf(&plugins.arena, "spank: cannot start the extern step: %s",
					      strerror(errno)));
		send_report(prolog->report);
	} else if (pid == 0) {
		setsid();
		if (order->daemon_cgroup)
			(void)exe_scope_join(order->daemon_cgroup, NULL);
		report_and_wait(start(S_CTX_REMOTE, run_extern));
		unlink(fifo_path());
	}
}

/* ---- the contexts job_script and slurmd ---- */

static void run_prolog(struct worker *w)
{
	call_and_report(w, PLUGIN_JOB_PROLOG, MU_FAILURE_PROLOG);
}

static void run_epilog(struct worker *w)
{
	call_and_report(w, PLUGIN_JOB_EPILOG, MU_FAILURE_PROLOG);
}

static void run_daemon(struct worker *w)
{
	char byte;

	if (call_and_report(w, PLUGIN_INIT, MU_FAILURE_PLUGIN_LOAD) &&
	    TEMP_FAILURE_RETRY(read(EXE_FD_AGENT, &byte, 1)) == 1)
		call_and_report(w, PLUGIN_SLURMD_EXIT, MU_FAILURE_PLUGIN);
}

static void list_plugins(struct mu_buf *out)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct plugstack stack = {.arena = &arena, .path = order->spank->stack};
	struct mu_err err = {0};

	mu_buf_reset(out);
	mu_buf_printf(out, "%d", plugstack_read(&stack, &err));
	for (const struct plugstack_entry *entry = stack.first; entry; entry = entry->next)
		mu_buf_printf(out, " %s", entry->file);
}

/* Returns true if the context must start again. The agent does not learn that a plugin was added to plugstack.conf,
 * but jobs need what its init prepares. */
static bool supervise_daemon(void)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf loaded = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf listed = {0};

	(void)!pwrite(EXE_FD_REPORT, &(struct exe_plugin_report){0}, sizeof(struct exe_plugin_report), 0);
	list_plugins(&loaded);
	struct worker w = start(S_CTX_SLURMD, run_daemon);

	(void)!pwrite(EXE_FD_REPORT, w.report, sizeof *w.report, 0);
	for (; !w.ended; worker_poll(&w, false)) {
		list_plugins(&listed);
		if (strcmp((char *)listed.data, (char *)loaded.data) != 0) {
			kill(w.pid, SIGKILL);
			waitpid(w.pid, NULL, 0);
			return true;
		}
	}
	if (w.report->failure)
		diag_error("%s", w.report->text);
	return false;
}

static struct worker run_job_script(void (*body)(struct worker *w))
{
	struct worker w = start(S_CTX_JOB_SCRIPT, body);

	while (!w.ended)
		worker_poll(&w, false);
	return w;
}

static bool read_slurmd_report(struct exe_plugin_report *report)
{
	return pread(EXE_FD_AGENT, report, sizeof *report, 0) == sizeof *report;
}

/* Plugins prepare the node in the slurmd context. If that has not succeeded, this reports why and returns false. */
static bool await_slurmd(void)
{
	int64_t deadline_usec =
	    clock_mono_usec() + (order->spank->timeout_sec + REPORT_DELAY_SEC) * INT64_C(1000000);
	struct exe_plugin_report slurmd = {0}, report = {.failure = MU_FAILURE_PLUGIN_LOAD, .complete = true};

	while (read_slurmd_report(&slurmd) && !slurmd.complete && clock_mono_usec() < deadline_usec)
		clock_sleep_msec(READY_POLL_MSEC);
	close(EXE_FD_AGENT);
	if (slurmd.complete && !slurmd.failure)
		return true;
	(void)snprintf(report.text, sizeof report.text, "slurmd context: %.300s",
		       slurmd.complete ? slurmd.text : "muster-spank has not started");
	send_report(&report);
	return false;
}

static int serve_agent(const char *mode)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};
	sigset_t blocked;

	if (fcntl(EXE_FD_REPORT, F_GETFD) >= 0 && files_read_fd(STDIN_FILENO, ORDER_BYTES_MAX, &packed) == 0)
		order = (Mu__StepOrder *)mu_pb_unpack(&mu__step_order__descriptor, packed.data, packed.len,
						      &plugins.arena);
	if (!order || !order->spank) {
		dprintf(STDERR_FILENO, "muster-spank is started by muster-agent\n");
		return 1;
	}
	sigemptyset(&blocked);
	sigaddset(&blocked, SIGPIPE);
	sigaddset(&blocked,
		  SIGTERM); /* A service manager sends it before the agent has asked for slurmd_exit. */
	sigprocmask(SIG_BLOCK, &blocked, NULL);
	if (strcmp(mode, "--daemon") == 0) {
		fcntl(EXE_FD_AGENT, F_SETFD, FD_CLOEXEC);
		while (supervise_daemon())
			;
	} else if (strcmp(mode, "--epilog") == 0) {
		close(EXE_FD_AGENT);
		stop_extern();
		send_report(run_job_script(run_epilog).report);
	} else if (await_slurmd()) {
		struct worker w = run_job_script(run_prolog);

		if (order->spank->extern_step && !w.report->failure)
			start_extern(&w);
		else
			send_report(w.report);
	}
	return 0;
}

int main(int argc, char **argv)
{
	shep_hooks = &step_plugin_hooks;
	worker_exit(argc == 2 ? serve_agent(argv[1]) : shep_main(argc, argv));
}
