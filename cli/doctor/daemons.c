/* cli/doctor/daemons.c: see daemons.h. */
#include "cli/doctor/daemons.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/client/conf.h"
#include "cli/client/quorum.h"
#include "cli/doctor/cluster.h"
#include "cli/doctor/config.h"
#include "log/client/conf_files.h"
#include "log/net/stream.h"

enum { SOCKET_MSEC = 1000, LISTENERS_MAX = 64 };

/* The inodes of the sockets that listen on one port. */
struct listeners {
	unsigned long inode[LISTENERS_MAX];
	size_t count;
};

void doctor_find_daemons(struct doctor *d)
{
	for (size_t i = 0; i < d->roles; i++) {
		struct doctor_role *role = &d->role[i];
		const char *path = doctor_socket_path(d, role->name, role->node);
		struct ucred peer;
		socklen_t len = sizeof peer;
		int fd;

		if (stream_connect(mu_arena_printf(d->arena, "ipc://%s", path), SOCKET_MSEC, &fd, NULL))
			continue;
		role->running = true;
		if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) == 0)
			role->pid = peer.pid;
		close(fd);
	}
}

/* proc(5): field 1 of a line is ADDRESS:PORT and field 3 the state, both in hex; field 9 is the inode. */
static bool read_listeners(const char *table, unsigned port, struct listeners *found)
{
	FILE *file = fopen(table, "re");
	char line[512];

	if (!file)
		return false;
	while (found->count < LISTENERS_MAX && fgets(line, sizeof line, file)) {
		char *field[10], *rest = NULL;
		size_t n = 0;

		while (n < 10 && (field[n] = strtok_r(n ? NULL : line, " ", &rest)))
			n++;
		const char *colon = n == 10 ? strchr(field[1], ':') : NULL;
		if (colon && strtoul(colon + 1, NULL, 16) == port &&
		    strtoul(field[3], NULL, 16) == TCP_LISTEN)
			found->inode[found->count++] = strtoul(field[9], NULL, 10);
	}
	(void)fclose(file);
	return true;
}

/* The process that has one of the sockets open, among those that match the pattern PIDS; 0 if none is
 * visible to the caller. */
static pid_t find_owner(struct doctor *d, const char *pids, const struct listeners *listeners)
{
	static const char prefix[] = "socket:[";
	glob_t links = {0};
	pid_t owner = 0;

	(void)glob(mu_arena_printf(d->arena, "/proc/%s/fd/*", pids), GLOB_NOSORT, NULL, &links);
	for (size_t i = 0; i < links.gl_pathc && !owner; i++) {
		char target[64] = "";

		if (readlink(links.gl_pathv[i], target, sizeof target - 1) < 0 ||
		    strncmp(target, prefix, sizeof prefix - 1) != 0)
			continue;
		for (size_t k = 0; k < listeners->count; k++)
			if (strtoul(target + sizeof prefix - 1, NULL, 10) == listeners->inode[k])
				owner = (pid_t)strtol(links.gl_pathv[i] + strlen("/proc/"), NULL, 10);
	}
	globfree(&links);
	return owner;
}

static const char *describe_process(struct doctor *d, pid_t pid)
{
	char *name;
	size_t len;

	if (!pid ||
	    cli_read_file(mu_arena_printf(d->arena, "/proc/%d/comm", pid), 64, d->arena, &name, &len, NULL))
		return "another process";
	return mu_arena_printf(d->arena, "%.*s (pid %d)", (int)strcspn(name, "\n"), name, pid);
}

static const char *daemon_of(const struct doctor_role *role)
{
	return role->node ? "muster-agent" : "musterd";
}

static void check_port(struct doctor *d, const struct doctor_role *role, unsigned port)
{
	const char *pid = role->pid ? mu_arena_printf(d->arena, "%d", role->pid) : "self";
	struct listeners found = {0};

	if (!read_listeners(mu_arena_printf(d->arena, "/proc/%s/net/tcp", pid), port, &found)) {
		report_skip(&d->report, CHECK_PORTS, "who listens on this host's ports: run as root");
		return;
	}
	(void)read_listeners(mu_arena_printf(d->arena, "/proc/%s/net/tcp6", pid), port, &found);
	if (!found.count && role->running) {
		report_fault(&d->report, CHECK_PORTS, "%s is running, but does not listen on port %u",
			     daemon_of(role), port);
		report_fix(&d->report, "systemctl restart %s; a changed port needs a restart",
			   daemon_of(role));
	}
	if (!found.count || (role->running && (!role->pid || find_owner(d, pid, &found))))
		return;
	pid_t owner = find_owner(d, "[0-9]*", &found);
	if (role->running && !owner)
		return; /* The caller may not look at the daemon's descriptors. */
	report_fault(&d->report, CHECK_PORTS, "port %u, which %s needs, is in use by %s", port,
		     daemon_of(role), describe_process(d, owner));
	report_fix(&d->report,
		   "if that is the daemon itself and it is still starting, check again; otherwise stop that "
		   "process or change %s; ss -ltnp lists the listeners",
		   role->node ? "SlurmdPort" : "SlurmctldPort");
}

static void check_restart_pending(struct doctor *d, const struct doctor_role *role)
{
	char program[PATH_MAX] = "";

	if (readlink(mu_arena_printf(d->arena, "/proc/%d/exe", role->pid), program, sizeof program - 1) < 0 ||
	    !strstr(program, " (deleted)"))
		return;
	report_warning(&d->report, CHECK_VERSIONS, "%s was replaced on disk after it started",
		       daemon_of(role));
	report_fix(&d->report, "systemctl restart %s", daemon_of(role));
}

/* A fetched configuration is gone after a reboot, and the units then need to know where it came from. */
static void check_start_at_boot(struct doctor *d)
{
	bool is_node = false;

	if (!d->conf_path || !conf_files_is_cached(d->conf_path) || access("/run/systemd/system", F_OK))
		return;
	for (size_t i = 0; i < d->roles; i++)
		is_node = is_node || d->role[i].node;
	const char *unit = is_node ? "slurmd" : "sackd";
	if (access("/etc/systemd/system/muster-sackd.service", F_OK) == 0) /* written by muster-setup */
		unit = is_node ? "muster-agent" : "muster-sackd";
	if (access(mu_arena_printf(d->arena, "/etc/default/%s", unit), F_OK) == 0 ||
	    (is_node && access(mu_arena_printf(d->arena, "/etc/sysconfig/%s", unit), F_OK) == 0))
		return;
	report_warning(&d->report, CHECK_DAEMONS, "%s will not start at boot: /etc/default/%s does not exist",
		       unit, unit);
	report_fix(&d->report, "write %s_OPTIONS=\"--conf-server %s\" into that file",
		   is_node ? "SLURMD" : "SACKD", d->controllers ? d->cli->conf.controller[0].addr : "HOST");
}

/* An agent locks its spool before it waits for the cluster's key, and opens its socket only afterwards. */
static bool spool_is_locked(struct doctor *d, const struct doctor_role *role)
{
	const char *spool = mu_conf_path(mu_conf_SlurmdSpoolDir(d->config), role->name, d->arena);
	int fd = open(mu_arena_printf(d->arena, "%s/agent.lock", spool), O_RDONLY | O_NONBLOCK | O_CLOEXEC);

	if (fd < 0)
		return false;
	bool locked = flock(fd, LOCK_SH | LOCK_NB) != 0;
	close(fd);
	return locked;
}

/* musterd refuses to start then; see log/ctld/runtime/key_use.h. */
static bool has_lost_state(struct doctor *d, const struct doctor_role *role)
{
	const char *state = mu_conf_path(mu_conf_StateSaveLocation(d->config), role->name, d->arena);
	const char *record = mu_arena_printf(d->arena, "%s/cluster.used", mu_conf_MusterKeyDir(d->config));
	struct stat st;

	if (role->node || d->members || stat(record, &st) || !st.st_size ||
	    access(mu_arena_printf(d->arena, "%s/new-cluster", state), F_OK) == 0)
		return false;
	return access(mu_arena_printf(d->arena, "%s/view/CURRENT", state), F_OK) && errno == ENOENT;
}

void doctor_check_daemons(struct doctor *d)
{
	struct mu_buf running MU_CLEANUP(mu_buf_free) = {0};

	for (size_t i = 0; i < d->roles; i++) {
		const struct doctor_role *role = &d->role[i];

		if (role->running) {
			mu_buf_printf(&running, "%s%s (pid %d)", running.len ? ", " : "", daemon_of(role),
				      role->pid);
			check_restart_pending(d, role);
		} else if (role->node && spool_is_locked(d, role)) {
			report_fault(&d->report, CHECK_DAEMONS, "muster-agent is still starting for %s",
				     role->name);
			report_fix(&d->report, "correct the other faults; its log says what it waits for");
		} else if (has_lost_state(d, role)) {
			report_fault(&d->report, CHECK_DAEMONS,
				     "musterd does not start for %s: its StateSaveLocation is empty, but the "
				     "key has served a cluster",
				     role->name);
			report_fix(&d->report,
				   "mount the state's disk or restore a backup; to give that cluster "
				   "up, run musterd --new-cluster on each controller");
		} else {
			report_fault(&d->report, CHECK_DAEMONS, "%s is not running for %s", daemon_of(role),
				     role->name);
			if (!role->node && d->members && !cli_member(d->members, role->name))
				report_fix(&d->report, "%s", doctor_join_remedy(d, role->name));
			else
				report_fix(&d->report,
					   "systemctl start %s; if it stops, see journalctl -u %s",
					   daemon_of(role), daemon_of(role));
		}
		if (role->port)
			check_port(d, role, role->port);
		if (role->peer_port)
			check_port(d, role, role->peer_port);
	}
	check_start_at_boot(d);
	if (running.len)
		report_ok(&d->report, CHECK_DAEMONS, "running: %s", (char *)running.data);
}
