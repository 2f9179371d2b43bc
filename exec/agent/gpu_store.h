/* exec/agent/gpu_store.h: keeps what the agent knows of its GPUs across its restarts, in the spool file "gpu-health".
 * The file is valid for one boot, so it is never synced. */
#ifndef EXEC_AGENT_GPU_STORE_H
#define EXEC_AGENT_GPU_STORE_H

#include "exec/agent/gpu_health.h"

/* All zero at first. */
struct gpu_store {
	uint64_t log_next;   /* the kernel log's Xids below this sequence number have been read */
	uint64_t resume_pos; /* of the last resume that was followed */
	struct mu_buf saved;
};

/* Fills STORE, and the elements of HEALTH whose units of A's inventory the file knows. False if there is no file of
 * this boot. */
bool gpu_store_load(const struct agent *a, struct gpu_store *store, struct gpu_health *health);
/* Writes the file if it would change. An error is logged, and the next change tries again. */
void gpu_store_save(const struct agent *a, struct gpu_store *store, const struct gpu_health *health);

#endif
