/* sched/fault/released/quick_failure.c: see quick_failure.h. */
#include "sched/fault/released/quick_failure.h"

#include "sched/fault/released/blame.h"
#include "sched/fault/end_record.h"
#include "sched/fault/released/evidence.h"
#include "sched/record/intern.h"
#include "sched/record/recovery_row.h"
#include "sched/state/array.h"
#include "sched/state/digest.h"
#include "sched/state/queue.h"

enum {
	FIRST_LOOK_SEC = 2,
	LONGEST_PAUSE_SEC = 15,
	LONGEST_WAIT_SEC = 600,
	TASKS_PER_TICK = 256,
	SURVEYS_PER_TICK = 8,
	JOBS_VISITED = 16384,
};

/* On how many nodes the array of J is failing. ACQUITTED: on how many that was found to be its own fault. */
static uint32_t count_nodes(const struct sch_state *st, const struct sch_job *j, uint32_t *ret_acquitted)
{
	const struct sch_node *n = NULL;
	uint32_t failing = 0;

	*ret_acquitted = 0;
	for (uint32_t i = 0; i < SCH_RECORDED_VISITS && (n = sch__recorded_next(st, n)); i++) {
		const Mu__NodeFailure *record = sch__record_find(n, j, SCH_EVIDENCE_SCRIPT);

		if (record && sch__record_counts(record))
			failing++;
		if (record && sch__record_is_acquitted(record))
			++*ret_acquitted;
	}
	return failing;
}

static void look_again(struct sch_ev *ev, struct sch_job *j, int64_t usec)
{
	sch__recovery_verdict_at(ev->st, j, usec);
	sch__touch(ev->st, &j->rec);
}

void sch__quick_failure_weigh(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
			      const Mu__AttemptEnded *report)
{
	uint32_t acquitted;

	if (!sch__since(ev->st, SCH_LEVEL_NODE_RULES) || !j->array || j->run->alloc_count != 1 ||
	    sch__end_cause(j) != SCH_END_FAILED || report->failure ||
	    report->span_usec >= SCH_AT_ONCE_SEC * SCH_USEC)
		return;
	const Mu__NodeFailure *record = sch__record_find(n, j, SCH_EVIDENCE_SCRIPT);

	if (record && sch__record_is_acquitted(record))
		return;
	count_nodes(ev->st, j, &acquitted);
	struct sch_failure failure = {.evidence = SCH_EVIDENCE_SCRIPT,
				      .is_own = acquitted && !(record && record->confirmed_usec),
				      .is_own_if_stuck = true};

	if (sch__blame_failure(ev, j, n, &failure).is_acquitted)
		return;
	if (sch__record_counts(sch__record_find(n, j, SCH_EVIDENCE_SCRIPT)))
		look_again(ev, j, ev->now + FIRST_LOOK_SEC * SCH_USEC);
}

/* What the siblings of a failed task are doing. It holds for all tasks that started with it on its node. */
struct survey {
	uint32_t array;
	const struct sch_node *node;
	int64_t start_usec;
	bool work_here;	     /* beside it */
	bool work_elsewhere; /* or later */
	bool witnessed;
	bool too_young; /* some have not run for long enough to tell */
};

static void note_sibling(struct sch_ev *ev, struct survey *s, const Mu__NodeFailure *record,
			 const struct sch_job *other)
{
	const struct sch_node *host = sch__node(ev->st, sch__text(other->run->batch_host));
	bool runs = other->state == JOB_RUNNING;
	bool has_lasted = runs && ev->now - other->start_usec >= SCH_WORKING_SEC * SCH_USEC;

	if (!host || (!runs && other->state != JOB_COMPLETED))
		return;
	if (runs && !(has_lasted && sch__script_started(ev, other))) {
		s->too_young = true;
		return;
	}
	if (host == s->node) {
		bool is_later = other->start_usec > s->start_usec + SCH_AT_ONCE_SEC * SCH_USEC;

		if (is_later) /* The fault has passed. */
			s->work_elsewhere = true;
		else if (other->start_usec >= s->start_usec)
			s->work_here = true;
		return;
	}
	const Mu__NodeFailure *since = sch__record_find(host, other, SCH_EVIDENCE_SCRIPT);

	if (since && sch__record_counts(since) && since->last_start_usec > other->start_usec)
		return;
	s->work_elsewhere = true;
	if (record && other->start_usec >= record->first_start_usec &&
	    other->start_usec <= record->last_start_usec)
		s->witnessed = true;
}

/* JOBS is keyed by a time and the job's ID. */
static void survey_jobs(struct sch_ev *ev, struct survey *s, const struct sch_job *j,
			const struct mu_map *jobs, int64_t from_usec)
{
	const Mu__NodeFailure *record = sch__record_find(s->node, j, SCH_EVIDENCE_SCRIPT);
	uint8_t first[12];
	const uint8_t *key = first;
	size_t len = sizeof first;

	sch__pair_key(first, from_usec, 0);
	for (uint32_t i = 0; i < JOBS_VISITED; i++) {
		const struct sch_job *other = mu_map_seek(jobs, key, len, 1, &key, &len);

		if (!other)
			return;
		if (other->array == j->array && other->run)
			note_sibling(ev, s, record, other);
	}
}

static void run_again(struct sch_ev *ev, struct sch_job *j, const struct sch_node *n)
{
	struct sch_run_end end = sch__end_decide(ev->st, j, SCH_END_QUICK_FAILURE);

	if (!end.requeue)
		return;
	sch__end_store(ev->st, j, end);
	sch__str_set(ev->st, &j->run->failed_node, n->row->name);
	sch__str_set(ev->st, &j->run->end_detail,
		     "tasks of its array fail at once on that node, and work on others");
}

/* False while the result of J has to wait. */
static bool judge(struct sch_ev *ev, struct sch_job *j, struct sch_node *n, const struct survey *s)
{
	Mu__NodeFailure *record = sch__record_find(n, j, SCH_EVIDENCE_SCRIPT);
	const struct sch_array *a = j->array;
	uint32_t acquitted;

	if (record && s->work_here) {
		sch__record_remove(n, record);
		sch__record_review(ev, n);
		return true;
	}
	if (s->work_here || (record && sch__record_is_acquitted(record)))
		return true;
	if (s->work_elsewhere) {
		if (record && s->witnessed) {
			SCH_SET(record, witnessed, true);
			sch__touch(ev->st, &n->rec);
		}
		run_again(ev, j, n);
		return true;
	}
	bool is_overdue = ev->now - j->end_usec >= LONGEST_WAIT_SEC * SCH_USEC;

	if (s->too_young && !is_overdue)
		return false;
	bool has_followed = count_nodes(ev->st, j, &acquitted) >= sch__node_rule(SCH_EVIDENCE_SCRIPT)->nodes;
	/* No sibling is left to compare with, or none can start while this one counts against the array's limit. */
	bool is_alone = !a->waiting || (a->throttle && a->active >= a->throttle);

	if (!has_followed && !is_overdue && !is_alone)
		return false;
	if (!has_followed && a->done)
		run_again(ev, j, n);
	else if (has_followed || is_overdue)
		sch__blame_job(ev, j, SCH_EVIDENCE_SCRIPT);
	return true;
}

void sch__quick_failures_judge(struct sch_ev *ev, void (*settle)(struct sch_ev *ev, struct sch_job *j))
{
	struct survey s = {0};
	uint32_t surveys = 0;

	for (uint32_t i = 0; i < TASKS_PER_TICK; i++) {
		struct sch_job *j = mu_map_seek(&ev->st->verdicts, NULL, 0, 0, NULL, NULL);

		if (!j || j->run->recovery.verdict_usec > ev->now)
			return;
		struct sch_node *n = sch__node(ev->st, sch__text(j->run->batch_host));
		/* Meanwhile it may have been cancelled or requeued, or have lost its node. */
		bool is_open = n && j->array && sch__end_cause(j) == SCH_END_FAILED;

		if (is_open && (s.array != j->array->id || s.node != n || s.start_usec != j->start_usec)) {
			if (surveys++ == SURVEYS_PER_TICK)
				return;
			s = (struct survey){.array = j->array->id, .node = n, .start_usec = j->start_usec};
			survey_jobs(ev, &s, j, &ev->st->running, 0);
			survey_jobs(ev, &s, j, &ev->st->tombs, j->start_usec);
		}
		if (is_open && !judge(ev, j, n, &s)) {
			bool is_recent = ev->now - j->end_usec < LONGEST_PAUSE_SEC * SCH_USEC;
			int64_t pause_usec = (is_recent ? FIRST_LOOK_SEC : LONGEST_PAUSE_SEC) * SCH_USEC;

			/* At a round time, so that one tick serves all tasks. */
			look_again(ev, j, (ev->now / pause_usec + 1) * pause_usec);
			continue;
		}
		look_again(ev, j, 0);
		settle(ev, j);
	}
}
