/* sched/state/mentions.h: finds the accounting records that mention a name, so that a change need not search for them.
 *
 * Whoever changes a name in a record takes the record out of the index before, and enters it again afterwards. */
#ifndef SCHED_STATE_MENTIONS_H
#define SCHED_STATE_MENTIONS_H

#include "sched/record/state.h"

enum sch_mention {
	SCH_MENTION_USER,	 /* by associations and catalog records */
	SCH_MENTION_COORDINATOR, /* by accounts */
	SCH_MENTION_ACCOUNT,	 /* by the associations of other clusters */
	SCH_MENTION_QOS,	 /* by associations of any cluster, and by QOS that preempt it */
	SCH_MENTION_OWN_NAME	 /* by the account or QOS that has it, in any letter case */
};

/* Enters REC, which is an account, association, QOS or catalog record, or takes it out. */
void sch__mentions_index(struct sch_state *st, struct sch_rec *rec, bool present);

/* The next record of ROW_KIND that mentions NAME (may be NULL), in the order of their keys; NULL at the end. AFTER is
 * NULL or the previous one, which may have left the index since. */
void *sch__mention_next(const struct sch_state *st, enum sch_mention mention, const char *name,
			uint8_t row_kind, const void *after);

#endif
