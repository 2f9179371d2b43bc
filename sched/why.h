/* sched/why.h: the answers of muster why and muster gpus. For readers only, on a state of their own. Rows are in ARENA.
 *
 * Work is counted in steps, each of which takes about 0.1 microseconds. The functions subtract theirs from *STEPS_LEFT.
 * When that runs out they give what they have, and say in their row that it is incomplete. Whatever is left, they look
 * once at each node and job of the state, so a long queue must be cut to an excerpt first. */
#ifndef SCHED_WHY_H
#define SCHED_WHY_H

#include "sched/forecast.h"

/* For one answer, including the states that it loads. */
enum { SCH_WHY_STEPS = 600000 };

/* Call this before rows are loaded into ST. It may then lack pending and ended jobs, and keeps no digest. A
 * heterogeneous job must be complete, and a job of an array needs its ArrayRow. */
void sch_begin_excerpt(struct sch_state *st);
/* What it costs to load and free a state like ST. */
int64_t sch_load_steps(const struct sch_state *st);

struct sch_wait_question {
	uint32_t job;
	const uint32_t *task;		     /* of a record with several; NULL: the next */
	const struct sch_forecast *forecast; /* by time limits, of this state or a recent one; may be NULL */
	const char *nodes;		     /* without that: where the job has started since; may be NULL */
	uint32_t jobs_left_out;		     /* of the state, if it is an excerpt */
};

/* What keeps the job from starting, and its expected start. MU_ENOENT if it is not pending. */
int sch_explain_wait(const struct sch_state *st, const struct sch_wait_question *question,
		     int64_t *steps_left, struct mu_arena *arena, Mu__WaitRow **ret);

/* The cause to which this moment of the job's wait is charged. RET_OBSTACLE gets the job, nodes, reservation or limit
 * behind it, or NULL. CAUSE_NOT_EXAMINED if the job is not pending. */
Mu__WaitCause sch_explain_cause(const struct sch_state *st, const struct sch_wait_question *question,
				int64_t *steps_left, struct mu_arena *arena, Mu__Obstacle **ret_obstacle);

/* Fills the help_ fields of RET with the smallest changes, of one option each, with which the job or task of QUESTION would
 * start by BY_USEC. A time up to sch_now_usec means at once. MU_ENOENT if the job is not pending. */
int sch_explain_help(const struct sch_state *st, const struct sch_wait_question *question, int64_t by_usec,
		     int64_t *steps_left, struct mu_arena *arena, Mu__WhyRow *ret);

/* Adds to RET, which has the changes for a start at once, those that save at least a tenth of the wait for START_USEC.
 * That is INT64_MAX for a job without an expected start. Both functions put the earliest start first. */
void sch_explain_sooner(const struct sch_state *st, const struct sch_wait_question *question,
			int64_t start_usec, int64_t *steps_left, struct mu_arena *arena, Mu__WhyRow *ret);

/* Which of two jobs the scheduler serves first, and why. NULL unless both are in the queue. */
Mu__QueueOrder *sch_explain_order(const struct sch_state *st, uint32_t id, uint32_t other_id,
				  struct mu_arena *arena);

/* The GPUs by type, with all their holders, and the largest requests that USER could start now. The partition, account,
 * qos and time_limit_sec of QUERY narrow the requests. With HIDES_PARTITIONS, they name no partition that QUERY does not.
 * 0, or an error that names an unknown partition. */
int sch_explain_gpus(const struct sch_state *st, const Mu__Author *user, const Mu__Query *query,
		     bool hides_partitions, int64_t *steps_left, struct mu_arena *arena, Mu__GpusRow *ret,
		     struct mu_err *err);

#endif
