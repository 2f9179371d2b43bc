/* log/ctld/view/backup.c: `muster backup`: one directory with everything that a controller knows, taken while it works.
 * restore_main.c makes a controller's StateSaveLocation out of it.
 *
 * DIR/view is the view at one position, DIR/raft the log with what follows it, DIR/BACKUP a few lines that say so:
 * "muster-backup 1", then cluster, controller, position, digest, chain and time_usec, a word and its value each, then the hash
 * of each file. The command adds the keys (log/client/key_archive.h). The core thread touches no file. */
#include "log/ctld/runtime/ctld.h"

#include <errno.h>
#include <libgen.h>
#include <stdlib.h>
#include <unistd.h>
#include <string.h>
#include <sys/stat.h>

#include "log/ctld/metrics/samples.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/req.h"
#include "log/ctld/view/backup.h"
#include "log/ctld/view/backup_room.h"
#include "log/ctld/view/damage.h"
#include "log/ctld/view/project.h"
#include "log/ctld/view/read.h"
#include "log/ctld/view/workers.h"
#include "log/os/clock.h"
#include "log/os/diag.h"
#include "log/os/files.h"
#include "log/os/rmtree.h"
#include "log/raft/identity.h"
#include "log/shared/address.h"
#include "log/shared/backup_files.h"
#include "log/shared/state_dir.h"
#include "proto/config/conf.h"
#include "query/check/check.h"
#include "query/check/compact.h"
#include "query/check/rescue.h"

enum { DIR_MAX = 3000, VIEW_WAIT_MSEC = 60000, RETRY_MSEC = 500 };

/* One at a time, so that a slow target cannot occupy all task threads. */
static bool running;

struct backup {
	struct ctl_req *req; /* owns this struct */
	const char *dir, *cluster;
	uint64_t applied_pos;
	struct log_content log;
	int code;
	struct mu_err err;
};

/* Written last: a directory without it is no backup. */
static int write_manifest(struct ctl *c, struct backup *b)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	char digest[2 * MU_HASH_BYTES + 1], chain[2 * MU_HASH_BYTES + 1];
	const struct log_pointer *at = &b->log.snapshot;

	mu_hash_print(&at->digest, digest);
	mu_hash_print(&at->chain, chain);
	mu_buf_printf(&text, "muster-backup 1\ncluster %s\ncontroller %s\nposition %llu\ndigest %s\nchain %s\ntime_usec %lld\n",
		      b->cluster, c->opt.name, (unsigned long long)at->pos, digest, chain, (long long)at->time_usec);
	int code = backup_files_seal(b->dir, &text, &b->err);
	return code ? code : state_note_write(b->dir, "BACKUP", (const char *)text.data, &b->err);
}

static int copy_log(struct ctl *c, struct backup *b, struct view *copy)
{
	struct log_identity self;
	char address[64];
	int code = state_log_after_view(STATE_PATH(c->state_dir, STATE_LOG), copy, &b->log, NULL, &b->err);

	(void)files_make_dirs(STATE_PATH(b->dir, STATE_REPLICA), 0700);
	if (!code)
		code = ctl_peer_address(c->conf, c->self, address, &b->err);
	if (!code)
		code = log_create(STATE_PATH(b->dir, STATE_LOG), &b->log, c->opt.name, address, &b->err);
	mu_buf_free(&b->log.batches);
	if (!code && log_identity_read(c->raft_dir, &self, NULL))
		(void)state_restore_identity(c->state_dir, c->opt.name, NULL);
	if (!code)
		code = log_identity_read(c->raft_dir, &self, &b->err);
	return code ? code : log_identity_store(STATE_PATH(b->dir, STATE_REPLICA), &self, &b->err);
}

static int copy_view(struct ctl *c, struct backup *b, bool by_record, struct view **ret)
{
	const char *path = STATE_PATH(b->dir, STATE_VIEW);
	int code = (by_record ? view_copy : view_backup)(c->view, path, &b->err);

	if (!code && !by_record)
		code = view_drop_purged_blobs(path, &b->err);
	if (!code)
		code = view_open_checked(path, ret, &b->err);
	if (!code && view_pos(*ret) < b->applied_pos)
		code = mu_fail(&b->err, MU_ECORRUPT, "the copy of the query database lacks its latest changes");
	if (code) {
		*ret = view_close(*ret);
		(void)rmtree(path);
		atomic_store(&c->scrub_now, true);
	}
	return code;
}

static int copy_all(struct ctl *c, struct backup *b)
{
	struct view *copy = NULL;
	int code = 0;

	if (!ctl_project_wait(c, b->applied_pos, VIEW_WAIT_MSEC))
		return mu_fail(&b->err, MU_EBUSY, "the query database is behind; check the controller's disk");
	/* What this process has in memory may be the last good copy. Copying files would first flush to the damaged ones. */
	if (view_is_damaged(c->view, NULL) || copy_view(c, b, false, &copy))
		code = copy_view(c, b, true, &copy);
	if (!code)
		code = copy_log(c, b, copy);
	view_close(copy);
	return code ? code : write_manifest(c, b);
}

static void answer(struct ctl *c, void *arg)
{
	struct backup *b = arg;
	Mu__Reply reply = MU__REPLY__INIT;

	running = false;
	if (b->code) {
		/* MU_ENOTREADY would send the command on, to write the backup on another host. */
		ctl_req_fail(c, b->req, b->code == MU_ENOTREADY ? MU_EBUSY : b->code, b->err.text);
		return;
	}
	reply.has_pos = 1;
	reply.pos = b->log.snapshot.pos;
	reply.text = mu_arena_printf(&b->req->arena,
				     "%s contains the state of controller %s at position %llu and the later log entries%s",
				     b->dir, c->opt.name, (unsigned long long)reply.pos,
				     b->req->pos ? "" : ". Warning: no leader answered, so it may lack changes that other controllers have");
	diag_info("Backup: %s, requested by %s.", reply.text, b->req->author->user ? b->req->author->user : "?");
	ctl_req_answer(c, b->req, &reply);
}

/* A repair moves these directories aside and later deletes them, which would take the backup along. */
static bool is_in_live_data(const struct ctl *c, const char *dir)
{
	static const char *const parts[] = {STATE_VIEW, STATE_REPLICA, STATE_ASIDE};
	char path[PATH_MAX], part[PATH_MAX];

	for (size_t i = 0; i < sizeof parts / sizeof *parts && realpath(dir, path); i++)
		if (realpath(STATE_PATH(c->state_dir, parts[i]), part) && !strncmp(path, part, strlen(part)) &&
		    (path[strlen(part)] == '/' || !path[strlen(part)]))
			return true;
	return false;
}

static int explain_mkdir(const struct ctl *c, struct backup *b, int error)
{
	const char *parent = dirname(mu_arena_strdup(&b->req->arena, b->dir));

	if (error == ENOENT)
		return mu_fail(&b->err, MU_EIO, "Cannot create %s: %s. On controller %s, run: install -d -o %s %s", b->dir,
			       strerror(error), c->opt.name, mu_conf_SlurmUser(c->conf), parent);
	if (error == EACCES)
		return mu_fail(&b->err, MU_EIO, "Cannot create %s: %s. On controller %s, let SlurmUser %s write to %s.",
			       b->dir, strerror(error), c->opt.name, mu_conf_SlurmUser(c->conf), parent);
	return mu_fail(&b->err, MU_EIO, "Cannot create %s: %s. Specify %s directory on the controller's host.", b->dir,
		       strerror(error), error == EEXIST ? "a new" : "another");
}

static void note_success(const struct ctl *c, const char *note)
{
	struct mu_err err = {0};
	char text[24];

	(void)snprintf(text, sizeof text, "%lld\n", (long long)(clock_wall_usec() / 1000000));
	if (state_note_write(c->state_dir, note, text, &err))
		diag_error("The metrics will not show this backup: %s", err.text);
	ctl_samples_load_backup_time(c->state_dir);
}

/* Task thread. */
static void write_backup(struct ctl *c, void *arg)
{
	struct backup *b = arg;

	if (mkdir(b->dir, 0700)) {
		b->code = explain_mkdir(c, b, errno);
	} else if (is_in_live_data(c, b->dir)) {
		(void)rmdir(b->dir);
		b->code = mu_fail(&b->err, MU_EINVAL, "%s is inside the controller's own data. Specify a directory outside StateSaveLocation.", b->dir);
	} else if ((b->code = ctl_backup_check_room(c->state_dir, b->dir, &b->err)) || (b->code = copy_all(c, b))) {
		(void)rmtree(b->dir);
		(void)mu_wrap(&b->err, "No backup was written%s",
			      b->code == MU_ECORRUPT ? ", because the data is damaged (see muster doctor)" : "");
		diag_error("%s", b->err.text);
	} else if (!b->req->request->control->is_scratch) {
		note_success(c, STATE_LAST_BACKUP);
	}
	ctl_post(c, answer, b);
}

static int check_possible(struct ctl *c, const char *dir, struct mu_err *err)
{
	struct mu_err why;

	if (*dir != '/' || strlen(dir) > DIR_MAX)
		return mu_fail(err, MU_EINVAL, "The backup directory must be an absolute path.");
	if (!sch_founded(c->st) || atomic_load(&c->rebuilding))
		return mu_fail(err, MU_EBUSY, "Controller %s has not caught up yet; wait, or back up another controller.",
			       c->opt.name);
	if (ctl_history_check(c, &why))
		return mu_fail(err, MU_EBUSY, "%s; wait, or back up another controller.", why.text);
	return 0;
}

static void start_backup(struct ctl *c, struct ctl_req *req)
{
	struct backup *b = mu_arena_alloc(&req->arena, sizeof *b);

	*b = (struct backup){.req = req, .dir = req->request->control->arg ? req->request->control->arg : ""};
	if (check_possible(c, b->dir, &b->err)) {
		ctl_req_fail(c, req, b->err.code, b->err.text);
	} else if (running) {
		ctl_req_busy(c, req, RETRY_MSEC, "Another backup is in progress; try again when it has ended.");
	} else {
		running = true;
		b->cluster = mu_arena_strdup(&req->arena, sch_cluster(c->st)->name);
		b->applied_pos = req->pos > sch_pos(c->st) ? req->pos : sch_pos(c->st);
		ctl_read_task(c, write_backup, b);
	}
}

/* A follower may lag, and a backup must have every job that was acknowledged before it. */
void ctl_backup(struct ctl *c, struct ctl_req *req)
{
	ctl_read_position(c, req, start_backup);
}

static void confirm_keys(struct ctl *c, void *req)
{
	ctl_req_fail(c, req, 0, NULL);
}

/* Task thread. */
static void note_keys(struct ctl *c, void *req)
{
	note_success(c, STATE_LAST_KEYS);
	ctl_post(c, confirm_keys, req);
}

void ctl_backup_note_keys(struct ctl *c, struct ctl_req *req)
{
	ctl_read_task(c, note_keys, req);
}
