/* log/ctld/storage/open.c: see open.h.
 *
 *   view lost or too old   The log is kept. It is applied from its start if it reaches back that far. Otherwise Raft
 *                          is paused until a peer has sent a snapshot.
 *   log lost               The view is kept. The leader sends the log again, and the view is compared with it. */
#include "log/ctld/storage/open.h"

#include <dirent.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sysexits.h>
#include <unistd.h>

#include "log/os/daemon.h"
#include "log/os/diag.h"
#include "log/raft/identity.h"
#include "log/shared/state_dir.h"

enum {
	START_BYTES = 28 << 20 /* libraft allocates three segments of 8 MiB */,
	FULL_RETRY_SEC = 1,
	FULL_LOG_EVERY = 60
};

/* With the open segments, which libraft cuts to their content before it allocates new ones. */
static uint64_t usable_bytes(const struct ctl *c)
{
	struct statvfs fs;
	struct stat st;

	if (statvfs(c->state_dir, &fs) || !fs.f_blocks)
		return UINT64_MAX;
	uint64_t bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
	DIR *d = bytes ? opendir(STATE_PATH(c->state_dir, STATE_LOG)) : NULL;
	for (const struct dirent *e; d && (e = readdir(d));)
		if (!strncmp(e->d_name, "open-", 5) && !fstatat(dirfd(d), e->d_name, &st, 0))
			bytes += (uint64_t)st.st_size;
	if (d)
		closedir(d);
	return bytes;
}

static void wait_for_space(const struct ctl *c)
{
	static unsigned waits;

	if (unlink(STATE_PATH(c->state_dir, "reserve")) == 0)
		return;
	if (waits++ % FULL_LOG_EVERY == 0)
		diag_error("The file system of %s is full. Controller %s will start as soon as space is "
			   "freed; do not "
			   "delete files in view or raft.",
			   c->state_dir, c->opt.name);
	daemon_ready(1);
	(void)sleep(FULL_RETRY_SEC);
}

/* Leaves C->view NULL, and the reason in DAMAGE, if it is damaged. */
static void open_view(struct ctl *c, struct mu_err *damage)
{
	struct mu_err err = {0};
	int code;

	if (state_note_read(c->state_dir, STATE_VIEW_DAMAGED, damage))
		return;
	while ((code = view_open(c->view_dir, false, &c->view, &err)) == MU_EDISKFULL)
		wait_for_space(c);
	if (!code)
		code = view_load_state(c->view, &c->st, &err);
	if (!code)
		return;
	if (code != MU_ECORRUPT)
		diag_fatal("%s", err.text);
	c->view = view_close(c->view);
	(void)mu_fail(damage, code, "%s", err.text);
}

static _Noreturn void give_up(const struct ctl *c, const char *part, const char *why, bool alone)
{
	diag(DIAG_FATAL,
	     "The %s of controller %s is damaged: %s. Do not delete anything. %s `muster controller recover "
	     "%s --name %s "
	     "--i-have-lost-the-others`, which keeps what is intact or says what it needs.",
	     part, c->opt.name, why,
	     alone ? "No other controller has a copy, so run"
		   : "If the others have a leader, move the directory away and replace this controller. "
		     "Otherwise run",
	     c->state_dir, c->opt.name);
	diag_flush();
	_exit(EX_DATAERR);
}

/* Returns whether the controller has been a member. */
static bool check_identity(const struct ctl *c, const struct log_scan *log, bool alone)
{
	struct log_identity self;
	struct mu_err err = {0};
	int code = log_identity_read(c->raft_dir, &self, &err);

	if (!code)
		return self.joined;
	if (code != MU_ENOENT && code != MU_ECORRUPT)
		diag_fatal("%s", err.text);
	if (!state_restore_identity(c->state_dir, c->opt.name, NULL) &&
	    !log_identity_read(c->raft_dir, &self, NULL)) {
		diag_error("%s; restored it from its copy in %s.", err.text, c->view_dir);
		return true;
	}
	if (code == MU_ENOENT && log->empty && c->view && !view_pos(c->view))
		return false;
	give_up(c, "Raft log", err.text, alone);
}

static void replace_log(struct ctl *c, struct log_scan *log)
{
	struct mu_err err = {0}, note;
	char *rest;

	if (state_note_read(c->state_dir, STATE_LOG_FLOOR, &note)) {
		c->repair.floor_term = strtoull(note.text, &rest, 10);
		c->repair.floor_index = strtoull(rest, NULL, 10);
	}
	diag_error("The Raft log of controller %s is damaged: %s. Moving it to %s/" STATE_LOG_ASIDE
		   ". The controller will not %s until it has caught up.",
		   c->opt.name, log->damage.text, c->state_dir, c->repair.floor_term ? "lead" : "vote");
	if (state_set_log_aside(c->state_dir, log->damage.text, &err) ||
	    log_create_empty(STATE_PATH(c->state_dir, STATE_LOG), &err))
		diag_fatal("%s", err.text);
	*log = (struct log_scan){0};
	c->repair.lost_log = true;
}

static void replace_view(struct ctl *c, const char *why)
{
	struct mu_err err = {0};

	diag_error("The query database of controller %s is damaged: %s. Moving it to %s/" STATE_VIEW_ASIDE
		   " and rebuilding it.",
		   c->opt.name, why, c->state_dir);
	if (state_set_view_aside(c->state_dir, why, &err) == 0)
		open_view(c, &err);
	if (!c->view)
		diag_fatal("%s", err.text);
}

static void remove_snapshots(const struct ctl *c)
{
	DIR *d = opendir(STATE_PATH(c->state_dir, STATE_LOG));

	for (const struct dirent *e; d && (e = readdir(d));)
		if (!strncmp(e->d_name, "snapshot-", 9))
			(void)unlinkat(dirfd(d), e->d_name, 0);
	if (d)
		closedir(d);
}

static void repair_view(struct ctl *c, const struct log_scan *log, struct mu_err *damage, bool alone)
{
	uint64_t pos = c->view ? view_pos(c->view) : 0;
	bool too_old = pos < log->snapshot.pos;

	if (c->view && !pos && log->last_pos)
		(void)mu_fail(damage, MU_ECORRUPT, "it is missing or empty");
	else if (c->view && too_old)
		(void)mu_fail(damage, MU_ECORRUPT,
			      "it ends at position %" PRIu64 ", before the Raft snapshot at %" PRIu64, pos,
			      log->snapshot.pos);
	if (!damage->code)
		return;
	if (too_old && alone && !log->from_start)
		give_up(c, "query database", damage->text, true);
	if (c->view)
		diag_error("Rebuilding the query database of controller %s: %s.", c->opt.name, damage->text);
	else
		replace_view(c, damage->text);
	if (too_old && log->from_start)
		remove_snapshots(c);
	else if (too_old)
		c->repair.snapshot = log->snapshot;
}

void ctl_storage_open(struct ctl *c)
{
	struct mu_err err = {0}, view_damage = {0};
	struct log_scan log;
	int lock;

	while (usable_bytes(c) < START_BYTES)
		wait_for_space(c);
	if (log_identity_lock(c->raft_dir, &lock, &err))
		diag_fatal("%s", err.text);
	open_view(c, &view_damage);
	if (state_check_log(c->state_dir, c->view, c->view ? view_pos(c->view) : 0, &log, &err))
		diag_fatal("%s", err.text);
	bool alone = c->conf->n_controller == 1 && log.members <= 1 && !c->tie_breaker;
	bool member = check_identity(c, &log, alone);

	/* An unfinished copy starts over. It may end in an early membership, in which this controller elects itself. */
	(void)state_note_read(c->state_dir, STATE_LOG_LOST, &log.damage);
	if (!log.damage.code && member && access(STATE_PATH(c->state_dir, STATE_LOG "/metadata1"), F_OK) != 0)
		(void)mu_fail(&log.damage, MU_ECORRUPT, "it is missing");
	if (!log.damage.code && log.unowned)
		(void)mu_fail(&log.damage, MU_ECORRUPT,
			      "it is from a backup or a recovery that was not completed");
	if (log.damage.code && alone)
		give_up(c, "Raft log", log.damage.text, true);
	if (log.damage.code)
		replace_log(c, &log);
	repair_view(c, &log, &view_damage, alone);
	c->repair.began_empty = !view_pos(c->view);
	atomic_store(&c->rebuilding, c->repair.lost_log || view_damage.code);
	close(lock);
}
