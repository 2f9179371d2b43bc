/* sched/backfill/observer.h: lets readers watch a slice while it is computed. The leader's slices have no observer. */
#ifndef SCHED_BACKFILL_OBSERVER_H
#define SCHED_BACKFILL_OBSERVER_H

#include "sched/backfill/placement.h"
#include "sched/backfill/victims.h"

/* A search for a start now. */
struct sch_observed_search {
	const struct sch_scope *scope;
	const struct sch_need *need;
	const struct sch_view *view;
	int64_t end_usec;   /* how far it has looked for reservations, */
	int64_t until_usec; /* and for plans */
	bool plans_bind;
};

/* Each function may be NULL. */
struct sch_observer {
	/* P has its nodes, which are as the search saw them. This may be a trial that comes to nothing. */
	void (*placed)(struct sch_cycle *c, const struct sch_placement *p,
		       const struct sch_observed_search *search);
	/* The same for victims. They were chosen from LIST, to make room on some of the nodes ALLOWED. */
	void (*found_victims)(struct sch_cycle *c, const struct sch_victim_search *search,
			      const struct sch_victim_list *list, const struct mu_bits *allowed,
			      const struct sch_victims *victims);
	/* P starts, or with CLAIM_USEC claims its nodes for that time. */
	void (*decided)(struct sch_cycle *c, const struct sch_placement *p, int64_t claim_usec);
	/* The event is complete. */
	void (*finished)(struct sch_cycle *c);
	/* As PLACED, whether or not the job has found nodes; see sch__report_search. */
	void (*searched)(struct sch_cycle *c, const struct sch_placement *p,
			 const struct sch_observed_search *search);
};

#define SCH_OBSERVE(c, event, ...)                            \
	do {                                                  \
		if ((c)->observer && (c)->observer->event)    \
			(c)->observer->event(c, __VA_ARGS__); \
	} while (0)

/* The slice of sch_decide, also if it has nothing to say. OBSERVER may be NULL. */
Mu__Decided *sch__decide_observed(const struct sch_state *st, uint32_t budget_steps,
				  struct sch_observer *observer, struct mu_arena *arena);

#endif
