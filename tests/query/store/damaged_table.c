/* A scan that steps from one table into another, which it cannot open, must report that. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "log/os/rmtree.h"
#include "query/check/check.h"
#include "query/check/rescue.h"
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

Test(damaged_table, fails_a_scan_of_job_records)
{
	struct view *v = open_with_damaged_table(VIEW_HIST);
	struct view_scan scan = {0};

	view__scan(v, NULL, VIEW_HIST, (struct mu_view){0}, (struct mu_view){0}, &scan);
	cr_expect(view__scan_valid(&scan), "the tables before the damaged one were not read");
	while (view__scan_valid(&scan))
		view__scan_next(&scan);
	cr_expect_eq(view__scan_end(&scan, "reading", NULL), MU_ECORRUPT);
	view__scan_done(&scan);
	view_close(v);
	cr_expect_eq(rmtree(dir), 0);
}
