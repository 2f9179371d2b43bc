/* sched/backfill/limit_line.h: what will be left when of the limits of accounts and QOS.
 *
 * This is the timeline of the limits on running jobs and on the resources that they hold. It knows the running jobs of
 * the state, and the starts and plans that the caller adds. A limit that has room for all that was added costs a
 * comparison. For any other, a question walks the ends and starts under that limit. */
#ifndef SCHED_BACKFILL_LIMIT_LINE_H
#define SCHED_BACKFILL_LIMIT_LINE_H

#include "sched/backfill/request.h"
#include "sched/policy/limit.h"

enum { SCH_JOB_LIMITS_MAX = 32 };

/* What a pending job needs of each limit under which it counts. */
struct sch_limit_needs {
	const struct sch_job *job;
	struct sch_headroom limit[SCH_JOB_LIMITS_MAX]; /* as in the state */
	int64_t amount[SCH_JOB_LIMITS_MAX];	       /* above 0 */
	size_t count;
};

/* The caller sets the first four fields and zeroes the rest. */
struct sch_limit_line {
	const struct sch_state *st;
	struct mu_arena *arena;
	uint64_t *steps;
	uint64_t *setup_steps; /* of those, the ones that the next slice repeats */
	struct mu_map groups;  /* by tally; never iterated */
	bool knows_running;
};

/* A start or a plan. */
struct sch_limit_hold {
	const struct sch_job *job;
	const struct sch_part *part;
	const struct sch_demand *demand; /* is copied; NULL: what the job asks for */
	int64_t from_usec, until_usec;
	bool is_plan;
	const bool *dropped; /* it counts only while this is false; may be NULL */
};

enum sch_limit_view { SCH_LIMITS_WITHOUT_PLANS, SCH_LIMITS_WITHOUT_OWN_PLANS, SCH_LIMITS_WITH_ALL_PLANS };

/* DEMAND may be NULL for what the job asks for. JOB need not be queued. */
void sch__limit_needs(const struct sch_state *st, const struct sch_job *job, const struct sch_part *part,
		      const struct sch_demand *demand, struct sch_limit_needs *ret);

void sch__limit_line_add(struct sch_limit_line *limits, const struct sch_limit_hold *hold);
void sch__limit_line_done(struct sch_limit_line *limits);

/* The first time from FROM_USEC on at which the limits have room for NEEDS for LENGTH_USEC; INT64_MAX: never. */
int64_t sch__limits_first(struct sch_limit_line *limits, const struct sch_limit_needs *needs,
			  enum sch_limit_view view, int64_t from_usec, int64_t length_usec);

/* A search for a start time on both timelines. */
struct sch_start_search {
	struct sch_line *line;
	const struct sch_request *request;
	const struct sch_view *view;
	int64_t switches_until_usec;
	struct sch_limit_line *limits;
	const struct sch_limit_needs *needs;
	bool was_limited; /* is set if a limit has ruled out a time */
};

/* As sch__request_earliest, at a time at which the limits have room as well. */
int64_t sch__earliest_start(struct sch_start_search *search, const struct sch_start_range *range,
			    struct sch_pick *pick, uint32_t *ret_count);

#endif
