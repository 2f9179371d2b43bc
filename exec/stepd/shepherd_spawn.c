/* exec/stepd/shepherd_spawn.c: the tasks' files, opened as the user, and the tasks themselves. */
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <libgen.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <termios.h>
#include <unistd.h>

#include "exec/common/oom_score.h"
#include "exec/common/open_mark.h"
#include "exec/cgroup/affinity.h"
#include "exec/common/pattern.h"
#include "exec/common/shepherd.h"
#include "exec/stepd/exec_failure.h"
#include "exec/stepd/shepherd_blame.h"
#include "exec/stepd/shepherd_common.h"
#include "exec/stepd/shepherd_container.h"
#include "exec/stepd/shepherd_control.h"
#include "exec/stepd/shepherd_device.h"
#include "exec/stepd/shepherd_group.h"
#include "exec/stepd/shepherd_hooks.h"
#include "exec/stepd/shepherd_image.h"
#include "exec/stepd/shepherd_login.h"
#include "exec/stepd/shepherd_output.h"
#include "exec/stepd/shepherd_pam.h"
#include "exec/common/pmi_socket.h"
#include "exec/stepd/shepherd_libpmi.h"
#include "exec/stepd/shepherd_pmi.h"
#include "exec/stepd/shepherd_spawn.h"
#include "exec/stepd/shepherd_flow.h"
#include "exec/stepd/shepherd_step.h"
#include "exec/stepd/shepherd_task.h"
#include "exec/stepd/shepherd_user.h"
#include "log/client/output_path.h"
#include "log/os/path_refresh.h"
#include "proto/value/multiprog.h"
#include "proto/value/states.h"
#include "exec/stepd/shepherd_bundle.h"

static const char *const stage_text[] = {"joining the cgroup", "setting the supplementary groups",
					 "setting the group ID", "setting the user ID"};

struct task_files {
	int in, out, err;
	char out_path[4096]; /* "": not a file */
};

/* ---- as the user ---- */

static int say_open_failed(const char *what, const char *path, int error, struct mu_err *err)
{
	char folder[4096];
	struct stat st;
	snprintf(folder, sizeof folder, "%s", path);
	dirname(folder);
	if (error == ENOENT && stat(folder, &st))
		return mu_fail(err, MU_ENOENT, "cannot open %s %s: directory %s does not exist", what, path,
			       folder);
	return mu_fail(err, MU_EIO, "cannot open %s %s: %s", what, path, strerror(error));
}

static int open_as_user(struct shep_step *s, const char *what, const char *path, int flags,
			bool make_parents, int *ret_fd, struct mu_err *err)
{
	const Mu__StepOrder *o = s->order;
	int code = shep_become(o, true);
	if (code == 0) {
		mode_t old = umask(o->has_umask ? o->umask : 022);
		*ret_fd = open(path, flags | O_CLOEXEC | O_NOCTTY, 0666);
		int error = errno, made = 0;
		if (*ret_fd < 0 && error == ENOENT && make_parents && !(made = output_path_prepare(path))) {
			*ret_fd = open(path, flags | O_CLOEXEC | O_NOCTTY, 0666);
			error = errno;
		}
		if (made)
			code = mu_fail(err, MU_EIO, "cannot create the directory of %s %s: %s", what, path,
				       strerror(-made));
		else if (*ret_fd < 0)
			code = say_open_failed(what, path, error, err);
		if (code)
			shep_blame_path(s, path, flags & O_CREAT, error);
		umask(old);
	} else {
		code = mu_fail(err, MU_EPERM, "cannot switch to uid %u: %s", o->uid, strerror(-code));
		shep_blame(s, MU_FAILURE_TASK_SETUP, code);
	}
	if (shep_become(o, false) && code == 0)
		code = mu_fail(err, MU_EINTERNAL, "cannot switch back to root: %s", strerror(errno));
	return code;
}

/* What PATH names for the user, as an O_PATH descriptor, or -1. The first task refreshes the node's view for all. */
static int find_as_user(const struct shep_step *s, const char *path)
{
	int fd = -1;

	if (shep_become(s->order, true) == 0) {
		if (!s->tasks_live)
			path_refresh(path);
		fd = open(path, O_PATH | O_CLOEXEC);
	}
	(void)shep_become(s->order, false); /* open_as_user reports a failure. */
	return fd;
}

/* Ends the wait that open_mark.h describes. If the agent has given the script up, its SIGKILL is on its way. */
static void remove_open_mark(const struct shep_step *s, bool *marked)
{
	if (*marked && !exe_open_mark_remove(s->dir, "."))
		(void)raise(SIGKILL);
	*marked = false;
}

/* Opens PATH as a task could. The first check keeps a denied device's driver from being called at all. The second is
 * the one that counts, since the user can replace the file in between. */
static int open_as_task(struct shep_step *s, const char *what, const char *path, int flags,
			bool make_parents, int *ret_fd, struct mu_err *err)
{
	/* It cannot hang, and everybody may open it. */
	if (strcmp(path, "/dev/null") == 0 && (*ret_fd = open(path, (flags & ~O_CREAT) | O_CLOEXEC)) >= 0)
		return 0;
	/* After a plugin's failure the output is opened again, when the script may have run already. */
	bool is_unstarted_script = s->order->step == MU_STEP_BATCH && !s->tasks_released;
	bool marked = is_unstarted_script && exe_open_mark_set(s->dir);
	int fd = find_as_user(s, path);
	mode_t type = fd < 0 ? 0 : shep_file_type(fd);
	bool allowed = !type || shep_device_allowed(s, fd, flags);

	/* A named pipe may wait for its other end for any time. */
	if (!allowed || S_ISFIFO(type))
		remove_open_mark(s, &marked);
	if (fd >= 0)
		close(fd);
	if (allowed) {
		fd = -1;
		int code = open_as_user(s, what, path, flags, make_parents, &fd, err);

		remove_open_mark(s, &marked);
		if (code == 0 && shep_device_allowed(s, fd, flags)) {
			*ret_fd = fd;
			return 0;
		}
		if (fd >= 0)
			close(fd);
		if (code)
			return code;
	}
	return shep_blame(s, MU_FAILURE_FILE,
			  mu_fail(err, MU_EPERM, "cannot open %s %s: %s: the device is not allocated to this step",
				  what, path, strerror(EPERM)));
}

/* ---- files ---- */

static int open_output(struct shep_step *s, const struct shep_task *t, const char *what,
		       const ProtobufCBinaryData *pattern, const char *path, int *ret_fd, struct mu_err *err)
{
	/* A name without the task number is one file for all tasks: the first truncates it, all append. */
	char first[4096];
	bool fresh = !s->order->open_append;
	if (t != &s->task[0]) {
		exe_pattern_path(s->order, s->task[0].number, pattern, first);
		fresh = fresh && strcmp(first, path) != 0;
	}
	int flags = O_WRONLY | O_CREAT | O_APPEND | (fresh ? O_TRUNC : 0);
	/* A mistyped --chdir alone creates nothing. A job name can bring a directory too. */
	size_t work_dir_len = s->order->work_dir.len;
	bool names_directory = memchr(pattern->data, '/', pattern->len) ||
			       (strlen(path) > work_dir_len && strchr(path + work_dir_len + 1, '/'));
	return open_as_task(s, what, path, flags, names_directory, ret_fd, err);
}

/* A pipe whose task end is RET_TASK and whose end here is non-blocking. */
static int make_pipe(const Mu__StepOrder *o, bool task_writes, int *ret_task, int *ret_here,
		     struct mu_err *err)
{
	int fd[2];
	if (pipe2(fd, O_CLOEXEC))
		return mu_fail(err, MU_EIO, "cannot create a pipe: %s", strerror(errno));
	*ret_task = fd[task_writes];
	*ret_here = fd[!task_writes];
	fcntl(*ret_here, F_SETFL, O_NONBLOCK);
	/* /dev/stdout and its like open the pipe anew, which only its owner may. */
	if (getuid() == 0 && fchown(fd[0], o->uid, o->gid))
		return mu_fail(err, MU_EIO, "cannot change the owner of a pipe: %s", strerror(errno));
	return 0;
}

static int open_input(struct shep_step *s, struct shep_task *t, struct task_files *f, struct mu_err *err)
{
	const Mu__StepOrder *o = s->order;
	char path[4096];
	bool here = s->srun_there && !o->no_stdin && (!o->has_stdin_task || o->stdin_task == t->number);
	if (o->std_in.len) {
		exe_pattern_path(s->order, t->number, &o->std_in, path);
		return open_as_task(s, "standard input", path, O_RDONLY, false, &f->in, err);
	}
	if (here)
		return make_pipe(o, false, &f->in, &t->in_fd, err);
	f->in = open("/dev/null", O_RDONLY | O_CLOEXEC);
	return f->in < 0 ? mu_fail(err, MU_EIO, "/dev/null: %s", strerror(errno)) : 0;
}

/* Like make_pipe for output, but the task sees a terminal, to which the C library writes each line at once. */
static bool make_output_terminal(const Mu__StepOrder *o, int *ret_task, int *ret_here)
{
	int here = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC | O_NONBLOCK), task = -1;
	struct termios mode;
	char name[64];

	if (here >= 0 && !unlockpt(here) && !ptsname_r(here, name, sizeof name))
		task = open(name, O_RDWR | O_NOCTTY | O_CLOEXEC);
	if (task >= 0 && !tcgetattr(task, &mode)) {
		cfmakeraw(&mode);
		if (!tcsetattr(task, TCSANOW, &mode) && (getuid() != 0 || !fchown(task, o->uid, (gid_t)-1))) {
			*ret_task = task;
			*ret_here = here;
			return true;
		}
	}
	if (task >= 0)
		close(task);
	if (here >= 0)
		close(here);
	return false;
}

/* One output: its own file, the stream, or nothing. */
static int open_one(struct shep_step *s, struct shep_task *t, const char *what,
		    const ProtobufCBinaryData *pattern, struct shep_flow *flow, char path[4096], int *ret_fd,
		    struct mu_err *err)
{
	path[0] = 0;
	if (pattern->len) {
		exe_pattern_path(s->order, t->number, pattern, path);
		return open_output(s, t, what, pattern, path, ret_fd, err);
	}
	/* A launcher's step, which holds nothing, may carry a tunnel. A node without terminals left gives a pipe too. */
	bool is_launcher = s->order->overlap && !s->order->gres_counted;
	bool wants_terminal = s->srun_there && s->order->unbuffered && flow == &t->out && !is_launcher;
	if (wants_terminal && make_output_terminal(s->order, ret_fd, &flow->fd))
		return 0;
	if (s->srun_there)
		return make_pipe(s->order, true, ret_fd, &flow->fd, err);
	*ret_fd = open("/dev/null", O_WRONLY | O_CLOEXEC);
	return *ret_fd < 0 ? mu_fail(err, MU_EIO, "/dev/null: %s", strerror(errno)) : 0;
}

/* A terminal of the user's: its other side is both the task's input and output here. */
static int open_terminal(struct shep_step *s, struct shep_task *t, struct task_files *f, struct mu_err *err)
{
	const Mu__StepOrder *o = s->order;
	struct winsize size = {.ws_row = (unsigned short)o->rows, .ws_col = (unsigned short)o->columns};
	char name[64];
	t->in_fd = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC);
	if (t->in_fd < 0 || unlockpt(t->in_fd) || ptsname_r(t->in_fd, name, sizeof name))
		return mu_fail(err, MU_EIO, "cannot create a pseudo-terminal: %s", strerror(errno));
	f->in = open(name, O_RDWR | O_NOCTTY | O_CLOEXEC);
	f->out = f->in < 0 ? -1 : fcntl(f->in, F_DUPFD_CLOEXEC, 3);
	f->err = f->in < 0 ? -1 : fcntl(f->in, F_DUPFD_CLOEXEC, 3);
	t->out.fd = fcntl(t->in_fd, F_DUPFD_CLOEXEC, 3);
	if (f->err < 0 || f->out < 0 || t->out.fd < 0)
		return mu_fail(err, MU_EIO, "cannot open the terminal %s: %s", name, strerror(errno));
	if (getuid() == 0 && (fchown(f->in, o->uid, (gid_t)-1) || fchmod(f->in, 0620)))
		return mu_fail(err, MU_EIO, "cannot change the owner of terminal %s: %s", name,
			       strerror(errno));
	fcntl(t->in_fd, F_SETFL, O_NONBLOCK); /* of both: they share the description */
	if (size.ws_row && size.ws_col)
		ioctl(t->in_fd, TIOCSWINSZ, &size);
	return 0;
}

static int open_nothing(struct task_files *f, struct mu_err *err)
{
	f->in = open("/dev/null", O_RDWR | O_CLOEXEC);
	f->out = f->in < 0 ? -1 : fcntl(f->in, F_DUPFD_CLOEXEC, 3);
	f->err = f->in < 0 ? -1 : fcntl(f->in, F_DUPFD_CLOEXEC, 3);
	return f->err < 0 || f->out < 0 ? mu_fail(err, MU_EIO, "/dev/null: %s", strerror(errno)) : 0;
}

static int open_files(struct shep_step *s, struct shep_task *t, struct task_files *f, struct mu_err *err)
{
	if (s->order->pty && s->srun_there)
		return t->number == 0 ? open_terminal(s, t, f, err) : open_nothing(f, err);
	char path[4096];
	const Mu__StepOrder *o = s->order;
	int code = open_input(s, t, f, err);
	if (code == 0)
		code = open_one(s, t, "standard output", &o->std_out, &t->out, f->out_path, &f->out, err);
	if (code)
		return code;
	if (o->std_err.len)
		exe_pattern_path(s->order, t->number, &o->std_err, path);
	if (f->out_path[0] && !o->err_to_srun && (!o->std_err.len || strcmp(path, f->out_path) == 0)) {
		f->err = fcntl(f->out, F_DUPFD_CLOEXEC, 0);
		return f->err < 0 ? mu_fail(err, MU_EIO, "cannot duplicate the output file descriptor: %s",
					    strerror(errno))
				  : 0;
	}
	return open_one(s, t, "standard error", &o->std_err, &t->err, path, &f->err, err);
}

/* Lines for a file get their labels from us: the task writes into a pipe in place of *FD. */
static int label_file(struct shep_step *s, struct shep_flow *flow, int *fd, struct mu_err *err)
{
	struct stat st;
	if (!s->order->label || fstat(*fd, &st) || !S_ISREG(st.st_mode))
		return 0;
	flow->to_file = true;
	flow->file = *fd;
	*fd = -1;
	return make_pipe(s->order, true, fd, &flow->fd, err);
}

static void close_files(struct task_files *f)
{
	int *fd[] = {&f->in, &f->out, &f->err};
	for (size_t i = 0; i < 3; i++) {
		if (*fd[i] >= 0)
			close(*fd[i]);
		*fd[i] = -1;
	}
}

void shep_open_batch_output(struct shep_step *s)
{
	struct task_files f = {-1, -1, -1, ""};
	/* It takes the blame for a failure. */
	struct shep_step scratch = {
	    .order = s->order, .task = s->task, .host = s->host, .dir = s->dir, .tasks_released = s->tasks_released};
	struct mu_err err = {0};
	if (s->order->step == MU_STEP_BATCH && s->say_fd < 0 && open_files(&scratch, s->task, &f, &err) == 0) {
		s->say_fd = fcntl(f.err, F_DUPFD_CLOEXEC, 6);
		s->order->open_append = true;
	}
	close_files(&f);
	mu_arena_free(&scratch.arena);
}

/* ---- the child ---- */

/* The limits that a job takes along; without it the agent's hold. */
static const struct {
	const char *name;
	int resource;
} limit_row[] = {
#define MU_RLIMIT(name) {#name, RLIMIT_##name},
#include "proto/value/rlimits.def"
#undef MU_RLIMIT
};
enum { LIMITS = sizeof limit_row / sizeof *limit_row };
_Static_assert(sizeof limit_row / sizeof *limit_row <= SHEP_LIMITS, "a plan has room for every limit");

/* Takes the limits out of the environment. */
static void take_limits(struct shep_plan *p)
{
	size_t kept = 0;
	for (size_t i = 0; i < p->env_count; i++) {
		char *entry = p->env[i], *end;
		const char *name = entry + sizeof EXE_RLIMIT_PREFIX - 1;
		if (strncmp(entry, EXE_RLIMIT_PREFIX, sizeof EXE_RLIMIT_PREFIX - 1) != 0) {
			p->env[kept++] = entry;
			continue;
		}
		size_t len = strcspn(name, "=");
		for (size_t k = 0; name[len] && k < LIMITS; k++)
			if (strlen(limit_row[k].name) == len && memcmp(limit_row[k].name, name, len) == 0) {
				p->is_hard[k] = name[len + 1] == 'H';
				const char *value = name + len + 1 + (name[len + 1] == 'U' || p->is_hard[k]);
				p->limit[k] = strtoull(value, &end, 10);
				p->limited[k] = end > value && *end == 0;
			}
	}
	p->env_count = kept;
	p->env[kept] = NULL;
}

/* Soft limits only, unless they are marked, and never above the hard ones of this node. */
static void set_limits(const struct shep_plan *p)
{
	for (size_t k = 0; k < LIMITS; k++) {
		__rlimit_resource_t resource = (__rlimit_resource_t)limit_row[k].resource;
		struct rlimit now;
		if (!p->limited[k] || getrlimit(resource, &now))
			continue;
		struct rlimit wanted = {p->limit[k] < now.rlim_max ? p->limit[k] : now.rlim_max, now.rlim_max};
		if (p->is_hard[k])
			wanted.rlim_max = wanted.rlim_cur;
		if (wanted.rlim_cur != now.rlim_cur || p->is_hard[k])
			setrlimit(resource, &wanted);
	}
}

static pid_t fork_into_step(struct shep_step *s, int *ret_errno)
{
	return (shep_hooks ? exe_cgroup_libc_fork : exe_cgroup_fork)(&s->door, ret_errno);
}

static void child_fail(int launch_fd, int stage)
{
	struct launch_word w = {stage, errno};
	if (write(launch_fd, &w, sizeof w) < 0)
		_exit(253);
	_exit(254);
}

static void child_say(const char *a, const char *b, const char *c)
{
	dprintf(2, "slurmstepd: error: %s%s: %s\n", a, b, c);
}

static int exec_along_path(struct shep_plan *p)
{
	const char *name = p->argv[0], *path = NULL;
	char full[4096];
	int worst = ENOENT;
	if (strchr(name, '/')) {
		/* As in Slurm, a script that is called as ./NAME can still find itself by $0 after a cd. */
		size_t dir_len = name[0] == '.' && getcwd(full, sizeof full) ? strlen(full) : 0;
		if (dir_len && dir_len + strlen(name) + 1 < sizeof full) {
			snprintf(full + dir_len, sizeof full - dir_len, "/%s", name);
			execve(full, p->argv, p->env);
		}
		execve(name, p->argv, p->env);
		return errno;
	}
	for (char **e = p->env; *e; e++)
		if (strncmp(*e, "PATH=", 5) == 0)
			path = *e + 5;
	for (path = path ? path : "/usr/local/bin:/usr/bin:/bin"; path;) {
		const char *end = strchrnul(path, ':');
		int dir_len = (int)(end - path);
		snprintf(full, sizeof full, "%.*s/%s", dir_len ? dir_len : 1, dir_len ? path : ".", name);
		execve(full, p->argv, p->env);
		int error = errno;
		if (access(full, F_OK) ==
		    0) /* a folder that may not be searched says nothing of the program */
			worst = error;
		path = *end ? end + 1 : NULL;
	}
	execve(name, p->argv, p->env); /* srun a.out: the working directory comes last */
	return worst == ENOENT && access(name, F_OK) == 0 ? errno : worst;
}

/* --cpu-bind=verbose */
static void report_cpus(const struct shep_step *s, size_t index, const char *type, const cpu_set_t *set,
			const char *result)
{
	char mask[CPU_SETSIZE / 4 + 1] = "", *end = mask;
	for (int first = CPU_SETSIZE - 4; first >= 0; first -= 4) {
		int digit = 0;
		for (int bit = 0; bit < 4; bit++)
			digit |= CPU_ISSET(first + bit, set) ? 1 << bit : 0;
		if (digit || end > mask || !first)
			*end++ = "0123456789abcdef"[digit];
	}
	dprintf(2, "cpu-bind=%s - %s, task %2u %2zu [%d]: mask 0x%s%s\n", type, s->order->node,
		s->task[index].number, index, getpid(), mask, result);
}

/* "0-3,8" of host CPUs, as the agent wrote it. */
static void child_bind(const struct shep_step *s, size_t index)
{
	const Mu__StepOrder *o = s->order;
	cpu_set_t set;
	if (index >= o->n_task_cpus || !o->task_cpus[index][0]) {
		if (o->bind_verbose && sched_getaffinity(0, sizeof set, &set) == 0)
			report_cpus(s, index, "NONE", &set, "");
		return;
	}
	CPU_ZERO(&set);
	for (const char *p = o->task_cpus[index]; *p;) {
		char *end;
		unsigned long first = strtoul(p, &end, 10), last = first;
		if (*end == '-')
			last = strtoul(end + 1, &end, 10);
		for (; first <= last && first < CPU_SETSIZE; first++)
			CPU_SET(first, &set);
		p = *end == ',' ? end + 1 : end;
		if (*end && *end != ',')
			break;
	}
	bool done = sched_setaffinity(0, sizeof set, &set) == 0;
	if (o->bind_verbose || !done)
		report_cpus(s, index, "MASK", &set, done ? " set" : " set FAILED");
}

static void child_bind_memory(const struct shep_step *s, size_t index)
{
	const Mu__StepOrder *o = s->order;
	if (!o->has_mem_mode || index >= o->n_task_mems)
		return;
	unsigned long nodes = o->task_mems[index];
	long failed = syscall(SYS_set_mempolicy, (int)o->mem_mode, nodes ? &nodes : NULL,
			      nodes ? 8 * sizeof nodes + 1 : 0);
	if (o->mem_verbose || failed)
		dprintf(2, "mem-bind=MASK - %s, task %2u %2zu [%d]: mask 0x%lx %s\n", o->node,
			s->task[index].number, index, getpid(), nodes, failed ? "set FAILED" : "set");
}

/* Creates PATH if it is missing. False, after a message, if the task could not create files in it. */
static bool prepare_tmpdir(const char *path)
{
	struct stat st;

	if ((mkdir(path, 0700) && errno != EEXIST) || stat(path, &st))
		dprintf(2, "slurmstepd: error: Unable to create TMPDIR [%s]: %s\n", path, strerror(errno));
	else if (!S_ISDIR(st.st_mode))
		dprintf(2, "slurmstepd: error: TMPDIR [%s] is not a directory\n", path);
	else if (access(path, W_OK | X_OK))
		dprintf(2, "slurmstepd: error: TMPDIR [%s] is not writeable\n", path);
	else
		return true;
	return false;
}

/* The submitter's TMPDIR need not be usable on a node. */
static void make_tmpdir(struct shep_plan *p)
{
	for (char **e = p->env; *e; e++)
		if (strncmp(*e, "TMPDIR=", 7) == 0 && !prepare_tmpdir(*e + 7)) {
			dprintf(2, "slurmstepd: error: Setting TMPDIR to /tmp\n");
			*e = "TMPDIR=/tmp";
		}
}

/* The positions of a task's GPUs among the step's. A binding that names none of them gives the first. */
static const char *bound_gpus(const Mu__StepOrder *o, size_t index)
{
	return o->task_gpus[index][0] ? o->task_gpus[index] : "0";
}

/* --gpu-bind=verbose. Masks and the global list have the node's indices, the local list positions in the step. */
static void report_gpus(const Mu__StepOrder *o, size_t index)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf global = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf local = {0};
	const char *list = bound_gpus(o, index);
	unsigned long long own = 0, all = 0, positions = 0, position = 1;
	for (char *at = (char *)list; *at; at += *at == ',') {
		unsigned long first = strtoul(at, &at, 10), last = *at == '-' ? strtoul(at + 1, &at, 10) : first;
		for (; first <= last && first < 64; first++) {
			positions |= 1ULL << first;
			mu_buf_printf(&local, "%s%lu", local.len ? "," : "", first);
		}
	}
	for (size_t g = 0; g < o->n_gres; g++) {
		const Mu__GresGot *gpus = o->gres[g];
		for (size_t i = 0; gpus->name && strcmp(gpus->name, "gpu") == 0 && i < gpus->n_index; i++, position <<= 1) {
			unsigned long long bit = gpus->index[i] < 64 ? 1ULL << gpus->index[i] : 0;
			all |= bit;
			own |= positions & position ? bit : 0;
			if (positions & position)
				mu_buf_printf(&global, "%s%u", global.len ? "," : "", gpus->index[i]);
		}
	}
	dprintf(2, "gpu-bind: usable_gres=0x%llX; bit_alloc=0x%llX; local_inx=0; global_list=%s; local_list=%s\n", own,
		all, global.len ? (char *)global.data : "", local.len ? (char *)local.data : list);
}

static void child_run(struct shep_step *s, size_t index, struct shep_plan *p, const struct task_files *f,
		      int launch_fd)
{
	const Mu__StepOrder *o = s->order;
	p->launch_fd = launch_fd;
	shep_plain_signals();
	setsid();
	if (o->pty && isatty(f->in))
		ioctl(f->in, TIOCSCTTY, 0);
	if (dup2(f->in, 0) < 0 || dup2(f->out, 1) < 0 || dup2(f->err, 2) < 0)
		child_fail(launch_fd, STAGE_GROUP);
	shep_pam_set_limits(s);
	if (shep_hooks)
		shep_hooks->task_as_root(s, index, p);
	else
		set_limits(p);
	struct mu_err err = {0};
	if (o->container && (shep_bundle_open(&err) || shep_container_folder(s, &s->task[index], &err))) {
		child_say("container", "", err.text);
		_exit(1);
	}
	int stage = shep_become_for_good(o, p);
	if (stage >= 0)
		child_fail(launch_fd, stage);
	umask(o->has_umask ? o->umask : 022);
	if (p->work_dir[0])
		path_refresh(p->work_dir);
	if (!o->container && p->work_dir[0] && chdir(p->work_dir)) {
		dprintf(2, "slurmstepd: error: couldn't chdir to `%s': %s: going to /tmp instead\n",
			p->work_dir, strerror(errno));
		if (chdir("/tmp"))
			child_say("chdir(): ", "/tmp", strerror(errno));
	}
	if (o->has_nice)
		setpriority(PRIO_PROCESS, 0, o->nice);
	if (shep_hooks) /* The affinity was reset before the plugins, which may change it. */
		shep_hooks->task_wait();
	else
		exe_affinity_reset();
	child_bind(s, index);
	child_bind_memory(s, index);
	if (index < o->n_task_gpus && !o->task_gpus[index][0])
		dprintf(2, "slurmstepd: error: the GPU binding gives task %u none of the step's GPUs; using the first\n",
			s->task[index].number);
	if (o->gpu_verbose && index < o->n_task_gpus)
		report_gpus(o, index);
	if (shep_hooks) {
		shep_hooks->task_as_user(s, p);
		take_limits(p);
		set_limits(p); /* As in Slurm, the user's limits do not bind plugins. */
	}
	if (o->n_task_prolog)
		shep_task_prologs(s, p);
	if (o->container)
		shep_container_enter(s, index, p, launch_fd);
	else
		make_tmpdir(p);
	shep_libpmi_replace_missing(s, p->env);
	int error = exec_along_path(p);
	exec_failure_report(p->argv[0], error);
	_exit(error == ENOENT || error == EACCES || error == ENOEXEC ? error : 126);
}

/* ---- starting ---- */

enum { TASK_VARIABLES = 8 + SHEP_PMI_ENV }; /* that task_env may add */

static char **word_list(struct mu_arena *arena, const ProtobufCBinaryData *word, size_t count, size_t extra)
{
	char **list = mu_arena_alloc(arena, (count + extra + 1) * sizeof *list);
	for (size_t i = 0; i < count; i++) {
		list[i] = mu_arena_alloc(arena, word[i].len + 1);
		if (word[i].len)
			memcpy(list[i], word[i].data, word[i].len);
	}
	return list;
}

/* Sets NAME in ENV, which has *COUNT entries and room for one more: two of one name would be read differently
 * by different programs. */
static void set_env(char **env, size_t *count, char *entry)
{
	size_t len = strcspn(entry, "=") + 1, at = 0;
	while (at < *count && strncmp(env[at], entry, len) != 0)
		at++;
	env[at] = entry;
	*count += at == *count;
	env[*count] = NULL;
}

static char *find_env(char **env, size_t count, const char *name)
{
	size_t len = strlen(name);
	for (size_t i = 0; i < count; i++)
		if (strncmp(env[i], name, len) == 0 && env[i][len] == '=')
			return env[i] + len + 1;
	return NULL;
}

/* The numbers of LIST at the POSITIONS "0,2-3", in OUT. False when one is not there. */
static bool some_words(const char *list, const char *positions, struct mu_buf *out)
{
	for (const char *p = positions; *p;) {
		char *end;
		unsigned long first = strtoul(p, &end, 10), last = first;
		if (*end == '-')
			last = strtoul(end + 1, &end, 10);
		for (; first <= last; first++) {
			const char *word = list;
			for (unsigned long k = 0; k < first && *word; k++)
				word += strcspn(word, ",") + (word[strcspn(word, ",")] == ',');
			if (!*word)
				return false;
			mu_buf_printf(out, "%s%.*s", out->len ? "," : "", (int)strcspn(word, ","), word);
		}
		p = end + (*end == ',');
		if (*end && *end != ',')
			return false;
	}
	return true;
}

/* Each task sees its own of the step's GPUs, where the agent chose. */
static void task_gpus(struct shep_step *s, size_t local, char **env, size_t *used)
{
	static const char *const name[] = {"CUDA_VISIBLE_DEVICES", "NVIDIA_VISIBLE_DEVICES",
					   "ROCR_VISIBLE_DEVICES", "GPU_DEVICE_ORDINAL", "ZE_AFFINITY_MASK",
					   "SLURM_STEP_GPUS"};
	const Mu__StepOrder *o = s->order;
	if (local >= o->n_task_gpus)
		return;
	for (size_t i = 0; i < sizeof name / sizeof *name; i++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf own = {0};
		if (o->keeps_nvidia_variable && strcmp(name[i], "NVIDIA_VISIBLE_DEVICES") == 0)
			continue;
		const char *list = find_env(env, *used, name[i]);
		if (list && some_words(list, bound_gpus(o, local), &own))
			set_env(
			    env, used,
			    mu_arena_printf(&s->arena, "%s=%s", name[i], own.len ? (char *)own.data : ""));
	}
	/* A task that is confined counts only the GPUs that it can open. A task's epilog is not confined. */
	for (size_t i = 0; local < o->n_task_devices && !s->task[local].ended && i < o->task_devices[local]->n_env; i++)
		set_env(env, used, o->task_devices[local]->env[i]);
}

static void task_env(struct shep_step *s, struct shep_task *t, size_t local, char **env, size_t used)
{
	const struct {
		const char *name;
		uint32_t value;
	} row[] = {{"SLURM_PROCID", t->number},
		   {"SLURM_LOCALID", (uint32_t)local},
		   {"SLURM_TASK_PID", (uint32_t)getpid()}};
	char *pmi[SHEP_PMI_ENV];
	for (size_t i = 0; i < sizeof row / sizeof *row; i++)
		set_env(env, &used, mu_arena_printf(&s->arena, "%s=%u", row[i].name, row[i].value));
	task_gpus(s, local, env, &used);
	size_t count = shep_pmi_env(s, t, pmi);
	for (size_t i = 0; i < count; i++)
		set_env(env, &used, pmi[i]);
	char *socket = shep_pmi_socket_variable(s, find_env(env, used, EXE_PMI_SOCKET_VARIABLE) != NULL);
	if (socket)
		set_env(env, &used, socket);
}

static int read_programs(struct shep_step *s, struct shep_plan *p, struct mu_err *err)
{
	const ProtobufCBinaryData *text = &s->order->argv[0];
	p->more = p->argv + 1;
	p->more_count = s->order->n_argv - 1;
	return mu_multiprog_parse((const char *)text->data, text->len, &s->arena, &p->prog, err);
}

static int choose_program(struct shep_step *s, const struct shep_task *t, struct shep_plan *p,
			  struct mu_err *err)
{
	char **words;
	size_t count;
	int code = mu_multiprog_words(&p->prog, t->number, &s->arena, &words, &count, err);
	if (code)
		return code;
	p->argv = mu_arena_alloc(&s->arena, (count + p->more_count + 1) * sizeof *p->argv);
	memcpy(p->argv, words, count * sizeof *p->argv);
	memcpy(p->argv + count, p->more, p->more_count * sizeof *p->argv);
	return 0;
}

int shep_epilog_start(struct shep_step *s, struct shep_task *t)
{
	const Mu__StepOrder *o = s->order;
	struct shep_plan *p = s->plan;
	struct mu_err err = {0};
	int enter_errno, report[2];
	if (!p || pipe2(report, O_CLOEXEC | O_NONBLOCK))
		return MU_EIO;
	if (shep_group_open(&s->host, o, &s->door, &err)) {
		close(report[0]);
		close(report[1]);
		return MU_EIO;
	}
	pid_t pid = fork_into_step(s, &enter_errno);
	exe_cgroup_close(&s->door);
	if (pid == 0) {
		shep_plain_signals();
		setsid();
		if (enter_errno || shep_become_for_good(o, p) >= 0)
			_exit(254);
		umask(o->has_umask ? o->umask : 022);
		if (chdir(p->work_dir[0] ? p->work_dir : "/") && chdir("/tmp"))
			_exit(254);
		take_limits(p);
		task_env(s, t, (size_t)(t - s->task), p->env, p->env_count);
		dup2(report[1], STDERR_FILENO);
		shep_task_epilogs(s, p);
		if (shep_image_save_due(s) && shep_image_save(s, p, &err))
			dprintf(STDERR_FILENO, "slurmstepd: error: %s\n", err.text);
		_exit(0);
	}
	close(report[1]);
	if (pid < 0) {
		close(report[0]);
		return MU_EIO;
	}
	t->epilog_pid = pid;
	t->epilog_report_fd = report[0];
	return 0;
}

/* TEXT, which is changed, goes where the error output of T goes. */
static void add_task_error(struct shep_step *s, struct shep_task *t, char *text, size_t len)
{
	if (s->order->pty) {
		text[len - (text[len - 1] == '\n')] = 0;
		for (char *rest = text; rest;)
			shep_say_line(s, strsep(&rest, "\n"));
	} else if (s->say_fd >= 0 && !t->err.to_file) {
		if (faccessat(s->dir, EXE_SPOOL_FROZEN, F_OK, 0)) /* A successor may have the file. */
			dprintf(s->say_fd, "%s", text);
	} else {
		shep_flow_add_error(s, t, (struct mu_view){(uint8_t *)text, len});
	}
}

void shep_epilog_ended(struct shep_step *s, struct shep_task *t)
{
	enum { PIPE_BYTES = 65536 };
	static char text[PIPE_BYTES + 1];
	ssize_t n = read(t->epilog_report_fd, text, PIPE_BYTES);
	close(t->epilog_report_fd);
	if (n <= 0)
		return;
	text[n] = 0;
	add_task_error(s, t, text, (size_t)n);
}

static int start_task(struct shep_step *s, size_t index, struct shep_plan *p, struct mu_err *err)
{
	struct shep_task *t = &s->task[index];
	struct task_files f = {-1, -1, -1, ""};
	int launch[2], enter_errno, code = s->order->multi_prog ? choose_program(s, t, p, err) : 0;
	shep_blame(s, MU_FAILURE_REQUEST, code);
	if (code == 0) {
		code = open_files(s, t, &f, err);
		s->files_failed = code != 0;
	}
	if (code == 0)
		code = label_file(s, &t->out, &f.out, err);
	if (code == 0)
		code = label_file(s, &t->err, &f.err, err);
	if (code == 0)
		code = shep_blame(s, MU_FAILURE_CONFINEMENT, shep_group_make_task(s, index, err));
	if (code == 0 && pipe2(launch, O_CLOEXEC))
		code = mu_fail(err, MU_EIO, "cannot create a pipe: %s", strerror(errno));
	if (code) {
		close_files(&f);
		return code;
	}
	if (s->order->notice && index == 0)
		dprintf(f.err, "slurmstepd: %s\n", s->order->notice);
	shep_output_keep(s, f.out, f.err);
	pid_t pid = fork_into_step(s, &enter_errno);
	if (pid == 0) {
		errno = enter_errno;
		if (enter_errno)
			child_fail(launch[1], STAGE_GROUP);
		if (s->order->login_sec) {
			exe_oom_score_reset();
			shep_plain_signals();
			shep_login(s, p, TASK_VARIABLES, f.err);
		}
		task_env(s, t, index, p->env, p->env_count);
		child_run(s, index, p, &f, launch[1]);
	}
	int error = errno;
	close(launch[1]);
	if (pid > 0) {
		t->pid = pid;
		shep_pmi_started(t);
		t->launch_fd = launch[0];
		fcntl(t->launch_fd, F_SETFL, O_NONBLOCK);
		s->tasks_live++;
		if (s->say_fd < 0 && !s->order->err_to_srun && (s->order->std_err.len || f.out_path[0]))
			s->say_fd = fcntl(t->err.to_file ? t->err.file : f.err, F_DUPFD_CLOEXEC, 6);
	} else {
		close(launch[0]);
		code = mu_fail(err, MU_EIO, "cannot start a process in the cgroup: %s", strerror(error));
	}
	close_files(&f);
	return code;
}

int shep_spawn(struct shep_step *s, struct mu_err *err)
{
	const Mu__StepOrder *o = s->order;
	struct shep_plan *p = mu_arena_alloc(&s->arena, sizeof *p);
	p->root = getuid() == 0;
	s->plan = p;
	if (o->n_argv == 0)
		return shep_blame(s, MU_FAILURE_REQUEST, mu_fail(err, MU_EINVAL, "no program specified"));
	p->argv = word_list(&s->arena, o->argv, o->n_argv, 0);
	if (o->multi_prog) {
		int code = shep_blame(s, MU_FAILURE_REQUEST, read_programs(s, p, err));
		if (code)
			return code;
	}
	p->env = word_list(&s->arena, o->env, o->n_env, TASK_VARIABLES);
	p->env_count = o->n_env;
	if (!shep_hooks) /* Plugins may change those variables until task_init. */
		take_limits(p);
	p->work_dir = mu_arena_alloc(&s->arena, o->work_dir.len + 1);
	if (o->work_dir.len)
		memcpy(p->work_dir, o->work_dir.data, o->work_dir.len);
	for (size_t i = 0; i < s->task_count; i++) {
		int code = start_task(s, i, p, err);
		if (code)
			return code;
	}
	return 0;
}

void shep_launch_read(struct shep_step *s, struct shep_task *t)
{
	struct launch_word w;
	char text[256];
	ssize_t n = read(t->launch_fd, &w, sizeof w);
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n == 0 && step_is_active(&s->record) && !s->signalled)
		s->task_started = true;
	if (n == (ssize_t)sizeof w && w.stage == STAGE_SITE_CODE)
		shep_blame(s, MU_FAILURE_TASK_START, MU_EIO);
	if (n == (ssize_t)sizeof w && w.stage >= STAGE_GROUP && w.stage <= STAGE_UID) {
		snprintf(text, sizeof text, "task %u: %s: %s", t->number, stage_text[w.stage],
			 strerror(w.error));
		shep_blame(s, w.stage == STAGE_GROUP ? MU_FAILURE_CONFINEMENT : MU_FAILURE_TASK_SETUP, MU_EIO);
		shep_fail(s, END_LAUNCH_FAILED, text);
		shep_end(s, END_LAUNCH_FAILED, 0, true);
	}
	close(t->launch_fd);
	t->launch_fd = -1;
	shep_control_launch_over(s);
	shep_signal_owed(t);
}
