/* query/read/rollup_walk.c: a usage query's walk over history, day by day.
 *
 * A record belongs to the day on which it ended. A window needs its own days, and from later days the jobs that
 * were submitted before its end. Only jobs that took LONG_SEC or more reach back further than that, so distant days
 * are read from the small part that holds just those. A day without a valid roll-up is read from its records. */
#include "query/read/rollup_walk.h"

#include "proto/schema/pb.h"
#include "proto/value/gpu_usage.h"
#include "query/read/acct.h"
#include "query/store/rollup.h"

enum { SEC = 1000000, LONG_SEC = 2 * 86400, END_KEY_BYTES = 1 + 8 + ROLLUP_RECORD_KEY_BYTES };

struct walk {
	struct source *source;
	const struct rollup_ops *ops;
	struct rollup_store store;
	struct view_scan ends; /* the index by end time, to skip empty days */
	struct mu_buf hold, built[ROLLUP_PARTS];
	struct mu_arena arena; /* of one record or one roll-up */
	struct mu_err *err;
};

static void walk_done(struct walk *w)
{
	view__scan_done(&w->ends);
	mu_buf_free(&w->hold);
	for (size_t i = 0; i < ROLLUP_PARTS; i++)
		mu_buf_free(&w->built[i]);
	mu_arena_free(&w->arena);
}

static void scan_ends(const struct source *s, int64_t from_usec, int64_t to_usec, struct view_scan *scan)
{
	uint8_t from[9] = {VIEW_END_INDEX}, to[9] = {VIEW_END_INDEX};

	mu_put_be64(from + 1, (uint64_t)from_usec);
	mu_put_be64(to + 1, (uint64_t)to_usec);
	view__scan(s->v, s->snapshot, VIEW_INDEX, (struct mu_view){from, sizeof from},
		   (struct mu_view){to, sizeof to}, scan);
}

/* Moves *DAY forward to the next day that has a record: 1, 0 if there is none, or an error. */
static int seek_day(struct walk *w, uint32_t *day)
{
	uint8_t key[9] = {VIEW_END_INDEX};

	mu_put_be64(key + 1, (uint64_t)*day * ROLLUP_DAY_USEC);
	view__scan_seek(&w->ends, (struct mu_view){key, sizeof key});
	for (; view__scan_valid(&w->ends); view__scan_next(&w->ends)) {
		struct mu_view found = view__scan_key(&w->ends);

		if (found.len == END_KEY_BYTES) {
			*day = (uint32_t)(mu_get_be64(found.data + 1) / ROLLUP_DAY_USEC);
			return 1;
		}
	}
	return view__scan_end(&w->ends, "reading history", w->err);
}

/* ---- building ---- */

/* One wait and one run, in order, between the submission and the end by which the scan selects the record. */
static bool is_regular(const Mu__JobRow *j, const struct pick_job *face, int64_t end_usec)
{
	if (j->suspend_usec || j->end_usec != end_usec || face->end_usec != end_usec)
		return false;
	if (j->resize_usec && mu_job_joules(j)) /* Part of it is of nodes that the record does not list. */
		return false;
	if (face->submit_usec < SEC || end_usec < face->submit_usec)
		return false;
	if (j->eligible_usec && j->eligible_usec < face->submit_usec)
		return false;
	return !j->start_usec || (j->start_usec >= face->submit_usec && j->start_usec <= end_usec);
}

static bool holds_gres(const Mu__JobRow *j)
{
	for (size_t i = 0; i < j->n_alloc; i++)
		if (j->alloc[i]->n_gres)
			return true;
	return false;
}

static int add_record(struct walk *w, struct mu_view end_key, struct rollup_writer writers[ROLLUP_PARTS])
{
	struct rollup_record record = {.key = end_key.data + 9};
	struct pick_job face;

	if (mu_get_be32(record.key + 4) & VIEW_RECORD_REPLACED)
		return 0;
	mu_buf_reset(&w->hold);
	int code = view__get(w->source->v, w->source->read, VIEW_HIST, record.key, ROLLUP_RECORD_KEY_BYTES,
			     &w->hold, w->err);
	if (code || w->hold.len <= VIEW_HIST_HEAD)
		return code == MU_ENOENT ? 0 : code;
	struct mu_view bytes = {w->hold.data + VIEW_HIST_HEAD, w->hold.len - VIEW_HIST_HEAD};
	mu_arena_reset(&w->arena);
	const Mu__HistRow *row =
	    (Mu__HistRow *)mu_pb_unpack(&mu__hist_row__descriptor, bytes.data, bytes.len, &w->arena);
	if (!row || !row->job)
		return 0;
	pick_job(pick_bytes(bytes, PB_HistRow_job), &face);
	record.pos = mu_get_be64(w->hold.data);
	record.first_sec = face.submit_usec / SEC;
	if (is_regular(row->job, &face, (int64_t)mu_get_be64(end_key.data + 1)))
		record.job = row->job;
	if (record.job && record.job->start_usec && holds_gres(record.job))
		record.unused = w->ops->unused(row, &w->arena);
	rollup_writer_add(&writers[ROLLUP_ALL], &record);
	if (record.first_sec <= writers[ROLLUP_LONG].day_sec - LONG_SEC)
		rollup_writer_add(&writers[ROLLUP_LONG], &record);
	return 0;
}

/* Leaves the day's roll-up in W->built. */
static int build_day(struct walk *w, uint32_t day)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	struct rollup_writer writers[ROLLUP_PARTS] = {{.day_sec = day * ROLLUP_DAY_SEC},
						      {.day_sec = day * ROLLUP_DAY_SEC}};
	int code = 0;

	scan_ends(w->source, day * ROLLUP_DAY_USEC, (day + 1) * ROLLUP_DAY_USEC, &scan);
	for (; !code && view__scan_valid(&scan); view__scan_next(&scan))
		if (view__scan_key(&scan).len == END_KEY_BYTES)
			code = add_record(w, view__scan_key(&scan), writers);
	for (size_t i = 0; i < ROLLUP_PARTS; i++) {
		mu_buf_reset(&w->built[i]);
		rollup_writer_finish(&writers[i], &w->built[i]);
		rollup_writer_done(&writers[i]);
	}
	return code ? code : view__scan_end(&scan, "reading history", w->err);
}

static int build_first_missing(struct walk *w, uint32_t *day)
{
	int64_t today_usec = w->source->now_usec - w->source->now_usec % ROLLUP_DAY_USEC;
	struct mu_view content;
	int code;

	if (*day < w->store.first_day)
		*day = w->store.first_day;
	scan_ends(w->source, 0, today_usec, &w->ends);
	for (; (code = seek_day(w, day)) > 0; ++*day) {
		code = rollup_store_get(&w->store, *day, ROLLUP_LONG, &w->hold, &content, w->err);
		if (code)
			break;
	}
	if (code != MU_ENOENT)
		return code;
	code = build_day(w, *day);
	if (!code)
		code = rollup_store_put(&w->store, (*day)++, w->built, w->err);
	return code ? code : 1;
}

int rollup_build_next(struct view *v, const struct rollup_ops *ops, uint32_t *day, struct mu_err *err)
{
	struct source source;
	struct walk w = {.source = &source, .ops = ops, .err = err};

	if (v->read_only)
		return 0;
	int code = source_open(v, NULL, &source, err);
	if (code)
		return code;
	code = rollup_store_open(v, source.read, source.pos, &w.store, err);
	if (!code)
		code = build_first_missing(&w, day);
	walk_done(&w);
	source_close(&source);
	return code;
}

/* ---- reading ---- */

bool rollup_serves(const struct answer *a)
{
	const Mu__Query *q = a->query;

	return !a->source.past && !answer_filters_jobs(a) && q->from_usec % SEC == 0 && q->to_usec > 0;
}

/* A query builds what it would have to read anyway. Today's roll-up is soon outdated, so a window that holds only
 * a part of today does not pay for all of it. */
static bool worth_building(const struct walk *w, const Mu__Query *q, uint32_t day)
{
	int64_t begin_usec = day * ROLLUP_DAY_USEC, now_usec = w->source->now_usec;

	if (w->source->v->read_only || day < w->store.first_day || begin_usec >= q->to_usec)
		return false;
	return begin_usec + ROLLUP_DAY_USEC <= now_usec ||
	       (q->from_usec <= begin_usec && q->to_usec >= now_usec);
}

/* The part of DAY's roll-up that the window needs: 0, MU_ENOENT or an error. */
static int load_day(struct walk *w, const Mu__Query *q, uint32_t day, struct mu_view *ret)
{
	enum rollup_part part =
	    q->to_usec / SEC <= day * ROLLUP_DAY_SEC - LONG_SEC ? ROLLUP_LONG : ROLLUP_ALL;
	int code = rollup_store_get(&w->store, day, part, &w->hold, ret, w->err);

	if (code != MU_ENOENT || !worth_building(w, q, day))
		return code;
	code = build_day(w, day);
	if (code)
		return code;
	/* Reports must work on a full disk. The background builder reports such a failure. */
	(void)rollup_store_put(&w->store, day, w->built, &(struct mu_err){0});
	*ret = (struct mu_view){w->built[part].data, w->built[part].len};
	return 0;
}

static int read_day(struct walk *w, struct answer *a, uint32_t day)
{
	int64_t until_sec = a->query->to_usec / SEC;
	struct rollup_reader reader = {0};
	struct rollup_run run;
	struct mu_view content;
	int code = load_day(w, a->query, day, &content);

	if (code && code != MU_ENOENT)
		return code;
	mu_arena_reset(&w->arena);
	if (!code)
		rollup_reader_open(content, day * ROLLUP_DAY_SEC, until_sec, &w->arena, &reader);
	/* Records imported from a peer can be ahead of the applied position; the scan knows when they count. */
	if (code || reader.last_pos > a->source.pos)
		return answer_acct_ended(a, day * ROLLUP_DAY_USEC, (day + 1) * ROLLUP_DAY_USEC);
	while (!code && rollup_next_run(&reader, until_sec, &run)) {
		code = run.flags & ROLLUP_IRREGULAR ? ROLLUP_NEED_RECORD
						    : w->ops->run(a, &reader, &run, &w->arena);
		if (code == ROLLUP_NEED_RECORD)
			code = answer_acct_record(a, run.key);
	}
	if (!code && reader.malformed)
		return mu_fail(w->err, MU_ECORRUPT, "the usage roll-up of day %u since 1970 is malformed",
			       day);
	return code;
}

int rollup_each(struct answer *a, const struct rollup_ops *ops)
{
	MU_CLEANUP(walk_done) struct walk w = {.source = &a->source, .ops = ops, .err = a->err};
	int64_t from_usec = a->query->from_usec > 0 ? a->query->from_usec : 0;
	int code = rollup_store_open(a->source.v, a->source.read, a->source.pos, &w.store, a->err);

	if (code)
		return code;
	scan_ends(&a->source, from_usec, answer_acct_horizon(a), &w.ends);
	for (uint32_t day = (uint32_t)(from_usec / ROLLUP_DAY_USEC); (code = seek_day(&w, &day)) > 0; day++) {
		code = read_day(&w, a, day);
		if (code)
			break;
	}
	return code;
}
