/* exec/agent/link_store.h: keeps what the agent knows of its links in the spool, across restarts and reboots. */
#ifndef EXEC_AGENT_LINK_STORE_H
#define EXEC_AGENT_LINK_STORE_H

#include "exec/agent/runtime/agent.h"
#include "exec/hardware/link_health.h"

struct link_store {
	uint64_t resume_pos; /* OrderSet.gpu_resume_pos as last followed */
	struct mu_buf saved;
};

/* Fills LINKS, which is empty. Events are loaded only in the boot that they belong to. */
void link_store_load(const struct agent *a, struct link_store *store, struct exe_links *links);
/* Writes only if something has changed. */
void link_store_save(const struct agent *a, struct link_store *store, const struct exe_links *links);

#endif
