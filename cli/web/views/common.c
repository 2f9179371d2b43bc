/* cli/web/views/common.c: see common.h. */
#include "cli/web/views/common.h"

#include <string.h>

#include "cli/client/ask.h"
#include "cli/client/login_name.h"
#include "cli/client/people.h"
#include "cli/format/array.h"
#include "cli/format/dump.h"
#include "proto/value/states.h"

static const int64_t day_usec = INT64_C(86400) * 1000000;

int view_number(struct web_request *r, const char *name, int64_t min, int64_t max, int64_t *value)
{
	const char *text = web_query(r, name);

	if (text && mu_number_parse(name, text, min, max, value, &r->err))
		return r->err.code = MU_EINVAL;
	return 0;
}

static int read_time(struct web_request *r, const char *name, int64_t *usec)
{
	const char *text = web_query_time(r, name);

	if (text && (mu_date_parse(text, cli_now_usec(), 0, &cli_zone, usec, NULL) || *usec <= 0))
		return mu_fail(&r->err, MU_EINVAL,
			       "Invalid %s: \"%.64s\"; expected Unix seconds, or a time such as now-1hour",
			       name, web_query(r, name));
	return 0;
}

int view_period(struct web_request *r, struct view_period *ret)
{
	struct view_period period = {.to_usec = cli_now_usec()};

	if (read_time(r, "to", &period.to_usec))
		return r->err.code;
	period.from_usec = period.to_usec > day_usec ? period.to_usec - day_usec : 1;
	if (read_time(r, "from", &period.from_usec))
		return r->err.code;
	if (period.from_usec >= period.to_usec)
		return mu_fail(&r->err, MU_EINVAL, "Invalid period: from must be earlier than to");
	*ret = period;
	return 0;
}

char **view_list(struct web_request *r, const char *name, size_t *ret_count)
{
	const char *text = web_query(r, name);

	*ret_count = 0;
	return text ? cli_split(&r->arena, text, ret_count) : NULL;
}

void view_filter_users(struct web_request *r, Mu__Query *query)
{
	const char *text = cli_with_login_names(&r->arena, web_query(r, "user"));

	if (text)
		query->user = cli_split(&r->arena, text, &query->n_user);
}

Mu__Query view_query(Mu__What what)
{
	Mu__Query query = MU__QUERY__INIT;

	query.has_what = 1;
	query.what = what;
	return query;
}

Mu__Query view_query_period(Mu__What what, struct view_period period)
{
	Mu__Query query = view_query(what);

	query.has_from_usec = query.has_to_usec = query.has_slim = query.slim = 1;
	query.from_usec = period.from_usec;
	query.to_usec = period.to_usec;
	return query;
}

void view_query_active_jobs(struct web_request *r, Mu__Query *query)
{
	static const uint32_t active[] = {JOB_PENDING,	   JOB_RUNNING,	     JOB_SUSPENDED,   JOB_COMPLETING,
					  JOB_CONFIGURING, JOB_REQUEUE_HOLD, JOB_STOPPED,     JOB_SIGNALING,
					  JOB_STAGE_OUT,   JOB_RESIZING,     JOB_SPECIAL_EXIT};

	query->state = mu_arena_dup(&r->arena, active, sizeof active);
	query->n_state = sizeof active / sizeof *active;
}

Mu__Query view_query_usage_without_jobs(struct web_request *r, struct view_period period)
{
	static const uint32_t nobody = UINT32_MAX;
	Mu__Query query = view_query_period(MU__WHAT__WHAT_USAGE, period);

	query.uid = mu_arena_dup(&r->arena, &nobody, sizeof nobody);
	query.n_uid = 1;
	return query;
}

/* Takes 12, 12_3 and 12+1. */
int view_job_id(struct web_request *r, uint32_t *ret)
{
	struct cli_job_id id;
	int64_t number = 0;

	if (strpbrk(r->path_param, "_+") && !cli_job_id_parse(&r->arena, r->path_param, &id, NULL) &&
	    !id.has_step)
		return cli_one_job(&r->cli, &id, ret, &r->err);
	if (mu_number_parse("job ID", r->path_param, 1, UINT32_MAX, &number, &r->err))
		return r->err.code = MU_EINVAL;
	*ret = (uint32_t)number;
	return 0;
}

const Mu__JobRow *view_find_job(struct web_request *r, bool slim)
{
	Mu__Query query = view_query(MU__WHAT__WHAT_ACCT);
	Mu__HistRow **records = NULL;
	size_t count = 0;
	uint32_t id = 0;

	if (view_job_id(r, &id))
		return NULL;
	query.job = &id;
	query.n_job = 1;
	query.has_slim = query.slim = slim;
	if (cli_query_all(&r->cli, &query, &mu__hist_row__descriptor, (void ***)&records, &count, &r->err))
		return NULL;
	while (count--) /* The ID of an array also selects its other tasks. */
		if (records[count]->job && records[count]->job->id == id)
			return records[count]->job;
	mu_fail(&r->err, MU_EJOBID, "%s", mu_strerror(MU_EJOBID));
	return NULL;
}

struct mu_json view_reply(struct web_request *r)
{
	return (struct mu_json){.out = &r->members, .depth = 1, .compact = true};
}

void view_json_elements(struct mu_json *j, const char *name, const struct mu_buf *elements)
{
	json_array(j, name);
	if (elements->len)
		mu_buf_add(j->out, elements->data, elements->len);
	json_array_end(j);
}

void view_json_messages(struct mu_json *j, const char *name, void *const *messages, size_t count)
{
	json_array(j, name);
	for (size_t i = 0; i < count; i++)
		cli_dump_json(j, NULL, messages[i]);
	json_array_end(j);
}

void view_json_time(struct mu_json *j, const char *name, int64_t usec)
{
	if (usec)
		json_number(j, name, usec);
	else
		json_null(j, name);
}
