/* cli/history/why_array.c: see why_array.h. */
#include "cli/history/why_array.h"

#include "cli/args/filter.h"
#include "cli/client/ask.h"
#include "cli/client/query.h"
#include "cli/format/array.h"
#include "cli/history/job_group.h"
#include "proto/schema/message_new.h"
#include "proto/value/array.h"
#include "proto/value/depend.h"
#include "proto/value/states.h"

enum { LIST_CHARS_MAX = 60 };

static void add_task(void *tasks, const Mu__JobRow *task)
{
	mu_bits_set(tasks, task->array_task);
}

/* Prints the tasks of ARRAY among ROWS that have STATE, or with RESTARTED those that have run more than once. */
static void print_tasks(struct cli *c, uint32_t array, void *const *rows, size_t count, uint32_t state,
			bool restarted)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits tasks = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};

	for (size_t i = 0; i < count; i++) {
		const Mu__JobRow *j = ((const Mu__HistRow *)rows[i])->job;

		if (j && j->array_job == array && (restarted ? j->restarts > 0 : j->state == state))
			cli_job_each(j, add_task, &tasks);
	}
	if (!mu_bits_count(&tasks))
		return;
	mu_array_print(&tasks, 0, &list);
	fprintf(c->out, " %u %s: %u_[%.*s%s].", mu_bits_count(&tasks),
		restarted ? "restarted" : mu_job_state_long(state), array, LIST_CHARS_MAX,
		(const char *)list.data, list.len > LIST_CHARS_MAX ? "..." : "");
}

int why_print_array(struct cli *c, const Mu__JobRow *job, uint32_t *ret_id, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf name = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits states = {0};
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_ACCT);
	void **rows;
	size_t count;

	cli_filter_job(c, &query, job->array_job);
	int rc = cli_query_all(c, &query, &mu__hist_row__descriptor, &rows, &count, err);

	if (rc)
		return rc;
	for (size_t i = 0; i < count; i++)
		if (((const Mu__HistRow *)rows[i])->job)
			mu_bits_set(&states, ((const Mu__HistRow *)rows[i])->job->state & UINT8_MAX);
	fprintf(c->out, "The tasks of array %u:", job->array_job);
	for (uint32_t state = mu_bits_next(&states, 0); state != UINT32_MAX;
	     state = mu_bits_next(&states, state + 1))
		print_tasks(c, job->array_job, rows, count, state, false);
	print_tasks(c, job->array_job, rows, count, 0, true);
	for (size_t i = 0; i < count; i++) {
		const Mu__JobRow *task = ((const Mu__HistRow *)rows[i])->job;

		if (task && task->array_job == job->array_job && job_has_failed(task) &&
		    (!job_has_failed(job) || task->array_task < job->array_task))
			job = task;
	}
	if (job_has_failed(job))
		fprintf(c->out, " Once all have ended, muster rerun %u runs the failed ones again.",
			job->array_job);
	*ret_id = job->id;
	cli_job_name(job, &name);
	fprintf(c->out, " The rest is about %s alone; muster why %u_INDEX explains another task.\n",
		(const char *)name.data, job->array_job);
	return 0;
}

struct task_search {
	struct mu_arena *arena;
	struct mu_depend item;
	Mu__WaitJob *found;
};

/* A cancelled task counts before a failed one, because muster rerun does not repeat it. */
static void take_unsuccessful(void *arg, const Mu__JobRow *task)
{
	struct task_search *s = arg;
	uint32_t index = cli_job_first_task(task);

	if (task->array_job != s->item.job || (s->item.has_task && index != s->item.task))
		return;
	if (task->state != JOB_CANCELLED && (s->found || !job_has_failed(task)))
		return;
	if (!s->found)
		s->found = mu_message_new(&mu__wait_job__descriptor, s->arena);
	s->found->has_job = s->found->has_state = true;
	s->found->job = task->id;
	s->found->state = task->state;
	s->found->id = mu_arena_printf(s->arena, "%u_%u", task->array_job, index);
	s->found->user = mu_arena_strdup(s->arena, task->user);
}

void why_name_failed_tasks(struct cli *c, const Mu__JobRow *job, const Mu__WaitRow *wait)
{
	for (size_t i = 0; wait && i < wait->n_obstacle; i++) {
		Mu__Obstacle *o = wait->obstacle[i];
		struct mu_depends list;

		if (!o->item || !o->item->never || !o->item->item ||
		    mu_depends_parse(o->item->item, &c->arena, &list, NULL) || list.count != 1)
			continue;
		struct task_search s = {.arena = &c->arena, .item = list.item[0]};

		if (s.item.kind == MU_DEPEND_AFTERCORR && job->array_job && !s.item.has_task) {
			s.item.has_task = true;
			s.item.task = cli_job_first_task(job);
		}
		if ((s.item.kind != MU_DEPEND_AFTEROK && s.item.kind != MU_DEPEND_AFTERCORR) ||
		    job_group_read_tasks(c, &s.item.job, 1, take_unsuccessful, &s, &(struct mu_err){0}) ||
		    !s.found)
			continue;
		o->job = mu_arena_dup(&c->arena, (const void *)&s.found, sizeof(void *));
		o->n_job = o->job_count = 1;
		o->has_job_count = true;
	}
}
