/* cli/sacctmgr/cluster_events.h: the periods in which the cluster had the same nodes and resources. */
#ifndef CLI_SACCTMGR_CLUSTER_EVENTS_H
#define CLI_SACCTMGR_CLUSTER_EVENTS_H

#include "cli/client/cli.h"

struct cluster_event {
	struct cluster_event *next;
	int64_t start_usec, end_usec; /* the last has no end */
	const char *nodes, *tres;
	uint64_t cpus;
};

/* Derives them from the history of all nodes, oldest first, in C's arena. Changes within one second are one event. */
int cluster_events_load(struct cli *c, struct cluster_event **ret, struct mu_err *err);

#endif
