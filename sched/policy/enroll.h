/* sched/policy/enroll.h: who may change a node's key, and the record of why a node is refused. */
#ifndef SCHED_POLICY_ENROLL_H
#define SCHED_POLICY_ENROLL_H

#include "sched/record/state.h"

/* Checks EVENT, a NodeEnrolled, against the node's present key. Root on any node can make a MUNGE credential for
 * any user, and can obtain a token with it. So only a caller on a controller's own socket may replace or remove
 * a key, or enroll one under MusterNodeEnrollment=manual. An agent's automatic request never may,
 * except where sch_node_may_change_key allows it, or the nodes are stateless.
 * 0, MU_EEXIST (another key is enrolled) or MU_EPERM. */
int sch__enroll_check(const struct sch_state *st, const Mu__Event *event, struct mu_err *err);

/* Whether E, which must name a node, gives a stateless node to an agent that knows nothing of its jobs. */
bool sch__enroll_replaces_agent(const struct sch_state *st, const Mu__NodeEnrolled *e);
/* The further check of such an event, which depends on the time: the former agent must be gone. 0 or MU_EEXIST. */
int sch__enroll_check_replacement(const struct sch_state *st, const Mu__Event *event, int64_t now_usec,
				  struct mu_err *err);

/* Checks EVENT, a ConfigSet: the same callers alone may end MusterNodeEnrollment=manual, or begin stateless.
 * 0 or MU_EPERM. */
int sch__enroll_check_config(const struct sch_state *st, const Mu__Event *event, struct mu_err *err);

/* Forgets why node N, which may be NULL, was refused. */
void sch__refusal_clear(struct sch_state *st, struct sch_node *n);

/* Whether the registered agent of the node has been heard within the last few heartbeats. */
bool sch__node_in_service(const struct sch_state *st, const Mu__NodeRow *row, int64_t now_usec);

#endif
