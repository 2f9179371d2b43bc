/* cli/doctor/peer_probe.h: the task with which the acceptance test checks the network, one on each node of a job.
 *
 * Its arguments are PORT SECONDS NODE=HOST..., where HOST is what the others use to reach NODE. The nodes form a ring.
 * Node number I listens on PORT + I, and connects to the next one. Each prints lines "peer-probe NODE KEY VALUE":
 *
 *   unresolved  a host that it cannot resolve, and the error
 *   loopback    a host whose only addresses are loopback addresses
 *   listen      the errno of opening its port
 *   connect     the errno of its last try to reach the next node
 *   heard       1 if the previous node has greeted it within SECONDS, otherwise 0 */
#ifndef CLI_DOCTOR_PEER_PROBE_H
#define CLI_DOCTOR_PEER_PROBE_H

#include <stddef.h>

#define PEER_PROBE_WORD "peer-probe"

/* Returns the exit code. */
int peer_probe_run(size_t count, char **words);

#endif
