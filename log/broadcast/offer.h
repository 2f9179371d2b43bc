/* log/broadcast/offer.h: asks one node's agent to receive a broadcast. Any thread may call these functions. */
#ifndef LOG_BROADCAST_OFFER_H
#define LOG_BROADCAST_OFFER_H

#include "log/broadcast/link.h"

enum { BROADCAST_CONNECT_MSEC = 5000 };

struct broadcast_sender {
	uint32_t job;
	const uint8_t *job_key; /* STREAM_KEY bytes */
	const char *run_dir;	/* MusterRunDir */
	const char *node;	/* NULL: the command itself */
};

/* Connects LINK to NODE, and blocks until the node has accepted ASK. The caller closes LINK in any case. Returns 0,
 * or a code of broadcast_link_poll or broadcast_refusal. */
int broadcast_offer(const struct broadcast_sender *sender, const Mu__BroadcastNode *node,
		    Mu__BroadcastAsk *ask, struct broadcast_link *link, struct mu_err *err);

/* The error that an unexpected MESSAGE of a node stands for. MU_EBUSY means that the node can be asked again. */
int broadcast_refusal(const struct stream_frame *message, struct mu_err *err);

#endif
