/* sched/policy/homes_open.h: brings a picture of the homes (homes.h) up to date with the rows.
 *
 * The picture outlives its ledger (sched/record/homes_cache.h), so opening it costs the runs that have changed since, and a look
 * at each holder. Only if the rows give away more than there is, as after a change of quotas, are all runs fitted again. */
#ifndef SCHED_POLICY_HOMES_OPEN_H
#define SCHED_POLICY_HOMES_OPEN_H

#include "sched/policy/homes.h"

/* For a reader, which changes nothing. Returns ledger->homes, which is valid until the state changes. */
struct sch_homes *sch__homes_open(struct sch_ledger *ledger);

/* For a cycle: sets ledger->homes to a picture that it may change, until it gives that back. */
void sch__homes_take(struct sch_ledger *ledger);
void sch__homes_give_back(struct sch_homes *homes);

#endif
