/* exec/agent/runtime/agent_clock.h: the time that the agent uses towards the controllers.
 *
 * It is the wall clock without its large steps, so a step does not cut the node off, and the controllers can tell a
 * step of their own clock from time that has passed. Main thread only. */
#ifndef EXEC_AGENT_RUNTIME_AGENT_CLOCK_H
#define EXEC_AGENT_RUNTIME_AGENT_CLOCK_H

#include <stdbool.h>

#include "proto/schema/wire.pb-c.h"

int64_t agent_clock_usec(void);
/* Whether that clock has agreed with the cluster's time since the agent started. */
bool agent_clock_is_checked(void);
/* The birth time for a request's ID. */
int64_t agent_clock_birth_usec(void);
/* Takes the times in an authenticated REPLY to a request that was sent at clock_boot_usec() SENT_USEC. */
void agent_clock_learn(const Mu__Reply *reply, int64_t sent_usec);
/* Why the node should get no new jobs: MUNGE would reject their commands. NULL if the wall clock is close enough. */
const char *agent_clock_fault(void);

/* How long ago the cluster's time was CLUSTER_USEC, or 0 if no controller has told its time. */
int64_t agent_clock_age_usec(int64_t cluster_usec);

#endif
