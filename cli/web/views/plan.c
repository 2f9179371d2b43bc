/* cli/web/views/plan.c: see plan.h. */
#include "cli/web/views/plan.h"

#include <string.h>

#include "cli/client/ask.h"
#include "cli/client/query_fields.h"
#include "cli/format/column.h"
#include "cli/web/views/chart.h"
#include "cli/web/views/job_json.h"
#include "proto/schema/pb.h"
#include "proto/schema/reservation.pb-c.h"
#include "proto/value/hostlist.h"
#include "proto/value/states.h"

enum { HOSTS_MAX = 1 << 20, USEC_PER_SEC = 1000000 };

static const char plan_fields[] = "alloc start_usec suspend_usec suspended_usec time_limit_sec cpus_per_task "
				  "plan_start_usec plan_nodes plan_tasks plan_gpus service";

struct plan {
	struct web_request *request;
	struct chart chart;
	struct mu_arena scratch; /* of one row */
	uint64_t running, pending;
	uint64_t nodes, nodes_out, cpus, cpus_allocated, gpus, gpus_allocated, gpus_drained;
};

static void plan_done(struct plan *p)
{
	chart_done(&p->chart);
	mu_arena_free(&p->scratch);
}

/* A list with one element holds for every node. */
static uint64_t count_on_node(const uint32_t *counts, size_t count, size_t node, uint64_t otherwise)
{
	return count ? counts[node < count ? node : 0] : otherwise;
}

static void add_planned(struct plan *p, const Mu__JobRow *job)
{
	struct chart_span span = {CHART_PLANNED, NULL, job->plan_start_usec, .job = job};
	char **names = NULL;
	size_t count = 0;

	if (mu_hostlist_expand(job->plan_nodes, HOSTS_MAX, &p->scratch, &names, &count, NULL) || !count)
		return;
	uint64_t gpus_per_node = (view_job_gpus(job) + count - 1) / count;
	span.to_usec = job->time_limit_sec > 0 ? span.from_usec + job->time_limit_sec * USEC_PER_SEC : 0;
	for (size_t i = 0; i < count; i++) {
		span.node = names[i];
		span.cpus = count_on_node(job->plan_tasks, job->n_plan_tasks, i, 1) *
			    (job->cpus_per_task ? job->cpus_per_task : 1);
		span.gpus = count_on_node(job->plan_gpus, job->n_plan_gpus, i, gpus_per_node);
		chart_add(&p->chart, &span);
	}
}

static void take_job(void *arg, struct mu_view row)
{
	struct plan *p = arg;

	mu_arena_reset(&p->scratch);
	const Mu__JobRow *job =
	    (const Mu__JobRow *)mu_pb_unpack(&mu__job_row__descriptor, row.data, row.len, &p->scratch);
	if (!job)
		return;
	if (job->state == JOB_PENDING && !job->service)
		p->pending += view_job_tasks(job);
	p->running += job->state == JOB_RUNNING;
	if (job->state == JOB_PENDING && job->plan_start_usec && job->plan_nodes)
		add_planned(p, job);
	else if (job->state == JOB_RUNNING || job->state == JOB_SUSPENDED)
		chart_add_job(&p->chart, job,
			      job->time_limit_sec > 0 ? cli_job_end_planned(job, p->request->cli.now_usec)
						      : 0);
}

static void take_node(void *arg, struct mu_view row)
{
	struct plan *p = arg;

	mu_arena_reset(&p->scratch);
	const Mu__NodeRow *node =
	    (const Mu__NodeRow *)mu_pb_unpack(&mu__node_row__descriptor, row.data, row.len, &p->scratch);
	if (!node || node->base_state == NODE_FUTURE)
		return;
	p->nodes++;
	p->nodes_out += chart_outage_kind(node) != CHART_KINDS;
	p->gpus_drained += node->n_gpu_drain;
	p->cpus += cli_node_cpus(node);
	p->cpus_allocated += node->alloc_cpus;
	p->gpus += chart_node_gpus(node);
	for (size_t i = 0; i < node->n_gres; i++)
		if (node->gres[i]->name && strcmp(node->gres[i]->name, "gpu") == 0)
			p->gpus_allocated += node->gres[i]->used;
	chart_add_outage(&p->chart, node->name, node, (struct view_period){p->request->cli.now_usec, 0});
}

static void take_reservation(void *arg, struct mu_view row)
{
	struct plan *p = arg;

	mu_arena_reset(&p->scratch);
	const Mu__ReservationRow *reservation = (const Mu__ReservationRow *)mu_pb_unpack(
	    &mu__reservation_row__descriptor, row.data, row.len, &p->scratch);
	if (reservation)
		chart_add_to_nodes(&p->chart, reservation->nodes,
				   (struct chart_span){CHART_RESERVED, NULL, reservation->start_usec,
						       reservation->end_usec, .label = reservation->name});
}

/* What PrivateData withholds is left out. */
static int read_visible(struct plan *p, Mu__Query query, cli_row_fn take)
{
	struct mu_err err = {0};
	int code = cli_query(&p->request->cli, &query, take, p, &err);

	return code && code != MU_EPERM ? mu_fail(&p->request->err, code, "%s", err.text) : 0;
}

static void write_totals(const struct plan *p, struct mu_json *j)
{
	json_object(j, "totals");
	json_unsigned(j, "running", p->running);
	json_unsigned(j, "pending", p->pending);
	json_unsigned(j, "nodes", p->nodes);
	json_unsigned(j, "nodes_out", p->nodes_out);
	json_unsigned(j, "cpus", p->cpus);
	json_unsigned(j, "cpus_allocated", p->cpus_allocated);
	json_unsigned(j, "gpus", p->gpus);
	json_unsigned(j, "gpus_allocated", p->gpus_allocated);
	json_unsigned(j, "gpus_drained", p->gpus_drained);
	json_object_end(j);
}

int view_plan(struct web_request *r)
{
	MU_CLEANUP(plan_done) struct plan p = {.request = r};
	Mu__Query jobs = view_query(MU__WHAT__WHAT_JOBS);

	jobs.has_slim = jobs.slim = jobs.has_with_starts = jobs.with_starts = true;
	view_query_active_jobs(r, &jobs);
	cli_job_fields_add(&jobs, view_job_label_fields, &r->arena);
	cli_job_fields_add(&jobs, plan_fields, &r->arena);
	if (chart_init(&p.chart, r) || read_visible(&p, view_query(MU__WHAT__WHAT_NODES), take_node) ||
	    read_visible(&p, view_query(MU__WHAT__WHAT_RESERVATIONS), take_reservation) ||
	    read_visible(&p, jobs, take_job))
		return r->err.code;
	struct mu_json j = view_reply(r);
	write_totals(&p, &j);
	chart_write(&p.chart, &j);
	return 0;
}
