/* exec/stepd/shepherd_container.c: tasks in OCI containers. Each task has a folder of its own in the attempt's
 * spool, the user's, with a config.json that says what the task is; the runtime that oci.conf names is called
 * as the user, in the step's control group: the container has no more rights and no more resources than any
 * other task, whatever its bundle says. Owns: these folders, and the runtime's processes. */
#include <errno.h>
#include <fcntl.h>
#include <regex.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "exec/oci/bundle.h"
#include "exec/stepd/shepherd_bundle.h"
#include "exec/stepd/shepherd_container.h"
#include "exec/stepd/shepherd_group.h"
#include "exec/stepd/shepherd_image.h"
#include "exec/stepd/shepherd_pmi.h"
#include "exec/stepd/shepherd_rootless.h"
#include "exec/stepd/shepherd_step.h"
#include "exec/common/spool.h"
#include "exec/stepd/shepherd_user.h"
#include "log/os/fds.h"
#include "log/os/rmtree.h"
#include "proto/value/states.h"
#include "proto/schema/pb.h"

enum { CLEAR_SEC = 30, QUERY_BYTES = 64 << 10, QUERY_PAUSE_MSEC = 100 };

/* One task's container. */
struct box {
	struct shep_step *s;
	const Mu__ContainerOrder *o;
	struct mu_arena *arena;
	char *dir; /* of the copy */
	struct exe_oci_words words;
	char **env; /* of the runtime */
	int pmi_fd; /* for the container; -1: none, or passed on already */
};

/* ---- names ---- */

static void folder_name(const struct shep_step *s, const struct shep_task *t, char out[48])
{
	snprintf(out, 48, "container_%s_%u", s->word, t->number);
}

static char *expand(const struct box *b, const char *pattern)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	exe_oci_expand(pattern, &b->words, &text);
	return mu_arena_strdup(b->arena, (char *)text.data);
}

/* What the shell is given. One command takes its place, so that signals for the task come to the runtime; a
 * list of them, or one with variables before it, keeps its shell. */
static char *command(const struct box *b, const char *pattern)
{
	size_t word = strcspn(pattern, " \t");
	bool plain = !strpbrk(pattern, ";&|()<>`\n") && !memchr(pattern, '=', word);
	/* OCI runtimes close other descriptors unless told, as by socket activation, or by an option with %f. */
	bool announce = b->pmi_fd >= 0 && !exe_oci_uses(pattern, 'f');
	return mu_arena_printf(b->arena, "%s%s%s", announce ? "export LISTEN_PID=$$ LISTEN_FDS=1; " : "",
			       plain ? "exec " : "", expand(b, pattern));
}

/* Just before exec: puts the PMI socket where the runtime expects it. */
static bool place_pmi_fd(const struct box *b)
{
	return b->pmi_fd < 0 ||
	       (dup2(b->pmi_fd, SHEP_PMI_CONTAINER_FD) >= 0 && fcntl(SHEP_PMI_CONTAINER_FD, F_SETFD, 0) == 0);
}

static int make_path(const char *path, struct mu_err *err)
{
	char part[4096];
	snprintf(part, sizeof part, "%s", path);
	for (char *p = part + 1; *p; p++)
		if (*p == '/') {
			*p = 0;
			mkdir(part, 0700);
			*p = '/';
		}
	if (mkdir(part, 0700) && errno != EEXIST)
		return mu_fail(err, MU_EIO, "ContainerPath %s: %s", path, strerror(errno));
	return 0;
}

/* The task's directory under ContainerPath, which is removed with the step. It is the path itself only if
 * that is specific to the step and the task created it, which a marker file records. Any other path may hold
 * the user's files, so the task gets a subdirectory. CREATE is set when the task starts. */
static char *task_dir_in_container_path(const struct box *b, bool create)
{
	char *path = expand(b, b->o->path);
	char *subdir =
	    mu_arena_printf(b->arena, "%s/muster-%u.%s.%u", path, b->words.job, b->words.step, b->words.task);
	const char *marker = mu_arena_printf(b->arena, "%s.owner", subdir);
	if (create && exe_oci_uses(b->o->path, 'j') && exe_oci_uses(b->o->path, 's') && access(path, F_OK) &&
	    make_path(path, NULL) == 0)
		mknod(marker, S_IFREG | 0600, 0);
	return access(marker, F_OK) == 0 ? path : subdir;
}

static void box_open(struct box *b, struct shep_step *s, const struct shep_task *t, bool create)
{
	const Mu__StepOrder *o = s->order;
	char name[48];
	folder_name(s, t, name);
	*b = (struct box){.s = s, .o = o->container, .arena = &s->arena, .pmi_fd = create ? shep_pmi_task_fd(t) : -1};
	b->words = (struct exe_oci_words){.bundle = o->container->bundle,
					  .node = o->node,
					  .user = o->user ? o->user : "",
					  .step = s->word,
					  .job = o->job,
					  .task = t->number,
					  .uid = o->uid,
					  .passed_fds = b->pmi_fd >= 0,
					  .pid = t->pid};
	b->words.spool = mu_arena_printf(b->arena, "%s/%s", o->container->spool, name);
	b->dir = o->container->path ? task_dir_in_container_path(b, create) : (char *)b->words.spool;
	b->words.work_dir = mu_arena_printf(b->arena, "%.*s", (int)o->work_dir.len, o->work_dir.len ? (char *)o->work_dir.data : "");
	b->words.spool = b->dir;
	b->words.env_file = mu_arena_printf(b->arena, "%s/environment", b->dir);
	if (!o->container->ignore_config)
		b->words.bundle = b->dir;
}

static int users_folder(const struct shep_step *s, const char *name, struct mu_err *err)
{
	if (mkdirat(s->dir, name, 0700) && errno != EEXIST)
		return mu_fail(err, MU_EIO, "cannot set up spool directory %s: %s", name, strerror(errno));
	if (getuid() == 0 && fchownat(s->dir, name, s->order->uid, s->order->gid, AT_SYMLINK_NOFOLLOW))
		return mu_fail(err, MU_EIO, "cannot set up spool directory %s: %s", name, strerror(errno));
	return 0;
}

int shep_container_folder(const struct shep_step *s, const struct shep_task *t, struct mu_err *err)
{
	char name[48];
	const Mu__ContainerOrder *c = s->order->container;
	int code = 0;
	if (c->image)
		code = c->image_dir ? shep_image_make_dir(s, err) : users_folder(s, "images", err);
	folder_name(s, t, name);
	return code || s->order->container->path ? code : users_folder(s, name, err);
}

/* ---- the copy; as the user from here on ---- */

static int open_folder(const char *path, struct mu_err *err)
{
	int fd = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC); /* it need not be readable */
	if (fd < 0)
		mu_fail(err, MU_EIO, "%s: %s", path, strerror(errno));
	return fd;
}

static bool matches(const char *pattern, const char *text)
{
	regex_t re;
	if (!pattern || regcomp(&re, pattern, REG_EXTENDED | REG_NOSUB))
		return false;
	bool found = regexec(&re, text, 0, NULL, 0) == 0;
	regfree(&re);
	return found;
}

/* ENV without what PATTERN matches. */
static char **filter(const struct box *b, char **env, size_t count, const char *pattern)
{
	char **kept = mu_arena_alloc(b->arena, (count + 2) * sizeof *kept);
	size_t n = 0;
	for (size_t i = 0; i < count && env[i]; i++)
		if (!matches(pattern, env[i]))
			kept[n++] = env[i];
	return kept;
}

static size_t count_words(char *const *list)
{
	size_t n = 0;
	while (list[n])
		n++;
	return n;
}

/* Runtimes lie where only administrators look. */
static void runtime_env(struct box *b, char **env)
{
	b->env = filter(b, env, count_words(env), b->o->run_env_exclude);
	for (char **e = b->env;; e++)
		if (!*e || strncmp(*e, "PATH=", 5) == 0) {
			*e = mu_arena_printf(b->arena, "%s:/usr/local/sbin:/usr/sbin:/sbin",
					     *e ? *e : "PATH=/usr/local/bin:/usr/bin:/bin");
			return;
		}
}

static int write_env(const struct box *b, int dir, char *const *env, struct mu_err *err)
{
	const char *how = b->o->env_file ? b->o->env_file : "disabled";
	bool lines = strcasecmp(how, "newline") == 0;
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	if (strcasecmp(how, "disabled") == 0 || strcasecmp(how, "false") == 0)
		return 0;
	for (; *env; env++)
		if (!lines || !strchr(*env, '\n')) {
			mu_buf_str(&text, *env);
			mu_buf_add(&text, lines ? "\n" : "", 1);
		}
	return exe_spool_write(dir, "environment", text.data, text.len, 0600, false, err);
}

static int write_script(struct box *b, int dir, struct shep_plan *p, const char *seen_at, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	int from = open_folder(b->o->spool, err);
	int code = from < 0 ? MU_EIO : exe_spool_read(from, "slurm_script", &text, err);
	if (from >= 0)
		close(from);
	if (code == 0)
		code = exe_spool_write(dir, "slurm_script", text.data, text.len, 0500, false, err);
	p->argv[0] = mu_arena_printf(b->arena, "%s/slurm_script", seen_at);
	return code;
}

static int write_config(struct box *b, struct shep_plan *p, char **env, const char *seen_at, bool terminal,
			struct mu_err *err)
{
	const Mu__StepOrder *o = b->s->order;
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0}, root = {0};
	Mu__BundleRequest r = MU__BUNDLE_REQUEST__INIT;
	int code = b->o->image ? shep_image_prepare(b->s, p, env, &r, err) : 0;
	if (code)
		return code;
	r.bundle = b->o->bundle;
	r.argv = p->argv;
	r.n_argv = count_words(p->argv);
	r.env = env;
	r.n_env = count_words(env);
	r.work_dir = (char *)p->work_dir;
	r.node = o->node;
	r.uid = o->uid;
	r.gid = o->gid;
	r.umask = o->has_umask ? o->umask : 022;
	r.terminal = terminal;
	r.task_dir = b->dir;
	r.task_dir_mount = (char *)seen_at;
	r.device = b->o->device;
	r.n_device = b->o->n_device;
	r.disable_hooks = b->o->disable_hooks;
	r.image_mounts = b->o->image_mounts;
	r.image_hooks = b->o->image_hooks;
	mu_pb_pack(&r.base, &packed);
	code = shep_bundle_run("config", &packed, &root, err);
	if (code == 0)
		b->words.rootfs = mu_arena_strdup(b->arena, (char *)root.data);
	return code;
}

static int make_copy(struct box *b, struct shep_plan *p, bool terminal, struct mu_err *err)
{
	const Mu__ContainerOrder *o = b->o;
	bool mounted = o->script || o->spool_at || (o->env_file && strcasecmp(o->env_file, "disabled") != 0);
	const char *seen_at = mounted ? expand(b, o->spool_at ? o->spool_at : "/dev/slurm") : NULL;
	char **env = filter(b, p->env, count_words(p->env), o->env_exclude);
	int code = o->path ? make_path(b->dir, err) : 0, dir = code ? -1 : open_folder(b->dir, err);
	if (dir < 0)
		return MU_EIO;
	if (o->script)
		code = write_script(b, dir, p, seen_at, err);
	if (code == 0)
		code = write_env(b, dir, env, err);
	if (code == 0 && !o->ignore_config)
		code = write_config(b, p, env, seen_at, terminal, err);
	if (o->ignore_config)
		b->words.rootfs = mu_arena_printf(b->arena, "%s/rootfs", o->bundle);
	b->words.argv = p->argv;
	close(dir);
	return code;
}

/* ---- the runtime ---- */

static pid_t call(const struct box *b, const char *pattern, int out_fd)
{
	char *argv[] = {"/bin/sh", "-c", command(b, pattern), NULL};
	pid_t pid = fork();
	if (pid == 0) {
		if ((out_fd >= 0 && dup2(out_fd, 1) < 0) || !place_pmi_fd(b))
			_exit(126);
		execve(argv[0], argv, b->env);
		_exit(127);
	}
	return pid;
}

/* The wait status of PID; others that end meanwhile are no loss. */
static int wait_for(pid_t pid)
{
	int status;
	for (;;) {
		pid_t got = waitpid(pid, &status, 0);
		if (got == pid)
			return status;
		if (got < 0 && errno != EINTR)
			return -1;
	}
}

/* What RunTimeQuery says of the container: its process, and whether it has ended. */
static int query(const struct box *b, bool *ret_stopped)
{
	int fd[2], pid = 0;
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0}, state = {0};
	char chunk[4096];
	*ret_stopped = true;
	if (pipe2(fd, O_CLOEXEC))
		return 0;
	pid_t child = call(b, b->o->query, fd[1]);
	close(fd[1]);
	for (ssize_t n; (n = read(fd[0], chunk, sizeof chunk)) > 0 || (n < 0 && errno == EINTR);)
		if (n > 0 && text.len < QUERY_BYTES)
			mu_buf_add(&text, chunk, (size_t)n);
	close(fd[0]);
	if (child > 0 && wait_for(child) == 0 && shep_bundle_run("state", &text, &state, NULL) == 0) {
		char *status;
		pid = (int)strtol((char *)state.data, &status, 10);
		*ret_stopped = strcmp(status, " stopped") == 0;
	}
	return pid;
}

static volatile sig_atomic_t forward_to;
static void forward(int number)
{
	if (forward_to > 0)
		kill((pid_t)forward_to, number);
}

static void say(const char *what, const char *text)
{
	dprintf(2, "slurmstepd: error: container: %s%s\n", what, text);
}

/* Runs what PATTERN says and waits; false: it failed, and that was said. */
static bool done(const struct box *b, const char *key, const char *pattern)
{
	pid_t pid = call(b, pattern, -1);
	int status = pid > 0 ? wait_for(pid) : -1;
	if (status == 0)
		return true;
	say(key, status > 0 && WIFEXITED(status) ? " failed" : " could not be run");
	return false;
}

/* The container's process is ours once it was created: we are its subreaper. */
static _Noreturn void create_and_wait(struct box *b)
{
	static const int passed[] = {SIGHUP,  SIGINT,  SIGQUIT, SIGTERM, SIGUSR1,
				     SIGUSR2, SIGCONT, SIGALRM, SIGWINCH};
	struct sigaction pass = {.sa_handler = forward, .sa_flags = SA_RESTART};
	bool stopped;
	prctl(PR_SET_CHILD_SUBREAPER, 1);
	if (!done(b, "RunTimeCreate", b->o->create))
		_exit(1);
	if (b->pmi_fd >= 0)
		close(b->pmi_fd);
	b->pmi_fd = -1;
	pid_t pid = query(b, &stopped);
	if (pid <= 0) {
		say("RunTimeQuery", " printed no JSON state with a \"pid\"; check oci.conf");
		_exit(1);
	}
	forward_to = pid;
	for (size_t i = 0; i < sizeof passed / sizeof *passed; i++)
		sigaction(passed[i], &pass, NULL);
	if (!done(b, "RunTimeStart", b->o->start)) {
		kill(pid, SIGKILL);
		_exit(1);
	}
	int status = wait_for(pid);
	/* A runtime that keeps its containers elsewhere is asked until it says that this one has ended. */
	while (status < 0 && query(b, &stopped) > 0 && !stopped)
		nanosleep(&(struct timespec){.tv_nsec = QUERY_PAUSE_MSEC * 1000000L}, NULL);
	forward_to = 0;
	if (status > 0 && WIFSIGNALED(status)) {
		sigaction(WTERMSIG(status), &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
		kill(getpid(), WTERMSIG(status));
	}
	_exit(status > 0 ? WEXITSTATUS(status) : 0);
}

void shep_container_enter(struct shep_step *s, size_t index, struct shep_plan *p, int launch_fd)
{
	struct box b;
	struct mu_err err = {0};
	bool whole = s->order->container->run != NULL;
	s->task[index].pid = getpid();
	box_open(&b, s, &s->task[index], true);
	runtime_env(&b, p->env);
	if (make_copy(&b, p, whole && s->order->pty && s->task[index].number == 0 && isatty(0), &err) ||
	    (!b.o->ignore_config && shep_rootless_enter(&err))) {
		say(err.text, "");
		_exit(1);
	}
	if (chdir(b.dir))
		_exit(1);
	if (!whole) {
		close(launch_fd);
		/* What the shepherd holds must not be held open by us. */
		shep_bundle_close_others(b.pmi_fd);
		create_and_wait(&b);
	}
	p->argv = mu_arena_alloc(&s->arena, 4 * sizeof *p->argv);
	p->argv[0] = "/bin/sh";
	p->argv[1] = "-c";
	p->argv[2] = command(&b, b.o->run);
	p->env = b.env;
	if (!place_pmi_fd(&b))
		_exit(1);
}

/* ---- afterwards ---- */

static void clear_task(struct shep_step *s, const struct shep_task *t)
{
	static char *path[] = {"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", NULL};
	struct box b;
	box_open(&b, s, t, false);
	b.env = path;
	const char *const pattern[] = {b.o->kill, b.o->delete_};
	/* Every process of the step is dead: a pattern with a process's id would meet a stranger's. */
	for (size_t i = 0; i < sizeof pattern / sizeof *pattern; i++)
		if (pattern[i] && !exe_oci_uses(pattern[i], 'p')) {
			pid_t pid = call(&b, pattern[i], -1);
			if (pid > 0)
				wait_for(pid);
		}
	if (!b.o->keep)
		rmtree(b.dir);
}

void shep_container_clear(struct shep_step *s)
{
	pid_t pid = s->order->container ? fork() : -1;
	if (pid == 0) {
		int null_fd = open("/dev/null", O_RDWR | O_CLOEXEC);
		for (int fd = 0; fd < 3 && null_fd >= 0; fd++)
			dup2(null_fd, fd);
		fds_close_range(3, ~0U, CLOSE_RANGE_CLOEXEC);
		if (shep_as_user(s) == 0)
			for (size_t i = 0; i < s->task_count; i++)
				clear_task(s, &s->task[i]);
		_exit(0);
	}
	if (pid > 0)
		wait_for(pid);
	for (size_t i = 0; pid > 0 && i < s->task_count; i++) {
		char name[48];
		folder_name(s, &s->task[i], name);
		unlinkat(s->dir, name, AT_REMOVEDIR);
	}
}

bool shep_container_clearing(struct shep_step *s)
{
	struct mu_err err = {0};
	int enter_errno;
	if (!s->order->container)
		return false;
	if (s->clear_pid)
		return exe_boot_usec() < s->clear_boot_usec;
	if (s->cleared || s->tasks_live)
		return false;
	s->cleared = true;
	if (shep_group_open(&s->host, s->order, &s->door, &err))
		return false;
	s->clear_boot_usec = exe_boot_usec() + CLEAR_SEC * 1000000LL;
	pid_t pid = exe_cgroup_fork(&s->door, &enter_errno);
	exe_cgroup_close(&s->door);
	if (pid == 0) {
		if (!enter_errno) /* The runtime may run the bundle's hooks, which must not escape the cgroup. */
			shep_container_clear(s);
		_exit(0);
	}
	s->clear_pid = pid > 0 ? pid : 0;
	return pid > 0;
}
