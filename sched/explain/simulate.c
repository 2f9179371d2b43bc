/* sched/explain/simulate.c: see simulate.h.
 *
 * This file plays the leader and the agents. It applies the events that they would log, so limits, dependencies,
 * priorities and preemption act exactly as they do in the cluster. */
#include "sched/explain/simulate.h"

#include "proto/base/credential.h"
#include "proto/base/min_max.h"
#include "proto/value/service.h"
#include "sched/explain/copy.h"
#include "sched/explain/run_times.h"
#include "sched/job/errand.h"
#include "sched/node/transition.h"
#include "sched/policy/factor.h"
#include "sched/state/array.h"
#include "sched/state/queue.h"
#include "sched/state/service.h"

/* Applying events is not counted by the scheduler, so it is charged at these rates. */
enum { STEPS_PER_EVENT = 60, STEPS_PER_CHANGE = 20, STEPS_PER_SLICE = 20000 };
enum { STEPS_PER_PLAN = 4 };	  /* in each cycle */
enum { STEPS_PER_PRIORITY = 20 }; /* of a job or association */
enum { STEPS_PER_RUN_TIME = 20 };

/* NODE is the author, or NULL for the leader. False if the event was rejected. */
static bool apply(struct sch_simulation *s, Mu__Event *event, char *node)
{
	Mu__Author author = MU__AUTHOR__INIT;
	struct sch_verdict verdict = {0};

	author.verifier = mu_credential_name(node ? MU_CREDENTIAL_NODE_KEY : MU_CREDENTIAL_CONTROLLER);
	author.node = node;
	event->author = &author;
	int rc = sch__copy_apply(s->st, event, s->now_usec, &s->changes, &verdict, &(struct mu_err){0});

	event->author = NULL;
	SCH_SET(s->st->cluster, power_due_usec, 0); /* No node powers down, and no boot times out. */
	s->steps_left -= STEPS_PER_EVENT + (int64_t)s->changes.count * STEPS_PER_CHANGE;
	sch_changes_reset(&s->changes);
	return !rc && !verdict.code;
}

static void tick(struct sch_simulation *s)
{
	Mu__Event event = MU__EVENT__INIT;
	int64_t priorities_usec = sch__priorities_due(s->st);

	if (priorities_usec && priorities_usec <= s->now_usec)
		s->steps_left -=
		    (int64_t)(s->st->accounts.tree_count + s->st->jobs.count) * STEPS_PER_PRIORITY;
	event.kind_case = MU__EVENT__KIND_TICK;
	event.tick = &(Mu__Tick)MU__TICK__INIT;
	(void)apply(s, &event, NULL);
}

/* ---- the agents ---- */

int64_t sch__simulated_run_sec(struct sch_simulation *s, const struct sch_job *job)
{
	int64_t ran_sec =
	    job->state == JOB_RUNNING ? MU_MAX(s->begin_usec - sch__run_since(job), 0) / SCH_USEC : 0;
	uint64_t key = (uint64_t)job->id << 32 | job->attempt;

	if (job->time_limit_sec >= 0 && ran_sec > job->time_limit_sec) {
		uint32_t over_sec = sch__over_time_sec(s->st, job);

		return over_sec == UINT32_MAX ? -1 : job->time_limit_sec + over_sec;
	}
	if (!s->options->run_times)
		return job->time_limit_sec;
	const int64_t *known = mu_map_get_u64(&s->lengths, key);

	if (known)
		return *known;
	int64_t sec = sch__likely_run_sec(s->options->run_times, job, ran_sec, s->options->percentile);

	s->steps_left -= STEPS_PER_RUN_TIME;
	mu_map_put_u64(&s->lengths, key, mu_arena_dup(&s->arena, &sec, sizeof sec));
	return sec;
}

/* Appends the report that N owes about HOLD to REPORTS, or else notes when that run will end. */
static void watch_run(struct sch_simulation *s, const struct sch_node *n, const struct sch_hold *hold,
		      struct mu_buf *reports)
{
	const struct sch_job *j = hold->job;
	bool current = hold->attempt == j->attempt;
	bool first_node = current && j->run->alloc_count && j->run->alloc[0].node == n;

	if (current && sch__lives(j) && !hold->leaving && !j->is_node_test) { /* A test is in no job's way. */
		int64_t run_sec = first_node && j->state == JOB_RUNNING ? sch__simulated_run_sec(s, j) : -1;

		if (run_sec < 0)
			return;
		int64_t end_usec = sch__run_since(j) + run_sec * SCH_USEC;

		if (end_usec > s->now_usec) {
			if (end_usec < s->next_end_usec)
				s->next_end_usec = end_usec;
			return;
		}
	}
	Mu__AttemptEnded report = MU__ATTEMPT_ENDED__INIT;

	report.node = mu_arena_strdup(&s->event_arena, n->row->name);
	SCH_SET(&report, job, j->id);
	SCH_SET(&report, attempt, hold->attempt);
	SCH_SET(&report, batch, first_node);
	SCH_SET(&report, released, true);
	mu_buf_add(reports, &report, sizeof(report));
	if (!hold->leaving && !j->is_node_test)
		s->ended(s, j);
}

/* Appends the report that N owes about the replica of HOLD to REPORTS, or else notes when that will be ready. */
static void watch_replica(struct sch_simulation *s, const struct sch_node *n, const struct sch_hold *hold,
			  struct mu_buf *reports)
{
	const struct sch_job *j = hold->job;
	const Mu__Replica *replica = sch__rare(j)->replica;
	const struct sch_job *service = replica ? sch__service(s->st, replica->service) : NULL;
	Mu__StepsReported report = MU__STEPS_REPORTED__INIT;

	if (!service || j->state != JOB_RUNNING || hold->attempt != j->attempt || hold->leaving ||
	    j->run->alloc[0].node != n)
		return;
	if (!replica->ready_usec) {
		uint32_t start_sec = service->rare->service->start_sec; /* It is rounded up. */
		int64_t ready_usec = sch__run_since(j) + (MU_MAX(start_sec, 1U) - 1) * SCH_USEC;

		if (ready_usec > s->now_usec) {
			s->next_end_usec = MU_MIN(s->next_end_usec, ready_usec);
			return;
		}
		if (!start_sec)
			s->guessed_usec = s->now_usec;
		if (!start_sec &&
		    j->time_limit_sec > 0) /* Successors come in the second half of the limit. */
			s->rough_usec =
			    MU_MIN(s->rough_usec, sch__run_since(j) + j->time_limit_sec / 2 * SCH_USEC);
		SCH_SET(&report, ready_port, MU_REPLICA_PORT_MIN);
	} else if (replica->withdrawn_usec && !replica->is_drained) {
		SCH_SET(&report, is_drained, true);
	} else {
		return;
	}
	SCH_SET(&report, job, j->id);
	SCH_SET(&report, attempt, j->attempt);
	mu_buf_add(reports, &report, sizeof report);
}

/* False if no report has changed anything. */
static bool report_replicas(struct sch_simulation *s, const struct mu_buf *reports)
{
	bool any = false;

	for (size_t i = 0; i < reports->len / sizeof(Mu__StepsReported); i++) {
		Mu__StepsReported *report = (Mu__StepsReported *)(void *)reports->data + i;
		const struct sch_job *j = sch__job(s->st, report->job);
		const Mu__Replica *replica = j->rare->replica;
		Mu__Event event = MU__EVENT__INIT;

		event.kind_case = MU__EVENT__KIND_STEPS_REPORTED;
		event.steps_reported = report;
		(void)apply(s, &event, mu_arena_strdup(&s->event_arena, j->run->alloc[0].node->row->name));
		any = any || (report->is_drained ? replica->is_drained : replica->ready_usec != 0);
	}
	return any;
}

/* Nobody knows how long N takes to power up or down. So it takes no time, and later starts are rough. */
static void finish_power_change(struct sch_simulation *s, struct sch_node *n)
{
	const uint32_t going_down = NODE_FLAG_POWER_DOWN | NODE_FLAG_POWERING_DOWN;

	if (!n->hold_count && n->row->flags & going_down) {
		n->row->flags = (n->row->flags & ~going_down) | NODE_FLAG_POWERED_DOWN;
		sch__power_undrain(n);
		sch__node_changed(s->st, n);
		sch__wake(s->st);
		s->is_rough = true;
	}
	if (!(n->row->flags & MU_NODE_OFF) && !(n->row->power_marks & MU_POWER_JOB_REBOOT))
		return;
	for (uint32_t i = 0; i < n->hold_count; i++) {
		struct sch_ev ev = {
		    .st = s->st,
		    .now = s->now_usec,
		    .arena = &s->event_arena,
		    .at = &(struct sch_at){.pos = s->st->cluster->entries, .time_usec = s->now_usec}};

		if (!(n->hold[i].job->errands & SCH_ERRAND(BOOT)))
			continue;
		sch__power_enter(&ev, n, 0);
		sch__power_mark(n, 0, MU_POWER_JOB_REBOOT | MU_POWER_REBOOTING | MU_POWER_RUN_RESUME);
		sch__node_changed(s->st, n);
		sch__errand_booted(&ev, n->hold[i].job);
		s->is_rough = true;
	}
}

static bool end_runs(struct sch_simulation *s)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf reports = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf replica_reports = {0};

	s->next_end_usec = INT64_MAX;
	for (uint32_t r = 0; r < s->st->node_count; r++)
		finish_power_change(s, s->st->by_rank[r]);
	for (uint32_t r = 0; r < s->st->node_count; r++) {
		const struct sch_node *n = s->st->by_rank[r];

		s->steps_left -= 1 + n->hold_count;
		for (uint32_t i = 0; i < n->hold_count && !(n->row->flags & NODE_FLAG_NO_RESPOND); i++) {
			watch_run(s, n, &n->hold[i], &reports);
			watch_replica(s, n, &n->hold[i], &replica_reports);
		}
		if (n->test.job && !(n->row->flags & NODE_FLAG_NO_RESPOND))
			watch_run(s, n, &n->test, &reports);
	}
	bool any = report_replicas(s, &replica_reports);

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
static bool finish_errands(struct sch_simulation *s)
{
	const struct sch_job *j = mu_map_seek(&s->st->errands, NULL, 0, 0, NULL, NULL);
	Mu__ErrandDone done = MU__ERRAND_DONE__INIT;
	Mu__Event event = MU__EVENT__INIT;
	bool any = false;

	if (!j)
		return false;
	uint32_t errands = j->errands;

	done.node = mu_arena_strdup(&s->event_arena, sch__text(sch__rare(j)->errand_node));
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

/* A task gets a record of its own when it starts. */
struct starting {
	uint32_t id, array, task, reason;
};

static void note_start(const struct sch_simulation *s, const Mu__Start *start, struct mu_buf *starts)
{
	const struct sch_job *job = sch__job(s->st, start->job);
	struct starting starting = {job->id, job->array ? job->array->id : 0, start->task_index, job->reason};

	mu_buf_add(starts, &starting, sizeof starting);
	for (size_t i = 0; i < start->n_with; i++)
		note_start(s, start->with[i], starts);
}

static bool decide(struct sch_simulation *s)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf starts = {0};
	Mu__Event *event = NULL;

	mu_arena_reset(&s->event_arena);
	if (!sch_wants_decide(s->st))
		return false;
	s->steps_left -= (int64_t)s->st->plans.count * STEPS_PER_PLAN + s->st->node_count + STEPS_PER_EVENT;
	(void)sch_decide(s->st, STEPS_PER_SLICE, &s->event_arena, &event);
	if (!event) { /* It does not say what it has cost. */
		s->steps_left -= (int64_t)(s->st->jobs.count + s->st->plans.count * STEPS_PER_EVENT);
		return false;
	}
	const Mu__Decided *decided = event->decided;

	s->steps_left -= decided->steps;
	/* A replica that gets ready causes a cycle, which may start a job that the last one has left. */
	s->is_rough = s->is_rough || (decided->n_start && s->guessed_usec == s->now_usec);
	for (size_t i = 0; i < decided->n_start; i++)
		note_start(s, decided->start[i], &starts);
	if (!apply(s, event, NULL))
		return false;
	for (size_t i = 0; i < decided->n_preempt; i++) {
		const struct sch_job *victim = sch__job(s->st, decided->preempt[i]->job);

		if (victim && victim->state == JOB_SUSPENDED)
			s->ended(s, victim);
	}
	for (size_t i = 0; i < starts.len / sizeof(struct starting); i++) {
		const struct starting *start = (const struct starting *)(void *)starts.data + i;
		const struct sch_array *array = start->array ? sch__array(s->st, start->array) : NULL;
		const struct sch_job *job =
		    array ? sch__array_task(s->st, array, start->task) : sch__job(s->st, start->id);

		if (job && job->state == JOB_RUNNING)
			s->started(s, job, start->reason);
	}
	return true;
}

/* Does the next thing that is due at this time. False if there is none. */
static bool act(struct sch_simulation *s)
{
	bool has_decided = false;

	mu_arena_reset(&s->event_arena);
	if (end_runs(s) || finish_errands(s))
		return true;
	/* The scheduler comes to rest sooner than nodes clean up after the jobs that it has preempted. */
	while (s->steps_left > s->least_steps && decide(s))
		has_decided = true;
	if (has_decided || !sch_work_count(s->st))
		return has_decided;
	tick(s);
	return true;
}

/* Priorities are recalculated for ever, so they alone are no reason to go on. */
static bool has_future(const struct sch_simulation *s)
{
	const struct sch_state *st = s->st;
	bool timers = st->begins.count || st->due.count || st->resvs.count || st->switch_waits.count ||
		      st->resumes.count || st->keepers.count || st->verdicts.count || st->exempts.count;

	return s->next_end_usec < INT64_MAX || timers || sch__priorities_mixed(st);
}

/* A short PriorityCalcPeriod would use up all steps. So beyond a share of them, and for a likely start, it grows with the time ahead. */
static void stretch_priority_period(struct sch_simulation *s)
{
	enum { PRIORITY_STEPS_MAX = SCH_FORECAST_STEPS / 2, PERIODS_AHEAD = 10 };
	struct sch_policy *policy = &s->st->accounts.policy;

	if (s->priority_steps < PRIORITY_STEPS_MAX && !s->options->run_times)
		return;
	policy->calc_usec = MU_MAX(policy->calc_usec, (s->now_usec - s->begin_usec) / PERIODS_AHEAD);
	s->is_rough = true;
}

void sch__simulate(struct sch_simulation *s)
{
	int64_t until_usec = s->options->until_usec ? s->options->until_usec : INT64_MAX - 1;
	Mu__Config *config = (Mu__Config *)sch__conf(s->st);

	/* Without a timeout, nodes need no heartbeats. */
	config->has_slurmd_timeout_sec = true;
	config->slurmd_timeout_sec = 0;
	SCH_SET(s->st->cluster, power_due_usec, 0);
	s->least_steps = -s->steps_left / 2;
	s->rough_usec = INT64_MAX;
	for (int64_t due_usec = 0; s->steps_left > 0 && !s->is_done(s);) {
		bool is_for_priorities = due_usec == s->now_usec && due_usec == sch__priorities_due(s->st);
		int64_t steps_before = s->steps_left;

		if (due_usec && due_usec <= s->now_usec)
			tick(s);
		while (s->steps_left > s->least_steps && act(s))
			;
		if (is_for_priorities)
			s->priority_steps += steps_before - s->steps_left;
		stretch_priority_period(s);
		due_usec = sch_due_usec(s->st);
		int64_t next_usec = due_usec ? MU_MIN(due_usec, s->next_end_usec) : s->next_end_usec;

		if (!has_future(s) || next_usec > until_usec || s->steps_left <= 0)
			break;
		s->now_usec = next_usec > s->now_usec ? next_usec : s->now_usec + SCH_USEC;
		s->is_rough = s->is_rough || s->now_usec >= s->rough_usec;
	}
	if (s->steps_left <= 0)
		s->is_rough = true;
}

void sch__simulation_done(struct sch_simulation *s)
{
	mu_map_clear(&s->lengths);
	sch_changes_free(&s->changes);
	mu_arena_free(&s->arena);
	mu_arena_free(&s->event_arena);
}
