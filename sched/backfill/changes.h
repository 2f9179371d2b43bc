/* sched/backfill/changes.h: a change touches only the plans on its nodes, and the accounts whose homes those are.
 *
 * The last complete cycle has left each planned job either *resting* or *restless*. A resting job had no room now, even without its
 * victims, and none before its plan. It can gain some only on a node that has changed since, and its plan can fail only there. So
 * its visit first looks at the changed nodes, and searches only if one of them has room. Its limits and its reason are checked
 * as always. Likewise, the jobs within a quota get no turn while their account and its homes are unchanged.
 *
 * The rows have the changes (sched/state/recent_changes.h), so a controller that has just started decides the same. After a wide
 * change, and once in each bf_resolution, nothing rests. */
#ifndef SCHED_BACKFILL_CHANGES_H
#define SCHED_BACKFILL_CHANGES_H

#include "sched/backfill/cycle.h"

/* Call this once for each slice, before it needs the timeline. */
void sch__changes_open(struct sch_cycle *c);
/* Lists in DECISION what the next cycle has to know. */
void sch__write_changes(struct sch_cycle *c, Mu__Decided *decision);

/* Whether JOB, which has REQUEST, rests. */
bool sch__rests(const struct sch_cycle *c, const struct sch_job *job, const struct sch_request *request);
/* With those that this slice has changed so far. */
const struct mu_bits *sch__changed_nodes(struct sch_cycle *c);
bool sch__has_changed_node(struct sch_cycle *c, const struct sch_plan *plan);
/* The walk has passed JOB. IS_RESTING: its visit has found that. */
void sch__note_passed(struct sch_cycle *c, const struct sch_job *job, bool is_resting);
/* The same without a visit, so that it stays as it was. */
void sch__note_passed_asleep(struct sch_cycle *c, const struct sch_job *job);

/* Stores the leaves of the quotas, by index, for whose jobs something has changed. False if that may hold for all. */
bool sch__find_changed_leaves(struct sch_cycle *c, struct mu_bits *ret);

#endif
