/* cli/history/rerun.c: see rerun.h. */
#include "cli/history/rerun.h"

#include <inttypes.h>
#include <string.h>

#include "cli/args/words.h"
#include "cli/client/event_request.h"
#include "cli/client/failure.h"
#include "cli/client/query.h"
#include "cli/client/query_fields.h"
#include "cli/format/array.h"
#include "cli/format/column.h"
#include "log/client/restore.h"
#include "proto/base/compare.h"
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
	if (!job_has_failed(task) || task->end_usec < array->last_failure_usec)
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

static int submit(struct cli *c, const struct array_result *array, uint32_t *ret_id, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf tasks = {0};
	Mu__Request request = MU__REQUEST__INIT;
	Mu__RestoreAsk ask = MU__RESTORE_ASK__INIT;
	Mu__Reply *reply = NULL;

	mu_array_print(&array->group.failed_tasks, array->throttle, &tasks);
	ask.has_job = true;
	ask.job = array->last_failed;
	ask.tasks = (char *)tasks.data;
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
	cli_job_fields_add(&query, "depend_state spec.dependency", &c->arena);
	if (cli_query_all(c, &query, &mu__job_row__descriptor, (void ***)&pending, &count, err))
		return err->code;

	ret->array = array.rerun;
	if (!array.rerun && submit(c, &array, &ret->array, err))
		return err->code;
	mu_array_print(&array.group.failed_tasks, 0, &tasks);
	mu_buf_printf(&ret->report, "The failed tasks %u_[%.*s%s] %s submitted again as array %u.\n", id,
		      LIST_CHARS_MAX, (const char *)tasks.data, tasks.len > LIST_CHARS_MAX ? "..." : "",
		      array.rerun ? "had already been" : "were", ret->array);
	ret->is_complete = true;
	for (size_t i = 0; i < count; i++)
		move_dependent(c, &array, pending[i], ret);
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
