/* cli/doctor/network.h: checks that the configured names resolve and that their ports accept connections.
 * Only controllers and nodes of the configuration file are contacted. */
#ifndef CLI_DOCTOR_NETWORK_H
#define CLI_DOCTOR_NETWORK_H

#include <sys/socket.h>

#include "cli/doctor/context.h"

/* Sets reachable of each controller. On a controller, the others' peer ports are tried too. */
void doctor_check_controller_addresses(struct doctor *d);
/* Needs config. Ports are tried only of nodes that the cluster takes for responding. */
void doctor_check_node_addresses(struct doctor *d);
bool doctor_is_loopback(const struct sockaddr *address);

#endif
