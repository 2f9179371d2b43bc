/* A preview answers as the database will once it has the same entries, and does not change the database's answers. */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "proto/value/states.h"
#include "query/read/rows.h"
#include "query/store/live_view.h"
#include "tests/query/real.h"

static char dir[] = "/tmp/muster-preview-XXXXXX";
static struct view *view;
static struct real cluster;

static void set_up(void)
{
	cr_assert(mkdtemp(dir));
	cr_assert_eq(view_open(dir, false, &view, NULL), 0);
	real_open(&cluster, 2, 8, 300);
}

static void tear_down(void)
{
	real_close(&cluster);
	view_close(view);
	fake_remove_dir(dir);
}

TestSuite(preview, .init = set_up, .fini = tear_down);

static void write_all(void)
{
	for (size_t i = view_pos(view); i < cluster.log.count; i++)
		cr_assert_eq(view_apply(view, &cluster.log.v[i].e, 1, NULL), 0);
}

static void preview_from(struct live *preview, size_t first)
{
	view_preview_refresh(view, preview);
	for (size_t i = first; i < cluster.log.count; i++)
		view_preview_add(preview, &cluster.log.v[i].e);
}

/* Appends the rows of the jobs in STATE to OUT, and returns their number. */
static size_t list_jobs(const struct live *preview, uint32_t state, struct mu_buf *out)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__Query query = MU__QUERY__INIT;
	Mu__Rows rows;

	query.what = MU__WHAT__WHAT_JOBS;
	query.state = &state;
	query.n_state = 1;
	cr_assert_eq(query_preview_rows(view, preview, &query, &(struct query_caller){.user = "root"}, &arena,
					&rows, NULL),
		     0);
	for (size_t i = 0; i < rows.n_row; i++)
		mu_buf_add(out, rows.row[i].data, rows.row[i].len);
	return rows.n_row;
}

Test(preview, answers_as_the_database_will)
{
	MU_CLEANUP(live_done) struct live preview = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf early = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf late = {0};

	real_submit(&cluster, 20, 1, 0, false);
	write_all();
	real_decide(&cluster);
	preview_from(&preview, 0);
	cr_expect_eq(list_jobs(&preview, JOB_RUNNING, &early), 16);
	cr_expect_eq(list_jobs(NULL, JOB_PENDING, &early), 20);

	write_all();
	real_end(&cluster, 1, 0);
	real_kill(&cluster, 20);
	preview_from(&preview, 0);
	mu_buf_reset(&early);
	cr_expect_eq(list_jobs(&preview, JOB_RUNNING, &early), 15);
	cr_expect_eq(list_jobs(&preview, JOB_PENDING, &early), 3);

	write_all();
	(void)list_jobs(NULL, JOB_RUNNING, &late);
	(void)list_jobs(NULL, JOB_PENDING, &late);
	cr_assert(early.data && late.data && early.len == late.len);
	cr_expect_arr_eq(early.data, late.data, late.len);
}

Test(preview, stops_at_a_configuration)
{
	MU_CLEANUP(live_done) struct live preview = {0};

	preview_from(&preview, 0);
	cr_expect_eq(preview.pos, 0);
}

Test(preview, stops_at_a_gap)
{
	MU_CLEANUP(live_done) struct live preview = {0};

	write_all();
	real_submit(&cluster, 1, 1, 0, true);
	real_submit(&cluster, 1, 1, 0, true);
	preview_from(&preview, cluster.log.count - 1);
	cr_expect_eq(preview.pos, view_pos(view));
}
