/* See answers.h. */
#include "tests/sched/runner/answers.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/value/array.h"
#include "proto/value/states.h"
#include "proto/value/why.h"
#include "sched/explain/change_trial.h"
#include "sched/explain/describe.h"
#include "sched/explain/forecast.h"
#include "sched/state/resv.h"
#include "sched/why.h"
#include "tests/sched/runner/agents.h"

#define SECOND INT64_C(1000000)

/* A job without an expected start must not start within this time. */
enum { NO_START_SEC = 2 * 86400 };
enum { JOBS_MAX = 8 };

struct answer {
	Mu__WhyRow why;
	int64_t start_usec; /* 0: none is given */
	const char *text;
	const struct sch_forecast *forecast; /* until time passes */
	uint32_t array, task;		     /* of a record whose tasks aftercorr will tell apart; else 0 */
};

typedef bool (*branch_fn)(struct story *s, const void *arg);

/* Runs FN in a child process, whose changes to the story are lost. */
static bool branch(struct story *s, branch_fn fn, const void *arg)
{
	int status = 0;

	fflush(stdout);
	pid_t child = fork();

	if (child == 0) {
		bool ok = fn(s, arg);

		if (s->h.failure[0])
			fprintf(stderr, "FAILED %s (line %u)\n", s->h.failure, s->line);
		fflush(stdout);
		_exit(ok ? 0 : 1);
	}
	return child > 0 && waitpid(child, &status, 0) == child && status == 0;
}

static bool elapse_until(struct story *s, int64_t usec)
{
	int64_t sec = MAX(howmany(usec - s->h.now_usec, SECOND), 0);

	return act_elapse(s, (char *[]){mu_arena_printf(&s->arena, "%lld", (long long)sec), NULL});
}

/* When JOB, or a task of that record, first started from entry FIRST on; 0: it did not. */
static int64_t real_start(const struct story *s, size_t first, uint32_t job)
{
	for (size_t i = first; i < s->h.count; i++) {
		MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
		const struct h_event *entry = &s->h.event[i];
		const Mu__Event *event =
		    (Mu__Event *)mu_pb_unpack(&mu__event__descriptor, entry->bytes, entry->len, &arena);

		if (event->kind_case != MU__EVENT__KIND_DECIDED)
			continue;
		for (size_t k = 0; k < event->decided->n_start; k++) {
			const Mu__Start *start = event->decided->start[k];

			/* The components of a heterogeneous job have consecutive IDs. */
			if (job >= start->job && job <= start->job + start->n_with)
				return entry->time_usec;
		}
	}
	return 0;
}

/* The answer about a record is about its first task, and aftercorr moves that to a new record. The task must not have
 * been purged. */
static int64_t first_task_start(const struct story *s, const struct answer *answer)
{
	for (uint32_t id = answer->array; id < sch_cluster(s->h.st)->next_job_id; id++) {
		const Mu__JobRow *job = sch_job(s->h.st, id);

		if (job && job->array_job == answer->array && !job->n_array_run &&
		    job->array_task == answer->task)
			return job->state == JOB_PENDING ? 0 : job->start_usec;
	}
	return 0;
}

static bool report(const struct story *s, const struct answer *answer, const char *problem)
{
	fprintf(stderr, "FAILED %s (line %u)\nJob %u %s\n", problem, s->line, answer->why.wait->job,
		answer->text);
	return false;
}

static bool check_start(struct story *s, const struct answer *answer, const char *what, int64_t expected_usec,
			int64_t real_usec)
{
	if (real_usec == expected_usec)
		return true;
	return report(
	    s, answer,
	    mu_arena_printf(&s->arena, "%s: the start is at %lld, not %lld", what,
			    (long long)(real_usec ? (real_usec - s->start_usec) / SECOND : -1),
			    (long long)(expected_usec ? (expected_usec - s->start_usec) / SECOND : -1)));
}

/* ---- advice ---- */

struct trial {
	const struct answer *answer;
	const Mu__Help *help;
};

/* The word of `update` that follows HELP; NULL if it needs a new submission. */
static char *update_word(struct story *s, const Mu__Help *help)
{
	static const char *const prefixes[][2] = {
	    {"TimeLimit", "-t"},
	    {"NumNodes", "-N"},
	    {"NumTasks", "-n"},
	    {"CPUsPerTask", "-c"},
	    {"MinMemoryNode", "--mem="},
	    {"MinMemoryCPU", "--mem-per-cpu="},
	    {"TasksPerNode", "--ntasks-per-node="},
	    {"Partition", "-p"},
	    {"QOS", "-q"},
	    {"StartTime", ""},
	    {"Dependency", "clear=dependency"},
	    {"Features", "clear=features"},
	    {"ReservationName", "clear=reservation"},
	    {"ReqNodeList", "clear=nodes_required"},
	    {"ExcNodeList", "clear=nodes_excluded"},
	    {"Licenses", "clear=licenses"},
	    {"Contiguous", "clear=contiguous"},
	    {"Account", "-A"},
	    {"Borrow", "--borrow="},
	    {"Nice", "--nice="},
	    {"TimeMin", "--time-min="},
	    {"ArrayTaskThrottle", "throttle="},
	};

	if (strcmp(help->what, "ReservationName") == 0 && *help->to)
		return mu_arena_printf(&s->arena, "--reservation=%s", help->to);
	for (size_t i = 0; i < sizeof prefixes / sizeof *prefixes; i++)
		if (strcmp(help->what, prefixes[i][0]) == 0)
			return mu_arena_printf(&s->arena, "%s%s", prefixes[i][1], help->to);
	if (!help->update || strncmp(help->update, "Gres=", strlen("Gres=")) != 0)
		return NULL;
	return mu_arena_printf(&s->arena, "--gres=%s", help->update + strlen("Gres="));
}

static bool follow_advice(struct story *s, const void *arg)
{
	const struct trial *trial = arg;
	uint32_t id = trial->answer->why.wait->job;
	uint32_t changed_id = trial->help->job ? trial->help->job : id;
	const Mu__JobRow *job = sch_job(s->h.st, id);
	bool is_release = strcmp(trial->help->what, "Hold") == 0;
	char *word[] = {(char *)(is_release ? "release" : "update"),
			mu_arena_printf(&s->arena, "%u", changed_id),
			is_release ? (char *)"user=root" : update_word(s, trial->help),
			mu_arena_printf(&s->arena, "user=%s", job->user)};
	size_t count = is_release ? 3 : 4;
	size_t first = s->h.count;

	if (!word[2])
		return true;
	const char *tasks = sch__tasks_to_change(sch__job(s->h.st, id), &s->arena);

	if (tasks && !is_release && strcmp(trial->help->what, "ArrayTaskThrottle") != 0)
		word[1] = mu_arena_printf(&s->arena, "%u_[%s]", id, tasks);
	const char *what = mu_arena_printf(&s->arena, "advice %s %s", word[0], word[2]);

	if (!story_run_words(s, word, count) || !elapse_until(s, trial->help->start_usec))
		return report(s, trial->answer, what);
	puts("count advice-followed 1");
	if (trial->help->saved_usec &&
	    trial->help->saved_usec != trial->answer->start_usec - trial->help->start_usec)
		return report(s, trial->answer, "the advice saves another time");
	int64_t real_usec =
	    trial->answer->array ? first_task_start(s, trial->answer) : real_start(s, first, id);

	return check_start(s, trial->answer, what, trial->help->start_usec, real_usec);
}

/* ---- causes ---- */

/* Runs an action as root. It may be refused, as when a job is named twice. */
static void act(struct story *s, const char *verb, const char *subject, const char *argument)
{
	char *word[] = {(char *)"try", (char *)verb, mu_arena_strdup(&s->arena, subject),
			mu_arena_strdup(&s->arena, argument), NULL};

	(void)story_run_words(s, word, 4);
}

/* The ID of an array would name all its tasks, of which the explained job may be one. */
static void act_on_record(struct story *s, const char *verb, uint32_t id)
{
	const struct sch_job *job = sch__job(s->h.st, id);
	const char *tasks = job ? sch__tasks_to_change(job, &s->arena) : NULL;

	act(s, verb,
	    tasks ? mu_arena_printf(&s->arena, "%u_[%s]", id, tasks) : mu_arena_printf(&s->arena, "%u", id),
	    "user=root");
}

static void cancel_all(struct story *s, Mu__WaitJob *const *jobs, size_t count)
{
	for (size_t i = 0; i < count; i++)
		act_on_record(s, "cancel", jobs[i]->job);
}

/* False if the answer does not name all of O, or it takes a change of the configuration. */
static bool remove_obstacle(struct story *s, uint32_t id, const Mu__Obstacle *o)
{
	const char *job = mu_arena_printf(&s->arena, "%u", id);

	switch (o->kind) {
	case MU__OBSTACLE_KIND__OBSTACLE_HOLD:
		act(s, "release", job, "user=root");
		return true;
	case MU__OBSTACLE_KIND__OBSTACLE_DEPENDENCY:
		act(s, "update", job, "clear=dependency");
		return true;
	case MU__OBSTACLE_KIND__OBSTACLE_BEGIN_TIME:
		act(s, "update", job, "now");
		return !o->name; /* A schedule takes another scrontab. */
	case MU__OBSTACLE_KIND__OBSTACLE_NODES_DOWN:
		act(s, "node", o->node_list, "resume");
		for (size_t i = 0; i < o->n_node; i++)
			for (size_t k = sch_node(s->h.st, o->node[i]->name)->n_gpu_drain; k-- > 0;)
				act(s, "node", o->node[i]->name,
				    mu_arena_printf(
					&s->arena, "gpus=%u",
					sch_node(s->h.st, o->node[i]->name)->gpu_drain[k]->index));
		return true;
	case MU__OBSTACLE_KIND__OBSTACLE_RESERVATION:
		act(s, "resv", o->name, "delete");
		return !sch__resv(s->h.st, o->name);
	default:
		cancel_all(s, o->job, o->n_job);
		cancel_all(s, o->queued, o->n_queued);
		return o->n_job && o->n_job == o->job_count && o->n_queued < SCH_DESCRIBE_JOBS_MAX;
	}
}

/* Jobs that would have started after it could take the room that a removed cause leaves. */
static void hold_later_jobs(struct story *s, const struct answer *answer)
{
	const struct sch_job *own = sch__job(s->h.st, answer->why.wait->job);
	uint32_t own_order = sch__forecast_run(answer->forecast, own, NULL)->order;
	uint64_t id = 0;

	for (const struct sch_job *job; (job = sch__job_from(s->h.st, id + 1, &id));) {
		uint32_t order = sch__forecast_run(answer->forecast, job, NULL)->order;

		if (job->state == JOB_PENDING && !job->het_count && (!order || order > own_order))
			act_on_record(s, "hold", job->id);
	}
}

/* Removes all obstacles but EXCEPT, which may be NULL, and those in other partitions than its own. False if one cannot be. */
static bool remove_others(struct story *s, const struct answer *answer, const Mu__Obstacle *except)
{
	const Mu__WaitRow *wait = answer->why.wait;
	const char *partition = except ? except->partition : NULL;

	hold_later_jobs(s, answer);
	for (size_t i = 0; i < wait->n_obstacle; i++) {
		const Mu__Obstacle *o = wait->obstacle[i];
		bool is_elsewhere = partition && o->partition && strcmp(o->partition, partition) != 0;

		if (o != except && !is_elsewhere && !remove_obstacle(s, wait->job, o))
			return false;
	}
	return true;
}

/* Without its named causes, the job starts sooner. */
static bool remove_causes(struct story *s, const void *arg)
{
	const struct answer *answer = arg;
	size_t first = s->h.count;

	if (!remove_others(s, answer, NULL)) {
		puts("count causes-not-removable 1");
		return true;
	}
	if (!elapse_until(s, answer->start_usec - SECOND))
		return false;
	if (!real_start(s, first, answer->why.wait->job))
		return report(s, answer, "without its causes, it starts no sooner");
	puts("count causes-removed-and-sooner 1");
	return true;
}

struct claim {
	const struct answer *answer;
	const Mu__Obstacle *obstacle;
	bool
	    is_masked; /* both starts are those without the running jobs before the obstacle, and without later jobs */
	const Mu__Obstacle *holders;
};

static struct sch_forecast *new_forecast(const struct story *s)
{
	return sch_forecast_new(s->h.st, &(struct sch_forecast_options){0}, &(int64_t){SCH_FORECAST_STEPS});
}

/* Whether the job starts before its expected start once the obstacle is removed. */
static bool starts_in_time(struct story *s, const void *arg)
{
	const struct claim *claim = arg;
	const Mu__Obstacle *o = claim->obstacle;
	uint32_t id = claim->answer->why.wait->job;
	int64_t start_usec = claim->answer->start_usec;
	size_t first = s->h.count;

	if (claim->is_masked) {
		hold_later_jobs(s, claim->answer);
		if (claim->holders)
			cancel_all(s, claim->holders->job, claim->holders->n_job);
		struct sch_forecast *forecast = new_forecast(s);
		int64_t usec = sch_forecast_start(forecast, id, NULL).usec;

		sch_forecast_free(forecast);
		start_usec = usec ? MIN(usec, start_usec) : start_usec;
	}
	bool is_queue = o->kind == MU__OBSTACLE_KIND__OBSTACLE_PRIORITY;

	if (!is_queue)
		(void)remove_obstacle(s, id, o);
	for (size_t i = 0; is_queue && i < o->n_job; i++)
		act_on_record(s, "hold", o->job[i]->job);
	return elapse_until(s, start_usec - SECOND) && real_start(s, first, id);
}

/* Whether the obstacle still delays the job once all others are removed. */
static bool delays_without_others(struct story *s, const void *arg)
{
	const struct claim *claim = arg;
	uint32_t id = claim->answer->why.wait->job;
	int64_t start_usec = claim->answer->start_usec;
	size_t first = s->h.count;

	if (!remove_others(s, claim->answer, claim->obstacle)) {
		puts("count causes-not-removable 1");
		return true;
	}
	struct sch_forecast *forecast = new_forecast(s);
	int64_t usec = sch_forecast_start(forecast, id, NULL).usec;

	sch_forecast_free(forecast);
	start_usec = usec ? MIN(usec, start_usec) : start_usec;
	(void)remove_obstacle(s, id, claim->obstacle);
	return start_usec > s->h.now_usec && elapse_until(s, start_usec - SECOND) && real_start(s, first, id);
}

/* What is checked of O, as a word for the counts; NULL if nothing is. */
static const char *claim_of(const Mu__Obstacle *o)
{
	if (o->kind == MU__OBSTACLE_KIND__OBSTACLE_NODES_DOWN)
		return o->resource ? "gpus" : "nodes";
	if (o->kind == MU__OBSTACLE_KIND__OBSTACLE_RESERVATION)
		return o->never ? NULL : "reservations";
	if (!o->n_job || o->n_job != o->job_count || o->for_limit || o->for_quota)
		return NULL;
	if (o->kind == MU__OBSTACLE_KIND__OBSTACLE_OTHER)
		return "hidden-jobs";
	return o->kind == MU__OBSTACLE_KIND__OBSTACLE_PRIORITY ? "jobs" : NULL;
}

/* The job starts sooner without each queue, outage and reservation that is named, at least once what hides it is removed. */
static bool check_claims(struct story *s, const struct answer *answer)
{
	const Mu__WaitRow *wait = answer->why.wait;

	for (size_t i = 0; i < wait->n_obstacle; i++) {
		const Mu__Obstacle *o = wait->obstacle[i];
		struct claim alone = {.answer = answer, .obstacle = o}, masked = alone;
		bool is_queue = o->kind == MU__OBSTACLE_KIND__OBSTACLE_PRIORITY;

		if (!claim_of(o))
			continue;
		masked.is_masked = true;
		if (i && wait->obstacle[i - 1]->kind == MU__OBSTACLE_KIND__OBSTACLE_RESOURCES)
			masked.holders = wait->obstacle[i - 1];
		if (!branch(s, starts_in_time, &alone) &&
		    !branch(s, is_queue ? starts_in_time : delays_without_others, &masked))
			return report(
			    s, answer,
			    mu_arena_printf(&s->arena, "the %s that it names do not delay it", claim_of(o)));
		printf("count causes-confirmed-%s 1\n", claim_of(o));
	}
	return true;
}

static bool names_withheld_nodes(const Mu__WaitRow *wait)
{
	for (size_t i = 0; i < wait->n_obstacle; i++)
		if (wait->obstacle[i]->kind == MU__OBSTACLE_KIND__OBSTACLE_NODES_DOWN ||
		    wait->obstacle[i]->kind == MU__OBSTACLE_KIND__OBSTACLE_RESERVATION)
			return true;
	return false;
}

/* The cause to which a past wait would charge this moment. */
static bool check_charge(struct story *s, const struct answer *answer)
{
	uint32_t id = answer->why.wait->job;
	Mu__Obstacle *o;
	Mu__WaitCause cause =
	    sch_explain_cause(s->h.st, &(struct sch_wait_question){.job = id}, WHY_STEPS, &s->arena, &o);

	if (cause == MU__WAIT_CAUSE__CAUSE_NOT_EXAMINED && names_withheld_nodes(answer->why.wait)) {
		puts("count charges-failed-trial 1");
		return true;
	}
	if (cause == MU__WAIT_CAUSE__CAUSE_NOT_EXAMINED || cause == MU__WAIT_CAUSE__CAUSE_SCHEDULER)
		return report(s, answer, "the wait is charged to nothing");
	const char *statement = o->kind == MU__OBSTACLE_KIND__OBSTACLE_ARRAY_THROTTLE
				    ? NULL
				    : answer_false_obstacle(s, answer->why.wait, o);

	return !statement || report(s, answer, statement);
}

/* Each job that is said to go first has started first, and when it was expected to. */
static bool check_order(struct story *s, const struct answer *answer, size_t first)
{
	const Mu__WaitRow *wait = answer->why.wait;

	for (size_t i = 0; i < wait->n_obstacle && answer->start_usec; i++) {
		const Mu__Obstacle *o = wait->obstacle[i];
		/* Without backfill, a job that starts later can block the queue. */
		bool is_queue = o->kind == MU__OBSTACLE_KIND__OBSTACLE_PRIORITY && !o->for_limit &&
				!o->for_quota && s->h.st->config.backfill;

		for (size_t k = 0; k < (is_queue ? o->n_job : o->n_queued) && !o->item; k++) {
			const Mu__WaitJob *other = is_queue ? o->job[k] : o->queued[k];
			int64_t usec = real_start(s, first, other->job);

			if (other->id &&
			    other->reason == REASON_Dependency) /* aftercorr moves its tasks to new records */
				continue;
			if (!usec || usec > answer->start_usec || usec != other->plan_usec)
				return report(s, answer, "a job does not go first");
			puts("count went-first 1");
		}
	}
	return true;
}

/* ---- answers ---- */

static uint32_t first_task(const Mu__JobRow *job)
{
	struct mu_tasks tasks = {0};
	struct mu_runs runs = {0};

	(void)mu_tasks_parse(job->spec->array, UINT32_MAX, &tasks, NULL);
	(void)mu_runs_unpack(job->array_run, job->n_array_run, tasks.total, &runs);
	uint32_t index = mu_tasks_index(&tasks, mu_runs_next(&runs, 0));

	mu_runs_free(&runs);
	mu_tasks_free(&tasks);
	return index;
}

static Mu__WaitRow *explain(struct story *s, const struct sch_forecast *forecast, uint32_t id)
{
	Mu__WaitRow *wait = NULL;

	(void)sch_explain_wait(s->h.st, &(struct sch_wait_question){id, .forecast = forecast}, WHY_STEPS,
			       &s->arena, &wait);
	return wait;
}

Mu__WaitRow *answer_explain(struct story *s, uint32_t id)
{
	struct sch_forecast *forecast = new_forecast(s);
	Mu__WaitRow *wait = explain(s, forecast, id);

	sch_forecast_free(forecast);
	return wait;
}

/* Each job asks what would start it now, and every fourth also what would save time. */
static bool ask(struct story *s, const struct sch_forecast *forecast, uint32_t id, struct answer *ret)
{
	int64_t by_usec = s->h.now_usec;

	mu__why_row__init(&ret->why);
	ret->forecast = forecast;
	ret->why.wait = explain(s, forecast, id);
	if (!ret->why.wait)
		return wrong(s, "job %u does not wait", id);
	ret->start_usec = ret->why.wait->start_usec;
	ret->text = answer_text(s, ret->why.wait);
	const Mu__JobRow *job = sch_job(s->h.st, id);
	bool splits = job->n_array_run && job->spec->dependency && strstr(job->spec->dependency, "aftercorr");

	ret->array = splits ? job->array_job : 0;
	ret->task = splits ? first_task(job) : 0;
	(void)sch_explain_help(s->h.st, &(struct sch_wait_question){.job = id}, by_usec, WHY_STEPS, &s->arena,
			       &ret->why);
	if (id % 4 == 0 && ret->start_usec)
		sch_explain_sooner(s->h.st, &(struct sch_wait_question){.job = id}, ret->start_usec,
				   WHY_STEPS, &s->arena, &ret->why);
	Mu__JobRow listed = MU__JOB_ROW__INIT;

	if (!sch_forecast_fill_plan(forecast, id, false, &s->arena, &listed) ||
	    listed.plan_start_usec != ret->start_usec)
		return report(s, ret, "squeue has another start");
	if (id == s->tested_job && ret->why.wait->simulated) {
		puts("count test-only-compared 1");
		if (!check_start(s, ret, "--test-only", s->tested_usec, ret->start_usec))
			return false;
	}
	printf("count waits 1\ncount reason %s 1\n", mu_job_reason_word(ret->why.wait->reason));
	return true;
}

static bool check_present(struct story *s, const struct answer *answer)
{
	const char *statement = answer_false_statement(s, answer->why.wait);
	bool ok = (!statement || report(s, answer, statement)) && check_charge(s, answer);

	bool has_later_start =
	    answer->why.wait->simulated && answer->start_usec > s->h.now_usec && !answer->array;

	if (has_later_start && answer->why.wait->search_cut)
		puts("count causes-not-tried 1");
	else if (has_later_start && !(branch(s, remove_causes, answer) && check_claims(s, answer)))
		ok = false;

	for (size_t i = 0; i < answer->why.n_help; i++)
		if (answer->why.help[i]->to &&
		    !branch(s, follow_advice, &(struct trial){answer, answer->why.help[i]}))
			ok = false;
	return ok;
}

static bool check_first_task(struct story *s, const void *arg)
{
	const struct answer *answer = arg;

	return elapse_until(s, answer->start_usec) &&
	       check_start(s, answer, "expected start of the first task", answer->start_usec,
			   first_task_start(s, answer));
}

static bool check_future(struct story *s, const struct answer *answers, size_t count)
{
	int64_t until_usec = s->h.now_usec;
	size_t first = s->h.count;
	bool ok = true;

	for (size_t i = 0; i < count; i++)
		if (answers[i].array && answers[i].why.wait->simulated && answers[i].start_usec &&
		    !branch(s, check_first_task, &answers[i]))
			ok = false;
	for (size_t i = 0; i < count; i++)
		if (answers[i].why.wait->simulated)
			until_usec =
			    MAX(until_usec, answers[i].start_usec ? answers[i].start_usec
								  : s->h.now_usec + NO_START_SEC * SECOND);
	if (!elapse_until(s, until_usec))
		return false;
	for (size_t i = 0; i < count; i++) {
		const struct answer *answer = &answers[i];

		if (answer->array)
			continue;
		if (!answer->why.wait->simulated)
			puts("count starts-too-far-to-simulate 1");
		else if (check_order(s, answer, first) &&
			 check_start(s, answer, "expected start", answer->start_usec,
				     real_start(s, first, answer->why.wait->job)))
			printf("count %s 1\n", answer->start_usec ? "exact-starts" : "rightly-without-start");
		else
			ok = false;
	}
	return ok;
}

/* The newest pending jobs, and then one of each other reason. Of a service, only the replicas wait. */
static size_t choose_jobs(const struct story *s, uint32_t ret_ids[JOBS_MAX])
{
	MU_CLEANUP(mu_bits_free) struct mu_bits reasons = {0};
	size_t count = 0;

	for (uint32_t id = sch_cluster(s->h.st)->next_job_id; id && count < JOBS_MAX; id--) {
		const Mu__JobRow *job = sch_job(s->h.st, id);

		if (!job || job->state != JOB_PENDING || job->service ||
		    (count >= JOBS_MAX / 2 && mu_bits_test(&reasons, job->reason)))
			continue;
		mu_bits_set(&reasons, job->reason);
		ret_ids[count++] = id;
	}
	return count;
}

static bool check_answers(struct story *s, const void *arg)
{
	const char *only_job = arg;
	uint32_t ids[JOBS_MAX] = {only_job ? story_job(s, only_job) : 0};
	struct answer answers[JOBS_MAX];
	bool ok = true;

	s->checks = NULL;
	s->h.check = false;
	agents_run_to_limits(s);
	/* Heartbeats are rare in a scenario, so a node may not yet be back from its last outage. */
	if (!story_run_words(s, (char *[]){(char *)"heard", (char *)"all"}, 2) || !elapse_until(s, 0))
		return false;
	size_t count = only_job ? 1 : choose_jobs(s, ids);
	struct sch_forecast *forecast = new_forecast(s);

	for (size_t i = 0; i < count; i++) {
		if (!ask(s, forecast, ids[i], &answers[i]))
			return false;
		if (!check_present(s, &answers[i]))
			ok = false;
	}
	sch_forecast_free(forecast);
	return check_future(s, answers, count) && ok;
}

bool act_answers(struct story *s, char **word)
{
	/* The end of an outage is news that no answer can foresee. */
	if (agents_have_outage(s))
		return true;
	return branch(s, check_answers, story_value(word, "job")) ||
	       wrong(s, "an answer of muster why is wrong");
}
