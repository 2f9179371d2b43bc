/* query/store/blob.c: when scripts and environments were last of use, and letting go of those that nobody needs any
 * more.
 *
 * Each blob has a stamp for each kind of use, with the time of the last one. It goes when all its stamps are older than
 * their kinds are kept, and no row of State names it. Of a blob that goes an empty value stays, so that it is told from
 * one that is lost.
 *
 *   'A'  an entry brought it. Releases up to 0.6.0 stamped that as 'E'
 *   'S'  a job with this script ended
 *   'E'  a job with this environment ended while the site kept environments, or under an earlier release
 *   'T'  the same while the site did not
 *   'U'  as 'T', but muster undo can restore the job
 *   'L'  it was in use when another stamp expired. This keeps nothing, and only leads to another look
 *
 * A script or a scrontab table with values of --export counts as an environment.
 *
 * A leader need not send a blob again that was committed within the last quarter of the shortest span. A
 * controller that is behind lets go by the time of its own position, which is earlier: it still has the blob
 * then, or meets the entry that brings it again. */
#include "query/store/store.h"

#include "proto/schema/pieces.h"
#include "proto/value/states.h"
#include "query/store/batch.h"
#include "query/store/blob.h"
#include "query/store/pick.h"

/* A sweep walks over all jobs, so it takes more stamps where there are many. */
enum { SWEEP_KEYS = 512, JOBS_PER_SWEEP_KEY = 32 };
enum {
	USE_BYTES = 1 + MU_HASH_BYTES + 1,
	DUE_BYTES = 2 + 8 + MU_HASH_BYTES,
	PIECE_BYTES = 1 + 2 * MU_HASH_BYTES
};
enum { ARRIVAL = 'A', ENVIRONMENT = 'E', SCRIPT = 'S', BRIEF = 'T', UNDO = 'U', IN_USE = 'L' };
static const uint8_t kinds[] = {ARRIVAL, ENVIRONMENT, SCRIPT, BRIEF, UNDO, IN_USE};
enum { UNDO_SEC = 86400 }; /* as far as muster undo --last looks back */

static size_t use_key(uint8_t out[USE_BYTES], const uint8_t *hash, uint8_t kind)
{
	out[0] = VIEW_BLOB_STAMP_INDEX;
	memcpy(out + 1, hash, MU_HASH_BYTES);
	out[1 + MU_HASH_BYTES] = kind;
	return USE_BYTES;
}

static size_t due_key(uint8_t out[DUE_BYTES], uint8_t kind, int64_t usec, const uint8_t *hash)
{
	out[0] = VIEW_BLOB_AGE_INDEX;
	out[1] = kind;
	mu_put_be64(out + 2, (uint64_t)usec);
	if (!hash)
		return 10;
	memcpy(out + 10, hash, MU_HASH_BYTES);
	return DUE_BYTES;
}

static size_t piece_key(uint8_t out[PIECE_BYTES], const uint8_t *piece, const uint8_t *list)
{
	out[0] = VIEW_BLOB_PIECE_INDEX;
	memcpy(out + 1, piece, MU_HASH_BYTES);
	if (!list)
		return 1 + MU_HASH_BYTES;
	memcpy(out + 1 + MU_HASH_BYTES, list, MU_HASH_BYTES);
	return PIECE_BYTES;
}

/* The stamp of a use; 0: there is none. */
static int64_t stamp_of(struct view *v, const uint8_t *hash, uint8_t kind, struct mu_err *read_error)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf hold = {0};
	uint8_t key[USE_BYTES];

	return view__get(v, NULL, VIEW_INDEX, key, use_key(key, hash, kind), &hold, read_error) == 0 &&
		       hold.len == 8
		   ? (int64_t)mu_get_be64(hold.data)
		   : 0;
}

static void unstamp(struct view *v, rocksdb_writebatch_t *wb, const uint8_t *hash, uint8_t kind, int64_t usec)
{
	uint8_t use[USE_BYTES], due[DUE_BYTES];

	view__del(v, wb, VIEW_INDEX, use, use_key(use, hash, kind));
	view__del(v, wb, VIEW_INDEX, due, due_key(due, kind, usec, hash));
}

/* A stamp is only ever raised. */
static void stamp(struct view *v, rocksdb_writebatch_t *wb, const uint8_t *hash, uint8_t kind, int64_t was,
		  int64_t usec)
{
	uint8_t use[USE_BYTES], due[DUE_BYTES], value[8];

	if (was >= usec)
		return;
	if (was)
		view__del(v, wb, VIEW_INDEX, due, due_key(due, kind, was, hash));
	mu_put_be64(value, (uint64_t)usec);
	view__put(v, wb, VIEW_INDEX, use, use_key(use, hash, kind), value, sizeof value);
	view__put(v, wb, VIEW_INDEX, due, due_key(due, kind, usec, hash), NULL, 0);
}

/* Many jobs of a batch share their script and environment, so each stamp is written once, at the batch's end. */
static void stamp_in_batch(struct view_batch *b, const uint8_t *hash, uint8_t kind, int64_t usec)
{
	uint8_t key[USE_BYTES];
	int64_t *latest = mu_map_get(&b->pending.stamps, key, use_key(key, hash, kind));

	if (!latest) {
		latest = mu_arena_dup(&b->pending.arena, &usec, sizeof usec);
		mu_map_put(&b->pending.stamps, key, sizeof key, latest);
	}
	*latest = usec > *latest ? usec : *latest;
}

void view__blob_write_stamps(struct view_batch *b)
{
	const uint8_t *key = NULL;
	size_t len = 0;

	for (const int64_t *latest; (latest = mu_map_seek(&b->pending.stamps, key, len, key != NULL, &key, &len));) {
		const uint8_t *hash = key + 1, kind = key[1 + MU_HASH_BYTES];
		stamp(b->v, b->wb, hash, kind, stamp_of(b->v, hash, kind, &b->read_error), *latest);
	}
}

void view__blob_stamp(struct view *v, rocksdb_writebatch_t *wb, struct mu_view key, struct mu_view value,
		      struct mu_err *read_error)
{
	if (key.len != USE_BYTES || value.len != 8)
		return;
	const uint8_t *hash = key.data + 1, kind = key.data[1 + MU_HASH_BYTES];
	stamp(v, wb, hash, kind, stamp_of(v, hash, kind, read_error), (int64_t)mu_get_be64(value.data));
}

static bool is_list(struct mu_view bytes)
{
	return bytes.len >= MU_PIECES_HEAD_BYTES &&
	       memcmp(bytes.data, MU_PIECES_HEAD, MU_PIECES_HEAD_BYTES) == 0;
}

/* Notes for each piece of a LIST that it belongs to it, or no more. */
static void note_pieces(struct view *v, rocksdb_writebatch_t *wb, const uint8_t *list, struct mu_view bytes,
			bool put)
{
	uint8_t key[PIECE_BYTES];

	for (size_t at = MU_PIECES_HEAD_BYTES; at + MU_HASH_BYTES <= bytes.len; at += MU_HASH_BYTES) {
		size_t n = piece_key(key, bytes.data + at, list);
		if (put)
			view__put(v, wb, VIEW_INDEX, key, n, NULL, 0);
		else
			view__del(v, wb, VIEW_INDEX, key, n);
	}
}

void view__blob_came(struct view_batch *b, const struct mu_hash *hash, struct mu_view bytes, int64_t usec)
{
	stamp_in_batch(b, hash->b, ARRIVAL, usec);
	if (is_list(bytes))
		note_pieces(b->v, b->wb, hash->b, bytes, true);
}

static bool purges_environments(struct view *v)
{
	pthread_mutex_lock(&v->lock);
	bool purges = v->brief_sec != 0;
	pthread_mutex_unlock(&v->lock);
	return purges;
}

/* HASH may be empty. KIND applies unless the site keeps environments. */
static void stamp_secret(struct view_batch *b, struct mu_view hash, uint8_t kind, int64_t usec)
{
	if (hash.len == MU_HASH_BYTES)
		stamp_in_batch(b, hash.data, purges_environments(b->v) ? kind : ENVIRONMENT, usec);
}

static void stamp_job(struct view_batch *b, struct mu_view spec, uint8_t kind, int64_t usec)
{
	struct mu_view script = pick_bytes(spec, PB_JobSpec_script_hash);
	struct mu_view kept_script = pick_bytes(spec, PB_JobSpec_kept_script_hash);

	stamp_secret(b, pick_bytes(spec, PB_JobSpec_env_hash), kind, usec);
	if (kept_script.len == MU_HASH_BYTES) {
		stamp_secret(b, script, kind, usec);
		script = kept_script;
	}
	if (script.len == MU_HASH_BYTES)
		stamp_in_batch(b, script.data, SCRIPT, usec);
}

static bool can_be_restored(const struct pick_job *job)
{
	bool is_cancelled = job->state == JOB_CANCELLED || job->end_state == JOB_CANCELLED;

	return is_cancelled && !pick_bytes(job->spec, PB_JobSpec_cron).len;
}

void view__blob_used(struct view_batch *b, const struct pick_job *job, struct mu_view row)
{
	bool is_replica = pick_bytes(row, PB_JobRow_replica).len > 0;

	stamp_job(b, job->spec, can_be_restored(job) && !is_replica ? UNDO : BRIEF, job->end_usec);
}

/* Pending tasks that are cancelled get no record while others of their row remain. That row changes together with the
 * array's count of failed tasks. */
static void note_cancelled_tasks(struct view_batch *b, const struct view_entry *entry, const struct mu_map *arrays)
{
	for (size_t i = 0; i < entry->row_count; i++) {
		struct pick_job job;

		if (entry->rows[i].key.kind != SCH_ROW_JOB || entry->rows[i].gone)
			continue;
		pick_job(entry->rows[i].row, &job);
		if (!mu_job_state_ended(job.state) && job.state != JOB_COMPLETING && mu_map_get_u64(arrays, job.array_job))
			stamp_job(b, job.spec, UNDO, entry->time_usec);
	}
}

int view__blob_note_rows(struct view_batch *b, const struct view_entry *entry, struct mu_err *err)
{
	MU_CLEANUP(mu_map_clear) struct mu_map arrays = {0}; /* those with more failed tasks than before */
	MU_CLEANUP(mu_buf_free) struct mu_buf hold = {0};

	for (size_t i = 0; i < entry->row_count; i++) {
		const struct view_row *row = &entry->rows[i];
		uint64_t failed = row->key.kind == SCH_ROW_ARRAY ? pick_number(row->row, PB_ArrayRow_failed) : 0;
		struct mu_view old = {0};

		if (!failed && row->key.kind != SCH_ROW_CRONTAB)
			continue;
		int found = view__row(b, row->key.kind, row->key.bytes, row->key.len, &hold, &old, err);

		if (found < 0)
			return found;
		if (row->key.kind == SCH_ROW_CRONTAB)
			stamp_secret(b, pick_bytes(old, PB_CronTableRow_text_hash), BRIEF, entry->time_usec);
		else if (failed > pick_number(old, PB_ArrayRow_failed))
			mu_map_put_u64(&arrays, pick_number(row->row, PB_ArrayRow_id), b);
	}
	if (arrays.count)
		note_cancelled_tasks(b, entry, &arrays);
	return 0;
}

bool view__blob_kept(struct view *v, const uint8_t hash[MU_HASH_BYTES], struct mu_err *read_error)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf hold = {0};
	struct mu_hash empty;

	if (view__get(v, NULL, VIEW_BLOB, hash, MU_HASH_BYTES, &hold, read_error))
		return false;
	mu_hash_bytes("", 0, &empty);
	return hold.len > 0 || memcmp(empty.b, hash, MU_HASH_BYTES) == 0;
}

/* ---- letting go ---- */

struct sweep {
	struct view *v;
	const struct blob_pace *pace;
	rocksdb_writebatch_t *wb;
	/* The hashes that rows of State name, and those of them whose use will still end and be stamped. */
	struct mu_map named, in_use;
	bool has_named;
	size_t job_count;
	struct mu_map forgotten; /* several stamps of a blob may expire in one sweep */
	uint64_t count;
	struct mu_err *err;
	struct mu_err read_error;
};

/* 0: for ever. */
static int64_t keep_sec(const struct blob_pace *pace, uint8_t kind)
{
	if (pace->brief_sec && (kind == ARRIVAL || kind == BRIEF))
		return pace->brief_sec;
	if (pace->is_suspended)
		return 0;
	if (kind == SCRIPT)
		return pace->script_sec;
	if (!pace->brief_sec || kind == IN_USE)
		return pace->environment_sec;
	return kind == UNDO ? UNDO_SEC : pace->brief_sec;
}

static void note_named(struct sweep *s, struct mu_view hash, bool is_in_use)
{
	if (hash.len != MU_HASH_BYTES)
		return;
	mu_map_put(&s->named, hash.data, hash.len, s);
	if (is_in_use)
		mu_map_put(&s->in_use, hash.data, hash.len, s);
}

static void note_spec(struct sweep *s, struct mu_view spec, bool is_in_use)
{
	note_named(s, pick_bytes(spec, PB_JobSpec_script_hash), is_in_use);
	note_named(s, pick_bytes(spec, PB_JobSpec_kept_script_hash), is_in_use);
	note_named(s, pick_bytes(spec, PB_JobSpec_env_hash), is_in_use);
}

/* A service can return to its earlier revisions. No stamp follows when it drops one. */
static void note_revisions(struct sweep *s, struct mu_view service)
{
	struct pick field;

	while (pick_next(&service, &field))
		if (field.number == PB_ServiceState_revision)
			note_spec(s, pick_bytes(field.bytes, PB_Revision_spec), false);
}

static void note_job(struct sweep *s, struct mu_view row)
{
	struct pick_job job;

	pick_job_head(row, PICK_JOB_STATE, &job);
	note_spec(s, job.spec, !mu_job_state_ended(job.state));
	if (job.state == JOB_PENDING)
		note_revisions(s, pick_bytes(row, PB_JobRow_service));
	s->job_count++;
}

static void note_table(struct sweep *s, struct mu_view row)
{
	note_named(s, pick_bytes(row, PB_CronTableRow_text_hash), true);
}

static int note_rows(struct sweep *s, uint8_t kind, void (*note)(struct sweep *s, struct mu_view row))
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	uint8_t to = kind + 1;

	view__scan(s->v, NULL, VIEW_ROWS, (struct mu_view){&kind, 1}, (struct mu_view){&to, 1}, &scan);
	for (; view__scan_valid(&scan); view__scan_next(&scan))
		note(s, view__scan_value(&scan));
	return view__scan_end(&scan, "reading jobs", s->err);
}

static int learn_named(struct sweep *s)
{
	if (s->has_named)
		return 0;
	s->has_named = true;
	int code = note_rows(s, SCH_ROW_JOB, note_job);

	return code ? code : note_rows(s, SCH_ROW_CRONTAB, note_table);
}

static bool is_kept_piece(struct sweep *s, const uint8_t *hash)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	uint8_t from[PIECE_BYTES], to[PIECE_BYTES];
	bool yes = false;

	size_t n = piece_key(from, hash, NULL);
	memcpy(to, from, n);
	view__scan(s->v, NULL, VIEW_INDEX, (struct mu_view){from, n},
		   (struct mu_view){to, view__after_prefix(to, n)}, &scan);
	for (; !yes && view__scan_valid(&scan); view__scan_next(&scan)) {
		struct mu_view key = view__scan_key(&scan);
		yes = key.len == PIECE_BYTES && view__blob_kept(s->v, key.data + 1 + MU_HASH_BYTES, &s->read_error);
	}
	(void)view__scan_end(&scan, "reading the pieces of a script or environment", &s->read_error);
	return yes;
}

/* Whether a stamp of USEC, which is 0 if there is none, still keeps its blob. */
static bool is_recent(struct sweep *s, int64_t usec, uint8_t kind)
{
	int64_t sec = keep_sec(s->pace, kind);

	return usec && kind != IN_USE && (!sec || usec >= s->pace->now_usec - sec * 1000000);
}

static void renew(struct sweep *s, const uint8_t *hash, uint8_t kind)
{
	stamp(s->v, s->wb, hash, kind, stamp_of(s->v, hash, kind, &s->read_error), s->pace->now_usec);
}

static void forget(struct sweep *s, const uint8_t *hash)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};

	if (view__get(s->v, NULL, VIEW_BLOB, hash, MU_HASH_BYTES, &bytes, &s->read_error) == 0 &&
	    is_list((struct mu_view){bytes.data, bytes.len})) {
		note_pieces(s->v, s->wb, hash, (struct mu_view){bytes.data, bytes.len}, false);
		for (size_t at = MU_PIECES_HEAD_BYTES; s->pace->brief_sec && at + MU_HASH_BYTES <= bytes.len; at += MU_HASH_BYTES)
			renew(s, bytes.data + at, BRIEF);
	}
	view__put(s->v, s->wb, VIEW_BLOB, hash, MU_HASH_BYTES, NULL, 0);
	if (!mu_map_put(&s->forgotten, hash, MU_HASH_BYTES, s))
		s->count++;
}

/* A stamp of KIND whose time has come. */
static int take(struct sweep *s, uint8_t kind, int64_t usec, const uint8_t *hash)
{
	uint8_t due[DUE_BYTES];
	int64_t stamps[sizeof kinds];

	if (stamp_of(s->v, hash, kind, &s->read_error) != usec) { /* one batch stamped it twice */
		view__del(s->v, s->wb, VIEW_INDEX, due, due_key(due, kind, usec, hash));
		return 0;
	}
	int code = learn_named(s);
	if (code)
		return code;
	bool is_in_use = mu_map_get(&s->in_use, hash, MU_HASH_BYTES) || is_kept_piece(s, hash);

	if (is_in_use || mu_map_get(&s->named, hash, MU_HASH_BYTES)) {
		/* A queue of jobs that wait for days must not be looked at every few minutes. */
		bool has_later_stamp = is_in_use || kind == ARRIVAL;
		uint8_t next = has_later_stamp && s->pace->brief_sec ? IN_USE : kind;

		if (next != kind)
			unstamp(s->v, s->wb, hash, kind, usec);
		renew(s, hash, next);
		return 0;
	}
	unstamp(s->v, s->wb, hash, kind, usec);
	for (size_t i = 0; i < sizeof kinds; i++) {
		stamps[i] = stamp_of(s->v, hash, kinds[i], &s->read_error);
		if (is_recent(s, stamps[i], kinds[i]))
			return 0;
	}
	for (size_t i = 0; i < sizeof kinds; i++)
		if (stamps[i])
			unstamp(s->v, s->wb, hash, kinds[i], stamps[i]);
	forget(s, hash);
	return 0;
}

/* Any expired stamp costs a walk over the jobs, so frequent sweeps take them in batches of this time. */
static int64_t batch_usec(const struct blob_pace *pace)
{
	return pace->brief_sec ? pace->brief_sec * 1000000 / 2 : 1;
}

static void scan_stamps(struct view *v, uint8_t kind, struct view_scan *scan)
{
	uint8_t from[] = {VIEW_BLOB_AGE_INDEX, kind}, to[] = {VIEW_BLOB_AGE_INDEX, kind + 1};

	view__scan(v, NULL, VIEW_INDEX, (struct mu_view){from, sizeof from}, (struct mu_view){to, sizeof to}, scan);
}

/* Takes some expired stamps of KIND, and notes in ROUND when the next one expires. */
static int take_expired(struct sweep *s, uint8_t kind, struct keep_round *round)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	int64_t sec = keep_sec(s->pace, kind), step_usec = batch_usec(s->pace);
	size_t keys = 0;

	if (!sec)
		return 0;
	scan_stamps(s->v, kind, &scan);
	for (; view__scan_valid(&scan); view__scan_next(&scan)) {
		struct mu_view key = view__scan_key(&scan);

		if (key.len != DUE_BYTES)
			continue;
		int64_t usec = (int64_t)mu_get_be64(key.data + 2);
		int64_t due_usec = ((usec + sec * 1000000) / step_usec + 1) * step_usec;

		if (due_usec > s->pace->now_usec) {
			if (s->pace->brief_sec && kind != SCRIPT && (!round->due_usec || due_usec < round->due_usec))
				round->due_usec = due_usec;
			break;
		}
		if (keys++ == SWEEP_KEYS + s->job_count / JOBS_PER_SWEEP_KEY) {
			round->more = true;
			break;
		}
		int code = take(s, kind, usec, key.data + 10);

		if (code)
			return code;
	}
	return view__scan_end(&scan, "searching for expired scripts and environments", s->err);
}

static int write_sweep(struct sweep *s)
{
	if (s->read_error.code)
		return mu_fail(s->err, s->read_error.code, "%s", s->read_error.text);
	int code = view__write(s->v, s->wb, "purging scripts and environments", s->err);

	rocksdb_writebatch_clear(s->wb);
	return code;
}

static void stamp_if_restorable(struct sweep *s, const uint8_t record_key[8])
{
	MU_CLEANUP(mu_buf_free) struct mu_buf record = {0};
	static const uint32_t fields[] = {PB_JobSpec_env_hash, PB_JobSpec_script_hash};
	struct pick_job job;

	if (view__get(s->v, NULL, VIEW_HIST, record_key, 8, &record, &s->read_error) || record.len <= VIEW_HIST_HEAD)
		return;
	struct mu_view row = {record.data + VIEW_HIST_HEAD, record.len - VIEW_HIST_HEAD};

	pick_job(pick_bytes(row, PB_HistRow_job), &job);
	/* The record of an array does not show that some of its pending tasks were cancelled. */
	if (!can_be_restored(&job) && !job.array_job)
		return;
	for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) {
		struct mu_view hash = pick_bytes(job.spec, fields[i]);

		if (hash.len == MU_HASH_BYTES && stamp_of(s->v, hash.data, ENVIRONMENT, &s->read_error))
			stamp(s->v, s->wb, hash.data, UNDO, stamp_of(s->v, hash.data, UNDO, &s->read_error), job.end_usec);
	}
}

/* An 'E' does not tell whether its job can be restored. So before the first of them expires early, the jobs of the last
 * day that can be get their 'U'. No 'E' is added from then on. */
static int add_undo_stamps(struct sweep *s)
{
	MU_CLEANUP(view__scan_done) struct view_scan old = {0};
	MU_CLEANUP(view__scan_done) struct view_scan ends = {0};
	uint8_t from[9] = {VIEW_END_INDEX}, to[] = {VIEW_END_INDEX + 1};
	int64_t since_usec = s->pace->now_usec - UNDO_SEC * INT64_C(1000000);

	scan_stamps(s->v, ENVIRONMENT, &old);
	if (!view__scan_valid(&old))
		return view__scan_end(&old, "searching for old environments", s->err);
	mu_put_be64(from + 1, since_usec > 0 ? (uint64_t)since_usec : 0);
	view__scan(s->v, NULL, VIEW_INDEX, (struct mu_view){from, sizeof from}, (struct mu_view){to, sizeof to}, &ends);
	for (; view__scan_valid(&ends); view__scan_next(&ends))
		if (view__scan_key(&ends).len == sizeof from + 8)
			stamp_if_restorable(s, view__scan_key(&ends).data + sizeof from);
	int code = view__scan_end(&ends, "searching for cancelled jobs", s->err);

	return code ? code : write_sweep(s);
}

int view__blob_sweep(struct view *v, const struct blob_pace *pace, struct keep_round *round, struct mu_err *err)
{
	struct sweep s = {.v = v, .pace = pace, .wb = rocksdb_writebatch_create(), .err = err};
	bool expires_early = pace->brief_sec && !pace->is_suspended;
	int code = expires_early && !v->has_undo_stamps ? add_undo_stamps(&s) : 0;

	v->has_undo_stamps = expires_early && code == 0;
	for (size_t i = 0; i < sizeof kinds && code == 0; i++)
		code = take_expired(&s, kinds[i], round);
	if (code == 0)
		code = write_sweep(&s);
	rocksdb_writebatch_destroy(s.wb);
	mu_map_clear(&s.named);
	mu_map_clear(&s.in_use);
	mu_map_clear(&s.forgotten);
	round->blobs = code ? 0 : s.count;
	return code;
}
