/* sched/fault/released/v5_drain.c: see v5_drain.h. */
#include "sched/fault/released/v5_drain.h"

#include "proto/value/failure.h"
#include "sched/state/queue.h"
#include "sched/state/suspects.h"

enum {
	REST_SEC = 60,
	REST_DOUBLINGS = 5,
	SUSPECT_SEC = 600,
	WITHHELD_SUSPECT_SEC = 3600,
	LONGEST_AVOID_SEC = 24 * 3600,
};

enum sch_drain_result sch__v5_drain_for_job(struct sch_ev *ev, struct sch_node *n, const struct sch_job *j,
					    enum sch_drain_kind kind, const char *reason)
{
	Mu__NodeRow *row = n->row;
	bool was_drained = row->flags & NODE_FLAG_DRAIN;
	uint32_t doublings = row->rests < REST_DOUBLINGS ? row->rests : REST_DOUBLINGS;
	struct sch_drain drain = {
	    .reason = reason,
	    .until_usec = kind == SCH_DRAIN_REST ? ev->now + (REST_SEC * SCH_USEC << doublings) : 0,
	    .ends_with_job = kind == SCH_DRAIN_STUCK,
	    .passes_user_limit = kind == SCH_DRAIN_PROVEN};

	if (!sch__since(ev->st, SCH_LEVEL_BLAME)) {
		sch__node_drain(ev, n, reason);
		return SCH_DRAINED;
	}
	enum sch_drain_result result = sch__drain_within_limits(ev, n, j, &drain);

	if (result != SCH_DRAINED && sch__since(ev->st, SCH_LEVEL_EVIDENCE))
		sch__suspect_add(ev->st, n, j, ev->now + WITHHELD_SUSPECT_SEC * SCH_USEC);
	if (kind == SCH_DRAIN_REST && !was_drained && row->flags & NODE_FLAG_DRAIN)
		SCH_SET(row, rests, doublings + 1);
	return result;
}

enum sch_drain_result sch__v5_drain_for_launch(struct sch_ev *ev, struct sch_node *n, const struct sch_job *j,
					       bool confirmed, uint32_t failure,
					       const Mu__AttemptEnded *report)
{
	const char *detail = report->detail ? report->detail : mu_failure_text(report->failure);
	const char *reason = failure == MU_FAILURE_PROLOG && report->drain
				 ? report->drain
				 : mu_arena_printf(ev->arena, "launch of job %u failed: %s", j->id, detail);

	return sch__v5_drain_for_job(ev, n, j, confirmed ? SCH_DRAIN_PROVEN : SCH_DRAIN_PLAIN, reason);
}

void sch__v5_drain_for_report(struct sch_ev *ev, struct sch_node *n, const struct sch_job *j,
			      const Mu__AttemptEnded *report)
{
	bool passes = report->drain_passes && sch__since(ev->st, SCH_LEVEL_EVIDENCE);

	if (report->drain && *report->drain)
		sch__v5_drain_for_job(ev, n, j, passes ? SCH_DRAIN_STUCK : SCH_DRAIN_PLAIN, report->drain);
}

void sch__v5_suspect_node(struct sch_ev *ev, struct sch_node *n, const struct sch_job *j)
{
	int64_t from_usec = n->row->resting && n->row->resume_usec > ev->now ? n->row->resume_usec : ev->now;

	sch__suspect_add(ev->st, n, j, from_usec + SUSPECT_SEC * SCH_USEC);
}

static bool is_within_a_day(const struct sch_ev *ev, int64_t usec)
{
	return usec && ev->now - usec < LONGEST_AVOID_SEC * SCH_USEC;
}

/* On a full cluster a bad node is the only free one, so it stays suspect while a job that failed there waits. A whole
 * array avoids it that long only if a limit has withheld its drain. */
static void review_suspect(struct sch_ev *ev, struct sch_node *n)
{
	const Mu__NodeRow *row = n->row;
	bool is_withheld = is_within_a_day(ev, row->drain_withheld_usec);
	bool may_still_fail = is_withheld || is_within_a_day(ev, row->failure_usec);

	for (size_t i = 0; may_still_fail && i < row->n_failed_job; i++) {
		const struct sch_job *j = sch__job(ev->st, row->failed_job[i]);

		if (j && j->state == JOB_PENDING && (is_withheld || !j->array)) {
			sch__v5_suspect_node(ev, n, j);
			return;
		}
	}
	sch__suspect_clear(ev->st, n);
	sch__drain_set_withheld(ev->st, n, 0, 0);
}

void sch__v5_suspects_review(struct sch_ev *ev)
{
	struct sch_state *st = ev->st;

	if (!sch__since(st, SCH_LEVEL_EVIDENCE))
		return;
	for (uint32_t rank = mu_bits_next(&st->suspect, 0); rank != UINT32_MAX;
	     rank = mu_bits_next(&st->suspect, rank + 1)) {
		struct sch_node *n = st->by_rank[rank];

		if (!sch__since(st, SCH_LEVEL_NODE_RULES) && n->row->suspect_until_usec <= ev->now)
			review_suspect(ev, n);
		else if (sch__since(st, SCH_LEVEL_NODE_RULES) &&
			 !n->row->n_failure) /* It is from before the adoption. */
			sch__suspect_clear(st, n);
	}
}
