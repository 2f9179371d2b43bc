/* sched/backfill/promotion.h: gives the spare homes of each account to its oldest borrowers, and writes down who is safe. */
#ifndef SCHED_BACKFILL_PROMOTION_H
#define SCHED_BACKFILL_PROMOTION_H

#include "sched/backfill/cycle.h"

/* Call this once the claims are charged. Drops those for which victims wait, but which get no homes any more, as after a change
 * of quotas. Those victims then go on. */
void sch__drop_claims_without_homes(struct sch_cycle *c);
/* Call this outside trials, before any list of victims is made. Costs a look at the borrowers on the nodes that are, or could become, homes of their accounts. */
void sch__promote_borrowers(struct sch_cycle *c);
/* At the end of a slice that has done so: does it again for the homes that have been bound since, and adds the runs to the
 * decision whose rows have other homes. */
void sch__decide_homes(struct sch_cycle *c);

#endif
