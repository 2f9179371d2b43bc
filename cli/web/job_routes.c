/* cli/web/job_routes.c: see job_routes.h. */
#include "cli/web/job_routes.h"

#include <string.h>
#include <strings.h>

#include "cli/format/array.h"
#include "cli/web/change_routes.h"
#include "cli/web/job_layout.h"

enum { JOBS_MAX = 1000 };

/* Reads the IDs of the member NAME into RET, so that a bad one stops the request before any change. */
static int read_ids(struct web_request *r, const json_t *body, const char *name, struct web_words *ret)
{
	const char *list = NULL;
	struct cli_job_id id;

	if (web_body_text(r, body, name, WEB_LIST, &list))
		return r->err.code;
	ret->word = list ? cli_split_ids(&r->arena, list, &ret->count) : NULL;
	if (!ret->count || ret->count > JOBS_MAX)
		return mu_fail(&r->err, MU_EINVAL, "%s has %zu job IDs; send from 1 to %d", name, ret->count,
			       JOBS_MAX);
	for (size_t i = 0; i < ret->count; i++)
		if (web_parse_job_id(r, ret->word[i], &id))
			return r->err.code;
	return 0;
}

/* ---- requeues ---- */

struct requeue_flags {
	bool incomplete, hold, special_exit;
};

static int requeue(struct web_request *r, const char *job, struct requeue_flags flags, json_t *results)
{
	struct web_words words = {0};
	struct cli_job_id id;

	if (flags.special_exit && !flags.hold)
		return mu_fail(&r->err, MU_EINVAL, "SpecialExit needs the flag Hold");
	if (web_parse_job_id(r, job, &id))
		return r->err.code;
	web_words_add(r, &words, "scontrol");
	web_words_add(r, &words, flags.hold ? "requeuehold" : "requeue");
	if (flags.special_exit)
		web_words_add(r, &words, "State=SpecialExit");
	if (flags.incomplete)
		web_words_add(r, &words, "incomplete");
	web_words_add(r, &words, "%s", job);
	int code = web_command_run(r, &words, MU_EJOBID);

	json_array_append_new(results,
			      json_pack("{sI ss ss si ss}", "job_id", (json_int_t)id.job, "step_id", job,
					"error", mu_strerror(code), "error_code", mu_error_slurm_number(code),
					"why", code ? r->err.text : ""));
	return code;
}

static int requeue_job(struct web_request *r)
{
	struct requeue_flags flags = {web_query_flag(r, "Incomplete"), web_query_flag(r, "Hold"),
				      web_query_flag(r, "SpecialExit")};
	json_t *results = json_array();
	int code = requeue(r, r->path_param, flags, results);

	web_reply_members(r, json_pack("{so}", "status", results));
	return code;
}

static int read_requeue_flags(struct web_request *r, const json_t *body, struct requeue_flags *ret)
{
	const char *list = NULL;

	if (web_body_text(r, body, "flags", WEB_LIST, &list))
		return r->err.code;
	char *rest = mu_arena_strdup(&r->arena, list);

	for (const char *flag; (flag = strsep(&rest, ","));) {
		if (strcasecmp(flag, "Incomplete") == 0)
			ret->incomplete = true;
		else if (strcasecmp(flag, "Hold") == 0)
			ret->hold = true;
		else if (strcasecmp(flag, "SpecialExit") == 0)
			ret->special_exit = true;
		else
			return mu_fail(
			    &r->err, MU_EINVAL,
			    "Unsupported value \"%.64s\" in flags; use Incomplete, Hold or SpecialExit",
			    flag);
	}
	return 0;
}

/* A job that cannot be requeued has its error in the reply, and does not stop the others. */
static int requeue_jobs(struct web_request *r)
{
	static const struct web_member members[] = {
	    {"flags", WEB_LIST, "", NULL}, {"jobs", WEB_LIST, "", NULL}, {0}};
	MU_CLEANUP(web_json_release) json_t *body = NULL;
	MU_CLEANUP(web_json_release) json_t *status = json_array();
	struct requeue_flags flags = {0};
	struct web_words ids = {0};

	if (web_body_parse(r, &body) || web_body_words(r, body, members, false, &(struct web_words){0}) ||
	    read_requeue_flags(r, body, &flags) || read_ids(r, body, "jobs", &ids))
		return r->err.code;
	for (size_t i = 0; i < ids.count; i++) {
		json_t *results = json_array();
		int code = requeue(r, ids.word[i], flags, results);

		json_array_append_new(status, results);
		if (code && !web_is_about_job(code))
			return i ? mu_wrap(&r->err, "The jobs from %s on were not requeued", ids.word[i])
				 : code;
		r->err = (struct mu_err){0};
	}
	web_reply_members(r, json_pack("{sO}", "status", status));
	return 0;
}

/* ---- accounting records ---- */

static const struct web_member record_members[] = {
    {"comment.administrator", WEB_STRING, "AdminComment=", NULL},
    {"comment.job", WEB_STRING, "Comment=", NULL},
    {"comment.system", WEB_STRING, "SystemComment=", NULL},
    {"derived_exit_code.return_code", WEB_NUMBER, "", NULL},
    {"derived_exit_code.signal.id", WEB_NUMBER, "", NULL},
    {"derived_exit_code.signal.name", WEB_STRING, "", NULL},
    {"derived_exit_code.status", WEB_LIST, "", NULL},
    {"extra", WEB_STRING, NULL, NULL},
    {"tres.allocated", WEB_ARRAY, NULL, NULL},
    {"wckey", WEB_STRING, "NewWCKey=", NULL},
    {0},
};

static int edit_records(struct web_request *r, const struct web_words *ids, json_t *record)
{
	MU_CLEANUP(web_json_release) json_t *flat = web_body_flatten(r, record, record_members);
	MU_CLEANUP(web_json_release) json_t *results = json_array();
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	const char *code = NULL, *signal = NULL;
	struct web_words words = {0};

	for (size_t i = 0; i < ids->count; i++) {
		mu_buf_printf(&list, "%s%s", i ? "," : "", ids->word[i]);
		json_array_append_new(results, json_string(ids->word[i]));
	}
	web_words_add(r, &words, "sacctmgr");
	web_words_add(r, &words, "--immediate");
	web_words_add(r, &words, "modify");
	web_words_add(r, &words, "job");
	web_words_add(r, &words, "JobID=%s", (const char *)list.data);
	web_words_add(r, &words, "set");
	size_t fixed = words.count;

	if (web_body_words(r, flat, record_members, false, &words) ||
	    web_body_text(r, flat, "derived_exit_code.return_code", WEB_NUMBER, &code) ||
	    web_body_text(r, flat, "derived_exit_code.signal.id", WEB_NUMBER, &signal))
		return r->err.code;
	if (code || signal)
		web_words_add(r, &words, "DerivedExitCode=%s:%s", code ? code : "0", signal ? signal : "0");
	if (words.count == fixed)
		return mu_fail(
		    &r->err, MU_EINVAL,
		    "The body has no field that changes the record; see job_edit in /openapi.json");
	if (web_command_run(r, &words, MU_EJOBID))
		return r->err.code;
	web_reply_members(r, json_pack("{sO}", "results", results));
	return 0;
}

static int edit_record(struct web_request *r)
{
	MU_CLEANUP(web_json_release) json_t *record = NULL;
	struct web_words ids = {0};
	struct cli_job_id id;

	web_words_add(r, &ids, "%s", r->path_param);
	if (web_parse_job_id(r, r->path_param, &id) || web_body_parse(r, &record))
		return r->err.code;
	return edit_records(r, &ids, record);
}

static int edit_listed_records(struct web_request *r)
{
	MU_CLEANUP(web_json_release) json_t *body = NULL;
	struct web_words ids = {0};

	if (web_body_parse(r, &body) || read_ids(r, body, "job_id_list", &ids))
		return r->err.code;
	return edit_records(r, &ids, json_object_get(body, "job_rec"));
}

static const struct web_param requeue_params[] = {
    {"Incomplete", WEB_FLAG, NULL, "Leave out the jobs and tasks that have completed"},
    {"Hold", WEB_FLAG, NULL, "Hold the job afterwards"},
    {"SpecialExit", WEB_FLAG, NULL, "With Hold: give the job the state SPECIAL_EXIT"},
    {0},
};

const struct web_route web_job_routes[] = {
    {"GET", "/slurm/v0.0.41/resources/{job_id}", "slurm_v0041_get_resources", "What a job holds on each node",
     .reply_schema = "layout_reply", .list = "nodes", .flags = WEB_AT, .first_version = 44,
     .handle = web_job_layout},
    {"POST", "/slurmdb/v0.0.41/job/{job_id}", "slurmdb_v0041_post_job",
     "Change the accounting record of a job", .reply_schema = "job_edit_reply", .body_schema = "job_edit",
     .first_version = 44, .missing = MU_EJOBID, .handle = edit_record},
    {"POST", "/slurmdb/v0.0.41/jobs", "slurmdb_v0041_post_jobs", "Change the accounting records of jobs",
     .reply_schema = "job_edit_reply", .body_schema = "job_edit_request", .first_version = 44,
     .handle = edit_listed_records},
    {"GET", "/slurm/v0.0.41/job/{job_id}/requeue", "slurm_v0041_get_job_requeue", "Requeue a job",
     .reply_schema = "requeue_reply", .params = requeue_params, .flags = WEB_CHANGE, .first_version = 45,
     .handle = requeue_job},
    {"POST", "/slurm/v0.0.41/jobs/requeue", "slurm_v0041_post_jobs_requeue", "Requeue jobs",
     .reply_schema = "requeue_list_reply", .body_schema = "requeue_request", .first_version = 45,
     .handle = requeue_jobs},
    {0},
};
