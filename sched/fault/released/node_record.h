/* sched/fault/released/node_record.h: the recent failures on a node, and the suspicion that follows from them.
 *
 * A node has one NodeFailure for each job or array and kind of evidence, and keeps a bounded number. After any change
 * to them, sch__record_review derives what the scheduler (sched/state/suspects.h) and the commands read. */
#ifndef SCHED_FAULT_RELEASED_NODE_RECORD_H
#define SCHED_FAULT_RELEASED_NODE_RECORD_H

#include "sched/fault/released/node_rules.h"
#include "sched/record/state.h"

#define SCH_VERDICT(name) MU__NODE_FAILURE__VERDICT__##name

/* The record of J or its array on N, or NULL. */
Mu__NodeFailure *sch__record_find(const struct sch_node *n, const struct sch_job *j, uint32_t evidence);
/* Adds the failure of the present run of J to that record, and returns it. It is valid until the next review. */
Mu__NodeFailure *sch__record_add(struct sch_ev *ev, struct sch_node *n, const struct sch_job *j,
				 enum sch_evidence evidence);
void sch__record_remove(struct sch_node *n, const Mu__NodeFailure *record);
void sch__record_clear(struct sch_ev *ev, struct sch_node *n);

/* Whether RECORD has as many failures as its rule needs. */
bool sch__record_counts(const Mu__NodeFailure *record);
bool sch__record_is_acquitted(const Mu__NodeFailure *record);
/* Whether the job of RECORD has lately worked on another node. */
bool sch__record_is_confirmed(const struct sch_ev *ev, const Mu__NodeFailure *record);
/* Whether a launch or run of UID has failed on N after AFTER_USEC. */
bool sch__user_failed_after(const struct sch_node *n, uint32_t uid, int64_t after_usec);
const char *sch__record_text(const Mu__NodeFailure *record);

/* Drops what has expired, and updates the suspicion of N. Due again at its review_usec. */
void sch__record_review(struct sch_ev *ev, struct sch_node *n);

/* The nodes that have records, by rank. AFTER is NULL for the first. */
struct sch_node *sch__recorded_next(const struct sch_state *st, const struct sch_node *after);
/* No event visits more of them. What it misses expires by itself. */
enum { SCH_RECORDED_VISITS = 512 };

#endif
