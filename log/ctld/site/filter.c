/* log/ctld/site/filter.c: see filter.h. */
#include "log/ctld/site/filter.h"

#include <string.h>

#include "log/ctld/runtime/req_blobs.h"
#include "log/ctld/site/filter_call.h"
#include "log/ctld/site/filter_pool.h"
#include "proto/config/conf.h"
#include "proto/config/sandbox.h"
#include "proto/config/submit_plugins.h"
#include "proto/schema/pb.h"
#include "sched/bounds.h"
#include "sched/filter_context.h"

/* A job that moves from Slurm has passed the filter there. */
static Mu__SubmitAsk *submission_of(const struct ctl_req *req)
{
	const Mu__Request *r = req->request;

	return r->ask_case == MU__REQUEST__ASK_SUBMIT && r->submit->spec && !r->submit->moved ? r->submit
											      : NULL;
}

static Mu__Event *change_of(const struct ctl_req *req)
{
	Mu__Event *e = req->request->ask_case == MU__REQUEST__ASK_EVENT ? req->request->event->event : NULL;

	return e && (e->kind_case == MU__EVENT__KIND_JOB_UPDATE || e->kind_case == MU__EVENT__KIND_JOB_HOLD)
		   ? e
		   : NULL;
}

static enum ctl_filter_outcome refuse(struct ctl *c, struct ctl_req *req, const struct mu_err *err)
{
	atomic_fetch_add(&c->n.refused_admit, 1);
	ctl_req_fail(c, req, err->code, err->text);
	return CTL_FILTER_TAKEN;
}

/* ---- the result ---- */

static void replace_blob(struct ctl_req *req, ProtobufCBinaryData data, ProtobufCBinaryData *ret_hash)
{
	Mu__Blob *blob = ctl_blob_make(data, &req->arena);

	*ret_hash = blob->hash;
	ctl_blobs_add(req, blob);
}

/* The hash under which the submitted script would be in the log. A retry with the same token is compared with it. */
static ProtobufCBinaryData logged_script_hash(struct ctl_req *req)
{
	const Mu__SubmitAsk *ask = req->request->submit;
	ProtobufCBinaryData named = ask->spec->script_hash;

	for (size_t i = 0; named.len == MU_HASH_BYTES && i < ask->n_blob; i++)
		if (req->hashed[i].piece && memcmp(req->hashed[i].whole.b, named.data, MU_HASH_BYTES) == 0)
			return (ProtobufCBinaryData){MU_HASH_BYTES, req->hashed[i].list_hash.b};
	return named;
}

static enum ctl_filter_outcome apply_to_submission(struct ctl_req *req, const Mu__FilterResult *result)
{
	const Mu__FilterBlobs *blobs = result->n_blobs ? result->blobs[0] : NULL;
	Mu__SubmitAsk *ask = req->request->submit;

	ask->spec = result->spec[0];
	ask->component = result->spec + 1;
	if (!blobs)
		return CTL_FILTER_PASSED;
	result->filtered->has_script_hash = blobs->has_script && ask->token;
	result->filtered->script_hash = req->script_hash;
	if (blobs->has_script)
		replace_blob(req, blobs->script, &ask->spec->script_hash);
	if (blobs->has_environment)
		replace_blob(req, blobs->environment, &ask->spec->env_hash);
	return CTL_FILTER_NEW_BLOBS;
}

/* Takes the messages. Returns 0 with the result, or NULL if nothing is to be changed; else the refusal. */
static int open_result(struct ctl *c, struct ctl_req *req, const Mu__FilterResult **ret, struct mu_err *err)
{
	const Mu__FilterOutput *output = (Mu__FilterOutput *)mu_pb_unpack(
	    &mu__filter_output__descriptor, req->filter_result.data, req->filter_result.len, &req->arena);
	const Mu__FilterResult *result = output->result;
	const struct ctl_filter_input *input = req->filter_input;

	*ret = NULL;
	req->user_message = result->message;
	req->user_message_count = result->n_message;
	/* Another try at this request may have got through meanwhile, and then its answer counts. */
	if (sch_filter_is_repeat(c->st, req->request->id))
		return 0;
	if (result->refusal)
		return mu_fail(err, MU_EFILTER, "%s", result->refusal);
	if (!result->filtered)
		return 0;
	if (input ? result->n_spec != input->count
		  : !result->update || change_of(req)->kind_case != MU__EVENT__KIND_JOB_UPDATE)
		return mu_fail(err, MU_EFILTER, "The job submit filter sent a malformed result");
	*ret = result;
	return 0;
}

static enum ctl_filter_outcome apply_result(struct ctl *c, struct ctl_req *req)
{
	const Mu__FilterResult *result;
	struct mu_err err = {0};

	req->filter_applied = req->request;
	if (open_result(c, req, &result, &err))
		return refuse(c, req, &err);
	if (!result)
		return CTL_FILTER_PASSED;
	req->filtered = result->filtered;
	if (req->filter_input)
		return apply_to_submission(req, result);
	result->update->filtered = req->filtered;
	change_of(req)->job_update = result->update;
	return CTL_FILTER_PASSED;
}

/* ---- which requests are filtered ---- */

/* A change that names no job of the caller's gets admission's own refusal, which is audited. */
static bool change_is_admissible(struct ctl *c, struct ctl_req *req, const Mu__Event *change)
{
	Mu__Author author = *req->author;
	Mu__Event event = *change;
	struct mu_err err = {0};

	if (author.n_group_name) /* Admission drops names from the list. */
		author.group_name =
		    mu_arena_dup(&req->arena, author.group_name, author.n_group_name * sizeof(char *));
	event.author = &author;
	event.request = req->request->id;
	return sch_admit(c->st, &event, &err) == 0;
}

/* Admission trusts restricted fields that the filter has changed, so the owner must not have supplied them. */
static int check_rights(const struct ctl *c, const struct ctl_filter_input *input, struct mu_err *err)
{
	for (size_t i = 0; i < input->count; i++)
		if (sch_filter_check_rights(c->st, input->owner, input->spec[i]))
			return mu_fail(err, MU_EPERM, "%s", mu_strerror(MU_EPERM));
	return 0;
}

static bool is_needed(const struct ctl *c, const struct ctl_req *req)
{
	return mu_submit_plugins_active(mu_conf_JobSubmitPlugins(sch_config(c->st))) &&
	       !sch_filter_is_repeat(c->st, req->request->id);
}

static int take_submission(const struct ctl *c, struct ctl_req *req, const Mu__SubmitAsk *ask,
			   struct mu_err *err)
{
	struct ctl_filter_input input = {.owner = req->author,
					 .count = ask->n_component + 1,
					 .blob = ask->blob,
					 .blob_count = ask->n_blob,
					 .no_stored_blobs = ask->test_only};

	if (input.count > SCH_HET_MAX)
		return mu_fail(err, MU_ELIMIT, "A heterogeneous job has at most %u components", SCH_HET_MAX);
	input.spec = mu_arena_alloc(&req->arena, input.count * sizeof(void *));
	for (size_t i = 0; i < input.count; i++)
		input.spec[i] = i ? ask->component[i - 1] : ask->spec;
	req->filter_input = mu_arena_dup(&req->arena, &input, sizeof input);
	req->script_hash = logged_script_hash(req);
	return check_rights(c, &input, err);
}

/* ---- a trial, which runs the filter and submits nothing ---- */

static enum ctl_filter_outcome finish_trial(struct ctl *c, struct ctl_req *req)
{
	const Mu__FilterOutput *output = (Mu__FilterOutput *)mu_pb_unpack(
	    &mu__filter_output__descriptor, req->filter_result.data, req->filter_result.len, &req->arena);
	Mu__Reply reply = MU__REPLY__INIT;

	if (output->result->failed)
		ctl_req_fail(c, req, MU_EFILTER, output->result->refusal);
	else
		ctl_req_answer(c, req, &reply);
	return CTL_FILTER_TAKEN;
}

static enum ctl_filter_outcome start_trial(struct ctl *c, struct ctl_req *req, Mu__SubmitAsk *ask,
					   void (*resume)(struct ctl *c, struct ctl_req *req))
{
	const Mu__Config *config = sch_config(c->st);
	bool is_sandbox = mu_conf_is_sandbox(config);
	struct ctl_filter_input input = {.owner = ask->filter_trial->owner,
					 .trial_plugins = ask->filter_trial->plugins,
					 .spec = &ask->spec,
					 .count = 1,
					 .blob = ask->blob,
					 .blob_count = ask->n_blob,
					 .no_stored_blobs = true};

	if (!is_sandbox || req->author->uid != c->slurm_uid) {
		ctl_req_fail(c, req, MU_EPERM, "Only the owner of a trial cluster can try its submit filter");
	} else if (!input.trial_plugins || !input.owner || !input.owner->user) {
		ctl_req_fail(c, req, MU_EINVAL, "A trial of the submit filter needs the plugins and a user");
	} else {
		req->filter_input = mu_arena_dup(&req->arena, &input, sizeof input);
		ctl_filter_pool_add(c, req, resume);
	}
	return CTL_FILTER_TAKEN;
}

/* ---- submissions and changes ---- */

enum ctl_filter_outcome ctl_filter(struct ctl *c, struct ctl_req *req,
				   void (*resume)(struct ctl *c, struct ctl_req *req))
{
	Mu__SubmitAsk *ask = submission_of(req);
	Mu__Event *change = change_of(req);
	struct mu_err err = {0};

	if ((!ask && !change) || req->filter_applied == req->request)
		return CTL_FILTER_PASSED;
	if (ask && ask->filter_trial)
		return req->filter_result.len ? finish_trial(c, req) : start_trial(c, req, ask, resume);
	req->filtered = NULL;
	if (change && change->kind_case == MU__EVENT__KIND_JOB_UPDATE)
		change->job_update->filtered = NULL;
	if (req->filter_result.len)
		return apply_result(c, req);
	if (!is_needed(c, req) || (change && !change_is_admissible(c, req, change)))
		return CTL_FILTER_PASSED;
	if (ask && sch_filter_has_token(c->st, req->author, ask)) {
		req->filtered = mu_arena_alloc(&req->arena, sizeof *req->filtered);
		mu__filtered__init(req->filtered);
		req->filtered->has_skipped = req->filtered->skipped = true;
		return CTL_FILTER_PASSED;
	}
	if (ask && take_submission(c, req, ask, &err))
		return refuse(c, req, &err);
	ctl_filter_pool_add(c, req, resume);
	return CTL_FILTER_TAKEN;
}

/* ---- the jobs of a scrontab table ---- */

static const struct ctl_filter_input *describe_jobs(struct ctl_req *req, const Mu__Author *owner,
						    const struct ctl_filter_job *jobs, size_t count,
						    ctl_fn again)
{
	struct ctl_filter_input input = {.owner = mu_arena_dup(&req->arena, owner, sizeof *owner),
					 .spec = mu_arena_alloc(&req->arena, count * sizeof(void *)),
					 .label = mu_arena_alloc(&req->arena, count * sizeof(char *)),
					 .count = count,
					 .blob = mu_arena_alloc(&req->arena, 2 * count * sizeof(void *)),
					 .blob_count = 2 * count,
					 .no_stored_blobs = true,
					 .again = again};

	for (size_t i = 0; i < count; i++) {
		Mu__JobSpec *spec = input.spec[i] = mu_arena_dup(&req->arena, jobs[i].spec, sizeof *spec);

		input.label[i] = (char *)jobs[i].label;
		input.blob[2 * i] = ctl_blob_make(jobs[i].script, &req->arena);
		input.blob[2 * i + 1] = ctl_blob_make(jobs[i].environment, &req->arena);
		spec->has_script_hash = spec->has_env_hash = true;
		spec->script_hash = input.blob[2 * i]->hash;
		spec->env_hash = input.blob[2 * i + 1]->hash;
	}
	return mu_arena_dup(&req->arena, &input, sizeof input);
}

/* The changes to job INDEX, as those of a submission of its own. NULL if there are none. */
static Mu__Filtered *changes_to(const Mu__Filtered *all, size_t index, struct mu_arena *arena)
{
	Mu__Filtered own = MU__FILTERED__INIT;

	own.change = mu_arena_alloc(arena, all->n_change * sizeof(void *));
	for (size_t i = 0; i < all->n_change; i++) {
		Mu__FilterChange change = *all->change[i];

		if (change.component != index)
			continue;
		change.has_component = false;
		change.component = 0;
		own.change[own.n_change++] = mu_arena_dup(arena, &change, sizeof change);
	}
	return own.n_change ? mu_arena_dup(arena, &own, sizeof own) : NULL;
}

static void resume_table(struct ctl *c, struct ctl_req *req)
{
	req->filter_input->again(c, req);
}

bool ctl_filter_jobs(struct ctl *c, struct ctl_req *req, Mu__Author *owner, struct ctl_filter_job *jobs,
		     size_t count, ctl_fn again)
{
	const Mu__FilterResult *result = NULL;
	struct mu_err err = {0};

	if (!req->filter_result.len) {
		if (!count || !is_needed(c, req))
			return true;
		req->filter_input = describe_jobs(req, owner, jobs, count, again);
		if (check_rights(c, req->filter_input, &err))
			(void)refuse(c, req, &err);
		else
			ctl_filter_pool_add(c, req, resume_table);
		return false;
	}
	if (open_result(c, req, &result, &err)) {
		(void)refuse(c, req, &err);
		return false;
	}
	for (size_t i = 0; result && i < count; i++) {
		jobs[i].spec = result->spec[i];
		jobs[i].filtered = changes_to(result->filtered, i, &req->arena);
	}
	for (size_t i = 0; result && i < result->n_blobs && result->blobs[i]->index < count; i++) {
		const Mu__FilterBlobs *blobs = result->blobs[i];
		struct ctl_filter_job *job = &jobs[blobs->index];

		job->script = blobs->has_script ? blobs->script : job->script;
		job->environment = blobs->has_environment ? blobs->environment : job->environment;
	}
	return true;
}
