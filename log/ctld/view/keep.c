/* log/ctld/view/keep.c: when history is let go (query/store/keep.h): rounds on a reader thread, often where much is to go,
 * seldom else. Nothing of it is in the log: each controller does it for itself. */
#include "query/store/keep.h"

#include <string.h>

#include "log/client/conf_files.h"
#include "log/ctld/runtime/ctld.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/view/keep.h"
#include "log/ctld/view/workers.h"
#include "log/os/diag.h"
#include "proto/base/alloc.h"
#include "query/audit/history.h"

enum {
	LOOK_MSEC = 500, /* how often the configuration is asked */
	MORE_MSEC = 20,	 /* between rounds that find something: two thirds of the time are the others' */
	REST_MSEC_MAX = 600000,
	TROUBLE_MSEC = 60000, /* after a round that failed */
	SPAN_PARTS = 16	      /* rounds in the shortest span that anything is kept */
};

struct ctl_keep {
	bool busy;
	int64_t look_msec, again_msec, blobs_msec;
	int64_t blobs_state_usec; /* the time of the state at blobs_msec; it runs faster while a replica catches up */
	int64_t span; /* the shortest, when it was last looked at */
	struct keep_round round; /* the task's while it is busy */
	struct mu_arena file_arena;
	const Mu__Config *file; /* the controller's own, as it was last valid; the task's too */
	int64_t due_usec;
	int code;
	struct mu_err err;
};

static void sign(void *arg, uint64_t pos, const struct mu_hash *statement, uint8_t ret[KEEP_SIGN_BYTES])
{
	const struct ctl *c = arg;

	auth_chain_sign(c->keys.cluster_secret, pos, statement, ret);
}

static void worked(struct ctl *c, void *arg)
{
	struct ctl_keep *k = arg;
	int64_t rest = view_keep_shortest_sec(c->view) * 1000 / SPAN_PARTS;

	k->busy = false;
	k->due_usec = k->round.due_usec;
	if (k->code)
		diag_error("Cannot purge history: %s", k->err.text);
	c->purges += k->round.cut_pos || k->round.jobs || k->round.details || k->round.steps || k->round.blobs ||
		     k->round.checkpoints;
	if (k->round.cut_pos)
		diag_info("Purged log entries up to position %llu (MusterKeepEvents).",
			  (unsigned long long)k->round.cut_pos);
	if (k->round.jobs || k->round.blobs || k->round.moments)
		diag_debug("Purged %llu job records, %llu scripts and environments, %llu event records.",
			   (unsigned long long)k->round.jobs, (unsigned long long)k->round.blobs,
			   (unsigned long long)k->round.moments);
	rest = rest < LOOK_MSEC ? LOOK_MSEC : rest > REST_MSEC_MAX ? REST_MSEC_MAX : rest;
	k->again_msec = ctl_mono_msec() + (k->code ? TROUBLE_MSEC : k->round.more ? MORE_MSEC : rest);
}

/* A restart does not activate the file, and a purge cannot be undone. */
static void read_file(const struct ctl *c, struct ctl_keep *k)
{
	struct mu_arena arena = {0};
	struct mu_err err = {0};
	Mu__Config *config = NULL;

	if (conf_files_parse(c->opt.conf_path, NULL, NULL, &arena, &config, &err)) {
		diag_debug("Purging by the last valid contents of the file: %s", err.text);
		mu_arena_free(&arena);
		return;
	}
	mu_arena_free(&k->file_arena);
	k->file_arena = arena;
	k->file = config;
}

static void work(struct ctl *c, void *arg)
{
	struct ctl_keep *k = arg;

	if (!k->round.more)
		read_file(c, k);
	k->err = (struct mu_err){0};
	k->code = view_keep(c->view, k->file ? k->file : c->conf, sign, c, &k->round, &k->err);
	ctl_post(c, worked, k);
}

void ctl_keep_housekeeping(struct ctl *c)
{
	struct ctl_keep *k = c->keep;
	int64_t now = ctl_mono_msec(), span;

	if (!k)
		k = c->keep = mu_calloc(1, sizeof *k);
	if (now < k->look_msec)
		return;
	k->look_msec = now + MORE_MSEC;
	span = view_keep_shortest_sec(c->view) * 1000;
	/* A blob is kept for the span from when it was committed last; a leader sends it again well before that ends. */
	int64_t state_usec = sch_now_usec(c->st);
	if (span && (now - k->blobs_msec > span / 4 || (state_usec - k->blobs_state_usec) / 1000 > span / 4)) {
		memset(c->blob_held, 0, sizeof c->blob_held);
		k->blobs_msec = now;
		k->blobs_state_usec = state_usec;
	}
	/* Another configuration does not wait for the rest that the one before allowed. */
	if (k->busy || c->install || !span || (span == k->span && now < k->again_msec))
		return;
	k->span = span;
	k->busy = true;
	ctl_read_task(c, work, k);
}

int64_t ctl_keep_due_usec(const struct ctl *c)
{
	return c->keep ? c->keep->due_usec : 0;
}

/* What fails would fail again, so it is left for the next start. */
static bool restore_records(struct view *v, const _Atomic bool *stop)
{
	struct mu_err err = {0};
	uint64_t from, to, restored = 0;

	if (view_backfill_next(v))
		return false;
	if (!view_records_unchecked(v, &from, &to))
		return true;
	diag_info("Replaying the log up to position %llu, to find job records that an earlier release dropped.",
		  (unsigned long long)to);
	int code = hist_restore_records(v, stop, &restored, &err);

	if (code)
		diag_error("Cannot restore all job records from the log: %s. Run muster verify on this controller.", err.text);
	diag_info("Job records restored from the log: %llu.", (unsigned long long)restored);
	return code != 0 && !view_backfill_next(v);
}

static void log_rollups(unsigned days, const char *error)
{
	if (days)
		diag_info("Built usage roll-ups for %u day%s.", days, days == 1 ? "" : "s");
	if (error)
		diag_error("Cannot build usage roll-ups; reports will be slower: %s", error);
}

struct rollup_builder *ctl_rollups_start(struct view *v)
{
	struct rollup_builder *b = rollup_builder_start(v, restore_records, log_rollups);

	if (!b)
		log_rollups(0, "no thread could be started");
	return b;
}
