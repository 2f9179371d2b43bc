/* query/store/hist.c: what sacct reads: one record for each run of a job, with its steps, kept after the job has
 * left State.
 *
 * A record is written whenever a job row arrives in an ended state, and when a job goes back to waiting: then
 * the row as it was before becomes the record of the run that is over. The record's number is the attempt,
 * or, for a job that ended while it waited, a bit and the restarts before. What a run had until it gave nodes back is
 * a record as well, with another bit and how often it had done so; its steps are in the run's last record. So folding the same entries again
 * writes the same records. Steps reported after the end are merged into the record. All these numbers count
 * from the job's run_base, which keeps apart the jobs that share an ID.
 *
 * An entry's interim rows count like rows that came before it, so records do not depend on which events share an entry. */
#include "query/store/store.h"

#include <assert.h>
#include <stdio.h>

#include "proto/schema/account.pb-c.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"
#include "query/store/batch.h"
#include "query/store/blob.h"
#include "query/store/completions.h"
#include "query/store/hist.h"
#include "query/store/longest_job.h"
#include "query/store/lost_records.h"
#include "query/store/pick.h"
#include "query/store/rollup.h"
#include "sched/interim_rows.h"

/* Fields of a row that a record overrides, see proto/schema/rows.proto; in protobuf the last value of a field
 * counts. */
enum { STEP_KEY = 12, REINDEX_BATCH = 10000 };

size_t view__index_key(uint8_t *out, uint8_t kind, struct mu_view name, int64_t usec, uint32_t job,
		       uint32_t record)
{
	size_t n = 0;

	out[n++] = kind;
	if (kind != VIEW_END_INDEX) {
		/* A name longer than a key's worth is indexed by its beginning; readers compare the whole. */
		size_t len = name.len < 128 ? name.len : 128;
		if (len)
			memcpy(out + n, name.data, len);
		n += len;
		out[n++] = 0;
	}
	mu_put_be64(out + n, (uint64_t)usec);
	mu_put_be32(out + n + 8, job);
	mu_put_be32(out + n + 12, record);
	return n + 16;
}

uint32_t view__record(const struct pick_job *job)
{
	return pick_job_ran(job) ? job->attempt : VIEW_RECORD_WAITED | (job->run_base + job->restarts);
}

struct mu_view view__record_job(struct mu_view value)
{
	if (value.len <= VIEW_HIST_HEAD)
		return (struct mu_view){0};
	return pick_bytes((struct mu_view){value.data + VIEW_HIST_HEAD, value.len - VIEW_HIST_HEAD}, PB_HistRow_job);
}

/* Where changes of the index go: to BATCH if there is one, else to WB. */
struct index_sink {
	struct view *v;
	rocksdb_writebatch_t *wb;
	struct view_batch *batch;
};

static void index_change(const struct index_sink *to, struct mu_view key, struct mu_view value, bool put)
{
	if (to->batch)
		view__batch_index(to->batch, key, put ? &value : NULL);
	else if (put)
		view__put(to->v, to->wb, VIEW_INDEX, key.data, key.len, value.data, value.len);
	else
		view__del(to->v, to->wb, VIEW_INDEX, key.data, key.len);
}

/* A late report replaces a record, which then counts as written again. */
static void index_completion(const struct index_sink *to, uint64_t pos, uint32_t id, uint32_t record, bool put)
{
	uint8_t key[VIEW_COMPLETION_KEY_BYTES] = {VIEW_COMPLETION_INDEX};

	mu_put_be64(key + 1, pos);
	mu_put_be32(key + 9, id);
	mu_put_be32(key + 13, record);
	index_change(to, (struct mu_view){key, sizeof key}, (struct mu_view){0}, put);
}

static void index_keys(const struct index_sink *to, const struct pick_job *job, uint32_t id,
		       uint32_t record, uint64_t pos, bool put)
{
	static const uint8_t kinds[4] = {VIEW_END_INDEX, VIEW_USER_INDEX, VIEW_ACCOUNT_INDEX, VIEW_MEMBER_INDEX};
	char array[16], uid[16];
	/* Readers ask for all that belongs to an array, or to a heterogeneous job, by one number. */
	uint32_t family = job->array_job ? job->array_job : job->het_job;
	int len = snprintf(array, sizeof array, "%u", family),
	    uid_len = snprintf(uid, sizeof uid, "%u", job->uid);
	const struct mu_view names[4] = {{0},
					 {(const uint8_t *)uid, (size_t)uid_len},
					 job->account,
					 {(const uint8_t *)array, (size_t)len}};
	uint8_t key[1 + 128 + 1 + 16], value[16];

	index_completion(to, job->end_pos > pos ? job->end_pos : pos, id, record, put);
	mu_put_be64(value, (uint64_t)job->submit_usec);
	mu_put_be64(value + 8, pos);
	for (int i = 0; i < (family ? 4 : 3); i++) {
		size_t n =
		    view__index_key(key, kinds[i], names[i], kinds[i] == VIEW_MEMBER_INDEX ? 0 : job->end_usec, id, record);
		index_change(to, (struct mu_view){key, n}, (struct mu_view){value, sizeof value}, put);
	}
}

static void index_record(struct view *v, rocksdb_writebatch_t *wb, const struct pick_job *job, uint32_t id,
			 uint32_t record, uint64_t pos, bool put)
{
	view__rollup_invalidate(v, wb, job->end_usec);
	index_keys(&(struct index_sink){.v = v, .wb = wb}, job, id, record, pos, put);
}

/* The records of a batch mostly end on one day, whose roll-up is invalidated once. */
void view__index_record(struct view_batch *b, const struct pick_job *job, uint32_t id, uint32_t record,
			uint64_t pos, bool put)
{
	int64_t day = 1 + job->end_usec / ROLLUP_DAY_USEC;

	if (day != b->stale_day)
		view__rollup_invalidate(b->v, b->wb, job->end_usec);
	b->stale_day = day;
	index_keys(&(struct index_sink){.batch = b}, job, id, record, pos, put);
}

static void step_put(struct view_batch *b, struct mu_map *steps, uint32_t step, struct mu_view bytes,
		     bool copy)
{
	struct mu_view *slot = mu_arena_alloc(&b->pending.arena, sizeof *slot);

	*slot = bytes;
	if (copy)
		slot->data = mu_arena_dup(&b->pending.arena, bytes.data, bytes.len);
	mu_map_put_u64(steps, step, slot);
}

/* The steps that a record has already. */
static void steps_old(struct view_batch *b, struct mu_view old_row, struct mu_map *steps)
{
	struct pick f;

	while (pick_next(&old_row, &f))
		if (f.number == PB_HistRow_step && f.type == 2)
			step_put(b, steps, (uint32_t)pick_number(f.bytes, PB_StepRow_step), f.bytes, true);
}

struct gathering {
	struct view_batch *b;
	struct mu_map *steps;
};

static int gather_step(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	const struct gathering *g = arg;
	uint8_t full[1 + STEP_KEY] = {SCH_ROW_STEP};

	if (key.len != STEP_KEY)
		return 0;
	memcpy(full + 1, key.data, STEP_KEY);
	/* The batch may have changed the row before it removed it. The record then has the later version. */
	const struct view_pending_row *pending = mu_map_get(&g->b->pending.map, full, sizeof full);
	if (!pending || !pending->gone || !mu_map_get_u64(g->steps, mu_get_be32(key.data + 8)))
		step_put(g->b, g->steps, mu_get_be32(key.data + 8), row, true);
	return 0;
}

/* The stored step rows whose key starts with FROM: the kind, a job and an attempt. */
static int steps_stored(struct gathering *g, const uint8_t from[9], struct mu_err *err)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	uint8_t to[9];

	if (!g->b->line->shadow)
		return live_each(&g->b->v->live, SCH_ROW_STEP, (struct mu_view){from + 1, 8}, (struct mu_view){0},
				 gather_step, g, err);
	memcpy(to, from, sizeof to);
	size_t to_len = view__after_prefix(to, sizeof to);
	view__scan(g->b->v, NULL, VIEW_ROWS, (struct mu_view){from, 9}, (struct mu_view){to, to_len}, &scan);
	for (; view__scan_valid(&scan); view__scan_next(&scan)) {
		struct mu_view key = view__scan_key(&scan);
		(void)gather_step(g, (struct mu_view){key.data + 1, key.len - 1}, view__scan_value(&scan), err);
	}
	return view__scan_end(&scan, "reading a job's steps", err);
}

/* All step rows of one attempt as the batch leaves them. */
static int steps_gather(struct view_batch *b, uint32_t job, uint32_t attempt, struct mu_map *steps,
			struct mu_err *err)
{
	uint8_t from[9];

	from[0] = SCH_ROW_STEP | b->line->shadow;
	mu_put_be32(from + 1, job);
	mu_put_be32(from + 5, attempt);
	int code = steps_stored(&(struct gathering){b, steps}, from, err);
	if (code)
		return code;
	from[0] = SCH_ROW_STEP;
	const uint8_t *key = from;
	size_t len = sizeof from;
	for (struct view_pending_row *row;
	     (row = mu_map_seek(&b->pending.map, key, len, key != from, &key, &len));) {
		if (len != 1 + STEP_KEY || memcmp(key, from, sizeof from) != 0)
			break;
		if (!row->gone)
			step_put(b, steps, mu_get_be32(key + 9), row->bytes, false);
	}
	return 0;
}

struct record {
	uint32_t job, record, attempt; /* attempt 0: it has no steps */
	struct mu_view job_row;	       /* empty: the record exists and keeps its own */
	bool is_unstored;	       /* only the batch can have the record already */
	bool superseded;
	bool requeued_later; /* see VIEW_HIST_REQUEUED */
	bool steps_only;    /* there may be no record yet: keep the steps for it */
	uint32_t state;	    /* overrides the row's, where not 0 */
	struct mu_view now; /* the row that shows how the run ended, where that is not job_row; or empty */
	struct mu_view edited; /* without job_row: replaces the record's own job, of which it keeps the indexed fields */
};

/* The last node's final report comes in the entry that requeues the job. A list cannot be overridden by appending. */
static void replace_list(struct mu_buf *job, struct mu_view now, uint32_t field)
{
	struct mu_view old = {job->data, job->len};
	struct mu_buf merged = {0};
	struct pick f;

	if (!pick_bytes(now, field).len)
		return;
	while (pick_next(&old, &f))
		if (f.number != field)
			mu_buf_add(&merged, f.begin, (size_t)(f.end - f.begin));
	while (pick_next(&now, &f))
		if (f.number == field)
			mu_buf_add(&merged, f.begin, (size_t)(f.end - f.begin));
	mu_buf_free(job);
	*job = merged;
}

/* What the row of a job that waits again still tells of the run that is over. */
static void copy_end(struct mu_buf *job, struct mu_view now)
{
	struct pick f;

	while (pick_next(&now, &f))
		if (f.number == PB_JobRow_end_usec || f.number == PB_JobRow_exit_code || f.number == PB_JobRow_exit_signal ||
		    f.number == PB_JobRow_end_detail || f.number == PB_JobRow_failed_node || f.number == PB_JobRow_fault ||
		    f.number == PB_JobRow_checkpoint_sec || f.number == PB_JobRow_unlaunched || f.number == PB_JobRow_idle_gpus)
			mu_buf_add(job, f.begin, (size_t)(f.end - f.begin));
}

/* A job that ended while it waited has nothing of the run before. */
void view__clear_run(struct mu_buf *job)
{
	static const uint32_t numbers[] = {PB_JobRow_exit_code, PB_JobRow_exit_signal, PB_JobRow_node_count};

	for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
		pick_put_number(job, numbers[i], 0);
	pick_put_bytes(job, PB_JobRow_node_list, (struct mu_view){0});
}

void view__begin_resized(struct mu_buf *job, const struct pick_job *face)
{
	if (face->resize_usec && pick_job_ran(face))
		pick_put_number(job, PB_JobRow_start_usec, (uint64_t)face->resize_usec);
}

/* The job's part of the record: the row without its secret, with state, end and position filled in. */
static struct mu_view record_job(struct view_batch *b, const struct record *r, const struct view_entry *entry,
				 struct pick_job *ret)
{
	struct mu_buf job = {0};
	uint8_t *copy = mu_buf_grow(&job, r->job_row.len);

	job.len = pick_job_public(r->job_row, false, copy);
	copy_end(&job, r->now);
	replace_list(&job, r->now, PB_JobRow_gpu_usage);
	replace_list(&job, r->now, PB_JobRow_xids);
	if (r->state)
		pick_put_number(&job, PB_JobRow_state, r->state);
	pick_job((struct mu_view){job.data, job.len}, ret);
	if (!pick_job_ran(ret) && ret->attempt)
		view__clear_run(&job);
	view__begin_resized(&job, ret);
	if (ret->end_usec == 0)
		pick_put_number(&job, PB_JobRow_end_usec, (uint64_t)entry->time_usec);
	if (ret->end_pos == 0)
		pick_put_number(&job, PB_JobRow_end_pos, entry->pos);
	struct mu_view kept = {mu_arena_dup(&b->pending.arena, job.data, job.len), job.len};
	mu_buf_free(&job);
	pick_job(kept, ret);
	return kept;
}

/* What stands in history under a record's key. */
struct old_record {
	uint64_t first, last; /* entries that wrote it first and last */
	uint8_t flags;
	struct mu_view row; /* empty: there is none */
	struct mu_view
	    job; /* empty: there is none, or it only keeps steps for a record still to be filled in */
	struct pick_job face;
	struct mu_buf hold;
};

static void old_done(struct old_record *old)
{
	mu_buf_free(&old->hold);
}

static int old_read(struct view_batch *b, const uint8_t key[8], struct old_record *ret, struct mu_err *err)
{
	struct mu_view value = {0};
	int found = view__row(b, VIEW_PENDING_HIST, key, 8, &ret->hold, &value, err);

	if (found <= 0 || value.len <= VIEW_HIST_HEAD)
		return found < 0 ? found : 0;
	ret->first = mu_get_be64(value.data);
	ret->last = mu_get_be64(value.data + 8);
	ret->flags = value.data[16];
	ret->row = (struct mu_view){value.data + VIEW_HIST_HEAD, value.len - VIEW_HIST_HEAD};
	ret->job = pick_bytes(ret->row, PB_HistRow_job);
	pick_job(ret->job, &ret->face);
	return 0;
}

static bool is_in_batch(const struct view_batch *b, const uint8_t key[8])
{
	uint8_t full[1 + 8] = {VIEW_PENDING_HIST};

	memcpy(full + 1, key, 8);
	return mu_map_get(&b->pending.map, full, sizeof full) != NULL;
}

/* Keeps JOB, the record of a node failure written at POS, for queries about the time before the late report. */
static void keep_replaced(struct view_batch *b, const struct record *r, struct mu_view job, uint64_t pos)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf value = {0};
	uint8_t key[8], *head = mu_buf_grow(&value, VIEW_HIST_HEAD);
	struct pick_job face;

	mu_put_be32(key, r->job);
	mu_put_be32(key + 4, r->record | VIEW_RECORD_REPLACED);
	mu_put_be64(head, pos);
	mu_put_be64(head + 8, pos);
	head[16] = VIEW_HIST_SUPERSEDED;
	pick_put_bytes(&value, PB_HistRow_job, job);
	pick_job(job, &face);
	view__index_record(b, &face, r->job, r->record | VIEW_RECORD_REPLACED, pos, true);
	view__put(b->v, b->wb, VIEW_HIST, key, sizeof key, value.data, value.len);
}

/* In a replay: whether the database, which has OLD, lacks what R would write. Counts it if so. */
static bool count_if_lost(struct view_batch *b, const struct view_entry *entry, const struct record *r,
			  const struct old_record *old)
{
	bool adds_step = !r->job_row.len && !r->edited.len;
	struct pick_job face;

	/* Only a record that was restored can have missed a later entry. */
	if (adds_step && old->job.len && old->last < entry->pos) {
		b->replay->late_steps++;
		return true;
	}
	if (old->job.len || !r->job_row.len)
		return false;
	(void)record_job(b, r, entry, &face);
	if (face.end_usec < b->v->kept_usec[MU_KEEP_JOBS])
		return false;
	if (b->replay->missing++ == 0)
		b->replay->first_job = r->job;
	return true;
}

/* Puts the record together. One that a later entry has written already (history is being filled in below it)
 * keeps its job and its steps; what comes from below is only added. So the order in which entries reach the
 * view does not matter. */
static int record_write(struct view_batch *b, const struct view_entry *entry, const struct record *r,
			struct mu_err *err)
{
	MU_CLEANUP(old_done) struct old_record old = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf value = {0};
	MU_CLEANUP(mu_map_clear) struct mu_map steps = {0};
	uint8_t key[8], flags = r->superseded ? VIEW_HIST_SUPERSEDED : 0;
	struct pick_job face;
	struct mu_view job;

	mu_put_be32(key, r->job);
	mu_put_be32(key + 4, r->record);
	if (r->requeued_later)
		flags |= VIEW_HIST_REQUEUED;
	int code = r->is_unstored && !is_in_batch(b, key) ? 0 : old_read(b, key, &old, err);
	if (code || (!old.row.len && !r->job_row.len && !r->steps_only))
		return code;
	if (b->replay && !is_in_batch(b, key) && !count_if_lost(b, entry, r, &old))
		return 0;
	bool below = old.row.len && old.last > entry->pos;
	/* A step may come to a record that a later entry made; it does not make it older. */
	bool older = r->job_row.len ? old.job.len && old.first < entry->pos : old.row.len > 0;
	uint64_t first = older ? old.first : entry->pos;
	if (r->job_row.len && !(below && old.job.len)) {
		job = record_job(b, r, entry, &face);
	} else {
		job = r->edited.len && !below ? r->edited : old.job;
		face = old.face;
	}
	bool late = pick_number(job, PB_JobRow_finished_late);
	if (late && !below && (old.flags & VIEW_HIST_SUPERSEDED) && !pick_number(old.job, PB_JobRow_finished_late))
		keep_replaced(b, r, old.job, old.first);
	if (late && below && r->superseded && !pick_number(r->job_row, PB_JobRow_finished_late))
		keep_replaced(b, r, record_job(b, r, entry, &(struct pick_job){0}), entry->pos);
	if (!below)
		steps_old(b, old.row, &steps);
	bool steps_are_purged = b->replay && face.end_usec < b->v->kept_usec[MU_KEEP_STEPS];
	if (r->attempt && !steps_are_purged)
		code = steps_gather(b, r->job, r->attempt, &steps, err);
	if (code)
		return code;
	if (below)
		steps_old(b, old.row, &steps);
	uint8_t *head = mu_buf_grow(&value, VIEW_HIST_HEAD);
	mu_put_be64(head, first);
	mu_put_be64(head + 8, below ? old.last : entry->pos);
	head[16] = old.flags | flags;
	/* A late report of its end takes back the requeue that had superseded the record. */
	if (late && (below || r->job_row.len))
		head[16] = below ? old.flags : flags;
	if (job.len)
		pick_put_bytes(&value, PB_HistRow_job, job);
	uint64_t step = 0;
	for (struct mu_view *row; (row = mu_map_next_u64(&steps, step, &step)); step++)
		pick_put_bytes(&value, PB_HistRow_step, *row);
	if (old.job.len)
		view__index_record(b, &old.face, r->job, r->record, old.first, false);
	if (job.len)
		view__index_record(b, &face, r->job, r->record, first, true);
	if (job.len && r->job_row.len)
		view__blob_used(b, &face, job);
	view__put(b->v, b->wb, VIEW_HIST, key, sizeof key, value.data, value.len);
	struct mu_view kept = {mu_arena_dup(&b->pending.arena, value.data, value.len), value.len};
	view__pending_put(b, VIEW_PENDING_HIST, key, sizeof key, kept, false)->entry_pos = entry->pos;
	if (job.len && face.submit_usec && face.end_usec - face.submit_usec > b->life_usec)
		b->life_usec = face.end_usec - face.submit_usec;
	return 0;
}

/* The attempt before is over when a job that ran waits again or is at a later attempt. */
static int requeued(struct view_batch *b, const struct view_entry *entry, const struct view_row *row,
		    const struct pick_job *now, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf hold = {0};
	struct mu_view before;
	struct pick_job was;

	/* Where a whole State came, nothing is known of how runs ended before it; filling in tells. */
	if (now->restarts == 0 || !entry->header.data)
		return 0;
	int found = view__row(b, SCH_ROW_JOB, row->key.bytes, row->key.len, &hold, &before, err);
	if (found <= 0)
		return found;
	pick_job(before, &was);
	bool ran = pick_job_ran(&was);
	if (was.restarts >= now->restarts || (!ran && !mu_job_state_ended(was.state)))
		return 0;
	struct record r = {.job = was.id,
			   .record = view__record(&was),
			   .attempt = ran ? was.attempt : 0,
			   .job_row = before,
			   .superseded = true,
			   .requeued_later = ran && mu_job_state_ended(was.state)};
	if (!mu_job_state_ended(was.state)) {
		if (!pick_job_ran(now))
			r.now = row->row;
		r.state = mu_job_state_ended(was.end_state)    ? was.end_state
			  : mu_job_state_ended(now->end_state) ? now->end_state
							       : JOB_REQUEUED;
		if (now->end_state == JOB_NODE_FAIL && now->attempt == was.attempt) /* A lost node revises the end. */
			r.state = JOB_NODE_FAIL;
		if (was.end_state == JOB_FAILED && now->end_state == JOB_REQUEUED) /* So does RequeueExit. */
			r.state = JOB_REQUEUED;
	}
	return record_write(b, entry, &r, err);
}

/* A job that gave nodes back: what it had until then is a record of its own, so that its use is what it held when. */
static int resized(struct view_batch *b, const struct view_entry *entry, const struct view_row *row,
		   const struct pick_job *now, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf hold = {0};
	struct mu_view before;
	struct pick_job was;

	if (now->resizes == 0 || !entry->header.data)
		return 0;
	int found = view__row(b, SCH_ROW_JOB, row->key.bytes, row->key.len, &hold, &before, err);
	if (found <= 0)
		return found;
	pick_job(before, &was);
	if (was.resizes >= now->resizes || !pick_job_ran(&was))
		return 0;
	struct record r = {.job = was.id,
			   .record = VIEW_RECORD_RESIZED | (now->run_base + now->resizes),
			   .job_row = before,
			   .superseded = true,
			   .state = JOB_RESIZING};
	return record_write(b, entry, &r, err);
}

static int hist_job(struct view_batch *b, const struct view_entry *entry, const struct view_row *row,
		    uint32_t highest_job, struct mu_err *err)
{
	struct pick_job job;

	pick_job(row->row, &job);
	int code = requeued(b, entry, row, &job, err);
	code = code ? code : resized(b, entry, row, &job, err);
	if (code || !mu_job_state_ended(job.state))
		return code;
	struct record r = {.job = job.id,
			   .record = view__record(&job),
			   .attempt = pick_job_ran(&job) ? job.attempt : 0,
			   .job_row = row->row,
			   .is_unstored = job.id > highest_job};
	return record_write(b, entry, &r, err);
}

/* A step told of after its job's end belongs into the record; while the job lives there is none. */
static int hist_step(struct view_batch *b, const struct view_entry *entry, const struct view_row *row,
		     struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf hold = {0};
	struct mu_view old;
	uint8_t full[1 + 8] = {VIEW_PENDING_HIST};

	if (row->key.len != STEP_KEY)
		return 0;
	uint32_t attempt = mu_get_be32(row->key.bytes + 4);
	struct record r = {.job = mu_get_be32(row->key.bytes), .record = attempt, .attempt = attempt};
	mu_put_be32(full + 1, r.job);
	mu_put_be32(full + 5, r.record);
	struct view_pending_row *pending = mu_map_get(&b->pending.map, full, sizeof full);
	if (pending && pending->entry_pos == entry->pos)
		return 0;
	int found = view__row(b, VIEW_PENDING_HIST, full + 1, 8, &hold, &old, err);
	if (found == 0 && b->v->fill_to.pos && !b->line->shadow && !b->replay) {
		/* The record of a run that ended in the history still to be filled in: its step waits there.
		 */
		struct pick_job job;
		found = view__row(b, SCH_ROW_JOB, row->key.bytes, 4, &hold, &old, err);
		if (found > 0)
			pick_job(old, &job);
		r.steps_only = found > 0 && attempt > 0 && job.run_base + job.restarts >= attempt;
		found = found < 0 ? found : r.steps_only;
	}
	return found <= 0 ? found : record_write(b, entry, &r, err);
}

/* Appends MESSAGE to OUT, without the fields that CHANGED has, and then CHANGED. */
static void put_overridden(struct mu_buf *out, struct mu_view message, const struct mu_buf *changed)
{
	struct pick f, g;

	while (pick_next(&message, &f)) {
		struct mu_view rest = {changed->data, changed->len};
		bool replaced = false;

		while (!replaced && pick_next(&rest, &g))
			replaced = g.number == f.number;
		if (!replaced)
			mu_buf_add(out, f.begin, (size_t)(f.end - f.begin));
	}
	if (changed->len)
		mu_buf_add(out, changed->data, changed->len);
}

static void put_text(struct mu_buf *out, uint32_t field, const char *text)
{
	if (text)
		pick_put_bytes(out, field, (struct mu_view){(const uint8_t *)text, strlen(text)});
}

/* Appends the hints of SPEC, with TEXT as that of --extra. */
static void put_hints_with_extra(struct mu_buf *out, struct mu_view spec, const char *text)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf hint = {0};
	struct pick f;

	while (pick_next(&spec, &f))
		if (f.number == PB_JobSpec_hint && !pick_equals(pick_bytes(f.bytes, PB_Hint_name), "extra"))
			pick_put_bytes(out, PB_JobSpec_hint, f.bytes);
	put_text(&hint, PB_Hint_name, "extra");
	put_text(&hint, PB_Hint_value, text);
	pick_put_bytes(out, PB_JobSpec_hint, (struct mu_view){hint.data, hint.len});
}

/* Appends the encoded JobRow JOB with the values of EDIT. The spec keeps its place, as readers expect. */
static void put_edited(struct mu_buf *out, struct mu_view job, const Mu__JobEdit *edit)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf changed = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf spec = {0};
	struct pick f = {0};

	while (pick_next(&job, &f) && f.number != PB_JobRow_spec)
		mu_buf_add(out, f.begin, (size_t)(f.end - f.begin));
	put_text(&changed, PB_JobSpec_comment, edit->comment);
	put_text(&changed, PB_JobSpec_wckey, edit->wckey);
	put_text(&changed, PB_JobSpec_admin_comment, edit->admin_comment);
	struct mu_view old_spec = f.number == PB_JobRow_spec ? f.bytes : (struct mu_view){0};

	if (edit->extra)
		put_hints_with_extra(&changed, old_spec, edit->extra);
	put_overridden(&spec, old_spec, &changed);
	pick_put_bytes(out, PB_JobRow_spec, (struct mu_view){spec.data, spec.len});
	mu_buf_reset(&changed);
	put_text(&changed, PB_JobRow_system_comment, edit->system_comment);
	if (edit->has_derived_status) {
		pick_put_number(&changed, PB_JobRow_derived_code, edit->derived_status >> 8);
		pick_put_number(&changed, PB_JobRow_derived_signal, edit->derived_status & 0xff);
	}
	put_overridden(out, job, &changed);
}

/* sacctmgr modify job: the edit arrives as a catalog row, and changes the record in place. */
static int hist_edit(struct view_batch *b, const struct view_entry *entry, const struct view_row *row,
		     struct mu_err *err)
{
	MU_CLEANUP(old_done) struct old_record old = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf job = {0};
	const Mu__CatalogRow *c = (Mu__CatalogRow *)mu_pb_unpack(&mu__catalog_row__descriptor, row->row.data,
								 row->row.len, &b->pending.arena);
	uint8_t key[8];

	if (!c || !c->job || c->job->pos != entry->pos)
		return 0;
	struct record r = {.job = c->job->job,
			   .record = c->job->attempt ? c->job->attempt : VIEW_RECORD_WAITED | c->job->restarts};
	mu_put_be32(key, r.job);
	mu_put_be32(key + 4, r.record);
	int code = old_read(b, key, &old, err);
	if (code || !old.job.len || old.face.uid != c->job->uid)
		return code;
	put_edited(&job, old.job, c->job);
	r.edited = (struct mu_view){mu_arena_dup(&b->pending.arena, job.data, job.len), job.len};
	return record_write(b, entry, &r, err);
}

uint32_t view__hist_highest_job(struct view *v)
{
	enum { DELETED_KEYS_MAX = 256 }; /* A purge may have left millions. */
	rocksdb_readoptions_t *read = rocksdb_readoptions_create();
	uint32_t highest = UINT32_MAX;
	char *message = NULL;

	rocksdb_readoptions_set_max_skippable_internal_keys(read, DELETED_KEYS_MAX);
	rocksdb_readoptions_set_ignore_range_deletions(read, true); /* or it could lose an error: see scan.c */
	rocksdb_iterator_t *it = rocksdb_create_iterator_cf(v->db, read, v->cf[VIEW_HIST]);
	rocksdb_iter_seek_to_last(it);
	if (rocksdb_iter_valid(it)) {
		size_t len;
		const uint8_t *key = (const uint8_t *)rocksdb_iter_key(it, &len);

		highest = len == 8 ? mu_get_be32(key) : UINT32_MAX;
	} else {
		rocksdb_iter_get_error(it, &message);
		highest = message ? UINT32_MAX : 0;
	}
	rocksdb_free(message);
	rocksdb_iter_destroy(it);
	rocksdb_readoptions_destroy(read);
	return highest;
}

/* Gives the interim rows of an entry, and then the rows that it has left. */
struct row_walk {
	const struct view_entry *entry;
	struct mu_view interim;
	size_t next;
	struct view_row row;
};

static const struct view_row *next_row(struct row_walk *w, uint8_t kind)
{
	while (sch_interim_next(&w->interim, &w->row.key, &w->row.row))
		if (w->row.key.kind == kind)
			return &w->row;
	while (w->next < w->entry->row_count) {
		const struct view_row *row = &w->entry->rows[w->next++];

		if (row->key.kind == kind && !row->gone)
			return row;
	}
	return NULL;
}

int view__hist(struct view_batch *b, const struct view_entry *entry, uint32_t highest_job, struct mu_err *err)
{
	const struct row_walk start = {.entry = entry, .interim = entry->interim};
	const struct view_row *row;
	int code = 0;

	for (struct row_walk w = start; (row = next_row(&w, SCH_ROW_STEP));)
		view__pending_put(b, SCH_ROW_STEP, row->key.bytes, row->key.len, row->row, false);
	for (struct row_walk w = start; code == 0 && (row = next_row(&w, SCH_ROW_JOB));) {
		code = hist_job(b, entry, row, highest_job, err);
		if (row == &w.row) /* The job's next row is compared with this one. */
			view__pending_put(b, SCH_ROW_JOB, row->key.bytes, row->key.len, row->row, false);
	}
	for (struct row_walk w = start; code == 0 && (row = next_row(&w, SCH_ROW_STEP));)
		code = hist_step(b, entry, row, err);
	for (size_t i = 0; i < entry->row_count && code == 0; i++)
		if (entry->rows[i].key.kind == SCH_ROW_CATALOG && !entry->rows[i].gone)
			code = hist_edit(b, entry, &entry->rows[i], err);
	return code;
}

int view__hist_take(struct view *v, struct mu_view key, struct mu_view value, struct mu_err *err)
{
	struct mu_view row;
	struct pick_job job;
	int code = 0;

	if (v->read_only)
		return mu_fail(err, MU_EINVAL, "the query database is open read-only");
	if (key.len != 8 || value.len <= VIEW_HIST_HEAD)
		return mu_fail(err, MU_EPROTO,
			       "received an invalid history record (%zu bytes, key of %zu bytes)", value.len,
			       key.len);
	row = (struct mu_view){value.data + VIEW_HIST_HEAD, value.len - VIEW_HIST_HEAD};
	pick_job(pick_bytes(row, PB_HistRow_job), &job);
	if (job.id != mu_get_be32(key.data))
		return mu_fail(err, MU_EPROTO, "received a history record of job %u under the key of job %u",
			       job.id, mu_get_be32(key.data));
	pthread_mutex_lock(&v->writer);
	code = view__has(v, VIEW_HIST, key.data, key.len, err);
	if (code == 1) {
		code = 0;
	} else if (code == 0) {
		rocksdb_writebatch_t *wb = rocksdb_writebatch_create();
		index_record(v, wb, &job, job.id, mu_get_be32(key.data + 4), mu_get_be64(value.data), true);
		view__put(v, wb, VIEW_HIST, key.data, key.len, value.data, value.len);
		int64_t life_usec = job.submit_usec ? job.end_usec - job.submit_usec : 0;
		view__longest_job_put(v, wb, life_usec);
		code = view__write(v, wb, "importing a history record", err);
		rocksdb_writebatch_destroy(wb);
		if (code == 0 && life_usec > v->life_usec)
			v->life_usec = life_usec;
	}
	pthread_mutex_unlock(&v->writer);
	return code;
}

/* Job's part and face of the record under KEY: 1, 0 where there is none, or an error. */
static int record_read(struct view *v, const uint8_t key[8], struct mu_buf *hold, struct pick_job *ret,
		       struct mu_err *err)
{
	int code = view__get(v, NULL, VIEW_HIST, key, 8, hold, err);

	if (code || hold->len <= VIEW_HIST_HEAD)
		return code == MU_ENOENT ? 0 : code;
	pick_job(
	    pick_bytes((struct mu_view){hold->data + VIEW_HIST_HEAD, hold->len - VIEW_HIST_HEAD}, PB_HistRow_job),
	    ret);
	return 1;
}

int view__hist_drop(struct view *v, rocksdb_writebatch_t *wb, const uint8_t key[8], struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf hold = {0};
	struct pick_job job;
	int found = record_read(v, key, &hold, &job, err);

	if (found <= 0)
		return found;
	index_record(v, wb, &job, mu_get_be32(key), mu_get_be32(key + 4), mu_get_be64(hold.data), false);
	view__del(v, wb, VIEW_HIST, key, 8);
	return 0;
}

int view__hist_strip(struct view *v, rocksdb_writebatch_t *wb, const uint8_t key[8], struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf hold = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf value = {0};
	struct pick_job job;
	struct pick f;
	int found = record_read(v, key, &hold, &job, err);

	if (found <= 0)
		return found;
	struct mu_view rest = {hold.data + VIEW_HIST_HEAD, hold.len - VIEW_HIST_HEAD};
	mu_buf_add(&value, hold.data, VIEW_HIST_HEAD);
	while (pick_next(&rest, &f))
		if (f.number != PB_HistRow_step)
			mu_buf_add(&value, f.begin, (size_t)(f.end - f.begin));
	if (value.len == hold.len)
		return 0;
	view__put(v, wb, VIEW_HIST, key, 8, value.data, value.len);
	view__rollup_invalidate(v, wb, job.end_usec);
	return 0;
}

/* Format 1 had an index by the users' names, which nobody asked by, and none by their numbers. */
int view__hist_reindex(struct view *v, struct mu_err *err)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	const struct mu_view none = {0};
	rocksdb_writebatch_t *wb = rocksdb_writebatch_create();
	int code = 0;

	view__del_range(v, wb, VIEW_INDEX, (struct mu_view){(const uint8_t *)"U", 1},
			(struct mu_view){(const uint8_t *)"V", 1});
	view__scan(v, NULL, VIEW_HIST, none, none, &scan);
	for (unsigned n = 1; code == 0 && view__scan_valid(&scan); view__scan_next(&scan), n++) {
		struct mu_view key = view__scan_key(&scan), value = view__scan_value(&scan), face;
		struct pick_job job;
		if (key.len != 8 || value.len <= VIEW_HIST_HEAD)
			continue;
		face = pick_bytes((struct mu_view){value.data + VIEW_HIST_HEAD, value.len - VIEW_HIST_HEAD},
				  PB_HistRow_job);
		if (!face.len)
			continue; /* Steps alone are in no index. */
		pick_job(face, &job);
		index_record(v, wb, &job, mu_get_be32(key.data), mu_get_be32(key.data + 4),
			     mu_get_be64(value.data), true);
		if (n % REINDEX_BATCH)
			continue;
		code = view__write(v, wb, "indexing history", err);
		rocksdb_writebatch_clear(wb);
	}
	if (code == 0)
		code = view__scan_end(&scan, "reading history", err);
	if (code == 0)
		code = view__write(v, wb, "indexing history", err);
	rocksdb_writebatch_destroy(wb);
	return code;
}

int view_hist_read(struct view *v, struct mu_buf *cursor, size_t max, struct mu_buf *out, bool *ret_more,
		   struct mu_err *err)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	struct mu_view none = {0}, from = {cursor->data, cursor->len};
	size_t start = out->len;
	uint8_t last[8];
	bool any = false;

	view__scan(v, NULL, VIEW_HIST, from, none, &scan);
	for (; view__scan_valid(&scan) && out->len - start < max; view__scan_next(&scan)) {
		struct mu_view key = view__scan_key(&scan), value = view__scan_value(&scan);
		if (key.len != sizeof last ||
		    (from.len == key.len && memcmp(cursor->data, key.data, key.len) == 0))
			continue;
		mu_buf_add(out, key.data, key.len);
		mu_put_be32(mu_buf_grow(out, 4), (uint32_t)value.len);
		mu_buf_add(out, value.data, value.len);
		memcpy(last, key.data, sizeof last);
		any = true;
	}
	bool more = view__scan_valid(&scan);
	int code = view__scan_end(&scan, "reading history", err);
	if (code) {
		out->len = start;
		return code;
	}
	if (any) {
		mu_buf_reset(cursor);
		mu_buf_add(cursor, last, sizeof last);
	}
	*ret_more = more;
	return 0;
}
