/* sched/fault/released/v5_launch.c: see v5_launch.h. */
#include "sched/fault/released/v5_launch.h"

#include "proto/value/failure.h"
#include "sched/fault/released/v5_drain.h"
#include "sched/fault/released/evidence.h"
#include "sched/fault/node_loss.h"
#include "sched/fault/released/v4_launch.h"
#include "sched/record/intern.h"
#include "sched/state/cluster.h"
#include "sched/state/digest.h"
#include "sched/state/queue.h"
#include "sched/state/room.h"
#include "sched/state/suspects.h"

enum {
	FAILURES_TO_REST = 3,
	/* What fails on so many nodes without evidence against any of them is not the fault of those nodes. */
	TRIAL_NODES = 3,
	/* A task can fail by its own fault while the rest of its array works. These end its tour of the nodes. */
	DOUBTFUL_LAUNCHES_MAX = 8,
	DOUBTFUL_RUNS_MAX = 2,
	SAME_TIME_SEC = 2,
};

enum rule {
#define SCH_LAUNCH_RULE(name, confirmed, otherwise) RULE_##name,
#include "sched/fault/released/v5_launch_rules.def"
};

static enum rule rule_of(uint32_t failure)
{
	static const enum rule rules[] = {
#define SCH_LAUNCH_FAILURE(failure, rule) [MU_FAILURE_##failure] = RULE_##rule,
#include "sched/fault/released/v5_launch_rules.def"
	};

	return failure < sizeof rules / sizeof *rules ? rules[failure] : RULE_PASSING;
}

/* ---- the node ---- */

static bool has_evidence_against(const struct sch_node *n)
{
	return n->row->failures || n->row->drain_withheld_usec;
}

/* The nodes other than N on which J has failed, and against which there is no evidence. */
static uint32_t count_doubtful_nodes(const struct sch_state *st, const struct sch_job *j,
				     const struct sch_node *n)
{
	uint32_t count = 0;

	for (uint32_t rank = mu_bits_next(&st->suspect, 0); rank != UINT32_MAX;
	     rank = mu_bits_next(&st->suspect, rank + 1)) {
		const struct sch_node *other = st->by_rank[rank];

		if (other != n && !has_evidence_against(other) && sch__failed_on(other, j))
			count++;
	}
	return count;
}

/* The failure of J on N was its own or the site's, so its earlier failures say nothing about their nodes. */
static void acquit_nodes(struct sch_ev *ev, const struct sch_job *j)
{
	struct sch_state *st = ev->st;

	for (uint32_t rank = mu_bits_next(&st->suspect, 0); rank != UINT32_MAX;
	     rank = mu_bits_next(&st->suspect, rank + 1))
		if (!has_evidence_against(st->by_rank[rank]))
			sch__suspect_withdraw(st, st->by_rank[rank], j);
}

/* Counts a failure of J against N, and drains N temporarily if such failures repeat. Only evidence leads here. */
static void count_failure(struct sch_ev *ev, const struct sch_job *j, struct sch_node *n, const char *what)
{
	sch__extend_failure_series(ev, n, j->who->uid);
	SCH_SET(n->row, failures, n->row->failures + 1);
	if (n->row->failures >= FAILURES_TO_REST)
		sch__v5_drain_for_job(ev, n, j, SCH_DRAIN_REST,
				      mu_arena_printf(ev->arena, "launches fail: %s (job %u)", what, j->id));
	sch__v5_suspect_node(ev, n, j);
}

/* Makes J avoid N, without any evidence against N. */
static void doubt_node(struct sch_ev *ev, const struct sch_job *j, struct sch_node *n)
{
	sch__extend_failure_series(ev, n, j->who->uid);
	if (!has_evidence_against(n) && count_doubtful_nodes(ev->st, j, n) + 1 >= TRIAL_NODES)
		acquit_nodes(ev, j);
	else
		sch__v5_suspect_node(ev, n, j);
}

/* J is requeued after FAILURE on N. */
static void weigh_failure(struct sch_ev *ev, const struct sch_job *j, struct sch_node *n,
			  const Mu__AttemptEnded *report, uint32_t failure)
{
	/* A service or plugin may have failed on every node since an older job started. */
	int64_t since_usec =
	    rule_of(failure) == RULE_LIKELY_JOB ? 0 : j->start_usec - SAME_TIME_SEC * SCH_USEC;

	if (sch__launches_elsewhere(ev, j, n, report, since_usec) ||
	    sch__failed_job_runs_elsewhere(ev, n, NULL))
		count_failure(ev, j, n, mu_failure_text(failure));
	else
		doubt_node(ev, j, n);
}

/* ---- the job ---- */

/* A job returns to a node on which it failed only if it has no other. */
static bool has_returned(const struct sch_job *j, const struct sch_node *n)
{
	return j->launch_failures && sch__failed_on(n, j);
}

/* Whether to find out by another launch, on another node, whose fault the failure was. */
static bool deserves_trial(struct sch_ev *ev, const struct sch_job *j, const struct sch_node *n,
			   const Mu__AttemptEnded *report)
{
	const struct sch_part *part = sch__part(ev->st, sch__text(j->partition));
	bool can_move = report->batch && !j->het_offset && !j->shape->required &&
			sch__spec_open(j->spec, ev->arena)->batch;
	bool fails_others = sch__in_failure_series(ev, n) && n->row->failure_uid != j->who->uid;

	if (!part || !can_move)
		return false;
	if (rule_of(report->failure) == RULE_LIKELY_JOB && !fails_others && !n->row->suspect_until_usec)
		return false;
	uint32_t tried = count_doubtful_nodes(ev->st, j, n);

	if (!j->array && tried > j->launch_failures) /* It met only outages on the other nodes. */
		tried = j->launch_failures;
	bool is_known_bad = n->row->suspect_until_usec && has_evidence_against(n);
	/* The tasks of an array share their list of nodes. They add to it, and clear it, for each other. */
	bool is_repeat = !j->array && has_returned(j, n);
	/* Another failure on the same node proves nothing about the job, unless something else points to it. */
	bool points_to_job = tried || rule_of(report->failure) == RULE_LIKELY_JOB;

	if (is_repeat && points_to_job && !is_known_bad)
		return false;
	bool task_has_toured = j->array && tried && j->launch_failures + 1 >= TRIAL_NODES;
	bool has_trial_left = tried + 1 < TRIAL_NODES && !task_has_toured;

	return part->row->total_nodes > j->run->alloc_count + tried && (is_known_bad || has_trial_left);
}

static bool may_work_elsewhere(struct sch_ev *ev, const struct sch_job *j, const struct sch_node *n,
			       const Mu__AttemptEnded *report)
{
	return j->launch_failures < DOUBTFUL_LAUNCHES_MAX &&
	       (sch__launches_elsewhere(ev, j, n, report, 0) || deserves_trial(ev, j, n, report));
}

static enum sch_end_cause charge_job_or_node(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
					     const Mu__AttemptEnded *report)
{
	if (!may_work_elsewhere(ev, j, n, report)) {
		sch__extend_failure_series(ev, n, j->who->uid);
		acquit_nodes(ev, j);
		return SCH_END_LAUNCH_JOB;
	}
	if (has_returned(j, n)) /* MaxBatchRequeue must end the loop. */
		j->run->system_requeues++;
	weigh_failure(ev, j, n, report, report->failure);
	/* With --nodelist it would come back to this node. */
	return j->shape->required ? SCH_END_LAUNCH_JOB : SCH_END_LAUNCH_NODE;
}

static enum sch_end_cause charge_node(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
				      const Mu__AttemptEnded *report, uint32_t failure)
{
	bool confirmed =
	    j->launch_failures < DOUBTFUL_LAUNCHES_MAX && sch__launches_elsewhere(ev, j, n, report, 0);
	bool returned = has_returned(j, n);
	/* A task that is at fault itself would otherwise drain one node after another, beyond the user's limit. */
	bool is_proven = confirmed && !j->launch_failures;

	sch__extend_failure_series(ev, n, j->who->uid);
	enum sch_drain_result result = sch__v5_drain_for_launch(ev, n, j, is_proven, failure, report);

	/* At the cluster's limit so many nodes fail that the site is at fault. */
	if (confirmed ? returned : result != SCH_DRAIN_LIMIT)
		j->run->system_requeues++;
	if (confirmed || rule_of(failure) != RULE_PROLOG)
		return SCH_END_LAUNCH_NODE;
	/* A node that stays in service would get the whole queue held, one job after another. */
	return result == SCH_DRAINED ? SCH_END_PROLOG : SCH_END_PROLOG_UNDRAINED;
}

static enum sch_end_cause apply_rule(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
				     const Mu__AttemptEnded *report, uint32_t failure)
{
	switch (rule_of(failure)) {
	case RULE_JOB:
		break;
	case RULE_TRIAL:
	case RULE_LIKELY_JOB:
		/* A plugin can also fail after the script, which must not run twice. */
		if (failure == MU_FAILURE_PLUGIN && !report->unstarted)
			break;
		return charge_job_or_node(ev, j, n, report);
	case RULE_PROLOG:
	case RULE_NODE:
		return charge_node(ev, j, n, report, failure);
	case RULE_PASSING:
		weigh_failure(ev, j, n, report, failure);
		return SCH_END_LAUNCH_NOBODY;
	}
	return SCH_END_LAUNCH_JOB;
}

enum sch_end_cause sch__v5_launch_failed(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
					 const Mu__AttemptEnded *report)
{
	uint32_t failure = sch__launch_failure_code(report);

	sch__reason(ev->st, j, failure == MU_FAILURE_PROLOG ? REASON_Prolog : REASON_JobLaunchFailure, NULL);
	enum sch_end_cause cause = sch__since(ev->st, SCH_LEVEL_EVIDENCE)
				       ? apply_rule(ev, j, n, report, failure)
				       : sch__v4_launch_failed(ev, j, n, report, failure);

	if (cause == SCH_END_LAUNCH_NODE)
		sch__str_set(ev->st, &j->run->failed_node, n->row->name);
	/* Outages say nothing about the job, so they only record that a launch has failed. */
	bool is_further_outage =
	    cause == SCH_END_LAUNCH_NOBODY && j->launch_failures && sch__since(ev->st, SCH_LEVEL_EVIDENCE);

	if (cause != SCH_END_LAUNCH_JOB && !is_further_outage && j->launch_failures < UINT8_MAX)
		j->launch_failures++;
	return cause;
}

const Mu__AttemptEnded *sch__v5_launch_report(struct sch_ev *ev, const struct sch_job *j,
					      const struct sch_node *n, const Mu__AttemptEnded *report)
{
	bool is_current = j->state == JOB_RUNNING && report->attempt == j->attempt;

	if (!sch__since(ev->st, SCH_LEVEL_EVIDENCE) || !is_current || !report->batch ||
	    report->failure != MU_FAILURE_TASK_START || report->cause != END_NONE)
		return report;
	if (!may_work_elsewhere(ev, j, n, report)) {
		acquit_nodes(ev, j);
		return report;
	}
	Mu__AttemptEnded *copy = mu_arena_dup(ev->arena, report, sizeof *report);

	SCH_SET(copy, cause, END_LAUNCH_FAILED);
	if (!copy->detail)
		copy->detail = mu_arena_strdup(ev->arena, mu_failure_text(report->failure));
	return copy;
}

void sch__v5_launch_succeeded(struct sch_ev *ev, const struct sch_job *j, struct sch_node *n)
{
	if (!n->row->failure_usec || j->start_usec < n->row->failure_usec)
		return;
	/* Another user's job may not need what the node lacks, and a script can start where its steps cannot. */
	bool is_conclusive = j->who->uid == n->row->failure_uid && !sch__since(ev->st, SCH_LEVEL_EVIDENCE);

	if (n->row->failures && !n->row->rests && !is_conclusive)
		return;
	SCH_SET(n->row, failure_usec, 0);
	sch__touch(ev->st, &n->rec);
}

/* ---- steps ---- */

void sch__v5_step_blamed_node(struct sch_ev *ev, struct sch_job *j, const char *name)
{
	struct sch_node *n = sch__node(ev->st, name);
	const struct sch_alloc *a = n ? sch__alloc_on(j, j->attempt, n) : NULL;

	if (!a || sch__is_left(j, a) || j->end_state == JOB_NODE_FAIL ||
	    sch__outlived_failed_steps(ev->st, j))
		return;
	sch__loss_revise_end_as(ev, j, a, SCH_END_STEP_START);
	if (j->end_state != JOB_NODE_FAIL)
		return;
	if (sch__failed_job_runs_elsewhere(ev, n, &j->who->uid)) {
		count_failure(ev, j, n, "srun cannot start tasks");
		return;
	}
	/* srun is the user's own process, so all the reports of one user count as one failure. */
	sch__extend_failure_series(ev, n, j->who->uid);
	if (!n->row->failures)
		SCH_SET(n->row, failures, 1);
	sch__v5_suspect_node(ev, n, j);
}

void sch__v5_step_start_failed(struct sch_ev *ev, struct sch_job *j, const struct sch_alloc *a,
			       const Mu__AttemptEnded *report)
{
	bool is_blamed = j->end_state == JOB_NODE_FAIL;

	if (j->state != JOB_COMPLETING || sch__outlived_failed_steps(ev->st, j) ||
	    (is_blamed && !sch__same(sch__text(j->run->failed_node), a->name->text)))
		return;
	if (j->run->system_requeues < DOUBTFUL_RUNS_MAX &&
	    sch__step_starts_elsewhere(ev, j, a->node, report)) {
		sch__loss_revise_end_as(ev, j, a, SCH_END_STEP_START);
		if (j->end_state == JOB_NODE_FAIL)
			count_failure(ev, j, a->node, mu_failure_text(report->failure));
	} else if (j->end_state == JOB_FAILED) {
		doubt_node(ev, j, a->node);
	}
}
