/* cli/web/views/timeline.c: see timeline.h. */
#include "cli/web/views/timeline.h"

#include <string.h>

#include "cli/client/ask.h"
#include "cli/web/views/chart.h"
#include "proto/schema/field_numbers.h"
#include "proto/schema/pb.h"
#include "proto/schema/why.pb-c.h"
#include "proto/value/states.h"

struct reader {
	struct chart *chart;
	struct mu_arena scratch; /* of one row */
};

static void reader_done(struct reader *reader)
{
	mu_arena_free(&reader->scratch);
}

/* The steps of a record are not decoded. */
static void take_record(void *arg, struct mu_view record)
{
	struct reader *reader = arg;
	struct mu_pb_field field;

	mu_arena_reset(&reader->scratch);
	while (mu_pb_next(&record, &field)) {
		if (field.number != PB_HistRow_job)
			continue;
		const Mu__JobRow *job = (const Mu__JobRow *)mu_pb_unpack(
		    &mu__job_row__descriptor, field.bytes.data, field.bytes.len, &reader->scratch);
		if (job)
			chart_add_job(reader->chart, job,
				      job->end_usec >= job->start_usec ? job->end_usec : 0);
		return;
	}
}

static int add_jobs(struct chart *chart, struct web_request *r)
{
	MU_CLEANUP(reader_done) struct reader reader = {.chart = chart};
	Mu__Query query = view_query_period(MU__WHAT__WHAT_ACCT, chart->period);
	uint32_t running = JOB_RUNNING;

	query.state = &running;
	query.n_state = 1;
	query.has_duplicates = query.duplicates = 1;
	query.node = chart->names;
	query.n_node = chart->is_filtered ? chart->name_count : 0;
	return cli_query(&r->cli, &query, take_record, &reader, &r->err);
}

/* The changes arrive node by node, each node's in order of time. */
static int add_outages(struct chart *chart, struct web_request *r)
{
	Mu__Query query = view_query(MU__WHAT__WHAT_MOMENTS);
	Mu__Moment **changes = NULL;
	size_t count = 0;

	if (!chart->name_count)
		return 0;
	query.has_slim = query.slim = 1;
	query.node = chart->names;
	query.n_node = chart->name_count;
	if (cli_query_all(&r->cli, &query, &mu__moment__descriptor, (void ***)&changes, &count, &r->err))
		return r->err.code;
	for (size_t i = 0; i < count; i++) {
		const Mu__NodeRow *node = changes[i]->node;
		const Mu__NodeRow *next = i + 1 < count ? changes[i + 1]->node : NULL;

		if (!node || !node->name)
			continue;
		bool has_end = next && next->name && strcmp(next->name, node->name) == 0;
		chart_add_outage(
		    chart, node->name, node,
		    (struct view_period){changes[i]->time_usec, has_end ? changes[i + 1]->time_usec : 0});
	}
	return 0;
}

static int add_reservations(struct chart *chart, struct web_request *r)
{
	Mu__Query query = view_query_usage_without_jobs(r, chart->period);
	Mu__UsageRow **rows = NULL;
	size_t count = 0;

	if (cli_query_all(&r->cli, &query, &mu__usage_row__descriptor, (void ***)&rows, &count, &r->err))
		return r->err.code;
	for (size_t i = 0; i < count; i++)
		if (rows[i]->kind == VIEW_USAGE_RESERVATION)
			chart_add_to_nodes(chart, rows[i]->nodes,
					   (struct chart_span){CHART_RESERVED, NULL, rows[i]->start_usec,
							       rows[i]->end_usec,
							       .label = rows[i]->reservation});
	return 0;
}

int view_timeline(struct web_request *r)
{
	MU_CLEANUP(chart_done) struct chart chart = {0};

	if (chart_init(&chart, r) || add_outages(&chart, r) || add_reservations(&chart, r) ||
	    add_jobs(&chart, r))
		return r->err.code;
	struct mu_json j = view_reply(r);
	chart_write(&chart, &j);
	return 0;
}
