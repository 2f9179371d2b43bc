/* sched/plan_move.h: which logged event moved the planned start of a job. For readers only; steps are those of
 * sched/why.h.
 *
 * A decision does not record what it reacts to. So the events before it are bisected: each trial applies some of them
 * to a copy of the state, runs the scheduler until it rests, and looks whether the plan has moved. */
#ifndef SCHED_PLAN_MOVE_H
#define SCHED_PLAN_MOVE_H

#include "sched/sched.h"

struct sch_logged_event {
	struct sch_at at;
	uint32_t part; /* of its entry */
	struct mu_view bytes;
};

struct sch_plan_move {
	uint32_t job;
	const Mu__PlanStep *from, *to;
	const struct sch_logged_event *event; /* up to the entry of TO */
	size_t event_count;
};

struct sch_move_cause {
	size_t index;		       /* of the event */
	bool is_time;		       /* the time of its entry has the same effect without it */
	uint32_t submitted;	       /* the job that it created */
	uint32_t overtaker;	       /* a job that it put ahead on the same nodes */
	Mu__WaitEventKind node_change; /* WAIT_UNKNOWN if no node left service or returned */
	char *nodes, *node_reason;
};

/* ST is the state before the first event. False if the steps run out, or the move came before that event. */
bool sch_explain_move(const struct sch_state *st, const struct sch_plan_move *move, int64_t *steps_left,
		      struct mu_arena *arena, struct sch_move_cause *ret);

#endif
