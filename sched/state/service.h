/* sched/state/service.h: services and their replicas in the cluster state. proto/value/service.h says what they are.
 *
 * The index st->services has those that have not ended, by be32 ID of the service and be32 ID of the replica. The service
 * itself has 0 in the second place, and so comes before its replicas. A pending service is in no queue. */
#ifndef SCHED_STATE_SERVICE_H
#define SCHED_STATE_SERVICE_H

#include "sched/record/state.h"

/* How long a replica goes on after it has left the list of addresses, so that proxies learn of that first. */
enum { SCH_REPLICA_NOTICE_SEC = 5 };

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

#endif
