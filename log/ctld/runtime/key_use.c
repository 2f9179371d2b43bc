/* log/ctld/runtime/key_use.c: see key_use.h. */
#include "log/ctld/runtime/key_use.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "log/ctld/runtime/first_start.h"
#include "log/os/clock.h"
#include "log/os/diag.h"
#include "log/os/files.h"
#include "log/raft/identity.h"
#include "log/shared/state_dir.h"
#include "proto/config/conf.h"

enum { KEY_BYTES = 32, RECORD_BYTES = 2 * KEY_BYTES + 1, REQUEST_VALID_SEC = 86400 };

static const char RECORD[] = "cluster.used", REQUEST[] = "new-cluster";

static struct {
	int fd; /* of the record, while it is to be written; else -1 */
	bool may_bootstrap, on_request, done;
	struct stat state_dir;
} use = {.fd = -1};

/* Damaged state is state too: the storage's own checks deal with it. */
static bool has_state(const struct ctl *c)
{
	struct log_identity self;
	int rc = log_identity_read(c->raft_dir, &self, NULL);

	if (rc == MU_ENOENT)
		return access(STATE_PATH(c->view_dir, "CURRENT"), F_OK) == 0 ||
		       access(STATE_PATH(c->state_dir, STATE_LOG "/metadata1"), F_OK) == 0;
	return rc || self.joined || !log_identity_is_zero(self.cluster);
}

int ctl_key_use_request_cluster(const struct ctl *c, struct mu_err *err)
{
	if (ctl_first_start_pending(c))
		return 0;
	if (has_state(c))
		return mu_fail(err, MU_EEXIST,
			       "StateSaveLocation (%s) holds a cluster, and %s would discard all jobs and "
			       "their history. To go on "
			       "with that cluster, start without the option. For a new one, name an empty "
			       "directory on all "
			       "controllers",
			       c->state_dir, c->opt.clean ? "-c" : "--new-cluster");
	int rc = files_replace(STATE_PATH(c->state_dir, REQUEST), 0600, (struct mu_view){0});

	if (rc)
		return mu_fail(err, MU_EIO, "Cannot write %s/%s: %s.", c->state_dir, REQUEST, strerror(-rc));
	return 0;
}

static void print_record(const struct ctl *c, char ret[RECORD_BYTES + 1])
{
	for (size_t i = 0; i < KEY_BYTES; i++)
		(void)snprintf(ret + 2 * i, 3, "%02x", c->keys.cluster_public[i]);
	memcpy(ret + RECORD_BYTES - 1, "\n", 2);
}

/* The record of another key means nothing: that key was removed to start afresh. */
static bool is_recorded(const struct ctl *c, const char *path)
{
	char own[RECORD_BYTES + 1], stored[RECORD_BYTES + 1];

	print_record(c, own);
	(void)files_read_start(path, stored, sizeof stored);
	return strcmp(own, stored) == 0;
}

/* Only a running cluster's key is rotated. */
static bool was_rotated(const struct ctl *c)
{
	return c->keys.rotations.len > 0;
}

/* A request that was hidden by a mount instead of being used must not act at some later power cut. */
static bool is_requested(const struct ctl *c)
{
	struct stat st;

	return stat(STATE_PATH(c->state_dir, REQUEST), &st) == 0 &&
	       clock_wall_usec() / 1000000 - st.st_mtime < REQUEST_VALID_SEC;
}

int ctl_key_use_check(const struct ctl *c, struct mu_err *err)
{
	const char *key_dir = mu_conf_MusterKeyDir(c->conf);
	const char *path = STATE_PATH(key_dir, RECORD);
	bool recorded = is_recorded(c, path);
	int write_errno = 0;

	if (!recorded) {
		use.fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0644);
		write_errno = use.fd < 0 ? errno : 0;
	}
	if (use.fd >= 0)
		(void)files_sync_dir(key_dir);
	bool used = recorded || was_rotated(c);

	(void)stat(c->state_dir, &use.state_dir);
	use.on_request = ctl_first_start_pending(c) || is_requested(c);
	use.may_bootstrap = use.on_request || (!used && !write_errno);
	if (use.may_bootstrap || has_state(c) || ctl_first_start_running_peer(c))
		return 0;
	if (used)
		return mu_fail(
		    err, MU_EEXIST,
		    "StateSaveLocation %s is empty, but the key in %s has served a cluster. Mount the "
		    "state's disk, restore a backup, or start another controller to join. To give "
		    "that cluster up, run musterd --new-cluster on each controller.",
		    c->state_dir, key_dir);
	return mu_fail(err, MU_EEXIST,
		       "StateSaveLocation %s is empty, and the key may have served a cluster: %s cannot be "
		       "written (%s). Mount the state's disk or restore a backup. For a new cluster, run "
		       "musterd --new-cluster on each controller.",
		       c->state_dir, path, strerror(write_errno));
}

bool ctl_key_use_may_bootstrap(void)
{
	return use.may_bootstrap;
}

bool ctl_key_use_on_request(void)
{
	return use.on_request;
}

static void write_record(const struct ctl *c)
{
	char text[RECORD_BYTES + 1];

	print_record(c, text);
	/* Controllers that share the directory write the same bytes. */
	if (files_write_fd(use.fd, text, RECORD_BYTES) || ftruncate(use.fd, RECORD_BYTES) || fsync(use.fd))
		diag_error("Cannot write %s/%s: %m. Until a restart has written it, this controller would "
			   "bootstrap a new cluster if its StateSaveLocation were empty.",
			   mu_conf_MusterKeyDir(c->conf), RECORD);
	close(use.fd);
	use.fd = -1;
}

/* Closing the database would create and delete files by name, and so in the real one. */
static void exit_if_mounted_over(const struct ctl *c)
{
	struct stat now;

	if (stat(c->state_dir, &now) ||
	    (now.st_dev == use.state_dir.st_dev && now.st_ino == use.state_dir.st_ino))
		return;
	diag(DIAG_FATAL,
	     "A file system was mounted on StateSaveLocation %s. Start controller %s again to use it.",
	     c->state_dir, c->opt.name);
	diag_flush();
	_exit(1);
}

void ctl_key_use_housekeeping(const struct ctl *c)
{
	if (use.done)
		return;
	if (!sch_founded(c->st)) {
		exit_if_mounted_over(c);
		return;
	}
	use.done = true;
	if (use.fd >= 0)
		write_record(c);
	(void)unlink(STATE_PATH(c->state_dir, REQUEST));
}
