/* sched/backfill/victims.h: chooses the running jobs to preempt for a job that does not fit.
 *
 * The choice goes no higher in rank than it must. Within that, it aims at the least lost work: GPUs times the time since
 * the last checkpoint, or CPUs for a job without GPUs. The exact problem is a set cover, so the search is a heuristic. It
 * sorts the candidates in several ways, takes the shortest prefix of each order with which the job fits, and drops the
 * victims that are not needed, the most costly first. Then it tries to do without each victim of the best result. With
 * youngest_first or strict_order, PreemptType has only one order, and no second try.
 *
 * On all but the smallest clusters, the candidates are first those on a few of the cheapest nodes (victim_nodes.h).
 *
 * With quotas, a result has no job that is safe on another account's homes (sch__may_take), and it does not make a
 * lender withdraw the loan on which the job would start. */
#ifndef SCHED_BACKFILL_VICTIMS_H
#define SCHED_BACKFILL_VICTIMS_H

#include "sched/backfill/preemption.h"

/* A job, or one component, for which others would be preempted. */
struct sch_preemptor {
	const struct sch_job *job;
	const struct sch_request *request;
};

struct sch_victim_search {
	const struct sch_preemptor *who;
	uint32_t who_count;
	const struct sch_scope *scope;
	int64_t length_usec;
	bool frees_limits; /* the job may also need the licenses, limits and quotas that its victims hold */
	/* Whether the job fits on NODES as the rooms are, if the victims take WAIT_USEC to leave. If so, it adds the
	 * nodes that it would get to RET_USED. */
	bool (*fits)(void *arg, const struct mu_bits *nodes, int64_t wait_usec, struct mu_bits *ret_used);
	/* Whether a limit or quota would now refuse the job on those nodes. It must leave the result of FITS as it is. */
	bool (*is_over_limit)(void *arg, int64_t wait_usec);
	void *arg;
	const struct mu_bits *with_room; /* victims can make room on no other nodes; NULL: not known */
	const struct mu_bits *also_on;	 /* further nodes whose jobs may help; may be NULL */
	bool takes_any;			 /* the first victims that suffice will do, however many they are */
	bool needs_jobs_elsewhere;	 /* so may any job, by the limits that it holds */
};

/* Call this in a trial. On success the victims are removed, and the last call of FITS was for them. */
bool sch__victims_find(struct sch_cycle *c, const struct sch_victim_search *search, struct sch_victims *ret);
/* Whether V has taken nodes that were held for WHO (sched/state/held_nodes.h), and would lose at most a tenth of the time for which
 * WHO has waited. That bound grows, so no job waits for ever. */
bool sch__has_passed(const struct sch_state *st, const struct sch_victim *v, const struct sch_preemptor *who);

#endif
