/* exec/agent/runtime/feature_version.h: which release the cluster has adopted, as far as the agent knows.
 *
 * The controllers tell it in their replies. A copy in the spool serves an agent that starts while they are away. */
#ifndef EXEC_AGENT_RUNTIME_FEATURE_VERSION_H
#define EXEC_AGENT_RUNTIME_FEATURE_VERSION_H

#include "exec/agent/runtime/agent.h"
#include "proto/schema/level.h"

/* Whether the node must still behave as the release before the change RULE did. */
static inline bool agent_predates(const struct agent *a, enum sch_level rule)
{
	return a->feature_version && a->feature_version < (uint32_t)rule;
}

/* Reads the copy. Needs the spool. */
void agent_feature_version_load(struct agent *a);

/* Asks the controllers, for a decision at the agent's start. Blocks for some seconds if there is no copy and none
 * answers. Needs the keys. */
void agent_feature_version_fetch(struct agent *a);

/* Takes the feature version from REPLY, which may be to any request, if it has one. */
void agent_feature_version_follow(struct agent *a, const Mu__Reply *reply);

#endif
