/* exec/spank/worker.c: see worker.h. */
#include "exec/spank/worker.h"

#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "exec/spank/job_items.h"
#include "exec/stepd/shepherd_user.h"
#include "log/os/clock.h"
#include "log/os/diag.h"
#include "proto/base/printable.h"

static struct worker_call *current;
static pid_t supervisor; /* 0 in a task's process and in a plugin's child */
/* False during a call, and in a plugin's threads. A child cannot ask CURRENT, which its parent goes on changing. */
static _Thread_local bool in_own_code;
static pid_t worker_pid;
static uint32_t exit_timeout_sec;
static int64_t *_Atomic sigterm_usec;

void *worker_shared_memory(size_t size)
{
	void *memory =
	    mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

	if (memory == MAP_FAILED)
		abort();
	return memory;
}

void worker_follow_supervisor(void)
{
	if (!supervisor)
		return;
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (getppid() != supervisor)
		_exit(1);
}

void worker_redirect(struct worker_call *call)
{
	current = call;
	supervisor = 0;
}

static sigset_t child_signal(void)
{
	sigset_t set;

	sigemptyset(&set);
	sigaddset(&set, SIGCHLD);
	return set;
}

static void pass_to_main_thread(int number)
{
	if (getpid() == worker_pid && gettid() != worker_pid)
		tgkill(worker_pid, worker_pid, number);
}

/* The step daemon reads SIGCHLD from a descriptor, so it blocks it. Plugins must not inherit that: the wait command of
 * a shell that they start would hang. */
static void lend_child_signal(bool lent)
{
	static struct sigaction of_plugins;
	sigset_t set = child_signal();

	if (getpid() != worker_pid)
		return;
	sigprocmask(lent ? SIG_UNBLOCK : SIG_BLOCK, &set, NULL);
	if (lent) {
		sigaction(SIGCHLD, &of_plugins, NULL);
		return;
	}
	sigaction(SIGCHLD, &(struct sigaction){.sa_handler = pass_to_main_thread, .sa_flags = SA_RESTART},
		  &of_plugins);
	(void)raise(SIGCHLD); /* A task may have ended during the call. */
}

void worker_enter(const char *file, enum plugin_hook hook)
{
	worker_follow_supervisor();
	(void)snprintf(current->file, sizeof current->file, "%s", file);
	in_own_code = false;
	current->hook = hook;
	lend_child_signal(true);
	current->since_usec = clock_boot_usec();
}

void worker_leave(void)
{
	in_own_code = true;
	lend_child_signal(false);
	current->since_usec = 0;
}

void worker_log(enum plugin_log_level level, const char *text)
{
	enum diag_level shown =
	    level == PLUGIN_LOG_USER ? DIAG_INFO : DIAG_ERROR + (level - PLUGIN_LOG_ERROR);
	char line[2048];

	(void)snprintf(line, sizeof line, "%s", text);
	mu_mask_string(line); /* It may quote a user's option. */
	if (plugins.job.id)
		diag(shown, "job %u: %s", plugins.job.id, line);
	else
		diag(shown, "%s", line);
}

static void reset_child(void)
{
	if (!in_own_code)
		supervisor = 0;
}

void worker_record_sigterm(int64_t *usec)
{
	sigterm_usec = usec;
}

static void on_signal(int number)
{
	int64_t *usec = sigterm_usec;

	if (getpid() != worker_pid && !in_own_code) { /* a plugin's child */
		sigaction(number, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
		(void)raise(number);
	} else if (number == SIGTERM && usec) {
		*usec = clock_boot_usec();
	}
}

/* The programs that a plugin starts would inherit blocked and ignored signals, but exec resets a handler. */
static void catch_signals(void)
{
	struct sigaction caught = {.sa_handler = on_signal, .sa_flags = SA_RESTART}, old;
	sigset_t blocked, kept = child_signal();

	sigprocmask(SIG_BLOCK, NULL, &blocked);
	for (int n = 1; n < NSIG; n++)
		if (n != SIGCHLD && sigaction(n, NULL, &old) == 0 &&
		    (old.sa_handler == SIG_IGN || sigismember(&blocked, n)))
			sigaction(n, &caught, NULL);
	sigprocmask(SIG_SETMASK, &kept, NULL);
}

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/lsan_interface.h>

/* Plugins need not free their memory. */
__attribute__((visibility("default"))) int __lsan_is_turned_off(void)
{
	return 1;
}
#endif

void worker_exit(int code)
{
	if (getpid() != worker_pid)
		_exit(code);
	in_own_code = false;
	plugins.log = worker_log;
	shep_plain_signals();
	alarm(exit_timeout_sec);
	exit(code);
}

int worker_fork(const Mu__StepOrder *order, spank_context_t context, struct worker *ret, struct mu_err *err)
{
	sigset_t set = child_signal();
	pid_t parent = getpid();

	(void)diag_open("muster-spank", order->spank->log_file, order->spank->log_level, 0);
	sigprocmask(SIG_BLOCK, &set, NULL);
	*ret = (struct worker){.timeout_sec = order->spank->timeout_sec,
			       .call = worker_shared_memory(sizeof *ret->call),
			       .report = worker_shared_memory(sizeof *ret->report)};
	ret->pid = fork();
	if (ret->pid < 0)
		return mu_fail(err, MU_EIO, "spank: cannot start a process: %s", strerror(errno));
	setpgid(ret->pid, ret->pid);
	if (ret->pid)
		return 0;
	supervisor = parent;
	current = ret->call;
	worker_follow_supervisor();
	in_own_code = true;
	worker_pid = getpid();
	exit_timeout_sec = ret->timeout_sec;
	catch_signals();
	pthread_atfork(NULL, NULL, reset_child);
	setenv("SLURMD_NODENAME", order->node, 1);
	plugins.context = context;
	plugins.log = worker_log;
	plugins.on_enter = worker_enter;
	plugins.on_leave = worker_leave;
	job_items_set(order);
	return 0;
}

int worker_load(const Mu__StepOrder *order, struct mu_err *err)
{
	const Mu__SpankOrder *spank = order->spank;

	return plugins_load((struct plugstack){.path = spank->stack,
					       .plugin_dir = spank->plugin_dir,
					       .admin = spank->slurm_user},
			    err);
}

void worker_report(struct worker *w, enum mu_failure failure, const char *text)
{
	w->report->failure = failure;
	(void)snprintf(w->report->text, sizeof w->report->text, "%s", text);
	w->report->complete = true;
	if (supervisor)
		kill(supervisor, SIGCHLD);
}

bool worker_call_overdue(const struct worker_call *call, uint32_t timeout_sec)
{
	int64_t since_usec = call->since_usec;

	return since_usec && clock_boot_usec() - since_usec >= timeout_sec * INT64_C(1000000);
}

static const char *describe(const struct worker_call *call, const char *what)
{
	return mu_arena_printf(&plugins.arena, "spank: plugin %.*s %s %s %s", (int)sizeof call->file,
			       call->file, what, call->since_usec ? "in" : "after",
			       plugins_hook_name(call->hook));
}

const char *worker_call_describe(const struct worker_call *call, uint32_t timeout_sec, int status)
{
	if (worker_call_overdue(call, timeout_sec))
		return describe(
		    call, mu_arena_printf(&plugins.arena, "exceeded MusterSpankTimeout=%u", timeout_sec));
	if (WIFSIGNALED(status))
		return describe(call,
				mu_arena_printf(&plugins.arena, "crashed with signal %d", WTERMSIG(status)));
	return describe(call, mu_arena_printf(&plugins.arena, "exited with code %d", WEXITSTATUS(status)));
}

void worker_poll(struct worker *w, bool give_up)
{
	sigset_t set = child_signal();
	int status = 0;

	if (!give_up)
		sigtimedwait(&set, NULL, &(struct timespec){.tv_sec = 1});
	w->ended = give_up || waitpid(w->pid, &status, WNOHANG) == w->pid ||
		   worker_call_overdue(w->call, w->timeout_sec);
	if (!w->ended || (w->report->complete && !w->call->since_usec))
		return;
	/* With what the plugin has started. It is not waited for, because it may hang in the kernel. */
	kill(-w->pid, SIGKILL);
	if (!w->call->since_usec && WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL)
		worker_report(w, MU_FAILURE_STEP_DAEMON_KILLED, "muster-spank was killed");
	else if (give_up)
		worker_report(w, MU_FAILURE_PLUGIN, describe(w->call, "was interrupted"));
	else /* Nothing of the job has reached a constructor. */
		worker_report(w, w->call->hook == PLUGIN_LOAD ? MU_FAILURE_PLUGIN_LOAD : MU_FAILURE_PLUGIN,
			      worker_call_describe(w->call, w->timeout_sec, status));
}
