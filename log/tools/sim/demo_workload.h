/* log/tools/sim/demo_workload.h: an invented workload for a cluster whose nodes have 8 GPUs each: training runs,
 * evaluations and idle interactive sessions of five accounts, with outages and reservations. Pure. */
#ifndef LOG_TOOLS_SIM_DEMO_WORKLOAD_H
#define LOG_TOOLS_SIM_DEMO_WORKLOAD_H

#include "log/tools/sim/sim.h"

enum { DEMO_DAYS = 7, DEMO_NODES_MIN = 8, DEMO_NODES = 12 };

/* Fills W for DEMO_DAYS from W->begin_usec. CONF has at least DEMO_NODES_MIN nodes, and must outlive W.
 * The quotas and the incident need DEMO_NODES. ADMIN is a further user, who is an administrator, or NULL. */
void demo_workload(const Mu__Config *conf, uint64_t seed, const char *admin, struct sim_work *w);

/* For sch_sim_tap: adds the utilization of the GPUs, and fails the jobs that had the faulty one. */
void demo_amend_end(const Mu__JobRow *job, int64_t now_usec, Mu__AttemptEnded *report,
		    struct mu_arena *arena);

#endif
