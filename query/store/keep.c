/* query/store/keep.c: see keep.h. */
#include "query/store/keep.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <time.h>

#include "proto/config/conf.h"
#include "proto/config/extra_keys.h"
#include "proto/schema/level.h"
#include "proto/schema/pb.h"
#include "query/store/archive.h"
#include "query/store/blob.h"
#include "query/store/ckpt.h"
#include "query/store/cut.h"
#include "query/store/hist.h"
#include "query/store/pick.h"
#include "query/store/reduced_record.h"
#include "query/store/rollup.h"
#include "query/store/store.h"

enum {
	RECORDS_MAX = 256, /* of jobs, in a round: some 40 us each */
	MOMENTS_MAX = 4096,
	CHECKPOINTS_MAX = 64,
	CKPT_PARTS = 8 /* while entries go, a checkpoint is at most this part of their span old */
};

/* ---- what was let go ---- */

int64_t view__kept_usec(struct view *v, enum mu_keep_tier tier)
{
	pthread_mutex_lock(&v->lock);
	int64_t usec = v->kept_usec[tier];
	pthread_mutex_unlock(&v->lock);
	return usec;
}

bool view__purge_has_passed(struct view *v, enum mu_keep_tier tier, int64_t usec)
{
	pthread_mutex_lock(&v->lock);
	bool is_due = v->keep_sec[tier] && usec < v->seen.time_usec - v->keep_sec[tier] * USEC;
	bool has_passed = is_due && usec < v->kept_usec[tier];

	pthread_mutex_unlock(&v->lock);
	return has_passed;
}

void view__cut_set(struct view *v, uint64_t pos, int64_t usec)
{
	pthread_mutex_lock(&v->lock);
	v->cut_pos = pos;
	v->cut_usec = usec;
	pthread_mutex_unlock(&v->lock);
}

static size_t kept_key(uint8_t out[2], enum mu_keep_tier tier)
{
	out[0] = VIEW_KEPT_META;
	out[1] = (uint8_t)tier;
	return 2;
}

int view__keep_open(struct view *v, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf hold = {0};
	Mu__Cut *cut;
	uint8_t key[2];
	int code = view_cut(v, &arena, &cut, err);

	if (code == 0)
		view__cut_set(v, cut->pos, cut->time_usec);
	for (int i = 0; i < MU_KEEP_TIERS && (code == 0 || code == MU_ENOENT); i++) {
		mu_buf_reset(&hold);
		code = view__get(v, NULL, VIEW_META, key, kept_key(key, (enum mu_keep_tier)i), &hold, err);
		if (code == 0 && hold.len == 8)
			v->kept_usec[i] = (int64_t)mu_get_be64(hold.data);
	}
	return code == MU_ENOENT ? 0 : code;
}

/* ---- a round ---- */

struct keeper {
	struct view *v;
	const Mu__Config *file;
	struct keep_round *round;
	int64_t now_usec;
	int64_t sec[MU_KEEP_TIERS];
	struct mu_err *err;
};

/* What ended before is to go; 0: nothing is. */
static int64_t horizon(const struct keeper *k, enum mu_keep_tier tier)
{
	int64_t usec = k->sec[tier] ? k->now_usec - k->sec[tier] * USEC : 0;

	return usec > 0 ? usec : 0;
}

static void put_kept(struct keeper *k, rocksdb_writebatch_t *wb, enum mu_keep_tier tier, int64_t usec)
{
	uint8_t key[2], value[8];

	mu_put_be64(value, (uint64_t)usec);
	view__put(k->v, wb, VIEW_META, key, kept_key(key, tier), value, sizeof value);
}

/* Writes WB and notes that TIER was let go up to USEC. */
static int commit(struct keeper *k, rocksdb_writebatch_t *wb, enum mu_keep_tier tier, int64_t usec)
{
	if (usec < view__kept_usec(k->v, tier))
		usec = view__kept_usec(k->v, tier);
	put_kept(k, wb, tier, usec);
	int code = view__write(k->v, wb, "purging history", k->err);
	pthread_mutex_lock(&k->v->lock);
	if (code == 0)
		k->v->kept_usec[tier] = usec;
	pthread_mutex_unlock(&k->v->lock);
	return code;
}

/* ---- entries ---- */

static ProtobufCBinaryData bytes_of(const struct mu_hash *h)
{
	return (ProtobufCBinaryData){MU_HASH_BYTES, (uint8_t *)h->b};
}

/* The statement of a cut at the archived entry A, signed, as it is stored. OUT stays empty if the rule that
 * the round began with is no longer in force. The caller holds the writer's lock, so that it stays as it is. */
static int state_cut(struct keeper *k, const struct view_archived *a, keep_sign sign, void *arg,
		     struct mu_buf *out)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf hold = {0};
	uint8_t config = SCH_ROW_CONFIG, signature[KEEP_SIGN_BYTES] = {0};
	Mu__Cut cut = MU__CUT__INIT;
	struct mu_hash statement;
	Mu__ConfigRow *row = NULL;
	int code = view__get(k->v, NULL, VIEW_ROWS, &config, 1, &hold, k->err);

	if (code && code != MU_ENOENT)
		return code;
	if (code == 0)
		row = (Mu__ConfigRow *)mu_pb_unpack(&mu__config_row__descriptor, hold.data, hold.len, &arena);
	if (!row || mu_keep_sec(row->config, MU_KEEP_EVENTS) != k->sec[MU_KEEP_EVENTS])
		return 0;
	cut.has_pos = cut.has_time_usec = cut.has_chain = cut.has_digest = cut.has_conf_pos = 1;
	cut.pos = a->pos;
	cut.time_usec = a->time_usec;
	cut.chain = bytes_of(&a->chain);
	cut.digest = bytes_of(&a->digest);
	cut.conf_pos = row->since_pos;
	cut.author = row->author ? row->author : "";
	cut.rule = mu_arena_printf(&arena, "%s=%s", mu_keep_key(MU_KEEP_EVENTS),
				   mu_conf_MusterKeepEvents(row->config));
	mu_cut_hash(&cut, &statement);
	sign(arg, cut.pos, &statement, signature);
	cut.has_signature = 1;
	cut.signature = (ProtobufCBinaryData){sizeof signature, signature};
	mu_pb_pack(&cut.base, out);
	return 0;
}

void view__cut_ranges(const struct view_archived *a, uint64_t base, struct view_range ret[VIEW_CUT_RANGES])
{
	_Static_assert(VIEW_TIME_INDEX < VIEW_OUTCOME_INDEX, "the ranges are in key order");
	ret[0] = (struct view_range){VIEW_ENTRY, .end_len = 8};
	mu_put_be64(ret[0].end, a->pos);
	ret[1] = (struct view_range){VIEW_PART, .end_len = 8};
	mu_put_be64(ret[1].end, a->pos + 1);
	ret[2] = (struct view_range){VIEW_CKPT, .end_len = 8};
	mu_put_be64(ret[2].end, base);
	ret[3] = (struct view_range){VIEW_INDEX, VIEW_TIME_INDEX, {VIEW_TIME_INDEX}, 17};
	mu_put_be64(ret[3].end + 1, (uint64_t)a->time_usec);
	mu_put_be64(ret[3].end + 9, a->pos);
	ret[4] = (struct view_range){VIEW_INDEX, VIEW_OUTCOME_INDEX, {VIEW_OUTCOME_INDEX}, 9};
	mu_put_be64(ret[4].end + 1, a->pos + 1);
}

/* All that lies below the entry A, whose own record stays for its chain value, in one batch. */
void view__cut_batch(struct view *v, rocksdb_writebatch_t *wb, const struct view_archived *a, uint64_t base,
		     struct mu_view statement)
{
	struct view_range ranges[VIEW_CUT_RANGES];

	view__cut_ranges(a, base, ranges);
	view__put(v, wb, VIEW_META, "cut", 3, statement.data, statement.len);
	for (const struct view_range *r = ranges; r < ranges + VIEW_CUT_RANGES; r++)
		view__del_range(v, wb, r->cf, (struct mu_view){&r->first, 1}, (struct mu_view){r->end, r->end_len});
	view__ckpt_cut(v, wb, base);
}

/* The State there must give the digest that was recorded, or everything stays. */
static int prove(struct keeper *k, uint64_t pos)
{
	struct sch_state *st = NULL;
	int code = view_state_at(k->v, pos, &st, k->err);

	sch_state_free(st);
	return code;
}

static int cut_at(struct keeper *k, uint64_t pos, uint64_t base, keep_sign sign, void *arg)
{
	MU_CLEANUP(view__archived_done) struct view_archived a = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf statement = {0};
	struct view *v = k->v;
	int code = prove(k, pos);

	if (code == 0)
		code = view__archived(v, pos, &a, k->err);
	if (code || !a.digest_known)
		return code;
	pthread_mutex_lock(&v->writer);
	code = state_cut(k, &a, sign, arg, &statement);
	if (code || !statement.len) {
		pthread_mutex_unlock(&v->writer);
		return code;
	}
	rocksdb_writebatch_t *wb = rocksdb_writebatch_create();
	view__cut_batch(v, wb, &a, base, (struct mu_view){statement.data, statement.len});
	pthread_mutex_lock(&v->lock);
	uint64_t was = v->cut_pos;
	int64_t was_usec = v->cut_usec;
	pthread_mutex_unlock(&v->lock);
	/* Readers are told before the entries are gone. */
	view__cut_set(v, pos, a.time_usec);
	code = view__write(v, wb, "purging the archive", k->err);
	if (code)
		view__cut_set(v, was, was_usec);
	pthread_mutex_unlock(&v->writer);
	rocksdb_writebatch_destroy(wb);
	if (code == 0)
		k->round->cut_pos = pos;
	return code;
}

/* While entries are to go, checkpoints come often enough for them to go up to. */
static int checkpoint_when_due(struct keeper *k)
{
	struct view *v = k->v;
	struct mu_hash chain, digest;
	bool known;
	int64_t usec = 0;
	int code = 0;

	pthread_mutex_lock(&v->writer);
	if (v->now.last_pos)
		code = view_mark(v, v->now.last_pos, &chain, &digest, &known, &usec, k->err);
	if (code == MU_ENOENT)
		code = 0;
	if (code == 0 && k->now_usec - usec > k->sec[MU_KEEP_EVENTS] * (USEC / CKPT_PARTS))
		code = view__ckpt_now(v, &v->now, k->err);
	pthread_mutex_unlock(&v->writer);
	return code;
}

/* The position at UPTO; 0 where there is no horizon, or the archive does not hold that time. */
static int horizon_pos(struct keeper *k, int64_t upto, uint64_t *ret)
{
	*ret = 0;
	int code = upto ? view_pos_at(k->v, upto, ret, k->err) : 0;

	return code == MU_ENOENT || code == MU_ENOTREADY ? 0 : code;
}

static int entries(struct keeper *k, keep_sign sign, void *arg)
{
	int64_t upto = horizon(k, MU_KEEP_EVENTS);
	uint64_t pos = 0, base = 0, cut = view__cut_pos(k->v);
	int code;

	if (!k->sec[MU_KEEP_EVENTS])
		return 0;
	code = checkpoint_when_due(k);
	if (code == 0)
		code = horizon_pos(k, upto, &pos);
	if (code == 0 && pos > cut)
		code = view__ckpt_before(k->v, pos, &pos, &base, k->err);
	return code == 0 && pos > cut ? cut_at(k, pos, base, sign, arg) : code;
}

/* ---- checkpoints ---- */

static int checkpoints(struct keeper *k)
{
	int64_t upto = horizon(k, MU_KEEP_CHECKPOINTS);
	uint64_t pos;
	int code = horizon_pos(k, upto, &pos);

	if (code || !pos)
		return code;
	pthread_mutex_lock(&k->v->writer);
	code = view__ckpt_thin(k->v, view__cut_pos(k->v), pos, CHECKPOINTS_MAX, &k->round->checkpoints, k->err);
	pthread_mutex_unlock(&k->v->writer);
	k->round->more = k->round->more || k->round->checkpoints == CHECKPOINTS_MAX;
	return code;
}

/* ---- jobs ---- */

/* Calls FN with the keys of the records that ended in [FROM, TO), some of them; those of one instant stay
 * together. *RET_LAST: the end of the last one; TO where there are no more. */
typedef int (*record_fn)(struct keeper *k, rocksdb_writebatch_t *wb, const uint8_t key[8], void *arg);
static int each_record(struct keeper *k, rocksdb_writebatch_t *wb, int64_t from_usec, int64_t to_usec,
		       record_fn fn, void *arg, uint64_t *ret_count, int64_t *ret_last)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	uint8_t from[9] = {VIEW_END_INDEX}, to[9] = {VIEW_END_INDEX};
	int64_t last = -1;
	int code = 0;

	mu_put_be64(from + 1, (uint64_t)from_usec);
	mu_put_be64(to + 1, (uint64_t)to_usec);
	view__scan(k->v, NULL, VIEW_INDEX, (struct mu_view){from, 9}, (struct mu_view){to, 9}, &scan);
	for (*ret_count = 0; code == 0 && view__scan_valid(&scan); view__scan_next(&scan)) {
		struct mu_view key = view__scan_key(&scan);
		if (key.len != 17)
			continue;
		int64_t usec = (int64_t)mu_get_be64(key.data + 1);
		if (*ret_count >= RECORDS_MAX && usec != last)
			break;
		code = fn(k, wb, key.data + 9, arg);
		last = usec;
		++*ret_count;
	}
	*ret_last = view__scan_valid(&scan) ? last : to_usec;
	return code ? code : view__scan_end(&scan, "looking for old records", k->err);
}

static void lower_to_id_pos(uint64_t *pos, struct mu_view job)
{
	uint64_t id_pos = pick_number(job, PB_JobRow_id_pos);

	*pos = id_pos < *pos ? id_pos : *pos;
}

/* From which position on the state changes under the ID JOB are of a job that stays; UINT64_MAX if none stays. */
static int needed_from(struct keeper *k, const uint8_t job[4], const struct mu_map *going, uint64_t *ret)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf live = {0};
	uint8_t row[5] = {SCH_ROW_JOB}, to[4];

	*ret = UINT64_MAX;
	memcpy(row + 1, job, 4);
	int code = view__get(k->v, NULL, VIEW_ROWS, row, sizeof row, &live, k->err);
	if (code == 0)
		lower_to_id_pos(ret, (struct mu_view){live.data, live.len});
	else if (code != MU_ENOENT)
		return code;
	memcpy(to, job, 4);
	view__scan(k->v, NULL, VIEW_HIST, (struct mu_view){job, 4},
		   (struct mu_view){to, view__after_prefix(to, 4)}, &scan);
	for (; *ret && view__scan_valid(&scan); view__scan_next(&scan)) {
		struct mu_view key = view__scan_key(&scan);
		if (!mu_map_get((struct mu_map *)going, key.data, key.len))
			lower_to_id_pos(ret, view__record_job(view__scan_value(&scan)));
	}
	return view__scan_end(&scan, "reading a job's records", k->err);
}

static int drop_record(struct keeper *k, rocksdb_writebatch_t *wb, const uint8_t key[8], void *arg)
{
	struct mu_map *going = arg;
	uint8_t to[1 + 4 + 8] = {VIEW_JOB_MOMENT_INDEX};
	uint64_t needed = 0;
	int code = view__hist_drop(k->v, wb, key, k->err);

	mu_map_put(going, key, 8, k);
	if (code == 0)
		code = needed_from(k, key, going, &needed);
	if (code || !needed)
		return code;
	/* Its life goes with the last of it. */
	memcpy(to + 1, key, 4);
	mu_put_be64(to + 5, needed);
	view__del_range(k->v, wb, VIEW_INDEX, (struct mu_view){to, 5}, (struct mu_view){to, sizeof to});
	return 0;
}

static int strip_record(struct keeper *k, rocksdb_writebatch_t *wb, const uint8_t key[8], void *arg)
{
	(void)arg;
	return view__hist_strip(k->v, wb, key, k->err);
}

static int reduce_record(struct keeper *k, rocksdb_writebatch_t *wb, const uint8_t key[8], void *arg)
{
	(void)arg;
	return view__record_reduce(k->v, wb, key, k->err);
}

static int jobs(struct keeper *k)
{
	MU_CLEANUP(mu_map_clear) struct mu_map going = {0};
	int64_t upto = horizon(k, MU_KEEP_JOBS), last;
	int code;

	if (!upto)
		return 0;
	pthread_mutex_lock(&k->v->writer);
	rocksdb_writebatch_t *wb = rocksdb_writebatch_create();
	code = each_record(k, wb, 0, upto, drop_record, &going, &k->round->jobs, &last);
	/* From the first round on it is true that what ended before may be missing. */
	if (code == 0 && k->round->jobs) {
		view__rollup_purge(k->v, wb, upto);
		code = commit(k, wb, MU_KEEP_JOBS, upto);
	}
	rocksdb_writebatch_destroy(wb);
	pthread_mutex_unlock(&k->v->writer);
	k->round->more = k->round->more || (code == 0 && last < upto);
	return code;
}

/* Applies SHORTEN to the records that have passed TIER's period since the last round. */
static int shorten_records(struct keeper *k, enum mu_keep_tier tier, record_fn shorten, uint64_t *ret_count)
{
	int64_t upto = horizon(k, tier), from = view__kept_usec(k->v, tier), last;
	int code;

	if (!upto || upto <= from)
		return 0;
	pthread_mutex_lock(&k->v->writer);
	rocksdb_writebatch_t *wb = rocksdb_writebatch_create();
	code = each_record(k, wb, from, upto, shorten, NULL, ret_count, &last);
	if (code == 0 && *ret_count)
		code = commit(k, wb, tier, last);
	rocksdb_writebatch_destroy(wb);
	pthread_mutex_unlock(&k->v->writer);
	k->round->more = k->round->more || (code == 0 && last < upto);
	return code;
}

/* ---- moments ---- */

/* Of each name of KIND ('N', 'V') the moments before UPTO go, but the last of them: it says how things stood
 * then. */
static int lives(struct keeper *k, uint8_t kind, enum mu_keep_tier tier)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	uint8_t from[1] = {kind}, to[1] = {kind + 1}, held[SCH_KEY_MAX + 16];
	int64_t upto = horizon(k, tier);
	size_t held_len = 0;
	uint64_t gone = 0;
	int code = 0;

	if (!upto)
		return 0;
	/* Whoever writes only adds behind them: nobody need wait. */
	rocksdb_writebatch_t *wb = rocksdb_writebatch_create();
	view__scan(k->v, NULL, VIEW_INDEX, (struct mu_view){from, 1}, (struct mu_view){to, 1}, &scan);
	for (; view__scan_valid(&scan) && gone < MOMENTS_MAX; view__scan_next(&scan)) {
		struct mu_view key = view__scan_key(&scan), value = view__scan_value(&scan);
		bool old = value.len >= 8 && (int64_t)mu_get_be64(value.data) < upto;
		if (key.len < 10 || key.len > sizeof held)
			continue;
		if (old && held_len == key.len && memcmp(held, key.data, key.len - 8) == 0) {
			view__del(k->v, wb, VIEW_INDEX, held, held_len);
			gone++;
		}
		held_len = key.len;
		memcpy(held, key.data, key.len);
	}
	code = view__scan_end(&scan, "looking for old node and reservation history", k->err);
	if (code)
		gone = 0;
	k->round->more = k->round->more || gone == MOMENTS_MAX;
	k->round->moments += gone;
	if (gone)
		code = commit(k, wb, tier, upto);
	rocksdb_writebatch_destroy(wb);
	return code;
}

static int acts(struct keeper *k)
{
	int64_t upto = horizon(k, MU_KEEP_ACTS);
	uint8_t from[1] = {VIEW_ACT_INDEX}, to[9] = {VIEW_ACT_INDEX};
	int code;

	if (!upto)
		return 0;
	{
		MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
		mu_put_be64(to + 1, (uint64_t)upto);
		view__scan(k->v, NULL, VIEW_INDEX, (struct mu_view){from, 1}, (struct mu_view){to, 9}, &scan);
		if (!view__scan_valid(&scan))
			return view__scan_end(&scan, "looking for old administrative actions", k->err);
	}
	rocksdb_writebatch_t *wb = rocksdb_writebatch_create();
	view__del_range(k->v, wb, VIEW_INDEX, (struct mu_view){from, 1}, (struct mu_view){to, 9});
	code = commit(k, wb, MU_KEEP_ACTS, upto);
	rocksdb_writebatch_destroy(wb);
	k->round->moments++;
	return code;
}

/* ---- all of it ---- */

static void count(struct view *v, const struct keep_round *r)
{
	pthread_mutex_lock(&v->lock);
	v->stats.kept_rounds++;
	v->stats.dropped_jobs += r->jobs;
	v->stats.dropped_blobs += r->blobs;
	v->stats.dropped_moments += r->moments;
	v->stats.dropped_checkpoints += r->checkpoints;
	pthread_mutex_unlock(&v->lock);
}

/* The active period, or a longer one that the file asks for; 0 is for ever. Needs the view's lock. */
static int64_t period_sec(const struct keeper *k, enum mu_keep_tier tier)
{
	int64_t active_sec = k->v->keep_sec[tier];
	bool is_asked = tier == MU_KEEP_ENVIRONMENTS
			    ? !mu_conf_purges_environments(k->file)
			    : mu_conf_is_given(k->file, (enum mu_conf_key)mu_conf_find_key(mu_keep_key(tier)));

	if (!is_asked)
		return active_sec;
	int64_t file_sec = mu_keep_sec(k->file, tier);

	return active_sec && file_sec ? MAX(active_sec, file_sec) : 0;
}

static void read_periods(struct keeper *k)
{
	for (int i = 0; i < MU_KEEP_TIERS; i++)
		k->sec[i] = period_sec(k, (enum mu_keep_tier)i);
}

/* A leader of the previous release does not send an environment again for days, unless AccountingStoreFlags is set. */
static int read_pace(const struct keeper *k, struct blob_pace *ret)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf row = {0};
	uint8_t key = SCH_ROW_CLUSTER;
	int code = view__get(k->v, NULL, VIEW_ROWS, &key, 1, &row, k->err);

	if (code && code != MU_ENOENT)
		return code;
	struct mu_view cluster = {row.data, row.len};

	ret->now_usec = k->now_usec;
	ret->is_suspended = k->now_usec < (int64_t)pick_number(cluster, PB_ClusterRow_purge_from_usec);
	pthread_mutex_lock(&k->v->lock);
	bool leader_resends = k->v->has_store_flags || pick_number(cluster, PB_ClusterRow_level) >= SCH_LEVEL_SECRETS;

	ret->brief_sec = leader_resends && mu_conf_purges_environments(k->file) ? k->v->brief_sec : 0;
	ret->script_sec = period_sec(k, MU_KEEP_SCRIPTS);
	ret->environment_sec = period_sec(k, MU_KEEP_ENVIRONMENTS);
	pthread_mutex_unlock(&k->v->lock);
	return 0;
}

static int purge_history(struct keeper *k, keep_sign sign, void *arg)
{
	int code = entries(k, sign, arg);

	pthread_mutex_lock(&k->v->lock); /* A cut takes its time. */
	read_periods(k);
	pthread_mutex_unlock(&k->v->lock);
	if (code == 0)
		code = checkpoints(k);
	if (code == 0)
		code = shorten_records(k, MU_KEEP_STEPS, strip_record, &k->round->steps);
	if (code == 0)
		code = shorten_records(k, MU_KEEP_JOB_DETAILS, reduce_record, &k->round->details);
	if (code == 0)
		code = jobs(k);
	if (code == 0)
		code = lives(k, VIEW_NODE_MOMENT_INDEX, MU_KEEP_NODES);
	if (code == 0)
		code = lives(k, VIEW_RESERVATION_MOMENT_INDEX, MU_KEEP_RESERVATIONS);
	return code ? code : acts(k);
}

static int purge_blobs(struct keeper *k, bool with_scripts)
{
	struct blob_pace pace;

	pthread_mutex_lock(&k->v->writer);
	int code = read_pace(k, &pace);

	if (!with_scripts)
		pace.script_sec = 0;
	if (code == 0)
		code = view__blob_sweep(k->v, &pace, k->round, k->err);
	pthread_mutex_unlock(&k->v->writer);
	return code;
}

int view_keep(struct view *v, const Mu__Config *file, keep_sign sign, void *arg, struct keep_round *ret,
	      struct mu_err *err)
{
	struct keeper k = {.v = v, .file = file, .round = ret, .err = err};
	struct blob_pace pace;

	*ret = (struct keep_round){0};
	pthread_mutex_lock(&v->lock);
	k.now_usec = v->seen.time_usec;
	read_periods(&k);
	bool filling = v->fill_to.pos != 0;
	pthread_mutex_unlock(&v->lock);
	if (filling || v->read_only)
		return 0;
	int code = read_pace(&k, &pace);

	if (code == 0 && !pace.is_suspended)
		code = purge_history(&k, sign, arg);
	if (code == 0)
		code = purge_blobs(&k, true);
	count(v, ret);
	return code;
}

int view_purge_environments(struct view *v, const Mu__Config *file, struct mu_err *err)
{
	struct keep_round round = {.more = true};
	struct keeper k = {.v = v, .file = file, .round = &round, .err = err};
	int code = 0;

	pthread_mutex_lock(&v->lock);
	k.now_usec = v->seen.time_usec;
	pthread_mutex_unlock(&v->lock);
	while (code == 0 && round.more) {
		round = (struct keep_round){0};
		code = purge_blobs(&k, false);
	}
	return code;
}

int64_t view_keep_shortest_sec(struct view *v)
{
	pthread_mutex_lock(&v->lock);
	int64_t least = v->brief_sec;
	for (int i = 0; i < MU_KEEP_TIERS; i++)
		if (v->keep_sec[i] && (!least || v->keep_sec[i] < least))
			least = v->keep_sec[i];
	pthread_mutex_unlock(&v->lock);
	return least;
}
