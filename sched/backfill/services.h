/* sched/backfill/services.h: what a scheduling cycle does for services. sched/service/controller.h decides on them.
 *
 * A service keeps the place that a replica has freed. Its next replica starts there before the queue. Until it can, the place is
 * claimed, and counts under the limits and quotas. That claim is in no row: each slice makes it anew. None of these functions
 * costs anything if there are no services. */
#ifndef SCHED_BACKFILL_SERVICES_H
#define SCHED_BACKFILL_SERVICES_H

struct sch_cycle;

void sch__decide_services(struct sch_cycle *c);
/* Call this after the stored claims have been charged. */
void sch__serve_service_places(struct sch_cycle *c);
/* The same for a preview, which starts no job. */
void sch__claim_service_places(struct sch_cycle *c);

#endif
