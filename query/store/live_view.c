/* query/store/live_view.c: follows the database's batches with the rows in memory. */
#include "query/store/live_view.h"

static void put_entry(struct live *l, const struct view_entry *entry)
{
	for (size_t i = 0; i < entry->row_count; i++) {
		const struct view_row *row = &entry->rows[i];
		live_put(l, row->key.kind, (struct mu_view){row->key.bytes, row->key.len}, row->row,
			 row->gone);
	}
	live_commit(l);
	l->pos = entry->pos;
	l->time_usec = entry->time_usec;
}

static int load_kind(struct view *v, uint8_t kind, struct mu_err *err)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {.bulk = true};
	uint8_t next = kind + 1;

	view__scan(v, NULL, VIEW_ROWS, (struct mu_view){&kind, 1}, (struct mu_view){&next, 1}, &scan);
	for (; view__scan_valid(&scan); view__scan_next(&scan)) {
		struct mu_view key = view__scan_key(&scan);
		if (key.len > 1 + SCH_KEY_MAX)
			return mu_fail(err, MU_ECORRUPT, "the query database has a row key of %zu bytes",
				       key.len);
		live_put(&v->live, kind, (struct mu_view){key.data + 1, key.len - 1}, view__scan_value(&scan),
			 false);
	}
	return view__scan_end(&scan, "loading the current rows", err);
}

int view__live_load(struct view *v, struct mu_err *err)
{
	int code = 0;

	for (uint8_t kind = 1; kind < SCH_ROW_KINDS && !code; kind++)
		code = live_holds(kind) ? load_kind(v, kind, err) : 0;
	live_commit(&v->live);
	v->live.pos = v->now.tip.pos;
	v->live.time_usec = v->now.tip.time_usec;
	return code;
}

void view__live_apply(struct view *v, const struct view_entry *entry)
{
	pthread_mutex_lock(&v->live_lock);
	put_entry(&v->live, entry);
	pthread_mutex_unlock(&v->live_lock);
	recent_rows_expire(&v->recent);
}

void view__live_replace(struct view *v, const struct view_entry *all)
{
	struct live fresh = {0}, old = v->live;

	put_entry(&fresh, all);
	pthread_mutex_lock(&v->live_lock);
	v->live = fresh;
	pthread_mutex_unlock(&v->live_lock);
	live_done(&old);
	recent_rows_clear(&v->recent);
}

struct live view__live_snapshot(struct view *v)
{
	pthread_mutex_lock(&v->live_lock);
	struct live snapshot = live_snapshot(&v->live);
	pthread_mutex_unlock(&v->live_lock);
	return snapshot;
}

void view_preview_refresh(struct view *v, struct live *preview)
{
	struct live written = view__live_snapshot(v);

	if (preview->pos > written.pos) {
		live_done(&written);
		return;
	}
	live_done(preview);
	*preview = written;
}

void view_preview_add(struct live *preview, const struct view_entry *entry)
{
	if (entry->pos != preview->pos + 1)
		return;
	for (size_t i = 0; i < entry->row_count; i++)
		if (entry->rows[i].key.kind == SCH_ROW_CONFIG)
			return;
	put_entry(preview, entry);
}
