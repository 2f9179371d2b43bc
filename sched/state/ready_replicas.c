/* sched/state/ready_replicas.c: see sched/ready_replicas.h. */
#include "sched/ready_replicas.h"

#include "proto/base/map_walk.h"
#include "sched/state/service.h"

bool sch_node_has_ready_replica(const struct sch_state *st, const char *node)
{
	const struct sch_node *n = st->services.count ? sch__node(st, node) : NULL;

	for (uint32_t i = 0; n && i < n->hold_count; i++)
		if (sch__replica_relies_on(n->hold[i].job, n))
			return true;
	return false;
}

void sch_each_ready_replica(const struct sch_state *st, void (*visit)(void *arg, const char *node), void *arg)
{
	struct mu_map_walk walk;
	uint64_t key = 0;

	mu_map_walk_from_u64(&walk, &st->services, 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &key));) {
		const Mu__Replica *replica = job->rare->replica;
		const struct sch_node *n = replica && replica->node ? sch__node(st, replica->node) : NULL;

		if (n && sch__replica_relies_on(job, n))
			visit(arg, n->row->name);
	}
}
