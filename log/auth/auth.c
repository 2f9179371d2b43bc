/* log/auth/auth.c: the credentials of requests; see auth.h. */
#include "log/auth/auth.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "log/auth/auth_join.h"
#include "log/auth/auth_parts.h"
#include "log/auth/envelope.h"

static const char munge_purpose[] = "muster-request-2";

static struct mu_view text_view(const char *text)
{
	return (struct mu_view){(const uint8_t *)text, strlen(text)};
}

/* ---- clients ---- */

static int add_token(const struct auth_bearer *bearer, const struct tls_channel *channel, Mu__Envelope *envelope,
		     struct mu_err *err)
{
	int code = auth_bearer_check(bearer, err);

	if (code)
		return code;
	ENVELOPE_SET(envelope, token, text_view(bearer->token));
	if (bearer->as_user)
		ENVELOPE_SET(envelope, as_user, text_view(bearer->as_user));
	ENVELOPE_SET(envelope, channel, ((struct mu_view){channel->binding, sizeof channel->binding}));
	return 0;
}

int auth_request_pack(const struct auth_sender *sender, const struct tls_channel *channel, struct mu_view body,
		      struct mu_buf *out, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf credential = {0};
	Mu__Envelope envelope = MU__ENVELOPE__INIT;
	int code = 0;

	/* On a Unix socket, the request would be taken for the process's own. */
	assert(channel || (!sender->node && !sender->bearer && !sender->join));
	if (sender->node) {
		ENVELOPE_SET(&envelope, node, text_view(sender->node));
	} else if (sender->bearer) {
		code = add_token(sender->bearer, channel, &envelope, err);
	} else if (sender->join) {
		ENVELOPE_SET(&envelope, join_token, ((struct mu_view){sender->join->bytes, sender->join->len}));
	} else if (channel) {
		struct mu_hash mark = auth__channel_mark(munge_purpose, channel);

		code = auth__munge_encode(&mark, &credential, err);
		ENVELOPE_SET(&envelope, munge, ((struct mu_view){credential.data, credential.len}));
	}
	if (code)
		return code;
	ENVELOPE_SET(&envelope, body, body);
	envelope_pack(&envelope, out);
	return 0;
}

int auth_reply_unpack(struct mu_view bytes, struct mu_view *ret_body, struct mu_err *err)
{
	Mu__Envelope envelope;
	int code = envelope_parse(bytes, &envelope, err);

	if (code)
		return code;
	if (!envelope.has_body)
		return mu_fail(err, MU_EPROTO, "malformed envelope: the reply has no body");
	*ret_body = envelope_view(envelope.body);
	return 0;
}

/* ---- servers ---- */

struct auth_who auth_who_unknown(const struct wire_peer *peer)
{
	struct auth_who who = {.uid = UINT32_MAX, .gid = UINT32_MAX, .is_encrypted = peer->has_tls};
	const char *host = peer->address, *end = strrchr(host, ':');

	if (!end)
		end = host + strlen(host);
	if (*host == '[' && end > host + 1 && end[-1] == ']') {
		host++;
		end--;
	}
	(void)snprintf(who.host, sizeof who.host, "%.*s", (int)(end - host), host);
	return who;
}

int auth__node_key(const struct auth_verifier *verifier, struct mu_view name, struct auth_who *who,
		   uint8_t ret_public[32], struct mu_err *err)
{
	(void)snprintf(who->node, sizeof who->node, "%.*s", (int)name.len, (const char *)name.data);
	if (!verifier->node_key || verifier->node_key(verifier->arg, who->node, ret_public) != 0)
		return mu_fail(err, MU_EAUTH, "node %s is not enrolled", who->node);
	memcpy(who->node_key, ret_public, sizeof who->node_key);
	who->is_node = true;
	who->uid = who->gid = 0;
	who->credential = MU_CREDENTIAL_NODE_KEY;
	return 0;
}

/* The key is looked up for each request, so that removing it acts on open connections too. */
static int check_node(const struct auth_verifier *verifier, const Mu__Envelope *envelope,
		      const struct tls_channel *channel, struct auth_who *who, struct mu_err *err)
{
	uint8_t enrolled[TLS_KEY_BYTES];
	int code = auth__node_key(verifier, envelope_view(envelope->node), who, enrolled, err);

	if (code)
		return code;
	if (!channel->has_peer_key || memcmp(channel->peer_key, enrolled, sizeof enrolled) != 0)
		return mu_fail(err, MU_EAUTH, "the connection's key does not match node %s's enrolled key", who->node);
	return 0;
}

/* NULL if BYTES is absent or has a NUL. */
static const char *copy_text(ProtobufCBinaryData bytes, struct mu_arena *arena)
{
	if (!bytes.len || bytes.len > AUTH_TOKEN_MAX || memchr(bytes.data, 0, bytes.len))
		return NULL;
	return mu_arena_printf(arena, "%.*s", (int)bytes.len, (const char *)bytes.data);
}

static int check_token(const struct auth_verifier *verifier, const Mu__Envelope *envelope,
		       const struct tls_channel *channel, struct auth_who *who, struct mu_err *err)
{
	const struct auth_bearer bearer = {copy_text(envelope->token, verifier->arena),
					   copy_text(envelope->as_user, verifier->arena)};

	if (envelope->channel.len != sizeof channel->binding ||
	    memcmp(envelope->channel.data, channel->binding, sizeof channel->binding) != 0)
		return mu_fail(err, MU_EAUTH, "the token was sent for another connection");
	if (envelope->as_user.len && !bearer.as_user)
		return mu_fail(err, MU_EAUTH, "the name of the user for whom the token acts is malformed");
	return auth__token_identify(verifier, &bearer, who, err);
}

/* A credential that munged has seen before can only have come on this connection, from the same client. */
static int check_munge(const Mu__Envelope *envelope, const struct tls_channel *channel, struct auth_who *who,
		       struct mu_err *err)
{
	struct mu_hash mark = auth__channel_mark(munge_purpose, channel);
	bool is_repeated = false;

	who->credential = MU_CREDENTIAL_MUNGE;
	return auth__munge_decode(envelope_view(envelope->munge), &mark, &who->uid, &who->gid, &is_repeated, err);
}

static int identify(const struct auth_verifier *verifier, const Mu__Envelope *envelope,
		    const struct wire_peer *peer, struct auth_who *who, struct mu_err *err)
{
	int credentials = envelope->has_node + envelope->has_token + envelope->has_join_token + envelope->has_munge;

	if (peer->local && credentials == 0) {
		who->uid = peer->uid;
		who->gid = peer->gid;
		who->credential = MU_CREDENTIAL_SOCKET;
		return 0;
	}
	if (!peer->has_tls)
		return mu_fail(err, MU_EAUTH, "a request with a credential, or over the network, needs TLS");
	if (credentials != 1)
		return mu_fail(err, MU_EAUTH,
			       "a request over the network needs one credential: of MUNGE, a token or a node; %s sent %d",
			       who->host, credentials);
	if (envelope->has_node)
		return check_node(verifier, envelope, &peer->channel, who, err);
	if (envelope->has_token)
		return check_token(verifier, envelope, &peer->channel, who, err);
	if (envelope->has_join_token)
		return auth_join_identify(verifier, envelope_view(envelope->join_token), who, err);
	return check_munge(envelope, &peer->channel, who, err);
}

int auth_verify(const struct auth_verifier *verifier, struct mu_view bytes, const struct wire_peer *peer,
		struct auth_who *ret_who, struct mu_view *ret_body, struct mu_err *err)
{
	struct auth_who who = auth_who_unknown(peer);
	Mu__Envelope envelope;
	int code = envelope_parse(bytes, &envelope, err);

	*ret_who = who;
	if (!code && !envelope.has_body)
		code = mu_fail(err, MU_EPROTO, "malformed envelope: the request has no body");
	if (!code)
		code = identify(verifier, &envelope, peer, &who, err);
	if (code)
		return code;
	*ret_who = who;
	*ret_body = envelope_view(envelope.body);
	return 0;
}

void auth_reply_pack(struct mu_view body, struct mu_buf *out)
{
	Mu__Envelope envelope = MU__ENVELOPE__INIT;

	ENVELOPE_SET(&envelope, body, body);
	envelope_pack(&envelope, out);
}
