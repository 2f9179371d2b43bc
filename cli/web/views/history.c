/* cli/web/views/history.c: see history.h. */
#include "cli/web/views/history.h"

#include <string.h>

#include "cli/client/ask.h"
#include "cli/format/column.h"
#include "cli/history/life.h"
#include "cli/history/rerun.h"
#include "cli/history/runs.h"
#include "cli/web/views/chart.h"
#include "cli/web/views/common.h"
#include "cli/web/views/job_json.h"
#include "cli/web/views/nodes.h"
#include "proto/base/credential.h"
#include "proto/schema/event_type.h"
#include "proto/value/gpu_drain.h"
#include "proto/value/states.h"

enum { CHANGES_MAX = 200, STATE_BYTES = 128 };

struct changes {
	Mu__Moment **item;
	size_t count;
};

static int read_changes(struct web_request *r, Mu__Query *query, struct changes *ret)
{
	query->what = MU__WHAT__WHAT_MOMENTS;
	return cli_query_all(&r->cli, query, &mu__moment__descriptor, (void ***)&ret->item, &ret->count,
			     &r->err);
}

/* The members that the page shows of a change, without its time. */
static void write_description(struct mu_json *j, const Mu__Moment *m)
{
	char state[STATE_BYTES];

	json_text(j, "event", m->event ? mu_event_type(m->event).name : NULL);
	json_text(j, "user",
		  m->verifier && mu_credential_named(m->verifier) != MU_CREDENTIAL_CONTROLLER ? m->user
											      : NULL);
	if (m->node) {
		MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
		Mu__NodeRow node = *m->node;

		mu_gpu_drains_show(&node, &arena);
		life_node_state(m->node, state);
		json_text(j, "state", state);
		json_text(j, "outage", chart_outage_name(m->node));
		json_text(j, "detail", node.reason);
	} else {
		json_text(j, "state", mu_job_state_long(m->job->state));
		json_text(j, "detail",
			  m->job->state == JOB_PENDING ? mu_job_reason_word(m->job->reason)
						       : m->job->node_list);
	}
}

static bool look_alike(const Mu__Moment *a, const Mu__Moment *b)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf first = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf second = {0};

	if (!b->node && !b->job)
		return false;
	write_description(&(struct mu_json){.out = &first, .compact = true}, a);
	write_description(&(struct mu_json){.out = &second, .compact = true}, b);
	return first.len == second.len && memcmp(first.data, second.data, first.len) == 0;
}

/* One row for the COUNT changes from FIRST on. */
static void write_change(struct mu_json *j, Mu__Moment *const *first, size_t count)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf cause = {0};
	const Mu__Moment *m = *first;

	life_cause(m, &cause);
	json_object(j, NULL);
	json_unsigned(j, "pos", m->pos);
	json_number(j, "time_usec", m->time_usec);
	json_text(j, "cause", (const char *)cause.data);
	write_description(j, m);
	json_unsigned(j, "count", count);
	json_number(j, "last_time_usec", first[count - 1]->time_usec);
	json_object_end(j);
}

/* The latest comes first. With FOLD, consecutive changes that look alike are one row. */
static void write_changes(struct mu_json *j, struct changes changes, bool fold)
{
	size_t end = changes.count;

	json_unsigned(j, "change_count", changes.count);
	json_array(j, "changes");
	for (size_t rows = 0; end && rows < CHANGES_MAX; rows++) {
		size_t start = end - 1;
		const Mu__Moment *last = changes.item[start];

		if (last->node || last->job) {
			while (fold && start && look_alike(last, changes.item[start - 1]))
				start--;
			write_change(j, &changes.item[start], end - start);
		}
		end = start;
	}
	json_array_end(j);
}

/* Only the queue knows whether a job borrows, and when it will start. *RET is NULL unless job ID is there in that STATE. */
static int find_queued(struct web_request *r, uint32_t id, uint32_t state, const Mu__JobRow **ret)
{
	Mu__Query query = view_query(MU__WHAT__WHAT_JOBS);
	Mu__JobRow **rows = NULL;
	struct mu_err err = {0};
	size_t count = 0;

	query.job = &id;
	query.n_job = 1;
	query.has_slim = query.slim = query.has_with_quotas = query.with_quotas = true;
	query.has_with_starts = query.with_starts = state == JOB_PENDING;
	int code = cli_query_all(&r->cli, &query, &mu__job_row__descriptor, (void ***)&rows, &count, &err);

	if (code && code != MU_EJOBID)
		return mu_fail(&r->err, code, "%s", err.text);
	*ret = NULL;
	for (size_t i = 0; !code && i < count; i++)
		if (rows[i]->id == id && rows[i]->state == state)
			*ret = rows[i];
	return 0;
}

int view_job(struct web_request *r)
{
	Mu__Query life = view_query(MU__WHAT__WHAT_MOMENTS);
	const Mu__JobRow *job = view_find_job(r, true);
	struct changes changes = {0};
	struct whole_run whole;

	if (!job || run_fetch_whole(&r->cli, job, &whole, &r->err))
		return r->err.code;
	MU_CLEANUP(array_result_done) struct array_result array = {0};

	if (job->array_job && web_query_flag(r, "group") &&
	    array_result_read(&r->cli, job->array_job, &array, &r->err))
		return r->err.code;
	Mu__JobRow present = *job;
	present.start_usec = whole.job.start_usec;
	uint32_t id = job->id;
	life.job = &id;
	life.n_job = 1;
	life.has_slim = life.slim = 1;
	const Mu__JobRow *running = NULL;
	if (read_changes(r, &life, &changes) ||
	    (job->state == JOB_RUNNING && find_queued(r, id, JOB_RUNNING, &running)))
		return r->err.code;
	const Mu__JobRow *pending = NULL;
	if (job->state == JOB_PENDING && find_queued(r, id, JOB_PENDING, &pending))
		return r->err.code;
	present.plan_start_usec = pending ? pending->plan_start_usec : 0;
	present.forecast = pending ? pending->forecast : NULL;
	present.has_borrowing = running && running->has_borrowing;
	present.borrowing = running && running->borrowing;
	struct view_gpu_use use = view_gpu_use_of_jobs(r, &id, running && view_job_gpus(job) ? 1 : 0);
	struct mu_json j = view_reply(r);
	json_object(&j, "job");
	view_job_summary(&j, &present, r->cli.now_usec);
	view_gpu_use_json(&j, &use, id, NULL);
	if (array.id)
		view_job_group(&j, &array.group, 0, job);
	json_object_end(&j);
	if (array.rerun)
		json_number(&j, "rerun_as", array.rerun);
	if (running)
		view_job_deadline(&j, running, r->cli.now_usec);
	json_text(&j, "qos", job->qos);
	json_bool(&j, "imported", job->imported != NULL);
	json_number(&j, "signal", cli_job_exit_signal(job));
	json_number(&j, "exit_code", cli_job_exit_code(job));
	json_unsigned(&j, "memory_mib", cli_job_memory(job, job->state != JOB_PENDING));
	write_changes(&j, changes, web_query_flag(r, "fold"));
	return 0;
}

int view_node(struct web_request *r)
{
	Mu__Query query = view_query(MU__WHAT__WHAT_NODES);
	char *name = mu_arena_strdup(&r->arena, r->path_param);
	Mu__NodeRow **nodes = NULL;
	struct changes changes = {0};
	size_t count = 0;

	query.node = &name;
	query.n_node = 1;
	Mu__Query life = query;
	if (cli_query_all(&r->cli, &query, &mu__node_row__descriptor, (void ***)&nodes, &count, &r->err))
		return r->err.code;
	if (!count)
		return mu_fail(&r->err, MU_ENODENAME, "Node %.64s not found", name);
	if (read_changes(r, &life, &changes))
		return r->err.code;
	MU_CLEANUP(mu_map_clear) struct mu_map reserved = view_reserved_gpus(r);
	struct view_gpu_use use = view_gpu_use_of_nodes(r, nodes, 1);
	struct mu_json j = view_reply(r);
	view_node_json(&j, "node", nodes[0], &use, &reserved);
	write_changes(&j, changes, web_query_flag(r, "fold"));
	return 0;
}
