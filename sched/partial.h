/* sched/partial.h: a state of only those rows that a query about shares, priorities or quotas needs.
 *
 * Load the cluster's row, the configuration, the QOS, the FairShareRow and some associations with all that lie above
 * them, and call sch_load_done. For priorities, also load the partitions, nodes and resources. Then add jobs with the
 * functions here. Such a state serves sch_explain_shares, sch_explain_priority, sched/budgets.h and
 * sched/quota_report.h, and nothing else. */
#ifndef SCHED_PARTIAL_H
#define SCHED_PARTIAL_H

#include "sched/sched.h"

/* Before sch_load_done, in place of the nodes: some node has a generic resource of this name. */
void sch_partial_know_gres(struct sch_state *st, const char *name);

/* Counts what the running job ROW uses in its QOS, and at association ASSOC and above. The state needs none of its nodes. */
void sch_partial_count_usage(struct sch_state *st, uint32_t assoc, const Mu__JobRow *row);

/* Adds the packed row of job ID, unless the state has it. 0, MU_EPROTO or MU_ECORRUPT. */
int sch_partial_add_job(struct sch_state *st, uint32_t id, const uint8_t *row, size_t len,
			struct mu_err *err);

/* For quotas, load what priorities need, with the associations of all accounts and of no user. Then load the running and
 * suspended jobs with sch_load_row, and call this, which counts them under their accounts' quotas. */
void sch_partial_count_quotas(struct sch_state *st);

/* Whether a job's priority depends on the other pending and running jobs of its owner, which must then be added too. */
bool sch_partial_needs_owner_jobs(const struct sch_state *st);

/* Visits the associations from number FIRST on, parents before children. If WANTS accepts one, TAKE gets its row,
 * which is borrowed for the call. A result of TAKE other than 0 ends the walk and is returned. Also for whole states. */
struct sch_share_visitor {
	bool (*wants)(void *arg, const Mu__AssocRow *assoc);
	int (*take)(void *arg, uint32_t number, Mu__ShareRow *row);
	void *arg;
};
int sch_explain_shares(const struct sch_state *st, uint32_t first, const struct sch_share_visitor *visitor);

#endif
