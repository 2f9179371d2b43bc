/* log/tools/archive/salvage.c: see salvage.h. */
#include "log/tools/archive/salvage.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "log/os/rmtree.h"
#include "log/raft/identity.h"
#include "log/shared/state_dir.h"
#include "proto/config/conf.h"
#include "query/check/check.h"
#include "query/check/rescue.h"

#define STAGING "salvage.tmp"

int salvage_allow_discard(struct salvage *s, const Mu__Config *conf, struct mu_err *err)
{
	s->discard = true;
	return auth_load_secret(STATE_PATH(mu_conf_MusterKeyDir(conf), "cluster.secret"),
				s->keys.cluster_secret, s->keys.cluster_public, err);
}

static void sign(void *arg, uint64_t pos, const struct mu_hash *statement, uint8_t ret[KEEP_SIGN_BYTES])
{
	const struct salvage *s = arg;

	auth_chain_sign(s->keys.cluster_secret, pos, statement, ret);
}

static int install(const struct salvage *s, const char *part, struct mu_err *err)
{
	if (rename(STATE_PATH(s->dir, STAGING), STATE_PATH(s->dir, part)))
		return mu_fail(err, MU_EIO, "cannot create %s/%s: %s", s->dir, part, strerror(errno));
	return 0;
}

/* NULL unless its cluster state is intact. */
static struct view *open_with_state(const char *path)
{
	struct sch_state *st = NULL;
	struct mu_err err = {0};
	struct view *v = NULL;

	if (view_open(path, true, &v, &err) || !view_pos(v) || view_load_state(v, &st, &err))
		v = view_close(v);
	sch_state_free(st);
	return v;
}

static int rescue_view(struct salvage *s, const char *why, struct mu_err *err)
{
	struct view *from = open_with_state(STATE_PATH(s->dir, STATE_VIEW)), *to = NULL;
	unsigned skipped = 0;

	if (!from && state_note_read(s->dir, STATE_VIEW_LOST, NULL))
		from = open_with_state(STATE_PATH(s->dir, STATE_VIEW_ASIDE));
	if (!from || !s->discard) {
		(void)mu_fail(err, MU_ECORRUPT,
			      "the query database is damaged or incomplete (%.200s). Recover another "
			      "controller, or move the view "
			      "directory away, copy that of a backup into its place and repeat%s",
			      why,
			      from ? ". To keep the queue and the readable job records instead, add "
				     "--discard-damaged-history"
				   : "");
		view_close(from);
		return MU_ECORRUPT;
	}
	uint64_t pos = view_pos(from);
	int code = view_open(STATE_PATH(s->dir, STAGING), false, &to, err);
	if (!code)
		code = view_rescue(from, to, sign, s, &skipped, err);
	view_close(to);
	view_close(from);
	if (!code)
		code = state_set_view_aside(s->dir, why, err);
	if (!code)
		code = install(s, STATE_VIEW, err);
	if (!code)
		printf("kept the cluster state and the readable job records; discarded the log entries up to "
		       "position %" PRIu64 " and %u unreadable range%s of records\n",
		       pos, skipped, skipped == 1 ? "" : "s");
	return code;
}

/* The entries after V, from the log or from the one that musterd set aside, whichever has more. */
static int collect_entries(const struct salvage *s, struct view *v, struct log_content *ret, bool *ret_lost,
			   struct mu_err *err)
{
	struct log_content aside;
	bool lost;
	int code = state_log_after_view(STATE_PATH(s->dir, STATE_LOG), v, ret, ret_lost, err);

	if (code || !state_note_read(s->dir, STATE_LOG_LOST, NULL))
		return code;
	code = state_log_after_view(STATE_PATH(s->dir, STATE_LOG_ASIDE), v, &aside, &lost, err);
	if (aside.count < ret->count) {
		mu_buf_free(&aside.batches);
		return code;
	}
	mu_buf_free(&ret->batches);
	*ret = aside;
	*ret_lost = lost;
	return code;
}

static int rewrite_log(const struct salvage *s, struct view *v, const struct log_scan *log,
		       struct mu_err *err)
{
	struct log_content content;
	bool lost = false;
	int code = collect_entries(s, v, &content, &lost, err);
	uint64_t end = view_pos(v) + content.count;

	if (!code && !s->discard && (lost || (!log->damage.code && end < log->last_pos)))
		code = mu_fail(err, MU_ECORRUPT,
			       "the query database and the Raft log are complete only up to position %" PRIu64
			       ", and later changes would be lost. Recover another controller, use the view "
			       "of a newer backup, "
			       "or accept the loss with --discard-damaged-history",
			       end);
	if (!code)
		code = log_create(STATE_PATH(s->dir, STAGING), &content, s->name, s->address, err);
	mu_buf_free(&content.batches);
	if (!code)
		code = state_set_log_aside(s->dir, "a recovery was interrupted", err);
	if (!code)
		code = install(s, STATE_LOG, err);
	if (code)
		return code;
	state_note_remove(s->dir, STATE_LOG_LOST);
	printf("rebuilt the Raft log from the query database at position %" PRIu64 " and %" PRIu64
	       " later entries\n",
	       view_pos(v), content.count);
	return 0;
}

/* Without either copy, a new cluster ID shuts out the old members. */
static int salvage_identity(const struct salvage *s, struct mu_err *err)
{
	const char *dir = STATE_PATH(s->dir, STATE_REPLICA);
	struct log_identity self;
	int code = log_identity_read(dir, &self, err);

	if (code != MU_ENOENT && code != MU_ECORRUPT)
		return code;
	if (!state_restore_identity(s->dir, s->name, NULL) && !log_identity_read(dir, &self, NULL))
		return 0;
	self = (struct log_identity){.id = log_identity_draw(), .generation = 1, .joined = true};
	log_identity_cluster(&(struct log_member){.id = self.id}, 1, self.cluster);
	return log_identity_store(dir, &self, err);
}

/* Leaves *V NULL if musterd can make the view from the log. */
static int salvage_view(struct salvage *s, struct view **v, struct mu_err *err)
{
	const char *path = STATE_PATH(s->dir, STATE_VIEW);
	struct mu_err why = {0};
	struct log_scan log;
	int code = view_open_checked(path, v, &why);

	if (!code && view_pos(*v)) {
		state_note_remove(s->dir, STATE_VIEW_DAMAGED);
		return 0;
	}
	*v = view_close(*v);
	if (!code)
		(void)mu_fail(&why, MU_ENOENT, "it is empty");
	else if (code != MU_ECORRUPT && code != MU_ENOENT && code != MU_ENOTREADY)
		return mu_fail(err, code, "%s", why.text);
	code = state_check_log(s->dir, NULL, 0, &log, err);
	if (code)
		return code;
	if (log.from_start && !log.empty && !log.damage.code &&
	    !state_note_read(s->dir, STATE_LOG_LOST, NULL)) {
		printf("the query database will be rebuilt from the Raft log (%s)\n", why.text);
		return state_set_view_aside(s->dir, why.text, err);
	}
	code = rescue_view(s, why.text, err);
	return code ? code : view_open_checked(path, v, err);
}

int salvage_run(struct salvage *s, struct mu_err *err)
{
	const char *replica = STATE_PATH(s->dir, STATE_REPLICA), *staging = STATE_PATH(s->dir, STAGING);
	struct view *v = NULL;
	struct log_scan log;
	int lock;

	if (access(STATE_PATH(s->dir, STATE_VIEW), F_OK) == 0)
		(void)mkdir(replica, 0700);
	int code = log_identity_lock(replica, &lock, err);
	if (code)
		return code;
	(void)rmtree(staging);
	code = salvage_view(s, &v, err);
	if (!code && v)
		code = state_check_log(s->dir, v, view_pos(v), &log, err);
	if (!code && v &&
	    (state_note_read(s->dir, STATE_LOG_LOST, &log.damage) || log.damage.code ||
	     view_pos(v) < log.snapshot.pos || view_pos(v) > log.last_pos))
		code = rewrite_log(s, v, &log, err);
	if (!code)
		code = salvage_identity(s, err);
	view_close(v);
	(void)rmtree(staging);
	close(lock);
	return code;
}
