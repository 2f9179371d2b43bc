/* log/raft/channel.c: see channel.h. */
#include "log/raft/channel.h"

#include <stdlib.h>
#include <string.h>

#include "log/net/tls.h"
#include "log/previous/peer_channel.h"
#include "proto/base/alloc.h"

_Static_assert((int)PREVIOUS_PEER_IDENTITY_BYTES == (int)PEER_IDENTITY_BYTES,
	       "both protocols carry the same identity");

struct channel_key {
	uint8_t secret[2 * TLS_KEY_BYTES]; /* the seed, and the public key */
	struct tls_server *server;
};

struct channel {
	const struct channel_key *key;
	struct tls *tls; /* or else */
	struct previous_peer *previous;
	bool is_client, is_proven;
	uint8_t self[PEER_IDENTITY_BYTES];
	struct mu_buf first_text;  /* until the peer's identity is complete */
	struct peer_identity peer; /* ID 0: not known yet */
};

int channel_key_new(const uint8_t secret[64], struct channel_key **ret, struct mu_err *err)
{
	struct tls_server *server;
	int code = tls_server_new(secret, true, &server, err);

	if (code)
		return code;
	*ret = mu_malloc(sizeof **ret);
	memcpy((*ret)->secret, secret, sizeof(*ret)->secret);
	(*ret)->server = server;
	return 0;
}

void channel_key_free(struct channel_key *key)
{
	if (!key)
		return;
	tls_server_free(key->server);
	explicit_bzero(key, sizeof *key);
	free(key);
}

/* Takes TLS, which is NULL for the previous protocol. */
static struct channel *channel_new(const struct channel_key *key, const struct peer_identity *self,
				   bool is_client, struct tls *tls)
{
	struct channel *channel = mu_calloc(1, sizeof *channel);

	channel->key = key;
	channel->tls = tls;
	channel->is_client = is_client;
	peer_identity_encode(self, channel->self);
	if (!tls)
		channel->previous = previous_peer_new(key->secret, channel->self, is_client);
	return channel;
}

int channel_connect(const struct channel_key *key, const struct peer_identity *self, bool previous,
		    struct channel **ret, struct mu_err *err)
{
	struct tls *tls = NULL;
	int code = previous ? 0 : tls_client_new(key->secret, &tls, err);

	if (!code)
		*ret = channel_new(key, self, true, tls);
	return code;
}

int channel_accept(const struct channel_key *key, const struct peer_identity *self, uint8_t first_byte,
		   bool allows_previous, struct channel **ret, struct mu_err *err)
{
	bool previous = first_byte == PREVIOUS_PEER_FIRST_BYTE;

	if (previous && !allows_previous)
		return mu_fail(
		    err, MU_EPROTO,
		    "it does not speak TLS, as a controller of 0.7.0 does not, and this cluster accepts "
		    "nothing else; upgrade that controller");
	if (!previous && first_byte != TLS_FIRST_BYTE)
		return mu_fail(
		    err, MU_EPROTO,
		    "it does not speak TLS; this port is only for controllers, so point other programs at "
		    "SlurmctldPort");
	*ret = channel_new(key, self, false, previous ? NULL : tls_accept(key->server));
	return 0;
}

void channel_free(struct channel *channel)
{
	if (!channel)
		return;
	tls_free(channel->tls);
	previous_peer_free(channel->previous);
	mu_buf_free(&channel->first_text);
	free(channel);
}

static int send_identity(struct channel *channel, struct mu_buf *out, struct mu_err *err)
{
	return channel_encrypt(channel, (struct mu_view){channel->self, sizeof channel->self}, out, err);
}

static int receive_tls(struct channel *channel, struct mu_view received, struct mu_buf *text,
		       struct mu_buf *out, struct mu_err *err)
{
	int code = tls_receive(channel->tls, received, text, out, err);
	const struct tls_channel *established = tls_channel(channel->tls);

	if (code || channel->is_proven || !established)
		return code;
	if (memcmp(established->peer_key, channel->key->secret + TLS_KEY_BYTES, TLS_KEY_BYTES) != 0)
		return MU_EAUTH;
	channel->is_proven = true;
	return channel->is_client ? 0 : send_identity(channel, out, err);
}

static int take_identity(struct channel *channel, struct mu_buf *text, struct mu_err *err)
{
	struct mu_buf *first = &channel->first_text;

	if (first->len < PEER_IDENTITY_BYTES)
		return 0;
	if (peer_identity_decode(first->data, &channel->peer))
		return mu_fail(err, MU_EPROTO,
			       "its identity is malformed; run the same release on all controllers");
	mu_buf_add(text, first->data + PEER_IDENTITY_BYTES, first->len - PEER_IDENTITY_BYTES);
	mu_buf_free(first);
	return 0;
}

int channel_receive(struct channel *channel, struct mu_view received, struct mu_buf *text, struct mu_buf *out,
		    struct mu_err *err)
{
	bool is_named = channel_peer(channel) != NULL;
	struct mu_buf *into = is_named ? text : &channel->first_text;
	struct mu_err cause = {0};
	int code = channel->tls ? receive_tls(channel, received, into, out, &cause)
				: previous_peer_receive(channel->previous, received, into, out, &cause);

	if (code == MU_EAUTH)
		return mu_fail(
		    err, code,
		    "it does not have this cluster's key; copy the current cluster.secret to the controller "
		    "that lacks it, and restart that one");
	if (code && is_named)
		return mu_fail(err, code, "%s; check the network between the controllers", cause.text);
	if (code)
		return mu_fail(err, code,
			       "%s; check that it is a controller, and that no proxy lies between them",
			       cause.text);
	return is_named ? 0 : take_identity(channel, text, err);
}

const struct peer_identity *channel_peer(const struct channel *channel)
{
	return channel->peer.id ? &channel->peer : NULL;
}

int channel_admit(struct channel *channel, struct mu_buf *out, struct mu_err *err)
{
	if (!channel->is_client)
		return 0;
	if (channel->tls)
		return send_identity(channel, out, err);
	previous_peer_admit(channel->previous, out);
	return 0;
}

int channel_encrypt(struct channel *channel, struct mu_view text, struct mu_buf *out, struct mu_err *err)
{
	if (channel->tls)
		return tls_send(channel->tls, text, out, err);
	previous_peer_send(channel->previous, text, out);
	return 0;
}

bool channel_is_previous(const struct channel *channel)
{
	return channel->previous != NULL;
}
