/* sched/sim/whatif_lockstep.h: keeps a changed history exact for as long as the change has no effect.
 *
 * A simulation runs no site programs, boots no nodes and is never late, so it drifts from the record by itself. While
 * both histories start and stop the same jobs, the changed one therefore takes all that from the record. */
#ifndef SCHED_SIM_WHATIF_LOCKSTEP_H
#define SCHED_SIM_WHATIF_LOCKSTEP_H

#include "sched/sim/whatif_int.h"

/* From now on the changed history is simulated. Idempotent. */
void whatif__leave_lockstep(struct sch_whatif *w);
/* Call when both histories have had a recorded entry. */
void whatif__note_position(struct sch_whatif *w);
/* Converts the log positions in a recorded registration or power event to those of the changed history. False for any
 * other event. */
bool whatif__shift_positions(const struct sch_whatif *w, Mu__Event *e);
/* Leaves lockstep if the two configurations would not run the same programs on the same nodes. */
void whatif__check_programs(struct sch_whatif *w);
/* Whether two Decided events start, stop, preempt and resume the same jobs, and with PLANS also plan them alike.
 * NULL does nothing. */
bool whatif__same_decision(const Mu__Event *a, const Mu__Event *b, bool plans);

#endif
