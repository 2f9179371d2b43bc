/* sched/backfill/own_nodes.h: keeps together the jobs that nobody may reclaim, so that other accounts can get whole nodes.
 *
 * A run is *marked* once its account is above its quota, and so is one that starts beside marked runs of its account. A job
 * is *protected* if it refuses to borrow, or if it has a quota and no mark. An account's *own nodes* are the GPU nodes
 * of its protected jobs, starts and claims. All accounts whose quota is not whole nodes have the same own nodes.
 *
 * The first question in a slice costs a look at each running job. */
#ifndef SCHED_BACKFILL_OWN_NODES_H
#define SCHED_BACKFILL_OWN_NODES_H

#include "sched/backfill/charges.h"

/* Where a job that will be protected goes, the best first. Each has the nodes of those before it. */
enum sch_spread { SCH_ON_OWN_NODES, SCH_ON_UNOWNED_NODES, SCH_ON_ANY_NODES };

/* Whether the pending JOB will be protected if it starts with STANDING, or with LOAD. */
bool sch__protects(const struct sch_cycle *c, const struct sch_job *job,
		   const struct sch_job_standing *standing);
bool sch__would_be_protected(struct sch_cycle *c, const struct sch_job *job,
			     const struct sch_quota_load *load);
/* Whether HOLDER has own nodes by itself. Only then does it reclaim in order to keep its jobs together. */
bool sch__owns_whole_nodes(struct sch_cycle *c, const struct sch_quota_holder *holder);
/* The COUNT nodes of PICK become own nodes of the leaf HOLDER for one more job, or with a SIGN of -1 for one less. */
void sch__own_nodes_add(struct sch_cycle *c, const struct sch_quota_holder *holder,
			const struct sch_pick *pick, uint32_t count, int sign);
/* The best spread of HOLDER that has all those nodes. */
enum sch_spread sch__spread_of(struct sch_cycle *c, const struct sch_quota_holder *holder,
			       const struct sch_pick *pick, uint32_t count);
/* Stores the nodes of SPREAD, which is not the last one. False if there are none, or if a search there would only repeat
 * the next one. */
bool sch__spread_nodes(struct sch_cycle *c, const struct sch_quota_holder *holder, enum sch_spread spread,
		       struct mu_bits *ret);
/* Whether the COUNT nodes of PICK are idle, and HOLDER has fewer own nodes than its quota fills. */
bool sch__may_add_idle_nodes(struct sch_cycle *c, const struct sch_quota_holder *holder,
			     const struct sch_pick *pick, uint32_t count);

/* Call this at the end of a slice. Adds the marks of starts and of running jobs to the decision. */
void sch__mark_borrowers(struct sch_cycle *c);

#endif
