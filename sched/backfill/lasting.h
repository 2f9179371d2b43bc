/* sched/backfill/lasting.h: the store for answers that outlast a slice. The timeline cache owns it.
 *
 * Such an answer depends only on its key, the configuration, the QOS, and the classes and partitions of the nodes. A change to
 * those empties the store. Finding an answer costs no steps, so a decision is the same with an empty store. With
 * sch_wake_everything, each look-up finds a new, empty record. */
#ifndef SCHED_BACKFILL_LASTING_H
#define SCHED_BACKFILL_LASTING_H

#include "sched/backfill/memo.h"

struct sch_lasting {
	struct mu_arena *arena; /* for all that its records refer to */
	struct sch_table answers, node_sets;
	uint64_t slices; /* that have used it */
	uint64_t pos;	 /* of the state for the last of those */
};

struct sch_lasting *sch__lasting(struct sch_cycle *c);
/* As SCH_MEMO. */
#define SCH_LASTING(c, type, ...)                                        \
	((type *)sch__lasting_record(c, (const uint64_t[]){__VA_ARGS__}, \
				     sizeof((const uint64_t[]){__VA_ARGS__}), sizeof(type)))
void *sch__lasting_record(struct sch_cycle *c, const uint64_t *key, size_t key_bytes, size_t size);
/* A copy of NODES in the store, which must not be changed. Equal sets share one. */
struct mu_bits sch__lasting_nodes(struct sch_cycle *c, const struct mu_bits *nodes);

#endif
