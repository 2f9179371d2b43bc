/* log/net/stream_secure.h: turns a TCP stream to an agent into an encrypted one.
 *
 * It runs the handshake of log/net/secure.h, keyed by BLAKE2b("muster-step-link-1" || job key), in clear frames:
 *
 *   agent  -> client  STREAM_HELLO: STREAM_HELLO_BYTES zeros, on channel STREAM_CAN_ENCRYPT, which 0.7.0 checks
 *   client -> agent   STREAM_SECURE: job ID (u32, big-endian), hello
 *   agent  -> client  STREAM_SECURE: reply, which names the node, and stream header; or STREAM_REFUSED
 *   client -> agent   STREAM_SECURE: stream header
 *
 * All later bytes are records of log/net/cipher.h. A hello can be replayed, so the agent knows its client only
 * from the first frame that it decrypts. These functions do no I/O: they append frames to OUT, the connection's
 * output buffer. */
#ifndef LOG_NET_STREAM_SECURE_H
#define LOG_NET_STREAM_SECURE_H

#include <stdint.h>

#include "log/net/stream.h"

/* The key that the controllers give to operators in place of JOB_KEY, which cannot be computed from it. With it, an agent
 * reports the job's usage, passes on a message and changes a step's time limit, but starts and attaches nothing. */
void stream_operator_key(const uint8_t job_key[STREAM_KEY], uint8_t ret[STREAM_KEY]);

/* A handshake in progress. */
struct stream_handshake;
/* Wipes and frees *H, which may be NULL, and sets it to NULL. */
void stream_handshake_free(struct stream_handshake **h);

/* Client: begins a handshake for JOB. */
struct stream_handshake *stream_secure_hello(const uint8_t job_key[STREAM_KEY], uint32_t job,
					     struct mu_buf *out);
/* Client: takes the agent's REPLY and switches R to encryption. Returns 0, MU_EPROTO, or MU_EAUTH if the peer
 * lacks the key or is not NODE. NULL stands for any node of the job. */
int stream_secure_take_reply(struct stream_handshake *h, const char *node, struct mu_view reply,
			     struct stream_reader *r, struct mu_buf *out, struct mu_err *err);

/* Agent: the job that HELLO claims; 0 if it is malformed. */
uint32_t stream_secure_job(struct mu_view hello);
/* Agent: answers HELLO as NODE. NULL if it was not made with JOB_KEY. */
struct stream_handshake *stream_secure_take_hello(const uint8_t job_key[STREAM_KEY], const char *node,
						  struct mu_view hello, struct mu_buf *out);
/* Agent: takes the client's HEADER and switches R to encryption. Returns 0 or MU_EPROTO. */
int stream_secure_take_header(struct stream_handshake *h, struct mu_view header, struct stream_reader *r,
			      const struct mu_buf *out);

#endif
