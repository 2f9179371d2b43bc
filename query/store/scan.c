/* query/store/scan.c: iteration that gives every record or an error. See struct view_scan in store.h.
 *
 * From RocksDB 7.8 until 8.5, an iterator that honors range deletions can lose the error of a table that it cannot read,
 * and go on without the rest of that level. So the records come from an iterator that ignores range deletions, and a
 * record is left out only if a look-up, which loses no errors, finds it deleted.
 *
 * A long scan saves these look-ups by a second iterator, the filter, which honors range deletions: a key that the
 * filter has too is not deleted. If the filter loses keys, that only costs time. */
#include "query/store/store.h"

enum { LOOKUPS_BEFORE_FILTER = 4 }; /* They cost about as much as making an iterator. */

static struct mu_view key_of(const rocksdb_iterator_t *it)
{
	struct mu_view key;

	key.data = (const uint8_t *)rocksdb_iter_key(it, &key.len);
	return key;
}

static int compare_keys(struct mu_view a, struct mu_view b)
{
	int order = memcmp(a.data, b.data, a.len < b.len ? a.len : b.len);

	return order ? order : (a.len > b.len) - (a.len < b.len);
}

static int iterator_error(struct view *v, const rocksdb_iterator_t *it, const char *doing, struct mu_err *err)
{
	char *message = NULL;

	rocksdb_iter_get_error(it, &message);
	return message ? view__fail_in(v, err, message, doing) : 0;
}

static bool lookup_finds(struct view_scan *scan, struct mu_view key)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf value = {0};

	scan->lookups++;
	return view__get(scan->v, scan->filter_read, scan->cf, key.data, key.len, &value, &scan->failure) ==
	       0;
}

/* KEY is above the keys of all earlier calls since the last seek. */
static bool filter_has(struct view_scan *scan, struct mu_view key)
{
	if (scan->lookups < LOOKUPS_BEFORE_FILTER)
		return false;
	if (!scan->filter) {
		scan->filter =
		    rocksdb_create_iterator_cf(scan->v->db, scan->filter_read, scan->v->cf[scan->cf]);
		rocksdb_iter_seek(scan->filter, (const char *)key.data, key.len);
	}
	for (; rocksdb_iter_valid(scan->filter); rocksdb_iter_next(scan->filter)) {
		int order = compare_keys(key_of(scan->filter), key);

		if (order >= 0)
			return order == 0;
	}
	(void)iterator_error(scan->v, scan->filter, "reading rows", &scan->failure);
	return false;
}

static void skip_deleted(struct view_scan *scan, bool forward)
{
	while (scan->filter_read && view__scan_valid(scan)) {
		struct mu_view key = key_of(scan->it);

		if ((forward && filter_has(scan, key)) || lookup_finds(scan, key) || scan->failure.code)
			return;
		if (forward)
			rocksdb_iter_next(scan->it);
		else
			rocksdb_iter_prev(scan->it);
	}
}

static rocksdb_readoptions_t *read_options(const struct view_scan *scan, const rocksdb_snapshot_t *snapshot,
					   size_t upper_len)
{
	rocksdb_readoptions_t *read = rocksdb_readoptions_create();

	rocksdb_readoptions_set_fill_cache(read, !scan->bulk);
	if (snapshot)
		rocksdb_readoptions_set_snapshot(read, snapshot);
	if (upper_len) /* RocksDB keeps the pointer, not a copy. */
		rocksdb_readoptions_set_iterate_upper_bound(read, (const char *)scan->upper, upper_len);
	return read;
}

static void open_scan(struct view *v, const rocksdb_snapshot_t *snapshot, enum view_cf cf, struct mu_view to,
		      struct view_scan *scan)
{
	size_t upper_len = to.len < sizeof scan->upper ? to.len : sizeof scan->upper;

	scan->v = v;
	scan->cf = cf;
	scan->lookups = 0;
	scan->failure.code = 0;
	if (upper_len)
		memcpy(scan->upper, to.data, upper_len);
	if (!scan->strict && view__has_range_deletions(cf)) {
		if (!snapshot) /* The iterators and the look-ups must see the same. */
			snapshot = scan->own_snapshot = rocksdb_create_snapshot(v->db);
		scan->filter_read = read_options(scan, snapshot, upper_len);
	}
	scan->read = read_options(scan, snapshot, upper_len);
	rocksdb_readoptions_set_ignore_range_deletions(scan->read, true);
	scan->it = rocksdb_create_iterator_cf(v->db, scan->read, v->cf[cf]);
}

static void drop_filter(struct view_scan *scan)
{
	if (scan->filter)
		rocksdb_iter_destroy(scan->filter);
	scan->filter = NULL;
	scan->lookups = 0;
}

void view__scan_seek(struct view_scan *scan, struct mu_view from)
{
	drop_filter(scan);
	if (from.len)
		rocksdb_iter_seek(scan->it, (const char *)from.data, from.len);
	else
		rocksdb_iter_seek_to_first(scan->it);
	skip_deleted(scan, true);
}

void view__scan(struct view *v, const rocksdb_snapshot_t *snapshot, enum view_cf cf, struct mu_view from,
		struct mu_view to, struct view_scan *scan)
{
	open_scan(v, snapshot, cf, to, scan);
	view__scan_seek(scan, from);
}

void view__scan_back(struct view *v, enum view_cf cf, struct mu_view last, struct view_scan *scan)
{
	open_scan(v, NULL, cf, (struct mu_view){0}, scan);
	rocksdb_iter_seek_for_prev(scan->it, (const char *)last.data, last.len);
	skip_deleted(scan, false);
}

bool view__scan_valid(const struct view_scan *scan)
{
	return !scan->failure.code && rocksdb_iter_valid(scan->it);
}

struct mu_view view__scan_key(const struct view_scan *scan)
{
	return key_of(scan->it);
}

struct mu_view view__scan_value(const struct view_scan *scan)
{
	struct mu_view value;

	value.data = (const uint8_t *)rocksdb_iter_value(scan->it, &value.len);
	return value;
}

void view__scan_next(struct view_scan *scan)
{
	rocksdb_iter_next(scan->it);
	skip_deleted(scan, true);
}

void view__scan_prev(struct view_scan *scan)
{
	rocksdb_iter_prev(scan->it);
	skip_deleted(scan, false);
}

int view__scan_end(const struct view_scan *scan, const char *doing, struct mu_err *err)
{
	if (scan->failure.code)
		return mu_fail(err, scan->failure.code, "%s", scan->failure.text);
	return iterator_error(scan->v, scan->it, doing, err);
}

void view__scan_done(struct view_scan *scan)
{
	drop_filter(scan);
	if (scan->it)
		rocksdb_iter_destroy(scan->it);
	if (scan->read)
		rocksdb_readoptions_destroy(scan->read);
	if (scan->filter_read)
		rocksdb_readoptions_destroy(scan->filter_read);
	if (scan->own_snapshot)
		rocksdb_release_snapshot(scan->v->db, scan->own_snapshot);
	scan->it = NULL;
	scan->read = scan->filter_read = NULL;
	scan->own_snapshot = NULL;
}
