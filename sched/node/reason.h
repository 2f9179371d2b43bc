/* sched/node/reason.h: the reason for which a node is down or drained. Rules depend on its kind, never on its text.
 *
 * A row without NodeRow.reason_kind is in the format of the releases (proto/schema/released_text.h). From
 * SCH_LEVEL_REASON_KINDS on, the kind is stored wherever that format would imply another one. So any wording is safe,
 * and rows need no conversion when the level rises. */
#ifndef SCHED_NODE_REASON_H
#define SCHED_NODE_REASON_H

#include "sched/record/state.h"

/* Sets the text, its kind, its author and the time. A TEXT of NULL clears them. */
void sch__reason_set(const struct sch_state *st, Mu__NodeRow *row, Mu__ReasonKind kind, const char *text,
		     const char *user);
/* If USER TAKES_OVER the reason of an invalid registration, a valid one no longer clears it. */
void sch__reason_set_author(const struct sch_state *st, Mu__NodeRow *row, const char *user, bool takes_over);

/* Whether the node was given up for not responding, and no reboot was issued since. */
bool sch__reason_is_silence(const Mu__NodeRow *row);
/* Whether the reason comes from an invalid registration. */
bool sch__reason_is_invalid(const Mu__NodeRow *row);

/* Appends " : NOTE" to the reason, which must be set. sch__reason_drop_notes removes the first TEMPORARY note and all
 * that follow it. */
void sch__reason_add_note(struct sch_ev *ev, Mu__NodeRow *row, const char *note, bool temporary);
void sch__reason_drop_notes(const struct sch_state *st, Mu__NodeRow *row);

#endif
