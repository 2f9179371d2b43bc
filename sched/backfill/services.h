/* sched/backfill/services.h: keeps the wanted number of replicas of each service ready. muster-services(7) has the rules.
 *
 * The replicas are ordinary jobs, which the rest of the cycle starts. This file only decides when one is added and when one
 * leaves. It takes one step for each service, and each step leads to another cycle. When nothing is left to do, it logs the
 * time at which that changes. A cycle pays for each replica, and nothing if there are no services. */
#ifndef SCHED_BACKFILL_SERVICES_H
#define SCHED_BACKFILL_SERVICES_H

struct sch_cycle;

void sch__decide_services(struct sch_cycle *c);

#endif
