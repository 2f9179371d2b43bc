/* log/net/stream_secure.c: see stream_secure.h. */
#include "log/net/stream_secure.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "log/net/cipher.h"
#include "log/net/secure.h"
#include "proto/base/alloc.h"
#include "proto/base/map.h"

enum { JOB_BYTES = 4 };

struct stream_handshake {
	struct secure_session session;
};

void stream_handshake_free(struct stream_handshake **h)
{
	if (*h)
		secure_wipe(&(*h)->session);
	free(*h);
	*h = NULL;
}

static struct mu_hash derive_key(const char *label, const uint8_t job_key[STREAM_KEY])
{
	struct mu_hasher hasher;
	struct mu_hash key;

	mu_hasher_init(&hasher);
	mu_hasher_add(&hasher, label, strlen(label));
	mu_hasher_add(&hasher, job_key, STREAM_KEY);
	mu_hasher_done(&hasher, &key);
	return key;
}

/* The job key has other uses, so the handshake gets a key of its own. */
static struct mu_hash link_key(const uint8_t job_key[STREAM_KEY])
{
	return derive_key("muster-step-link-1", job_key);
}

void stream_operator_key(const uint8_t job_key[STREAM_KEY], uint8_t ret[STREAM_KEY])
{
	struct mu_hash key = derive_key("muster-operator-key-1", job_key);

	memcpy(ret, key.b, STREAM_KEY);
}

struct stream_handshake *stream_secure_hello(const uint8_t job_key[STREAM_KEY], uint32_t job,
					     struct mu_buf *out)
{
	struct stream_handshake *h = mu_calloc(1, sizeof(struct stream_handshake));
	struct secure_identity self = {.id = job};
	struct mu_hash key = link_key(job_key);
	uint8_t payload[JOB_BYTES + SECURE_HELLO];

	assert(job != 0);
	if (secure_hello(&h->session, key.b, &self))
		abort(); /* no random numbers */
	mu_put_be32(payload, job);
	memcpy(payload + JOB_BYTES, h->session.hello, SECURE_HELLO);
	stream_put(out, STREAM_SECURE, 0, payload, sizeof payload);
	return h;
}

int stream_secure_take_reply(struct stream_handshake *h, const char *node, struct mu_view reply,
			     struct stream_reader *r, struct mu_buf *out, struct mu_err *err)
{
	struct secure_identity peer;
	uint8_t header[SECURE_HEADER];

	if (reply.len != SECURE_REPLY + SECURE_HEADER)
		return mu_fail(err, MU_EPROTO, "malformed handshake from node %s", node ? node : "?");
	if (secure_take_reply(&h->session, reply.data, &peer, header) ||
	    secure_take_header(&h->session, reply.data + SECURE_REPLY))
		return mu_fail(err, MU_EAUTH, "the handshake with node %s failed authentication",
			       node ? node : "?");
	/* Every node of a job has its key. */
	if (node && strncmp(peer.name, node, sizeof peer.name - 1) != 0)
		return mu_fail(err, MU_EAUTH,
			       "node %s answered at the address of node %s; check NodeAddr and Port",
			       peer.name, node);
	stream_put(out, STREAM_SECURE, 0, header, sizeof header);
	stream_encrypt(r, cipher_new(&h->session), out);
	return 0;
}

uint32_t stream_secure_job(struct mu_view hello)
{
	return hello.len == JOB_BYTES + SECURE_HELLO ? mu_get_be32(hello.data) : 0;
}

struct stream_handshake *stream_secure_take_hello(const uint8_t job_key[STREAM_KEY], const char *node,
						  struct mu_view hello, struct mu_buf *out)
{
	struct secure_identity self = {.id = stream_secure_job(hello)}, peer;
	struct stream_handshake *h = mu_calloc(1, sizeof(struct stream_handshake));
	struct mu_hash key = link_key(job_key);
	uint8_t payload[SECURE_REPLY + SECURE_HEADER];

	(void)snprintf(self.name, sizeof self.name, "%s", node);
	if (!self.id ||
	    secure_take_hello(&h->session, key.b, hello.data + JOB_BYTES, &self, &peer,
			      payload + SECURE_REPLY) ||
	    peer.id != self.id) {
		stream_handshake_free(&h);
		return NULL;
	}
	memcpy(payload, h->session.reply, SECURE_REPLY);
	stream_put(out, STREAM_SECURE, 0, payload, sizeof payload);
	return h;
}

int stream_secure_take_header(struct stream_handshake *h, struct mu_view header, struct stream_reader *r,
			      const struct mu_buf *out)
{
	if (header.len != SECURE_HEADER || secure_take_header(&h->session, header.data))
		return MU_EPROTO;
	stream_encrypt(r, cipher_new(&h->session), out);
	return 0;
}
