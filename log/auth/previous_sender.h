/* log/auth/previous_sender.h: what a controller keeps of a request of release 0.7.0 for its reply. It goes with
 * log/previous/. */
#ifndef LOG_AUTH_PREVIOUS_SENDER_H
#define LOG_AUTH_PREVIOUS_SENDER_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/hash.h"

/* All zero for any other request. */
struct previous_sender {
	struct mu_hash request; /* of the request's envelope: the reply's signature names it */
	uint8_t reply_key[32];
	bool sign_reply, seal_reply;
	bool is_protected; /* it was encrypted, and bound to its credential */
	bool other_key;	   /* it was sealed to another key, and ours has been rotated */
};

#endif
