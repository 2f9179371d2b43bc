/* See failure_words.h. */
#include "tests/sched/runner/failure_words.h"

#include <stdlib.h>
#include <string.h>

#include "proto/value/condition.h"
#include "proto/value/failure.h"
#include "proto/value/run_xids.h"
#include "proto/value/states.h"
#include "sched/job/step_parts.h"

static uint32_t failure_code(const char *name)
{
	static const char *const names[] = {
#define MU_FAILURE(name, number, blame, description) [number] = #name,
#include "proto/value/failures.def"
#undef MU_FAILURE
	};

	for (uint32_t i = 0; i < sizeof names / sizeof *names; i++)
		if (names[i] && strcmp(names[i], name) == 0)
			return i;
	abort();
}

void story_failure(char **word, Mu__AttemptEnded *report)
{
	const char *failure = story_value(word, "failure"), *path = story_value(word, "path");
	const char *launch = story_value(word, "launch"), *checkpoint = story_value(word, "checkpoint");

	if (story_value(word, "killed")) {
		static Mu__StepRow part = MU__STEP_ROW__INIT, *parts[] = {&part};

		report->part = parts;
		report->n_part = 1;
	}
	report->has_checkpoint_sec = checkpoint != NULL;
	report->checkpoint_sec = checkpoint ? (uint32_t)strtoul(checkpoint, NULL, 10) : 0;
	report->has_failure = failure != NULL;
	report->failure = failure ? failure_code(failure) : 0;
	report->has_failure_path = path != NULL;
	report->failure_path = (ProtobufCBinaryData){path ? strlen(path) : 0, (uint8_t *)path};
	report->has_launch_usec = launch != NULL;
	report->has_unstarted = report->unstarted =
	    story_value(word, "unstarted") ||
	    (report->failure == MU_FAILURE_PLUGIN && !story_value(word, "started"));
	report->has_drain_passes = report->drain_passes = story_value(word, "passes") != NULL;
	report->unreachable_node = (char *)story_value(word, "unreachable");
	report->has_port_unreachable = report->port_unreachable = story_value(word, "port") != NULL;
	report->has_epilog_failed = report->epilog_failed = story_value(word, "epilog") != NULL;
	if (report->epilog_failed)
		report->drain = (char *)"Epilog error";
	report->launch_usec = launch ? strtoll(launch, NULL, 10) * 1000000 : 0;
}

void story_gpu_errors(struct story *s, char **word, Mu__AttemptEnded *report)
{
	Mu__RunFault error = MU__RUN_FAULT__INIT;
	const char *xid = story_value(word, "xid");

	error.detail = (char *)story_value(word, "gpuerror");
	if (error.detail)
		report->gpu_error = mu_arena_dup(&s->arena, &error, sizeof error);
	report->link_error = (char *)story_value(word, "linkerror");
	if (xid)
		mu_run_xids_add(&report->xids, report->node, 0, (uint32_t)strtoul(xid, NULL, 10), &s->arena);
}

static void add_condition(struct story *s, const char *name, bool drains, Mu__NodeRegistered *registration)
{
	const struct mu_condition_rule *rule =
	    mu_condition_rule(mu_conditions_gravest(mu_conditions_parse(name)));
	Mu__NodeCondition *c = NEW(s, Mu__NodeCondition, mu__node_condition__init);

	c->name = (char *)rule->name;
	c->device = (char *)(rule->kind == MU__CONDITION_KIND__CONDITION_GPU ? "gpu 0" : "mlx5_0/1");
	c->detail = (char *)rule->text;
	SET(c, kind, rule->kind);
	SET(c, holds, true);
	SET(c, drains, drains);
	registration->condition =
	    (Mu__NodeCondition **)mu_arena_dup(&s->arena, (const void *)&c, sizeof(void *));
	registration->n_condition = 1;
	if (!registration->gpu_wait && rule->state != MU_DEVICE_BROKEN)
		registration->gpu_wait = mu_condition_text(c, &s->arena);
}

void story_node_health(struct story *s, char **word, Mu__NodeRegistered *registration)
{
	const char *fault = story_value(word, "unable"), *health = story_value(word, "health");

	registration->fault = fault ? mu_arena_strdup(&s->arena, fault) : NULL;
	if (story_value(word, "check"))
		registration->has_check_failed = registration->check_failed = true;
	const char *wait = story_value(word, "gpuwait"), *overdue = story_value(word, "gpuoverdue");

	if (wait || overdue)
		registration->gpu_wait = mu_arena_strdup(&s->arena, wait ? wait : overdue);
	registration->has_gpu_wait_drains = registration->gpu_wait_drains = overdue != NULL;
	if (story_value(word, "linkwait"))
		add_condition(s, story_value(word, "linkwait"), false, registration);
	if (story_value(word, "linkoverdue"))
		add_condition(s, story_value(word, "linkoverdue"), true, registration);
	if (story_value(word, "broken"))
		add_condition(s, story_value(word, "broken"), true, registration);
	if (story_value(word, "gpujob")) {
		registration->has_gpu_fault_job = true;
		registration->gpu_fault_job = (uint32_t)strtoul(story_value(word, "gpujob"), NULL, 10);
	}
	if (health && strcmp(health, "checking") == 0)
		registration->has_health_checking = registration->health_checking = true;
	if (health && strcmp(health, "checked") == 0)
		registration->has_health_checked = registration->health_checked = true;
	if (story_value(word, "seen")) {
		registration->has_seen_pos = true;
		registration->seen_pos = strtoull(story_value(word, "seen"), NULL, 10);
	}
}

bool act_step(struct story *s, char **word)
{
	const Mu__JobRow *job = sch_job(s->h.st, story_job(s, word[0]));
	const char *code = story_value(word, "exit");
	const char *started = story_value(word, "started");
	const char *nodes = story_value(word, "nodes");

	if (!job || !word[1])
		return false;
	Mu__Event *e = story_event(s, MU__EVENT__KIND_STEPS_REPORTED);
	Mu__StepsReported *report = e->steps_reported = mu_arena_alloc(&s->arena, sizeof *report);
	Mu__StepRow *step = mu_arena_alloc(&s->arena, sizeof *step);

	mu__step_row__init(step);
	step->has_step = step->has_state = step->has_exit_code = 1;
	step->step = strcmp(word[1], "batch") == 0 ? MU_STEP_BATCH : (uint32_t)strtoul(word[1], NULL, 10);
	step->state = code ? JOB_FAILED : JOB_RUNNING;
	step->exit_code = code ? (int32_t)strtol(code, NULL, 10) : 0;
	if (code && !step->exit_code)
		step->state = JOB_COMPLETED;
	if (code) {
		SET(step, start_usec, s->h.now_usec);
		SET(step, end_usec, s->h.now_usec);
	} else if (!started || strcmp(started, "no") != 0) {
		SET(step, tasks_started, true);
	}
	if (story_value(word, "orphaned")) {
		SET(step, srun_lost, true);
		SET(step, start_usec, job->start_usec);
	}
	step->node_list = mu_arena_strdup(&s->arena, nodes ? nodes : job->node_list);
	mu__steps_reported__init(report);
	report->has_job = report->has_attempt = 1;
	report->job = job->id;
	report->attempt = job->attempt;
	report->step = mu_arena_dup(&s->arena, &step, sizeof(Mu__StepRow *));
	report->n_step = 1;
	e->author = story_author(s, word);
	e->author->node = mu_arena_strdup(&s->arena, job->batch_host);
	return story_ask(s, e);
}

bool act_checkpoint(struct story *s, char **word)
{
	const Mu__JobRow *job = sch_job(s->h.st, story_job(s, word[0]));

	if (!job || job->state != JOB_RUNNING)
		return s->refused == STORY_ANY_VERDICT || wrong(s, "job %s does not run", word[0]);
	Mu__Event *e = story_event(s, MU__EVENT__KIND_STEPS_REPORTED);
	Mu__StepsReported *report = e->steps_reported = NEW(s, Mu__StepsReported, mu__steps_reported__init);

	SET(report, job, job->id);
	SET(report, attempt, job->attempt);
	SET(report, checkpoint_sec, UINT32_MAX); /* One in the future counts as made now. */
	e->author = story_author(s, word);
	e->author->node = mu_arena_strdup(&s->arena, job->batch_host);
	return story_ask(s, e);
}

static int64_t seconds(char **word, const char *key)
{
	const char *value = story_value(word, key);

	return value ? strtoll(value, NULL, 10) : 0;
}

bool act_phase(struct story *s, char **word)
{
	const Mu__JobRow *job = sch_job(s->h.st, story_job(s, word[0]));

	if (!job || !word[1] || !word[2])
		return wrong(s, "phase needs a job, a node and a number");
	Mu__Event *e = story_event(s, MU__EVENT__KIND_STEPS_REPORTED);
	Mu__StepsReported *report = e->steps_reported = NEW(s, Mu__StepsReported, mu__steps_reported__init);

	SET(report, job, job->id);
	SET(report, attempt, job->attempt);
	SET(report, run_phase, (uint32_t)strtoul(word[2], NULL, 10));
	SET(report, run_phase_since_usec, job->start_usec + seconds(word, "since") * 1000000);
	e->author = story_author(s, word);
	e->author->node = word[1];
	return story_ask(s, e);
}

bool act_progress(struct story *s, char **word)
{
	const Mu__JobRow *job = sch_job(s->h.st, story_job(s, word[0]));

	if (!job || !word[1])
		return wrong(s, "progress needs a job and a node");
	Mu__Event *e = story_event(s, MU__EVENT__KIND_STEPS_REPORTED);
	Mu__StepsReported *report = e->steps_reported = NEW(s, Mu__StepsReported, mu__steps_reported__init);

	SET(report, job, job->id);
	SET(report, attempt, job->attempt);
	SET(report, progress_age_sec, (uint32_t)seconds(word, "age"));
	SET(report, pause_left_sec, (uint32_t)seconds(word, "pause"));
	e->author = story_author(s, word);
	e->author->node = word[1];
	return story_ask(s, e);
}

bool act_idle(struct story *s, char **word)
{
	const Mu__JobRow *job = sch_job(s->h.st, story_job(s, word[0]));

	if (!job || !word[1] || !word[2])
		return wrong(s, "idle needs a job, a node and a number of seconds");
	Mu__Event *e = story_event(s, MU__EVENT__KIND_STEPS_REPORTED);
	Mu__StepsReported *report = e->steps_reported = NEW(s, Mu__StepsReported, mu__steps_reported__init);

	SET(report, job, job->id);
	SET(report, attempt, job->attempt);
	report->idle_gpus = NEW(s, Mu__IdleGpuReport, mu__idle_gpu_report__init);
	SET(report->idle_gpus, idle_sec, (uint32_t)strtoul(word[2], NULL, 10));
	if (word[3] && job->idle_gpus)
		SET(report->idle_gpus, warned_mark_usec, job->idle_gpus->mark_usec);
	e->author = story_author(s, word);
	e->author->node = word[1];
	return story_ask(s, e);
}

bool act_time_limit(struct story *s, char **word)
{
	const Mu__JobRow *job = sch_job(s->h.st, story_job(s, word[0]));

	if (!job || !word[1])
		return false;
	Mu__Event *e = story_event(s, MU__EVENT__KIND_TIME_LIMIT_REACHED);
	Mu__TimeLimitReached *report = e->time_limit_reached =
	    NEW(s, Mu__TimeLimitReached, mu__time_limit_reached__init);

	SET(report, job, job->id);
	SET(report, attempt, job->attempt);
	SET(report, time_limit_sec, seconds(word, "limit"));
	SET(report, over_time_sec, (uint32_t)seconds(word, "over"));
	SET(report, suspended_usec, seconds(word, "suspended") * 1000000);
	e->author = story_author(s, word);
	e->author->node = report->node = mu_arena_strdup(&s->arena, word[1]);
	return story_ask(s, e);
}

bool act_result(struct story *s, char **word)
{
	const Mu__JobRow *job = sch_job(s->h.st, story_job(s, word[0]));
	const char *step = story_value(word, "step"), *code = story_value(word, "exit");
	const char *waited = story_value(word, "waited");

	if (!job || !code)
		return code && s->refused == STORY_ANY_VERDICT;
	Mu__Event *e = story_event(s, MU__EVENT__KIND_RESULT_REPORTED);
	Mu__ResultReported *report = e->result_reported =
	    NEW(s, Mu__ResultReported, mu__result_reported__init);

	SET(report, job, job->id);
	SET(report, attempt, job->attempt);
	SET(report, exit_code, (int32_t)strtol(code, NULL, 10));
	if (story_value(word, "preempted"))
		SET(report, cause, END_PREEMPT);
	if (waited)
		SET(report, waited_usec, strtoll(waited, NULL, 10) * 1000000);
	report->has_step = step != NULL;
	report->step = step ? (uint32_t)strtoul(step, NULL, 10) : 0;
	e->author = story_author(s, word);
	return story_ask(s, e);
}

const char *story_step_state(struct story *s, const Mu__JobRow *job, uint32_t id)
{
	const Mu__StepRow *step =
	    sch__step_row(s->h.st, sch__job(s->h.st, job->id), job->attempt, id, &s->arena);

	return step ? mu_job_state_long(step->state) : "none";
}

int64_t story_step_end_usec(struct story *s, const Mu__JobRow *job, uint32_t id)
{
	const Mu__StepRow *step =
	    sch__step_row(s->h.st, sch__job(s->h.st, job->id), job->attempt, id, &s->arena);

	return step ? step->end_usec : 0;
}
