/* exec/agent/gpu_health.h: the states of this node's GPUs (proto/value/conditions.def). Does not block.
 *
 * A GPU has a set of conditions. Most are states, which last while the driver reports them. Xids and ECC errors are events,
 * and end_events() says how long they last. A condition acts unless the site has set it to report only, or a resume has
 * overruled it. All else follows from the conditions that act.
 *
 * A broken GPU has a fault, which is logged, told to the jobs that hold the GPU, and put into the inventory for the
 * next registration. Its first text stands until the GPU is no longer broken. Other GPUs have no fault. */
#ifndef EXEC_AGENT_GPU_HEALTH_H
#define EXEC_AGENT_GPU_HEALTH_H

#include "exec/agent/condition_list.h"
#include "exec/agent/runtime/agent.h"
#include "exec/hardware/xid.h"

enum { GPU_TEXT_BYTES = 200 };

/* Of one unit of the inventory; all zero at first. gpu_store.c keeps most of it across restarts. */
struct gpu_health {
	char uuid[128]; /* of the card that the rest is about */
	/* What has been observed. The sets have MU_CONDITION_BIT of each condition. */
	uint64_t present;  /* states, as the monitor saw them if MONITORED, else the last scan */
	uint64_t compared; /* states that only a scan sees, because it has all cards */
	uint64_t events;
	uint64_t overruled;	  /* states that were present at a resume, and have been ever since */
	enum mu_condition driver; /* why scans see no GPU */
	bool monitored;
	int64_t monitored_boot_usec; /* when the monitor last reported */
	uint32_t xid;		     /* the first of the gravest kind among EVENTS */
	uint32_t last_xid;
	int64_t nvlink_boot_usec; /* of the last Xid of NVLink; 0: none */
	uint64_t ecc_count;
	bool ecc_known;
	/* The signals of a memory error arrive one by one. */
	int64_t memory_error_boot_usec; /* of the first one that awaits judgement; 0: none does */
	bool has_double_bit_xid;	/* among them */
	int64_t
	    contained_boot_usec; /* of the last Xid on the card that explains them; 0: none does any more */
	/* What follows from it. */
	uint64_t acting, logged;
	enum mu_condition wait;	    /* why it is not ready or cannot be observed */
	int64_t unready_boot_usec;  /* since when the grace period runs; 0: it does not */
	char fault[GPU_TEXT_BYTES]; /* "": none */
	enum mu_condition cause;    /* of the fault */
	bool registered;	    /* the controllers know of all that acts */
	uint32_t job, uid;	    /* which held the GPU when its last condition began to act; 0: none */
};

/* What the node's registration says of its GPUs that are not ready or cannot be observed. */
struct gpu_wait {
	char text[400]; /* "": there are none */
	bool drains;
};

/* The text of CONDITION on the GPU of H, such as "Xid 79". */
void gpu_health_text(const struct gpu_health *h, enum mu_condition condition, char text[GPU_TEXT_BYTES]);
/* How long a GPU may be not ready, and a job may wait for it. */
int64_t gpu_health_grace_usec(const struct agent *a);
/* Whether the condition for which the GPU of H waits drains the node by now. */
bool gpu_health_is_overdue(const struct agent *a, const struct gpu_health *h);

/* In all of these, HEALTH has an element for each unit of A's inventory. */

/* Takes REPORT of the monitor, whose card numbers refer to CARDS. */
void gpu_health_monitored(struct agent *a, struct gpu_health *health, const Mu__GpuReport *cards,
			  const Mu__GpuReport *report);
/* Takes a scan from which the inventory was just rebuilt: raises, keeps and clears faults. */
void gpu_health_scanned(struct agent *a, struct gpu_health *health, const Mu__GpuReport *found);
/* No GPU can be observed because of CONDITION, until the next good scan. */
void gpu_health_driver_fails(struct agent *a, struct gpu_health *health, enum mu_condition condition);
/* Judges memory errors, follows the configuration, runs the grace periods, and brings WAIT up to date. A change is logged and registered. */
void gpu_health_review(struct agent *a, struct gpu_health *health, struct gpu_wait *wait);
/* Adds the gravest condition of each GPU to LIST, or else one that is only reported. */
void gpu_health_list(const struct agent *a, const struct gpu_health *health, struct condition_list *list);
/* When a review has a memory error to judge, or INT64_MAX. */
int64_t gpu_health_due(const struct agent *a, const struct gpu_health *health);
/* Takes an Xid of the kernel log. True if it is about an idle GPU. */
bool gpu_health_logged(struct agent *a, struct gpu_health *health, const struct exe_xid_record *record);
/* The run T has failed, so memory errors of its GPUs are judged without delay. */
void gpu_health_run_failed(struct agent *a, struct gpu_health *health, const struct agent_attempt *t);
/* The fault of a GPU of T to report with its end, in T's arena, or NULL. HEALTH may be NULL. */
Mu__RunFault *gpu_health_run_fault(struct agent *a, const struct gpu_health *health, struct agent_attempt *t);
/* An operator has resumed the node, which overrules the conditions that the controllers knew of. */
void gpu_health_resumed(struct agent *a, struct gpu_health *health);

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
