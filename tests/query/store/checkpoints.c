/* When the whole state is copied into a checkpoint, and that every chain of deltas gives the recorded state. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "query/store/ckpt.h"
#include "tests/query/real.h"

enum { JOBS_AT_ONCE = 500 };

static char dir[] = "/tmp/muster-checkpoints-XXXXXX";
static struct real cluster;
static struct view *view;

static void start(uint32_t level)
{
	cr_assert(mkdtemp(dir));
	cr_assert_eq(view_open(dir, false, &view, NULL), 0);
	real_open_at_level(&cluster, level);
}

static void finish(void)
{
	view_close(view);
	real_close(&cluster);
	fake_remove_dir(dir);
}

TestSuite(checkpoints, .fini = finish);

static void write_checkpoint(void)
{
	for (uint64_t pos = view_pos(view); pos < cluster.log.count; pos++)
		cr_assert_eq(view_apply(view, &cluster.log.v[pos].e, 1, NULL), 0);
	cr_assert_eq(view__ckpt_now(view, &view->now, NULL), 0);
}

static void grow(unsigned deltas)
{
	for (unsigned i = 0; i < deltas; i++) {
		real_submit(&cluster, JOBS_AT_ONCE, 1, 1, true);
		write_checkpoint();
	}
}

/* The position of the full checkpoint on which the newest one rests. */
static uint64_t newest_full(void)
{
	uint64_t newest = 0;
	uint64_t full = 0;

	cr_assert_eq(view__ckpt_before(view, view_pos(view), &newest, &full, NULL), 0);
	cr_assert_eq(newest, view_pos(view));
	return full;
}

static void check_state(void)
{
	const struct mu_hash *recorded = &cluster.log.v[cluster.log.count - 1].e.digest;
	struct sch_state *st = NULL;
	struct mu_hash digest;

	cr_assert_eq(view_state_at(view, view_pos(view), &st, NULL), 0);
	sch_digest(st, &digest);
	cr_assert_arr_eq(digest.b, recorded->b, MU_HASH_BYTES);
	sch_state_free(st);
	/* A start hashes most rows as they are stored. They must also pack to the same bytes. */
	cr_assert_eq(view_load_state(view, &st, NULL), 0);
	sch_digest_walk(st, &digest);
	cr_assert_arr_eq(digest.b, recorded->b, MU_HASH_BYTES);
	sch_state_free(st);
}

Test(checkpoints, a_growing_queue_is_not_copied)
{
	start(5);
	grow(1);
	uint64_t first = newest_full();

	grow(10);
	view_close(view);
	cr_assert_eq(view_open(dir, false, &view, NULL), 0);
	real_kill(&cluster, 1);
	real_kill(&cluster, JOBS_AT_ONCE + 1);
	grow(10);
	cr_assert_eq(newest_full(), first);
	check_state();
}

Test(checkpoints, a_large_state_has_a_long_chain)
{
	start(5);
	write_checkpoint();
	uint64_t first = newest_full();

	/* 40,000 jobs and as many answers allow 78 deltas. */
	for (unsigned i = 0; i < 40; i++) {
		real_submit(&cluster, 2 * JOBS_AT_ONCE, 1, 1, true);
		write_checkpoint();
	}
	for (uint32_t job = 1; job <= 30; job++) {
		real_kill(&cluster, job * 1000);
		write_checkpoint();
	}
	cr_assert_eq(newest_full(), first);
	check_state();
	for (uint32_t job = 1; job <= 20; job++) {
		real_kill(&cluster, job);
		write_checkpoint();
	}
	cr_assert_gt(newest_full(), first);
}

Test(checkpoints, replaced_rows_lead_to_a_copy)
{
	start(5);
	grow(6);
	uint64_t first = newest_full();

	/* Each job's row is replaced when it ends, and again when it is purged. */
	for (uint32_t job = 1; job <= cluster.last_job; job++)
		real_kill(&cluster, job);
	write_checkpoint();
	for (unsigned i = 0; i < 20; i++) {
		real_tick(&cluster, 86400);
		write_checkpoint();
	}
	cr_assert_gt(newest_full(), first);
	check_state();
}

/* Version 0.3.0 takes a record of another size for the end of the checkpoints. */
Test(checkpoints, feature_version_4_has_the_released_records)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	const uint8_t from = VIEW_CHECKPOINT_META;
	const uint8_t to = from + 1;
	unsigned records = 0;

	start(4);
	grow(1);
	uint64_t first = newest_full();

	grow(10);
	cr_assert_gt(newest_full(), first);
	view__scan(view, NULL, VIEW_META, (struct mu_view){&from, 1}, (struct mu_view){&to, 1}, &scan);
	for (; view__scan_valid(&scan); view__scan_next(&scan), records++)
		cr_assert_eq(view__scan_value(&scan).len, 16);
	cr_assert_gt(records, 10);
	check_state();
}
