/* log/ctld/rpc/output.c: see output.h. */
#include "log/ctld/rpc/output.h"

#include <string.h>

#include "log/client/output_ticket.h"
#include "log/ctld/runtime/clock.h"
#include "log/ctld/runtime/nodekeys.h"
#include "log/ctld/view/read.h"
#include "proto/config/keys.h"
#include "proto/schema/pb.h"
#include "proto/value/job_path.h"
#include "proto/value/pattern.h"
#include "proto/value/states.h"
#include "query/read/rows.h"

enum { NODE_PAGE_BYTES = 64 << 10 };

/* What the records of one job ID say. Of several jobs with that ID, only the latest counts. */
struct search {
	const Mu__OutputAsk *ask;
	bool has_job;
	uint32_t id_cycle, uid, restarts;
	struct mu_view run; /* the packed record of the run that is asked for; empty if there is none */
};

static const Mu__JobRow *unpack_job(struct mu_view row, struct mu_arena *arena)
{
	const Mu__HistRow *record =
	    (Mu__HistRow *)mu_pb_unpack(&mu__hist_row__descriptor, row.data, row.len, arena);

	return record ? record->job : NULL;
}

static void consider_record(struct search *s, struct mu_view row, struct mu_arena *scratch,
			    struct mu_arena *kept)
{
	const Mu__JobRow *job = unpack_job(row, scratch);

	if (!job || job->id_cycle < s->id_cycle)
		return;
	if (job->id_cycle > s->id_cycle)
		*s = (struct search){.ask = s->ask, .id_cycle = job->id_cycle};
	s->has_job = true;
	s->uid = job->uid;
	bool is_asked = s->ask->run ? job->restarts + 1 == s->ask->run : job->restarts >= s->restarts;

	if (!is_asked || !job->start_usec || job->state == JOB_PENDING)
		return;
	s->restarts = job->restarts;
	s->run = (struct mu_view){mu_arena_dup(kept, row.data, row.len), row.len};
}

static int search_records(struct ctl *c, struct ctl_req *req, struct search *s, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	struct query_caller caller = query_caller_of(req->author);
	Mu__Query query = MU__QUERY__INIT;
	Mu__Rows rows = MU__ROWS__INIT;
	uint32_t id = s->ask->job;

	query.has_what = query.has_duplicates = query.duplicates = query.has_exact_job = query.exact_job =
	    true;
	query.what = MU__WHAT__WHAT_ACCT;
	query.job = &id;
	query.n_job = 1;
	int code = query_rows(c->view, &query, &caller, &scratch, &rows, err);

	for (size_t i = 0; i < rows.n_row && !code; i++)
		consider_record(s, (struct mu_view){rows.row[i].data, rows.row[i].len}, &scratch,
				&req->arena);
	return code;
}

/* The record of the run that REQ names, if its sender owns the job. */
static int find_run(struct ctl *c, struct ctl_req *req, const Mu__JobRow **ret, struct mu_err *err)
{
	const Mu__OutputAsk *ask = req->request->output;
	struct search found = {.ask = ask};
	uint32_t id = ask->job;
	int code = search_records(c, req, &found, err);

	if (code)
		return code;
	if (!found.has_job)
		return mu_fail(err, MU_EJOBID, "%s", mu_strerror(MU_EJOBID));
	if (found.uid != req->author->uid)
		return mu_fail(err, MU_EPERM, "Only the owner of job %u can read its output here", id);
	const Mu__JobRow *run = found.run.len ? unpack_job(found.run, &req->arena) : NULL;

	if (!run && ask->run)
		return mu_fail(err, MU_ENOENT, "Job %u has no run %u", id, ask->run);
	if (!run)
		return mu_fail(err, MU_ENOENT, "Job %u has not started", id);
	if (!run->spec || !run->spec->batch || !run->spec->work_dir.len || !run->batch_host)
		return mu_fail(err, MU_ENOENT, "Job %u has no batch script or no recorded output file", id);
	*ret = run;
	return 0;
}

static bool is_responding(const Mu__NodeRow *node)
{
	uint32_t away =
	    NODE_FLAG_NO_RESPOND | NODE_FLAG_POWERED_DOWN | NODE_FLAG_POWERING_DOWN | NODE_FLAG_POWERING_UP;

	return node->agent_start_usec && node->addr && node->port && !(node->flags & away) &&
	       node->base_state != NODE_FUTURE;
}

/* The first responding node of QUERY other than EXCEPT, which may be NULL. NULL if there is none. */
static const Mu__NodeRow *first_node(struct ctl *c, Mu__Query query, const char *except,
				     struct mu_arena *arena)
{
	const struct query_caller caller = {.operator= true };

	query.has_what = query.has_page_bytes = true;
	query.what = MU__WHAT__WHAT_NODES;
	query.page_bytes = NODE_PAGE_BYTES;
	do {
		Mu__Rows rows = MU__ROWS__INIT;
		struct mu_err ignored = {0};

		if (query_rows(c->view, &query, &caller, arena, &rows, &ignored))
			return NULL;
		for (size_t i = 0; i < rows.n_row; i++) {
			const Mu__NodeRow *node = (Mu__NodeRow *)mu_pb_unpack(
			    &mu__node_row__descriptor, rows.row[i].data, rows.row[i].len, arena);

			if (node && node->name && is_responding(node) &&
			    (!except || strcmp(node->name, except) != 0))
				return node;
		}
		query.has_after_key = rows.has_next_key;
		query.after_key = rows.next_key;
	} while (query.has_after_key);
	return NULL;
}

/* The node that wrote the file, or else one of the same partition, which is likely to have the same file systems. */
static const Mu__NodeRow *choose_node(struct ctl *c, struct ctl_req *req, const Mu__JobRow *run)
{
	Mu__Query by_name = MU__QUERY__INIT, by_partition = MU__QUERY__INIT;
	char *host = run->batch_host, *partition = run->partition;
	const Mu__NodeRow *node = NULL;

	by_name.node = &host;
	by_name.n_node = 1;
	by_partition.partition = &partition;
	by_partition.n_partition = 1;
	if (!req->request->output->other_node)
		node = first_node(c, by_name, NULL, &req->arena);
	if (!node && partition)
		node = first_node(c, by_partition, host, &req->arena);
	return node;
}

static int make_grant(struct ctl *c, struct ctl_req *req, const Mu__JobRow *run, Mu__OutputGrant *grant,
		      struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf path = {0};
	const Mu__OutputAsk *ask = req->request->output;
	const Mu__JobSpec *spec = run->spec;
	const Mu__NodeRow *node = choose_node(c, req, run);
	Mu__OutputOrder order = MU__OUTPUT_ORDER__INIT;
	uint8_t node_public[32];

	if (!node)
		return mu_fail(err, MU_ENODEUNAVAIL, "Neither %s nor another node of its partition responds",
			       run->batch_host);
	mu_job_path(run, ask->std_err && spec->std_err.len ? spec->std_err : spec->std_out,
		    mu_pattern_default(run->array_job != 0), false, &path);
	order.has_uid = order.has_gid = order.has_offset = order.has_expires_usec = true;
	order.uid = req->author->uid; /* with today's groups, not those of the run */
	order.gid = req->author->gid;
	order.groups = req->author->groups;
	order.n_groups = req->author->n_groups;
	order.has_path = grant->has_path = true;
	order.path = grant->path =
	    (ProtobufCBinaryData){path.len, mu_arena_dup(&req->arena, path.data, path.len)};
	order.offset = ask->offset;
	order.expires_usec = ctl_now_usec(c) + AUTH_WINDOW_SEC * INT64_C(1000000);
	if (ctl_node_key_get(c, node->name, node_public) ||
	    !output_ticket_issue(&c->keys, node_public, order, &req->arena, grant))
		return mu_fail(err, MU_ENODEUNAVAIL, "Node %s is not enrolled", node->name);
	grant->has_port = grant->has_run = true;
	grant->node = node->name;
	grant->addr = node->addr;
	grant->port = node->port;
	grant->run = run->restarts + 1;
	return 0;
}

/* On a reader thread. */
static void answer(struct ctl *c, void *arg)
{
	struct ctl_req *req = arg;
	Mu__OutputGrant grant = MU__OUTPUT_GRANT__INIT;
	Mu__Reply reply = MU__REPLY__INIT;
	const Mu__JobRow *run = NULL;
	struct mu_err err = {0};
	int code = find_run(c, req, &run, &err);

	if (!code && run)
		code = make_grant(c, req, run, &grant, &err);
	if (code) {
		ctl_req_fail(c, req, code, err.text);
		return;
	}
	reply.output = &grant;
	ctl_req_answer(c, req, &reply);
}

void ctl_output_ask(struct ctl *c, struct ctl_req *req)
{
	if (!sch_founded(c->st)) {
		ctl_req_fail(c, req, MU_ENOTREADY, NULL);
	} else if (mu_conf_SlurmctldParameters_disable_web_output(sch_config(c->st))) {
		ctl_req_fail(c, req, MU_EDISABLED,
			     "This site does not show output here (SlurmctldParameters=disable_web_output); "
			     "use muster logs");
	} else {
		req->on_view = answer;
		ctl_read(c, req);
	}
}
