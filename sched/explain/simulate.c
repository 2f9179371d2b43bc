/* sched/explain/simulate.c: see simulate.h.
 *
 * This file plays the leader and the agents. It applies the events that they would log, so limits, dependencies,
 * priorities and preemption act exactly as they do in the cluster. */
#include "sched/explain/simulate.h"

#include "proto/base/credential.h"
#include "sched/explain/copy.h"
#include "sched/explain/dependency.h"
#include "sched/policy/factor.h"
#include "sched/record/intern.h"
#include "sched/state/array.h"

/* Applying events is not counted by the scheduler, so it is charged at these rates. */
enum { STEPS_PER_EVENT = 60, STEPS_PER_CHANGE = 20, STEPS_PER_SLICE = 20000 };
enum { STEPS_PER_JOB = 4 };	     /* in each cycle and tick */
enum { STEPS_PER_ASSOCIATION = 20 }; /* when fair share is recalculated */

struct simulation {
	struct sch_state *st;
	uint32_t id;
	uint32_t array, task; /* array is 0 outside arrays */
	struct mu_buf *ends;  /* may be NULL */
	int64_t now_usec, steps_left;
	int64_t next_end_usec; /* of a running job; INT64_MAX: none has a limit */
	bool started;
	bool deciding; /* the last event was a decision */
	struct sch_changes changes;
	struct mu_arena arena; /* for the events of one round */
};

/* NODE is the author, or NULL for the leader. False if the event was rejected. */
static bool apply(struct simulation *s, Mu__Event *event, char *node)
{
	Mu__Author author = MU__AUTHOR__INIT;
	struct sch_verdict verdict = {0};

	author.verifier = mu_credential_name(node ? MU_CREDENTIAL_NODE_KEY : MU_CREDENTIAL_CONTROLLER);
	author.node = node;
	event->author = &author;
	int rc = sch__copy_apply(s->st, event, s->now_usec, &s->changes, &verdict, &(struct mu_err){0});

	event->author = NULL;
	s->steps_left -= STEPS_PER_EVENT + (int64_t)s->changes.count * STEPS_PER_CHANGE;
	sch_changes_reset(&s->changes);
	return !rc && !verdict.code;
}

static void tick(struct simulation *s)
{
	Mu__Event event = MU__EVENT__INIT;
	int64_t priorities_usec = sch__priorities_due(s->st);

	if (priorities_usec && priorities_usec <= s->now_usec)
		s->steps_left -= (int64_t)s->st->accounts.tree_count * STEPS_PER_ASSOCIATION;
	event.kind_case = MU__EVENT__KIND_TICK;
	event.tick = &(Mu__Tick)MU__TICK__INIT;
	s->steps_left -= (int64_t)s->st->jobs.count * STEPS_PER_JOB;
	(void)apply(s, &event, NULL);
}

/* ---- the agents ---- */

/* Appends the report that N owes about HOLD to REPORTS, or else notes when that run will end. */
static void watch_run(struct simulation *s, const struct sch_node *n, const struct sch_hold *hold,
		      struct mu_buf *reports)
{
	const struct sch_job *j = hold->job;
	bool current = hold->attempt == j->attempt;
	bool first_node = current && j->run->alloc_count && j->run->alloc[0].node == n;

	if (current && sch__lives(j)) {
		if (!first_node || j->state != JOB_RUNNING || j->time_limit_sec < 0)
			return;
		int64_t end_usec = sch__run_since(j) + j->time_limit_sec * SCH_USEC;

		if (end_usec > s->now_usec) {
			if (end_usec < s->next_end_usec)
				s->next_end_usec = end_usec;
			return;
		}
	}
	Mu__AttemptEnded report = MU__ATTEMPT_ENDED__INIT;

	report.node = mu_arena_strdup(&s->arena, n->row->name);
	SCH_SET(&report, job, j->id);
	SCH_SET(&report, attempt, hold->attempt);
	SCH_SET(&report, batch, first_node);
	SCH_SET(&report, released, true);
	mu_buf_add(reports, &report, sizeof(report));
	struct sch_simulated_end end = {
	    j->id, j->array ? j->array->id : 0, j->task, n->rank, s->now_usec, j->start_usec};

	if (s->ends)
		mu_buf_add(s->ends, &end, sizeof(end));
}

static bool end_runs(struct simulation *s)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf reports = {0};
	bool any = false;

	s->next_end_usec = INT64_MAX;
	for (uint32_t r = 0; r < s->st->node_count; r++) {
		const struct sch_node *n = s->st->by_rank[r];

		s->steps_left -= 1 + n->hold_count;
		for (uint32_t i = 0; i < n->hold_count && !(n->row->flags & NODE_FLAG_NO_RESPOND); i++)
			watch_run(s, n, &n->hold[i], &reports);
	}
	for (size_t i = 0; i < reports.len / sizeof(Mu__AttemptEnded); i++) {
		Mu__Event event = MU__EVENT__INIT;

		event.kind_case = MU__EVENT__KIND_ATTEMPT_ENDED;
		event.attempt_ended = (Mu__AttemptEnded *)(void *)reports.data + i;
		if (apply(s, &event, event.attempt_ended->node))
			any = true;
	}
	return any;
}

/* Completes the auxiliary actions of one job, such as EpilogSlurmctld, which keeps its nodes busy. */
static bool finish_errands(struct simulation *s)
{
	const struct sch_job *j = mu_map_seek(&s->st->errands, NULL, 0, 0, NULL, NULL);
	Mu__ErrandDone done = MU__ERRAND_DONE__INIT;
	Mu__Event event = MU__EVENT__INIT;
	bool any = false;

	if (!j)
		return false;
	uint32_t errands = j->errands;

	done.node = mu_arena_strdup(&s->arena, sch__text(sch__rare(j)->errand_node));
	SCH_SET(&done, job, j->id);
	SCH_SET(&done, attempt, j->attempt);
	SCH_SET(&done, restarts, j->restarts);
	event.kind_case = MU__EVENT__KIND_ERRAND_DONE;
	event.errand_done = &done;
	for (uint32_t errand = 0; errands; errand++, errands >>= 1) {
		SCH_SET(&done, errand, errand);
		if (errands & 1 && apply(s, &event, done.node))
			any = true;
	}
	return any;
}

/* ---- the leader ---- */

/* A task can move to another record while it waits. */
static const struct sch_job *own_job(const struct simulation *s)
{
	const struct sch_array *array = s->array ? sch__array(s->st, s->array) : NULL;

	return array ? sch__array_task(s->st, array, s->task) : sch__job(s->st, s->id);
}

/* The start of a heterogeneous job includes those of its further components. */
static bool starts_job(const struct simulation *s, const Mu__Start *start)
{
	for (size_t i = 0; i < start->n_with; i++)
		if (start->with[i]->job == s->id)
			return true;
	const struct sch_job *job = own_job(s);
	bool is_other_task = s->array && start->has_task_index && start->task_index != s->task;

	return job && start->job == job->id && !is_other_task;
}

static bool decide(struct simulation *s)
{
	Mu__Event *event = NULL;

	if (!sch_wants_decide(s->st))
		return false;
	s->steps_left -= (int64_t)s->st->jobs.count * STEPS_PER_JOB + s->st->node_count;
	if (sch_decide(s->st, STEPS_PER_SLICE, &s->arena, &event) || !event)
		return false;
	s->steps_left -= event->decided->steps;
	for (size_t i = 0; i < event->decided->n_start; i++)
		if (starts_job(s, event->decided->start[i]))
			s->started = true;
	return apply(s, event, NULL);
}

/* Does the next thing that is due at this time. False if there is none. */
static bool act(struct simulation *s)
{
	mu_arena_reset(&s->arena);
	/* The scheduler comes to rest sooner than nodes clean up after the jobs that it has preempted. */
	if (!s->deciding && (end_runs(s) || finish_errands(s)))
		return true;
	bool was_deciding = s->deciding;

	s->deciding = decide(s);
	if (s->deciding || was_deciding)
		return true;
	if (!sch_work_count(s->st))
		return false;
	tick(s);
	return true;
}

/* Priorities are recalculated for ever, so they alone are no reason to go on. */
static bool has_future(const struct simulation *s)
{
	const struct sch_state *st = s->st;
	const struct sch_job *j = own_job(s);
	bool timers = st->begins.count || st->due.count || st->resvs.count || st->switch_waits.count ||
		      st->resumes.count || st->keepers.count || st->verdicts.count || st->exempts.count;

	return j && j->state == JOB_PENDING && (s->next_end_usec < INT64_MAX || timers);
}

/* Moves on to the next end of a job or timer. False if there is none up to UNTIL_USEC. */
static bool advance(struct simulation *s, int64_t until_usec)
{
	int64_t due_usec = sch_due_usec(s->st);
	int64_t next_usec = due_usec && due_usec < s->next_end_usec ? due_usec : s->next_end_usec;

	if (!has_future(s) || next_usec == INT64_MAX || next_usec > until_usec)
		return false;
	s->now_usec = next_usec > s->now_usec ? next_usec : s->now_usec + SCH_USEC;
	if (due_usec && due_usec <= s->now_usec)
		tick(s);
	return true;
}

int64_t sch__simulate_start(struct sch_state *copy, uint32_t id, const uint32_t *task, int64_t until_usec,
			    int64_t *steps_left, struct mu_buf *ends)
{
	struct sch_job_task own = sch__job_task(sch__job(copy, id), task);
	struct simulation s = {.st = copy,
			       .id = id,
			       .array = own.has_task ? own.job->array->id : 0,
			       .task = own.task,
			       .ends = ends,
			       .now_usec = copy->cluster->now_usec,
			       .steps_left = *steps_left};
	Mu__Config *config = (Mu__Config *)sch__conf(copy);

	/* Without a timeout, nodes need no heartbeats. */
	config->has_slurmd_timeout_sec = true;
	config->slurmd_timeout_sec = 0;
	while (s.steps_left > 0 && !s.started && (act(&s) || advance(&s, until_usec)))
		if (copy->cluster->power_due_usec) /* Nobody knows how long nodes take to power up or down. */
			s.steps_left = 0;
	sch_changes_free(&s.changes);
	mu_arena_free(&s.arena);
	*steps_left = s.steps_left;
	return s.started ? s.now_usec : 0;
}

void sch__simulate_cycles(struct sch_state *copy, int64_t time_usec, int64_t *steps_left)
{
	struct simulation s = {.st = copy,
			       .now_usec = time_usec ? time_usec : copy->cluster->now_usec,
			       .steps_left = *steps_left};

	if (time_usec)
		tick(&s);
	while (s.steps_left > 0) {
		mu_arena_reset(&s.arena);
		if (sch_work_count(copy) || sch__priorities_mixed(copy))
			tick(&s);
		else if (!decide(&s))
			break;
	}
	sch_changes_free(&s.changes);
	mu_arena_free(&s.arena);
	*steps_left = s.steps_left;
}
