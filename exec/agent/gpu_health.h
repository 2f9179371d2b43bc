/* exec/agent/gpu_health.h: the states of this node's GPUs (proto/value/gpu_conditions.def). Does not block.
 *
 * A broken GPU has a fault, which is logged, told to the jobs that hold the GPU, and put into the inventory for the
 * next registration. The first fault of a GPU stands until it is found healthy; that of an Xid, until it is idle too.
 * A GPU that is not ready or cannot be observed has no fault, and is healthy again with the next good observation. */
#ifndef EXEC_AGENT_GPU_HEALTH_H
#define EXEC_AGENT_GPU_HEALTH_H

#include "exec/agent/runtime/agent.h"

/* Of one unit of the inventory; all zero at first. */
struct gpu_health {
	char uuid[128];	 /* of the card that the rest is about */
	char fault[200]; /* "": none */
	bool registered; /* the controllers have the fault */
	bool hang;	 /* the fault is only that the driver did not answer; before SCH_LEVEL_GPU_STATES */
	uint32_t xid;	 /* the first that is a fault; 0: none */
	enum mu_gpu_condition seen;   /* by the monitor if MONITORED, else by the last scan */
	enum mu_gpu_condition driver; /* why scans see no GPU */
	bool monitored;
	int64_t unready_boot_usec; /* since when the grace period runs; 0: it does not */
	uint32_t last_xid;
	uint64_t ecc_count;
	bool ecc_known;
	bool ecc_fault;	  /* the count rose, and has not been reset since */
	bool ecc_excused; /* an Xid that does not drain explains the next rise */
};

/* What the node's registration says of its GPUs that are not ready or cannot be observed. */
struct gpu_wait {
	char text[300]; /* "": there are none */
	bool drains;
};

/* How long a GPU may be not ready, and a job may wait for it. */
int64_t gpu_health_grace_usec(const struct agent *a);
/* Why the GPU of H is not ready or cannot be observed, or MU_GPU_NONE. */
enum mu_gpu_condition gpu_health_wait_condition(const struct gpu_health *h);
/* Whether that condition drains the node by now. */
bool gpu_health_is_overdue(const struct agent *a, const struct gpu_health *h);

/* In all of these, HEALTH has an element for each unit of A's inventory. */

/* Takes REPORT of the monitor, whose card numbers refer to CARDS. */
void gpu_health_monitored(struct agent *a, struct gpu_health *health, const Mu__GpuReport *cards,
			  const Mu__GpuReport *report);
/* Takes a scan from which the inventory was just rebuilt: raises, keeps and clears faults. */
void gpu_health_scanned(struct agent *a, struct gpu_health *health, const Mu__GpuReport *found);
/* No GPU can be observed because of CONDITION, until the next good scan. */
void gpu_health_driver_fails(struct agent *a, struct gpu_health *health, enum mu_gpu_condition condition);
/* Runs the grace periods, and brings WAIT up to date. A change is logged and registered. */
void gpu_health_review(struct agent *a, struct gpu_health *health, struct gpu_wait *wait);
/* Takes the Xids that wait in the kernel log FD. True if there was one about an idle GPU. */
bool gpu_health_read_log(struct agent *a, struct gpu_health *health, int fd);

/* Tells each job with --gpu-idle, once, if its GPUs on this node are not measured. */
void gpu_health_warn_unmeasured(struct agent *a);

/* The unit that is CARD, or NULL. */
struct exe_unit *gpu_unit_of(struct agent *a, const Mu__GpuCard *card);
/* Whether FOUND has the card of U, and MIG is or was in use on it. If U is missing, the layout has changed. */
bool gpu_has_other_layout(const struct exe_unit *u, const Mu__GpuReport *found);
bool gpu_job_holds(const struct agent_attempt *t, const struct exe_unit *u);
/* Whether a job may have processes on U. During its prolog and epilog it has none. */
bool gpu_in_use(const struct agent *a, const struct exe_unit *u);

#endif
