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

#endif
