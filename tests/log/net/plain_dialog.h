/* For tests of the transport alone: a dialog that sends one message as it is, and the key of their servers. */
#ifndef TESTS_LOG_NET_PLAIN_DIALOG_H
#define TESTS_LOG_NET_PLAIN_DIALOG_H

#include <sodium.h>
#include <string.h>

#include "log/net/wire.h"

struct plain_message {
	struct mu_view request;
	struct mu_buf *out;
};

static inline int plain_run(void *arg, struct dialog_link *link, struct mu_err *err)
{
	const struct plain_message *message = arg;

	return link->exchange(link, message->request, DIALOG_MAY_ACT, message->out, err);
}

static inline int plain_request(struct wire_client *c, struct mu_view request, unsigned timeout_msec,
				struct mu_buf *out, struct mu_err *err)
{
	const struct dialog dialog = {.run = plain_run, .arg = &(struct plain_message){request, out}};

	return wire_request(c, &dialog, timeout_msec, err);
}

static inline const uint8_t *server_secret(void)
{
	static const uint8_t seed[crypto_sign_SEEDBYTES] = {1};
	static _Thread_local uint8_t public_key[crypto_sign_PUBLICKEYBYTES],
	    secret[crypto_sign_SECRETKEYBYTES];

	crypto_sign_seed_keypair(public_key, secret, seed);
	return secret;
}

#endif
