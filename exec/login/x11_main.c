/* exec/login/x11_main.c: muster-x11, the display of one job on one node.
 *
 * The agent starts it as root with the descriptors of exec/common/extern_step.h. It joins the job, becomes the
 * job's user and makes a cookie that only this user can read. Clients that present it are forwarded to the submit
 * host. It exits when that connection ends. */
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "exec/cgroup/cgroup_join.h"
#include "exec/common/extern_step.h"
#include "exec/common/oom_score.h"
#include "exec/common/private_mounts.h"
#include "exec/login/x11_authority.h"
#include "proto/schema/pb.h"
#include "proto/schema/wire.pb-c.h"

enum { LISTENERS = 2, PENDING_MAX = 128, REASON_BYTES = 64 };

/* A client whose setup request is not complete yet. */
struct pending {
	int fd; /* -1: unused */
	size_t len;
	uint8_t setup[X11_SETUP_BYTES];
};

struct display {
	uint8_t cookie[X11_COOKIE_BYTES];
	int listener[LISTENERS];
	struct x11_link *link;
	struct pending pending[PENDING_MAX];
	size_t next; /* Slots are used in turn, so that idle connections cannot keep the job's clients out. */
};

static const Mu__X11Tunnel *read_tunnel(struct mu_arena *arena)
{
	off_t size = lseek(EXE_X11_FD_FILE, 0, SEEK_END);
	uint8_t *bytes = size > 0 ? mu_arena_alloc(arena, (size_t)size) : NULL;

	if (!bytes || pread(EXE_X11_FD_FILE, bytes, (size_t)size, 0) != size)
		return NULL;
	const Mu__X11Tunnel *tunnel =
	    (Mu__X11Tunnel *)mu_pb_unpack(&mu__x11_tunnel__descriptor, bytes, (size_t)size, arena);

	return tunnel && tunnel->step && tunnel->step->cgroup && tunnel->authority ? tunnel : NULL;
}

static int join_job(const Mu__StepOrder *step, struct mu_err *err)
{
	struct exe_cgroup_host host;

	if (exe_cgroup_probe_for(step->cgroup, &host, err) || exe_cgroup_join(&host, step->cgroup, err) ||
	    exe_private_mounts_enter(step, err))
		return err->code;
	exe_oom_score_reset();
	if (getuid() == 0 &&
	    (setgroups(step->n_groups, step->groups) || setresgid(step->gid, step->gid, step->gid) ||
	     setresuid(step->uid, step->uid, step->uid)))
		return mu_fail(err, MU_EPERM, "cannot switch to uid %u: %s", step->uid, strerror(errno));
	return 0;
}

/* The reply "Failed" of the X11 protocol, whose reason clients print. */
static void refuse_client(const struct pending *p, const char *reason)
{
	enum { HEADER = 8, PROTOCOL_MAJOR = 11 };
	uint8_t reply[HEADER + REASON_BYTES] = {0, (uint8_t)strlen(reason)}, unread[256];
	size_t low_byte = p->setup[0] == 'B';

	reply[2 + low_byte] = PROTOCOL_MAJOR;
	reply[6 + low_byte] = REASON_BYTES / 4;
	(void)snprintf((char *)reply + HEADER, REASON_BYTES, "%s", reason);
	(void)recv(p->fd, unread, sizeof unread, MSG_DONTWAIT); /* or closing would reset the connection */
	(void)send(p->fd, reply, sizeof reply, MSG_DONTWAIT | MSG_NOSIGNAL);
	close(p->fd);
}

static void read_setup(struct display *d, struct pending *p)
{
	enum { LENGTHS = 4, COOKIE_AT = X11_SETUP_BYTES - X11_COOKIE_BYTES };
	uint8_t expected[X11_SETUP_BYTES];
	ssize_t n = recv(p->fd, p->setup + p->len, sizeof p->setup - p->len, MSG_DONTWAIT);

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	p->len += n > 0 ? (size_t)n : 0;
	x11_setup_make(p->setup, d->cookie, expected);
	bool fits = p->len < X11_SETUP_HEADER ||
		    memcmp(p->setup + X11_SETUP_KEPT, expected + X11_SETUP_KEPT, LENGTHS) == 0;

	if (n > 0 && fits && p->len < sizeof p->setup)
		return;
	if (n <= 0)
		close(p->fd);
	else if (!fits || sodium_memcmp(p->setup + COOKIE_AT, d->cookie, sizeof d->cookie) != 0)
		refuse_client(p, "X11 forwarding: this display belongs to a job; check XAUTHORITY");
	else if (!x11_link_open(d->link, p->fd, p->setup))
		refuse_client(p, "X11 forwarding: the job has too many clients on this node");
	p->fd = -1;
}

static void accept_client(struct display *d, int listener)
{
	int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC), on = 1;
	struct pending *p = &d->pending[d->next];

	if (fd < 0)
		return;
	(void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
	if (p->fd >= 0)
		close(p->fd);
	*p = (struct pending){.fd = fd};
	d->next = (d->next + 1) % PENDING_MAX;
}

static bool serve(struct display *d)
{
	struct pollfd watched[LISTENERS + PENDING_MAX + X11_LINK_WATCHED];
	struct pollfd *pending = watched + LISTENERS, *link = pending + PENDING_MAX;

	for (size_t i = 0; i < LISTENERS; i++)
		watched[i] = (struct pollfd){d->listener[i], POLLIN, 0};
	for (size_t i = 0; i < PENDING_MAX; i++)
		pending[i] = (struct pollfd){d->pending[i].fd, POLLIN, 0};
	if (poll(watched, LISTENERS + PENDING_MAX + x11_link_watch(d->link, link), -1) < 0)
		return errno == EINTR;
	for (size_t i = 0; i < PENDING_MAX; i++)
		if (pending[i].revents)
			read_setup(d, &d->pending[i]);
	for (size_t i = 0; i < LISTENERS; i++)
		if (watched[i].revents)
			accept_client(d, d->listener[i]);
	return x11_link_serve(d->link, link);
}

static void put_reply(struct mu_buf *out, const struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf body = {0};
	Mu__StepRefused refused = MU__STEP_REFUSED__INIT;

	refused.has_code = 1;
	refused.code = err->code;
	refused.text = (char *)err->text;
	if (err->code)
		mu_pb_pack(&refused.base, &body);
	stream_put(out, err->code ? STREAM_REFUSED : STREAM_GRANTED, 0, body.data, body.len);
}

int main(void)
{
	static struct display d;
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(stream_reader_free) struct stream_reader reader = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	const Mu__X11Tunnel *tunnel = read_tunnel(&arena);
	struct mu_err err = {0};

	d.listener[0] = EXE_X11_FD_IPV4;
	d.listener[1] = fcntl(EXE_X11_FD_IPV6, F_GETFD) < 0 ? -1 : EXE_X11_FD_IPV6;
	if (!tunnel || sodium_init() < 0 ||
	    stream_import(&reader, &out, (struct mu_view){tunnel->link.data, tunnel->link.len})) {
		(void)fputs("muster-x11 is started by muster-agent for srun --x11\n", stderr);
		return 1;
	}
	randombytes_buf(d.cookie, sizeof d.cookie);
	int code = join_job(tunnel->step, &err) || x11_authority_add(tunnel, d.cookie, &err);

	put_reply(&out, &err);
	if (code) {
		(void)stream_send(EXE_X11_FD_LINK, &reader, &out, NULL);
		return 1;
	}
	for (size_t i = 0; i < PENDING_MAX; i++)
		d.pending[i].fd = -1;
	d.link = x11_link_new(EXE_X11_FD_LINK, &reader, &out, NULL, NULL);
	while (serve(&d))
		;
	x11_link_free(d.link);
	return 0;
}
