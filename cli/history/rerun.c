/* cli/history/rerun.c: see rerun.h. */
#include "cli/history/rerun.h"

#include <inttypes.h>
#include <string.h>

#include "cli/args/words.h"
#include "cli/client/active_config.h"
#include "cli/client/event_request.h"
#include "cli/client/failure.h"
#include "cli/client/query.h"
#include "cli/client/query_fields.h"
#include "cli/format/array.h"
#include "cli/format/column.h"
#include "cli/history/caller_level.h"
#include "log/client/restore.h"
#include "proto/base/compare.h"
#include "proto/base/map.h"
#include "proto/config/conf.h"
#include "proto/schema/pb.h"
#include "proto/value/array.h"
#include "proto/value/depend.h"
#include "proto/value/states.h"

enum { LIST_CHARS_MAX = 60 };

/* ---- the array ---- */

void array_result_done(struct array_result *array)
{
	job_group_done(&array->group);
}

static void take_task(void *arg, const Mu__JobRow *task)
{
	struct array_result *array = arg;

	if (task->array_job != array->id)
		return;
	job_group_add(&array->group, task);
	array->uid = task->uid;
	if (!job_has_failed(task))
		return;
	if (!array->first_failure_usec || task->end_usec < array->first_failure_usec)
		array->first_failure_usec = task->end_usec;
	if (task->end_usec < array->last_failure_usec)
		return;
	array->last_failed = task->id;
	array->last_failure_usec = task->end_usec;
	if (cli_job_spec(task)->array)
		(void)mu_array_check(task->spec->array, UINT32_MAX, &array->throttle, NULL);
}

struct rerun_search {
	struct array_result *array;
	const char *origin; /* the array's ID as text */
};

/* muster undo leaves the same note on the tasks that it submits, but those were cancelled ones. */
static void take_later_job(void *arg, struct mu_view row)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const struct rerun_search *search = arg;
	const Mu__HistRow *record =
	    (const Mu__HistRow *)mu_pb_unpack(&mu__hist_row__descriptor, row.data, row.len, &arena);
	const Mu__JobRow *job = record ? record->job : NULL;

	if (!job || !job->array_job || job->state == JOB_CANCELLED)
		return;
	if (mu_same_text(mu_restored_from(job->spec), search->origin) &&
	    mu_bits_test(&search->array->group.failed_tasks, cli_job_first_task(job)))
		search->array->rerun = job->array_job;
}

static int find_rerun(struct cli *c, struct array_result *array, struct mu_err *err)
{
	struct rerun_search search = {array, mu_arena_printf(&c->arena, "%u", array->id)};
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_ACCT);

	query.has_from_usec = query.has_slim = query.slim = true;
	query.from_usec = array->last_failure_usec;
	query.uid = &array->uid;
	query.n_uid = 1;
	return cli_query(c, &query, take_later_job, &search, err);
}

int array_result_read(struct cli *c, uint32_t id, struct array_result *ret, struct mu_err *err)
{
	const struct job_group *group = &ret->group;

	ret->id = id;
	int code = job_group_read_tasks(c, &id, 1, take_task, ret, err);

	if (code && code != MU_EJOBID)
		return code;
	if (!job_group_size(group))
		return mu_fail(err, MU_EJOBID,
			       "There is no array %u; give the number before the underscore in a task's ID",
			       id);
	return group->failed && !group->pending && !group->running ? find_rerun(c, ret, err) : 0;
}

/* The record of the task that failed last, whose options the rerun gets. */
static const Mu__JobRow *read_last_failed(struct cli *c, const struct array_result *array, struct mu_err *err)
{
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_ACCT);
	Mu__HistRow **records = NULL;
	uint32_t id = array->last_failed;
	size_t count = 0;

	query.job = &id;
	query.n_job = 1;
	query.has_slim = query.slim = true;
	if (cli_query_all(c, &query, &mu__hist_row__descriptor, (void ***)&records, &count, err))
		return NULL;
	for (size_t i = 0; i < count; i++)
		if (records[i]->job && records[i]->job->id == id)
			return records[i]->job;
	mu_fail(err, MU_EJOBID, "The records of array %u are no longer kept", array->id);
	return NULL;
}

static bool has_singleton(struct mu_arena *arena, const char *dependency, bool *ret_is_alternative)
{
	struct mu_depends list;

	if (!dependency || mu_depends_parse(dependency, arena, &list, NULL))
		return false;
	for (size_t i = 0; i < list.count; i++) {
		if (list.item[i].kind != MU_DEPEND_SINGLETON)
			continue;
		*ret_is_alternative = list.any;
		return true;
	}
	return false;
}

/* What the rerun of TASK must wait for, or NULL. The jobs that a started task waited for have done their part, and may
 * be purged; but singleton must hold again. */
static const char *remaining_dependency(struct mu_arena *arena, const Mu__JobRow *task)
{
	const char *dependency = cli_job_spec(task)->dependency;
	bool is_alternative = false;

	if (!task->attempt)
		return dependency;
	if (!has_singleton(arena, dependency, &is_alternative))
		return NULL;
	return is_alternative ? dependency : mu_depend_word(MU_DEPEND_SINGLETON);
}

static int submit(struct cli *c, const struct array_result *array, const char *dependency, uint32_t *ret_id,
		  struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf tasks = {0};
	Mu__Request request = MU__REQUEST__INIT;
	Mu__RestoreAsk ask = MU__RESTORE_ASK__INIT;
	Mu__Reply *reply = NULL;

	mu_array_print(&array->group.failed_tasks, array->throttle, &tasks);
	ask.has_job = true;
	ask.job = array->last_failed;
	ask.tasks = (char *)tasks.data;
	ask.dependency = (char *)dependency;
	request.ask_case = MU__REQUEST__ASK_RESTORE;
	request.restore = &ask;
	int code = cli_ask_done(c, &request, &reply, err);

	if (!code)
		*ret_id = reply->job;
	return code;
}

/* ---- the jobs that depend on it ---- */

/* Whether the rerun can change the answer to ITEM, whose letter in JobRow.depend_state is STATE. */
static bool concerns_failed_tasks(const struct array_result *array, const struct mu_depend *item, char state)
{
	bool needs_success = item->kind == MU_DEPEND_AFTEROK || item->kind == MU_DEPEND_AFTERCORR;

	if (item->job != array->id)
		return false;
	if (item->has_task && !mu_bits_test(&array->group.failed_tasks, item->task))
		return false;
	return item->kind == MU_DEPEND_AFTERANY || (needs_success && state == 'x');
}

enum move { MOVE_NOTHING, MOVE_POSSIBLE, MOVE_BLOCKED };

/* Writes the dependency of JOB with the array RERUN in place of the old one. A success of the new array says nothing
 * about the cancelled tasks of the old one, so those block the move. */
static enum move move_dependency(struct mu_arena *arena, const struct array_result *array, uint32_t rerun,
				 const Mu__JobRow *job, struct mu_buf *out)
{
	const char *text = cli_job_spec(job)->dependency;
	enum move move = MOVE_NOTHING;
	struct mu_depends list;

	if (!text || !job->depend_state || mu_depends_parse(text, arena, &list, NULL) ||
	    strlen(job->depend_state) != list.count)
		return MOVE_NOTHING;
	for (size_t i = 0; i < list.count; i++) {
		struct mu_depend item = list.item[i];

		if (concerns_failed_tasks(array, &item, job->depend_state[i])) {
			if (array->group.cancelled && !item.has_task && item.kind != MU_DEPEND_AFTERANY)
				return MOVE_BLOCKED;
			item.job = rerun;
			move = MOVE_POSSIBLE;
		}
		if (i)
			mu_buf_str(out, list.any ? "?" : ",");
		mu_depend_print(&item, out);
	}
	return move;
}

static int set_dependency(struct cli *c, const Mu__JobRow *job, char *dependency, struct mu_err *err)
{
	Mu__Event event = MU__EVENT__INIT;
	Mu__JobUpdate update = MU__JOB_UPDATE__INIT;
	Mu__JobSpec spec = MU__JOB_SPEC__INIT;

	spec.dependency = dependency;
	update.spec = &spec;
	update.has_job = true;
	update.job = cli_job_family(job);
	if (job->array_job)
		update.tasks = cli_array_tasks(&c->arena, job)->tasks;
	event.kind_case = MU__EVENT__KIND_JOB_UPDATE;
	event.job_update = &update;
	return cli_ask_done(c, cli_event_request(c, &event), NULL, err);
}

static void move_dependent(struct cli *c, const struct array_result *array, const Mu__JobRow *job,
			   struct rerun *rerun)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf dependency = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf name = {0};
	struct mu_err err = {0};
	enum move move = move_dependency(&c->arena, array, rerun->array, job, &dependency);

	if (move == MOVE_NOTHING)
		return;
	if (move == MOVE_BLOCKED)
		mu_fail(&err, MU_EDEPENDENCY, "it also needs the cancelled tasks of array %u", array->id);
	else
		set_dependency(c, job, (char *)dependency.data, &err);
	cli_job_name(job, &name);
	if (!err.code) {
		mu_buf_printf(&rerun->report, "Job %s now waits for array %u.\n", (const char *)name.data,
			      rerun->array);
		return;
	}
	rerun->is_complete = false;
	mu_buf_printf(&rerun->report,
		      "Job %s does not wait for array %u: %s. Its owner can change its Dependency with "
		      "scontrol update.\n",
		      (const char *)name.data, rerun->array, err.text);
}

/* Under singleton the rerun waits for every earlier job of its name, so none of those may wait for the rerun. */
static int check_no_deadlock(struct cli *c, const struct array_result *array, const Mu__JobRow *task,
			     Mu__JobRow *const *pending, size_t count, struct mu_err *err)
{
	bool is_alternative = false;

	if (!has_singleton(&c->arena, cli_job_spec(task)->dependency, &is_alternative) || is_alternative)
		return 0;
	for (size_t i = 0; i < count; i++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf unused = {0};
		const Mu__JobRow *job = pending[i];

		if (job->uid == task->uid &&
		    mu_same_text(cli_job_spec(job)->name, cli_job_spec(task)->name) &&
		    move_dependency(&c->arena, array, array->id, job, &unused) != MOVE_NOTHING)
			return mu_fail(
			    err, MU_EDEPENDENCY,
			    "Job %u depends on array %u and has its name, so under singleton it and the "
			    "rerun would wait for each other; first run: scontrol update JobId=%u "
			    "JobName=NAME",
			    cli_job_family(job), array->id, cli_job_family(job));
	}
	return 0;
}

struct cancelled_search {
	const struct array_result *array;
	struct rerun *rerun;
	struct mu_map reported; /* a dependent array has a record for each task */
};

static void report_if_cancelled(void *arg, struct mu_view row)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf dependency = {0};
	struct cancelled_search *search = arg;
	const Mu__HistRow *record =
	    (const Mu__HistRow *)mu_pb_unpack(&mu__hist_row__descriptor, row.data, row.len, &arena);
	const Mu__JobRow *job = record ? record->job : NULL;

	if (!job || job->state != JOB_CANCELLED || job->has_canceller ||
	    job->reason != REASON_DependencyNeverSatisfied)
		return;
	enum move move = move_dependency(&arena, search->array, search->rerun->array, job, &dependency);

	if (move == MOVE_NOTHING || mu_map_get_u64(&search->reported, cli_job_family(job)))
		return;
	mu_map_put_u64(&search->reported, cli_job_family(job), search);
	search->rerun->is_complete = false;
	mu_buf_printf(
	    &search->rerun->report, "%s %u was cancelled because its dependency on array %u failed.",
	    job->array_job ? "At least one task of array" : "Job", cli_job_family(job), search->array->id);
	if (move == MOVE_POSSIBLE)
		mu_buf_printf(&search->rerun->report, " Its owner can submit it again with: --dependency=%s",
			      (const char *)dependency.data);
	mu_buf_str(&search->rerun->report, "\n");
}

/* Reports the dependent jobs that cannot be moved: those that are cancelled, and those that the caller cannot see. */
static int report_out_of_reach(struct cli *c, const struct array_result *array, struct rerun *rerun,
			       struct mu_err *err)
{
	struct cancelled_search search = {.array = array, .rerun = rerun};
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_ACCT);
	enum caller_level level = CALLER_USER;
	const Mu__ConfigRow *row = NULL;

	query.has_from_usec = query.has_to_usec = query.has_slim = query.slim = true;
	query.from_usec = array->first_failure_usec;
	query.to_usec = INT64_MAX;
	query.state = (uint32_t[]){JOB_CANCELLED};
	query.n_state = 1;
	int code = cli_query(c, &query, report_if_cancelled, &search, err);

	mu_map_clear(&search.reported);
	if (code || muster_held_config(c, &row, err) || caller_level_find(c, &level, err))
		return err->code;
	if (row->config && mu_conf_PrivateData_jobs(row->config) && level < CALLER_OPERATOR)
		mu_buf_printf(
		    &rerun->report,
		    "PrivateData hides other users' jobs. If any depend on array %u, an operator can "
		    "make them wait for array %u with: muster rerun %u\n",
		    array->id, rerun->array, array->id);
	return 0;
}

int rerun_failed_tasks(struct cli *c, uint32_t id, struct rerun *ret, struct mu_err *err)
{
	MU_CLEANUP(array_result_done) struct array_result array = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf tasks = {0};
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_JOBS);
	Mu__JobRow **pending = NULL;
	size_t count = 0;

	if (array_result_read(c, id, &array, err))
		return err->code;
	if (array.group.pending || array.group.running)
		return mu_fail(err, MU_EINVAL,
			       "Array %u has not ended: %" PRIu64 " of its tasks are in the queue; "
			       "wait for them with: muster wait %u",
			       id, array.group.pending + array.group.running, id);
	if (!array.group.failed)
		return mu_fail(err, MU_EINVAL,
			       "No task of array %u has failed; muster undo restores cancelled ones", id);
	query.state = (uint32_t[]){JOB_PENDING};
	query.n_state = 1;
	cli_job_fields_add(&query, "depend_state uid spec.dependency spec.name", &c->arena);
	if (cli_query_all(c, &query, &mu__job_row__descriptor, (void ***)&pending, &count, err))
		return err->code;

	ret->array = array.rerun;
	if (!array.rerun) {
		const Mu__JobRow *task = read_last_failed(c, &array, err);

		if (!task || check_no_deadlock(c, &array, task, pending, count, err) ||
		    submit(c, &array, remaining_dependency(&c->arena, task), &ret->array, err))
			return err->code;
	}
	mu_array_print(&array.group.failed_tasks, 0, &tasks);
	mu_buf_printf(&ret->report, "The failed tasks %u_[%.*s%s] %s submitted again as array %u.\n", id,
		      LIST_CHARS_MAX, (const char *)tasks.data, tasks.len > LIST_CHARS_MAX ? "..." : "",
		      array.rerun ? "had already been" : "were", ret->array);
	ret->is_complete = true;
	for (size_t i = 0; i < count; i++)
		move_dependent(c, &array, pending[i], ret);
	struct mu_err search_err = {0};

	if (report_out_of_reach(c, &array, ret, &search_err)) {
		ret->is_complete = false;
		mu_buf_printf(&ret->report, "Cannot look for cancelled dependent jobs: %s\n",
			      search_err.text);
	}
	return 0;
}

int muster_rerun(struct cli *c, size_t count, char **words)
{
	int left = muster_words(c, count, words, NULL, 0);
	struct rerun rerun = {0};
	struct mu_err err = {0};
	int64_t id = 0;

	if (left >= 0 && left != 1)
		cli_error(c, "usage: muster rerun ARRAY");
	if (left != 1)
		return 1;
	if (mu_number_parse("array ID", words[0], 1, UINT32_MAX, &id, &err) ||
	    rerun_failed_tasks(c, (uint32_t)id, &rerun, &err))
		return cli_failed(c, &err);
	fputs((const char *)rerun.report.data, c->out);
	mu_buf_free(&rerun.report);
	return rerun.is_complete ? 0 : 1;
}
