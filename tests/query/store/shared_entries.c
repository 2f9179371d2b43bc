/* The records of jobs do not depend on which events share an entry. */
#include <criterion/criterion.h>
#include <inttypes.h>
#include <stdlib.h>

#include "proto/base/seed.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"
#include "query/audit/history.h"
#include "query/store/ckpt.h"
#include "query/store/hist.h"
#include "tests/query/real.h"
#include "tests/size.h"

enum { SEEDS = 6, ACTIONS = 400, RECENT_JOBS = 3, MIN_JOB_AGE_SEC = 300, CHECKPOINT_POS = 3 };

static void act(struct real *r, struct mu_seed *seed)
{
	uint32_t job = r->last_job - (uint32_t)mu_seed_below(seed, RECENT_JOBS);

	switch (mu_seed_below(seed, 10)) {
	case 0:
		real_submit(r, 1, 1, 1, false);
		break;
	case 1:
		real_kill(r, job);
		break;
	case 2:
		real_requeue(r, job);
		break;
	case 3:
	case 4:
		real_end(r, job, (int)mu_seed_below(seed, 3));
		real_tick(r, 0);
		break;
	case 5:
	case 6: {
		uint32_t step = (uint32_t)mu_seed_below(seed, 3);

		real_steps(r, job, step, mu_seed_below(seed, 2) ? JOB_RUNNING : JOB_FAILED);
		break;
	}
	case 7:
		real_tick(r, MIN_JOB_AGE_SEC + 1);
		break;
	default:
		real_decide(r);
	}
}

/* APART gets an entry for each event. In SHARED, the last entry of each instant has all its events. */
static void make_logs(uint64_t number, struct real *apart, struct fake_log *shared)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf parts = {0};
	struct mu_seed seed;

	mu_seed_init(&seed, number);
	real_open(apart, 1, 64, 0);
	real_submit(apart, RECENT_JOBS, 1, 1, false);
	for (unsigned i = 0; i < ACTIONS; i++)
		act(apart, &seed);
	fake_log_init(shared, 1);
	for (size_t i = 0; i < apart->log.count; i++) {
		const struct view_entry *e = &apart->log.v[i].e;
		bool is_last = i + 1 == apart->log.count || apart->log.v[i + 1].e.time_usec != e->time_usec;

		mu_buf_add(&parts, e->parts, e->part_count * sizeof *e->parts);
		fake_log_add(shared, e->time_usec, (struct view_part *)parts.data,
			     is_last ? parts.len / sizeof *e->parts : 0);
		if (is_last)
			mu_buf_reset(&parts);
	}
}

struct database {
	char dir[64];
	struct view *view;
};

static struct database database_of(const struct fake_log *log)
{
	struct database d = {.dir = "/tmp/muster-shared-entries-XXXXXX"};

	cr_assert(mkdtemp(d.dir));
	cr_assert_eq(view_open(d.dir, false, &d.view, NULL), 0);
	for (size_t i = 0; i < log->count; i++) {
		cr_assert_eq(view_apply(d.view, &log->v[i].e, 1, NULL), 0);
		if (i + 1 >= CHECKPOINT_POS && !d.view->now.last_pos)
			cr_assert_eq(view__ckpt_now(d.view, &d.view->now, NULL), 0);
	}
	return d;
}

static void database_done(struct database *d)
{
	view_close(d->view);
	fake_remove_dir(d->dir);
}

/* What sacct would show of the record under KEY; "" if there is none. */
static const char *describe(struct view *v, struct mu_view key, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf value = {0};

	if (view__get(v, NULL, VIEW_HIST, key.data, key.len, &value, NULL))
		return "";
	const Mu__HistRow *row = (Mu__HistRow *)mu_pb_unpack(
	    &mu__hist_row__descriptor, value.data + VIEW_HIST_HEAD, value.len - VIEW_HIST_HEAD, arena);
	const Mu__JobRow *j = row->job;
	const char *text =
	    mu_arena_printf(arena, "job %u restart %u %s exit %d from %" PRId64 " to %" PRId64 " flags %u",
			    j->id, j->restarts, mu_job_state_long(j->state), j->exit_code, j->start_usec,
			    j->end_usec, value.data[VIEW_HIST_HEAD - 1]);

	for (size_t i = 0; i < row->n_step; i++)
		text = mu_arena_printf(arena, "%s, step %u %s", text, row->step[i]->step,
				       mu_job_state_long(row->step[i]->state));
	return text;
}

/* V must have the records of EXPECTED, but for those that EXCEPT (may be NULL) has. Returns their number. */
static unsigned compare(struct view *v, struct view *expected, struct view *except)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	unsigned count = 0;

	view__scan(expected, NULL, VIEW_HIST, (struct mu_view){0}, (struct mu_view){0}, &scan);
	for (; view__scan_valid(&scan); view__scan_next(&scan)) {
		struct mu_view key = view__scan_key(&scan);
		const char *is = describe(v, key, &arena), *right = describe(expected, key, &arena);

		if (except && *describe(except, key, &arena))
			continue;
		cr_expect_str_eq(is, right, "the record is \"%s\" instead of \"%s\"", is, right);
		count++;
	}
	return count;
}

Test(shared_entries, give_the_same_records)
{
	for (uint64_t seed = first_seed(); seed < first_seed() + SEEDS; seed++) {
		struct fake_log shared;
		struct real apart;

		make_logs(seed, &apart, &shared);
		MU_CLEANUP(database_done) struct database expected = database_of(&apart.log);
		MU_CLEANUP(database_done) struct database written = database_of(&shared);

		cr_expect_gt(compare(written.view, expected.view, NULL), 0);
		compare(expected.view, written.view, expected.view);
		fake_log_done(&shared);
		real_close(&apart);
	}
}

/* The database that release 0.5.0 would have written. */
static struct database released_database_of(struct fake_log *log)
{
	for (size_t i = 0; i < log->count; i++)
		log->v[i].e.interim.len = 0;
	struct database d = database_of(log);
	rocksdb_writebatch_t *wb = rocksdb_writebatch_create();

	view__del(d.view, wb, VIEW_META, "records_pos", strlen("records_pos"));
	cr_assert_eq(view__write(d.view, wb, "testing", NULL), 0);
	rocksdb_writebatch_destroy(wb);
	view_close(d.view);
	cr_assert_eq(view_open(d.dir, false, &d.view, NULL), 0);
	return d;
}

static uint64_t count_missing(struct view *v)
{
	struct hist_replay replay;
	uint64_t bad;

	cr_assert_eq(hist_replay(v, 0, 0, NULL, NULL, &replay, &bad, NULL), 0);
	return replay.records.missing;
}

Test(shared_entries, dropped_records_come_back)
{
	const _Atomic bool stop = false;
	uint64_t total = 0;

	for (uint64_t seed = first_seed(); seed < first_seed() + SEEDS; seed++) {
		struct fake_log shared;
		struct real apart;
		uint64_t restored, from, to;

		make_logs(seed, &apart, &shared);
		MU_CLEANUP(database_done) struct database expected = database_of(&apart.log);
		MU_CLEANUP(database_done) struct database released = released_database_of(&shared);
		MU_CLEANUP(database_done) struct database upgraded = released_database_of(&shared);

		cr_assert_eq(hist_restore_records(upgraded.view, &stop, &restored, NULL), 0);
		cr_expect_eq(compare(upgraded.view, expected.view, released.view), restored);
		cr_expect_eq(count_missing(released.view), restored);
		cr_expect_eq(count_missing(upgraded.view), 0);
		view_close(upgraded.view);
		cr_assert_eq(view_open(upgraded.dir, false, &upgraded.view, NULL), 0);
		cr_expect_not(view_records_unchecked(upgraded.view, &from, &to),
			      "a restart would replay the log again");
		total += restored;
		fake_log_done(&shared);
		real_close(&apart);
	}
	cr_expect_gt(total, 0, "no record was dropped");
}

Test(shared_entries, records_come_back_after_a_bad_entry)
{
	const _Atomic bool stop = false;
	struct fake_log shared;
	struct real apart;
	uint64_t restored, from, to;
	uint8_t key[8];

	make_logs(1, &apart, &shared);
	MU_CLEANUP(database_done) struct database d = released_database_of(&shared);
	rocksdb_writebatch_t *wb = rocksdb_writebatch_create();
	uint64_t missing = count_missing(d.view);

	cr_assert_gt(missing, 0);
	mu_put_be64(key, CHECKPOINT_POS - 1);
	view__del(d.view, wb, VIEW_ENTRY, key, sizeof key);
	cr_assert_eq(view__write(d.view, wb, "testing", NULL), 0);
	rocksdb_writebatch_destroy(wb);
	cr_expect_eq(hist_restore_records(d.view, &stop, &restored, NULL), MU_ECORRUPT);
	cr_expect_eq(restored, missing);
	cr_expect(view_records_unchecked(d.view, &from, &to) && from < CHECKPOINT_POS,
		  "a restart would not try the entry again");
	fake_log_done(&shared);
	real_close(&apart);
}
