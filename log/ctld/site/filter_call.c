/* log/ctld/site/filter_call.c: see filter_call.h. */
#include "log/ctld/site/filter_call.h"

#include <string.h>

#include "log/ctld/view/read.h"
#include "log/os/diag.h"
#include "proto/config/conf.h"
#include "proto/schema/pb.h"
#include "sched/filter_context.h"

enum { JOBS_PER_PAGE = 500, PAGE_BYTES = 1 << 20 };

/* Empty if there is no such job. */
static ProtobufCBinaryData job_row(const struct ctl *c, uint32_t id, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf row = {0};
	struct sch_key key = {.kind = SCH_ROW_JOB, .len = sizeof id};

	mu_put_be32(key.bytes, id);
	if (sch_row_pack(c->st, &key, &row))
		return (ProtobufCBinaryData){0};
	return (ProtobufCBinaryData){row.len, mu_arena_dup(arena, row.data, row.len)};
}

static void add_job(const struct ctl *c, uint32_t id, const char *tasks, struct mu_arena *arena,
		    Mu__FilterCall *call)
{
	call->job[call->n_job] = job_row(c, sch_filter_job_record(c->st, id, tasks), arena);
	call->n_job += call->job[call->n_job].len > 0;
}

static void add_change(const struct ctl *c, const Mu__Event *event, struct mu_arena *arena,
		       Mu__FilterCall *call)
{
	const Mu__JobHold *hold = event->kind_case == MU__EVENT__KIND_JOB_HOLD ? event->job_hold : NULL;
	Mu__JobUpdate update = MU__JOB_UPDATE__INIT;
	Mu__JobSpec spec = MU__JOB_SPEC__INIT;

	call->job = mu_arena_alloc(arena, (hold ? hold->n_job + hold->n_some + 1 : 1) * sizeof *call->job);
	if (hold) {
		call->has_hold = call->hold = spec.has_hold = true;
		spec.hold = !hold->release;
		for (size_t i = 0; i < hold->n_job; i++)
			add_job(c, hold->job[i], NULL, arena, call);
		for (size_t i = 0; i < hold->n_some; i++)
			add_job(c, hold->some[i]->job, hold->some[i]->tasks, arena, call);
	} else {
		update = *event->job_update;
		add_job(c, update.job, update.tasks, arena, call);
	}
	if (!update.spec)
		update.spec = mu_arena_dup(arena, &spec, sizeof spec);
	call->update = mu_arena_dup(arena, &update, sizeof update);
}

void ctl_filter_pack_call(struct ctl *c, struct ctl_req *req, struct mu_view last_script, struct mu_buf *out)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__Config *config = sch_config(c->st);
	Mu__FilterCall call = MU__FILTER_CALL__INIT;
	const struct ctl_filter_input *input = req->filter_input;
	struct sch_filter_context context;

	if (input) {
		call.spec = input->spec;
		call.n_spec = input->count;
		call.label = input->label;
		call.n_label = input->label ? input->count : 0;
	} else {
		add_change(c, req->request->event->event, &arena, &call);
	}
	call.author = input ? input->owner : req->author;
	const Mu__JobRow *job = call.n_job ? (Mu__JobRow *)mu_pb_unpack(&mu__job_row__descriptor,
									call.job->data, call.job->len, &arena)
					   : NULL;
	sch_filter_context(c->st, call.author, job ? job->user : call.author->user, &arena, &context);
	call.plugins = (char *)mu_conf_JobSubmitPlugins(config);
	if (input && input->trial_plugins)
		call.plugins = input->trial_plugins;
	call.cluster = config->cluster_name;
	call.has_config_pos = call.has_log_level = call.has_last_script = true;
	call.config_pos = context.config_pos;
	call.log_level = diag_get_level();
	call.last_script = (ProtobufCBinaryData){last_script.len, (uint8_t *)last_script.data};
	call.default_account = (char *)context.default_account;
	call.partition = context.partition;
	call.n_partition = context.partition_count;
	mu_pb_pack(&call.base, out);
}

static void pack_qos(const struct sch_state *st, const Mu__FilterQuestion *question, struct mu_buf *out)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	Mu__FilterAnswer answer = MU__FILTER_ANSWER__INIT;

	if (question->priority_of)
		answer.has_priority = sch_filter_qos_priority(st, question->priority_of, &answer.priority);
	else if (question->default_qos)
		sch_filter_default_qos(st, question->user, question->account, question->partition, &list);
	else
		sch_filter_assoc_qos(st, question->user, question->account, question->partition, &list);
	answer.has_blob = list.len > 0;
	answer.blob = (ProtobufCBinaryData){list.len, list.data};
	mu_pb_pack(&answer.base, out);
}

/* Encoded messages merge when they are joined, so each row is an answer of its own. */
static int pack_row(void *out, const struct sch_key *key, const uint8_t *row, size_t len)
{
	Mu__FilterAnswer answer = MU__FILTER_ANSWER__INIT;

	answer.row = &(ProtobufCBinaryData){len, (uint8_t *)row};
	answer.n_row = 1;
	mu_pb_pack(&answer.base, out);
	return 0;
}

static void pack_jobs(const struct ctl *c, uint32_t from, struct mu_buf *out)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__FilterAnswer end = MU__FILTER_ANSWER__INIT;
	uint32_t id = sch_filter_next_job(c->st, from);

	for (unsigned n = 0; id && n < JOBS_PER_PAGE && out->len < PAGE_BYTES; n++) {
		ProtobufCBinaryData row = job_row(c, id, &arena);

		(void)pack_row(out, NULL, row.data, row.len);
		id = id < UINT32_MAX ? sch_filter_next_job(c->st, id + 1) : 0;
	}
	end.has_next_job = id != 0;
	end.next_job = id;
	mu_pb_pack(&end.base, out);
}

static void pack_nodes(const struct ctl *c, const char *partition, struct mu_buf *out)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	Mu__FilterAnswer answer = MU__FILTER_ANSWER__INIT;

	sch_filter_partition_nodes(c->st, partition, &list);
	answer.has_blob = true;
	answer.blob = (ProtobufCBinaryData){list.len, list.data};
	mu_pb_pack(&answer.base, out);
}

bool ctl_filter_pack_answer(struct ctl *c, const struct ctl_req *req, const Mu__FilterQuestion *question,
			    struct mu_buf *out)
{
	const struct ctl_filter_input *input = req->filter_input;
	Mu__FilterAnswer answer = MU__FILTER_ANSWER__INIT;

	if (question->reservations)
		(void)sch_rows(c->st, SCH_ROW_RESERVATION, pack_row, out);
	else if (question->nodes_of)
		pack_nodes(c, question->nodes_of, out);
	else if (question->priority_of || question->user)
		pack_qos(c->st, question, out);
	else if (question->has_jobs_from)
		pack_jobs(c, question->jobs_from, out);
	if (question->blob.len != MU_HASH_BYTES)
		return true;
	/* The first with that hash, which is the one that goes into the log if its bytes match. */
	for (size_t i = 0; input && i < input->blob_count && !answer.has_blob; i++) {
		const Mu__Blob *blob = input->blob[i];

		answer.has_blob = blob->hash.len == MU_HASH_BYTES &&
				  memcmp(blob->hash.data, question->blob.data, MU_HASH_BYTES) == 0;
		answer.blob = blob->data;
	}
	mu_pb_pack(&answer.base, out);
	return answer.has_blob || (input && input->no_stored_blobs);
}

void ctl_filter_pack_stored_blob(struct ctl *c, const struct mu_hash *hash, struct mu_buf *out)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf blob = {0};
	Mu__FilterAnswer answer = MU__FILTER_ANSWER__INIT;
	struct mu_err err = {0};

	answer.has_blob = ctl_read_blob(c, hash->b, &blob, &err) == 0;
	answer.blob = (ProtobufCBinaryData){blob.len, blob.data};
	mu_pb_pack(&answer.base, out);
}
