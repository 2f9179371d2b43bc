/* log/ctld/rpc/restore.c: see restore.h. */
#include "log/ctld/rpc/restore.h"

#include <inttypes.h>
#include <string.h>

#include "log/auth/user_cache.h"
#include "log/ctld/rpc/asked.h"
#include "log/ctld/rpc/request.h"
#include "log/ctld/runtime/groups.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/req.h"
#include "proto/base/compare.h"
#include "proto/base/hash.h"
#include "proto/base/min_max.h"
#include "proto/schema/pb.h"
#include "proto/value/array.h"
#include "log/client/restore.h"
#include "proto/value/states.h"
#include "query/read/admin_level.h"

/* The last record of job ID that the caller may see. */
static int find_job(struct ctl *c, struct ctl_req *req, uint32_t id, const Mu__JobRow **ret,
		    struct mu_err *err)
{
	struct query_caller caller = query_caller_of(req->author);
	Mu__Query query = MU__QUERY__INIT;
	Mu__Rows rows = MU__ROWS__INIT;

	*ret = NULL;
	query.has_what = 1;
	query.what = MU__WHAT__WHAT_ACCT;
	query.job = &id;
	query.n_job = 1;
	do {
		int code = query_rows(c->view, &query, &caller, &req->arena, &rows, err);

		if (code)
			return code;
		for (size_t i = 0; i < rows.n_row && !*ret; i++) {
			const Mu__HistRow *row = (Mu__HistRow *)mu_pb_unpack(
			    &mu__hist_row__descriptor, rows.row[i].data, rows.row[i].len, &req->arena);

			*ret = row && row->job && row->job->id == id && row->job->spec ? row->job : NULL;
		}
		query.has_after_key = 1;
		query.after_key = rows.next_key;
	} while (!*ret && rows.has_next_key);
	return *ret ? 0 : mu_fail(err, MU_EJOBID, "%s", mu_strerror(MU_EJOBID));
}

/* SOME comes from the client and has not passed admission, so it is bounded before it is spelt out. */
static bool is_subset(const char *some, const char *all)
{
	if (!some || !all || mu_array_listed(some) > MU_ARRAY_TASKS_MAX)
		return false;
	struct mu_array a = {0}, b = {0};
	bool parsed =
	    !mu_array_parse(some, MU_ARRAY_TASKS_MAX, &a, NULL) && !mu_array_parse(all, UINT32_MAX, &b, NULL);

	mu_bits_andnot(&a.tasks, &b.tasks);
	bool yes = parsed && !mu_bits_count(&a.tasks);
	mu_array_free(&a);
	mu_array_free(&b);
	return yes;
}

static int check_job(struct ctl *c, struct ctl_req *req, const Mu__JobRow *j, struct mu_err *err)
{
	struct query_caller caller = query_caller_of(req->author);
	const ProtobufCBinaryData *blobs[] = {&j->spec->script_hash, &j->spec->env_hash};
	/* The record of an array's pending tasks goes on when only some of them are cancelled. */
	bool cancelled = j->state == JOB_CANCELLED || j->end_state == JOB_CANCELLED || j->array_job;

	if (j->uid != caller.uid && query_admin_level(c->view, &caller) < QUERY_ADMINISTRATOR)
		return mu_fail(err, MU_EPERM, "%s: only its owner or an administrator can restore job %u",
			       mu_strerror(MU_EPERM), j->id);
	if (!cancelled || !j->spec->batch || j->het_offset)
		return mu_fail(err, MU_EINVAL, "Job %u is not a cancelled batch job", j->id);
	if (j->replica)
		return mu_fail(err, MU_EINVAL,
			       "Job %u was a replica; its service, job %u, adds those that it needs", j->id,
			       j->replica->service);
	if (j->array_job && !is_subset(req->request->restore->tasks, j->spec->array))
		return mu_fail(err, MU_EARRAY, "%s: array %u did not have these tasks",
			       mu_strerror(MU_EARRAY), j->array_job);
	if (j->uid != caller.uid && !caller.operator&&(j->uid == 0 || j->uid == c->slurm_uid))
		return mu_fail(err, MU_EPERM, "%s: only root can restore a job of %s", mu_strerror(MU_EPERM),
			       j->user);
	for (size_t i = 0; i < 2; i++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf stored = {0};

		if (blobs[i]->len == MU_HASH_BYTES && view_blob_get(c->view, blobs[i]->data, &stored, NULL))
			return mu_fail(err, MU_ENOENT, "The %s of job %u is no longer kept",
				       i ? "environment" : "script", j->id);
	}
	return 0;
}

/* The owner with today's groups: a restored job gets no access that its owner has lost. */
static int become_owner(struct ctl *c, struct ctl_req *req, const Mu__JobRow *j, struct mu_err *err)
{
	Mu__Author *a = mu_arena_dup(&req->arena, req->author, sizeof *a);
	struct user_record user;
	int code = user_cache_get(j->uid, &req->arena, &user, err);

	if (code)
		return code;
	a->uid = j->uid;
	code = ctl_groups_set_author(a, &user, j->gid, &req->arena, err);
	if (code)
		return code;
	a->has_operator_ = a->operator_ = j->uid == 0 || j->uid == c->slurm_uid;
	req->author = a;
	return 0;
}

/* The log position of the latest submission that restored tasks of J's array and has been cancelled since; else 0. */
static int find_cancelled_rerun(struct ctl *c, struct ctl_req *req, const Mu__JobRow *j, uint64_t *ret_pos,
				struct mu_err *err)
{
	struct query_caller caller = query_caller_of(req->author);
	const char *origin = mu_arena_printf(&req->arena, "%u", j->array_job);
	Mu__Query query = MU__QUERY__INIT;
	uint32_t uid = j->uid;
	uint64_t pos = 0;

	query.has_what = query.has_from_usec = query.has_slim = query.slim = true;
	query.what = MU__WHAT__WHAT_ACCT;
	query.from_usec = j->end_usec;
	query.uid = &uid;
	query.n_uid = 1;
	do {
		MU_CLEANUP(mu_arena_free) struct mu_arena page = {0};
		Mu__Rows rows = MU__ROWS__INIT;
		int code = query_rows(c->view, &query, &caller, &page, &rows, err);

		if (code)
			return code;
		for (size_t i = 0; i < rows.n_row; i++) {
			const Mu__HistRow *row = (Mu__HistRow *)mu_pb_unpack(
			    &mu__hist_row__descriptor, rows.row[i].data, rows.row[i].len, &page);
			const Mu__JobRow *job = row ? row->job : NULL;

			if (job && job->state == JOB_CANCELLED &&
			    mu_same_text(mu_restored_from(job->spec), origin))
				pos = MU_MAX(pos, job->submit_pos);
		}
		query.has_after_key = rows.has_next_key;
		query.after_key.len = rows.next_key.len;
		if (rows.has_next_key)
			query.after_key.data =
			    mu_arena_dup(&req->arena, rows.next_key.data, rows.next_key.len);
	} while (query.has_after_key);
	*ret_pos = pos;
	return 0;
}

/* Simultaneous reruns of the same tasks get one token, so that only the first submits them. Cancelling a rerun changes
 * the token. */
static int make_rerun_token(struct ctl *c, struct ctl_req *req, const Mu__JobRow *j, char **ret,
			    struct mu_err *err)
{
	const char *tasks = req->request->restore->tasks;
	char hex[2 * MU_HASH_BYTES + 1];
	struct mu_hash hash;
	uint64_t cancelled_pos = 0;
	int code = find_cancelled_rerun(c, req, j, &cancelled_pos, err);

	if (code)
		return code;
	mu_hash_bytes(tasks, strlen(tasks), &hash);
	mu_hash_print(&hash, hex);
	*ret = mu_arena_printf(&req->arena, "rerun %u %" PRId64 " %" PRIu64 " %s", j->id, j->end_usec,
			       cancelled_pos, hex);
	return 0;
}

static int make_submission(struct ctl *c, struct ctl_req *req, const Mu__JobRow *j, Mu__SubmitAsk *ret,
			   struct mu_err *err)
{
	bool privileged = j->uid == 0 || j->uid == c->slurm_uid;
	Mu__RestoreAsk of_component = *req->request->restore;

	of_component.dependency = NULL;
	ret->spec = mu_restored_spec(j, req->request->restore, privileged, &req->arena);
	ret->component = mu_arena_alloc(&req->arena, (j->het_count + 1) * sizeof(void *));
	for (uint32_t k = 1; k < j->het_count; k++) {
		const Mu__JobRow *other;
		int code = find_job(c, req, j->id + k, &other, err);

		if (code)
			return code;
		Mu__JobSpec *spec = ret->component[ret->n_component++] =
		    mu_restored_spec(other, &of_component, privileged, &req->arena);
		spec->has_script_hash = spec->has_env_hash = 0;
	}
	if (j->array_job && mu_job_state_ended(j->state) && j->state != JOB_CANCELLED)
		return make_rerun_token(c, req, j, &ret->token, err);
	return 0;
}

static void dispatch(struct ctl *c, void *arg)
{
	ctl_req_dispatch(c, arg);
}

struct restoration {
	struct ctl *ctl;
	struct ctl_req *req;
	const Mu__JobRow *job;
	Mu__SubmitAsk submit;
};

/* On a reader thread, or on the user cache's if the owner had to be looked up. */
static void submit_as_owner(void *arg)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	struct restoration *r = arg;
	struct ctl_req *req = r->req;
	Mu__Request request = *req->request;
	struct mu_err err = {0};

	if (become_owner(r->ctl, req, r->job, &err)) {
		ctl_req_fail(r->ctl, req, err.code, err.text);
		return;
	}
	request.ask_case = MU__REQUEST__ASK_SUBMIT;
	request.submit = &r->submit;
	mu_pb_pack(&request.base, &bytes);
	req->raw = (struct mu_view){mu_arena_dup(&req->arena, bytes.data, bytes.len), bytes.len};
	Mu__Request *unpacked =
	    (Mu__Request *)mu_pb_unpack(&mu__request__descriptor, req->raw.data, req->raw.len, &req->arena);
	if (!unpacked) {
		ctl_req_fail(r->ctl, req, MU_EPROTO, "The recorded job cannot be submitted again");
		return;
	}
	req->request = unpacked;
	req->deadline_msec = ctl_mono_msec() + CTL_REQUEST_SEC * 1000;
	ctl_post(r->ctl, dispatch, req);
}

void ctl_restore(struct ctl *c, void *arg)
{
	struct ctl_req *req = arg;
	struct restoration *r = mu_arena_alloc(&req->arena, sizeof *r);
	struct mu_err err = {0};

	*r = (struct restoration){.ctl = c, .req = req, .submit = MU__SUBMIT_ASK__INIT};
	int code = find_job(c, req, req->request->restore->job, &r->job, &err);
	if (!code)
		code = check_job(c, req, r->job, &err);
	/* The submission will bear the owner's name, so record who asked for it. */
	if (r->job && r->job->uid != req->author->uid && (!code || code == MU_EPERM))
		ctl_asked(c, req, code != 0);
	if (!code)
		code = make_submission(c, req, r->job, &r->submit, &err);
	if (code)
		ctl_req_fail(c, req, code, err.text);
	else if (!user_cache_wait_groups(r->job->uid, r->job->gid, submit_as_owner, r))
		submit_as_owner(r);
}
