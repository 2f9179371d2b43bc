/* exec/agent/gpu_process.c: starting, reading and stopping a GPU watcher process. */
#include "exec/agent/gpu_process.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "exec/common/spool.h"
#include "log/os/fds.h"
#include "proto/schema/pb.h"

static _Noreturn void become_watcher(const char *how, int fd)
{
	sigset_t none;
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (fd == EXE_GPU_FD ? fcntl(fd, F_SETFD, 0) : dup2(fd, EXE_GPU_FD) < 0)
		_exit(126);
	fds_close_range(EXE_GPU_FD + 1, ~0U, 0);
	execl("/proc/self/exe", "muster-agent", "--watch-gpus", how, NULL);
	_exit(127);
}

int gpu_process_start(struct gpu_process *p, const char *how, const Mu__GpuReport *cards, int epoll_fd,
		      struct mu_err *err)
{
	struct epoll_event event = {.events = EPOLLIN | EPOLLET};
	int fd[2];
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fd))
		return mu_fail(err, MU_EIO, "cannot start the GPU watcher: %s", strerror(errno));
	pid_t pid = epoll_ctl(epoll_fd, EPOLL_CTL_ADD, fd[0], &event) ? -1 : fork();
	if (pid == 0)
		become_watcher(how, fd[1]);
	int code = pid < 0 ? mu_fail(err, MU_EIO, "cannot start the GPU watcher: %s", strerror(errno)) : 0;
	close(fd[1]);
	if (code) {
		close(fd[0]);
		return code;
	}
	*p = (struct gpu_process){.pid = pid, .fd = fd[0], .heard_boot_usec = exe_boot_usec()};
	/* The watcher reads this before it calls the driver. If it is dead already, it is reaped as usual. */
	exe_gpu_send(p->fd, cards);
	return 0;
}

Mu__GpuReport *gpu_process_read(struct gpu_process *p, struct mu_arena *arena)
{
	uint8_t chunk[16384];
	struct stream_frame frame;
	while (p->pid) {
		int code = stream_next(&p->reader, &frame);
		if (code == 0) {
			ssize_t n = recv(p->fd, chunk, sizeof chunk, MSG_DONTWAIT);
			if (n <= 0)
				return NULL;
			stream_feed(&p->reader, chunk, (size_t)n);
			continue;
		}
		code = code < 0 ? code : stream_join(&p->message, &frame);
		if (code == 0)
			continue;
		Mu__GpuReport *report = NULL;
		if (code > 0)
			report = (Mu__GpuReport *)mu_pb_unpack(&mu__gpu_report__descriptor, p->message.data,
							       p->message.len, arena);
		mu_buf_reset(&p->message);
		if (!report)
			kill(p->pid, SIGKILL);
		p->heard_boot_usec = exe_boot_usec();
		return report;
	}
	return NULL;
}

void gpu_process_stop(struct gpu_process *p, bool at_once)
{
	if (!p->pid)
		return;
	if (at_once)
		kill(p->pid, SIGKILL);
	p->killed = p->killed || at_once;
	shutdown(p->fd, SHUT_WR);
	if (!p->stop_boot_usec)
		p->stop_boot_usec = exe_boot_usec();
}

void gpu_process_close(struct gpu_process *p)
{
	if (p->pid)
		close(p->fd);
	stream_reader_free(&p->reader);
	mu_buf_free(&p->message);
	*p = (struct gpu_process){0};
}
