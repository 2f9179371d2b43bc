/* log/ctld/runtime/first_start.c: see first_start.h. */
#include "log/ctld/runtime/first_start.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "log/auth/auth_rotation.h"
#include "log/auth/auth_store.h"
#include "log/net/stream.h"
#include "log/os/diag.h"
#include "log/os/files.h"
#include "log/shared/state_dir.h"
#include "proto/config/conf.h"

enum { PROBE_MSEC = 1000 };

static const char MARKER[] = "first-start";
static const char HOW_TO_JOIN[] = "run `muster controller token` on a running controller, then "
				  "`muster controller join TOKEN` on this host";

/* Only "no such file" counts as absent: a key in an unreadable directory must not be taken for a lost one. */
static bool exists(const char *dir, const char *name)
{
	char path[PATH_MAX];
	struct stat st;

	return lstat(state_path(path, dir, name), &st) == 0 || errno != ENOENT;
}

const Mu__ControllerConf *ctl_first_start_running_peer(const struct ctl *c)
{
	for (size_t i = 0; i < c->conf->n_controller; i++) {
		const Mu__ControllerConf *peer = c->conf->controller[i];
		char address[320];
		int fd;

		(void)snprintf(address, sizeof address,
			       strchr(peer->addr, ':') ? "tcp://[%s]:%u" : "tcp://%s:%u", peer->addr,
			       peer->port);
		if (peer != c->self && stream_connect(address, PROBE_MSEC, &fd, NULL) == 0) {
			close(fd);
			return peer;
		}
	}
	return NULL;
}

static int check_may_create_key(const struct ctl *c, const char *key_dir, struct mu_err *err)
{
	if (exists(c->raft_dir, "identity") || exists(c->view_dir, "CURRENT"))
		return mu_fail(
		    err, MU_ENOENT,
		    "%s holds a cluster's state, but its key %s/cluster.secret is missing. Restore that "
		    "file (mode 0600) from another controller or from files.tar.gz of a backup, or "
		    "correct MusterKeyDir. "
		    "With a new key, every node and controller would reject this one.",
		    c->state_dir, key_dir);
	if (c->self != c->conf->controller[0])
		return mu_fail(err, MU_ENOENT,
			       "Controller %s has no cluster key (%s/cluster.secret), and only the first "
			       "SlurmctldHost, %s, creates one. To join the cluster, %s.",
			       c->opt.name, key_dir, c->conf->controller[0]->name, HOW_TO_JOIN);
	const Mu__ControllerConf *peer = ctl_first_start_running_peer(c);

	if (peer)
		return mu_fail(
		    err, MU_EEXIST,
		    "Controller %s is already running (%s, port %u), so this one will not start a second "
		    "cluster. To join, %s. To start a new cluster, stop the daemon on %s first.",
		    peer->name, peer->addr, peer->port, HOW_TO_JOIN, peer->name);
	if (exists(key_dir, "cluster.pub"))
		return mu_fail(
		    err, MU_EEXIST,
		    "%s has cluster.pub but no cluster.secret, so a cluster exists already. Restore "
		    "cluster.secret, or %s. To start a new cluster, remove cluster.pub.",
		    key_dir, HOW_TO_JOIN);
	return 0;
}

static int create_key(const struct ctl *c, const char *key_dir, struct mu_err *err)
{
	char marker[PATH_MAX];
	int rc = files_replace(state_path(marker, c->state_dir, MARKER), 0600, (struct mu_view){0});

	if (rc)
		return mu_fail(err, MU_EIO, "Cannot write %s: %s.", marker, strerror(-rc));
	rc = auth_store_new_pair(key_dir, "cluster", err);
	if (rc == MU_EEXIST) /* Another musterd, started at the same moment, was faster. */
		return 0;
	if (rc)
		(void)unlink(marker);
	else
		diag_info("Created the cluster key %s/cluster.secret. Keep a copy of it: backups include "
			  "it only with muster backup --keys.",
			  key_dir);
	return rc;
}

int ctl_first_start_load_key(struct ctl *c, struct mu_err *err)
{
	const char *key_dir = mu_conf_MusterKeyDir(c->conf);
	struct mu_err public_err = {0};
	char path[PATH_MAX];

	if (!exists(key_dir, "cluster.secret")) {
		int rc = check_may_create_key(c, key_dir, err);

		if (!rc)
			rc = create_key(c, key_dir, err);
		if (rc)
			return rc;
	}
	if (auth_load_secret(state_path(path, key_dir, "cluster.secret"), c->keys.cluster_secret,
			     c->keys.cluster_public, err))
		return mu_wrap(err, "Reading the cluster's key");
	c->keys.has_secret = c->keys.has_public = true;
	if (auth_rotation_load(key_dir, c->keys.cluster_public, &c->conf_arena, &c->keys.rotations, err))
		return mu_wrap(err, "Reading the cluster's former keys");
	/* The controller itself does not need this file; an agent and the commands on this host do. */
	if (auth_store_public(key_dir, "cluster", c->keys.cluster_public, &public_err))
		diag_info(
		    "%s. Remove %s/cluster.pub if it exists, and restart to have it written from the secret.",
		    public_err.text, key_dir);
	return 0;
}

bool ctl_first_start_pending(const struct ctl *c)
{
	char marker[PATH_MAX];

	return access(state_path(marker, c->state_dir, MARKER), F_OK) == 0;
}

void ctl_first_start_finish(const struct ctl *c)
{
	char marker[PATH_MAX];

	(void)unlink(state_path(marker, c->state_dir, MARKER));
}
