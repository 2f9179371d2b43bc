/* See jobs.h. */
#include "cli/wrappers/jobs.h"

#include <ctype.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "cli/args/filter.h"
#include "cli/client/ask.h"
#include "cli/client/caller.h"
#include "cli/client/query_fields.h"
#include "cli/format/array.h"
#include "cli/format/column.h"
#include "cli/format/job_value.h"
#include "cli/queue/scancel.h"
#include "proto/value/states.h"

#define FIELDS                                                                                              \
	"user group gid account partition priority submit_usec time_limit_sec cpus_total ntasks node_list " \
	"batch_host exit_code spec.name spec.submit_host spec.work_dir " JOB_READS_ELAPSED                  \
	" " JOB_READS_NODES " " JOB_READS_REASON " " JOB_READS_STATE

int wrapper_id_parse(struct mu_arena *arena, const char *text, struct cli_job_id *ret, struct mu_err *err)
{
	char *id = mu_arena_strdup(arena, text), *server = id + strcspn(id, ".@");
	char *index = id + strspn(id, "0123456789");
	/* 12.0 would be a step, and must not be taken for its job. */
	bool names_step = *server && isdigit((unsigned char)server[1]);

	*server = 0;
	if (strcmp(index, "[]") == 0)
		*index = 0;
	if (*index == '[')
		id = mu_arena_printf(arena, "%.*s_%s", (int)(index - id), id, index);
	if (names_step || *index == '+' || cli_job_id_parse(arena, id, ret, err))
		return mu_fail(err, MU_EINVAL,
			       "\"%.80s\" is not a job ID; write 123, or 123[4] for a task of an array",
			       text);
	return 0;
}

int wrapper_ids_parse(struct mu_arena *arena, const struct wrapper_args *args, struct wrapper_filter *filter,
		      struct mu_err *err)
{
	struct cli_job_id *ids = mu_arena_alloc(arena, (args->operand_count + 1) * sizeof *ids);

	for (size_t i = 0; i < args->operand_count; i++)
		if (wrapper_id_parse(arena, args->operands[i], &ids[i], err))
			return err->code;
	filter->id = ids;
	filter->ids = args->operand_count;
	return 0;
}

void wrapper_lsf_filter(const struct wrapper_args *args, struct wrapper_filter *filter)
{
	const char *user = wrapper_value(args, "uall") ? "all" : wrapper_value(args, "u");

	filter->has_uid = !user && !filter->ids;
	filter->uid = cli_uid();
	filter->users = user && strcmp(user, "all") != 0 ? user : NULL;
	filter->queue = wrapper_value(args, "q");
	filter->name = wrapper_value(args, "J");
}

static int make_query(struct cli *c, const struct wrapper_filter *filter, Mu__Query *query,
		      struct mu_err *err)
{
	size_t users = 0;
	char **user = filter->users ? cli_split(&c->arena, filter->users, &users) : NULL;

	if (filter->users && !users)
		return mu_fail(err, MU_EINVAL, "\"%.80s\" names no user", filter->users);
	query->has_what = query->has_slim = query->slim = 1;
	query->what = MU__WHAT__WHAT_JOBS;
	if (filter->has_uid) {
		query->uid = mu_arena_dup(&c->arena, &filter->uid, sizeof filter->uid);
		query->n_uid = 1;
	}
	for (size_t i = 0; i < users; i++)
		if (cli_filter_user(c, query, user[i], err))
			return err->code;
	if (filter->queue)
		query->partition = cli_split(&c->arena, filter->queue, &query->n_partition);
	for (size_t i = 0; i < filter->ids; i++)
		cli_filter_id(c, query, &filter->id[i]);
	cli_job_fields_add(query, FIELDS, &c->arena);
	if (filter->hosts)
		cli_job_fields_add(query, "alloc", &c->arena);
	return 0;
}

static int compare_jobs(const void *a, const void *b)
{
	return cli_job_order(*(Mu__JobRow *const *)a, *(Mu__JobRow *const *)b);
}

/* NAME for fnmatch, with * as the only special character. */
static const char *name_pattern(struct mu_arena *arena, const char *name)
{
	char *pattern = mu_arena_alloc(arena, 2 * strlen(name) + 1);

	for (char *out = pattern; *name; name++) {
		if (strchr("[?\\", *name))
			*out++ = '\\';
		*out++ = *name;
	}
	return pattern;
}

/* Returns ROW if it has the NAME, or with "name[1-3]" those of its tasks; otherwise NULL. */
static Mu__JobRow *with_name(struct mu_arena *arena, Mu__JobRow *row, const char *name)
{
	const char *own = cli_job_spec(row)->name, *indexes = strrchr(name, '[');
	struct cli_job_id id;

	if (!own)
		return NULL;
	if (fnmatch(name_pattern(arena, name), own, 0) == 0)
		return row;
	if (!indexes || !row->array_job)
		return NULL;
	const char *stem = mu_arena_printf(arena, "%.*s", (int)(indexes - name), name);
	const char *tasks = mu_arena_printf(arena, "%u%s", row->array_job, indexes);

	if (fnmatch(name_pattern(arena, stem), own, 0) != 0 ||
	    wrapper_id_parse(arena, tasks, &id, &(struct mu_err){0}))
		return NULL;
	return cli_job_named(arena, row, &id, 1);
}

int wrapper_jobs_load(struct cli *c, const struct wrapper_filter *filter, struct wrapper_jobs *ret,
		      struct mu_err *err)
{
	Mu__Query query = MU__QUERY__INIT;
	void **rows = NULL;
	size_t count = 0;

	if (make_query(c, filter, &query, err))
		return err->code;
	int rc = cli_query_all(c, &query, &mu__job_row__descriptor, &rows, &count, err);

	if (rc && rc != MU_EJOBID)
		return rc;
	struct wrapper_jobs jobs = {.row = mu_arena_alloc(&c->arena, (count + 1) * sizeof(Mu__JobRow *))};

	for (size_t i = 0; !rc && i < count; i++) {
		Mu__JobRow *row = cli_job_named(&c->arena, rows[i], filter->id, filter->ids);

		if (!row || (!filter->finished && mu_job_state_ended(row->state)))
			continue;
		if (filter->name)
			row = with_name(&c->arena, row, filter->name);
		if (row)
			jobs.row[jobs.count++] = row;
	}
	qsort(jobs.row, jobs.count, sizeof(Mu__JobRow *), compare_jobs);
	*ret = jobs;
	return 0;
}

enum wrapper_presence wrapper_presence(const struct wrapper_jobs *jobs, const struct cli_job_id *id)
{
	enum wrapper_presence most = WRAPPER_UNKNOWN;

	for (size_t i = 0; i < jobs->count; i++) {
		const Mu__JobRow *row = jobs->row[i];
		enum wrapper_presence own = WRAPPER_STARTED;

		if (mu_job_state_ended(row->state))
			own = WRAPPER_FINISHED;
		else if (row->state == JOB_PENDING)
			own = WRAPPER_PENDING;
		if (own > most && cli_id_names(id, row))
			most = own;
	}
	return most;
}

const char *wrapper_row_id(struct mu_arena *arena, const Mu__JobRow *row)
{
	struct cli_job_id id = {.job = cli_job_family(row), .has_task = row->array_job != 0};

	if (id.has_task)
		id.tasks = cli_array_tasks(arena, row)->tasks;
	return cli_job_id_text(arena, &id);
}

int wrapper_cancel(struct cli *c, const char *ids, const char *signal)
{
	char **words = mu_arena_alloc(&c->arena, 4 * sizeof *words);
	int count = 0;

	if (signal) {
		words[count++] = mu_arena_strdup(&c->arena, "--full");
		words[count++] = mu_arena_printf(&c->arena, "--signal=%s", signal);
	}
	words[count++] = mu_arena_strdup(&c->arena, ids);
	return cli_scancel(c, count, words);
}
