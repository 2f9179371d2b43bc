/* log/client/client.h: requests to the controllers. Calls block. One thread at a time may use a client. */
#ifndef LOG_CLIENT_CLIENT_H
#define LOG_CLIENT_CLIENT_H

#include "log/auth/auth.h"
#include "log/auth/auth_join.h"
#include "log/net/wire.h"
#include "proto/schema/reply.h"
#include "proto/schema/wire.pb-c.h"

/* How one request is authenticated and carried. Pointers are borrowed. */
struct client_route {
	const struct auth_keys
	    *keys; /* the cluster's public key, and a node's own; may be NULL on a Unix socket */
	struct auth_sender sender; /* on a Unix socket, only the user of the process */
	struct wire_client *wire;
	/* If set, it replaces wire_request on WIRE. */
	int (*send)(void *arg, const struct dialog *dialog, unsigned timeout_msec, struct mu_err *err);
	void *arg;
	unsigned timeout_msec;
};

/* Sends the encoded request BODY with its credential, to a server that has proven the cluster's key. RET_REPLY lies in
 * RECEIVED or ARENA. */
int client_exchange_bytes(const struct client_route *route, struct mu_view body, struct mu_buf *received,
			  struct mu_arena *arena, struct mu_view *ret_reply, struct mu_err *err);

/* The same, with the reply decoded in ARENA. Its code may be an error. */
int client_exchange(const struct client_route *route, struct mu_view body, struct mu_arena *arena,
		    Mu__Reply **ret_reply, struct mu_err *err);

/* One request to the Unix socket PATH. An error in the reply is returned, and RET_REPLY is set even then. */
int client_request_socket(const char *path, const Mu__Request *request, unsigned timeout_msec,
			  struct mu_arena *arena, Mu__Reply **ret_reply, struct mu_err *err);

/* A client that finds a controller and retries. Zero it, open it, then set the public fields that apply. */
struct client {
	size_t servers;
	struct auth_keys keys;	/* without the cluster's public key, it is discovered through MUNGE */
	const char *slurm_user; /* as auth_discover takes it; borrowed */
	const char *node;	/* act as this node, over TCP; NULL: act as the calling user */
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

/* Puts the whole wait for a reply, MSEC, before the cause in ERR. */
void client_name_wait(int64_t msec, struct mu_err *err);

/* Whether CODE only means that no controller can serve requests at the moment. */
bool client_is_unreachable(int code);

#endif
