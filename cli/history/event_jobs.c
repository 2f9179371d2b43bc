/* cli/history/event_jobs.c: see event_jobs.h. */
#include "cli/history/event_jobs.h"

#include <stdlib.h>
#include <string.h>

#include "cli/args/filter.h"
#include "cli/client/ask.h"
#include "cli/format/job_lookup.h"
#include "cli/format/array.h"
#include "proto/value/array.h"

static int refuse(const char *word, struct mu_err *err)
{
	return mu_fail(
	    err, MU_EJOBID,
	    "Invalid job id specified: %s; expected the ID of a job, a job array or one array task", word);
}

static int add_job(struct cli *c, const char *word, struct mu_buf *list, struct mu_err *err)
{
	const char *id;
	int code = cli_job_lookup(c, word, &id, err);

	if (!code)
		mu_buf_add(list, &id, sizeof id);
	return code;
}

static int add_word(struct cli *c, const char *word, struct mu_buf *list, struct mu_err *err)
{
	size_t count = 0;
	char **parts = cli_split_ids(&c->arena, word, &count);
	bool has_only_ids = word[strspn(word, "0123456789_+,")] == 0;
	int code = count ? 0 : refuse(word, err);

	/* A job's name may have commas too. */
	if (count > 1 && !has_only_ids && add_job(c, word, list, &(struct mu_err){0}) == 0)
		return 0;
	for (size_t i = 0; !code && i < count; i++)
		code = add_job(c, parts[i], list, err);
	return code;
}

int event_jobs_parse(struct cli *c, const char *const *words, size_t count, struct event_jobs *ret,
		     struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};

	for (size_t i = 0; i < count; i++) {
		int code = add_word(c, words[i], &list, err);

		if (code)
			return code;
	}
	*ret = (struct event_jobs){.count = list.len / sizeof(char *)};
	if (list.len)
		ret->word = mu_arena_dup(&c->arena, list.data, list.len);
	return 0;
}

static bool lists_task(const char *list, const char *task)
{
	struct mu_tasks tasks;
	int64_t index;

	if (!list || !task || mu_number_parse("task", task, 0, UINT32_MAX, &index, NULL) ||
	    mu_tasks_parse(list, UINT32_MAX, &tasks, NULL))
		return false;
	bool listed = mu_tasks_ordinal(&tasks, (uint32_t)index) != UINT32_MAX;

	mu_tasks_free(&tasks);
	return listed;
}

/* The latest job with this NUMBER, or NULL. */
static int find_record(struct cli *c, uint32_t number, const Mu__JobRow **ret, struct mu_err *err)
{
	Mu__Query query = MU__QUERY__INIT;
	void **rows;
	size_t count;

	query.has_what = query.has_exact_job = query.exact_job = true;
	query.what = MU__WHAT__WHAT_ACCT;
	cli_filter_job(c, &query, number);
	int code = cli_query_all(c, &query, &mu__hist_row__descriptor, &rows, &count, err);

	if (code)
		return code;
	*ret = NULL;
	for (size_t i = 0; i < count; i++) {
		const Mu__JobRow *job = ((Mu__HistRow *)rows[i])->job;

		if (job && job->id == number && (!*ret || job->submit_pos > (*ret)->submit_pos))
			*ret = job;
	}
	return 0;
}

static bool has_part(const Mu__JobRow *job, const struct cli_job_id *id)
{
	if (id->has_component)
		return job->het_job == id->job && id->component < job->het_count;
	if (id->has_task)
		return job->array_job == id->job && job->spec && lists_task(job->spec->array, id->tasks);
	return true;
}

int event_jobs_find(struct cli *c, struct event_jobs *jobs, struct mu_err *err)
{
	jobs->id = mu_arena_alloc(&c->arena, (jobs->count + 1) * sizeof *jobs->id);
	jobs->number = mu_arena_alloc(&c->arena, (jobs->count + 1) * sizeof *jobs->number);
	for (size_t i = 0; i < jobs->count; i++) {
		struct cli_job_id *id = &jobs->id[i];
		const Mu__JobRow *job;

		if (cli_job_id_parse(&c->arena, jobs->word[i], id, NULL))
			return refuse(jobs->word[i], err);
		int code = find_record(c, id->job, &job, err);

		if (code)
			return code;
		if (!job)
			return mu_fail(err, MU_EJOBID, "Invalid job id specified: %s; no such job exists",
				       jobs->word[i]);
		if (!has_part(job, id))
			return refuse(jobs->word[i], err);
		jobs->number[i] = job->id;
		if (i == 0 || job->submit_pos < jobs->submit_pos)
			jobs->submit_pos = job->submit_pos;
		/* Before a task had an ID of its own, events named it by its array. */
		if (job->has_array_task && job->array_job != job->id)
			*id = (struct cli_job_id){.job = job->array_job,
						  .has_task = true,
						  .tasks = mu_arena_printf(&c->arena, "%u", job->array_task)};
	}
	return 0;
}

/* JOB is the row of NUMBER, or NULL. Without TASKS, the whole row is meant. */
static bool names(const struct cli_job_id *id, uint32_t number, const Mu__JobRow *job, const char *tasks)
{
	bool is_member = number == id->job || (job && (job->array_job == id->job || job->het_job == id->job));

	if (id->has_component)
		return number == id->job + id->component;
	return is_member && (!id->has_task || !tasks || lists_task(tasks, id->tasks));
}

static bool is_chosen(const struct event_jobs *jobs, uint32_t number, const Mu__JobRow *job,
		      const char *tasks)
{
	for (size_t i = 0; i < jobs->count; i++)
		if (names(&jobs->id[i], number, job, tasks))
			return true;
	return false;
}

/* Whether STATE is wanted. A range of tasks is reduced to those that are. */
static bool select_state(const struct event_jobs *jobs, struct event_state *state, struct mu_arena *arena)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits tasks = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	Mu__JobStateChange change = *state->change;
	uint32_t array = 0;

	for (size_t i = 0; i < jobs->count; i++) {
		const struct cli_job_id *id = &jobs->id[i];

		if (!names(id, change.job, state->job, change.array_tasks))
			continue;
		if (!id->has_task)
			return true;
		array = id->job;
		mu_bits_set(&tasks, (uint32_t)strtoul(id->tasks, NULL, 10));
	}
	if (!array)
		return false;
	mu_array_print(&tasks, 0, &text);
	change.array_tasks = mu_arena_strdup(arena, (char *)text.data);
	state->change = mu_arena_dup(arena, &change, sizeof change);
	state->name = cli_job_id_text(
	    arena, &(struct cli_job_id){.job = array, .has_task = true, .tasks = change.array_tasks});
	return true;
}

bool event_jobs_select(const struct event_jobs *jobs, struct mu_arena *arena, struct event_changes *changes)
{
	size_t kept = 0, kept_states = 0;

	for (size_t i = 0; i < changes->count; i++) {
		struct event_change change = changes->item[i];

		if (is_chosen(jobs, change.job_id, change.job, change.tasks))
			changes->item[kept++] = change;
	}
	for (size_t i = 0; i < changes->states.count; i++) {
		struct event_state state = changes->states.item[i];

		if (select_state(jobs, &state, arena))
			changes->states.item[kept_states++] = state;
	}
	if (kept)
		changes->count = kept;
	changes->states.count = kept_states;
	return kept || kept_states;
}
