/* A scan that steps from one table into another, which it cannot open, must report that. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "log/os/rmtree.h"
#include "query/check/check.h"
#include "query/check/rescue.h"
#include "query/store/keep.h"
#include "query/store/store.h"
#include "tests/query/real.h"

enum { TABLES = 32, PROPERTIES_FROM_END = 400, PATH_BYTES = 128 };

static char dir[] = "/tmp/muster-damaged-table-XXXXXX";

/* Adds a table with one key and a later deletion to the lowest level. */
static void add_table(struct view *v, enum view_cf family, char key)
{
	rocksdb_envoptions_t *env = rocksdb_envoptions_create();
	rocksdb_sstfilewriter_t *writer = rocksdb_sstfilewriter_create(env, v->options[family]);
	rocksdb_ingestexternalfileoptions_t *ingest = rocksdb_ingestexternalfileoptions_create();
	char path[PATH_BYTES], *error = NULL;

	(void)snprintf(path, sizeof path, "%s/new-table", dir);
	rocksdb_sstfilewriter_open(writer, path, &error);
	rocksdb_sstfilewriter_put(writer, &key, 1, "x", 1, &error);
	rocksdb_sstfilewriter_delete(writer, (char[]){key, 'z'}, 2, &error);
	rocksdb_sstfilewriter_finish(writer, &error);
	rocksdb_ingest_external_file_cf(v->db, v->cf[family], (const char *[]){path}, 1, ingest, &error);
	cr_assert_null(error, "%s", error);
	rocksdb_ingestexternalfileoptions_destroy(ingest);
	rocksdb_sstfilewriter_destroy(writer);
	rocksdb_envoptions_destroy(env);
}

static void find_table(struct view *v, char key, char path[PATH_BYTES])
{
	const rocksdb_livefiles_t *live = rocksdb_livefiles(v->db);

	for (int i = 0; i < rocksdb_livefiles_count(live); i++) {
		size_t len = 0;
		const char *first = rocksdb_livefiles_smallestkey(live, i, &len);

		if (len == 1 && *first == key)
			(void)snprintf(path, PATH_BYTES, "%s%s", dir, rocksdb_livefiles_name(live, i));
	}
	rocksdb_livefiles_destroy(live);
}

static void flip_byte(const char *path, long from_end)
{
	FILE *file = fopen(path, "r+e");

	cr_assert(file && fseek(file, -from_end, SEEK_END) == 0);
	int byte = fgetc(file);
	cr_assert(fseek(file, -from_end, SEEK_END) == 0 && fputc(byte ^ 1, file) != EOF);
	cr_assert_eq(fclose(file), 0);
}

static void found_cluster(struct view *v)
{
	struct real r;

	real_open(&r, 2, 8, 300);
	for (size_t i = 0; i < r.log.count; i++)
		cr_assert_eq(view_apply(v, &r.log.v[i].e, 1, NULL), 0);
	real_close(&r);
}

static struct view *open_with_tables(enum view_cf family, char paths[TABLES][PATH_BYTES])
{
	struct view *v = NULL;

	cr_assert_not_null(mkdtemp(dir));
	cr_assert_eq(view_open(dir, false, &v, NULL), 0);
	for (int key = 0; key < TABLES; key++) {
		add_table(v, family, (char)key);
		find_table(v, (char)key, paths[key]);
	}
	found_cluster(v);
	return v;
}

/* RocksDB opens 16 tables with the database. This damages one of the others, and not the first. */
static struct view *open_with_damaged_table(enum view_cf family)
{
	char paths[TABLES][PATH_BYTES] = {0};
	struct view *v = view_close(open_with_tables(family, paths));

	for (int key = 1; key < TABLES && !v; key++) {
		flip_byte(paths[key], PROPERTIES_FROM_END);
		if (view_check_open(dir, &v, NULL))
			flip_byte(paths[key], PROPERTIES_FROM_END);
	}
	cr_assert_not_null(v);
	return v;
}

static void expect_check_to_fail(enum view_cf family)
{
	struct view *v = open_with_damaged_table(family);
	struct view_check_cursor cursor = {0};
	int code = 0;

	while (!code && !cursor.done)
		code = view_check_step(v, &cursor, SIZE_MAX, NULL);
	cr_expect_eq(code, MU_ECORRUPT);
	cr_expect_eq(cursor.family, family);
	mu_buf_free(&cursor.key);
	view_close(v);
	cr_expect_eq(rmtree(dir), 0);
}

Test(damaged_table, fails_the_check_of_events)
{
	expect_check_to_fail(VIEW_PART);
}

Test(damaged_table, fails_the_check_of_the_index)
{
	expect_check_to_fail(VIEW_INDEX);
}

Test(damaged_table, fails_a_backup_by_record)
{
	struct view *v = open_with_damaged_table(VIEW_INDEX);
	char copy[PATH_BYTES];

	(void)snprintf(copy, sizeof copy, "%s/copy", dir);
	cr_expect_eq(view_copy(v, copy, NULL), MU_ECORRUPT);
	view_close(v);
	cr_expect_eq(rmtree(dir), 0);
}

static void sign(void *arg, uint64_t pos, const struct mu_hash *statement, uint8_t ret[KEEP_SIGN_BYTES])
{
	memset(ret, 0, KEEP_SIGN_BYTES);
}

static void expect_recovery(struct view *v, unsigned damaged, unsigned deleted)
{
	struct view *to = NULL;
	unsigned skipped = 0, kept = 0;
	char path[PATH_BYTES];

	(void)snprintf(path, sizeof path, "%s/rescued", dir);
	cr_assert_eq(view_open(path, false, &to, NULL), 0);
	cr_expect_eq(view_rescue(v, to, sign, NULL, &skipped, NULL), 0);
	for (int key = 0; key < TABLES; key++)
		kept += view__has(to, VIEW_INDEX, &(char){(char)key}, 1, NULL) == 1;
	cr_expect_eq(skipped, damaged);
	cr_expect_eq(kept, TABLES - damaged - deleted, "%u keys were kept", kept);
	view_close(to);
	view_close(v);
	cr_expect_eq(rmtree(dir), 0);
}

Test(damaged_table, is_all_that_a_recovery_loses)
{
	expect_recovery(open_with_damaged_table(VIEW_INDEX), 1, 0);
}

Test(damaged_table, recovery_passes_two_with_a_deleted_range_between_them)
{
	const uint8_t deleted = TABLES - 6, end[] = {deleted, 'a'};
	char paths[TABLES][PATH_BYTES] = {0};
	struct view *v = open_with_tables(VIEW_INDEX, paths);
	rocksdb_writebatch_t *wb = rocksdb_writebatch_create();

	view__del_range(v, wb, VIEW_INDEX, (struct mu_view){&deleted, 1}, (struct mu_view){end, sizeof end});
	cr_assert_eq(view__write(v, wb, "testing", NULL), 0);
	rocksdb_writebatch_destroy(wb);
	view_close(v);
	flip_byte(paths[deleted - 1], PROPERTIES_FROM_END);
	flip_byte(paths[deleted + 1], PROPERTIES_FROM_END);
	cr_assert_eq(view_check_open(dir, &v, NULL), 0);
	expect_recovery(v, 2, 1);
}

static void expect_scan_to_fail(enum view_cf family)
{
	struct view *v = open_with_damaged_table(family);
	struct view_scan scan = {0};

	view__scan(v, NULL, family, (struct mu_view){0}, (struct mu_view){0}, &scan);
	cr_expect(view__scan_valid(&scan), "the tables before the damaged one were not read");
	while (view__scan_valid(&scan))
		view__scan_next(&scan);
	cr_expect_eq(view__scan_end(&scan, "reading", NULL), MU_ECORRUPT);
	view__scan_done(&scan);
	view_close(v);
	cr_expect_eq(rmtree(dir), 0);
}

Test(damaged_table, fails_a_scan_of_job_records)
{
	expect_scan_to_fail(VIEW_HIST);
}

Test(damaged_table, fails_a_scan_of_the_index)
{
	expect_scan_to_fail(VIEW_INDEX);
}

Test(damaged_table, fails_a_scan_of_events)
{
	expect_scan_to_fail(VIEW_PART);
}

/* ---- damage anywhere among deleted ranges ---- */

enum { KEYS = 3000, VALUE_BYTES = 24, DAMAGE_STRIDE = 2039 };

static bool is_deleted(unsigned n)
{
	return n % 500 >= 100 && n % 500 < 300;
}

static struct mu_view key_of(unsigned n, uint8_t key[5])
{
	key[0] = 1;
	mu_put_be32(key + 1, n);
	return (struct mu_view){key, 5};
}

/* A snapshot keeps the deleted records in the same table as their deletion. */
static void write_table_with_deleted_ranges(char path[PATH_BYTES])
{
	rocksdb_writebatch_t *wb = rocksdb_writebatch_create();
	rocksdb_flushoptions_t *flush = rocksdb_flushoptions_create();
	struct view *v = NULL;
	uint8_t key[5], end[5];
	char *error = NULL;

	cr_assert(mkdtemp(dir) && view_open(dir, false, &v, NULL) == 0);
	for (unsigned n = 0; n < KEYS; n++) {
		struct mu_hash value;

		mu_hash_bytes(&n, sizeof n, &value);
		view__put(v, wb, VIEW_INDEX, key_of(n, key).data, sizeof key, value.b, VALUE_BYTES);
	}
	view__put(v, wb, VIEW_INDEX, "", 1, "", 0); /* for find_table */
	cr_assert_eq(view__write(v, wb, "testing", NULL), 0);
	const rocksdb_snapshot_t *snapshot = rocksdb_create_snapshot(v->db);
	rocksdb_writebatch_clear(wb);
	for (unsigned n = 0; n < KEYS; n += 500)
		view__del_range(v, wb, VIEW_INDEX, key_of(n + 100, key), key_of(n + 300, end));
	cr_assert_eq(view__write(v, wb, "testing", NULL), 0);
	rocksdb_flush_cf(v->db, flush, v->cf[VIEW_INDEX], &error);
	cr_assert_null(error, "%s", error);
	rocksdb_release_snapshot(v->db, snapshot);
	find_table(v, 0, path);
	rocksdb_flushoptions_destroy(flush);
	rocksdb_writebatch_destroy(wb);
	view_close(v);
}

/* Whether the scan succeeds, in which case it must give exactly the records that are not deleted. */
static bool scan_succeeds(struct view *v)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	uint8_t from[5], to[5];
	unsigned expected = 0;

	view__scan(v, NULL, VIEW_INDEX, key_of(0, from), key_of(KEYS, to), &scan);
	for (; view__scan_valid(&scan); view__scan_next(&scan)) {
		cr_assert_eq(mu_get_be32(view__scan_key(&scan).data + 1), expected);
		for (expected++; is_deleted(expected);)
			expected++;
	}
	if (view__scan_end(&scan, "reading", NULL))
		return false;
	cr_assert_eq(expected, KEYS, "the scan ended at key %u without an error", expected);
	return true;
}

Test(damaged_table, gives_all_records_or_an_error_among_deleted_ranges)
{
	char path[PATH_BYTES] = "";
	struct view *v = NULL;
	struct stat table;
	unsigned failures = 0;

	write_table_with_deleted_ranges(path);
	cr_assert(stat(path, &table) == 0 && view_check_open(dir, &v, NULL) == 0);
	cr_expect(scan_succeeds(v));
	view_close(v);
	for (long from_end = table.st_size; from_end > 0; from_end -= DAMAGE_STRIDE) {
		flip_byte(path, from_end);
		if (view_check_open(dir, &v, NULL) == 0) {
			failures += !scan_succeeds(v);
			view_close(v);
		}
		flip_byte(path, from_end);
	}
	cr_expect_gt(failures, 0);
	cr_expect_eq(rmtree(dir), 0);
}

/* ---- damage in purged data ---- */

static void apply_all(struct view *v, const struct real *r)
{
	while (view_pos(v) < r->log.count)
		cr_assert_eq(view_apply(v, &r->log.v[view_pos(v)].e, 1, NULL), 0);
}

/* Writes the events so far to a table that no compaction will remove, and gives its PATH. */
static void flush_first_events(struct view *v, char path[PATH_BYTES])
{
	rocksdb_flushoptions_t *flush = rocksdb_flushoptions_create();
	char *error = NULL;

	rocksdb_set_options_cf(v->db, v->cf[VIEW_PART], 1, (const char *[]){"disable_auto_compactions"},
			       (const char *[]){"true"}, &error);
	rocksdb_flush_cf(v->db, flush, v->cf[VIEW_PART], &error);
	cr_assert_null(error, "%s", error);
	rocksdb_flushoptions_destroy(flush);
	rocksdb_compact_range_cf(v->db, v->cf[VIEW_PART], NULL, 0, NULL, 0);
	const rocksdb_livefiles_t *live = rocksdb_livefiles(v->db);
	for (int i = 0; i < rocksdb_livefiles_count(live); i++)
		if (strcmp(rocksdb_livefiles_column_family_name(live, i), view__family_names[VIEW_PART]) == 0)
			(void)snprintf(path, PATH_BYTES, "%s%s", dir, rocksdb_livefiles_name(live, i));
	rocksdb_livefiles_destroy(live);
}

Test(damaged_table, of_purged_events_allows_a_backup_by_record)
{
	char path[PATH_BYTES] = "", copy[PATH_BYTES];
	struct view_check_cursor cursor = {.family = VIEW_PART};
	struct view *v = NULL, *copied = NULL;
	struct keep_round round;
	struct stat table;
	struct real r;

	cr_assert(mkdtemp(dir) && view_open(dir, false, &v, NULL) == 0);
	real_open_with(&r, 2, 8, 30000, "MusterKeepEvents=0-00:20:00\n");
	apply_all(v, &r);
	flush_first_events(v, path);
	uint64_t damaged_pos = view_pos(v);
	for (int i = 0; i < 20; i++) {
		real_submit(&r, 1, 1, 0, true);
		real_tick(&r, 200);
		apply_all(v, &r);
		cr_assert_eq(view_keep(v, NULL, sign, NULL, &round, NULL), 0);
	}
	cr_assert_gt(view_archive_first(v), damaged_pos + 1);
	view_close(v);
	cr_assert_eq(stat(path, &table), 0, "%s", path);
	flip_byte(path, table.st_size - 1);
	cr_assert_eq(view_check_open(dir, &v, NULL), 0);
	cr_assert_eq(view_check_step(v, &cursor, SIZE_MAX, NULL), MU_ECORRUPT);

	(void)snprintf(copy, sizeof copy, "%s/copy", dir);
	cr_assert_eq(view_copy(v, copy, NULL), 0);
	cr_assert_eq(view_open_checked(copy, &copied, NULL), 0);
	uint64_t bad = 0;
	cr_expect_eq(view_archive_first(copied), view_archive_first(v));
	cr_expect_eq(view_verify(copied, 0, r.log.count, &bad, NULL), 0);
	mu_buf_free(&cursor.key);
	view_close(copied);
	view_close(v);
	real_close(&r);
	cr_expect_eq(rmtree(dir), 0);
}
