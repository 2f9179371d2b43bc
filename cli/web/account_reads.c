/* cli/web/account_reads.c: see account_reads.h. */
#include "cli/web/account_reads.h"

#include <string.h>

#include "cli/args/filter.h"
#include "cli/client/blob.h"
#include "cli/client/people.h"
#include "cli/client/query.h"
#include "cli/format/column.h"
#include "cli/format/model_schema.h"
#include "cli/sacctmgr/sacctmgr_json.h"
#include "cli/web/command.h"
#include "proto/value/hostlist.h"
#include "proto/value/json.h"

enum { USEC_PER_SEC = 1000000, HOSTS_MAX = 1 << 16 };

/* These two leave *RET as it is if the parameter is absent. */
static int read_time(struct web_request *r, const char *name, int64_t *ret_usec)
{
	const char *text = web_query_time(r, name);

	if (text && mu_date_parse(text, cli_now_usec(), 0, &cli_zone, ret_usec, NULL))
		return mu_fail(
		    &r->err, MU_EINVAL,
		    "Invalid %s: \"%.64s\"; expected Unix seconds or a time such as 2026-03-01T14:00", name,
		    web_query(r, name));
	return 0;
}

static int read_number(struct web_request *r, const char *name, int64_t *ret)
{
	const char *text = web_query(r, name);

	return text ? mu_number_parse(name, text, 0, UINT32_MAX, ret, &r->err) : 0;
}

static bool is_listed(const char *list, const char *value)
{
	return !list || (value && cli_in_list(list, value));
}

static int query_rows(struct web_request *r, Mu__What what, const ProtobufCMessageDescriptor *type,
		      void ***ret, size_t *ret_count)
{
	return cli_query_rows(&r->cli, what, type, ret, ret_count, &r->err);
}

/* ---- jobs ---- */

enum measure { CPUS, NODES, MINUTES, WAIT_STATUS, SUBMIT_USEC, MEASURES };

struct job_filter {
	struct web_request *request;
	int64_t least[MEASURES], most[MEASURES];
	const char *reservations, *reservations_by_id; /* names */
	bool unstarted, started, in_order, backfilled, scripts;
	struct mu_buf script;
};

/* Jobs record only the name of their reservation. */
static int read_reservation_ids(struct web_request *r, struct job_filter *f)
{
	const char *ids = web_query(r, "reservation_id");
	void **rows = NULL;
	size_t count = 0;

	if (!ids ||
	    query_rows(r, MU__WHAT__WHAT_RESERVATIONS, &mu__reservation_row__descriptor, &rows, &count))
		return r->err.code;
	for (char *rest = mu_arena_strdup(&r->arena, ids), *id; (id = strsep(&rest, ","));) {
		int64_t number = 0;
		size_t i = 0;

		if (mu_number_parse("reservation_id", id, 0, UINT32_MAX, &number, &r->err))
			return r->err.code;
		while (i < count && ((Mu__ReservationRow *)rows[i])->id != number)
			i++;
		if (i == count)
			return mu_fail(&r->err, MU_EINVAL,
				       "No current reservation has the ID %s; use reservation=NAME", id);
		const char *name = ((Mu__ReservationRow *)rows[i])->name;

		f->reservations_by_id = f->reservations_by_id
					    ? mu_arena_printf(&r->arena, "%s,%s", f->reservations_by_id, name)
					    : name;
	}
	return 0;
}

static int read_ranges(struct web_request *r, struct job_filter *f)
{
	static const char *const bounds[][2] = {[CPUS] = {"cpus_min", "cpus_max"},
						[NODES] = {"nodes_min", "nodes_max"},
						[MINUTES] = {"timelimit_min", "timelimit_max"},
						[WAIT_STATUS] = {"exit_code", "exit_code"}};

	for (size_t i = 0; i < MEASURES; i++)
		f->most[i] = INT64_MAX;
	for (size_t i = 0; i < sizeof bounds / sizeof *bounds; i++)
		if (read_number(r, bounds[i][0], &f->least[i]) || read_number(r, bounds[i][1], &f->most[i]))
			return r->err.code;
	if (web_query_flag(r, "usage_time_as_submit_time") &&
	    (read_time(r, "start_time", &f->least[SUBMIT_USEC]) ||
	     read_time(r, "end_time", &f->most[SUBMIT_USEC])))
		return r->err.code;
	return read_time(r, "submit_time", &f->least[SUBMIT_USEC]);
}

/* The controllers decide who may read a script. */
static const char *fetch_script(struct job_filter *f, const Mu__JobRow *job)
{
	struct mu_err err = {0};

	mu_buf_reset(&f->script);
	if (cli_blob_fetch(&f->request->cli, job->id, cli_job_spec(job)->script_hash, &f->script, &err)) {
		web_warn(f->request, "The script of job %u is left out: %s", job->id, err.text);
		return "";
	}
	return (const char *)f->script.data;
}

static bool select_job(void *arg, const Mu__JobRow *job, const char **ret_script)
{
	struct job_filter *f = arg;
	const int64_t values[MEASURES] = {
	    [CPUS] = job->cpus_total,
	    [NODES] = job->node_count,
	    [MINUTES] = job->time_limit_sec < 0 ? INT64_MAX : job->time_limit_sec / 60,
	    [WAIT_STATUS] = (uint8_t)cli_job_exit_code(job) << 8 | (uint8_t)cli_job_exit_signal(job),
	    [SUBMIT_USEC] = job->submit_usec - job->submit_usec % USEC_PER_SEC,
	};
	bool by_its_scheduler = job->backfilled ? f->backfilled : f->in_order;

	for (size_t i = 0; i < MEASURES; i++)
		if (values[i] < f->least[i] || values[i] > f->most[i])
			return false;
	if (!is_listed(f->reservations, cli_job_reservation(job)) ||
	    !is_listed(f->reservations_by_id, cli_job_reservation(job)))
		return false;
	if ((f->unstarted || f->started || f->in_order || f->backfilled) &&
	    !(job->start_usec ? f->started || by_its_scheduler : f->unstarted))
		return false;
	if (f->scripts && cli_job_spec(job)->has_script_hash)
		*ret_script = fetch_script(f, job);
	return true;
}

int web_read_job_records(struct web_request *r)
{
	struct job_filter f = {.request = r,
			       .reservations = web_query(r, "reservation"),
			       .unstarted = web_query_flag(r, "scheduler_unset"),
			       .started = web_query_flag(r, "job_started"),
			       .in_order = web_query_flag(r, "scheduled_by_main") ||
					   web_query_flag(r, "scheduled_on_submit"),
			       .backfilled = web_query_flag(r, "scheduled_by_backfill"),
			       .scripts = web_query_flag(r, "show_batch_script")};

	if (read_ranges(r, &f) || read_reservation_ids(r, &f))
		return r->err.code;
	r->result.select_job = select_job;
	r->result.select_arg = &f;
	int code = web_command_route(r);

	r->result.select_job = NULL;
	r->result.select_arg = NULL;
	mu_buf_free(&f.script);
	return code;
}

int web_read_job_runs(struct web_request *r)
{
	struct web_words words = {0};

	if (!web_command_words(r, &words))
		return web_command_route(r);
	web_words_add(r, &words, "--duplicates");
	return web_command_run(r, &words, MU_EINVAL);
}

/* ---- other records ---- */

int web_read_with_usage(struct web_request *r)
{
	if (web_query_flag(r, "with_usage") || web_query_flag(r, "Include usage")) {
		r->result.usage_to_usec = cli_now_usec();
		if (read_time(r, "usage_start", &r->result.usage_from_usec) ||
		    read_time(r, "usage_end", &r->result.usage_to_usec))
			return r->err.code;
	}
	return web_command_route(r);
}

static bool instance_wanted(const struct web_request *r, const Mu__NodeRow *n)
{
	return ((n->instance_id && *n->instance_id) || (n->instance_type && *n->instance_type)) &&
	       is_listed(web_query(r, "cluster"), r->cli.conf.cluster) &&
	       is_listed(web_query(r, "extra"), n->extra) &&
	       is_listed(web_query(r, "instance_id"), n->instance_id) &&
	       is_listed(web_query(r, "instance_type"), n->instance_type);
}

static void put_instance(struct mu_json *j, const char *cluster, const Mu__NodeRow *n)
{
	json_object(j, NULL);
	json_text(j, "cluster", cluster);
	json_text(j, "node_name", n->name);
	json_text(j, "instance_id", n->instance_id);
	json_text(j, "instance_type", n->instance_type);
	json_text(j, "extra", n->extra);
	json_object(j, "time");
	json_number(j, "time_start", n->boot_usec / USEC_PER_SEC);
	json_number(j, "time_end", 0);
	json_object_end(j);
	json_object_end(j);
}

int web_read_instances(struct web_request *r)
{
	struct mu_json j = {.out = &r->members, .compact = true, .depth = 1};
	const char *list = web_query(r, "node_list");
	int64_t end_usec = INT64_MAX;
	char **names = NULL;
	void **rows = NULL;
	size_t name_count = 0;
	size_t count = 0;

	j.omissions[j.depth] = cli_model_omissions(r->route->reply_schema);
	j.variant = cli_model_variant_of(&r->cli);
	if (read_time(r, "time_end", &end_usec) ||
	    (list && mu_hostlist_expand(list, HOSTS_MAX, &r->arena, &names, &name_count, &r->err)) ||
	    query_rows(r, MU__WHAT__WHAT_NODES, &mu__node_row__descriptor, &rows, &count))
		return r->err.code;
	if (web_query(r, "time_start") || web_query(r, "time_end"))
		web_warn(r,
			 "Instances that have ended are not listed; use at= to see those of an earlier time");
	json_array(&j, "instances");
	for (size_t i = 0; i < count; i++) {
		const Mu__NodeRow *n = rows[i];

		if (instance_wanted(r, n) && n->boot_usec <= end_usec &&
		    (!list || mgr_contains(names, name_count, n->name)))
			put_instance(&j, r->cli.conf.cluster, n);
	}
	json_array_end(&j);
	return 0;
}

int web_read_all_records(struct web_request *r)
{
	MU_CLEANUP(mgr_done) struct mgr m = {.cli = &r->cli};

	r->cli.pin = true;
	if (mgr_load(&m, &r->err))
		return r->err.code;
	if (mgr_json_all(&m))
		return web_command_fail(r, MU_EINVAL);
	int code = web_read_instances(r);

	return code == MU_EPERM ? 0 : code; /* PrivateData may hide the nodes. */
}
