/* sched/fault/released/adopt.c: see adopt.h. */
#include "sched/fault/released/adopt.h"

#include "sched/fault/drain.h"
#include "sched/fault/node_verdict.h"
#include "sched/fault/released/node_record.h"
#include "sched/record/recovery_row.h"
#include "sched/state/digest.h"

static Mu__DrainCause cause_of_rest(const struct sch_ev *ev, const Mu__NodeRow *row)
{
	for (size_t i = row->n_failure; i > 0; i--) {
		const Mu__NodeFailure *record = row->failure[i - 1];

		if (!record->drained || ev->now - record->usec > SCH_REST_SEC * SCH_USEC)
			continue;
		if (record->evidence == SCH_EVIDENCE_PROLOG)
			return MU__DRAIN_CAUSE__DRAIN_PROLOG;
		if (record->evidence == SCH_EVIDENCE_EPILOG)
			return MU__DRAIN_CAUSE__DRAIN_EPILOG;
	}
	return MU__DRAIN_CAUSE__DRAIN_OTHER;
}

static void end_or_keep_rest(struct sch_ev *ev, struct sch_node *n)
{
	Mu__DrainCause cause = cause_of_rest(ev, n->row);

	if (cause == MU__DRAIN_CAUSE__DRAIN_OTHER) {
		sch__rest_end(ev, n);
		return;
	}
	SCH_SET(n->row, auto_drain_cause, cause);
	SCH_SET(n->row, resting, false);
	SCH_SET(n->row, resume_usec, 0);
}

void sch__released_faults_end(struct sch_ev *ev, uint32_t old_level,
			      void (*settle)(struct sch_ev *ev, struct sch_job *j))
{
	struct sch_state *st = ev->st;
	struct sch_job *j;

	if (old_level >= SCH_LEVEL_NODE_VERDICTS || !sch__since(st, SCH_LEVEL_NODE_VERDICTS))
		return;
	for (uint32_t i = 0; i < st->node_count; i++) {
		struct sch_node *n = st->node[i];
		const Mu__NodeRow *row = n->row;

		if (!row->resting && !row->n_failure && !row->failure_usec && !row->failures &&
		    !row->suspect_until_usec)
			continue;
		if (row->resting && row->resume_usec)
			end_or_keep_rest(ev, n);
		sch__record_clear(ev, n);
		sch__suspicion_end(st, n);
	}
	while ((j = mu_map_seek(&st->verdicts, NULL, 0, 0, NULL, NULL))) {
		sch__recovery_verdict_at(st, j, 0);
		sch__touch(st, &j->rec);
		settle(ev, j);
	}
}
