/* query/store/apply.c: one batch: rows, history, archive and the applied position become visible together or not at
 * all. */
#include "query/store/store.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/schema/pb.h"
#include "query/store/apply.h"
#include "query/store/archive.h"
#include "query/store/batch.h"
#include "query/store/blob.h"
#include "query/store/ckpt.h"
#include "query/store/deleted.h"
#include "query/store/hist.h"
#include "query/store/imported.h"
#include "query/store/job_states.h"
#include "query/store/live_view.h"
#include "query/store/lost_records.h"
#include "query/store/moment_index.h"
#include "query/store/rollup.h"

static void put_row(struct view_batch *b, const struct view_row *row)
{
	uint8_t key[VIEW_KEY_MAX];

	key[0] = row->key.kind | b->line->shadow;
	memcpy(key + 1, row->key.bytes, row->key.len);
	if (row->gone)
		view__del(b->v, b->wb, VIEW_ROWS, key, row->key.len + 1u);
	else
		view__put(b->v, b->wb, VIEW_ROWS, key, row->key.len + 1u, row->row.data, row->row.len);
}

static void put_rows(struct view_batch *b, const struct view_entry *entry)
{
	for (size_t i = 0; i < entry->row_count; i++)
		put_row(b, &entry->rows[i]);
}

struct version {
	uint64_t prefix; /* the kind and the first bytes of the key, for quick comparisons */
	const struct view_row *row;
	size_t order;
};

static int compare_keys(const struct version *a, const struct version *b)
{
	const struct sch_key *x = &a->row->key, *y = &b->row->key;

	if (a->prefix != b->prefix)
		return a->prefix < b->prefix ? -1 : 1;
	int order = memcmp(x->bytes, y->bytes, x->len < y->len ? x->len : y->len);
	return order ? order : x->len - y->len;
}

static int compare_versions(const void *left, const void *right)
{
	const struct version *a = left, *b = right;
	int order = compare_keys(a, b);

	return order ? order : (a->order > b->order) - (a->order < b->order);
}

/* One entry with the last version of each row of ENTRIES. The rows are sorted, because RocksDB inserts ascending
 * keys much faster than others. */
static struct view_entry merge_entries(const struct view_entry *entries, size_t count, struct mu_arena *arena)
{
	struct view_entry merged = {.pos = entries[count - 1].pos, .time_usec = entries[count - 1].time_usec};
	size_t total = 0, n = 0;

	for (size_t i = 0; i < count; i++)
		total += entries[i].row_count;
	struct version *all = mu_arena_alloc(arena, (total + 1) * sizeof *all);
	struct view_row *rows = mu_arena_alloc(arena, (total + 1) * sizeof *rows);
	for (size_t i = 0; i < count; i++)
		for (size_t k = 0; k < entries[i].row_count; k++, n++) {
			const struct view_row *row = &entries[i].rows[k];
			uint8_t head[8] = {row->key.kind};
			memcpy(head + 1, row->key.bytes, row->key.len < 7 ? row->key.len : 7);
			all[n] = (struct version){mu_get_be64(head), row, n};
		}
	qsort(all, total, sizeof *all, compare_versions);
	for (size_t i = 0; i < total; i++)
		if (i + 1 == total || compare_keys(&all[i], &all[i + 1]))
			rows[merged.row_count++] = *all[i].row;
	merged.rows = rows;
	return merged;
}

/* All that ENTRY changes, except that its rows are only remembered for the rest of the batch. */
static int apply_history(struct view_batch *b, const struct view_entry *entry, uint32_t highest_job,
			 struct mu_err *err)
{
	/* History looks at the rows as they were before this entry, so it comes before they are replaced. */
	int code = view__moments(b, entry, err);

	if (code == 0)
		code = view__hist(b, entry, highest_job, err);
	if (code == 0)
		code = view__blob_note_rows(b, entry, err);
	if (code == 0)
		code = view__imported(b, entry, err);
	if (code == 0)
		code = view__deleted(b, entry, err);
	if (code)
		return code;
	view__job_states_put(b, entry);
	for (size_t i = 0; i < entry->row_count; i++) {
		const struct view_row *row = &entry->rows[i];
		if (row->key.kind == 0 || row->key.kind >= SCH_ROW_KINDS)
			return mu_fail(err, MU_EVERSION,
				       "this version of the query database does not support row kind %u",
				       row->key.kind);
		/* Only these kinds are looked up again while the batch is being built. */
		if (row->key.kind == SCH_ROW_JOB || row->key.kind == SCH_ROW_STEP ||
		    view__keeps_deleted(row->key.kind) || row->key.kind == SCH_ROW_NODE ||
		    row->key.kind == SCH_ROW_RESERVATION)
			view__pending_put(b, row->key.kind, row->key.bytes, row->key.len, row->row,
					  row->gone);
	}
	return 0;
}

int view__apply(struct view_batch *b, const struct view_entry *entry, struct mu_err *err)
{
	int code = apply_history(b, entry, UINT32_MAX, err);

	if (code)
		return code;
	put_rows(b, entry);
	view__blob_write_stamps(b);
	return 0;
}

/* Everything of COUNT entries in one batch; nothing is changed when an entry does not follow. */
static int apply_batch(struct view *v, const struct view_entry *entries, size_t count,
		       const struct view_entry *merged, struct mu_err *err)
{
	enum { SEEK_ROWS = 16 }; /* from so many on, one seek costs less than the reads that it can save */
	MU_CLEANUP(view__batch_done) struct view_batch b;
	struct view_tip tip = v->now.tip;
	uint32_t highest_job = merged->row_count >= SEEK_ROWS ? view__hist_highest_job(v) : UINT32_MAX;

	view__batch_begin(&b, v, &v->now);
	for (size_t i = 0; i < count; i++) {
		const struct view_entry *e = &entries[i];
		if (e->pos != tip.pos + 1)
			return mu_fail(err, MU_EINVAL,
				       "entry %llu is out of order: the query database is at %llu",
				       (unsigned long long)e->pos, (unsigned long long)tip.pos);
		int code = view__archive(&b, e, &tip.chain, err);
		if (code == 0)
			code = apply_history(&b, e, highest_job, err);
		if (code)
			return code;
		tip = (struct view_tip){e->pos, e->time_usec, e->chain, e->digest};
	}
	put_rows(&b, merged);
	view__blob_write_stamps(&b);
	view__rollup_applied(v, b.wb, tip.pos);
	view__records_applied(v, b.wb, tip.pos);
	return view__batch_write(&b, &tip, err);
}

int view_apply(struct view *v, const struct view_entry *entries, size_t count, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	int code;

	if (v->read_only)
		return mu_fail(err, MU_EINVAL, "the query database is open read-only");
	pthread_mutex_lock(&v->writer);
	while (count && entries->pos <= v->now.tip.pos) {
		entries++;
		count--;
	}
	struct view_entry merged = count ? merge_entries(entries, count, &arena) : (struct view_entry){0};
	code = count ? apply_batch(v, entries, count, &merged, err) : 0;
	if (code == 0 && count) {
		for (size_t i = 0; i < count; i++) {
			view__ckpt_weigh(&v->now, &entries[i]);
			for (size_t k = 0; k < entries[i].row_count; k++)
				if (entries[i].rows[k].key.kind == SCH_ROW_CONFIG && !entries[i].rows[k].gone)
					view__config_changed(v, entries[i].rows[k].row);
			view__count(v, &v->stats.rows, entries[i].row_count);
		}
		view__count(v, &v->stats.batches, 1);
		view__count(v, &v->stats.entries, count);
		view__ckpt_touch(&v->now, &merged);
		view__live_apply(v, &merged);
		view__seen(v);
		code = view__ckpt_step(v, &v->now, err);
	}
	pthread_mutex_unlock(&v->writer);
	return code;
}
