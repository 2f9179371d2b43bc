/* Job records as a workload for the simulator. A record says what a job held, not what it asked for, so the simulated
 * job asks for the same numbers of nodes, CPUs and devices, and is submitted when the recorded one became eligible. */
#ifndef LOG_TOOLS_WHATIF_IMPORTED_WORKLOAD_H
#define LOG_TOOLS_WHATIF_IMPORTED_WORKLOAD_H

#include "query/store/view.h"
#include "sched/sim/sim.h"
#include "sched/sim/whatif.h"

/* Zero-initialize. */
struct imported_workload {
	struct mu_arena arena;
	struct sch_sim_job *job;	 /* by submit time */
	struct sch_whatif_job *recorded; /* in the same order */
	uint32_t count;
	uint32_t imported; /* of the jobs submitted in the period */
	uint32_t never_started;
};

typedef int (*record_fn)(void *arg, const Mu__JobRow *job, struct mu_err *err);

/* Calls FN for each finished run that was pending or running between the two times. JOB is borrowed for the call. */
int imported_each_record(struct view *v, int64_t from_usec, int64_t to_usec, record_fn fn, void *arg,
			 struct mu_err *err);
/* Jobs that were running at FROM_USEC come first, with the rest of their run time. */
int imported_workload_read(struct view *v, int64_t from_usec, int64_t to_usec, struct imported_workload *w,
			   struct mu_err *err);
void imported_workload_done(struct imported_workload *w);

#endif
