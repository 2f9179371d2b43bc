/* log/ctld/commit/long_slice.c: see long_slice.h. */
#include "log/ctld/commit/long_slice.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/req.h"
#include "log/os/diag.h"
#include "log/os/fds.h"
#include "log/os/files.h"
#include "proto/schema/pb.h"

enum { OUTPUT_MAX = 64 << 20 };

/* Unlike glibc, the sanitizers do not release their allocator's locks in a child. */
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
enum { CAN_FORK = false };
#else
enum { CAN_FORK = true };
#endif

struct child {
	uv_poll_t poll;
	pid_t pid;
	int fd;
	bool has_exited;
	struct mu_buf output;
	struct ctl_long_slice slice;
};

static struct child *running;

static _Noreturn void run_child(const struct sch_state *st, pid_t parent, int fd)
{
	struct mu_arena arena = {0};
	struct mu_buf bytes = {0};
	Mu__Event *event = NULL;
	sigset_t all;

	sigfillset(&all);
	sigprocmask(SIG_SETMASK, &all, NULL);
	if (prctl(PR_SET_PDEATHSIG, SIGKILL) || getppid() != parent || dup2(fd, STDOUT_FILENO) < 0)
		_exit(1);
	fds_close_range(STDERR_FILENO + 1, ~0U, 0);
	(void)prctl(PR_SET_NAME, "muster-decide");
	sch_decide(st, CTL_DECIDE_STEPS, &arena, &event);
	if (event)
		mu_pb_pack(&event->base, &bytes);
	_exit(files_write_fd(STDOUT_FILENO, bytes.data, bytes.len) ? 1 : 0);
}

/* Only its exit closes the child's end of the pipe. */
static void on_output(uv_poll_t *poll, int status, int events)
{
	struct child *child = poll->data;
	int rc = files_read_fd(child->fd, OUTPUT_MAX, &child->output);

	if (rc == -EAGAIN)
		return;
	if (rc)
		kill(child->pid, SIGKILL);
	child->slice.has_failed = rc != 0;
	child->has_exited = true;
	uv_poll_stop(poll);
}

static void on_closed(uv_handle_t *poll)
{
	struct child *child = poll->data;

	close(child->fd);
	mu_buf_free(&child->output);
	free(child);
}

/* Returns 0 or an errno value. */
static int start_child(struct ctl *c)
{
	pid_t parent = getpid();
	int ends[2];

	if (pipe2(ends, O_CLOEXEC))
		return errno;
	struct child *child = calloc(1, sizeof *child);

	if (!child || uv_poll_init(&c->loop, &child->poll, ends[0]))
		diag_fatal("Cannot watch the scheduling process: out of memory.");
	child->poll.data = child;
	child->fd = ends[0];
	child->slice = (struct ctl_long_slice){c->term, sch_pos(c->st), .began_usec = ctl_mono_usec()};
	child->pid = fork();
	if (child->pid == 0)
		run_child(c->st, parent, ends[1]);
	int error = errno;

	close(ends[1]);
	if (child->pid < 0) {
		uv_close((uv_handle_t *)&child->poll, on_closed);
		return error;
	}
	uv_poll_start(&child->poll, UV_READABLE, on_output);
	running = child;
	return 0;
}

bool ctl_long_slice_start(struct ctl *c)
{
	static int last_error;

	if (!CAN_FORK)
		return false;
	int error = start_child(c);

	if (error && error != last_error)
		diag_error("Cannot start a scheduling process: %s. Long slices delay all requests until the "
			   "controller "
			   "has enough memory, processes and open files.",
			   strerror(error));
	last_error = error;
	return !error;
}

bool ctl_long_slice_is_running(void)
{
	return running != NULL;
}

bool ctl_long_slice_take(struct ctl *c, struct ctl_long_slice *ret)
{
	struct child *child = running;
	int status = 0;

	if (!child || !child->has_exited)
		return false;
	*ret = child->slice;
	if (TEMP_FAILURE_RETRY(waitpid(child->pid, &status, 0)) < 0 || status)
		ret->has_failed = true;
	if (!ret->has_failed && child->output.len) {
		mu_arena_reset(&c->scratch);
		ret->event = (Mu__Event *)mu_pb_unpack(&mu__event__descriptor, child->output.data,
						       child->output.len, &c->scratch);
		ret->has_failed = !ret->event;
	}
	if (ret->has_failed)
		diag_error("The scheduling process for log position %llu failed (%s); the controller "
			   "computes the slice itself.",
			   (unsigned long long)ret->basis,
			   WIFSIGNALED(status) ? strsignal(WTERMSIG(status)) : "no result");
	uv_close((uv_handle_t *)&child->poll, on_closed);
	running = NULL;
	return true;
}

bool ctl_long_slice_delays(const struct ctl_req *req)
{
	switch (req->request->ask_case) {
	case MU__REQUEST__ASK_KILL:
	case MU__REQUEST__ASK_EVENT:
	case MU__REQUEST__ASK_CRON_TABLE:
	case MU__REQUEST__ASK_RECONFIGURE:
		return running && !req->author->node;
	default:
		return false;
	}
}
