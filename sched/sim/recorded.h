/* Prepares a simulation for jobs that are known only from their accounting records. */
#ifndef SCHED_SIM_RECORDED_H
#define SCHED_SIM_RECORDED_H

#include "sched/sim/sim.h"
#include "sched/sim/whatif.h"

/* Gives SIM, which has no jobs yet, the accounts, users, associations and QOS of PRESENT, without their usage. */
int sch_sim_copy_accounts(struct sch_sim *sim, const struct sch_state *present, struct mu_err *err);
/* Applies EVENT as root. Returns its verdict. */
int sch_sim_root_event(struct sch_sim *sim, Mu__Event *event, struct mu_err *err);
/* Creates what is new of the account below root, the user and their association. USER may be NULL. Returns the verdict. */
int sch_sim_add_association(struct sch_sim *sim, char *account, char *user, struct mu_err *err);
/* Applies LIMIT, and fills in its results. */
void sch_sim_set_limit(struct sch_sim *sim, struct sch_whatif_limit *limit);
/* Removes from JOB a partition or QOS that no longer exists, and creates its association again if PRESENT lacks it.
 * True if any of that was needed. */
bool sch_sim_adapt_job(struct sch_sim *sim, const struct sch_state *present, struct sch_sim_job *job);

#endif
