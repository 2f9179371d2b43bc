/* Every key of the index has a row in prefixes.def, and recovery keeps a key that has none. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "query/check/rescue.h"
#include "tests/query/real.h"

static char dir[] = "/tmp/muster-prefixes-XXXXXX";

static void sign(void *arg, uint64_t pos, const struct mu_hash *statement, uint8_t ret[KEEP_SIGN_BYTES])
{
	memset(ret, 0, KEEP_SIGN_BYTES);
}

static struct view *open_view(const char *name)
{
	char path[sizeof dir + 8];
	struct view *v = NULL;

	(void)snprintf(path, sizeof path, "%s/%s", dir, name);
	cr_assert_eq(view_open(path, false, &v, NULL), 0);
	return v;
}

static void close_view(struct view *v, const char *name)
{
	char path[sizeof dir + 8];

	view_close(v);
	(void)snprintf(path, sizeof path, "%s/%s", dir, name);
	fake_remove_dir(path);
}

/* A job with a script runs and ends, and a node is drained. */
static void write_history(struct view *v)
{
	struct real r;

	real_open(&r, 2, 8, 300);
	real_script(&r, "#!/bin/sh\n", true);
	real_decide(&r);
	real_end(&r, r.last_job, 0);
	real_node_state(&r, 1, "DRAIN");
	for (size_t i = 0; i < r.log.count; i++)
		cr_assert_eq(view_apply(v, &r.log.v[i].e, 1, NULL), 0);
	real_close(&r);
}

static void count_keys(struct view *v, unsigned ret[256])
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};

	view__scan(v, NULL, VIEW_INDEX, (struct mu_view){0}, (struct mu_view){0}, &scan);
	for (; view__scan_valid(&scan); view__scan_next(&scan))
		ret[view__scan_key(&scan).data[0]]++;
}

Test(prefixes, recovery_keeps_a_new_index)
{
	static const bool declared[VIEW_CFS][256] = {
#define VIEW_PREFIX(name, family, letter, ...) [VIEW_##family][letter] = true,
#include "query/store/prefixes.def"
	};
	unsigned before[256] = {0}, after[256] = {0}, skipped = 0;
	rocksdb_writebatch_t *wb = rocksdb_writebatch_create();

	cr_assert(mkdtemp(dir));
	struct view *from = open_view("from"), *to = open_view("to");

	write_history(from);
	count_keys(from, before);
	for (int letter = 0; letter < 256; letter++)
		cr_expect(!before[letter] || declared[VIEW_INDEX][letter], "no row has the prefix %c",
			  letter);
	view__put(from, wb, VIEW_INDEX, "#new", 4, "", 0);
	cr_assert_eq(view__write(from, wb, "adding an index", NULL), 0);
	cr_assert_eq(view_rescue(from, to, sign, NULL, &skipped, NULL), 0);
	count_keys(to, after);
	cr_expect_eq(after['#'], 1, "the new index is lost");
	for (const char *letter = "EIJNXBb"; *letter; letter++) {
		cr_expect_gt(before[(int)*letter], 0, "the history has no key with %c", *letter);
		cr_expect_eq(after[(int)*letter], before[(int)*letter], "keys with %c are lost", *letter);
	}
	cr_expect_eq(after[VIEW_TIME_INDEX], 1, "only the new first entry has a time");
	rocksdb_writebatch_destroy(wb);
	close_view(from, "from");
	close_view(to, "to");
	cr_expect_eq(remove(dir), 0);
}
