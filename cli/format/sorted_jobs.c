/* cli/format/sorted_jobs.c: see sorted_jobs.h. */
#include "cli/format/sorted_jobs.h"

#include <stdlib.h>

#include "cli/client/ask.h"
#include "cli/format/array.h"
#include "proto/schema/pb.h"

struct loader {
	struct cli *cli;
	bool has_records;
	struct mu_arena scratch; /* of one row */
	struct mu_buf jobs;	 /* of struct cli_sorted_job */
	bool is_broken;
};

static void loader_done(struct loader *l)
{
	mu_arena_free(&l->scratch);
	mu_buf_free(&l->jobs);
}

static void add_row(void *arg, struct mu_view row)
{
	struct loader *l = arg;

	mu_arena_reset(&l->scratch);
	const void *decoded =
	    mu_pb_unpack(l->has_records ? &mu__hist_row__descriptor : &mu__job_row__descriptor, row.data,
			 row.len, &l->scratch);

	if (!decoded) {
		l->is_broken = true;
		return;
	}
	const Mu__JobRow *job = l->has_records ? ((const Mu__HistRow *)decoded)->job : decoded;

	if (!job)
		return;
	struct cli_sorted_job kept = {.row = {mu_arena_dup(&l->cli->arena, row.data, row.len), row.len},
				      .id = job->id,
				      .array_job = job->array_job,
				      .first_task = cli_job_first_task(job)};

	if (l->has_records) {
		kept.id_cycle = job->id_cycle;
		kept.run_base = job->run_base;
		kept.attempt = job->attempt;
		kept.resizes = job->resizes;
	}
	mu_buf_add(&l->jobs, &kept, sizeof kept);
}

static const Mu__JobRow *as_row(const struct cli_sorted_job *job, Mu__JobRow *row)
{
	row->id = job->id;
	row->array_job = job->array_job;
	row->array_task = job->first_task;
	return row;
}

/* ROWS is room for two, because initializing them costs more than the comparison. */
static int compare_jobs(const void *first, const void *second, void *rows)
{
	const struct cli_sorted_job *a = first, *b = second;
	Mu__JobRow *row = rows;

	if (a->id_cycle != b->id_cycle)
		return a->id_cycle < b->id_cycle ? -1 : 1;
	int order = cli_job_order(as_row(a, &row[0]), as_row(b, &row[1]));

	if (order)
		return order;
	if (a->attempt != b->attempt)
		return a->attempt < b->attempt ? -1 : 1;
	return (a->resizes > b->resizes) - (a->resizes < b->resizes);
}

int cli_sorted_jobs_load(struct cli *c, Mu__Query *query, struct cli_sorted_jobs *ret, struct mu_err *err)
{
	MU_CLEANUP(loader_done)
	struct loader l = {.cli = c, .has_records = query->what == MU__WHAT__WHAT_ACCT};
	Mu__JobRow rows[2] = {MU__JOB_ROW__INIT, MU__JOB_ROW__INIT};
	int code = cli_query(c, query, add_row, &l, err);

	if (code)
		return code;
	if (l.is_broken)
		return mu_fail(err, MU_EPROTO, "Malformed row in the controller's reply");
	*ret = (struct cli_sorted_jobs){(struct cli_sorted_job *)l.jobs.data, l.jobs.len / sizeof *ret->job};
	l.jobs = (struct mu_buf){0};
	if (ret->count)
		qsort_r(ret->job, ret->count, sizeof *ret->job, compare_jobs, rows);
	return 0;
}

void cli_sorted_jobs_done(struct cli_sorted_jobs *jobs)
{
	free(jobs->job);
	*jobs = (struct cli_sorted_jobs){0};
}
