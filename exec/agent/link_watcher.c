/* exec/agent/link_watcher.c: see link_watcher.h. */
#include "exec/agent/link_watcher.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "log/os/clock.h"
#include "log/os/fds.h"

enum { SOCKET_FD = 3, PAGE_FD = 4, STATES_MSEC = 1000 };

static size_t scan_bytes(uint32_t count)
{
	return offsetof(struct exe_link_scan, link) + count * sizeof(struct exe_link_reading);
}

static char *map_page(int fd)
{
	void *page = mmap(NULL, EXE_LINK_PATH_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);

	return page == MAP_FAILED ? NULL : page;
}

int link_watcher_main(const char *gpus)
{
	static struct exe_link_scan scan;
	struct exe_link_source source = {.root = exe_link_root(), .gpus = gpus, .reading = map_page(PAGE_FD)};
	struct pollfd agent = {.fd = SOCKET_FD, .events = POLLIN};
	int64_t due_usec = 0;

	if (!source.reading)
		return 1;
	for (;;) {
		if (clock_mono_usec() >= due_usec || exe_link_states_differ(&source, &scan)) {
			due_usec = clock_mono_usec() + LINK_SCAN_USEC;
			exe_link_scan(&source, &scan);
			if (send(SOCKET_FD, &scan, scan_bytes(scan.count), MSG_NOSIGNAL) < 0)
				return 0;
		}
		while (poll(&agent, 1, due_usec ? STATES_MSEC : 0) > 0) {
			if (recv(SOCKET_FD, &scan.request, sizeof scan.request, 0) != sizeof scan.request)
				return 0;
			due_usec = 0;
		}
	}
}

static _Noreturn void become_watcher(const char *gpus, int socket_fd, int page_fd)
{
	sigset_t none;

	(void)sigemptyset(&none);
	(void)sigprocmask(SIG_SETMASK, &none, NULL);
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	socket_fd = fcntl(socket_fd, F_DUPFD, PAGE_FD + 1);
	page_fd = fcntl(page_fd, F_DUPFD, PAGE_FD + 1);
	if (dup2(socket_fd, SOCKET_FD) < 0 || dup2(page_fd, PAGE_FD) < 0)
		_exit(126);
	fds_close_range(PAGE_FD + 1, ~0U, 0);
	execl("/proc/self/exe", "muster-agent", "--" LINK_WATCHER_OPTION, gpus, NULL);
	_exit(127);
}

int link_watcher_start(struct link_watcher *w, const char *gpus, struct mu_err *err)
{
	int pair[2] = {-1, -1}, page_fd = memfd_create("links", MFD_CLOEXEC);
	char *page = page_fd >= 0 && ftruncate(page_fd, EXE_LINK_PATH_BYTES) == 0 ? map_page(page_fd) : NULL;
	pid_t pid = page && socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) == 0 ? fork() : -1;

	if (pid == 0)
		become_watcher(gpus, pair[1], page_fd);
	int code = pid < 0 ? mu_fail(err, MU_EIO, "cannot start the link watcher: %s", strerror(errno)) : 0;

	if (page_fd >= 0)
		close(page_fd);
	if (pair[1] >= 0)
		close(pair[1]);
	if (!code) {
		*w = (struct link_watcher){.pid = pid, .fd = pair[0], .reading = page};
		return 0;
	}
	if (pair[0] >= 0)
		close(pair[0]);
	if (page)
		(void)munmap(page, EXE_LINK_PATH_BYTES);
	return code;
}

void link_watcher_request(const struct link_watcher *w, uint64_t request)
{
	if (w->pid)
		(void)send(w->fd, &request, sizeof request, MSG_NOSIGNAL | MSG_DONTWAIT);
}

bool link_watcher_read(const struct link_watcher *w, struct exe_link_scan *ret)
{
	ssize_t length = w->pid ? recv(w->fd, ret, sizeof *ret, MSG_DONTWAIT) : 0;

	return length >= (ssize_t)scan_bytes(0) && (size_t)length == scan_bytes(ret->count);
}

void link_watcher_kill(const struct link_watcher *w)
{
	if (w->pid)
		(void)kill(w->pid, SIGKILL);
}

void link_watcher_close(struct link_watcher *w)
{
	if (w->pid) {
		close(w->fd);
		(void)munmap(w->reading, EXE_LINK_PATH_BYTES);
	}
	*w = (struct link_watcher){0};
}
