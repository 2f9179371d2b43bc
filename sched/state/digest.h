/* sched/state/digest.h: interface of digest.c. */
#ifndef SCHED_STATE_DIGEST_H
#define SCHED_STATE_DIGEST_H

#include "sched/record/state.h"

void sch__touch(struct sch_state *st, struct sch_rec *rec);
void sch__gone(struct sch_state *st, struct sch_rec *rec); /* freed by the flush */
void sch__retouch(struct sch_state *st, struct sch_rec *old,
		  struct sch_rec *fresh); /* FRESH takes OLD's place */
/* Rows of wide jobs, and changes of the rows that jobs share, wait until ENTRY_DONE. */
void sch__flush(struct sch_state *st, bool entry_done, struct sch_changes *changes);
/* ROW: its bytes, NULL where it is gone or was not packed. */
void sch__note(struct sch_changes *changes, uint32_t *at, const struct sch_key *key, bool gone,
	       const struct mu_buf *row);

/* Call this before a transition removes the job or step REC, or overwrites what the record of a run needs.
 * It saves the row (sched/interim_rows.h) if this entry has changed it, and returns whether it did. */
bool sch__interim_save(const struct sch_ev *ev, const struct sch_rec *rec);

/* Saves the other steps of JOB too, so that a replay can write the whole record from this entry alone. */
void sch__interim_save_unchanged_steps(const struct sch_ev *ev, uint32_t job);

#endif
