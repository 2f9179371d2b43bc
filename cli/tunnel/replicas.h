/* cli/tunnel/replicas.h: the tunnels of muster forward to the ready replicas of a service.
 *
 * Each replica has a step and a thread, so that no connection waits while the list is read from the controllers. A replica
 * that has left the list keeps its tunnel until its last connection has ended. One thread updates the tunnels, and another
 * may use them. */
#ifndef CLI_TUNNEL_REPLICAS_H
#define CLI_TUNNEL_REPLICAS_H

#include <pthread.h>

#include "cli/client/cli.h"

struct replica_tunnel {
	uint32_t job, port;
	int queue; /* a pipe to its thread, for the descriptors of new connections */
};

/* The caller sets the first two members, and zeroes the rest. */
struct replica_tunnels {
	struct cli *cli;
	uint32_t service;
	struct mu_buf tunnels; /* struct replica_tunnel */
	size_t turn;
	pthread_mutex_t lock; /* for changes to TUNNELS, and for reading it on the other thread */
};

/* Reads the list of ready replicas, and opens and closes tunnels to match it. Blocks. If no controller answers, the
 * tunnels stay as they are. MU_EJOBID if the service has ended. */
int replica_tunnels_update(struct replica_tunnels *t, struct mu_err *err);
/* The port of one of the replicas, or 0 if there is no tunnel. */
uint32_t replica_tunnels_port(struct replica_tunnels *t);
/* Gives the connection FD to the next replica in turn, or closes it if none is left. */
void replica_tunnels_pass(struct replica_tunnels *t, int fd);
void replica_tunnels_done(struct replica_tunnels *t);

#endif
