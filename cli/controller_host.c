/* cli/controller_host.c: see controller_host.h. */
#include "cli/controller_host.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/client/conf.h"
#include "cli/client/message.h"
#include "cli/client/quorum.h"
#include "cli/client/read_text.h"
#include "log/auth/auth_rotation.h"
#include "log/auth/auth_store.h"
#include "log/client/client.h"
#include "log/os/files.h"
#include "log/os/nss.h"
#include "log/os/spawn.h"
#include "proto/config/conf.h"
#include "proto/config/conf_net.h"

enum { CONF_BYTES_MAX = 64 << 20, PROBE_MSEC = 2000, START_MSEC = 60000, PEER_PORT_OFFSET = 2, DECIMAL = 10 };

static const char SLURM_CONF_PATH[] = "/etc/slurm/slurm.conf", MUSTER_CONF_PATH[] = "/etc/muster/muster.conf";

static bool exists(const char *path)
{
	return access(path, F_OK) == 0;
}

static const char *path_in(struct join *j, const char *dir, const char *name)
{
	return mu_arena_printf(&j->cli->arena, "%s/%s", dir, name);
}

static const char *companion_path(struct join *j, const char *name)
{
	int dir_len = *name == '/' ? 0 : (int)(strrchr(j->conf_path, '/') - j->conf_path) + 1;

	return mu_arena_printf(&j->cli->arena, "%.*s%s", dir_len, j->conf_path, name);
}

/* ---- planning ---- */

/* Where musterd looks; on a host without a file, the place that matches the controller's file name. */
static const char *choose_conf_path(struct join *j)
{
	const char *path = getenv("SLURM_CONF");
	char cwd[PATH_MAX];

	path = path && *path ? path : getenv("MUSTER_CONF");
	if (path && *path)
		return *path != '/' && getcwd(cwd, sizeof cwd) ? path_in(j, cwd, path) : path;
	if (exists(MUSTER_CONF_PATH))
		return MUSTER_CONF_PATH;
	bool slurm = exists(SLURM_CONF_PATH) || strcmp(j->fetched->file[0]->name, "slurm.conf") == 0;
	return slurm ? SLURM_CONF_PATH : MUSTER_CONF_PATH;
}

static char *text_of(const Mu__JoinFile *file, struct mu_arena *arena)
{
	return mu_arena_printf(arena, "%.*s", (int)file->text.len,
			       file->text.len ? (char *)file->text.data : "");
}

/* The file as it will be after join_write. */
static int read_companion(void *arg, const char *name, struct mu_arena *arena, const char **ret_text,
			  struct mu_err *err)
{
	struct join *j = arg;
	const char *path = companion_path(j, name);

	for (size_t i = 1; i < j->fetched->n_file && !j->conf_exists && !exists(path); i++) {
		if (strcmp(j->fetched->file[i]->name, name) == 0) {
			*ret_text = text_of(j->fetched->file[i], arena);
			return 0;
		}
	}
	return cli_read_conf(path, arena, ret_text, err);
}

/* As musterd finds its line: without regard to domain and letter case. */
static bool same_host(const char *a, const char *b)
{
	size_t len = strcspn(a, ".");

	return strcspn(b, ".") == len && strncasecmp(a, b, len) == 0;
}

static void adopt_listed_name(struct join *j)
{
	for (size_t i = 0; i < j->config->n_controller && !mu_conf_controller(j->config, j->name); i++)
		if (same_host(j->config->controller[i]->name, j->name))
			j->name = j->config->controller[i]->name;
}

static int load_config(struct join *j, struct mu_err *err)
{
	struct mu_arena *arena = &j->cli->arena;
	const char *cluster = j->fetched->members->cluster;
	const char *text = text_of(j->fetched->file[0], arena);

	j->conf_path = choose_conf_path(j);
	j->conf_exists = exists(j->conf_path);
	int rc = j->conf_exists ? cli_read_conf(j->conf_path, arena, &text, err) : 0;
	if (!rc)
		rc = mu_conf_parse_local(j->conf_path, text, read_companion, NULL, j, arena, &j->config, err);
	if (rc)
		return j->conf_exists
			   ? mu_wrap(err, "correct %s, or remove it to get the controller's", j->conf_path)
			   : rc;
	if (cluster && strcmp(j->config->cluster_name, cluster) != 0)
		return mu_fail(
		    err, MU_EINVAL,
		    "%s has ClusterName=%s, but the token is for cluster %s; remove the file to get the "
		    "controller's",
		    j->conf_path, j->config->cluster_name, cluster);
	if (j->name_is_default)
		adopt_listed_name(j);
	j->key_dir = mu_conf_MusterKeyDir(j->config);
	j->state_dir = mu_conf_path(mu_conf_StateSaveLocation(j->config), j->name, arena);
	return 0;
}

static int check_keys(struct join *j, struct mu_err *err)
{
	const char *secret_path = path_in(j, j->key_dir, "cluster.secret"),
		   *path = path_in(j, j->key_dir, "cluster.pub");
	uint8_t secret[64], key[sizeof j->token.cluster_public];
	int rc = 0;

	memcpy(key, j->token.cluster_public, sizeof key);
	if (exists(path))
		rc = auth_load_public(path, key, err);
	if (!rc && memcmp(key, j->token.cluster_public, sizeof key) == 0 && exists(secret_path)) {
		path = secret_path;
		rc = auth_load_secret(path, secret, key, err);
		explicit_bzero(secret, sizeof secret);
	}
	if (rc || memcmp(key, j->token.cluster_public, sizeof key) == 0)
		return rc;
	return mu_fail(
	    err, MU_EEXIST,
	    "%s is the key of another cluster than the token's. If this host is to leave that cluster, stop "
	    "its daemons and move %s and %s away. If the key was rotated since, remove only that file",
	    path, j->key_dir, j->state_dir);
}

static int check_membership(struct join *j, struct mu_err *err)
{
	bool is_member = cli_member(j->fetched->members, j->name) != NULL;
	const char *marker = path_in(j, j->state_dir, "tie-breaker");

	if (is_member && !exists(path_in(j, j->state_dir, "raft/identity")))
		return mu_fail(
		    err, MU_EEXIST,
		    "the cluster already has a controller named %s, whose state is not in %s. To replace it, "
		    "run `muster controller remove %s` on a controller first; otherwise use --name",
		    j->name, j->state_dir, j->name);
	if (exists(marker) && !j->tie_breaker)
		return mu_fail(
		    err, MU_EEXIST,
		    "%s is a tie-breaker; add --tie-breaker, or stop musterd and remove %s to make it a full "
		    "controller",
		    j->name, marker);
	if (is_member && !exists(marker) && j->tie_breaker)
		return mu_fail(err, MU_EEXIST,
			       "%s is already a full controller; a tie-breaker needs a third host", j->name);
	return 0;
}

/* The entry that this host has already: from an earlier attempt, in its file, or in the active configuration. */
static int find_entry(struct join *j, const Mu__ControllerConf **ret, struct mu_err *err)
{
	const char *marker = path_in(j, j->state_dir, "tie-breaker");
	Mu__Config active = {.controller = j->fetched->controller, .n_controller = j->fetched->n_controller};
	char *text;
	size_t len;

	*ret = mu_conf_controller(j->config, j->name);
	*ret = *ret ? *ret : mu_conf_controller(&active, j->name);
	if (!exists(marker))
		return 0;
	Mu__ControllerConf *stored = mu_arena_dup(&j->cli->arena, &j->self, sizeof j->self);
	int rc = cli_read_file(marker, CONF_BYTES_MAX, &j->cli->arena, &text, &len, err);
	if (!rc && !mu_controller_address_parse(text, strcspn(text, "\r\n"), &j->cli->arena, stored))
		rc = mu_fail(err, MU_ESYNTAX, "%s is damaged; remove it and join again", marker);
	*ret = stored;
	return rc;
}

static int choose_address(struct join *j, struct mu_err *err)
{
	const char *address = j->address ? j->address : j->fetched->client_address;
	const Mu__ControllerConf *entry;
	Mu__ControllerConf *self = &j->self;

	mu__controller_conf__init(self);
	self->name = (char *)j->name;
	self->has_port = self->has_peer_port = 1;
	int rc = find_entry(j, &entry, err);
	if (rc)
		return rc;
	if ((j->address || !entry) &&
	    !mu_controller_address_parse(address, strlen(address), &j->cli->arena, self))
		return mu_fail(
		    err, MU_EINVAL,
		    "invalid address \"%s\"; give --address ADDRESS[:PORT[:PEERPORT]], with IPv6 in brackets",
		    address);
	if (entry && j->address &&
	    (strcmp(self->addr, entry->addr) != 0 || (self->port && self->port != entry->port) ||
	     (self->peer_port && self->peer_port != entry->peer_port)))
		return mu_fail(err, MU_EINVAL,
			       "%s already has the address %s, ports %u and %u; leave out --address, or "
			       "first change its "
			       "SlurmctldHost line (for a tie-breaker: remove %s/tie-breaker)",
			       j->name, entry->addr, entry->port, entry->peer_port, j->state_dir);
	if (entry)
		*self = *entry;
	if (!self->port)
		self->port = (uint32_t)mu_conf_SlurmctldPort(j->config);
	if (!self->peer_port)
		self->peer_port = self->port + PEER_PORT_OFFSET;
	if (self->peer_port == self->port || self->peer_port > UINT16_MAX)
		return mu_fail(err, MU_EINVAL, "port %u cannot be the peer port; give two different ports",
			       self->peer_port);
	return 0;
}

/* These come from the active configuration, which a remote administrator can set, and go into this host's file. */
static int check_fetched_controllers(const struct join *j, struct mu_err *err)
{
	static const char syntax[] = " \t\r\n\v\f=()\"#\\";

	for (size_t i = 0; i < j->fetched->n_controller; i++) {
		const Mu__ControllerConf *entry = j->fetched->controller[i];

		if (!entry->name || !entry->addr || strpbrk(entry->name, syntax) ||
		    strpbrk(entry->addr, syntax))
			return mu_fail(err, MU_EPROTO,
				       "SlurmctldHost number %zu of the active configuration is malformed; "
				       "run scontrol reconfigure on a controller",
				       i + 1);
	}
	return 0;
}

int join_plan(struct join *j, struct mu_err *err)
{
	int rc = load_config(j, err);

	rc = rc ? rc : check_fetched_controllers(j, err);
	rc = rc ? rc : check_keys(j, err);
	rc = rc ? rc : check_membership(j, err);
	rc = rc ? rc : choose_address(j, err);
	if (rc)
		return rc;
	for (size_t i = 0; i < j->fetched->n_controller; i++) {
		const Mu__ControllerConf *other = j->fetched->controller[i];

		if (strcmp(other->name, j->name) != 0 && cli_member(j->fetched->members, other->name) &&
		    !mu_conf_controller(j->config, other->name))
			mu_controller_line(other, &j->new_lines);
	}
	if (!j->tie_breaker && !mu_conf_controller(j->config, j->name))
		mu_controller_line(&j->self, &j->new_lines);
	return 0;
}

/* ---- writing ---- */

static int create_bytes(const char *path, mode_t mode, struct mu_view content, struct mu_err *err)
{
	if (exists(path))
		return 0;
	int rc = files_make_parents(path);

	rc = rc ? rc : files_create(path, mode, content);
	return rc ? mu_fail(err, MU_EIO, "cannot write %s: %s; run this command as root", path, strerror(-rc))
		  : 0;
}

static int create(const char *path, mode_t mode, const char *text, struct mu_err *err)
{
	return create_bytes(path, mode, (struct mu_view){(const uint8_t *)text, strlen(text)}, err);
}

/* The copy belongs to root, so a SlurmUser other than root reads a private file through its group. */
static int create_companion(struct join *j, const Mu__JoinFile *file, struct mu_err *err)
{
	const char *path = companion_path(j, file->name);
	const struct passwd *user = nss_user(mu_conf_SlurmUser(j->config), &j->cli->arena);
	mode_t mode = file->mode & 0755;
	bool needs_group = !(mode & S_IROTH) && user && user->pw_uid != geteuid() && !exists(path);
	int rc = create_bytes(path, needs_group ? mode | S_IRGRP : mode,
			      (struct mu_view){file->text.data, file->text.len}, err);

	if (!rc && needs_group && lchown(path, (uid_t)-1, user->pw_gid))
		return mu_fail(err, MU_EIO, "cannot give %s the group of %s: %s", path, user->pw_name,
			       strerror(errno));
	return rc;
}

static int write_keys(struct join *j, struct mu_err *err)
{
	char text[AUTH_JOIN_SECRET_TEXT_BYTES];

	if (!auth_join_secret_text(&j->token,
				   (struct mu_view){j->fetched->secret.data, j->fetched->secret.len}, text))
		return mu_fail(err, MU_EPROTO, "the controller sent a key that does not match the token");
	int rc = auth_store_public(j->key_dir, "cluster", j->token.cluster_public, err);

	if (!rc && j->fetched->rotations.len)
		rc = auth_rotation_store(
		    j->key_dir, (struct mu_view){j->fetched->rotations.data, j->fetched->rotations.len}, err);
	rc = rc ? rc : create(path_in(j, j->key_dir, "cluster.secret"), 0600, text, err);
	explicit_bzero(text, sizeof text);
	return rc;
}

static int write_state_dir(struct join *j, struct mu_err *err)
{
	const Mu__ControllerConf *self = &j->self;
	int rc = files_make_dirs(j->state_dir, 0700);

	if (rc)
		return mu_fail(err, MU_EIO, "cannot create StateSaveLocation %s: %s", j->state_dir,
			       strerror(-rc));
	if (!j->tie_breaker)
		return 0;
	return create(path_in(j, j->state_dir, "tie-breaker"), 0644,
		      mu_arena_printf(&j->cli->arena, strchr(self->addr, ':') ? "[%s]:%u:%u\n" : "%s:%u:%u\n",
				      self->addr, self->port, self->peer_port),
		      err);
}

/* In place, in one write: the file may be a link or a mount, and it keeps its owner and mode. */
static int append_lines(struct join *j, const char *text, struct mu_err *err)
{
	int rc = files_write(AT_FDCWD, j->conf_path, O_APPEND | O_SYNC, 0, text, strlen(text));

	if (!rc)
		return 0;
	return mu_fail(err, MU_EIO, "cannot append to %s: %s; add this yourself and join again:%s",
		       j->conf_path, strerror(-rc), text);
}

int join_write(struct join *j, struct mu_err *err)
{
	struct mu_arena *arena = &j->cli->arena;
	const char *lines = j->new_lines.len ? mu_arena_printf(arena, "\n%s", (char *)j->new_lines.data) : "";
	int rc = write_keys(j, err);

	rc = rc ? rc : write_state_dir(j, err);
	if (rc || j->conf_exists)
		return rc || !*lines ? rc : append_lines(j, lines, err);
	for (size_t i = 1; i < j->fetched->n_file && !rc; i++)
		rc = create_companion(j, j->fetched->file[i], err);
	return rc ? rc
		  : create(j->conf_path, 0644,
			   mu_arena_printf(arena, "%s%s", text_of(j->fetched->file[0], arena), lines), err);
}

/* ---- starting ---- */

/* The program's exit code, or -1 if it cannot be run or is killed. */
static int run(const char *const *argv, bool quiet)
{
	int output = quiet ? SPAWN_NULL : SPAWN_INHERIT, status = 0;
	struct spawn s = {.argv = (char *const *)argv, .fd = {[1] = output, output}};

	(void)fflush(stdout);
	return spawn_run(&s, NULL, &status) || !WIFEXITED(status) ? -1 : WEXITSTATUS(status);
}

/* The one installed with this program, else the one on PATH. */
static const char *find_musterd(struct join *j)
{
	const char *path = spawn_find("musterd", "../sbin/", &j->cli->arena);

	return path ? path : "musterd";
}

/* Whether musterd.service would start this controller: with its name and its configuration file. */
static bool unit_fits(struct join *j)
{
	char host[HOST_NAME_MAX + 1] = "", *options = NULL;
	size_t len;

	if (cli_read_file("/etc/default/slurmctld", CONF_BYTES_MAX, &j->cli->arena, &options, &len, NULL))
		options = "";
	(void)gethostname(host, sizeof host - 1);
	return (same_host(host, j->name) || strstr(options, j->name)) &&
	       (strcmp(j->conf_path, SLURM_CONF_PATH) == 0 || strcmp(j->conf_path, MUSTER_CONF_PATH) == 0 ||
		strstr(options, j->conf_path));
}

static int launch(struct join *j, bool running, struct mu_err *err)
{
	/* The directory is how sd_booted(3) tells. */
	bool has_unit = exists("/run/systemd/system") &&
			run((const char *[]){"systemctl", "cat", "musterd.service", NULL}, true) == 0;

	if (has_unit && unit_fits(j)) {
		/* Starts without a key may have used up the unit's start limit. */
		(void)run((const char *[]){"systemctl", "reset-failed", "musterd.service", NULL}, true);
		if (run((const char *[]){"systemctl", "enable", "musterd.service", running ? NULL : "--now",
					 NULL},
			false))
			return mu_fail(err, MU_EIO,
				       "systemd cannot start musterd; see `journalctl -u musterd`");
		return 0;
	}
	if (running)
		return 0;
	if (has_unit)
		cli_say(j->cli,
			"musterd is started without systemd; to start it at boot, put SLURMCTLD_OPTIONS=\"-f "
			"%s -n %s\" "
			"into /etc/default/slurmctld and enable musterd.service",
			j->conf_path, j->name);
	(void)setenv("MUSTER_JOINING", "1", 1);
	int code = run((const char *[]){find_musterd(j), "-f", j->conf_path, "-n", j->name, NULL}, false);
	if (code < 0)
		return mu_fail(err, MU_EIO,
			       "cannot run musterd; install the package muster-controller and join again");
	return code ? mu_fail(err, MU_EIO, "musterd did not start; correct that and join again") : 0;
}

/* A controller that is no member yet refuses a ping, but still gives its id. 0: no answer. */
static uint64_t local_replica(struct join *j, unsigned timeout_msec)
{
	struct mu_arena *arena = &j->cli->arena;
	const char *run_dir = mu_conf_path(mu_conf_MusterRunDir(j->config), j->name, arena);
	const char *path = mu_arena_printf(arena, "%s/musterd.%s.sock", run_dir, j->name);
	Mu__Request request = MU__REQUEST__INIT;
	Mu__PingAsk ask = MU__PING_ASK__INIT;
	Mu__Reply *reply = NULL;

	request.ask_case = MU__REQUEST__ASK_PING;
	request.ping = &ask;
	(void)client_request_socket(path, &request, timeout_msec, arena, &reply, NULL);
	return reply && reply->answer_case == MU__REPLY__ANSWER_PING ? reply->ping->self : 0;
}

int join_start(struct join *j, uint64_t *ret_replica, struct mu_err *err)
{
	/* Only a controller that has run before can be running now; it may be slow to answer. */
	bool ran = exists(path_in(j, j->state_dir, "raft/identity"));
	int rc = launch(j, ran && local_replica(j, PROBE_MSEC) != 0, err);

	if (rc)
		return rc;
	*ret_replica = local_replica(j, START_MSEC);
	if (!*ret_replica)
		return mu_fail(
		    err, MU_ETIMEOUT,
		    "musterd does not answer on this host; see SlurmctldLogFile or `journalctl -u musterd`");
	return 0;
}
