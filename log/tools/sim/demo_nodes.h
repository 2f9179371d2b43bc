/* log/tools/sim/demo_nodes.h: hands the demo's nodes over to muster-stand-in. exec/fakenode/stand_in.c describes the
 * files. Both functions return 0, or a code with ERR set. */
#ifndef LOG_TOOLS_SIM_DEMO_NODES_H
#define LOG_TOOLS_SIM_DEMO_NODES_H

#include "log/tools/sim/sim.h"

/* Before SIM runs: creates DIR, enrolls a key for each node of CONF, and stores the keys and the nodes. */
int demo_nodes_enroll(const char *dir, const Mu__Config *conf, struct sch_sim *sim, struct sim_work *w,
		      struct mu_err *err);

/* Afterwards: stores how long the present or next run of each job takes. */
int demo_nodes_store_runs(const char *dir, struct sim_work *w, struct mu_err *err);

#endif
