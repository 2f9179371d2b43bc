/* cli/web/views/history.c: see history.h. */
#include "cli/web/views/history.h"

#include "cli/client/ask.h"
#include "cli/format/column.h"
#include "cli/history/life.h"
#include "cli/web/views/common.h"
#include "cli/web/views/job_json.h"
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

static void write_change(struct mu_json *j, const Mu__Moment *m)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf cause = {0};
	char state[STATE_BYTES];

	life_cause(m, &cause);
	json_object(j, NULL);
	json_unsigned(j, "pos", m->pos);
	json_number(j, "time_usec", m->time_usec);
	json_text(j, "cause", (const char *)cause.data);
	if (m->node) {
		mu_node_state_scontrol(m->node->base_state, m->node->flags, 0, 1, state);
		json_text(j, "state", state);
		json_text(j, "detail", m->node->reason);
	} else {
		json_text(j, "state", mu_job_state_long(m->job->state));
		json_text(j, "detail",
			  m->job->state == JOB_PENDING ? mu_job_reason_word(m->job->reason)
						       : m->job->node_list);
	}
	json_object_end(j);
}

/* The latest comes first. */
static void write_changes(struct mu_json *j, struct changes changes)
{
	json_unsigned(j, "change_count", changes.count);
	json_array(j, "changes");
	for (size_t i = 0; i < changes.count && i < CHANGES_MAX; i++) {
		const Mu__Moment *m = changes.item[changes.count - 1 - i];

		if (m->node || m->job)
			write_change(j, m);
	}
	json_array_end(j);
}

int view_job(struct web_request *r)
{
	Mu__Query query = view_query(MU__WHAT__WHAT_ACCT);
	const Mu__JobRow *job = NULL;
	Mu__HistRow **records = NULL;
	struct changes changes = {0};
	size_t count = 0;
	int64_t number = 0;

	if (mu_number_parse("job ID", r->path_param, 1, UINT32_MAX, &number, &r->err))
		return r->err.code = MU_EINVAL;
	uint32_t id = (uint32_t)number;
	query.job = &id;
	query.n_job = 1;
	query.has_slim = query.slim = 1;
	Mu__Query life = query;
	if (cli_query_all(&r->cli, &query, &mu__hist_row__descriptor, (void ***)&records, &count, &r->err))
		return r->err.code;
	for (size_t i = 0; i < count; i++) /* The ID of an array also selects its other tasks. */
		job = records[i]->job && records[i]->job->id == id ? records[i]->job : job;
	if (!job)
		return mu_fail(&r->err, MU_EJOBID, "%s", mu_strerror(MU_EJOBID));
	if (read_changes(r, &life, &changes))
		return r->err.code;
	struct mu_json j = view_reply(r);
	json_object(&j, "job");
	view_job_summary(&j, job, r->cli.now_usec);
	json_object_end(&j);
	json_text(&j, "qos", job->qos);
	json_bool(&j, "imported", job->imported != NULL);
	json_number(&j, "exit_code", job->exit_code);
	json_unsigned(&j, "memory_mib", cli_job_memory(job, job->state != JOB_PENDING));
	write_changes(&j, changes);
	return 0;
}

static void write_node(struct mu_json *j, const Mu__NodeRow *node)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf gres = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf gres_used = {0};
	char state[STATE_BYTES];

	cli_node_state_flags(node, state);
	cli_node_gres(node, &gres);
	cli_node_gres_used(node, &gres_used);
	json_object(j, "node");
	json_text(j, "name", node->name);
	json_text(j, "state", state);
	json_text(j, "reason", node->reason);
	json_number(j, "cpus", cli_node_cpus(node));
	json_number(j, "cpus_allocated", node->alloc_cpus);
	json_unsigned(j, "memory_mib", cli_node_memory(node));
	json_unsigned(j, "memory_allocated_mib", node->alloc_mem_mib);
	json_text(j, "gres", (const char *)gres.data);
	json_text(j, "gres_used", (const char *)gres_used.data);
	json_object_end(j);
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
	struct mu_json j = view_reply(r);
	write_node(&j, nodes[0]);
	write_changes(&j, changes);
	return 0;
}
