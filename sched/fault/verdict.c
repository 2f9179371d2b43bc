/* sched/fault/verdict.c: see verdict.h. */
#include "sched/fault/verdict.h"

#include "proto/config/conf.h"
#include "proto/config/extra_keys.h"
#include "proto/schema/pb.h"
#include "sched/fault/drain.h"
#include "sched/fault/end_record.h"
#include "sched/record/intern.h"
#include "sched/select/choose.h"
#include "sched/select/filter.h"
#include "sched/select/need.h"
#include "sched/state/queue.h"
#include "sched/state/recovery.h"
#include "sched/state/room.h"

enum {
	TRIES_TO_FAIL = 3,
	TRIES_TO_HOLD = 100,
	FAILURES_TO_SUSPECT = 5,
	AT_ONCE_SEC = 60,
	SUSPECT_SEC = 600,
	TRIALS_MAX = 8,
	VERDICTS_MAX = 2,
	STEPS_VISITED = 64,
};

struct inquiry {
	const struct sch_state *st;
	const struct sch_job *job;
	const struct sch_node *node; /* that reports */
	const Mu__AttemptEnded *report;
	struct mu_arena *arena;
	Mu__RunOutcome *outcome;
};

static Mu__NodeVerdict *add_verdict(const struct inquiry *q, const struct sch_node *n)
{
	Mu__NodeVerdict verdict = MU__NODE_VERDICT__INIT;
	Mu__RunOutcome *outcome = q->outcome;

	if (!outcome->verdict)
		outcome->verdict = mu_arena_alloc(q->arena, VERDICTS_MAX * sizeof(Mu__NodeVerdict *));
	verdict.node = mu_arena_strdup(q->arena, n->row->name);
	outcome->verdict[outcome->n_verdict] = mu_arena_dup(q->arena, &verdict, sizeof verdict);
	return outcome->verdict[outcome->n_verdict++];
}

/* ---- drains ---- */

/* Agents up to 0.2.0 send no code for a failed launch. */
static uint32_t failure_code(const Mu__AttemptEnded *report)
{
	if (report->failure || report->cause != END_LAUNCH_FAILED)
		return report->failure;
	if (report->exit_code || report->exit_signal)
		return MU_FAILURE_FILE;
	return report->drain && *report->drain ? MU_FAILURE_PROLOG : MU_FAILURE_SYSTEM;
}

static bool prolog_has_failed(const Mu__AttemptEnded *report)
{
	return failure_code(report) == MU_FAILURE_PROLOG;
}

/* Returns false if a limit withholds the drain that the report asks for. */
static bool judge_drain(const struct inquiry *q)
{
	const Mu__AttemptEnded *report = q->report;

	if (!report->drain || !*report->drain || (report->drain_passes && report->released))
		return true;
	Mu__NodeVerdict *verdict = add_verdict(q, q->node);

	verdict->drain = report->drain;
	if (report->drain_passes) {
		SCH_SET(verdict, drain_cause, MU__DRAIN_CAUSE__DRAIN_UNKILLABLE);
		verdict->survivors = report->drain;
		return true;
	}
	if (report->epilog_failed)
		SCH_SET(verdict, drain_cause, MU__DRAIN_CAUSE__DRAIN_EPILOG);
	else if (prolog_has_failed(report))
		SCH_SET(verdict, drain_cause, MU__DRAIN_CAUSE__DRAIN_PROLOG);
	/* Slurm ignores the exit code of a health check, so that drain is Muster's own idea. */
	bool is_own_idea = verdict->drain_cause == MU__DRAIN_CAUSE__DRAIN_OTHER;

	SCH_SET(verdict, cluster_limit,
		is_own_idea || mu_conf_is_given(sch__conf(q->st), MU_KEY_MusterDrainPercent));
	SCH_SET(verdict, user_limit,
		is_own_idea || mu_conf_is_given(sch__conf(q->st), MU_KEY_MusterDrainUserPercent));
	SCH_SET(verdict, suspect_sec, SUSPECT_SEC);
	struct sch_drain drain = {.cause = verdict->drain_cause,
				  .passes_cluster_limit = !verdict->cluster_limit,
				  .passes_user_limit = !verdict->user_limit};

	return sch__drain_foresee(q->st, q->node, q->job, &drain) == SCH_DRAINED;
}

/* ---- series of failures ---- */

static void count_failure(const struct inquiry *q, const struct sch_node *n, const char *text,
			  bool needs_two_users)
{
	Mu__NodeVerdict *verdict = add_verdict(q, n);

	verdict->failure = mu_arena_strdup(q->arena, text);
	SCH_SET(verdict, suspect_after, FAILURES_TO_SUSPECT);
	SCH_SET(verdict, needs_two_users, needs_two_users);
	SCH_SET(verdict, suspect_sec, SUSPECT_SEC);
}

static void end_series(const struct inquiry *q, const struct sch_node *n)
{
	if (!n->row->failures && !n->row->suspect_until_usec)
		return;
	Mu__NodeVerdict *verdict = add_verdict(q, n);

	SCH_SET(verdict, works, true);
}

/* ---- the nodes that a job has tried ---- */

static Mu__NodeTrials *empty_trials(const struct inquiry *q)
{
	Mu__NodeTrials trials = MU__NODE_TRIALS__INIT;

	trials.trial = mu_arena_alloc(q->arena, TRIALS_MAX * sizeof(Mu__NodeTrial *));
	return mu_arena_dup(q->arena, &trials, sizeof trials);
}

static Mu__NodeTrial *append_trial(const struct inquiry *q, const char *node, uint32_t launches)
{
	Mu__NodeTrials *trials = q->outcome->trials;
	Mu__NodeTrial trial = MU__NODE_TRIAL__INIT;

	if (trials->n_trial == TRIALS_MAX)
		memmove(trials->trial, trials->trial + 1, --trials->n_trial * sizeof(Mu__NodeTrial *));
	trial.node = mu_arena_strdup(q->arena, node);
	SCH_SET(&trial, launches, launches);
	trials->trial[trials->n_trial] = mu_arena_dup(q->arena, &trial, sizeof trial);
	return trials->trial[trials->n_trial++];
}

/* Puts the job's list into the outcome with N last, and returns the entry of N. */
static Mu__NodeTrial *add_trial(const struct inquiry *q, const struct sch_node *n, bool keeps_launches)
{
	const Mu__NodeTrials *old = q->job->run->recovery.trials;
	uint32_t launches_here = 0;

	q->outcome->trials = empty_trials(q);
	for (size_t i = 0; old && i < old->n_trial; i++) {
		uint32_t launches = keeps_launches ? old->trial[i]->launches : 0;

		if (sch__same(old->trial[i]->node, n->row->name))
			launches_here = launches;
		else
			append_trial(q, old->trial[i]->node, launches);
	}
	return append_trial(q, n->row->name, launches_here);
}

/* Whether the job fits now without the nodes that it has tried. What its failed run holds counts as free. */
static bool fits_on_untried_nodes(const struct inquiry *q)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits required = {0};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(sch__overlay_free) struct sch_overlay rooms = {0};
	const struct sch_state *st = q->st;
	const struct sch_job *j = q->job;
	const struct sch_part *part = sch__part(st, sch__text(j->partition));
	const struct sch_resv *resv = sch__rare(j)->resv ? sch__resv(st, sch__rare(j)->resv->text) : NULL;
	struct sch_need need;
	uint64_t steps = 0;

	if (!part)
		return false;
	sch__need(st, j->shape, part, j->who->uid, &need);
	if (sch__filter(st, &need, part, &arena, &nodes, &required, NULL))
		return false;
	mu_bits_and(&nodes, &st->usable);
	if (sch__resv_confines(st, resv))
		mu_bits_and(&nodes, &resv->nodes);
	sch__resv_mask(st, resv, st->cluster->now_usec, st->cluster->now_usec + SCH_USEC, &nodes);
	for (size_t i = 0; i < q->outcome->trials->n_trial; i++) {
		const struct sch_node *n = sch__node(st, q->outcome->trials->trial[i]->node);

		if (n && mu_bits_test(&required, n->rank))
			return false;
		if (n)
			mu_bits_clear(&nodes, n->rank);
	}
	sch__overlay_init(&rooms, st, &arena);
	rooms.absent = j;
	for (const struct sch_alloc *a = j->run->alloc; a < j->run->alloc + j->run->alloc_count; a++)
		if (a->node)
			sch__room_give(sch__overlay_own(&rooms, a->node, &arena), a->node, a,
				       a->node->room.exclusive);
	struct sch_pick *picks = mu_arena_alloc(&arena, (st->node_count + 1) * sizeof *picks);

	return sch__choose(&need, &rooms, &nodes, &required, NULL, &steps, picks) != 0;
}

/* ---- failed launches ---- */

/* A plugin can also fail after the script, which must not run twice. */
static enum mu_blame launch_blame(const Mu__AttemptEnded *report)
{
	if (report->failure == MU_FAILURE_PLUGIN && report->unstarted)
		return MU_BLAME_JOB_OR_NODE;
	return mu_failure_blame(failure_code(report));
}

/* For a failure that the job or the node may have caused, such as a missing directory. */
static enum sch_end_cause try_again_or_fail(const struct inquiry *q)
{
	Mu__NodeTrial *here = add_trial(q, q->node, true);
	bool has_script = q->report->batch && !q->job->het_offset && sch__job_is_batch(q->st, q->job);
	bool recurs = sch__spec_open(q->job->spec, q->arena)->cron != NULL;
	uint32_t tries = 0;

	SCH_SET(here, launches, here->launches + 1);
	for (size_t i = 0; i < q->outcome->trials->n_trial; i++)
		tries += q->outcome->trials->trial[i]->launches;
	if (!has_script || recurs || q->job->is_node_test || tries >= TRIES_TO_FAIL ||
	    !fits_on_untried_nodes(q))
		return SCH_END_LAUNCH_JOB;
	return SCH_END_LAUNCH_RETRY;
}

/* slurm.conf(5), Prolog and PrologFlags. A node that stays in service would get the whole queue held. */
static enum sch_end_cause prolog_cause(const struct inquiry *q, bool is_drained)
{
	struct sch_end_facts facts = sch__end_facts(q->st, q->job);
	bool may_be_held = facts.allowed || mu_conf_PrologFlags_ForceRequeueOnFail(sch__conf(q->st));

	if (!facts.batch)
		return SCH_END_PROLOG_NO_REQUEUE;
	if (!is_drained)
		return SCH_END_PROLOG_REQUEUED;
	return facts.prolog_holds && !may_be_held ? SCH_END_PROLOG_NO_REQUEUE : SCH_END_PROLOG_HELD;
}

static enum sch_end_cause launch_cause(const struct inquiry *q, bool is_drained)
{
	enum mu_blame blame = launch_blame(q->report);

	if (blame == MU_BLAME_JOB_OR_NODE || q->report->failure == MU_FAILURE_FILE)
		count_failure(q, q->node, mu_failure_text(q->report->failure), true);
	if (blame == MU_BLAME_JOB)
		return SCH_END_LAUNCH_JOB;
	if (blame == MU_BLAME_JOB_OR_NODE)
		return try_again_or_fail(q);
	add_trial(q, q->node, true);
	if (prolog_has_failed(q->report))
		return prolog_cause(q, is_drained);
	count_failure(q, q->node, mu_failure_text(failure_code(q->report)), false);
	return blame == MU_BLAME_NODE ? SCH_END_LAUNCH_NODE : SCH_END_LAUNCH_NOBODY;
}

static void judge_launch(const struct inquiry *q, bool is_drained)
{
	enum sch_end_cause cause = launch_cause(q, is_drained);
	bool is_final = cause == SCH_END_LAUNCH_JOB || cause == SCH_END_PROLOG_NO_REQUEUE;

	if (!is_final && q->job->launch_failures + 1 >= TRIES_TO_HOLD)
		cause = SCH_END_LAUNCH_HELD;
	/* The script's process has failed before its exec, and the job keeps the exit code of that process. */
	if (is_final && q->report->cause != END_LAUNCH_FAILED)
		SCH_SET(q->outcome, effect, MU__RUN_OUTCOME__EFFECT__SCRIPT_ENDED);
	else
		SCH_SET(q->outcome, cause, cause);
}

/* ---- runs that have started ---- */

static const char *first_failed_node(const Mu__StepRow *step, const char *otherwise)
{
	bool has_failed = step && step->step < MU_STEP_BATCH && step->state == JOB_FAILED;

	return has_failed && step->first_failure ? step->first_failure->node : otherwise;
}

/* The node on which the failure of the script began, or NULL. */
static const struct sch_node *origin_of_failure(const struct inquiry *q)
{
	const struct sch_job *j = q->job;
	const char *name = NULL;

	/* The command of salloc does not even run on the node, and people try things out with srun. */
	if (j->run->alloc_count == 1 && !j->het_count)
		return sch__job_is_batch(q->st, j) ? q->node : NULL;
	if (q->report->unreachable_node)
		return sch__node(q->st, q->report->unreachable_node);
	for (uint32_t number = 0; number < STEPS_VISITED; number++) {
		uint8_t key[12];

		sch__step_key(key, j->id, j->attempt, number);
		const struct sch_step *step = mu_map_get(&q->st->steps, key, sizeof key);

		if (!step)
			break;
		name = first_failed_node(
		    (Mu__StepRow *)mu_pb_unpack(&mu__step_row__descriptor, step->bytes, step->len, q->arena),
		    name);
	}
	for (size_t i = 0; i < q->report->n_step; i++)
		name = first_failed_node(q->report->step[i], name);
	return name ? sch__node(q->st, name) : NULL;
}

/* The name of the node on which J, which restarts after a hang, has stalled. Otherwise NULL. */
static const char *origin_of_hang(const struct sch_job *j)
{
	if (j->state != JOB_COMPLETING || !j->requeue_after || j->end_state == JOB_NODE_FAIL ||
	    !sch__fault_is(j, MU__FAULT_KIND__FAULT_HANG))
		return NULL;
	if (j->run->alloc_count == 1 && !j->het_count)
		return sch__text(j->run->batch_host);
	return j->run->recovery.fault->node;
}

bool sch__restarts_because_of(const struct sch_job *j, const struct sch_node *n)
{
	const Mu__NodeTrials *trials = j->run->recovery.trials;
	bool is_retried =
	    j->state == JOB_COMPLETING && j->requeue_after && sch__end_cause(j) == SCH_END_FAILED;

	if (is_retried && trials)
		return sch__same(trials->trial[trials->n_trial - 1]->node, n->row->name);
	return sch__same(origin_of_hang(j), n->row->name);
}

/* A checkpoint in this report can still give the job its retries back. */
static bool may_be_retried(const struct inquiry *q)
{
	return q->report->checkpoint_sec || sch__end_decide(q->st, q->job, SCH_END_FAILED).requeue;
}

static void judge_run(const struct inquiry *q)
{
	const struct sch_job *j = q->job;
	bool ends_run = q->outcome->effect == MU__RUN_OUTCOME__EFFECT__SCRIPT_ENDED;
	bool has_failed = ends_run && q->outcome->cause == SCH_END_FAILED;
	bool has_completed = (ends_run ? q->outcome->cause : sch__end_cause(j)) == SCH_END_COMPLETED;
	bool has_lasted = q->report->span_usec >= AT_ONCE_SEC * SCH_USEC && !q->report->failure;
	const struct sch_node *origin = has_failed ? origin_of_failure(q) : NULL;

	if (origin && (!has_lasted || q->report->unreachable_node))
		count_failure(q, origin, "jobs of several users fail at once", true);
	else if ((has_completed || has_lasted) && j->start_usec >= q->node->row->suspect_since_usec)
		end_series(q, q->node);
	if (!q->report->batch)
		return;
	if (origin_of_hang(j))
		origin = sch__node(q->st, origin_of_hang(j));
	else if (origin && !may_be_retried(q))
		origin = NULL;
	if (origin)
		add_trial(q, origin, false);
	else if (j->run->recovery.trials && (ends_run || has_lasted))
		q->outcome->trials = empty_trials(q);
}

void sch__add_verdict(const struct sch_state *st, const struct sch_job *j, const Mu__AttemptEnded *report,
		      struct mu_arena *arena, Mu__RunOutcome *outcome)
{
	struct inquiry q = {st, j, sch__node(st, report->node), report, arena, outcome};
	const Mu__RunBasis *basis = outcome->basis;

	if (!q.node)
		return;
	bool is_drained = judge_drain(&q);

	if (outcome->node_cause == SCH_END_PROLOG_REQUEUED && is_drained)
		SCH_SET(outcome, node_cause, SCH_END_PROLOG_HELD);
	if (outcome->effect == MU__RUN_OUTCOME__EFFECT__LAUNCH_FAILED)
		judge_launch(&q, is_drained);
	else if (basis->allocated && !basis->lost && !basis->confirmed && report->cause != END_LAUNCH_FAILED)
		judge_run(&q);
}
