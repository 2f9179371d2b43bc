/* proto/value/service.h: what the rows of a service and its replicas mean. Pure.
 *
 * A service is a ServiceState. It is stored in a job record that never starts, which gives it an ID, an owner and the options of
 * its present revision. A replica is an ordinary batch job whose row has JobRow.replica. sched/service/controller.h adds and
 * stops them. */
#ifndef PROTO_VALUE_SERVICE_H
#define PROTO_VALUE_SERVICE_H

#include <stdbool.h>

#include "proto/base/buf.h"
#include "proto/schema/rows.pb-c.h"

#define MU_CONDITION(name) MU__SERVICE_CONDITION__CONDITION_##name
#define MU_REPLICA_EXIT(name) MU__REPLICA_EXIT__REPLICA_##name
#define MU_LAPSE(name) MU__REPLICA_LAPSE__LAPSE_##name
#define MU_RELEASE_PHASE(name) MU__RELEASE__PHASE__##name
#define MU_RELEASE_FAILURE(name) MU__RELEASE__FAILURE__##name

enum {
	MU_REPLICAS_MAX = 256,
	MU_REPLICA_PORT_MIN = 1024, /* the lower ones belong to the node's own servers */
	MU_REPLICA_PORT_MAX = 65535,
	MU_REPLICA_LOAD_MAX = 1000000000,
	MU_HEALTH_PATH_MAX = 256,
	MU_REPLICA_NOTICE_SEC = 5,   /* so that proxies learn that a replica has left the list */
	MU_SERVICE_SERIES_SEC = 900, /* after so long without a failure, the delay begins anew */
	MU_SERVICE_RETRY_SEC = 30    /* after a replica could not be added */
};

/* The options of a service or a replica, with their defaults. */
struct mu_service_terms {
	uint32_t min_replicas, max_replicas;
	uint32_t target_load, scale_down_sec;
	uint32_t ready_timeout_sec, trial_sec;
	uint32_t drain_sec, signal_sec;
	bool has_drain_time; /* otherwise DRAIN_SEC is only the longest */
	bool has_signal, has_ready_timeout;
	bool allows_gap;
};
struct mu_service_terms mu_service_terms(const Mu__JobSpec *spec);
/* How many ready replicas a service wants now. */
uint32_t mu_service_wanted(const struct mu_service_terms *terms, const Mu__ServiceState *service);
/* Appends N or MIN-MAX if JOB is a service. */
void mu_service_replicas_print(const Mu__JobRow *job, struct mu_buf *out);
/* The condition of SERVICE, which has READY of WANTED replicas. */
Mu__ServiceCondition mu_service_condition(const Mu__ServiceState *service, uint32_t wanted, uint32_t ready);
/* "Ready", "Down" and so on. */
const char *mu_service_condition_word(Mu__ServiceCondition condition);
/* How long SERVICE adds no replica after its last failure. */
int64_t mu_service_delay_sec(const Mu__ServiceState *service);
/* Whether the refusal of its last replica still holds. */
bool mu_service_is_refused(const Mu__ServiceState *service, int64_t now_usec);
/* Appends a sentence about the last release of SERVICE, which has had one. */
void mu_release_describe(const Mu__ServiceState *service, struct mu_buf *out);

/* Whether REPLICA is in the list of addresses, for as long as its job runs. */
static inline bool mu_replica_is_listed(const Mu__Replica *replica)
{
	return replica->ready_usec && !replica->withdrawn_usec && !replica->lapse && !replica->is_held_back;
}
/* Whether JOB is a replica that is in the list of addresses. */
bool mu_replica_is_ready(const Mu__JobRow *job);
/* Appends HOST:PORT if JOB is ready. An IPv6 address is put in brackets. */
void mu_replica_address_print(const Mu__JobRow *job, struct mu_buf *out);
/* Appends what the replica JOB is doing, as the rest of a sentence of which it is the subject. */
void mu_replica_describe(const Mu__JobRow *job, struct mu_buf *out);

#endif
