/* exec/fakenode/chorus.h: many nodes that speak to controllers out of one process and thread, as agents do: for nodes
 * that are played.
 *
 * Owns: a TCP connection and at most one open request for each voice, keys, time-outs, going on to another
 * controller. Leaves to others: what is said, what an answer means, what a node does. */
#ifndef EXEC_CHORUS_H
#define EXEC_CHORUS_H

#include <netinet/in.h>

#include "log/auth/auth.h"
#include "proto/schema/conf.pb-c.h"
#include "proto/schema/wire.pb-c.h"

enum { CHORUS_CONTROLLERS = 8, CHORUS_POLL_MSEC = 10000, CHORUS_ANSWER_MSEC = 30000 };

/* One node. NAME and keys are the caller's to set before the first turn; the rest is ours. */
struct chorus_voice {
	const char *name;
	uint8_t secret[64], public_key[32];
	int fd;	       /* -1: none */
	unsigned at;   /* controller */
	uint8_t phase; /* nothing, connecting, shaking hands, asking */
	bool greeted, watches_writes;
	int64_t asked_usec, not_before_usec;
	struct tls *tls;
	uint8_t shown_key[32]; /* in its handshake */
	struct mu_buf in, out; /* text that has come, and records to be sent */
	size_t out_at;
};

struct chorus {
	struct auth_keys keys; /* the cluster's public key is the caller's to set */
	struct sockaddr_in controller[CHORUS_CONTROLLERS];
	size_t controllers;
	int epoll;
	int64_t swept_usec;
	uint64_t broken, late;
	void *arg;
	/* VOICE has nothing open: asks by chorus_ask, once. */
	void (*next)(void *arg, struct chorus_voice *voice);
	/* The answer to what it asked, USEC after it: borrowed for the call. False: it rests for a moment
	 * before it goes on. */
	bool (*answer)(void *arg, struct chorus_voice *voice, const Mu__Reply *reply, int64_t usec);
	/* Its connection ended, or what came was no answer; it dials again by itself. May be NULL. */
	void (*broke)(void *arg, struct chorus_voice *voice, const char *why);
};

/* Takes the controllers' addresses out of CONF: numeric IPv4 ones. 0, MU_EINVAL where there is none, MU_EIO.
 */
int chorus_open(struct chorus *c, const Mu__Config *conf, struct mu_err *err);
/* The key pair that VOICE has by its name and SEED (log/auth/seed.h). */
void chorus_key(struct chorus_voice *voice, const uint8_t *seed, size_t len);
/* For next() only. R is borrowed for the call. If VOICE has got another key, it only dials again, and next() is
 * called once more. */
void chorus_ask(struct chorus *c, struct chorus_voice *voice, Mu__Request *r);
/* A request's id; NONCE has 16 bytes and lives as long as the request. */
void chorus_id(Mu__Request *r, Mu__RequestId *id, uint8_t nonce[16]);
/* Waits up to MSEC for what the voices have open and goes on with each; VOICE(ARG, I) gives voice I of COUNT.
 * At most START of them begin in one turn. */
void chorus_turn(struct chorus *c, struct chorus_voice *(*voice)(void *arg, size_t i), size_t count,
		 size_t start, int msec);

#endif
