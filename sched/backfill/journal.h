/* sched/backfill/journal.h: undoes trials.
 *
 * A trial changes the scheduler's picture of the cluster in order to ask a question, such as whether a job fits without
 * some others. Each function that changes that picture records its undo here, so the caller only begins and rolls back.
 * Outside a trial nothing is recorded, and the same functions make lasting changes. Trials nest. */
#ifndef SCHED_BACKFILL_JOURNAL_H
#define SCHED_BACKFILL_JOURNAL_H

#include <stdbool.h>

#include "proto/base/buf.h"

/* Zero it to begin with. */
struct sch_journal {
	struct mu_buf entries;
	bool is_undoing;
};

/* Returns the mark for sch__journal_rollback. */
size_t sch__journal_begin(struct sch_journal *journal);
/* Undoes all changes since MARK, the newest first. That also ends the trials that began later. */
void sch__journal_rollback(struct sch_journal *journal, size_t mark);
void sch__journal_done(struct sch_journal *journal);

static inline bool sch__in_trial(const struct sch_journal *journal)
{
	return journal->entries.len && !journal->is_undoing;
}

/* In a trial, the rollback will call UNDO with a copy of the SIZE bytes at ARG, which are at most 64. */
void sch__journal_add(struct sch_journal *journal, void (*undo)(void *arg), const void *arg, size_t size);
/* In a trial, the rollback will restore the SIZE bytes at FIELD, which are at most 8. */
void sch__journal_save(struct sch_journal *journal, void *field, size_t size);

#endif
