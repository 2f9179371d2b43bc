/* A sandbox is a cluster whose nodes are simulated. It is known by the name of its only controller. */
#ifndef PROTO_CONFIG_SANDBOX_H
#define PROTO_CONFIG_SANDBOX_H

#include <stdbool.h>
#include <string.h>

#include "proto/schema/conf.pb-c.h"

#define FORK_CONTROLLER "fork"
/* The ID of a cluster whose history the simulator has made, such as the demo. */
#define GENERATED_CLUSTER_ID "virtual cluster "
#define SANDBOX_ESTIMATE_NOTE \
	"this is a copy of Slurm's queue: waits count from the copy, and answers are estimates"

static inline bool mu_conf_is_sandbox(const Mu__Config *config)
{
	return config->n_controller == 1 && strcmp(config->controller[0]->name, FORK_CONTROLLER) == 0;
}

static inline bool mu_cluster_is_generated(ProtobufCBinaryData id)
{
	return id.len == strlen(GENERATED_CLUSTER_ID) && memcmp(id.data, GENERATED_CLUSTER_ID, id.len) == 0;
}

#endif
