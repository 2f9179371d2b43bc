/* sched/fault/released/cleanup.c: see cleanup.h. */
#include "sched/fault/released/cleanup.h"

#include "proto/value/failure.h"
#include "sched/fault/released/blame.h"
#include "sched/fault/drain.h"
#include "sched/fault/released/launch.h"
#include "sched/fault/released/v5_drain.h"
#include "sched/state/digest.h"
#include "sched/state/room.h"

enum { LEAST_NODES_WITH_MINORITY = 3 };

static bool is_ending(const struct sch_job *j, const struct sch_alloc *a)
{
	return j->state == JOB_COMPLETING && !sch__is_left(j, a) && !a->lost;
}

/* Beyond the user's limit, the node stays out until the job's other nodes have shown whether it failed alone. */
static void epilog_failed(struct sch_ev *ev, struct sch_job *j, const struct sch_alloc *a, const char *reason)
{
	struct sch_node *n = a->node;
	struct sch_failure failure = {.evidence = SCH_EVIDENCE_EPILOG, .drain_reason = reason};
	struct sch_drain drain = {
	    .reason = reason, .until_usec = ev->now + SCH_REST_SEC * SCH_USEC, .passes_user_limit = true};

	if (sch__blame_failure(ev, j, n, &failure).is_acquitted || !n->usable || !is_ending(j, a) ||
	    j->run->alloc_count < LEAST_NODES_WITH_MINORITY)
		return;
	bool is_drained = sch__drain_within_limits(ev, n, j, &drain) == SCH_DRAINED;
	Mu__NodeFailure *record = sch__record_find(n, j, SCH_EVIDENCE_EPILOG);

	SCH_SET(record, drained, is_drained);
	SCH_SET(record, beyond_limit, is_drained);
}

/* The record of the failed Epilog of this run of J on its node number I, or NULL. */
static Mu__NodeFailure *epilog_record(struct sch_ev *ev, const struct sch_job *j, uint32_t i,
				      struct sch_node **ret_node)
{
	struct sch_node *n = sch__node(ev->st, j->run->alloc[i].name->text);
	Mu__NodeFailure *record = n ? sch__record_find(n, j, SCH_EVIDENCE_EPILOG) : NULL;

	*ret_node = n;
	return record && record->usec >= j->end_usec ? record : NULL;
}

/* The Epilog has passed for J on all its nodes, so the same user's earlier failures were not the user's. */
static void confirm_earlier_failures(struct sch_ev *ev, const struct sch_job *j)
{
	struct sch_node *n = NULL;

	for (uint32_t i = 0; i < SCH_RECORDED_VISITS && (n = sch__recorded_next(ev->st, n)); i++) {
		size_t at = n->row->n_failure;

		while (at && (n->row->failure[at - 1]->evidence != SCH_EVIDENCE_EPILOG ||
			      n->row->failure[at - 1]->uid != j->who->uid))
			at--;
		if (at)
			sch__blame_confirm(ev, j, n, n->row->failure[at - 1]);
	}
}

static void all_nodes_reported(struct sch_ev *ev, const struct sch_job *j)
{
	uint32_t failed = 0, reported = 0;
	struct sch_node *n;

	for (uint32_t i = 0; i < j->run->alloc_count; i++) {
		if (epilog_record(ev, j, i, &n))
			failed++;
		if (!j->run->alloc[i].lost)
			reported++;
	}
	if (!failed)
		confirm_earlier_failures(ev, j);
	for (uint32_t i = 0; failed && i < j->run->alloc_count; i++) {
		Mu__NodeFailure *record = epilog_record(ev, j, i, &n);

		if (!record || sch__record_is_acquitted(record))
			continue;
		bool was_beyond_limit = record->beyond_limit;

		SCH_SET(record, beyond_limit, false);
		sch__touch(ev->st, &n->rec);
		if (2 * failed < reported)
			sch__blame_node(ev, j, n, record);
		else if (was_beyond_limit && n->row->resting && n->row->resume_usec)
			sch__rest_withhold(ev, n, j);
	}
}

void sch__cleanup_reported(struct sch_ev *ev, struct sch_job *j, const struct sch_alloc *a,
			   const Mu__AttemptEnded *report, bool has_ended_run)
{
	bool asks_for_drain = report->drain && *report->drain;
	bool launch_failed = report->cause == END_LAUNCH_FAILED;
	bool is_prolog = report->failure == MU_FAILURE_PROLOG || (launch_failed && !report->failure);
	bool is_weighed = has_ended_run && launch_failed;
	bool ran_epilog = report->released && report->cause != END_NO_SUCH_ATTEMPT;
	struct sch_failure unfit = {.evidence = SCH_EVIDENCE_UNFIT,
				    .drain_reason = report->drain,
				    .ends_with_job = report->drain_passes};

	if (!sch__since(ev->st, SCH_LEVEL_NODE_RULES)) {
		sch__v5_drain_for_report(ev, a->node, j, report);
		return;
	}
	if (asks_for_drain && report->epilog_failed)
		epilog_failed(ev, j, a, report->drain);
	else if (asks_for_drain && !is_prolog)
		sch__blame_failure(ev, j, a->node, &unfit);
	else if (asks_for_drain && !is_weighed)
		sch__launch_failed_too(ev, j, a->node, report);
	if (!ran_epilog || !sch__recorded_next(ev->st, NULL))
		return;
	if (!report->epilog_failed)
		sch__blame_clear(ev, j, a->node, SCH_SUCCESS_EPILOG);
	if (is_ending(j, a) && j->run->open == 1)
		all_nodes_reported(ev, j);
}

void sch__spool_failed(struct sch_ev *ev, struct sch_job *j, struct sch_node *n)
{
	struct sch_failure failure = {.evidence = SCH_EVIDENCE_SYSTEM,
				      .code = MU_FAILURE_SPOOL,
				      .drain_reason = mu_failure_text(MU_FAILURE_SPOOL)};

	if (sch__since(ev->st, SCH_LEVEL_NODE_RULES))
		sch__blame_failure(ev, j, n, &failure);
	else
		sch__v5_drain_for_job(ev, n, j, SCH_DRAIN_PLAIN, failure.drain_reason);
}
