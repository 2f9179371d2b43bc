/* proto/value/service.h: what the rows of a service and its replicas mean. Pure.
 *
 * A service is a pending job that never starts. Its row has JobRow.service, and its options are the template of its replicas.
 * A replica is an ordinary batch job whose row has JobRow.replica. sched/backfill/services.h adds and stops them. */
#ifndef PROTO_VALUE_SERVICE_H
#define PROTO_VALUE_SERVICE_H

#include <stdbool.h>

#include "proto/base/buf.h"
#include "proto/schema/rows.pb-c.h"

enum {
	MU_REPLICAS_MAX = 256,
	MU_REPLICA_PORT_MIN = 1024, /* the lower ones belong to the node's own servers */
	MU_REPLICA_PORT_MAX = 65535,
	MU_SERVICE_SERIES_SEC = 900, /* after so long without a failure, the delay begins anew */
	MU_SERVICE_RETRY_SEC = 30    /* after a replica could not be added */
};

/* Whether JOB is a replica that is in the list of addresses. */
bool mu_replica_is_ready(const Mu__JobRow *job);
/* Appends HOST:PORT if JOB is ready. An IPv6 address is put in brackets. */
void mu_replica_address_print(const Mu__JobRow *job, struct mu_buf *out);
/* Appends what the replica JOB is doing, as the rest of a sentence of which it is the subject. */
void mu_replica_describe(const Mu__JobRow *job, struct mu_buf *out);

/* How long SERVICE adds no replica after its last failure. */
int64_t mu_service_delay_sec(const Mu__ServiceState *service);
/* Whether the refusal of its last replica still holds. */
bool mu_service_is_refused(const Mu__ServiceState *service, int64_t now_usec);

#endif
