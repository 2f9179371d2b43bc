/* sched/backfill/reclaim.h: the borrowing jobs that a job within its quota may preempt.
 *
 * A job that is within the quota of holder H may take any job that no quota covers, and any that only a holder above H
 * covers (sched/policy/borrowing.h). After its start H covers it, so none of its victims can take it in turn.
 *
 * The search is that of all preemption (victims.h), with these ranks. Jobs that no quota covers go first. While a holder
 * above H is over its quota, its own jobs go before outsiders. A job that straddles its quota goes last.
 * A victim that has not had its minimum run time yet is chosen like any other, and signalled when it has. */
#ifndef SCHED_BACKFILL_RECLAIM_H
#define SCHED_BACKFILL_RECLAIM_H

#include "sched/backfill/victim_list.h"
#include "sched/policy/quota_ledger.h"

/* The candidates for jobs with RIGHT, which may be none. Each list is made once for each slice. */
struct sch_victim_list *sch__reclaim_list(struct sch_cycle *c, const struct sch_entitlement *right);

/* Whether the COUNT VICTIMS together would take an account below its quota. */
bool sch__leaves_account_short(struct sch_cycle *c, struct sch_victim *const *victims, uint32_t count);

/* For a plan: lets the candidates of LIST end on NODES as soon as they have had their minimum run time, and
 * likewise the borrowers that this slice has started, until sch__restore_ends gets the result. */
struct sch_moved_end *sch__assume_reclaim(struct sch_cycle *c, const struct sch_victim_list *list,
					  const struct mu_bits *nodes);

/* The jobs from TOP down hold AMOUNT too much of one TRES, counting those that are leaving. */
struct sch_excess {
	const struct sch_assoc *top; /* NULL: all jobs */
	uint32_t t;		     /* its index in the tree of quotas */
	int64_t amount;
};

/* Chooses among LIST so that, with the jobs that are leaving already, the COUNT excesses go away. False if they cannot. RET
 * gets struct sch_victim, and may stay empty. */
bool sch__choose_for_excess(struct sch_cycle *c, struct sch_victim_list *list,
			    const struct sch_excess *excess, size_t count, struct sch_list *ret);

/* Adds to RET, as struct sch_holding, what is preempted already: in the state, or by this slice. */
void sch__leaving_holdings(struct sch_cycle *c, struct sch_list *ret);
/* Adds those of VICTIM's components. */
void sch__victim_holdings(struct sch_cycle *c, const struct sch_job *victim, struct sch_list *ret);

#endif
