/* The steps of a run whose node is set down get their final states, even if the job has restarted by then. */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "proto/schema/pb.h"
#include "proto/value/states.h"
#include "query/store/hist.h"
#include "tests/query/real.h"

static void apply_as_one_batch(struct view *v, const struct real *r)
{
	size_t first = view_pos(v), count = r->log.count - first;
	struct view_entry *entries = calloc(count, sizeof *entries);

	for (size_t i = 0; i < count; i++)
		entries[i] = r->log.v[first + i].e;
	cr_assert_eq(view_apply(v, entries, count, NULL), 0);
	free(entries);
}

static const Mu__HistRow *first_record(struct view *v, struct mu_arena *arena)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};

	view__scan(v, NULL, VIEW_HIST, (struct mu_view){0}, (struct mu_view){0}, &scan);
	cr_assert(view__scan_valid(&scan));
	struct mu_view value = view__scan_value(&scan);

	return (Mu__HistRow *)mu_pb_unpack(&mu__hist_row__descriptor, value.data + VIEW_HIST_HEAD,
					   value.len - VIEW_HIST_HEAD, arena);
}

Test(late_steps, end_after_the_restart)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	char dir[] = "/tmp/muster-late-steps-XXXXXX";
	struct view *v = NULL;
	struct real r;

	cr_assert(mkdtemp(dir));
	cr_assert_eq(view_open(dir, false, &v, NULL), 0);
	real_open(&r, 2, 8, 0);
	real_script(&r, "#!/bin/sh\n", true);
	real_decide(&r);
	real_steps(&r, r.last_job, 0, JOB_RUNNING);
	real_steps(&r, r.last_job, 1, JOB_RUNNING);
	apply_as_one_batch(v, &r);

	real_node_state(&r, 1, "DOWN");
	real_tick(&r, 200);
	real_decide(&r);
	cr_assert_eq(sch_job(r.log.st, r.last_job)->attempt, 2, "the job has not restarted");
	real_step_of_run(&r, r.last_job, 1, "n1", 1, JOB_COMPLETED);
	apply_as_one_batch(v, &r);

	const Mu__HistRow *record = first_record(v, &arena);

	cr_assert_eq(record->n_step, 2);
	cr_expect_eq(record->step[0]->state, JOB_NODE_FAIL, "the step that was not reported");
	cr_expect_eq(record->step[1]->state, JOB_COMPLETED, "the step that was reported late");
	view_close(v);
	fake_remove_dir(dir);
	real_close(&r);
}
