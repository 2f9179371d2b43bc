/* log/client/client.h: requests to the controllers from a program that has no connection of its own yet, such as
 * an agent before enrollment. Calls block. One thread at a time may use a client. */
#ifndef LOG_CLIENT_CLIENT_H
#define LOG_CLIENT_CLIENT_H

#include "log/auth/auth.h"
#include "log/net/wire.h"
#include "proto/schema/wire.pb-c.h"

/* Zero it, open it, then set the public fields that apply. */
struct client {
	size_t servers;
	struct auth_keys keys;	   /* without the cluster's public key, it is discovered through MUNGE */
	const char *slurm_user;	   /* as auth_discover takes it; borrowed */
	const char *node;	   /* sign with this node's key; NULL: act as the calling user */
	int64_t clock_offset_usec; /* added to this host's clock */
	struct wire_client *local, *remote;
};

/* Opens CLIENT to the controllers of CONFIG, preferring their sockets on this host. CONFIG is borrowed. */
void client_open_config(struct client *client, const Mu__Config *config);

/* Opens CLIENT to SERVERS, "HOST[:PORT],..." with IPv6 addresses in brackets, tried in that order. The default
 * port is 6817. 0 or MU_EINVAL. */
int client_open_servers(struct client *client, const char *servers, struct mu_err *err);

void client_close(struct client *client);

/* Sends REQUEST and stores the reply, whose code may be an error, in ARENA. 0, MU_ECONNECT or MU_ETIMEOUT if no
 * controller answers in time, MU_EAUTH, MU_EBUSY, MU_EVERSION, MU_EPROTO. */
int client_request(struct client *client, const Mu__Request *request, unsigned timeout_msec,
		   struct mu_arena *arena, Mu__Reply **ret_reply, struct mu_err *err);

/* Converts an error in REPLY to a return code and ERR. */
int client_reply_code(const Mu__Reply *reply, struct mu_err *err);

/* Whether CODE only means that no controller can serve requests at the moment. */
bool client_is_unreachable(int code);

#endif
