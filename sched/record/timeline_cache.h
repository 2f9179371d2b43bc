/* sched/record/timeline_cache.h: what timelines keep between slices: for each node, which resources its jobs release
 * and when, which GPUs are free, and what its jobs would lose; for each planned job, its nodes.
 *
 * A change to a node or to one of its jobs marks the node, and sched/select/timeline_update.c rebuilds the marked ones.
 * The contents depend on the rows alone and cost no steps, so a decision is the same with an empty cache. */
#ifndef SCHED_RECORD_TIMELINE_CACHE_H
#define SCHED_RECORD_TIMELINE_CACHE_H

#include "sched/record/state.h"

struct sch_line_end { /* something on one node becomes free */
	struct sch_line_end *next;
	int64_t at_usec; /* may be in the past */
	bool out;	 /* it is not in the rooms: nothing of it comes free */
	bool cached;	 /* read-only, and the rest of the list ends no earlier */
	struct sch_use use;
	const struct sch_job *job;
	const struct sch_part *part;
};

/* Upper bounds of what a node can give now. */
struct sch_free_gpus {
	uint32_t whole;
	uint32_t shares; /* of any one GPU */
};

struct sch_end_storage {
	const struct sch_node *node;
	struct sch_line_end
	    *end; /* one for each hold, followed by all their GRES counts, then their GPU loads */
	uint32_t count;
	struct mu_hash offer_key;
	bool is_future, is_usable, has_drained_gpus;
};

/* A plan of a job with its node names resolved. Each is one allocation. */
struct sch_cached_plan {
	struct sch_cached_plan *next; /* of its further tasks */
	int64_t start_usec;
	bool claim;
	uint32_t count;
	/* What it holds of each node; NULL if that depends on the other jobs. It holds as long as the next three do. */
	struct sch_use *use;
	struct mu_hash shape_key;
	uint64_t answers_dropped;
	uint32_t level;
	struct sch_pick pick[];
};

/* What a running job has of one node, and what it would lose. A search for victims reads these for many nodes, so they are small. */
struct sch_occupant {
	const struct sch_str *qos, *partition;
	int64_t unsaved_since_usec, exempt_until_usec, end_usec;
	uint32_t mem_mib, cpus;
	uint32_t size, nodes; /* of the whole job */
	uint32_t priority;
	int32_t nice;
	uint16_t gpus;
	uint8_t reclaims;
	bool is_in_reservation : 1, is_replica : 1;
	/* Under quotas, by the rows: */
	bool has_holding : 1, has_guarantee : 1, is_pinned : 1;
	bool is_safe : 1;      /* nobody may reclaim it */
	bool is_protected : 1; /* only its own account may preempt it, and it is on that account's homes */
};

/* Of one node: what it has, and the jobs that are not leaving. */
struct sch_occupants {
	struct sch_occupant *v;
	uint32_t count, cap;
	uint32_t cpus, gpus;
	uint64_t mem_mib;
};

enum { SCH_GPU_CLASSES = 8 };

struct sch_timeline_cache {
	struct sch_line_end **first;		/* by rank */
	struct sch_free_gpus *gpus;		/* by rank */
	struct mu_bits with_whole, with_shares; /* nodes for which these are not 0 */
	/* By rank: no sooner than this do running jobs leave one more GPU than the first index. INT64_MAX: never. */
	int64_t *gpus_usec[SCH_GPU_CLASSES];
	struct sch_end_storage *storage; /* by rank */
	struct sch_occupants *occupants; /* by rank */
	struct mu_bits with_leaving;	 /* nodes with a job that has ended, or is preempted */
	uint32_t node_count;
	struct mu_bits stale;
	struct mu_map plans; /* struct sch_cached_plan by job ID */
	bool deferred;
	uint64_t updates, *updated_by; /* by rank: the last of those that has rebuilt the node */
	uint64_t node_states;	       /* changes when a node or GPU enters or leaves service */
	struct sch_lasting *lasting;   /* see sched/backfill/lasting.h; may be NULL */
	struct mu_arena lasting_arena;
	uint64_t answers_dropped; /* how often */
};

/* Marks the nodes that a change to REC may affect. This and the last function also drop the reservation index. */
void sch__timeline_cache_mark(const struct sch_state *st, const struct sch_rec *rec);
/* Call this when the plans of J change. */
void sch__timeline_cache_drop_plans(const struct sch_state *st, const struct sch_job *j);
/* Call this when the topology, the nodes of a partition or a QOS change. */
void sch__timeline_cache_drop_answers(const struct sch_state *st);
/* Leaves the marking for the records in st->touched to the next reader. */
void sch__timeline_cache_defer(const struct sch_state *st);
void sch__timeline_cache_drop(const struct sch_state *st);

#endif
