/* log/previous/peer_channel.c: see peer_channel.h. */
#include "log/previous/peer_channel.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "log/net/secure.h"
#include "proto/base/alloc.h"
#include "proto/base/hash.h"

_Static_assert((int)PREVIOUS_PEER_IDENTITY_BYTES == (int)SECURE_IDENTITY_BYTES,
	       "the identity fills its place");

enum { SEED_BYTES = 32, LENGTH_BYTES = 4 };

/* What comes next. */
enum step { STEP_START, STEP_REPLY, STEP_HELLO, STEP_HEADER, STEP_PROOF, STEP_FRAME };

struct previous_peer {
	enum step step;
	struct mu_hash key;
	struct secure_identity self;
	struct secure_session session;
	uint8_t header[SECURE_HEADER]; /* of our stream */
	struct mu_buf input;
};

struct previous_peer *previous_peer_new(const uint8_t secret[64],
					const uint8_t identity[PREVIOUS_PEER_IDENTITY_BYTES], bool is_client)
{
	static const char context[] = "muster-peers-1";
	struct previous_peer *p = mu_calloc(1, sizeof *p);
	struct mu_hasher hasher;

	p->step = is_client ? STEP_START : STEP_HELLO;
	p->self.encoded = identity;
	mu_hasher_init(&hasher);
	mu_hasher_add(&hasher, context, sizeof context);
	mu_hasher_add(&hasher, secret, SEED_BYTES);
	mu_hasher_done(&hasher, &p->key);
	explicit_bzero(&hasher, sizeof hasher);
	return p;
}

void previous_peer_free(struct previous_peer *p)
{
	if (!p)
		return;
	mu_buf_free(&p->input);
	explicit_bzero(p, sizeof *p);
	free(p);
}

static int take_reply(struct previous_peer *p, const uint8_t *bytes, struct mu_buf *text)
{
	struct secure_identity peer;
	int code = secure_take_reply(&p->session, bytes, &peer, p->header);

	if (!code)
		code = secure_take_header(&p->session, bytes + SECURE_REPLY);
	if (code)
		return code;
	mu_buf_add(text, bytes + SECURE_AT_IDENTITY, SECURE_IDENTITY_BYTES);
	p->step = STEP_FRAME;
	return 0;
}

static int take_hello(struct previous_peer *p, const uint8_t *bytes, struct mu_buf *out)
{
	struct secure_identity peer;
	int code = secure_take_hello(&p->session, p->key.b, bytes, &p->self, &peer, p->header);

	if (code)
		return code;
	mu_buf_add(out, p->session.reply, SECURE_REPLY);
	mu_buf_add(out, p->header, sizeof p->header);
	p->step = STEP_HEADER;
	return 0;
}

static int take_frame(struct previous_peer *p, struct mu_view frame, struct mu_buf *text)
{
	uint8_t chunk[SECURE_CHUNK];
	int len = secure_open(&p->session, frame.data, frame.len, chunk);

	if (len < 0 || (p->step == STEP_PROOF && len != 0))
		return MU_EPROTO;
	if (p->step == STEP_PROOF)
		mu_buf_add(text, p->session.hello + SECURE_AT_IDENTITY, SECURE_IDENTITY_BYTES);
	mu_buf_add(text, chunk, (size_t)len);
	p->step = STEP_FRAME;
	return 0;
}

/* The length of the message with which INPUT begins, as far as it is known, or MU_EPROTO. */
static int message_length(const struct previous_peer *p, struct mu_view input)
{
	switch (p->step) {
	case STEP_REPLY:
		return SECURE_REPLY + SECURE_HEADER;
	case STEP_HELLO:
		return SECURE_HELLO;
	case STEP_HEADER:
		return SECURE_HEADER;
	default:
		return input.len < LENGTH_BYTES ? LENGTH_BYTES : secure_frame_length(input.data);
	}
}

static int take_message(struct previous_peer *p, struct mu_view message, struct mu_buf *text,
			struct mu_buf *out)
{
	switch (p->step) {
	case STEP_REPLY:
		return take_reply(p, message.data, text);
	case STEP_HELLO:
		return take_hello(p, message.data, out);
	case STEP_HEADER:
		p->step = STEP_PROOF;
		return secure_take_header(&p->session, message.data);
	default:
		return take_frame(p, message, text);
	}
}

int previous_peer_receive(struct previous_peer *p, struct mu_view received, struct mu_buf *text,
			  struct mu_buf *out, struct mu_err *err)
{
	size_t at = 0;

	if (p->step == STEP_START) {
		if (secure_hello(&p->session, p->key.b, &p->self))
			abort(); /* no random numbers */
		mu_buf_add(out, p->session.hello, SECURE_HELLO);
		p->step = STEP_REPLY;
	}
	mu_buf_add(&p->input, received.data, received.len);
	while (at < p->input.len) {
		struct mu_view rest = {p->input.data + at, p->input.len - at};
		int len = message_length(p, rest);

		if (len > 0 && (size_t)len > rest.len)
			break;
		int code = len < 0 ? MU_EPROTO
				   : take_message(p, (struct mu_view){rest.data, (size_t)len}, text, out);

		if (code == MU_EAUTH)
			return code;
		if (code)
			return mu_fail(err, code, "it has sent a malformed or altered message");
		at += (size_t)len;
	}
	if (at)
		memmove(p->input.data, p->input.data + at, p->input.len - at);
	p->input.len -= at;
	return 0;
}

static void add_frame(struct previous_peer *p, const uint8_t *text, size_t len, struct mu_buf *out)
{
	(void)secure_seal(&p->session, text, len, mu_buf_grow(out, LENGTH_BYTES + len + SECURE_OVERHEAD));
}

void previous_peer_admit(struct previous_peer *p, struct mu_buf *out)
{
	mu_buf_add(out, p->header, sizeof p->header);
	add_frame(p, NULL, 0, out);
}

void previous_peer_send(struct previous_peer *p, struct mu_view text, struct mu_buf *out)
{
	for (size_t at = 0; at < text.len; at += SECURE_CHUNK)
		add_frame(p, text.data + at, MIN(text.len - at, (size_t)SECURE_CHUNK), out);
}
