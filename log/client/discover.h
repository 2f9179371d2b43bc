/* log/client/discover.h: gets the cluster's public key on a host without cluster.pub; log/auth/auth_discover.h has the
 * exchange. The functions block. */
#ifndef LOG_CLIENT_DISCOVER_H
#define LOG_CLIENT_DISCOVER_H

#include "log/auth/auth.h"
#include "log/net/wire.h"

/* Asks the servers of WIRE, in turn, for the cluster's public key. SLURM_USER is the configuration's SlurmUser
 * (a name or a number; "root" if it sets none), or NULL on a host with no configuration, which trusts root and
 * the local account "slurm". Returns 0; MU_ECONNECT or MU_ETIMEOUT if no server answers within TIMEOUT_MSEC;
 * MU_EVERSION if all that answer are overloaded; MU_EAUTH if MUNGE fails or the reply comes from another user. */
int client_discover(struct wire_client *wire, const char *slurm_user, unsigned timeout_msec,
		    uint8_t ret_public[32], struct mu_err *err);

/* Tells a controller why MUNGE rejects NODE, if CAUSE is MU_CAUSE_MUNGE_KEY or MU_CAUSE_MUNGE_TIME.
 * Failures are ignored. */
void client_discover_send_note(struct wire_client *wire, const char *node, enum mu_cause cause,
			       unsigned timeout_msec);

#endif
