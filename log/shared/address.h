/* log/shared/address.h: where a controller listens, and the address under which the others know it. */
#ifndef LOG_SHARED_ADDRESS_H
#define LOG_SHARED_ADDRESS_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/err.h"
#include "proto/schema/conf.pb-c.h"

enum { CTL_ADDRESS_BYTES = 64 };

/* AF_INET, AF_INET6 or AF_UNSPEC: what the names of controllers are resolved to. */
int ctl_address_family(const Mu__Config *config);

/* "host:port" of CONTROLLER's peer port, as stored in the Raft membership. A name stays a name, so that each host
 * resolves it for itself; only one that does not fit is resolved here, which blocks. 0 or MU_EINVAL. */
int ctl_peer_address(const Mu__Config *config, const Mu__ControllerConf *controller,
		     char ret[CTL_ADDRESS_BYTES], struct mu_err *err);

/* "host:PORT" for SELF to listen on: a wildcard, or with NoCtldInAddrAny or a loopback address its own address,
 * resolved. May block. 0 or MU_EINVAL. */
int ctl_listen_address(const Mu__Config *config, const Mu__ControllerConf *self, uint32_t port,
		       char ret[CTL_ADDRESS_BYTES], struct mu_err *err);

/* If the stored ADDRESS of member NAME is loopback but CONFIG gives it another, replaces it and returns true.
 * Muster 0.1.0 stored what a host's own name resolved to, which on Debian is 127.0.1.1. Does not block. */
bool ctl_replace_loopback(const Mu__Config *config, const char *name, char address[CTL_ADDRESS_BYTES]);

#endif
