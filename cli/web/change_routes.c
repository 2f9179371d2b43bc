/* cli/web/change_routes.c: see change_routes.h. Each runs scontrol or scancel; submit.c submits. */
#include "cli/web/change_routes.h"

#include <string.h>
#include <strings.h>

#include "cli/client/ask.h"
#include "cli/client/people.h"
#include "cli/format/array.h"
#include "cli/format/sluid.h"
#include "cli/web/job_description.h"
#include "cli/web/submit.h"
#include "proto/base/map.h"

int web_parse_job_id(struct web_request *r, const char *text, struct cli_job_id *ret)
{
	if (cli_job_id_or_sluid(&r->arena, text, ret, NULL))
		return mu_fail(&r->err, MU_EINVAL,
			       "Invalid job ID \"%.64s\"; expected a form such as 42, 42_3 or 42+1", text);
	return cli_sluid_resolve(&r->cli, ret, &r->err);
}

/* ---- updates ---- */

static int hold_or_release(struct web_request *r, bool hold)
{
	struct web_words words = {0};

	web_words_add(r, &words, "scontrol");
	web_words_add(r, &words, hold ? "hold" : "release");
	web_words_add(r, &words, "%s", r->path_param);
	return web_command_run(r, &words, MU_EINVAL);
}

static int update_job(struct web_request *r)
{
	MU_CLEANUP(web_json_release) json_t *job = NULL;
	struct web_words words = {0};
	struct cli_job_id id;

	web_words_add(r, &words, "scontrol");
	web_words_add(r, &words, "update");
	web_words_add(r, &words, "JobId=%s", r->path_param);
	size_t fixed = words.count;
	if (web_parse_job_id(r, r->path_param, &id) || web_body_parse(r, &job) ||
	    web_job_update_keys(r, job, &words))
		return r->err.code;
	const json_t *hold = json_object_get(job, "hold");
	if (words.count == fixed && !json_is_boolean(hold))
		return mu_fail(&r->err, MU_EINVAL, "The body has no field that changes the job%s%s",
			       r->warning_count ? ". " : "", r->warning_count ? r->warning[0] : "");
	if (words.count > fixed && web_command_run(r, &words, MU_EINVAL))
		return r->err.code;
	if (json_is_boolean(hold) && hold_or_release(r, json_is_true(hold)))
		return words.count > fixed ? mu_wrap(&r->err, "The other fields were changed, but not hold")
					   : r->err.code;
	web_reply_members(r, json_pack("{s[{sI ss ss si ss}] ss ss ss}", "results", "job_id",
				       (json_int_t)id.job, "step_id", "", "error", mu_strerror(0),
				       "error_code", 0, "why", "", "job_id", r->path_param, "step_id", "",
				       "job_submit_user_msg", r->filter_messages ? r->filter_messages : ""));
	return 0;
}

const struct web_member web_node_members[] = {
    {"address", WEB_LIST, "NodeAddr=", NULL},
    {"comment", WEB_STRING, "Comment=", NULL},
    {"cpu_bind", WEB_INTEGER, NULL, NULL},
    {"extra", WEB_STRING, "Extra=", NULL},
    {"features", WEB_LIST, "AvailableFeatures=", NULL},
    {"features_act", WEB_LIST, "ActiveFeatures=", NULL},
    {"gpus", WEB_STRING, "GPUs=", NULL},
    {"gres", WEB_STRING, "Gres=", NULL},
    {"hostname", WEB_LIST, "NodeHostname=", NULL},
    {"name", WEB_LIST, "", NULL},
    {"reason", WEB_STRING, "Reason=", NULL},
    {"reason_uid", WEB_STRING, "ReasonUid=", NULL},
    {"resume_after", WEB_NUMBER, "ResumeAfter=", NULL},
    {"state", WEB_LIST, "State=", NULL},
    {"topology_str", WEB_STRING, "Topology=", NULL},
    {"weight", WEB_NUMBER, "Weight=", NULL},
    {0},
};

static int update_node(struct web_request *r)
{
	MU_CLEANUP(web_json_release) json_t *node = NULL;
	struct web_words words = {0};
	const char *name = NULL;

	if (web_body_parse(r, &node) || web_body_text(r, node, "name", WEB_LIST, &name))
		return r->err.code;
	if (name && r->path_param && strcmp(name, r->path_param) != 0)
		return mu_fail(&r->err, MU_EINVAL, "name is %.64s, but the path names node %s", name,
			       r->path_param);
	if (!name && !r->path_param)
		return mu_fail(&r->err, MU_EINVAL, "name is required: the nodes to change");
	web_words_add(r, &words, "scontrol");
	web_words_add(r, &words, "update");
	web_words_add(r, &words, "NodeName=%s", name ? name : r->path_param);
	/* Typed clients send an empty text for a member that they do not use. */
	if (json_is_string(json_object_get(node, "gres")) &&
	    !json_string_length(json_object_get(node, "gres")))
		json_object_del(node, "gres");
	if (web_body_words(r, node, web_node_members, false, &words))
		return r->err.code;
	return web_command_run(r, &words, MU_EINVAL);
}

/* ---- cancellations ---- */

static int add_signal_flags(struct web_request *r, const char *list, struct web_words *words)
{
	char *rest = mu_arena_strdup(&r->arena, list);

	for (const char *flag; (flag = strsep(&rest, ","));) {
		if (strcasecmp(flag, "BATCH_JOB") == 0)
			web_words_add(r, words, "--batch");
		else if (strcasecmp(flag, "FULL_JOB") == 0)
			web_words_add(r, words, "--full");
		else if (strcasecmp(flag, "CRON_JOBS") == 0)
			web_words_add(r, words, "--cron");
		else if (strcasecmp(flag, "HURRY") != 0 && strcasecmp(flag, "VERBOSE") != 0 &&
			 strcasecmp(flag, "NO_CRON_JOBS") != 0 && strcasecmp(flag, "NO_SIBLING_JOBS") != 0)
			return mu_fail(
			    &r->err, MU_EINVAL,
			    "Unsupported value \"%.64s\" in flags; use BATCH_JOB, FULL_JOB or CRON_JOBS",
			    flag);
	}
	return 0;
}

static const struct web_verdict *verdict_at(const struct web_request *r, size_t i)
{
	return i < r->verdicts.len / sizeof(void *) ? ((const struct web_verdict *const *)r->verdicts.data)[i]
						    : NULL;
}

static int cancel_job(struct web_request *r)
{
	struct web_words words = {0};
	struct cli_job_id id;

	web_words_add(r, &words, "scancel");
	if (web_query(r, "signal"))
		web_words_add(r, &words, "--signal=%s", web_query(r, "signal"));
	if (web_parse_job_id(r, r->path_param, &id) || add_signal_flags(r, web_query(r, "flags"), &words))
		return r->err.code;
	web_words_add(r, &words, "%s", r->path_param);
	int code = web_command_run(r, &words, MU_EINVAL);
	/* scancel is silent about a job that is unknown or has ended. */
	const struct web_verdict *verdict = verdict_at(r, 0);
	if (verdict)
		code = mu_fail(&r->err, verdict->code, "%s", verdict->text);
	else if (!code && r->upstream_err.code)
		code = (r->err = r->upstream_err).code;
	web_reply_members(r, json_pack("{s[]}", "status"));
	if (code != MU_EALREADYDONE)
		return code;
	web_warn(r, "%s", r->err.text);
	return 0;
}

const struct web_member web_cancel_members[] = {
    {"account", WEB_STRING, "--account=", NULL},
    {"flags", WEB_LIST, "", NULL},
    {"job_name", WEB_STRING, "--name=", NULL},
    {"job_state", WEB_LIST, "--state=", NULL},
    {"jobs", WEB_LIST, "", NULL},
    {"nodes", WEB_LIST, "--nodelist=", NULL},
    {"partition", WEB_STRING, "--partition=", NULL},
    {"qos", WEB_STRING, "--qos=", NULL},
    {"reservation", WEB_STRING, "--reservation=", NULL},
    {"signal", WEB_STRING, "--signal=", NULL},
    {"user_id", WEB_STRING, "--user=", NULL},
    {"user_name", WEB_STRING, "--user=", NULL},
    {"wckey", WEB_STRING, "--wckey=", NULL},
    {0},
};

static int cancel_words(struct web_request *r, json_t *filter, struct web_words *words)
{
	const json_t *jobs_given = json_object_get(filter, "jobs");
	const char *flags = NULL;
	const char *jobs = NULL;

	web_words_add(r, words, "scancel");
	if (web_body_words(r, filter, web_cancel_members, false, words) ||
	    web_body_text(r, filter, "flags", WEB_LIST, &flags) ||
	    web_body_text(r, filter, "jobs", WEB_LIST, &jobs) || add_signal_flags(r, flags, words))
		return r->err.code;
	/* A filter that is dropped would widen the cancellation. */
	if (r->warning_count)
		return mu_fail(&r->err, MU_EINVAL, "The body has an unknown field, so no job was signalled");
	if (json_is_array(jobs_given) && !jobs)
		return mu_fail(&r->err, MU_EINVAL,
			       "jobs is empty; leave it out to select jobs by the other fields");
	web_words_add(r, words, "--");
	if (jobs)
		web_words_add(r, words, "%s", jobs);
	return 0;
}

/* FAILURES has one member for each job. ID is its name, or NULL for its number. */
static void set_failure(json_t *failures, uint32_t job, const char *id, int code)
{
	char number[16];

	snprintf(number, sizeof number, "%u", job);
	id = id ? id : number;
	json_object_set_new(failures, id,
			    json_pack("{s{sb sb sI} ss s{ss si ss} s{ss}}", "job_id", "set", 1, "infinite", 0,
				      "number", (json_int_t)job, "step_id", id, "error", "string",
				      mu_strerror(code), "code", mu_error_slurm_number(code), "message",
				      mu_strerror(code), "federation", "sibling", ""));
}

static void set_finished(json_t *failures, const Mu__JobRow *job)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf name = {0};

	if (job->has_array_task || job->het_offset)
		cli_job_name(job, &name);
	set_failure(failures, job->id, (char *)name.data, MU_EALREADYDONE);
}

/* The controllers report neither an unknown ID among others nor single tasks, so the jobs are looked up first. */
static int find_inactive_jobs(struct web_request *r, const json_t *filter, json_t *failures)
{
	MU_CLEANUP(mu_map_clear) struct mu_map known = {0};
	Mu__Query query = MU__QUERY__INIT;
	struct mu_err err = {0};
	const char *jobs = NULL;
	void **rows = NULL;
	size_t count = 0;

	if (web_body_text(r, filter, "jobs", WEB_LIST, &jobs) || !jobs)
		return r->err.code;
	char **words = cli_split_ids(&r->arena, jobs, &query.n_job);
	struct cli_job_id *ids = mu_arena_alloc(&r->arena, (query.n_job + 1) * sizeof *ids);

	query.has_what = query.has_slim = query.slim = 1;
	query.what = MU__WHAT__WHAT_JOBS;
	query.job = mu_arena_alloc(&r->arena, (query.n_job + 1) * sizeof *query.job);
	for (size_t i = 0; i < query.n_job; i++) {
		if (web_parse_job_id(r, words[i], &ids[i]))
			return r->err.code;
		query.job[i] = ids[i].job;
	}
	if (cli_query_all(&r->cli, &query, &mu__job_row__descriptor, &rows, &count, &err) &&
	    err.code != MU_EJOBID)
		return (r->err = err).code;
	for (size_t i = 0; !err.code && i < count; i++) {
		Mu__JobRow *job = rows[i];

		mu_map_put_u64(&known, job->id, job);
		mu_map_put_u64(&known, cli_job_family(job), job);
		if (cli_job_is_finished(job) && cli_job_named(&r->arena, job, ids, query.n_job))
			set_finished(failures, job);
	}
	for (size_t i = 0; i < query.n_job; i++)
		if (!mu_map_get_u64(&known, query.job[i]))
			set_failure(failures, query.job[i], cli_job_id_text(&r->arena, &ids[i]), MU_EJOBID);
	return 0;
}

static int cancel_jobs(struct web_request *r)
{
	MU_CLEANUP(web_json_release) json_t *filter = NULL;
	MU_CLEANUP(web_json_release) json_t *failures = json_object();
	struct web_words words = {0};
	const struct web_verdict *verdict = NULL;

	if (web_body_parse(r, &filter) || cancel_words(r, filter, &words) ||
	    find_inactive_jobs(r, filter, failures))
		return r->err.code;
	int code = web_command_run(r, &words, MU_EINVAL);
	if (code && (!verdict_at(r, 0) || (r->upstream_err.code && !web_is_about_job(code))))
		return code;
	json_t *status = json_array();

	bool has_finished = json_object_size(failures) > 0;

	for (size_t i = 0; (verdict = verdict_at(r, i)); i++)
		if (verdict->code != MU_EALREADYDONE || !has_finished)
			set_failure(failures, verdict->job, NULL, verdict->code);
	for (void *at = json_object_iter(failures); at; at = json_object_iter_next(failures, at))
		json_array_append(status, json_object_iter_value(at));
	web_reply_members(r, json_pack("{so}", "status", status));
	return 0;
}

static const struct web_param submit_params[] = {
    {"submission_key", WEB_TEXT, NULL,
     "As sbatch --token: a repetition with the same key creates no second job"},
    {0},
};

static const struct web_param cancel_params[] = {
    {"signal", WEB_TEXT, NULL, "Send this signal instead of cancelling"},
    {"flags", WEB_TEXT, NULL,
     "BATCH_JOB: signal only the batch shell. FULL_JOB: also its children and all steps. CRON_JOBS: as "
     "scancel --cron"},
    {0},
};

const struct web_route web_change_routes[] = {
    {"POST", "/slurm/v0.0.41/job/submit", "slurm_v0041_post_job_submit", "Submit a batch job",
     .reply_schema = "submit_reply", .body_schema = "submit_request", .params = submit_params,
     .handle = web_submit},
    {"POST", "/slurm/v0.0.41/job/allocate", "slurm_v0041_post_job_allocate",
     "Request an allocation without a script", .reply_schema = "allocate_reply",
     .body_schema = "allocate_request", .params = submit_params, .handle = web_allocate},
    {"POST", "/slurm/v0.0.41/job/{job_id}", "slurm_v0041_post_job", "Change, hold or release a job",
     .reply_schema = "update_reply", .body_schema = "job_description", .missing = MU_EJOBID,
     .handle = update_job},
    {"DELETE", "/slurm/v0.0.41/job/{job_id}", "slurm_v0041_delete_job", "Cancel or signal a job",
     .reply_schema = "cancel_one_reply", .params = cancel_params, .handle = cancel_job},
    {"DELETE", "/slurm/v0.0.41/jobs", "slurm_v0041_delete_jobs",
     "Cancel or signal the jobs that match a filter", .reply_schema = "cancel_reply",
     .body_schema = "cancel_request", .list = "status", .handle = cancel_jobs},
    {"POST", "/slurm/v0.0.41/node/{node_name}", "slurm_v0041_post_node",
     "Change a node, for example drain it", .reply_schema = "empty_reply", .body_schema = "node_request",
     .missing = MU_ENODENAME, .handle = update_node},
    {"POST", "/slurm/v0.0.41/nodes", "slurm_v0041_post_nodes", "Change the nodes that the body names",
     .reply_schema = "empty_reply", .body_schema = "node_request", .handle = update_node},
    {"DELETE", "/slurm/v0.0.41/node/{node_name}", "slurm_v0041_delete_node", "Delete a dynamic node",
     .reply_schema = "empty_reply", .command = "scontrol delete NodeName={}"},
    {0},
};
