/* exec/stepd/shepherd_control.c: what the agent asks of a shepherd. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "exec/common/shepherd.h"
#include "exec/stepd/shepherd_common.h"
#include "exec/stepd/shepherd_control.h"
#include "exec/stepd/shepherd_memory_limit.h"
#include "exec/stepd/shepherd_output.h"
#include "exec/stepd/shepherd_step.h"
#include "exec/common/spool.h"
#include "exec/stepd/shepherd_usage.h"
#include "exec/stepd/shepherd_watch.h"
#include "proto/base/map.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"

int shep_control_listen(struct shep_step *s, struct mu_err *err)
{
	struct sockaddr_un a = {.sun_family = AF_UNIX};
	char name[32];
	snprintf(name, sizeof name, "step_%s.sock", s->word);
	/* The spool's path may be longer than a socket address: the folder's descriptor is short. */
	snprintf(a.sun_path, sizeof a.sun_path, "/proc/self/fd/%d/%s", s->dir, name);
	unlinkat(s->dir, name, 0);
	s->listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	mode_t old = umask(0177);
	int code = s->listener < 0 || bind(s->listener, (struct sockaddr *)&a, sizeof a) ||
		   listen(s->listener, SOMAXCONN);
	int error = errno;
	umask(old);
	return code ? mu_fail(err, MU_EIO, "control socket %s: %s", name, strerror(error)) : 0;
}

void shep_control_add(struct shep_step *s, int fd)
{
	for (size_t i = 0; i < SHEP_CONTROLS; i++)
		if (s->control[i].fd < 0) {
			s->control[i].fd = fd;
			if (s->facts.runs_program)
				stream_put(&s->control[i].out, EXE_SHEPHERD_STARTED, 0, NULL, 0);
			return;
		}
	close(fd);
}

/* A task that crashes in a plugin closes its launch pipe too, just before its end is seen. The delay tells that from an
 * exec, and spares short steps the message. */
enum { START_CHECK_USEC = 250000 };

void shep_control_launch_over(struct shep_step *s)
{
	s->start_check_boot_usec = exe_boot_usec() + START_CHECK_USEC;
}

static bool tasks_run_program(const struct shep_step *s)
{
	bool any_alive = false;
	for (size_t i = 0; i < s->task_count; i++) {
		if (s->task[i].launch_fd >= 0)
			return false;
		any_alive = any_alive || !s->task[i].ended;
	}
	return any_alive && step_is_active(&s->record) && !s->failure;
}

void shep_control_timer(struct shep_step *s, int64_t now_boot_usec)
{
	if (!s->start_check_boot_usec || now_boot_usec < s->start_check_boot_usec)
		return;
	s->start_check_boot_usec = 0;
	s->facts.runs_program = tasks_run_program(s);
	for (size_t i = 0; s->facts.runs_program && i < SHEP_CONTROLS; i++)
		if (s->control[i].fd >= 0)
			stream_put(&s->control[i].out, EXE_SHEPHERD_STARTED, 0, NULL, 0);
}

void shep_control_accept(struct shep_step *s)
{
	int fd = accept4(s->listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
	struct ucred who;
	socklen_t len = sizeof who;
	if (fd < 0)
		return;
	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &who, &len) || (who.uid != 0 && who.uid != getuid()))
		close(fd);
	else
		shep_control_add(s, fd);
}

void shep_signal_owed(struct shep_task *t)
{
	for (int number = 1; t->owed; number++) {
		if ((t->owed & 1ULL << (number - 1)) && t->pid && !t->exited)
			kill(t->pid, number);
		t->owed &= ~(1ULL << (number - 1));
	}
}

enum { STATE_PIDS_MAX = 1024 };
struct pid_list {
	uint32_t *pid;
	size_t count;
};

static void add_pid(void *arg, pid_t pid)
{
	struct pid_list *l = arg;
	if (l->count < STATE_PIDS_MAX)
		l->pid[l->count++] = (uint32_t)pid;
}

static void answer_state(struct shep_step *s, struct shep_peer *p)
{
	Mu__StepState m = MU__STEP_STATE__INIT;
	Mu__Usage usage = MU__USAGE__INIT;
	m.has_pid = m.has_start_usec = 1;
	m.pid = (uint32_t)getpid();
	m.start_usec = s->start_usec;
	shep_usage(s, &usage);
	m.usage = &usage;
	uint32_t pid[STATE_PIDS_MAX];
	struct pid_list list = {pid, 0};
	exe_cgroup_each(&s->host, s->order->cgroup, add_pid, &list);
	m.process = pid;
	m.n_process = list.count;
	uint32_t task_pid[STATE_PIDS_MAX];
	for (size_t i = 0; i < s->task_count && s->task_count <= STATE_PIDS_MAX; i++)
		task_pid[m.n_task_pid++] = s->task[i].exited ? 0 : (uint32_t)s->task[i].pid;
	m.task_pid = task_pid;
	MU_CLEANUP(mu_buf_free) struct mu_buf b = {0};
	mu_pb_pack(&m.base, &b);
	stream_put(&p->out, EXE_SHEPHERD_STATE, 0, b.data, b.len);
}

static void take_watch(struct shep_step *s, struct shep_peer *p, struct mu_view link)
{
	int fd = p->passed[0] - 1;
	p->passed[0] = 0;
	if (fd >= 0 && s->order->streamed && !step_has_ended(&s->record))
		shep_watch_add(s, fd, link);
	else if (fd >= 0)
		close(fd);
}

/* The time for srun to pass on a signal of scancel --full. */
enum { FORWARD_USEC = 1000000 };

static void take_frame(struct shep_step *s, struct shep_peer *p, const struct stream_frame *f)
{
	uint32_t w[4] = {0};
	for (size_t i = 0; i < 4 && f->payload.len >= 4 * (i + 1); i++)
		w[i] = mu_get_be32(f->payload.data + 4 * i);
	switch (f->kind) {
	case EXE_SHEPHERD_SIGNAL:
		if (step_is_active(&s->record))
			shep_note_cause(s, w[2], w[3]);
		if (w[0] == SIGTERM || w[0] == SIGKILL)
			shep_say_cancelled(s);
		if (!w[0] || w[0] > (uint32_t)SIGRTMAX || s->record.phase > STEP_PHASE(STOPPING))
			break;
		/* The script may die of the signal, and its end kills srun. */
		if (s->order->step == MU_STEP_BATCH && !w[1] && (w[0] == SIGUSR1 || w[0] == SIGUSR2))
			s->forward_boot_usec = exe_boot_usec() + FORWARD_USEC;
		if (w[1] || s->order->step == MU_STEP_BATCH) /* scancel --full names the script's children. */
			shep_signal(s, (int)w[0], w[1] != 0);
		else
			shep_signal_step(s, (int)w[0]);
		break;
	case EXE_SHEPHERD_END:
		shep_end(s, w[0], w[1], w[2] != 0);
		break;
	case EXE_SHEPHERD_LIMIT:
		if (f->payload.len >= 8) {
			int64_t sec = (int64_t)mu_get_be64(f->payload.data);
			s->facts.deadline_usec = sec > 0 ? s->start_boot_usec + sec * 1000000 : 0;
		}
		break;
	case EXE_SHEPHERD_MEMORY_LIMIT:
		shep_memory_limit_set(s, f->payload);
		break;
	case EXE_SHEPHERD_ASK:
		answer_state(s, p);
		break;
	case EXE_SHEPHERD_OUTPUT:
		shep_output_answer(s, &p->out);
		break;
	case EXE_SHEPHERD_FREEZE:
		s->frozen = true;
		exe_cgroup_freeze(&s->host, s->order->cgroup, w[0] != 0, NULL);
		break;
	case EXE_SHEPHERD_ATTACH:
		take_watch(s, p, f->payload);
		break;
	case EXE_SHEPHERD_SAY:
		if (f->channel)
			s->failure_line = mu_arena_printf(&s->arena, "%.*s", (int)f->payload.len, (const char *)f->payload.data);
		else
			shep_say(s, "%.*s", (int)f->payload.len, (const char *)f->payload.data);
		break;
	case EXE_SHEPHERD_NODE_FAILED:
		shep_notify(s, STREAM_NOTICE_NODE_FAILED, f->payload);
		break;
	case EXE_SHEPHERD_STAY:
		p->stays = true;
		p->next = f->channel;
		break;
	case EXE_SHEPHERD_GPUS:
		shep_usage_gpus(s, f->payload);
		break;
	default: /* of a newer agent: nothing that we could do */
		break;
	}
}

/* A read ends behind the bytes that descriptors came with: there are never those of two frames to keep. */
static ssize_t receive(struct shep_peer *p, uint8_t *chunk, size_t len)
{
	union {
		struct cmsghdr align;
		char room[CMSG_SPACE(SHEP_PASSED * sizeof(int))];
	} control;
	struct iovec io = {chunk, len};
	struct msghdr m = {.msg_iov = &io,
			   .msg_iovlen = 1,
			   .msg_control = control.room,
			   .msg_controllen = sizeof control.room};
	ssize_t n = recvmsg(p->fd, &m, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
	struct cmsghdr *c = n > 0 ? CMSG_FIRSTHDR(&m) : NULL;
	if (!c || c->cmsg_level != SOL_SOCKET || c->cmsg_type != SCM_RIGHTS)
		return n;
	for (size_t i = 0; i < SHEP_PASSED; i++) {
		int fd = -1;
		if (c->cmsg_len >= CMSG_LEN((i + 1) * sizeof fd))
			memcpy(&fd, CMSG_DATA(c) + i * sizeof fd, sizeof fd);
		if (p->passed[i])
			close(p->passed[i] - 1);
		p->passed[i] = fd + 1;
	}
	return n;
}

bool shep_control_next(struct shep_peer *p, struct stream_frame *ret)
{
	uint8_t chunk[1024];
	for (int code = 0; code == 0;) {
		struct pollfd wait = {p->fd, POLLIN, 0};
		if (poll(&wait, 1, -1) < 0 && errno != EINTR)
			return false;
		ssize_t n = receive(p, chunk, sizeof chunk);
		if (n < 0 && (errno == EAGAIN || errno == EINTR))
			continue;
		if (n <= 0)
			return false;
		stream_feed(&p->reader, chunk, (size_t)n);
		/* What else comes was meant for the step that is over. */
		while ((code = stream_next(&p->reader, ret)) > 0)
			if (ret->kind == EXE_SHEPHERD_NEXT)
				return p->passed[0] && p->passed[1] && ret->channel == p->next;
	}
	return false;
}

void shep_control_take_frames(struct shep_step *s, struct shep_peer *p)
{
	struct stream_frame f;
	int code = 0;
	while (p->fd >= 0 && (code = stream_next(&p->reader, &f)) > 0)
		take_frame(s, p, &f);
	if (code < 0)
		shep_peer_close(p);
}

void shep_control_read(struct shep_step *s, struct shep_peer *p)
{
	uint8_t chunk[1024];
	ssize_t n = receive(p, chunk, sizeof chunk);
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n <= 0) {
		shep_peer_close(p);
		return;
	}
	stream_feed(&p->reader, chunk, (size_t)n);
	shep_control_take_frames(s, p);
}
