/* query/check/check.c: see check.h. */
#include "query/check/check.h"

#include <inttypes.h>

#include "query/store/store.h"

/* POS follows the key PREVIOUS in the archive. */
static int check_no_gap(const struct view *v, const struct mu_buf *previous, uint64_t pos, struct mu_err *err)
{
	uint64_t expected = previous->len == 8 ? mu_get_be64(previous->data) + 1 : 1;

	if (pos <= expected || pos <= v->cut_pos + 1 || v->fill_to.pos)
		return 0;
	return mu_fail(err, MU_ECORRUPT, "entries %" PRIu64 " to %" PRIu64 " are missing from the archive",
		       expected, pos - 1);
}

int view_check_open(const char *dir, struct view **ret, struct mu_err *err)
{
	enum { CACHE_BYTES = 2 << 20 };
	int code = view__open_lazily(dir, ret, err);

	if (!code)
		rocksdb_cache_set_capacity((*ret)->cache, CACHE_BYTES);
	return code;
}

int view_check_step(struct view *v, struct view_check_cursor *cursor, size_t max_bytes, struct mu_err *err)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {.bulk = true, .strict = true};
	bool archive = cursor->family == VIEW_ENTRY;
	size_t bytes = 0;
	int code = 0;

	view__scan(v, NULL, cursor->family, (struct mu_view){cursor->key.data, cursor->key.len},
		   (struct mu_view){0}, &scan);
	scan.v = NULL; /* The caller decides what a failed check means. */
	/* The first key may be the cursor's own, so a step reads at least two. */
	for (size_t n = 0; view__scan_valid(&scan) && (n < 2 || bytes < max_bytes);
	     view__scan_next(&scan), n++) {
		struct mu_view key = view__scan_key(&scan);

		code =
		    archive && key.len == 8 ? check_no_gap(v, &cursor->key, mu_get_be64(key.data), err) : 0;
		if (code)
			return code;
		bytes += key.len + view__scan_value(&scan).len;
		mu_buf_reset(&cursor->key);
		mu_buf_add(&cursor->key, key.data, key.len);
	}
	if (view__scan_valid(&scan))
		return 0;
	code = view__scan_end(&scan, "verifying", err);
	if (!code && archive)
		code = check_no_gap(v, &cursor->key, view_pos(v) + 1, err);
	if (code)
		return code;
	mu_buf_reset(&cursor->key);
	cursor->done = ++cursor->family == VIEW_CFS;
	return 0;
}

int view_open_checked(const char *dir, struct view **ret, struct mu_err *err)
{
	struct view_check_cursor cursor = {0};
	struct sch_state *st = NULL;
	struct view *v = NULL;
	int code = view_open(dir, true, &v, err);

	if (!code && view_backfill_next(v))
		code =
		    mu_fail(err, MU_ENOTREADY, "%s lacks the history from position %" PRIu64 " to %" PRIu64,
			    dir, view_backfill_next(v), v->fill_to.pos);
	while (!code && !cursor.done)
		code = view_check_step(v, &cursor, SIZE_MAX, err);
	if (!code)
		code = view_load_state(v, &st, err);
	sch_state_free(st);
	mu_buf_free(&cursor.key);
	if (code)
		view_close(v);
	else
		*ret = v;
	return code;
}
