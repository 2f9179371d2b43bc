/* sched/fault/released/node_record.c: see node_record.h. */
#include "sched/fault/released/node_record.h"

#include <stdlib.h>

#include "proto/value/failure.h"
#include "sched/state/array.h"
#include "sched/state/cluster.h"
#include "sched/state/digest.h"
#include "sched/state/suspects.h"

enum {
	RECORDS_MAX = 32,
	EPILOG_MEMORY_SEC = 7 * 86400, /* The node's next Epilog comes only after a whole job. */
};

Mu__NodeFailure *sch__record_find(const struct sch_node *n, const struct sch_job *j, uint32_t evidence)
{
	for (size_t i = 0; i < n->row->n_failure; i++)
		if (n->row->failure[i]->job == sch__job_family(j) && n->row->failure[i]->evidence == evidence)
			return n->row->failure[i];
	return NULL;
}

void sch__record_remove(struct sch_node *n, const Mu__NodeFailure *record)
{
	Mu__NodeRow *row = n->row;
	size_t kept = 0;

	for (size_t i = 0; i < row->n_failure; i++) {
		if (row->failure[i] == record)
			mu__node_failure__free_unpacked(row->failure[i], NULL);
		else
			row->failure[kept++] = row->failure[i];
	}
	row->n_failure = kept;
}

static Mu__NodeFailure *append(struct sch_node *n, const Mu__NodeFailure *record)
{
	Mu__NodeRow *row = n->row;

	if (row->n_failure >= RECORDS_MAX)
		sch__record_remove(n, row->failure[0]);
	Mu__NodeFailure **list = realloc(row->failure, (row->n_failure + 1) * sizeof(Mu__NodeFailure *));

	if (!list)
		abort();
	row->failure = list;
	list[row->n_failure] = sch__copy_message(&record->base);
	return list[row->n_failure++];
}

Mu__NodeFailure *sch__record_add(struct sch_ev *ev, struct sch_node *n, const struct sch_job *j,
				 enum sch_evidence evidence)
{
	const Mu__NodeFailure *old = sch__record_find(n, j, evidence);
	Mu__NodeFailure record = MU__NODE_FAILURE__INIT;

	if (old) {
		record = *old;
		sch__record_remove(n, old);
	}
	bool has_returned = sch__record_counts(&record) && j->start_usec >= record.usec &&
			    j->start_usec > record.last_start_usec;

	if (!record.count || has_returned) {
		SCH_SET(&record, rounds, record.rounds + 1);
		SCH_SET(&record, first_start_usec, j->start_usec);
		SCH_SET(&record, witnessed, false);
	}
	SCH_SET(&record, job, sch__job_family(j));
	SCH_SET(&record, uid, j->who->uid);
	SCH_SET(&record, evidence, evidence);
	SCH_SET(&record, usec, ev->now);
	if (j->start_usec > record.last_start_usec)
		SCH_SET(&record, last_start_usec, j->start_usec);
	SCH_SET(&record, count, record.count + 1);
	return append(n, &record);
}

void sch__record_clear(struct sch_ev *ev, struct sch_node *n)
{
	if (!n->row->n_failure)
		return;
	while (n->row->n_failure)
		sch__record_remove(n, n->row->failure[0]);
	sch__record_review(ev, n);
}

bool sch__record_counts(const Mu__NodeFailure *record)
{
	return record->count >= sch__node_rule(record->evidence)->failures;
}

bool sch__record_is_acquitted(const Mu__NodeFailure *record)
{
	return record->verdict == SCH_VERDICT(JOB) || record->verdict == SCH_VERDICT(SITE);
}

static int64_t memory_usec(const Mu__NodeFailure *record)
{
	bool is_epilog = sch__node_rule(record->evidence)->success == SCH_SUCCESS_EPILOG;

	return (is_epilog ? EPILOG_MEMORY_SEC : SCH_SUSPECT_SEC) * SCH_USEC;
}

bool sch__record_is_confirmed(const struct sch_ev *ev, const Mu__NodeFailure *record)
{
	return record->confirmed_usec && ev->now - record->confirmed_usec < memory_usec(record);
}

bool sch__user_failed_after(const struct sch_node *n, uint32_t uid, int64_t after_usec)
{
	for (size_t i = 0; i < n->row->n_failure; i++)
		if (n->row->failure[i]->uid == uid && n->row->failure[i]->usec > after_usec)
			return true;
	return false;
}

const char *sch__record_text(const Mu__NodeFailure *record)
{
	return record->failure ? mu_failure_text(record->failure) : sch__node_rule(record->evidence)->text;
}

/* A job that goes on trying must get to new nodes, so those that it has tried are chosen last even when acquitted. */
static bool makes_suspect(const Mu__NodeFailure *record)
{
	enum sch_job_rule rule = sch__node_rule(record->evidence)->job;
	bool goes_on = rule == SCH_JOB_REQUEUE || rule == SCH_JOB_REQUEUE_OR_HOLD;

	return sch__record_counts(record) && (goes_on || !sch__record_is_acquitted(record));
}

static int64_t avoided_until_usec(const Mu__NodeFailure *record)
{
	int64_t sec = sch__node_rule(record->evidence)->avoid_sec;

	for (uint32_t round = 1; sec && round < record->rounds && sec < SCH_LONGEST_AVOID_SEC; round++)
		sec *= 2;
	return record->usec + (sec < SCH_LONGEST_AVOID_SEC ? sec : SCH_LONGEST_AVOID_SEC) * SCH_USEC;
}

static void review_by(Mu__NodeRow *row, int64_t usec)
{
	if (!row->review_usec || usec < row->review_usec)
		SCH_SET(row, review_usec, usec);
}

void sch__record_review(struct sch_ev *ev, struct sch_node *n)
{
	Mu__NodeRow *row = n->row;
	const Mu__NodeFailure *latest = NULL;

	for (size_t i = row->n_failure; i > 0; i--)
		if (ev->now - row->failure[i - 1]->usec >= memory_usec(row->failure[i - 1]))
			sch__record_remove(n, row->failure[i - 1]);
	sch__suspect_clear(ev->st, n);
	SCH_SET(row, review_usec, 0);
	for (size_t i = 0; i < row->n_failure; i++) {
		const Mu__NodeFailure *record = row->failure[i];
		int64_t until_usec = record->usec + SCH_SUSPECT_SEC * SCH_USEC;

		review_by(row, record->usec + memory_usec(record));
		if (!makes_suspect(record) || until_usec <= ev->now)
			continue;
		latest = record;
		review_by(row, until_usec);
		sch__suspect_until(ev->st, n, until_usec);
		if (avoided_until_usec(record) > ev->now) {
			review_by(row, avoided_until_usec(record));
			sch__suspect_avoid(n, record->job);
		}
	}
	sch__replace(&row->suspect_reason, latest ? sch__record_text(latest) : NULL);
	SCH_SET(row, suspect_job, latest ? latest->job : 0);
	if (!latest) {
		SCH_SET(row, drain_withheld_usec, 0);
		SCH_SET(row, drain_withheld_job, 0);
	}
	sch__node_index_drain(ev->st, n);
	sch__node_moments_index(ev->st, n);
	sch__touch(ev->st, &n->rec);
}

struct sch_node *sch__recorded_next(const struct sch_state *st, const struct sch_node *after)
{
	uint32_t rank = mu_bits_next(&st->recorded, after ? after->rank + 1 : 0);

	return rank == UINT32_MAX ? NULL : st->by_rank[rank];
}
