/* log/net/secure.h: how the two ends of a step's stream prove a shared key to each other and then speak in private.
 * Bytes only: no sockets, no loop.
 *
 *   client -> server  HELLO   magic 8, zero 24, job 8, zero 8, name 64, zero 64, ephemeral X25519 key 32,
 *                             MAC 32 = BLAKE2b under the key over all before
 *   server -> client  REPLY   the same fields, with the MAC over HELLO and REPLY; then its stream header 24
 *   client -> server          its stream header 24, then frames
 *   frame                     u32 length of the ciphertext, ciphertext (secretstream, 17 bytes longer than the text)
 *
 * keys = BLAKE2b under the key over (shared secret, HELLO, REPLY): one for each direction. The
 * first frame that opens proves that the client is no replay; the server must believe nothing before. Neither
 * side learns anything from one that lacks the key but its claims, and allocates nothing for it. Numbers are
 * little-endian. Pure but for the ephemeral keys' randomness. */
#ifndef LOG_SECURE_H
#define LOG_SECURE_H

#include <sodium.h>
#include <stddef.h>
#include <stdint.h>

enum {
	SECURE_CHUNK = 32 * 1024,
	SECURE_OVERHEAD = crypto_secretstream_xchacha20poly1305_ABYTES,
	SECURE_FRAME_MAX = 4 + SECURE_CHUNK + SECURE_OVERHEAD,
	SECURE_HEADER = crypto_secretstream_xchacha20poly1305_HEADERBYTES,
	SECURE_AT_IDENTITY = 8,
	SECURE_IDENTITY_BYTES = 168,
	SECURE_CLAIM = SECURE_AT_IDENTITY + SECURE_IDENTITY_BYTES + 32,
	SECURE_HELLO = SECURE_CLAIM + 32,
	SECURE_REPLY = SECURE_CLAIM + 32
};

/* Who speaks. Whoever holds the key may claim any identity. */
struct secure_identity {
	uint64_t id;
	char name[64];
	const uint8_t *encoded; /* for log/previous: SECURE_IDENTITY_BYTES to send instead of the two above */
};

struct secure_session {
	uint8_t key[32];
	uint8_t ephemeral[32];
	uint8_t hello[SECURE_HELLO], reply[SECURE_REPLY];
	crypto_secretstream_xchacha20poly1305_state push, pull;
	int client;
};

/* Client's side. 0, MU_EPROTO (not our protocol), MU_EAUTH (another key), MU_EINTERNAL (the generator
 * failed). */
int secure_hello(struct secure_session *s, const uint8_t key[32],
		 const struct secure_identity *self); /* fills s->hello */
int secure_take_reply(struct secure_session *s, const uint8_t reply[SECURE_REPLY],
		      struct secure_identity *ret_peer,
		      uint8_t ret_header[SECURE_HEADER]); /* RET_HEADER is to be sent */
/* Server's side. */
int secure_take_hello(struct secure_session *s, const uint8_t key[32], const uint8_t hello[SECURE_HELLO],
		      const struct secure_identity *self, struct secure_identity *ret_peer,
		      uint8_t ret_header[SECURE_HEADER]); /* fills s->reply; send it, then RET_HEADER */
/* Both: the other side's stream header. 0 or MU_EAUTH. */
int secure_take_header(struct secure_session *s, const uint8_t header[SECURE_HEADER]);

/* Seals LEN <= SECURE_CHUNK bytes into OUT (SECURE_FRAME_MAX bytes); returns the frame's length. */
size_t secure_seal(struct secure_session *s, const uint8_t *text, size_t len, uint8_t *out);
/* Length of the frame that begins at BYTES (4 bytes at least), or MU_EPROTO. */
int secure_frame_length(const uint8_t *bytes);
/* Opens a whole frame into OUT (SECURE_CHUNK bytes). Returns the text's length or MU_EAUTH. */
int secure_open(struct secure_session *s, const uint8_t *frame, size_t len, uint8_t *out);
void secure_wipe(struct secure_session *s);

#endif
