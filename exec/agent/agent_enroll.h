/* exec/agent/agent_enroll.h: the node's keys, and getting the controllers to accept them.
 *
 * When the controllers refuse the node, a thread finds out why and either enrolls the node's key as root through
 * MUNGE or reports the cause. Jobs are served meanwhile. Call these functions from the main thread. */
#ifndef EXEC_AGENT_AGENT_ENROLL_H
#define EXEC_AGENT_AGENT_ENROLL_H

#include "exec/agent/runtime/agent.h"

/* Loads the node's key, creating it on the first start, and the cluster's public key. If that is missing, blocks
 * until a controller supplies it through MUNGE, and stores it. Call with the spool directory locked. */
void agent_enroll_load_keys(struct agent *a);

/* A poll or registration failed with CODE. Returns true if this module takes over, and reports the cause. */
bool agent_enroll_handles(struct agent *a, int code);

/* The node has registered. */
void agent_enroll_registered(struct agent *a);

/* Call once per turn of the event loop, and no later than agent_enroll_due (boot clock). */
void agent_enroll_turn(struct agent *a);
int64_t agent_enroll_due(const struct agent *a);

/* After a restore, a dynamic node that the cluster lacks was not deleted, and may add itself again. */
void agent_enroll_forget_registration(void);

#endif
