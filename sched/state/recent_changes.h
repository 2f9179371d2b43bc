/* sched/state/recent_changes.h: what has changed since the last complete scheduling cycle began. See sched/backfill/changes.h for
 * what the next cycle makes of it.
 *
 * The cluster's row lists these changes, each with the entry that made it. Any other change is *wide*: sch__wake records only its
 * entry. So code that knows nothing of this list causes a whole cycle, which is always right. */
#ifndef SCHED_STATE_RECENT_CHANGES_H
#define SCHED_STATE_RECENT_CHANGES_H

#include "sched/record/state.h"

/* These numbers are stored. */
enum sch_change_kind {
	SCH_CHANGED_RUNS,    /* a node, by rank, whose runs or claims have changed */
	SCH_CHANGED_PLANS,   /* the same for its other plans */
	SCH_CHANGED_ACCOUNT, /* an association, by ID, whose jobs have changed */
	SCH_RESTLESS_JOB,    /* a planned job, by ID, that may wait for more than nodes */
	SCH_CHANGE_KINDS
};

/* More changes count as a wide one. */
enum { SCH_RECENT_CHANGES_MAX = 768 };

static inline uint64_t sch__change(enum sch_change_kind kind, uint32_t id)
{
	return (uint64_t)id * SCH_CHANGE_KINDS + kind;
}

bool sch__rows_list_changes(const struct sch_state *st);
/* For a row that is being loaded. */
bool sch__changes_are_valid(const Mu__ClusterRow *cluster);
bool sch__change_is_listed(const struct sch_state *st, uint64_t change);

void sch__note_node_change(struct sch_state *st, enum sch_change_kind kind, const struct sch_node *n);
/* Notes that the run of JOB, or its place in the queue, is about to change or has. For its plans, see sch__note_plan_change. */
void sch__note_job_change(struct sch_state *st, const struct sch_job *job);
/* The same, and asks for a cycle. */
void sch__wake_for_job(struct sch_state *st, const struct sch_job *job);
/* Asks for a cycle because JOB has left N. */
void sch__wake_for_release(struct sch_state *st, const struct sch_job *job, const struct sch_node *n);
/* Asks for a cycle because N has left service. */
void sch__wake_for_node(struct sch_state *st, const struct sch_node *n);
/* Notes the changes that DECISION lists. If it ends a cycle, forgets those that the cycle has seen. Call this before the cluster's
 * row gets its cursor and basis. */
void sch__changes_decided(struct sch_state *st, const Mu__Decided *decision);

/* Whether the clock alone makes the next cycle a whole one. That happens once in each bf_resolution. */
bool sch__review_is_due(const struct sch_state *st, int64_t now_usec);

#endif
