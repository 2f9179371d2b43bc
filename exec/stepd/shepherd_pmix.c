/* exec/stepd/shepherd_pmix.c: the shepherd's end of muster-pmix (exec/stepd/pmix.c): starts it in the step's group as the
 * step's user, takes each task's variables from it, and carries fences between it and srun. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "exec/common/shepherd.h"
#include "exec/stepd/shepherd_budget.h"
#include "exec/stepd/shepherd_common.h"
#include "exec/stepd/shepherd_pmi.h"
#include "exec/stepd/shepherd_pmix.h"
#include "exec/stepd/shepherd_step.h"
#include "exec/stepd/shepherd_user.h"
#include "log/os/rmtree.h"
#include "proto/value/states.h"

enum { READY_MSEC = 20000, HIGH_FD = 16 };

/* libpmix compares the user ID that a client reports with the step's. In a user namespace they differ. Both
 * sides need this setting. */
#define NO_UID_CHECK "PMIX_MCA_psec=none"

/* Links in the spool record the step's directories, in case this process is killed. */
#define TMP_LINK "step_%s.pmix"
#define SPOOL_LINK "step_%s.pmix-spool"

static bool make_user_dir(const Mu__StepOrder *o, const char *path)
{
	return mkdir(path, 0700) == 0 && (getuid() != 0 || chown(path, o->uid, o->gid) == 0);
}

/* Open MPI empties and removes the PMIx temporary directory, so each step gets its own. Its parent belongs to us,
 * which reserves the name until the step ends. Anyone can take Slurm's name first; a random one is then used. */
static int make_tmpdir(struct shep_step *s, char **ret_path, struct mu_err *err)
{
	char *parent = s->order->pmix_app_dir;
	if (!parent || mkdir(parent, 0700))
		parent = mkdtemp(mu_arena_printf(&s->arena, "/tmp/muster-pmix.%u.%s.XXXXXX", s->order->job, s->word));
	if (!parent)
		return mu_fail(err, MU_EIO, "cannot create a PMIx directory in /tmp: %s", strerror(errno));
	char *path = mu_arena_printf(&s->arena, "%s/tmp", parent);
	if (symlinkat(parent, s->dir, mu_arena_printf(&s->arena, TMP_LINK, s->word)) ||
	    !make_user_dir(s->order, path) || chmod(parent, 0711)) {
		int code = mu_fail(err, MU_EIO, "cannot set up PMIx directory %s: %s", path, strerror(errno));
		rmtree(parent);
		return code;
	}
	*ret_path = path;
	return 0;
}

/* Only hooks of containers need it, and they report if it is missing. The server's files are not in it, because
 * Apptainer does not mount the spool. */
static void make_spool_dir(struct shep_step *s)
{
	const char *path = s->order->pmix_spool_dir;
	if (path && symlinkat(path, s->dir, mu_arena_printf(&s->arena, SPOOL_LINK, s->word)) == 0)
		(void)make_user_dir(s->order, path);
}

void shep_pmix_remove_tmpdir(int spool_dir, const char *step)
{
	char record[40], path[PATH_MAX] = "", in_spool[PATH_MAX] = "";
	struct stat st;
	snprintf(record, sizeof record, TMP_LINK, step);
	/* After a reboot the name may belong to another user. */
	if (readlinkat(spool_dir, record, path, sizeof path - 1) > 0 && lstat(path, &st) == 0 &&
	    st.st_uid == getuid())
		rmtree(path);
	unlinkat(spool_dir, record, 0);
	snprintf(record, sizeof record, SPOOL_LINK, step);
	if (readlinkat(spool_dir, record, in_spool, sizeof in_spool - 1) > 0)
		rmtree(in_spool);
	unlinkat(spool_dir, record, 0);
}

/* getenv finds the first entry with a name, so ours override the agent's. */
static char **server_env(struct shep_step *s, const char *tmpdir)
{
	enum { OWN_MAX = 5 };
	const Mu__StepOrder *o = s->order;
	char **env = mu_arena_alloc(&s->arena, (OWN_MAX + o->n_pmix_server_env + 1) * sizeof *env), **next = env;
	*next++ = "PATH=/usr/bin:/bin";
	*next++ = "HOME=/";
	*next++ = mu_arena_printf(&s->arena, "TMPDIR=%s", tmpdir); /* libpmix's default for other files */
	*next++ = "MUSTER_PMI_ROUTING=1"; /* muster-pmix of 0.7.0 reads it. */
	if (o->container)
		*next++ = NO_UID_CHECK;
	for (size_t i = 0; i < o->n_pmix_server_env; i++)
		*next++ = o->pmix_server_env[i];
	return env;
}

static void run(struct shep_step *s, int fd, const char *program, char *tmpdir)
{
	const Mu__StepOrder *o = s->order;
	char nspace[64], index[16], size[16];
	char *argv[] = {"muster-pmix",	nspace, o->step_node_list ? o->step_node_list : o->node,
			o->pmi_mapping, index,	size,
			tmpdir,		NULL};
	snprintf(nspace, sizeof nspace, "muster.%u.%u", o->pmix_job ? o->pmix_job : o->job, o->step);
	snprintf(index, sizeof index, "%u", o->step_node_index);
	snprintf(size, sizeof size, "%u", o->step_ntasks ? o->step_ntasks : (uint32_t)o->n_task);
	int null_fd = open("/dev/null", O_RDWR | O_CLOEXEC);
	for (int i = 0; i < 3; i++)
		dup2(null_fd, i);
	if (shep_as_user(s) || dup2(fd, EXE_FD_PMIX) < 0 || chdir("/"))
		_exit(254);
	execve(program, argv, server_env(s, tmpdir));
	_exit(127);
}

static int start(struct shep_step *s, struct mu_err *err)
{
	char program[4096], *tmpdir = NULL;
	int pair[2], enter_errno;
	ssize_t len = readlink("/proc/self/exe", program, sizeof program - sizeof "muster-pmix");
	char *slash = len > 0 ? memrchr(program, '/', (size_t)len) : NULL;
	if (!slash)
		return mu_fail(err, MU_EIO, "cannot locate muster-pmix: %s", strerror(errno));
	memcpy(slash + 1, "muster-pmix", sizeof "muster-pmix");
	if (access(program, X_OK))
		return mu_fail(err, MU_EIO,
			       "--mpi=pmix needs %s (build Muster with libpmix-dev installed): %s", program,
			       strerror(errno));
	if (make_tmpdir(s, &tmpdir, err))
		return MU_EIO;
	make_spool_dir(s);
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair))
		return mu_fail(err, MU_EIO, "cannot create the PMIx socket: %s", strerror(errno));
	int high = fcntl(pair[1], F_DUPFD_CLOEXEC, HIGH_FD);
	pid_t pid = high < 0 ? -1 : exe_cgroup_fork(&s->door, &enter_errno);
	if (pid == 0) {
		if (enter_errno)
			_exit(254);
		run(s, high, program, tmpdir);
	}
	close(pair[1]);
	if (high >= 0)
		close(high);
	s->pmix.fd = pair[0];
	s->pmix_pid = pid;
	return pid < 0 ? mu_fail(err, MU_EIO, "muster-pmix cannot be started: %s", strerror(errno)) : 0;
}

/* "NAME=VALUE" words, each ended by a NUL byte. */
static int keep_env(struct shep_step *s, size_t place, const struct mu_buf *words, struct mu_err *err)
{
	struct shep_task *t = &s->task[place];
	if (!shep_budget_store(s, words->len, 0))
		return mu_fail(err, MU_ELIMIT, "muster-pmix returned too large an environment");
	t->pmix_env = mu_arena_alloc(&s->arena, SHEP_PMI_ENV * sizeof *t->pmix_env);
	if (s->order->container)
		t->pmix_env[t->pmix_env_count++] = NO_UID_CHECK;
	for (size_t at = 0; at < words->len;) {
		const char *word = (const char *)words->data + at;
		size_t len = strnlen(word, words->len - at);
		if (t->pmix_env_count == SHEP_PMI_ENV || at + len == words->len)
			return mu_fail(err, MU_EPROTO,
				       "muster-pmix returned too many environment variables for a task");
		t->pmix_env[t->pmix_env_count++] = mu_arena_strdup(&s->arena, word);
		at += len + 1;
	}
	return 0;
}

int shep_pmix_open(struct shep_step *s, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf whole = {0};
	struct stream_frame f;
	int code = 0;
	if (!s->order->pmix)
		return 0;
	if (!s->order->pmi_mapping)
		return mu_fail(err, MU_EINVAL, "the step's tasks are spread too unevenly for PMIx");
	code = start(s, err);
	for (size_t ready = 0; code == 0 && ready < s->task_count;) {
		code = stream_read_frame(s->pmix.fd, &s->pmix.reader, READY_MSEC, &f, err);
		if (code)
			return mu_wrap(err, "muster-pmix failed to start (it needs libpmix.so.2 on the node)");
		if (f.kind == EXE_PMIX_FAIL)
			return mu_fail(err, MU_EINTERNAL, "muster-pmix: %.*s", (int)f.payload.len,
				       (const char *)f.payload.data);
		if (f.kind != EXE_PMIX_ENV || f.channel != ready || stream_join(&whole, &f) != 1)
			continue;
		code = keep_env(s, ready++, &whole, err);
		mu_buf_reset(&whole);
	}
	return code;
}

/* Adds F to WHOLE, and passes a complete message on to TO as KIND. */
static void relay(struct shep_step *s, struct mu_buf whole[PMI_CHANNELS], const struct stream_frame *f,
		  struct shep_peer *to, uint8_t kind)
{
	int code = s->record.phase < STEP_PHASE(KILLING) ? pmi_stream_join(whole, f) : 0;
	if (code == 0)
		return;
	if (code != 1) {
		shep_say(s, "the PMIx data of one exchange on %s exceeds the limit of %d MiB", s->order->node,
			 PMI_DATA_MAX_MIB);
		shep_end(s, END_NONE, 0, true);
		return;
	}
	struct mu_buf *message = &whole[f->channel];
	if (to->fd >= 0)
		stream_put(&to->out, kind, f->channel, message->len ? (char *)message->data : "", message->len);
	mu_buf_free(message);
}

void shep_pmix_frame(struct shep_step *s, const struct stream_frame *f)
{
	relay(s, s->pmix_whole, f, &s->pmix, EXE_PMIX_FENCE);
}

static void take_frame(struct shep_step *s, const struct stream_frame *f)
{
	uint32_t code = 0;
	switch (f->kind) {
	case EXE_PMIX_FENCE:
		relay(s, s->pmix_fresh, f, &s->srun, STREAM_PMI);
		break;
	case EXE_PMIX_ABORT:
		stream_get_u32(f, &code);
		shep_say(s, "a task aborted the step through PMIx, exit code %u", code);
		shep_abort(s, (int32_t)code);
		break;
	case EXE_PMIX_FAIL:
		shep_say(s, "muster-pmix: %.*s", (int)f->payload.len, (const char *)f->payload.data);
		break;
	default:
		break;
	}
}

void shep_pmix_read(struct shep_step *s)
{
	uint8_t chunk[16384];
	struct stream_frame f;
	int code = 0;
	ssize_t n = recv(s->pmix.fd, chunk, sizeof chunk, MSG_DONTWAIT);
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n > 0)
		stream_feed(&s->pmix.reader, chunk, (size_t)n);
	while (n > 0 && (code = stream_next(&s->pmix.reader, &f)) > 0)
		take_frame(s, &f);
	if (n > 0 && code == 0)
		return;
	shep_peer_close(&s->pmix);
	if (step_is_active(&s->record) && s->tasks_live) {
		shep_say(s, "muster-pmix exited before the tasks of StepId=%u.%s finished", s->order->job,
			 s->word);
		shep_end(s, END_NONE, 0, true);
	}
}

void shep_pmix_close(struct shep_step *s)
{
	shep_peer_close(&s->pmix);
	for (int channel = 0; channel < PMI_CHANNELS; channel++) {
		mu_buf_free(&s->pmix_whole[channel]);
		mu_buf_free(&s->pmix_fresh[channel]);
	}
}
