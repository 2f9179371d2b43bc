/* sched/state/work.h: work that is too large for one event, and goes on in slices.
 *
 * Every log entry has a budget of counted work. A handler charges what it does with sch__work_spend. What it cannot
 * afford it describes in a WorkRow, which it passes to sch__work_add. The row gets its first slice at the end of that
 * event, out of what is left of the budget, and further slices in Ticks, which are due as long as there is a row. The
 * table in sched/apply/work_slices.c names the function for each kind of work.
 *
 * Rows wait in lanes: one for each user's requests, one for the dependents of each user's jobs, and one for each kind
 * of the cluster's own work. Lanes take turns, and within a lane the oldest row goes first. A request is answered when
 * the last row that it waits for is finished.
 *
 * Invariant: between two slices the state is consistent, and a state that is loaded from its rows goes on in the same
 * way. So charges may depend only on rows. They decide where a slice ends, so a changed charge is a changed rule.
 *
 * Below SCH_LEVEL_SLICES the budget is unlimited, and no row may be added. */
#ifndef SCHED_STATE_WORK_H
#define SCHED_STATE_WORK_H

#include "sched/record/state.h"

/* A unit is about a microsecond of the core thread. */
enum {
	SCH_WORK_PER_ENTRY = 10000, /* shared by the requests of an entry; a Tick has as much for itself */
	SCH_WORK_PER_EVENT = 50, /* left for each event, whatever the earlier ones of its entry have spent */
	SCH_COST_VISIT = 1,	 /* looking at a record */
	SCH_COST_INDEX = 2,	 /* moving a job within the indexes */
	SCH_COST_CHANGE = 10	 /* changing a small row */
};

/* ---- the budget ---- */

uint32_t sch__work_left(const struct sch_state *st);
/* May exceed what is left: an item is never half done. */
void sch__work_spend(struct sch_state *st, uint64_t cost);
/* Of changing J, which grows with its options and nodes. */
uint32_t sch__job_cost(const struct sch_job *j);

/* ---- rows ---- */

/* A row of KIND in the cluster's lane for that kind, or in the lane of UID. */
Mu__WorkRow sch__work_of_cluster(Mu__WorkKind kind);
Mu__WorkRow sch__work_of_user(Mu__WorkKind kind, uint32_t uid);
/* Gives ROW a copy of EVENT with EV's author, in EV's arena. */
void sch__work_keep_event(const struct sch_ev *ev, const Mu__Event *event, Mu__WorkRow *row);
/* Stores a copy of ROW under a new ID. */
void sch__work_add(struct sch_state *st, const Mu__WorkRow *row);
/* Rows are borrowed until they are stored again. NULL: there is none. */
const Mu__WorkRow *sch__work(const struct sch_state *st, uint32_t id);
/* The next row in the order of lane and ID, from the first of LANE with at least that ID on. */
const Mu__WorkRow *sch__work_next(const struct sch_state *st, uint64_t lane, uint32_t id);
const Mu__WorkRow *sch__work_of_request(const struct sch_state *st, const Mu__RequestId *id);
/* Replaces the row with the ID of ROW, which may point into it. Only progress and the request may differ. */
void sch__work_store(struct sch_state *st, const Mu__WorkRow *row);
void sch__work_remove(struct sch_state *st, uint32_t id);
/* Builds the indexes after all rows are loaded. */
void sch__work_load_done(struct sch_state *st);

/* ---- what unfinished work forbids; each costs a look-up or two ---- */

bool sch__work_pending(const struct sch_state *st, Mu__WorkKind kind); /* in the cluster's lane for KIND */
bool sch__work_about(const struct sch_state *st, Mu__WorkKind kind, uint32_t job); /* by WorkRow.job */
/* J is still to be cancelled or held, or to lose a reservation that has ended, so it must not start. */
bool sch__work_withholds(const struct sch_state *st, const struct sch_job *j);
/* The queues are partly in their old order, or nodes are still to be taken out of service: no job may start. */
bool sch__work_pauses_starts(const struct sch_state *st);

/* ---- for slices ---- */

/* Keeps the refusal in ERR, if it is one and the first. */
void sch__work_note_refusal(const struct sch_ev *ev, const struct mu_err *err, Mu__WorkRow *row);
/* Calls VISIT for the jobs with an ID above ROW->after, while the budget lasts. VISIT charges for more than the visit
 * itself. True when the last job has been visited. */
bool sch__work_each_job(struct sch_state *st, Mu__WorkRow *row,
			void (*visit)(struct sch_state *, struct sch_job *));

#endif
