/* sched/record/homes_cache.h: keeps the pictures of the home nodes (sched/policy/homes.h) from one slice to the next.
 *
 * A change to a run or a node is noted here, and sched/policy/homes_open.c applies the notes. A picture depends on the rows
 * alone and costs no steps, so a decision is the same with an empty cache. */
#ifndef SCHED_RECORD_HOMES_CACHE_H
#define SCHED_RECORD_HOMES_CACHE_H

#include "sched/record/state.h"

/* One picture. A state has one for its readers, and one for each cycle that has been open at the same time. */
struct sch_homes_cache {
	struct sch_homes_cache *next;
	struct sch_homes *homes; /* NULL: it is empty */
	struct mu_arena arena;	 /* has HOMES, and what that points to */
	struct mu_map runs;	 /* struct sch_tenant by job ID; each is one allocation */
	struct mu_map by_end;	 /* the tenants of leaves, by be32 leaf, be64 end, be32 job ID, be32 serial */
	struct mu_map unplaced;	 /* by job ID: the runs that are not safe by their rows, and have no place */
	/* By be64 start, be32 job ID: the runs that refuse to borrow, and are not safe either. */
	struct mu_map unbound;
	struct mu_map changed_jobs; /* by ID */
	struct mu_bits changed_nodes;
	bool is_for_readers, is_in_use;
};

/* Notes what a change to REC may affect. */
void sch__homes_cache_mark(const struct sch_state *st, const struct sch_rec *rec);
void sch__homes_cache_clear(struct sch_homes_cache *cache);
/* Frees all pictures. No cycle may be open. */
void sch__homes_cache_drop(const struct sch_state *st);

#endif
