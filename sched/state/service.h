/* sched/state/service.h: services and their replicas in the cluster state. proto/value/service.h says what they are.
 *
 * The index st->services has those that have not ended, by be32 ID of the service and be32 ID of the replica. The service
 * itself has 0 in the second place, and so comes before its replicas. A pending service is in no queue. */
#ifndef SCHED_STATE_SERVICE_H
#define SCHED_STATE_SERVICE_H

#include "sched/record/state.h"

static inline uint64_t sch__service_key(uint32_t service, uint32_t replica)
{
	return (uint64_t)service << 32 | replica;
}

/* Gives J, which is in no index, copies of these messages. Either may be NULL. */
void sch__service_set(struct sch_state *st, struct sch_job *j, const Mu__ServiceState *service,
		      const Mu__Replica *replica);
/* Adds J to the index, or with a negative SIGN removes it. */
void sch__service_index(struct sch_state *st, const struct sch_job *j, int sign);

/* The service with this ID, unless it has ended. Otherwise NULL. */
struct sch_job *sch__service(const struct sch_state *st, uint32_t id);
/* The service of user UID that has WORD as its ID or name, or NULL. */
struct sch_job *sch__service_named(const struct sch_state *st, uint32_t uid, const char *word);

/* Returns the replica of SERVICE that follows AFTER, or with NULL its first one. NULL if there is no more. */
struct sch_job *sch__replica_next(const struct sch_state *st, uint32_t service, const struct sch_job *after);
/* The job whose age J has in the queue: its service while that is degraded or down, and otherwise J. A successor that always
 * had that age would take the nodes that are kept for waiting jobs, at every turn. */
const struct sch_job *sch__age_giver(const struct sch_state *st, const struct sch_job *j);
/* Whether J runs, and is neither stopped nor being preempted. */
bool sch__replica_runs(const struct sch_job *j);
/* Whether J is a replica that is in the list of addresses. */
bool sch__replica_is_listed(const struct sch_job *j);
/* Whether J is a replica that is ready on N, listed or not, and has not been withdrawn. Not under an old agent. */
bool sch__replica_relies_on(const struct sch_job *j, const struct sch_node *n);
/* If the job ID is a replica, sets in NODES the ranks of those on which its service has others that stay. */
void sch__sibling_nodes(const struct sch_state *st, uint32_t id, struct mu_bits *nodes);
/* Sets in NODES the ranks of those on which replicas of SERVICE have failed, or are silent. SERVICE may be NULL. */
void sch__service_failed_nodes(const struct sch_state *st, const struct sch_job *service,
			       struct mu_bits *nodes);

#endif
