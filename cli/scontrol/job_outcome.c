/* cli/scontrol/job_outcome.c: see job_outcome.h. */
#include "cli/scontrol/job_outcome.h"

#include <stdlib.h>
#include <string.h>

#include "cli/args/filter.h"
#include "cli/client/ask.h"
#include "cli/client/caller.h"
#include "cli/client/query_fields.h"
#include "cli/format/array.h"
#include "cli/format/column.h"
#include "cli/format/job_field.h"
#include "proto/base/compare.h"
#include "proto/value/states.h"

enum { DETAILED_IDS_MAX = 100, KINDS_MAX = 32 };

struct job_outcome job_outcome_prepare(struct scontrol *s, enum job_action action,
				       const struct cli_job_id *ids, size_t count)
{
	struct job_outcome outcome = {.scontrol = s, .action = action};
	Mu__Query query = MU__QUERY__INIT;

	/* A caller that collects the result, such as the REST server, wants only the controllers' answer. */
	if (!count || count > DETAILED_IDS_MAX || s->cli->result)
		return outcome;
	query.has_what = query.has_slim = query.slim = 1;
	query.what = MU__WHAT__WHAT_JOBS;
	cli_job_fields_add(
	    &query, "priority node_count requeue_after start_usec spec.batch spec.requeue spec.requested",
	    &s->cli->arena);
	for (size_t i = 0; i < count; i++)
		cli_filter_id(s->cli, &query, &ids[i]);
	outcome.has_rows = !cli_query_all(s->cli, &query, &mu__job_row__descriptor, &outcome.rows,
					  &outcome.count, &(struct mu_err){0});
	/* Without the rows, only what the controllers refuse is an error. */
	if (!outcome.has_rows)
		outcome.count = 0;
	return outcome;
}

static bool is_edit(enum job_action action)
{
	return action == JOB_ACTION_UPDATE || action == JOB_ACTION_HOLD;
}

/* The code with which JOB's state refuses ACTION, or 0. */
static int refusal_by_state(enum job_action action, const Mu__JobRow *job)
{
	if (action == JOB_ACTION_TOP)
		return 0;
	if (action != JOB_ACTION_REQUEUE && cli_job_is_finished(job))
		return MU_EALREADYDONE;
	if (!is_edit(action) && job->state == JOB_PENDING)
		return MU_EPENDING;
	return action == JOB_ACTION_RESUME && job->state == JOB_RUNNING ? MU_ENOTSUSPENDED : 0;
}

static bool is_about_state(int code)
{
	return code == MU_EALREADYDONE || code == MU_EPENDING || code == MU_ENOTSUSPENDED;
}

static bool allows_requeue(const Mu__JobRow *job)
{
	return cli_job_field_get(JOB_FIELD_requeue, &(struct cli_cell){.job = job}, NULL) != 0;
}

/* JOB is NULL if its row is not known. The result is TEXT itself unless Slurm has words for the case. */
static const char *wording(const struct job_outcome *outcome, const Mu__JobRow *job, int code,
			   const char *text)
{
	bool is_interactive = job && !job->het_offset && !cli_job_spec(job)->batch;
	bool is_held = job && job->state == JOB_PENDING && !job->priority;

	if (!code)
		return "No error";
	if (code == MU_EALREADYDONE && is_edit(outcome->action))
		return "Job has already finished";
	if (code == MU_EDISABLED && outcome->action == JOB_ACTION_TOP && is_held)
		return "Job is in held state, pending scheduler release";
	if ((code == MU_EPENDING || code == MU_EDISABLED) && outcome->action == JOB_ACTION_REQUEUE &&
	    is_interactive && allows_requeue(job))
		return "Only batch jobs are accepted or processed";
	bool is_standard = code == MU_EJOBID || (code == MU_EPERM && !is_edit(outcome->action));

	return is_standard || !text || !*text ? mu_strerror(code) : text;
}

/* ---- arrays ---- */

/* The tasks of an array that have one outcome. */
struct kind {
	const char *words;
	int code;
	struct mu_buf tasks; /* uint32_t */
};

static void add_task(void *tasks, const Mu__JobRow *task)
{
	mu_buf_add(tasks, &task->array_task, sizeof task->array_task);
}

static int compare_kinds(const void *left, const void *right)
{
	return mu_compare_u32(((const struct kind *)left)->tasks.data,
			      ((const struct kind *)right)->tasks.data);
}

static void print_kind(struct scontrol *s, uint32_t array, const struct kind *kind)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	const uint32_t *task = (const uint32_t *)kind->tasks.data;
	size_t count = kind->tasks.len / sizeof *task;

	for (size_t first = 0, last = 0; first < count; first = ++last) {
		while (last + 1 < count && task[last + 1] == task[last] + 1)
			last++;
		mu_buf_printf(&list, "%s%u", first ? "," : "", task[first]);
		if (last > first)
			mu_buf_printf(&list, "-%u", task[last]);
	}
	scontrol_complain(s, "%u_%s: %s\n", array, (char *)list.data, kind->words);
}

static const Mu__JobVerdict *verdict_on(const struct job_outcome *outcome, const Mu__JobRow *job)
{
	return outcome->task_verdicts ? mu_map_get_u64(outcome->task_verdicts, job->id) : NULL;
}

/* Sorts the tasks that ID names into KINDS, and returns how many of those there are. */
static size_t group_tasks(const struct job_outcome *outcome, const struct cli_job_id *id, int code,
			  const char *text, struct kind *kinds)
{
	size_t count = 0;

	for (size_t i = 0; i < outcome->count; i++) {
		const Mu__JobRow *job =
		    cli_job_named(&outcome->scontrol->cli->arena, outcome->rows[i], id, 1);

		if (!job || job->array_job != id->job || (!job->has_array_task && !job->n_array_run))
			continue;
		/* In Slurm, a task that was cancelled while its array went on waiting has no record to refuse. */
		if (job->state == JOB_CANCELLED && !job->start_usec && job->id != job->array_job)
			continue;
		int by_state = refusal_by_state(outcome->action, job);
		const Mu__JobVerdict *verdict = verdict_on(outcome, job);
		int own = verdict ? verdict->code : code;
		const char *words = verdict ? verdict->text : text;
		size_t k = 0;

		if (by_state) {
			own = by_state;
			words = NULL;
		}
		while (k < count && kinds[k].code != own)
			k++;
		if (k == KINDS_MAX)
			continue;
		if (k == count)
			kinds[count++] = (struct kind){wording(outcome, job, own, words), own, {0}};
		cli_job_each(job, add_task, &kinds[k].tasks);
	}
	return count;
}

/* Returns -1 if ID names no tasks of an array, and else the exit code. */
static int report_array(const struct job_outcome *outcome, const struct cli_job_id *id, int code,
			const char *text)
{
	struct kind kinds[KINDS_MAX];
	size_t count = group_tasks(outcome, id, code, text, kinds);

	if (!count)
		return -1;
	bool failed = count > 1 || kinds[0].code;

	for (size_t k = 0; k < count; k++)
		qsort(kinds[k].tasks.data, kinds[k].tasks.len / sizeof(uint32_t), sizeof(uint32_t),
		      mu_compare_u32);
	qsort(kinds, count, sizeof *kinds, compare_kinds);
	for (size_t k = 0; k < count; k++) {
		if (failed && (kinds[k].code || outcome->action != JOB_ACTION_UPDATE))
			print_kind(outcome->scontrol, id->job, &kinds[k]);
		mu_buf_free(&kinds[k].tasks);
	}
	return failed ? 1 : 0;
}

size_t job_outcome_unexplained(const struct job_outcome *outcome, const struct cli_job_id *id, int code,
			       Mu__ArrayTasks ***ret_tasks)
{
	struct mu_arena *arena = &outcome->scontrol->cli->arena;
	bool in_doubt = code ? is_about_state(code) : outcome->action == JOB_ACTION_RESUME;
	size_t count = 0;

	if (!in_doubt || outcome->action == JOB_ACTION_TOP)
		return 0;
	*ret_tasks = (Mu__ArrayTasks **)mu_arena_alloc(arena, (outcome->count + 1) * sizeof(void *));
	for (size_t i = 0; i < outcome->count; i++) {
		const Mu__JobRow *job = cli_job_named(arena, outcome->rows[i], id, 1);

		if (job && job->array_job == id->job && !refusal_by_state(outcome->action, job))
			(*ret_tasks)[count++] = cli_array_tasks(arena, job);
	}
	return count;
}

/* ---- single jobs ---- */

static const Mu__JobRow *row_of(const struct job_outcome *outcome, const struct cli_job_id *id)
{
	bool is_number = !id->has_task && !id->has_component;

	for (size_t i = 0; i < outcome->count; i++) {
		const Mu__JobRow *job = outcome->rows[i];

		if (is_number ? job->id == id->job : cli_id_names(id, job))
			return job;
	}
	return NULL;
}

uint32_t job_outcome_nodes_before(const struct job_outcome *outcome, const struct cli_job_id *id)
{
	const Mu__JobRow *job = row_of(outcome, id);

	return job ? job->node_count : 0;
}

static bool belongs_to_other_user(struct scontrol *s, const struct cli_job_id *id)
{
	Mu__JobRow **rows;
	size_t count;

	return !scontrol_load_jobs(s, id, 1, false, &rows, &count, &(struct mu_err){0}) &&
	       rows[0]->uid != cli_uid();
}

/* Slurm's messages, which include those of a submit filter, keep their suffix " for job N". */
static void print_refusal(struct scontrol *s, const char *name, int code, const char *text, const char *words)
{
	const char *standard = mu_strerror(code);
	size_t len = strlen(standard);
	bool extends_standard = strncmp(words, standard, len) == 0;

	if (code == MU_EFILTER || words != text || (extends_standard && !words[len]))
		scontrol_complain(s, "%s for job %s\n", words, name);
	else if (extends_standard && strchr(":;", words[len]))
		scontrol_complain(s, "%s for job %s%s\n", standard, name, words + len);
	else
		scontrol_complain(s, "Job %s: %s\n", name, words);
}

int job_outcome_report(const struct job_outcome *outcome, const struct cli_job_id *id, int code,
		       const char *text)
{
	struct scontrol *s = outcome->scontrol;

	if (code == MU_ESUSPENDED && outcome->action == JOB_ACTION_SUSPEND)
		code = 0;
	/* A refusal that is not about the state is the same for all tasks. */
	bool by_task = outcome->action != JOB_ACTION_TOP && (!code || is_about_state(code));
	int exit_code = by_task ? report_array(outcome, id, code, text) : -1;

	if (exit_code >= 0)
		return exit_code;
	const Mu__JobRow *job = row_of(outcome, id);
	const char *name = cli_job_id_text(&s->cli->arena, id);

	if (!code && job && outcome->action == JOB_ACTION_HOLD)
		code = refusal_by_state(outcome->action, job);
	/* Among several names, the controllers do not report a task that its array lacks. */
	if (!code && id->has_task && outcome->has_rows && !job)
		code = MU_EJOBID;
	if (!code)
		return 0;
	bool is_wrong_user = code == MU_EPERM && is_edit(outcome->action) && belongs_to_other_user(s, id);
	const char *words = is_wrong_user ? mu_strerror(MU_EUSER) : wording(outcome, job, code, text);

	if (id->has_task && outcome->action != JOB_ACTION_TOP && (code == MU_EJOBID || code == MU_EPERM)) {
		scontrol_complain(s, "%u_%s: %s\n", id->job, id->tasks, words);
		return 1;
	}
	print_refusal(s, name, code, text, words);
	if (outcome->action == JOB_ACTION_HOLD)
		scontrol_complain(s, "slurm_suspend error: %s\n", words);
	return 1;
}

/* As in slurmrestd, tasks that have ended are no error while others take the update. */
static int report_first_refusal(const struct job_outcome *outcome, const struct cli_job_id *id,
				const Mu__Reply *reply)
{
	for (size_t i = 0; i < reply->n_verdict; i++)
		if (reply->verdict[i]->job && reply->verdict[i]->code != MU_EALREADYDONE)
			return job_outcome_report(outcome, id, reply->verdict[i]->code,
						  reply->verdict[i]->text);
	return job_outcome_report(outcome, id, reply->code, reply->text);
}

int job_outcome_report_tasks(const struct job_outcome *outcome, const struct cli_job_id *id,
			     const Mu__Reply *reply)
{
	MU_CLEANUP(mu_map_clear) struct mu_map verdicts = {0};
	struct job_outcome by_task = *outcome;
	size_t count = reply->n_verdict;

	if (outcome->scontrol->cli->result)
		return report_first_refusal(outcome, id, reply);
	if (!reply->verdict[count - 1]->job) {
		count--;
		scontrol_complain(outcome->scontrol,
				  "scontrol: warning: job %u has too many started tasks to list all that "
				  "refuse the update; "
				  "check them with squeue -r\n",
				  id->job);
	}
	if (!count)
		return job_outcome_report(outcome, id, reply->code, reply->text);
	for (size_t i = 0; i < count; i++)
		mu_map_put_u64(&verdicts, reply->verdict[i]->job, reply->verdict[i]);
	by_task.task_verdicts = &verdicts;
	if (report_array(&by_task, id, reply->code, reply->text) > 0)
		return 1;
	/* Without the rows, the first refusal stands for all. */
	return job_outcome_report(outcome, id, reply->verdict[0]->code, reply->verdict[0]->text);
}

int job_outcome_report_next(struct job_outcome *outcome, const struct cli_job_id *id, uint32_t number,
			    const Mu__Reply *reply)
{
	if (!reply->n_verdict)
		return job_outcome_report(outcome, id, reply->code, reply->text);
	const Mu__JobVerdict *next =
	    outcome->verdicts_used < reply->n_verdict ? reply->verdict[outcome->verdicts_used] : NULL;
	/* The tasks of an array share one number, so an unknown one may be a later name's. */
	bool is_own = next && next->job == number && !(next->code == MU_EJOBID && row_of(outcome, id));

	if (!is_own)
		return job_outcome_report(outcome, id, 0, NULL);
	outcome->verdicts_used++;
	return job_outcome_report(outcome, id, next->code, next->text);
}
