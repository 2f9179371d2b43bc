/* sched/state/access.h: revoked tokens, and users whom the directory no longer has. sched/access.h is for the controllers.
 *
 * A removal changes no job. The scheduler starts none of that user's, so the hold also covers later requeues, replicas
 * and runs of scrontab, leaves other holds alone, and costs nothing to lift. */
#ifndef SCHED_STATE_ACCESS_H
#define SCHED_STATE_ACCESS_H

#include "sched/record/state.h"

bool sch__owner_is_removed(const struct sch_state *st, const struct sch_job *job);

/* Whether the author of a TokensRevoked event may ask for it. 0 or MU_EPERM. */
int sch__revoke_check(const struct sch_state *st, const Mu__Event *event, struct mu_err *err);

int sch__evolve_tokens_revoked(struct sch_ev *ev);
int sch__evolve_user_observed(struct sch_ev *ev);

#endif
