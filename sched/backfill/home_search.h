/* sched/backfill/home_search.h: chooses nodes on which a pending job is safe, and tells whether it is on those that it has found.
 *
 * The choice of nodes knows nothing of quotas. It is given the holder's homes, and then also as many further nodes as the quota
 * still fills. */
#ifndef SCHED_BACKFILL_HOME_SEARCH_H
#define SCHED_BACKFILL_HOME_SEARCH_H

#include "sched/backfill/cycle.h"
#include "sched/backfill/rights.h"
#include "sched/policy/homes.h"

struct sch_home_search {
	const struct sch_rights *rights; /* which name the holder */
	const struct sch_job *job;
	const struct sch_request *request;
	int64_t end_usec;
	/* Only for sch__choose_on_homes. CHOOSE searches with VIEW, and returns how many nodes it has put into c->pick. */
	const struct sch_view *view;
	uint32_t (*choose)(void *arg, const struct mu_bits *nodes);
	void *arg;
};

/* Stores the nodes on which the job could be safe if they had room, and those that have nothing with a quota. */
void sch__possible_homes(struct sch_cycle *c, const struct sch_home_search *search, struct mu_bits *ret);
/* On how many of NODES at most a job can be safe on the homes of HOLDER. */
uint32_t sch__homes_among(const struct sch_cycle *c, const struct sch_quota_holder *holder,
			  const struct mu_bits *nodes);
/* Whether JOB refuses to borrow, and its quota would give it too few homes, apart from whether those have room. */
bool sch__lacks_homes(struct sch_cycle *c, const struct sch_job *job, const struct sch_request *request);
/* As SEARCH->choose among those of NODES. Leaves in c->home_nodes among which it has chosen. */
uint32_t sch__choose_on_homes(struct sch_cycle *c, const struct sch_home_search *search,
			      const struct mu_bits *nodes);

/* A tenant that has its nodes, and asks for homes. */
struct sch_home_request {
	const struct sch_part *part;
	const struct mu_bits
	    *nodes;	  /* on which it could have run; NULL: it may bind its own, wherever they are */
	bool has_promise; /* it yields to no waiter */
	const struct sch_job
	    *waiter; /* the answer, if it would take homes that are bound already from that job */
};
/* As sch__fit_tenant for HOLDER, in the order of the queue (quota_order.h) and on the right nodes (home_nodes.h). */
bool sch__ask_for_homes(struct sch_cycle *c, struct sch_home_request *request, struct sch_tenant *tenant,
			const struct sch_quota_holder *holder);
/* Gives TENANT the lowest holder for which that succeeds, if there is one. */
void sch__find_homes(struct sch_cycle *c, struct sch_home_request *request, struct sch_tenant *tenant);

#endif
