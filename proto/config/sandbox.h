/* The name of the only controller of a sandbox, whose nodes are simulated. */
#ifndef PROTO_CONFIG_SANDBOX_H
#define PROTO_CONFIG_SANDBOX_H

#define FORK_CONTROLLER "fork"

#endif
