/* A compaction returns the space of purged data, needs no room for that, and gives back what it took if it is
 * cancelled. */
#include <criterion/criterion.h>
#include <glob.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "log/os/rmtree.h"
#include "query/check/check.h"
#include "query/check/compact.h"
#include "query/store/store.h"

enum { VALUES = 4000, VALUE_BYTES = 4096, TABLES = 2, TRIES = 20, SPARE_BYTES = 2 << 20 };
enum { POLL_USEC = 10000, POLLS = 3000 };

static char dir[] = "/tmp/muster-compact-XXXXXX";

static size_t tables_on_disk(void)
{
	char pattern[sizeof dir + 8];
	glob_t found = {0};

	(void)snprintf(pattern, sizeof pattern, "%s/*.sst", dir);
	size_t count = glob(pattern, 0, NULL, &found) ? 0 : found.gl_pathc;
	globfree(&found);
	return count;
}

static size_t tables_in_use(struct view *v)
{
	const rocksdb_livefiles_t *live = rocksdb_livefiles(v->db);
	size_t count = (size_t)rocksdb_livefiles_count(live);

	rocksdb_livefiles_destroy(live);
	return count;
}

static uint64_t allocated_bytes(const char *suffix)
{
	char pattern[sizeof dir + 8];
	glob_t found = {0};
	uint64_t bytes = 0;
	struct stat file;

	(void)snprintf(pattern, sizeof pattern, "%s/*%s", dir, suffix);
	size_t count = glob(pattern, 0, NULL, &found) ? 0 : found.gl_pathc;
	for (size_t i = 0; i < count; i++)
		if (stat(found.gl_pathv[i], &file) == 0)
			bytes += (uint64_t)file.st_blocks * 512;
	globfree(&found);
	return bytes;
}

/* RocksDB's threads may delete the files that a flush or a compaction has replaced after the call has returned. */
static void await_deletions(struct view *v, uint64_t most_log_bytes)
{
	for (int i = 0; i < POLLS; i++) {
		if (tables_on_disk() == tables_in_use(v) && allocated_bytes(".log") <= most_log_bytes)
			return;
		(void)usleep(POLL_USEC);
	}
	cr_assert_fail("replaced files stay on the disk");
}

static void write_table(struct view *v)
{
	rocksdb_flushoptions_t *flush = rocksdb_flushoptions_create();
	char value[VALUE_BYTES], *error = NULL;

	for (unsigned key = 0; key < VALUES; key++) {
		randombytes_buf(value, sizeof value);
		rocksdb_put_cf(v->db, v->write, v->cf[VIEW_BLOB], (char *)&key, sizeof key, value,
			       sizeof value, &error);
	}
	rocksdb_flush_cf(v->db, flush, v->cf[VIEW_BLOB], &error);
	rocksdb_flushoptions_destroy(flush);
	cr_assert_null(error, "%s", error);
}

/* False from the moment at which the compaction has created a file. */
static bool has_no_output(void *arg)
{
	size_t *before = arg;

	if (tables_on_disk() != *before)
		*before = 0;
	return *before;
}

Test(compaction, cancelled)
{
	struct view *v = NULL;
	bool cancelled = false;

	cr_assert_not_null(mkdtemp(dir));
	cr_assert_eq(view_open(dir, false, &v, NULL), 0);
	rocksdb_set_options_cf(v->db, v->cf[VIEW_BLOB], 1, (const char *[]){"disable_auto_compactions"},
			       (const char *[]){"true"}, &(char *){NULL});
	/* On a busy host, a compaction can end before its cancellation. */
	for (int i = 0; i < TRIES && !cancelled; i++) {
		for (int k = 0; k < TABLES; k++)
			write_table(v);
		await_deletions(v, UINT64_MAX);
		size_t before = tables_in_use(v), on_disk = tables_on_disk();
		cancelled = !view_compact(v, has_no_output, &on_disk) && tables_in_use(v) == before;
	}
	cr_expect(cancelled);
	await_deletions(v, UINT64_MAX);
	view_close(v);
	cr_expect_eq(rmtree(dir), 0);
}

static bool always(void *arg)
{
	return true;
}

static struct view *open_with_table(void)
{
	struct view *v = NULL;

	cr_assert_not_null(mkdtemp(dir));
	cr_assert_eq(view_open(dir, false, &v, NULL), 0);
	write_table(v);
	cr_assert(view_compact(v, always, NULL));
	await_deletions(v, 0);
	cr_assert_geq(allocated_bytes(".sst"), (uint64_t)VALUES * VALUE_BYTES);
	return v;
}

/* Retention overwrites a script with an empty value. */
static void purge(struct view *v)
{
	char *error = NULL;

	for (unsigned key = 0; key < VALUES; key++)
		rocksdb_put_cf(v->db, v->write, v->cf[VIEW_BLOB], (char *)&key, sizeof key, "", 0, &error);
	cr_assert_null(error, "%s", error);
}

static bool is_within(void *arg)
{
	const uint64_t *most_bytes = arg;

	return allocated_bytes("") <= *most_bytes;
}

Test(compaction, needs_no_room_for_purged_data)
{
	struct view *v = open_with_table();
	uint64_t most_bytes = allocated_bytes(".sst") + SPARE_BYTES;

	purge(v);
	cr_expect(view_compact(v, is_within, &most_bytes));
	await_deletions(v, 0);
	cr_expect_lt(allocated_bytes(""), SPARE_BYTES);
	view_close(v);
	cr_expect_eq(rmtree(dir), 0);
}

Test(compaction, is_repeated_after_a_reader)
{
	struct view *v = open_with_table();
	const rocksdb_snapshot_t *reader = rocksdb_create_snapshot(v->db);

	purge(v);
	cr_expect_not(view_compact(v, always, NULL), "the reader still sees the purged values");
	rocksdb_release_snapshot(v->db, reader);
	cr_expect(view_compact(v, always, NULL));
	await_deletions(v, 0);
	cr_expect_lt(allocated_bytes(".sst"), SPARE_BYTES);
	view_close(v);
	cr_expect_eq(rmtree(dir), 0);
}

/* By default RocksDB opens only 16 tables at once, and the others when they are first read. */
static struct view *open_with_many_tables(void)
{
	enum { MANY_TABLES = 24 };
	rocksdb_flushoptions_t *flush = rocksdb_flushoptions_create();
	struct view *v = NULL;
	char *error = NULL;

	cr_assert_not_null(mkdtemp(dir));
	cr_assert_eq(view_open(dir, false, &v, NULL), 0);
	rocksdb_set_options_cf(v->db, v->cf[VIEW_BLOB], 1, (const char *[]){"disable_auto_compactions"},
			       (const char *[]){"true"}, &error);
	for (unsigned key = 0; key < MANY_TABLES; key++) {
		rocksdb_put_cf(v->db, v->write, v->cf[VIEW_BLOB], (char *)&key, sizeof key, "x", 1, &error);
		rocksdb_flush_cf(v->db, flush, v->cf[VIEW_BLOB], &error);
	}
	rocksdb_flushoptions_destroy(flush);
	cr_assert_null(error, "%s", error);
	cr_assert_geq(tables_on_disk(), MANY_TABLES);
	return v;
}

static int read_all(struct view *v, struct mu_err *err)
{
	struct view_check_cursor cursor = {0};
	int code = 0;

	while (!code && !cursor.done)
		code = view_check_step(v, &cursor, SIZE_MAX, err);
	mu_buf_free(&cursor.key);
	return code;
}

Test(compaction, does_not_disturb_another_instance)
{
	struct view *v = open_with_many_tables(), *reader = NULL;
	struct mu_err err = {0};

	cr_assert_eq(view_open(dir, true, &reader, NULL), 0);
	purge(v);
	cr_assert(view_compact(v, always, NULL));
	await_deletions(v, 0);
	cr_expect_eq(read_all(reader, &err), 0, "%s", err.text);
	view_close(reader);
	view_close(v);
	cr_expect_eq(rmtree(dir), 0);
}

static void flip_last_byte(const char *path)
{
	FILE *file = fopen(path, "r+e");

	cr_assert(file && fseek(file, -1, SEEK_END) == 0);
	int byte = fgetc(file);
	cr_assert(fseek(file, -1, SEEK_END) == 0 && fputc(byte ^ 1, file) != EOF);
	cr_assert_eq(fclose(file), 0);
}

/* A recovery reads what it can. That is nothing if the table is among the 16 that RocksDB always opens. */
Test(compaction, damaged_footer_need_not_prevent_reading)
{
	char pattern[sizeof dir + 8];
	glob_t found = {0};
	unsigned opened = 0;

	view_close(open_with_many_tables());
	(void)snprintf(pattern, sizeof pattern, "%s/*.sst", dir);
	cr_assert_eq(glob(pattern, 0, NULL, &found), 0);
	for (size_t i = 0; i < found.gl_pathc; i++) {
		struct view *v = NULL;

		flip_last_byte(found.gl_pathv[i]);
		if (view_open(dir, true, &v, NULL) == 0) {
			opened++;
			cr_expect_eq(read_all(v, NULL), MU_ECORRUPT);
			view_close(v);
		}
		flip_last_byte(found.gl_pathv[i]);
	}
	globfree(&found);
	cr_expect_gt(opened, 0);
	cr_expect_eq(rmtree(dir), 0);
}
