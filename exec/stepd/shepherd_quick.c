/* exec/stepd/shepherd_quick.c: see shepherd_quick.h. */
#include "exec/stepd/shepherd_quick.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "exec/cgroup/affinity.h"
#include "exec/stepd/shepherd_hooks.h"
#include "exec/stepd/shepherd_user.h"

enum { STACK_BYTES = 64 << 10, CACHED_ONLY = 0x20 /* RESOLVE_CACHED, which older headers lack */ };

/* All that passes between the two processes. clone(2) is declared as a function that uses no static variable of this file. */
struct start {
	const struct shep_quick *request;
	uint64_t changed_signals; /* bit N - 1: signal N does not have its default action */
	bool has_failed;
};

/* Only cgroup v1 lets a process join cgroups cheaply by itself. With v2, libc has no way to call clone3(2) with a new stack. */
bool shep_quick_is_possible(const struct shep_step *s)
{
	const Mu__StepOrder *o = s->order;
	bool runs_other_code =
	    shep_hooks || s->pam_limits || o->container || o->login_sec || o->n_task_prolog;
	bool is_bound = o->n_task_cpus || o->bind_verbose || o->has_mem_mode || o->n_task_gpus;

	return o->in_burst && s->door.kind == EXE_CGROUP_V1 && !runs_other_code && !is_bound;
}

static uint64_t find_changed_signals(void)
{
	uint64_t changed_signals = 0;
	struct sigaction action;

	for (int number = 1; number < NSIG; number++)
		if (sigaction(number, NULL, &action) == 0 && action.sa_handler != SIG_DFL)
			changed_signals |= UINT64_C(1) << (number - 1);
	return changed_signals;
}

static void reset_signals(uint64_t changed_signals)
{
	struct sigaction normal = {.sa_handler = SIG_DFL};
	sigset_t none;

	for (int number = 1; number < NSIG; number++)
		if (changed_signals & UINT64_C(1) << (number - 1))
			sigaction(number, &normal, NULL);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
}

static void put_pid(char *text)
{
	unsigned pid = (unsigned)getpid();
	size_t len = 0;

	for (unsigned rest = pid; rest; rest /= 10)
		len++;
	for (text[len] = 0; len; pid /= 10)
		text[--len] = (char)('0' + pid % 10);
}

/* The directory PATH, or -1 unless the kernel's caches have it. The daemon must not wait for a file server that hangs. */
static int open_cached(const char *path)
{
#ifdef SYS_openat2
	struct {
		uint64_t flags, mode, resolve;
	} how = {O_PATH | O_DIRECTORY | O_CLOEXEC, 0, CACHED_ONLY};

	return (int)syscall(SYS_openat2, AT_FDCWD, path, &how, sizeof how);
#else
	return -1;
#endif
}

static bool is_cached(const char *path)
{
	int fd = open_cached(path);

	return fd >= 0 && close(fd) == 0;
}

static bool prepare(const struct shep_quick *q)
{
	const Mu__StepOrder *o = q->step->order;

	for (int c = 0; c < EXE_CONTROLLERS; c++)
		if (q->step->door.fd[c] >= 0 && write(q->step->door.fd[c], "0", 1) < 0)
			return false;
	put_pid(q->pid_text);
	setsid();
	for (int fd = 0; fd < 3; fd++)
		if (dup2(q->files[fd], fd) < 0)
			return false;
	q->set_limits(q->plan);
	if (shep_become_for_good(o, q->plan) >= 0)
		return false;
	umask(o->has_umask ? o->umask : 022);
	if (q->plan->work_dir[0] && fchdir(open_cached(q->plan->work_dir)))
		return false;
	if (o->has_nice)
		setpriority(PRIO_PROCESS, 0, o->nice);
	exe_affinity_reset();
	return !q->tmpdir || is_cached(q->tmpdir);
}

static int run_child(void *arg)
{
	struct start *start = arg;
	const struct shep_quick *q = start->request;

	reset_signals(start->changed_signals);
	if (prepare(q))
		execve(q->plan->argv[0], q->plan->argv, q->env);
	start->has_failed = true;
	return 1;
}

pid_t shep_quick_start(const struct shep_quick *q)
{
	static _Alignas(16) char stack[STACK_BYTES];
	static uint64_t changed_signals; /* The daemon sets its actions once, before its first step. */

	if (!is_cached("/")) /* before Linux 5.12 */
		return -1;
	if (!changed_signals)
		changed_signals = find_changed_signals();
	struct start start = {.request = q, .changed_signals = changed_signals};
	pid_t pid = clone(run_child, stack + sizeof stack, CLONE_VM | CLONE_VFORK | SIGCHLD, &start);

	if (!start.has_failed)
		return pid;
	(void)TEMP_FAILURE_RETRY(waitpid(pid, NULL, 0));
	return -1;
}
