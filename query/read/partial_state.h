/* query/read/partial_state.h: builds the partial states of sched/partial.h from the rows in memory. SOURCE must have
 * them (has_live). Each function returns 0 or an error, and the caller frees ST in either case. */
#ifndef QUERY_READ_PARTIAL_STATE_H
#define QUERY_READ_PARTIAL_STATE_H

#include "query/read/assoc_subset.h"

/* Fills the new state ST for the shares of SUBSET, which has been chosen. The cost is that subset and the running jobs. */
int partial_state_for_shares(struct source *source, struct assoc_subset *subset, bool with_budgets,
			     struct sch_state *st, struct mu_err *err);

/* Fills it for the priorities of the pending jobs with these IDs. The cost is these jobs and the nodes. */
int partial_state_for_priorities(struct source *source, const uint32_t *ids, size_t count,
				 struct sch_state *st, struct mu_err *err);

/* Fills it for sched/quota_report.h. The cost is the accounts, the nodes and the running jobs. For a past
 * moment, it is also one look at each other job. */
int partial_state_for_quotas(struct source *source, struct sch_state *st, struct mu_err *err);

#endif
