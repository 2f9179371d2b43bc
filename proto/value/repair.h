/* proto/value/repair.h: the phases of a node's tests and repairs (repair_moves.def), for all readers of NodeRow. Pure. */
#ifndef PROTO_VALUE_REPAIR_H
#define PROTO_VALUE_REPAIR_H

#include <stdbool.h>

#include "proto/schema/rows.pb-c.h"

#define MU_PHASE(name) MU__NODE_REPAIR__PHASE__##name
#define MU_CAUSE(name) MU__NODE_REPAIR__CAUSE__##name

/* The record of ROW; an empty one if the node has never been tested or repaired. */
const Mu__NodeRepair *mu_repair_of(const Mu__NodeRow *row);

/* Whether CAUSE moves a node out of the phase FROM, and if so, where. */
bool mu_repair_move(Mu__NodeRepair__Phase from, Mu__NodeRepair__Cause cause, Mu__NodeRepair__Phase *ret_to);

/* These accept any number. */
bool mu_repair_takes_jobs(Mu__NodeRepair__Phase phase);
const char *mu_repair_phase_name(Mu__NodeRepair__Phase phase);
const char *mu_repair_cause_text(Mu__NodeRepair__Cause cause);

/* Why the node of ROW takes no jobs for its tests and repairs, or NULL. */
static inline const char *mu_repair_hold(const Mu__NodeRow *row)
{
	return row->repair ? row->repair->reason : NULL;
}

#endif
