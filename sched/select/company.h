/* sched/select/company.h: interface of company.c. */
#ifndef SCHED_SELECT_COMPANY_H
#define SCHED_SELECT_COMPANY_H

#include "sched/select/place.h"
#include "sched/record/state.h"

struct sch_company {
	uint32_t part_cpus; /* held by jobs of the need's partition */
	bool strangers;	    /* jobs of other users */
	bool owned;	    /* one of those shares with its own user only */
	bool block_barred;  /* another job is in the node's block, and one of the two wants it alone */
};
bool sch__user_only(const struct sch_job *j, const struct sch_part *p);
void sch__company(const struct sch_need *need, const struct sch_overlay *o, const struct sch_node *n,
		  struct sch_company *ret);
/* Notes a start with CPU, as long as O lives, that is laid over O. */
void sch__guest_add(struct sch_overlay *o, const struct sch_node *n, const struct sch_job *j,
		    const struct sch_part *p, const struct mu_bits *cpu, struct mu_arena *arena);
bool sch__welcome(const struct sch_need *need, const struct sch_company *c);
/* With CPU in addition, do the jobs of its partition keep to their CPUs of each socket of N? */
bool sch__sockets_keep(const struct sch_need *need, const struct sch_overlay *o, const struct sch_node *n,
		       const struct mu_bits *cpu);
/* sch__fit within what the overlay leaves, and in the company that is there. */
struct sch_pick sch__fit_in(const struct sch_need *need, const struct sch_overlay *o, struct sch_node *n);
/* sch__cut likewise, now. */
Mu__AllocNode *sch__cut_in(const struct sch_need *need, const struct sch_overlay *o,
			   const struct sch_pick *pick, struct mu_arena *arena);

#endif
