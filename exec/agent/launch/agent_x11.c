/* exec/agent/launch/agent_x11.c: see agent_x11.h. */
#include "exec/agent/launch/agent_x11.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <unistd.h>

#include "exec/agent/runtime/client.h"
#include "exec/agent/runtime/env.h"
#include "exec/common/extern_step.h"
#include "exec/common/spool.h"
#include "log/auth/user_cache.h"
#include "log/net/x11_link.h"
#include "log/os/diag.h"
#include "log/os/offload.h"
#include "log/os/spawn.h"
#include "proto/config/conf.h"

/* sshd counts from 10. Starting higher keeps the two apart in a shared ~/.Xauthority. */
enum { FIRST_DISPLAY = 100, LAST_DISPLAY = 2099, BACKLOG = 128 };

struct launch {
	struct mu_arena arena;
	Mu__X11Tunnel tunnel;
	int file, ipv4, ipv6;
};

static void close_fd(int *fd)
{
	if (*fd >= 0)
		close(*fd);
	*fd = -1;
}

static void launch_done(struct launch *l)
{
	close_fd(&l->file);
	close_fd(&l->ipv4);
	close_fd(&l->ipv6);
	mu_arena_free(&l->arena);
}

/* Returns 0 or an errno value. */
static int listen_on(const struct sockaddr *address, socklen_t len, int *ret_fd)
{
	int fd = socket(address->sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	if (fd < 0 || bind(fd, address, len) || listen(fd, BACKLOG)) {
		int error = errno;

		close_fd(&fd);
		return error;
	}
	*ret_fd = fd;
	return 0;
}

/* Clients try both addresses of localhost, so another user must not hold either: it would receive the cookie. */
static int reserve_display(struct launch *l, struct mu_err *err)
{
	int error = EADDRINUSE;

	for (unsigned number = FIRST_DISPLAY; number <= LAST_DISPLAY && error == EADDRINUSE; number++) {
		in_port_t port = htons((uint16_t)(X11_FIRST_PORT + number));
		struct sockaddr_in ipv4 = {AF_INET, port, {htonl(INADDR_LOOPBACK)}, {0}};
		struct sockaddr_in6 ipv6 = {
		    .sin6_family = AF_INET6, .sin6_port = port, .sin6_addr = in6addr_loopback};

		error = listen_on((struct sockaddr *)&ipv4, sizeof ipv4, &l->ipv4);
		if (!error)
			error = listen_on((struct sockaddr *)&ipv6, sizeof ipv6, &l->ipv6);
		if (l->ipv4 >= 0 && (!error || error == EAFNOSUPPORT || error == EADDRNOTAVAIL)) {
			l->tunnel.has_number = 1;
			l->tunnel.number = number;
			l->tunnel.display = mu_arena_printf(&l->arena, "localhost:%u.0", number);
			return 0;
		}
		close_fd(&l->ipv4);
	}
	return mu_fail(err, MU_EIO, "cannot listen on a display from localhost:%d to localhost:%d: %s",
		       FIRST_DISPLAY, LAST_DISPLAY, strerror(error));
}

/* Offloaded, as is the next. Gives the file's name. */
static int create_file(const char *pattern, const void *owner_ids, struct mu_buf *out, struct mu_err *err)
{
	const uint32_t *id = owner_ids;

	mu_buf_add(out, pattern, strlen(pattern) + 1);
	MU_CLEANUP(close_fd) int fd = mkostemp((char *)out->data, O_CLOEXEC);

	if (fd >= 0 && (getuid() != 0 || fchown(fd, id[0], id[1]) == 0))
		return 0;
	int code = mu_fail(err, MU_EIO, "%s", strerror(errno));

	if (fd >= 0)
		unlink((char *)out->data);
	return code;
}

static int remove_file(const char *path, const void *data, struct mu_buf *out, struct mu_err *err)
{
	return unlink(path) ? MU_EIO : 0;
}

static void remove_temporary_authority(const Mu__X11Tunnel *tunnel)
{
	if (tunnel->temporary)
		(void)offload_call(&(struct offload){.work = remove_file, .name = tunnel->temporary}, NULL,
				   NULL);
}

/* If TmpFS is in a private directory of the job, the file goes there: the job would not see it otherwise. */
static int create_temporary_authority(const struct agent *a, struct launch *l, struct mu_err *err)
{
	const Mu__StepOrder *step = l->tunnel.step;
	const char *host_dir = mu_conf_TmpFS(a->live), *job_dir = host_dir;

	for (size_t i = 0; i < step->n_private_from && i < step->n_private_to; i++) {
		size_t len = strlen(step->private_to[i]);

		if (strncmp(job_dir, step->private_to[i], len) == 0 &&
		    (!job_dir[len] || job_dir[len] == '/')) {
			host_dir = step->private_from[i];
			job_dir = step->private_to[i];
		}
	}
	char *path = mu_arena_printf(&l->arena, "%s/.Xauthority-%u-XXXXXX", host_dir, step->job);
	const uint32_t owner[] = {step->uid, step->gid};
	MU_CLEANUP(mu_buf_free) struct mu_buf name = {0};

	if (offload_call(&(struct offload){create_file, path, owner, sizeof owner, 0, false}, &name, err))
		return mu_wrap(err, "cannot create an X authority file in %s (TmpFS)", host_dir);
	path = l->tunnel.temporary = mu_arena_strdup(&l->arena, (char *)name.data);
	l->tunnel.authority = mu_arena_printf(&l->arena, "%s%s", job_dir, strrchr(path, '/'));
	return 0;
}

static int choose_authority(const struct agent *a, const struct agent_attempt *t, struct launch *l,
			    struct mu_err *err)
{
	struct user_record user;

	if (!mu_conf_X11Parameters_home_xauthority(a->live))
		return create_temporary_authority(a, l, err);
	int code = exe_env_user(t->order, &l->arena, &user, err);

	if (code == 0)
		l->tunnel.authority = mu_arena_printf(&l->arena, "%s/.Xauthority", user.home);
	return code;
}

static int write_tunnel(const struct agent_attempt *t, struct agent_client *c, struct launch *l,
			struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf link = {0};
	MU_CLEANUP(close_fd) int dir = open(t->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	stream_export(&c->reader, &c->out, c->out_sent, &link);
	l->tunnel.has_link = 1;
	l->tunnel.link = (ProtobufCBinaryData){link.len, mu_arena_dup(&l->arena, link.data, link.len)};
	if (exe_spool_write_pb(dir, EXE_X11_FILE, &l->tunnel.base, false, err))
		return MU_EIO;
	l->file = openat(dir, EXE_X11_FILE, O_RDONLY | O_CLOEXEC);
	if (l->file < 0 || flock(l->file, LOCK_EX))
		return mu_fail(err, MU_EIO, "cannot lock %s/" EXE_X11_FILE ": %s", t->dir, strerror(errno));
	return 0;
}

/* The agent's loop reaps the process. */
static int spawn_tunnel(const struct agent *a, int link_fd, struct launch *l, struct mu_err *err)
{
	const char *slash = strrchr(a->shepherd, '/');
	char *program =
	    mu_arena_printf(&l->arena, "%.*s/muster-x11", (int)(slash - a->shepherd), a->shepherd);
	char *argv[] = {"muster-x11", NULL}, *env[] = {NULL};
	struct spawn s = {.program = program,
			  .argv = argv,
			  .env = env,
			  .dir = "/",
			  .fd = {SPAWN_NULL, SPAWN_NULL, SPAWN_NULL},
			  .isolation = SPAWN_SESSION};
	pid_t pid = 0;

	s.fd[EXE_X11_FD_FILE] = SPAWN_FD(l->file);
	s.fd[EXE_X11_FD_LINK] = SPAWN_FD(link_fd);
	s.fd[EXE_X11_FD_IPV4] = SPAWN_FD(l->ipv4);
	if (l->ipv6 >= 0)
		s.fd[EXE_X11_FD_IPV6] = SPAWN_FD(l->ipv6);
	int error = -spawn_start(&s, &pid);

	return error ? mu_fail(err, MU_EIO, "cannot start %s: %s", program, strerror(error)) : 0;
}

static int start_tunnel(const struct agent *a, const struct agent_attempt *t, struct agent_client *c,
			struct launch *l, struct mu_err *err)
{
	if (!mu_conf_PrologFlags_X11(a->live))
		return mu_fail(err, MU_EDISABLED, "X11 forwarding not available: PrologFlags lacks X11");
	if (t->order->suspended)
		return mu_fail(err, MU_EINVAL, "job %u is suspended", t->order->job);
	l->tunnel.step = exe_job_file_read(t->dir, EXE_EXTERN_FILE, &mu__step_order__descriptor, &l->arena);
	if (!l->tunnel.step)
		return mu_fail(err, MU_EDISABLED,
			       "job %u has no extern step: it started before PrologFlags=X11 was set",
			       t->order->job);
	agent_x11_clean(t);
	if (offload_probe(a->shepherd, err) || reserve_display(l, err) || choose_authority(a, t, l, err) ||
	    write_tunnel(t, c, l, err))
		return err->code;
	return spawn_tunnel(a, c->fd, l, err);
}

void agent_x11_take(struct agent *a, struct agent_client *c)
{
	MU_CLEANUP(launch_done)
	struct launch l = {.tunnel = MU__X11_TUNNEL__INIT, .file = -1, .ipv4 = -1, .ipv6 = -1};
	Mu__StepGranted granted = MU__STEP_GRANTED__INIT;
	struct mu_err err = {0};

	if (c->ask.len != sizeof(uint32_t) || c->reader.in.len != c->reader.used) {
		agent_refuse(c, MU_EPROTO, false, "malformed request for X11 forwarding");
		return;
	}
	const struct agent_attempt *t = agent_step_admit(a, c, mu_get_be32(c->ask.data), true);

	if (!t)
		return;
	if (exe_x11_find(t->dir, &l.arena)) {
		agent_send(c, STREAM_GRANTED, &granted.base);
	} else if (start_tunnel(a, t, c, &l, &err)) {
		remove_temporary_authority(&l.tunnel);
		agent_refuse(c, err.code, err.code == MU_EBUSY, err.text);
	} else {
		diag_info("job %u: forwarding X11 on %s", t->order->job, l.tunnel.display);
		agent_client_handed_over(c);
	}
}

/* ORDER's list has room for one more. */
static void set_variable(Mu__StepOrder *order, char *entry)
{
	size_t prefix = strcspn(entry, "=") + 1, kept = 0;

	for (size_t i = 0; i < order->n_env; i++)
		if (order->env[i].len < prefix || memcmp(order->env[i].data, entry, prefix) != 0)
			order->env[kept++] = order->env[i];
	order->env[kept] = (ProtobufCBinaryData){strlen(entry), (uint8_t *)entry};
	order->n_env = kept + 1;
}

void agent_x11_environment(const struct agent_attempt *t, Mu__StepOrder *order, struct mu_arena *arena)
{
	const Mu__X11Tunnel *tunnel = exe_x11_find(t->dir, arena);

	if (!tunnel)
		return;
	ProtobufCBinaryData *env = mu_arena_alloc(arena, (order->n_env + 2) * sizeof *env);

	order->env = memcpy(env, order->env, order->n_env * sizeof *env);
	set_variable(order, mu_arena_printf(arena, "DISPLAY=%s", tunnel->display));
	set_variable(order, mu_arena_printf(arena, "XAUTHORITY=%s", tunnel->authority));
}

void agent_x11_clean(const struct agent_attempt *t)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__X11Tunnel *tunnel =
	    exe_job_file_read(t->dir, EXE_X11_FILE, &mu__x11_tunnel__descriptor, &arena);

	if (!tunnel)
		return;
	remove_temporary_authority(tunnel);
	unlink(mu_arena_printf(&arena, "%s/" EXE_X11_FILE, t->dir));
}
