/* cli/web/submit.c: see submit.h. */
#include "cli/web/submit.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/args/option.h"
#include "cli/client/ask.h"
#include "cli/client/people.h"
#include "cli/submit/het.h"
#include "cli/submit/spec.h"
#include "cli/web/job_description.h"
#include "cli/web/upstream.h"
#include "proto/value/spank_env.h"

enum { ENVIRONMENT_MAX = 3 << 20, JOB_UMASK = 022 };

static const struct web_member request_members[] = {
    {"script", WEB_STRING, "", NULL},
    {"job", WEB_OBJECT, "", NULL},
    {0},
};

struct submission {
	struct web_request *request;
	bool batch;
	const char *list; /* the member that has the components of a heterogeneous job */
	json_t *first;	  /* the description of the first component */
	struct cli_part *part;
	size_t part_count;
};

static ProtobufCBinaryData bytes_of(const char *text)
{
	return (ProtobufCBinaryData){strlen(text), (uint8_t *)text};
}

/* slurmrestd also takes an object of names and values. */
static int list_environment(struct web_request *r, json_t *job)
{
	json_t *object = json_object_get(job, "environment");
	MU_CLEANUP(web_json_release) json_t *list = json_array();

	for (void *at = json_object_iter(object); at; at = json_object_iter_next(object, at)) {
		const char *name = json_object_iter_key(at);
		const char *value = NULL;

		if (web_body_text(r, object, name, WEB_STRING, &value))
			return mu_wrap(&r->err, "environment");
		json_array_append_new(list, json_sprintf("%s=%s", name, value ? value : ""));
	}
	if (json_is_object(object))
		json_object_set(job, "environment", list);
	return 0;
}

/* sbatch has no options for these. The controllers take them only from operators. */
static int set_operator_fields(struct web_request *r, const json_t *job, Mu__JobSpec *spec)
{
	const char *comment = NULL;
	const char *text = NULL;
	int64_t factor = 0;

	if (web_body_text(r, job, "admin_comment", WEB_STRING, &comment) ||
	    web_body_text(r, job, "site_factor", WEB_INTEGER, &text) ||
	    (text && mu_number_parse("site_factor", text, -INT32_MAX, INT32_MAX, &factor, &r->err)))
		return r->err.code;
	spec->admin_comment = comment && *comment ? (char *)comment : NULL;
	spec->has_site_factor = factor != 0;
	spec->site_factor = (int32_t)factor;
	return 0;
}

/* SPEC has each node's share of minimum_cpus in mincpus. The total is what the job counts as its request. */
static int set_total_cpus(struct web_request *r, const json_t *job, Mu__JobSpec *spec)
{
	const char *total = NULL;
	const char *each = NULL;

	if (web_body_text(r, job, "minimum_cpus", WEB_INTEGER, &total) ||
	    web_body_text(r, job, "minimum_cpus_per_node", WEB_INTEGER, &each))
		return r->err.code;
	if (!total || !spec->mincpus)
		return 0;
	spec->has_total_cpus = spec->has_mincpus_given = true;
	spec->total_cpus = (uint32_t)strtoul(total, NULL, 10);
	spec->mincpus_given = each ? (uint32_t)strtoul(each, NULL, 10) : 0;
	return 0;
}

/* Slurm's clients write these variables with or without the prefix that prologs see. */
static int read_spank_environment(struct web_request *r, const json_t *job, struct cli_args *args)
{
	const json_t *list = json_object_get(job, "spank_environment");

	if (list && !json_is_null(list) && !json_is_array(list))
		return mu_fail(&r->err, MU_EINVAL, "Invalid spank_environment: expected an array of strings");
	args->plugins.env = mu_arena_alloc(&r->arena, (json_array_size(list) + 1) * sizeof(char *));
	for (size_t i = 0; i < json_array_size(list); i++) {
		const char *entry = json_string_value(json_array_get(list, i));

		if (entry && !mu_spank_entry_valid(entry))
			entry = mu_arena_printf(&r->arena, MU_SPANK_PREFIX "%s", entry);
		if (!entry || !mu_spank_entry_valid(entry))
			return mu_fail(&r->err, MU_EINVAL,
				       "Invalid spank_environment[%zu]: expected NAME=VALUE", i);
		args->plugins.env[i] = (char *)entry;
	}
	return 0;
}

static int add_component(struct submission *s, json_t *job)
{
	struct web_request *r = s->request;
	struct web_words words = {0};

	if (!json_is_object(job))
		return mu_fail(&r->err, MU_EINVAL,
			       "The body needs the object job, or the array %s of such objects", s->list);
	if (list_environment(r, job) || web_job_options(r, job, &words) ||
	    cli_parts_add(&r->cli, s->part, &s->part_count, &r->err))
		return r->err.code;
	struct cli_args *args = &s->part[s->part_count - 1].args;
	if (cli_args_words(args, MU_SBATCH, CLI_LINE, words.word, words.count, false, &r->cli.arena, &r->err))
		return r->err.code = MU_EINVAL;
	cli_args_order(args);
	if (read_spank_environment(r, job, args))
		return r->err.code;
	return cli_check_clusters(&r->cli, args, &r->err);
}

/* For root and SlurmUser, user_id acts as the header X-SLURM-USER-NAME does. The controllers check the right. */
static int act_as_owner(struct web_request *r, const json_t *job)
{
	const char *user = NULL;
	uint32_t uid = 0;

	if (web_body_text(r, job, "user_id", WEB_STRING, &user))
		return r->err.code;
	if (!user || !*user || !r->is_superuser)
		return 0;
	if (!cli_user_id(user, &uid, NULL)) {
		if (uid == r->caller.uid)
			return 0;
		user = cli_user_name(&r->arena, uid);
	}
	int code = web_upstream_authenticate(r, r->caller.token, user);

	if (code != MU_EAUTH)
		return code;
	mu_wrap(&r->err, "Invalid user_id");
	return r->err.code = MU_EINVAL;
}

static int read_components(struct submission *s, json_t *body)
{
	struct web_request *r = s->request;
	json_t *job = json_object_get(body, "job");
	json_t *jobs = json_object_get(body, s->list);
	int code = 0;

	s->part = mu_arena_reserve(&r->arena, MU_HET_MAX * sizeof *s->part);
	if (json_array_size(jobs) && json_is_object(job))
		return mu_fail(&r->err, MU_EINVAL, "The body has both job and %s; give only one of them",
			       s->list);
	s->first = json_array_size(jobs) ? json_array_get(jobs, 0) : job;
	if (act_as_owner(r, s->first))
		return r->err.code;
	if (!json_array_size(jobs))
		code = add_component(s, job);
	for (size_t i = 0; !code && i < json_array_size(jobs); i++)
		code = add_component(s, json_array_get(jobs, i));
	code = code ? code : cli_parts_specs(&r->cli, s->part, s->part_count, &r->err);
	for (size_t i = 0; !code && i < s->part_count; i++) {
		const json_t *component = i ? json_array_get(jobs, i) : s->first;

		code = set_operator_fields(r, component, &s->part[i].spec);
		code = code ? code : set_total_cpus(r, component, &s->part[i].spec);
	}
	return code;
}

/* argv[0] is the script's own name. */
static int set_arguments(struct submission *s, Mu__JobSpec *spec)
{
	struct web_request *r = s->request;
	const json_t *argv = json_object_get(s->first, "argv");

	spec->has_command = 1;
	spec->command = bytes_of("");
	spec->argv = mu_arena_alloc(&r->arena, (json_array_size(argv) + 1) * sizeof *spec->argv);
	if (argv && !json_is_null(argv) && !json_is_array(argv))
		return mu_fail(&r->err, MU_EINVAL, "Invalid argv: expected an array of strings");
	for (size_t i = 0; i < json_array_size(argv); i++) {
		const char *word = json_string_value(json_array_get(argv, i));

		if (!word)
			return mu_fail(&r->err, MU_EINVAL, "Invalid argv[%zu]: expected a string", i);
		*(i ? &spec->argv[spec->n_argv++] : &spec->command) = bytes_of(word);
	}
	return 0;
}

static int complete_specs(struct submission *s)
{
	struct web_request *r = s->request;
	Mu__JobSpec *first = &s->part[0].spec;
	char host[256] = "";

	if (!first->work_dir.len || first->work_dir.data[0] != '/')
		return mu_fail(&r->err, MU_EINVAL,
			       "current_working_directory is required, and must be an absolute path");
	if (!first->name)
		first->name = (char *)(s->batch ? "sbatch" : "no-shell");
	first->batch = s->batch;
	cli_parts_carry(s->part, s->part_count);
	(void)gethostname(host, sizeof host - 1);
	for (size_t i = 0; i < s->part_count; i++) {
		Mu__JobSpec *spec = &s->part[i].spec;

		spec->has_batch = spec->has_umask = 1;
		spec->umask = JOB_UMASK;
		spec->has_from_rest = spec->from_rest = 1;
		spec->submit_host = mu_arena_strdup(&r->arena, host);
		spec->submit_line = (char *)web_versioned(&r->arena, r->route->path, r->cli.model);
		if (cli_spec_check(spec, &r->err))
			return r->err.code;
	}
	return set_arguments(s, first);
}

static int add_limits(struct submission *s, struct mu_buf *env)
{
	static const char *const names[] = {
#define MU_RLIMIT(name) #name,
#include "proto/value/rlimits.def"
#undef MU_RLIMIT
	};
	struct web_request *r = s->request;

	for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
		char *name = mu_arena_strdup(&r->arena, names[i]);
		const char *text = NULL;
		int64_t value = -1;

		for (char *p = name; *p; p++)
			*p = (char)tolower((unsigned char)*p);
		if (web_body_text(r, json_object_get(s->first, "rlimits"), name, WEB_NUMBER, &text) ||
		    (text && strcmp(text, "INFINITE") != 0 &&
		     mu_number_parse(name, text, 0, INT64_MAX, &value, &r->err)))
			return MU_EINVAL;
		if (text) /* "U" marks a limit that the user asked for */
			mu_buf_printf(env, "SLURM_RLIMIT_%s=U%llu%c", names[i], (unsigned long long)value, 0);
	}
	return 0;
}

static int make_environment(struct submission *s, struct mu_buf *env)
{
	struct web_request *r = s->request;
	const json_t *list = json_object_get(s->first, "environment");
	const ProtobufCBinaryData *dir = &s->part[0].spec.work_dir;
	bool has_submit_dir = false;

	if (!json_is_array(list))
		return mu_fail(&r->err, MU_EINVAL,
			       "environment is required: an array such as [\"PATH=/usr/bin:/bin\"]");
	for (size_t i = 0; i < json_array_size(list); i++) {
		const char *entry = json_string_value(json_array_get(list, i));

		if (!entry || !strchr(entry, '=') || entry[0] == '=') {
			web_warn(r, "Ignoring environment[%zu], which is not NAME=VALUE", i);
			continue;
		}
		has_submit_dir = has_submit_dir || strncmp(entry, "SLURM_SUBMIT_DIR=", 17) == 0;
		mu_buf_add(env, entry, strlen(entry) + 1);
	}
	const char *binding = "";

	if (web_job_cpu_binding(r, s->first, &binding))
		return r->err.code;
	if (*binding)
		mu_buf_printf(env, "SLURM_CPU_BIND=%s%c", binding, 0);
	if (!has_submit_dir)
		mu_buf_printf(env, "SLURM_SUBMIT_DIR=%.*s%c", (int)dir->len, (const char *)dir->data, 0);
	if (env->len > ENVIRONMENT_MAX)
		return mu_fail(&r->err, MU_ELIMIT,
			       "The environment is %zu bytes, but the maximum for a job is %d", env->len,
			       ENVIRONMENT_MAX);
	return add_limits(s, env);
}

static int read_script(struct submission *s, const json_t *body, const char **ret)
{
	struct web_request *r = s->request;
	const char *script = json_string_value(json_object_get(body, "script"));

	if (!script || !*script)
		script = json_string_value(json_object_get(s->first, "script"));
	if (!script)
		return mu_fail(&r->err, MU_ESCRIPT, "script is required: the text of the batch script");
	if (strlen(script) > CLI_SCRIPT_MAX)
		return mu_fail(&r->err, MU_ELIMIT, "The batch script is too large: the maximum is %d bytes",
			       CLI_SCRIPT_MAX);
	if (strstr(script, "\n#SBATCH"))
		web_warn(r, "#SBATCH lines are not read; set the fields of the job instead");
	*ret = script;
	return cli_script_check(script, strlen(script), &r->err);
}

static int send_job(struct submission *s, const char *script, const struct mu_buf *env)
{
	struct web_request *r = s->request;
	Mu__JobSpec *spec = &s->part[0].spec;
	Mu__Blob *blobs[] = {
	    cli_blob_make(&r->arena, script, strlen(script), &spec->script_hash),
	    cli_blob_make(&r->arena, env->len ? (const char *)env->data : "", env->len, &spec->env_hash),
	};
	Mu__SubmitAsk ask = MU__SUBMIT_ASK__INIT;
	Mu__Request request = MU__REQUEST__INIT;
	Mu__Reply *reply = NULL;

	spec->has_script_hash = spec->has_env_hash = s->batch;
	ask.spec = spec;
	ask.component = cli_parts_others(&r->cli, s->part, s->part_count);
	ask.n_component = s->part_count - 1;
	ask.blob = blobs;
	ask.n_blob = s->batch ? 2 : 0;
	ask.token = (char *)web_query(r, "submission_key");
	request.ask_case = MU__REQUEST__ASK_SUBMIT;
	request.submit = &ask;
	int code = cli_ask_done(&r->cli, &request, &reply, &r->err);
	if (code)
		return code;
	const char *said = r->filter_messages ? r->filter_messages : "";
	web_reply_members(
	    r, json_pack("{sI ss}", "job_id", (json_int_t)reply->job, "job_submit_user_msg", said));
	if (s->batch)
		web_reply_members(r,
				  json_pack("{ss s{sI ss si ss ss}}", "step_id", "batch", "result", "job_id",
					    (json_int_t)reply->job, "step_id", "batch", "error_code", 0,
					    "error", mu_strerror(0), "job_submit_user_msg", said));
	return 0;
}

static int submit(struct web_request *r, bool batch)
{
	MU_CLEANUP(web_json_release) json_t *body = NULL;
	MU_CLEANUP(web_json_release) json_t *rest = NULL;
	MU_CLEANUP(mu_buf_free) struct mu_buf env = {0};
	struct submission s = {.request = r, .batch = batch, .list = batch ? "jobs" : "hetjob"};
	struct web_words none = {0};
	const char *script = "";

	r->cli.command = MU_SBATCH;
	if (web_body_parse(r, &body))
		return r->err.code;
	rest = json_copy(body);
	(void)json_object_del(rest, s.list);
	if (web_body_words(r, rest, request_members, false, &none) || read_components(&s, body) ||
	    (batch && read_script(&s, body, &script)) || complete_specs(&s) ||
	    (batch && make_environment(&s, &env)))
		return r->err.code;
	if (!batch && (json_string_length(json_object_get(body, "script")) ||
		       json_string_length(json_object_get(s.first, "script")) ||
		       cli_args_has(&s.part[0].args, OPT_array)))
		return mu_fail(&r->err, MU_EINVAL,
			       "An allocation has no script or array; use job/submit for a batch job");
	return send_job(&s, script, &env);
}

int web_submit(struct web_request *r)
{
	return submit(r, true);
}

int web_allocate(struct web_request *r)
{
	return submit(r, false);
}
