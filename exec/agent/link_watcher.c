/* exec/agent/link_watcher.c: see link_watcher.h. */
#include "exec/agent/link_watcher.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "log/os/clock.h"
#include "log/os/spawn.h"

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

	if (!source.reading || prctl(PR_SET_PDEATHSIG, SIGKILL))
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

/* Returns 0 or a negated errno value. */
static int spawn_watcher(const char *gpus, int page_fd, struct link_watcher *w)
{
	char *argv[] = {(char *)"muster-agent", (char *)"--" LINK_WATCHER_OPTION, (char *)gpus, NULL};
	struct spawn spawn = {.argv = argv, .program = "/proc/self/exe", .isolation = SPAWN_GROUP};
	int pair[2];

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair))
		return -errno;
	spawn.fd[SOCKET_FD] = SPAWN_FD(pair[1]);
	spawn.fd[PAGE_FD] = SPAWN_FD(page_fd);
	int rc = spawn_start(&spawn, &w->pid);

	close(pair[1]);
	if (rc)
		close(pair[0]);
	else
		w->fd = pair[0];
	return rc;
}

int link_watcher_start(struct link_watcher *w, const char *gpus, struct mu_err *err)
{
	struct link_watcher started = {0};
	int page_fd = memfd_create("links", MFD_CLOEXEC);

	if (page_fd >= 0 && ftruncate(page_fd, EXE_LINK_PATH_BYTES) == 0)
		started.reading = map_page(page_fd);
	int rc = started.reading ? spawn_watcher(gpus, page_fd, &started) : -errno;

	if (page_fd >= 0)
		close(page_fd);
	if (rc == 0) {
		*w = started;
		return 0;
	}
	if (started.reading)
		(void)munmap(started.reading, EXE_LINK_PATH_BYTES);
	return mu_fail(err, MU_EIO, "cannot start the link watcher: %s", strerror(-rc));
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
