/* sched/fault/released/blame.c: see blame.h. */
#include "sched/fault/released/blame.h"

#include "sched/fault/drain.h"
#include "sched/fault/released/trials.h"
#include "sched/state/array.h"
#include "sched/state/digest.h"
#include "sched/state/room.h"

enum {
	FAILURES_TO_BLAME = 3,
	MOST_NODES_LEAST = 3,
	MOST_NODES_ENOUGH = SCH_RECORDED_VISITS / 2, /* So many nodes do not break by themselves at once. */
};

static bool is_evidence(const struct sch_ev *ev, const Mu__NodeFailure *record)
{
	return sch__record_is_confirmed(ev, record) ||
	       (record->witnessed && record->count >= FAILURES_TO_BLAME);
}

static bool has_evidence(const struct sch_ev *ev, const struct sch_node *n, uint32_t evidence)
{
	for (size_t i = 0; i < n->row->n_failure; i++)
		if (n->row->failure[i]->evidence == evidence && is_evidence(ev, n->row->failure[i]))
			return true;
	return false;
}

/* Each array has scripts of its own, so those of other arrays say nothing about J. */
static bool is_unrelated(const Mu__NodeFailure *record, const struct sch_job *j)
{
	return record->evidence == SCH_EVIDENCE_SCRIPT && record->job != sch__job_family(j);
}

static bool is_at_fault(const struct sch_ev *ev, const struct sch_node *n, const struct sch_job *j,
			uint32_t evidence)
{
	for (size_t i = 0; i < n->row->n_failure; i++) {
		const Mu__NodeFailure *record = n->row->failure[i];

		if (record->evidence == evidence && record->verdict == SCH_VERDICT(NODE) &&
		    sch__record_is_confirmed(ev, record) && !is_unrelated(record, j))
			return true;
	}
	return false;
}

/* ---- drains ---- */

static void drain_by_rule(struct sch_ev *ev, const struct sch_job *j, struct sch_node *n,
			  Mu__NodeFailure *record, const struct sch_failure *failure)
{
	enum sch_drain_rule rule = sch__node_rule(record->evidence)->drain;
	bool at_fault = record->verdict == SCH_VERDICT(NODE);
	bool lasts = rule == SCH_DRAINS_LASTING || (rule == SCH_DRAINS_AT_ONCE_THEN_LASTING && at_fault);
	/* A user can bring about the evidence of IF_AT_FAULT, but does not control the site's programs. */
	struct sch_drain drain = {.reason = failure->drain_reason,
				  .until_usec = lasts ? 0 : record->usec + SCH_REST_SEC * SCH_USEC,
				  .ends_with_job = failure->ends_with_job,
				  .passes_user_limit = at_fault && rule != SCH_DRAINS_IF_AT_FAULT};

	if (rule == SCH_DRAINS_NEVER || (rule == SCH_DRAINS_IF_AT_FAULT && !at_fault) ||
	    (!lasts && drain.until_usec <= ev->now))
		return;
	if (!drain.reason && record->evidence == SCH_EVIDENCE_EPILOG)
		drain.reason = "Epilog error";
	if (!drain.reason)
		drain.reason =
		    mu_arena_printf(ev->arena, "launches fail: %s (job %u)", sch__record_text(record), j->id);
	if (sch__drain_within_limits(ev, n, j, &drain) == SCH_DRAINED)
		SCH_SET(record, drained, true);
}

void sch__blame_node(struct sch_ev *ev, const struct sch_job *j, struct sch_node *n, Mu__NodeFailure *record)
{
	SCH_SET(record, verdict, SCH_VERDICT(NODE));
	drain_by_rule(ev, j, n, record, &(struct sch_failure){0});
	sch__record_review(ev, n);
}

/* ---- acquittals ---- */

static void acquit(struct sch_ev *ev, struct sch_node *n, Mu__NodeFailure *record,
		   Mu__NodeFailure__Verdict verdict)
{
	bool ends_rest = record->drained && n->row->resting && n->row->resume_usec;

	SCH_SET(record, verdict, verdict);
	SCH_SET(record, drained, false);
	SCH_SET(record, confirmations, 0);
	for (size_t i = 0; i < n->row->n_failure; i++)
		if (n->row->failure[i]->drained &&
		    ev->now - n->row->failure[i]->usec < SCH_REST_SEC * SCH_USEC)
			ends_rest = false;
	if (ends_rest)
		sch__rest_end(ev, n);
}

void sch__blame_job(struct sch_ev *ev, const struct sch_job *j, enum sch_evidence evidence)
{
	struct sch_node *n = NULL;

	for (uint32_t i = 0; i < SCH_RECORDED_VISITS && (n = sch__recorded_next(ev->st, n)); i++) {
		Mu__NodeFailure *record = sch__record_find(n, j, evidence);

		if (!record || sch__record_is_acquitted(record) || is_evidence(ev, record))
			continue;
		acquit(ev, n, record, SCH_VERDICT(JOB));
		sch__record_review(ev, n);
	}
}

static bool may_be_outage(const struct sch_ev *ev, const struct sch_job *j, const Mu__NodeFailure *record,
			  uint32_t evidence)
{
	bool is_decided = record->verdict == SCH_VERDICT(NODE) || record->verdict == SCH_VERDICT(JOB);

	return record->evidence == evidence && !is_decided && !is_unrelated(record, j) &&
	       sch__record_counts(record) && ev->now - record->usec < SCH_REST_SEC * SCH_USEC;
}

static bool meets_most_nodes(const struct sch_ev *ev, const struct sch_job *j, uint32_t evidence)
{
	const struct sch_part *part = sch__part(ev->st, sch__text(j->partition));
	const struct sch_node *n = NULL;
	uint32_t count = 0;

	for (uint32_t i = 0; part && i < SCH_RECORDED_VISITS && (n = sch__recorded_next(ev->st, n)); i++) {
		bool has_failed = false;

		for (size_t k = 0; k < n->row->n_failure && !has_failed; k++)
			has_failed = may_be_outage(ev, j, n->row->failure[k], evidence);
		if (has_failed && mu_bits_test(&part->nodes, n->rank))
			count++;
	}
	return count >= MOST_NODES_ENOUGH ||
	       (count >= MOST_NODES_LEAST && 2 * count > part->row->total_nodes);
}

static void blame_site(struct sch_ev *ev, const struct sch_job *j, uint32_t evidence)
{
	struct sch_node *n = NULL;

	for (uint32_t i = 0; i < SCH_RECORDED_VISITS && (n = sch__recorded_next(ev->st, n)); i++) {
		bool has_changed = false;

		for (size_t k = 0; k < n->row->n_failure; k++) {
			Mu__NodeFailure *record = n->row->failure[k];

			if (record->verdict == SCH_VERDICT(OPEN) && may_be_outage(ev, j, record, evidence)) {
				acquit(ev, n, record, SCH_VERDICT(SITE));
				has_changed = true;
			}
		}
		if (has_changed)
			sch__record_review(ev, n);
	}
}

/* ---- failures ---- */

/* Adds the nodes on which other tasks of the array of J have failed. */
static void add_array_nodes(const struct sch_ev *ev, const struct sch_job *j, uint32_t evidence,
			    struct mu_bits *nodes)
{
	const struct sch_node *n = NULL;

	for (uint32_t i = 0; i < SCH_RECORDED_VISITS && (n = sch__recorded_next(ev->st, n)); i++) {
		const Mu__NodeFailure *record = sch__record_find(n, j, evidence);

		if (record && sch__record_counts(record) && !has_evidence(ev, n, evidence))
			mu_bits_set(nodes, n->rank);
	}
}

static uint32_t count_without_evidence(const struct sch_ev *ev, const struct mu_bits *nodes,
				       uint32_t evidence)
{
	uint32_t count = 0;

	for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX; r = mu_bits_next(nodes, r + 1))
		if (!has_evidence(ev, ev->st->by_rank[r], evidence))
			count++;
	return count;
}

/* The Prolog runs on all nodes of a run, so a failure on fewer than half of them does not point to the job. */
static bool prolog_fails_on_minority(const struct sch_ev *ev, const struct sch_job *j)
{
	const struct sch_node *n = NULL;
	uint32_t failed = 0;

	for (uint32_t i = 0; i < SCH_RECORDED_VISITS && (n = sch__recorded_next(ev->st, n)); i++) {
		const Mu__NodeFailure *record = sch__record_find(n, j, SCH_EVIDENCE_PROLOG);

		if (record && record->last_start_usec == j->start_usec)
			failed++;
	}
	return 2 * failed < j->run->alloc_count;
}

/* Whether the failure has followed J or its array. Sets can_move. */
static bool follows_job(struct sch_ev *ev, const struct sch_job *j, const struct sch_failure *failure,
			struct sch_blame *blame)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits tried = {0};
	const struct sch_node_rule *rule = sch__node_rule(failure->evidence);

	sch__trial_nodes(ev->st, j, failure->evidence, &tried);
	bool has_tried_enough = mu_bits_count(&tried) >= SCH_TRIALS_MAX;
	uint32_t own = count_without_evidence(ev, &tried, failure->evidence);

	if (j->array && !failure->works_elsewhere)
		add_array_nodes(ev, j, failure->evidence, &tried);
	uint32_t all = count_without_evidence(ev, &tried, failure->evidence);
	/* Whether the siblings of a script work is known only later. */
	uint32_t met = rule->job == SCH_JOB_RERUN_IF_SIBLINGS_WORK ? own : all;

	blame->can_move = sch__runs_without(ev, j, &tried);
	if (failure->evidence == SCH_EVIDENCE_PROLOG && prolog_fails_on_minority(ev, j))
		return false;
	if (has_tried_enough || blame->has_evidence)
		return has_tried_enough;
	return met >= rule->nodes || (!blame->can_move && (all > 1 || failure->is_own_if_stuck));
}

struct sch_blame sch__blame_failure(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
				    const struct sch_failure *failure)
{
	enum sch_evidence evidence = failure->evidence;
	bool at_fault = is_at_fault(ev, n, j, evidence), was_usable = n->usable;
	Mu__NodeFailure *record = sch__record_add(ev, n, j, evidence);
	struct sch_blame blame = {.is_own = failure->is_own, .others_start = record->others_start};

	/* 1. Record it. */
	SCH_SET(record, failure, failure->code);
	SCH_SET(record, witnessed, record->witnessed || failure->witnessed);
	SCH_SET(record, others_start, false);
	SCH_SET(record, verdict, at_fault ? SCH_VERDICT(NODE) : SCH_VERDICT(OPEN));
	sch__record_review(ev, n);
	blame.has_evidence = has_evidence(ev, n, evidence);
	if (!blame.is_own && !sch__record_counts(record))
		return blame;
	/* 2. Acquit the nodes if it has followed the job, or meets most of them. */
	if (!blame.is_own && sch__node_rule(evidence)->nodes) {
		blame.is_return = !sch__trial_add(ev, j, n, evidence);
		blame.is_own = follows_job(ev, j, failure, &blame);
	}
	bool is_certain = failure->is_own || sch__node_rule(evidence)->drain == SCH_DRAINS_LASTING;
	bool is_outage = !is_certain && !failure->works_elsewhere && meets_most_nodes(ev, j, evidence);

	if (is_outage)
		blame_site(ev, j, evidence);
	if (blame.is_own)
		sch__blame_job(ev, j, evidence);
	/* The walks above are bounded, and may have missed N. */
	if ((is_outage && !at_fault) || (blame.is_own && !is_evidence(ev, record)))
		acquit(ev, n, record, is_outage ? SCH_VERDICT(SITE) : SCH_VERDICT(JOB));
	blame.is_acquitted = blame.is_own || sch__record_is_acquitted(record);
	/* 3. Otherwise drain this one, if the rule says so. */
	if (!blame.is_acquitted)
		drain_by_rule(ev, j, n, record, failure);
	blame.has_drained = was_usable && !n->usable;
	/* The end of such a drain says that the cause has gone. */
	if (record->drained && sch__node_rule(evidence)->drain == SCH_DRAINS_LASTING)
		sch__record_remove(n, record);
	sch__record_review(ev, n);
	return blame;
}

/* ---- successes ---- */

void sch__blame_confirm(struct sch_ev *ev, const struct sch_job *j, struct sch_node *n,
			Mu__NodeFailure *record)
{
	uint32_t earlier = 0;

	for (size_t i = 0; i < n->row->n_failure; i++) {
		const Mu__NodeFailure *other = n->row->failure[i];

		if (other->evidence == record->evidence && sch__record_is_confirmed(ev, other) &&
		    other->confirmed_usec < record->first_start_usec && other->confirmations > earlier)
			earlier = other->confirmations;
	}
	if (!record->confirmed_usec || record->confirmed_usec < record->first_start_usec) {
		SCH_SET(record, confirmations, earlier + 1);
		SCH_SET(record, confirmed_usec, ev->now);
		sch__touch(ev->st, &n->rec);
	}
	bool failed_alone = record->witnessed && record->count >= FAILURES_TO_BLAME;

	if (record->verdict == SCH_VERDICT(OPEN) &&
	    (failed_alone || record->confirmations >= FAILURES_TO_BLAME))
		sch__blame_node(ev, j, n, record);
}

static bool includes(enum sch_success success, uint32_t evidence)
{
	enum sch_success needed = sch__node_rule(evidence)->success;

	return success == SCH_SUCCESS_EPILOG ? needed == success : needed <= success;
}

static bool is_similar(const struct sch_job *j, const Mu__NodeFailure *record)
{
	enum sch_success needed = sch__node_rule(record->evidence)->success;

	if (needed == SCH_SUCCESS_EPILOG || record->verdict == SCH_VERDICT(SITE))
		return true;
	return needed == SCH_SUCCESS_HALF_MINUTE ? record->job == sch__job_family(j)
						 : record->uid == j->who->uid;
}

void sch__blame_clear(struct sch_ev *ev, const struct sch_job *j, struct sch_node *n,
		      enum sch_success success)
{
	bool has_changed = false;

	for (size_t i = n->row->n_failure; i > 0; i--) {
		Mu__NodeFailure *record = n->row->failure[i - 1];
		bool is_later = success == SCH_SUCCESS_EPILOG || j->start_usec >= record->last_start_usec;

		if (!is_later || !includes(success, record->evidence))
			continue;
		if (is_similar(j, record))
			sch__record_remove(n, record);
		else if (record->others_start)
			continue;
		else
			SCH_SET(record, others_start, true);
		has_changed = true;
	}
	if (has_changed)
		sch__record_review(ev, n);
}

void sch__blame_success(struct sch_ev *ev, struct sch_job *j, struct sch_node *host, enum sch_success success)
{
	const Mu__NodeTrials *trials = j->run->recovery.trials;
	bool on_all_nodes = success == SCH_SUCCESS_COMPLETION;
	uint32_t settled = 0;

	sch__blame_clear(ev, j, host, success);
	for (uint32_t i = 1; on_all_nodes && i < j->run->alloc_count; i++)
		if (j->run->alloc[i].node)
			sch__blame_clear(ev, j, j->run->alloc[i].node, success);
	for (size_t i = 0; trials && i < trials->n_trial && i < SCH_TRIALS_MAX; i++) {
		const Mu__NodeTrial *trial = trials->trial[i];
		struct sch_node *n = sch__node(ev->st, trial->node);
		bool is_in_use = n && sch__alloc_on(j, j->attempt, n);
		Mu__NodeFailure *record = n && !is_in_use ? sch__record_find(n, j, trial->evidence) : NULL;

		if (!includes(success, trial->evidence) || (is_in_use && n != host && !on_all_nodes))
			continue;
		if (record)
			sch__blame_confirm(ev, j, n, record);
		settled |= 1u << i;
	}
	sch__trials_remove(ev, j, settled);
}
