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
	uint32_t array, task; /* of a record whose tasks aftercorr will tell apart; else 0 */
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
	    {"Nodes", "-N"},
	    {"Tasks", "-n"},
	    {"CPUs/Task", "-c"},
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
	    {"Nice", "clear=nice"},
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
	const char *what = mu_arena_printf(&s->arena, "advice %s %s", word[0], word[2]);

	if (!story_run_words(s, word, count) || !elapse_until(s, trial->help->start_usec))
		return report(s, trial->answer, what);
	puts("count advice-followed 1");
	int64_t real_usec =
	    trial->answer->array ? first_task_start(s, trial->answer) : real_start(s, first, id);

	return check_start(s, trial->answer, what, trial->help->start_usec, real_usec);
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

/* Every fourth job asks what would halve its wait, and the rest what would start them now. */
static bool ask(struct story *s, uint32_t id, struct answer *ret)
{
	const char *nodes;
	int64_t by_usec = s->h.now_usec;

	mu__why_row__init(&ret->why);
	if (sch_explain_wait(s->h.st, id, NULL, WHY_STEPS, &s->arena, &ret->why.wait))
		return wrong(s, "job %u does not wait", id);
	sch_explain_start(s->h.st, WHY_STEPS, &s->arena, ret->why.wait);
	ret->start_usec = mu_why_start(ret->why.wait, &nodes);
	ret->text = answer_text(s, ret->why.wait);
	const Mu__JobRow *job = sch_job(s->h.st, id);
	bool splits = job->n_array_run && job->spec->dependency && strstr(job->spec->dependency, "aftercorr");

	ret->array = splits ? job->array_job : 0;
	ret->task = splits ? first_task(job) : 0;
	if (id % 4 == 0 && ret->start_usec)
		by_usec += (ret->start_usec - by_usec) / 2;
	(void)sch_explain_help(s->h.st, id, by_usec, WHY_STEPS, &s->arena, &ret->why);
	printf("count waits 1\ncount reason %s 1\n", mu_job_reason_word(ret->why.wait->reason));
	return true;
}

static bool check_present(struct story *s, const struct answer *answer)
{
	const char *statement = answer_false_statement(s, answer->why.wait);
	bool ok = !statement || report(s, answer, statement);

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
		if (answers[i].array && answers[i].why.wait->simulated_usec &&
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
		else if (check_start(s, answer, "expected start", answer->start_usec,
				     real_start(s, first, answer->why.wait->job)))
			printf("count %s 1\n", answer->start_usec ? "exact-starts" : "rightly-without-start");
		else
			ok = false;
	}
	return ok;
}

/* The newest pending job of each reason. */
static size_t choose_jobs(const struct story *s, uint32_t ret_ids[JOBS_MAX])
{
	MU_CLEANUP(mu_bits_free) struct mu_bits reasons = {0};
	size_t count = 0;

	for (uint32_t id = sch_cluster(s->h.st)->next_job_id; id && count < JOBS_MAX; id--) {
		const Mu__JobRow *job = sch_job(s->h.st, id);

		if (!job || job->state != JOB_PENDING || mu_bits_test(&reasons, job->reason))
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

	for (size_t i = 0; i < count; i++) {
		if (!ask(s, ids[i], &answers[i]))
			return false;
		if (!check_present(s, &answers[i]))
			ok = false;
	}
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
