/* A compaction that is cancelled for lack of space must give back the space that it took. */
#include <criterion/criterion.h>
#include <glob.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

#include "log/os/rmtree.h"
#include "query/check/compact.h"
#include "query/store/store.h"

enum { VALUES = 4000, VALUE_BYTES = 4096, TABLES = 2, TRIES = 20 };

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
		size_t before = tables_in_use(v), on_disk = tables_on_disk();
		cancelled = !view_compact(v, has_no_output, &on_disk) && tables_in_use(v) == before;
	}
	cr_expect(cancelled);
	cr_expect_eq(tables_on_disk(), tables_in_use(v));
	view_close(v);
	cr_expect_eq(rmtree(dir), 0);
}
