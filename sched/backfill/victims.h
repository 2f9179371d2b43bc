/* sched/backfill/victims.h: chooses the running jobs to preempt for a job that does not fit.
 *
 * The choice goes no higher in the order of tiers or QOS priorities than it must. Within that, it aims at the least lost
 * work: GPUs times the time since the run began, or CPUs for a job without GPUs. The exact problem is a set cover, so
 * the search is a heuristic. It sorts the candidates in several ways, takes the shortest prefix of each order with which
 * the job fits, and drops the victims that are not needed, the most costly first. Then it tries to do without each
 * victim of the best result. With youngest_first or strict_order there is only one order, and no second try. */
#ifndef SCHED_BACKFILL_VICTIMS_H
#define SCHED_BACKFILL_VICTIMS_H

#include "sched/backfill/victim_list.h"

/* A job, or one component, for which others would be preempted. */
struct sch_preemptor {
	const struct sch_job *job;
	const struct sch_request *request;
};

struct sch_victim_search {
	const struct sch_preemptor *who;
	uint32_t who_count;
	const struct mu_bits *available;
	int64_t length_usec;
	/* Whether the job fits on NODES as the rooms are, if the victims take WAIT_USEC to leave. If so, it adds the
	 * nodes that it would get to RET_USED. */
	bool (*fits)(void *arg, const struct mu_bits *nodes, int64_t wait_usec, struct mu_bits *ret_used);
	void *arg;
	struct sch_victim_list *list; /* NULL: those that PreemptType allows */
};

struct sch_victims {
	struct sch_victim **v;
	uint32_t count;	      /* may be 0, as when other jobs' victims make room; see leaving.h */
	struct mu_bits nodes; /* on which the job fits without them */
	int64_t gone_usec;    /* when the last has left; 0: all are suspended at once */
};

/* False if preemption cannot make room for a job that needs LEAST. True promises nothing. */
bool sch__may_preempt(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
		      const struct sch_minimum *least);

/* On success the victims are out of the rooms, and the last call of FITS was for them. The caller then starts or plans
 * the job and calls sch__victims_preempt, or calls sch__victims_spare. Both release RET. */
bool sch__victims_find(struct sch_cycle *c, const struct sch_victim_search *search, struct sch_victims *ret);
void sch__victims_preempt(struct sch_cycle *c, struct sch_victims *victims, const struct sch_job *by);
void sch__victims_spare(struct sch_cycle *c, struct sch_victims *victims);
/* Preempts the VICTIMS that sch__choose_for_excess (reclaim.h) chose. */
void sch__reclaim_chosen(struct sch_cycle *c, const struct sch_list *victims, const struct sch_job *by);

#endif
