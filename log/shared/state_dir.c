/* log/shared/state_dir.c: see state_dir.h. */
#include "log/shared/state_dir.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "log/os/clock.h"
#include "log/os/files.h"
#include "log/os/rmtree.h"
#include "log/raft/identity.h"
#include "log/shared/setup.h"

const char *state_path(char path[PATH_MAX], const char *dir, const char *name)
{
	(void)snprintf(path, PATH_MAX, "%s/%s", dir, name);
	return path;
}

int state_note_write(const char *dir, const char *note, const char *text, struct mu_err *err)
{
	int rc =
	    files_replace(STATE_PATH(dir, note), 0600, (struct mu_view){(const uint8_t *)text, strlen(text)});

	return rc ? mu_fail(err, MU_EIO, "cannot write %s/%s: %s", dir, note, strerror(-rc)) : 0;
}

bool state_note_read(const char *dir, const char *note, struct mu_err *ret)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *path = STATE_PATH(dir, note), *text;

	if (access(path, F_OK) != 0)
		return false;
	(void)mu_fail(ret, MU_ECORRUPT, "%s", ctl_read_file(path, &arena, &text, NULL) ? path : text);
	return true;
}

void state_note_remove(const char *dir, const char *note)
{
	(void)unlink(STATE_PATH(dir, note));
}

/* The note is durable before the part goes, so that no crash leaves a loss unrecorded. */
static int set_aside(const char *dir, const char *part, const char *aside, const char *note, const char *why,
		     struct mu_err *err)
{
	const char *from = STATE_PATH(dir, part), *to = STATE_PATH(dir, aside);
	const char *trash = STATE_PATH(dir, STATE_ASIDE "/trash");
	bool missing = rmdir(from) == 0 || errno == ENOENT;

	if (!state_note_read(dir, note, NULL)) {
		if (!missing)
			(void)rmtree(to);
		int code = state_note_write(dir, note, why, err);
		if (code)
			return code;
	}
	if (missing)
		return 0;
	(void)files_make_dirs(STATE_PATH(dir, STATE_ASIDE), 0700);
	(void)rmtree(trash);
	if (rename(from, access(to, F_OK) == 0 ? trash : to))
		return mu_fail(err, MU_EIO,
			       "cannot move the damaged %s to %s: %s; move its files elsewhere by hand", from,
			       to, strerror(errno));
	(void)rmtree(trash);
	return 0;
}

int state_set_view_aside(const char *dir, const char *why, struct mu_err *err)
{
	return set_aside(dir, STATE_VIEW, STATE_VIEW_ASIDE, STATE_VIEW_LOST, why, err);
}

int state_set_log_aside(const char *dir, const char *why, struct mu_err *err)
{
	return set_aside(dir, STATE_LOG, STATE_LOG_ASIDE, STATE_LOG_LOST, why, err);
}

static bool chain_at(struct view *v, uint64_t pos, struct log_pointer *ret)
{
	bool known;

	return view_mark(v, pos, &ret->chain, &ret->digest, &known, &ret->time_usec, NULL) == 0 && known;
}

/* A snapshot file has no checksum, but the archive knows what it must hold. */
static bool contradicts(struct view *v, const struct log_pointer *snapshot)
{
	struct log_pointer own = {0};

	if (chain_at(v, snapshot->pos, &own))
		return memcmp(&own.chain, &snapshot->chain, sizeof own.chain) != 0 ||
		       memcmp(&own.digest, &snapshot->digest, sizeof own.digest) != 0;
	return view_pos_at(v, snapshot->time_usec, &own.pos, NULL) == 0 && chain_at(v, own.pos, &own) &&
	       own.pos != snapshot->pos && memcmp(&own.chain, &snapshot->chain, sizeof own.chain) == 0;
}

static bool was_fetched(const char *dir, struct view *v, uint64_t pos)
{
	struct view_stats stats;
	struct mu_err note;

	view_stats(v, &stats);
	return stats.fill_to == pos ||
	       (state_note_read(dir, STATE_VIEW_FETCHED, &note) && strtoull(note.text, NULL, 10) == pos);
}

int state_check_log(const char *dir, struct view *v, uint64_t pos, struct log_scan *ret, struct mu_err *err)
{
	*ret = (struct log_scan){0};
	int code = log_scan(STATE_PATH(dir, STATE_LOG), ret, err);

	if (code || ret->damage.code || state_note_read(dir, STATE_LOG_DAMAGED, &ret->damage) || !v)
		return code;
	if (ret->snapshot.pos && contradicts(v, &ret->snapshot))
		(void)mu_fail(&ret->damage, MU_ECORRUPT, "its snapshot does not match the query database");
	else if (ret->last_pos < pos && !was_fetched(dir, v, pos))
		(void)mu_fail(&ret->damage, MU_ECORRUPT,
			      "it ends at position %" PRIu64 ", before the query database at %" PRIu64,
			      ret->last_pos, pos);
	return 0;
}

struct tail {
	struct log_scan scan;
	struct log_content *content;
	struct log_pointer before; /* the entry before the view's last one */
	bool before_known;
	enum { SEARCHING, COPYING, BROKEN } phase;
	bool lost;
};

/* By its content, because positions are unknown after a gap. */
static bool is_last_of_view(const struct tail *t, const struct log_entry *entry)
{
	struct mu_hash chain = t->before.chain;

	if (entry->time_usec != t->content->snapshot.time_usec)
		return false;
	log_chain_next(&chain, entry);
	return !t->before_known || memcmp(&chain, &t->content->snapshot.chain, sizeof chain) == 0;
}

static void collect_tail(void *arg, uint64_t pos, const struct log_entry *entry)
{
	struct tail *t = arg;
	const struct log_pointer *tip = &t->content->snapshot;

	if (!entry) {
		t->phase = t->phase == COPYING ? BROKEN : t->phase;
		return;
	}
	if (t->phase == SEARCHING && pos == tip->pos + 1 &&
	    !memcmp(&t->scan.snapshot.chain, &tip->chain, sizeof tip->chain))
		t->phase = COPYING;
	if (t->phase == COPYING)
		log_content_add(t->content, entry);
	else if (t->phase == SEARCHING && is_last_of_view(t, entry))
		t->phase = COPYING;
	else if (entry->time_usec > tip->time_usec)
		t->lost = true;
}

int state_log_after_view(const char *log_dir, struct view *v, struct log_content *ret, bool *ret_lost,
			 struct mu_err *err)
{
	struct tail t = {.scan = {.visit = collect_tail, .arg = &t}, .content = ret};

	*ret = (struct log_content){.snapshot.pos = view_pos(v)};
	view_tip(v, &ret->snapshot.chain, &ret->snapshot.digest, &ret->snapshot.time_usec);
	t.before_known = chain_at(v, ret->snapshot.pos - 1, &t.before);
	int code = log_scan(log_dir, &t.scan, err);
	ret->term = t.scan.term;
	if (ret_lost)
		*ret_lost = t.lost;
	return code;
}

static int copy_identity(const char *dir, const char *name, bool save, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *first = STATE_REPLICA "/identity",
		   *second = mu_arena_printf(&arena, STATE_VIEW "/.identity-%s", name);
	const char *from = save ? first : second, *to = save ? second : first, *text, *old;
	int code = ctl_read_file(STATE_PATH(dir, from), &arena, &text, err);

	if (code || (!ctl_read_file(STATE_PATH(dir, to), &arena, &old, NULL) && !strcmp(text, old)))
		return code;
	return state_note_write(dir, to, text, err);
}

int state_save_identity(const char *dir, const char *name, struct mu_err *err)
{
	struct log_identity self;
	int code = log_identity_read(STATE_PATH(dir, STATE_REPLICA), &self, err);

	if (!code && !self.joined)
		code = mu_fail(err, MU_ENOTREADY, "the controller is not a member yet");
	return code ? code : copy_identity(dir, name, true, err);
}

int state_restore_identity(const char *dir, const char *name, struct mu_err *err)
{
	return copy_identity(dir, name, false, err);
}

int state_note_ids_lost(const char *dir, struct mu_err *err)
{
	int64_t since_usec = clock_wall_usec(); /* if the view is still to be rebuilt from the log */
	struct mu_hash chain, digest;
	struct view *v = NULL;
	char text[32];

	if (state_note_read(dir, STATE_IDS_LOST, NULL))
		return 0;
	if (view_open(STATE_PATH(dir, STATE_VIEW), true, &v, NULL) == 0 && view_pos(v))
		view_tip(v, &chain, &digest, &since_usec);
	view_close(v);
	(void)snprintf(text, sizeof text, "%lld\n", (long long)since_usec);
	return state_note_write(dir, STATE_IDS_LOST, text, err);
}
