/* log/previous/sealed_server.c: the servers' half of sealed.h. */
#include <sodium.h>
#include <string.h>

#include "log/auth/auth_parts.h"
#include "log/previous/sealed.h"
#include "log/previous/sealed_box.h"
#include "log/previous/sealed_token.h"

static bool has_credential(const Mu__Envelope *e)
{
	return e->has_node || e->has_munge;
}

bool previous_is_request(struct mu_view bytes, const struct wire_peer *peer)
{
	Mu__Envelope e;

	if (!peer->local)
		return !peer->has_tls;
	return !envelope_parse(bytes, &e, NULL) && (has_credential(&e) || e.has_sealed);
}

static bool is_probe(const Mu__Envelope *e)
{
	return e->munge.len == strlen(PREVIOUS_PROBE) &&
	       memcmp(e->munge.data, PREVIOUS_PROBE, e->munge.len) == 0;
}

struct auth_who previous_who_unknown(struct mu_view bytes, const struct wire_peer *peer)
{
	struct auth_who who = auth_who_unknown(peer);
	struct previous_sender *sender = &who.previous;
	Mu__Envelope e;

	if (envelope_parse(bytes, &e, NULL) || is_probe(&e))
		return who;
	sender->sign_reply = has_credential(&e);
	sender->seal_reply = e.reply_key.len == sizeof sender->reply_key;
	if (sender->sign_reply)
		mu_hash_bytes(bytes.data, bytes.len, &sender->request);
	if (sender->seal_reply)
		memcpy(sender->reply_key, e.reply_key.data, sizeof sender->reply_key);
	who.is_encrypted = sender->sign_reply;
	return who;
}

static int check_node(const struct auth_verifier *verifier, const Mu__Envelope *e, const struct mu_hash *mark,
		      struct auth_who *who, struct mu_err *err)
{
	uint8_t key[32];
	int code = auth__node_key(verifier, envelope_view(e->node), who, key, err);

	if (code)
		return code;
	if (!previous_is_signed(e->node_sig, mark, key))
		return mu_fail(err, MU_EAUTH, "the signature does not match node %s's enrolled key",
			       who->node);
	if (!previous_is_recent(e->node_time_usec, verifier->now_usec))
		return mu_fail(
		    err, MU_EAUTH,
		    "node %s's clock differs by more than %d s from the controller's; synchronize the clocks",
		    who->node, AUTH_WINDOW_SEC);
	return 0;
}

/* On MU_ENOTREADY a client repeats its request with a new credential, which a thief cannot. */
static int check_munge(const Mu__Envelope *e, const struct mu_hash *mark, struct auth_who *who,
		       struct mu_err *err)
{
	bool is_repeated = false;
	int code = auth__munge_decode(envelope_view(e->munge), mark, &who->uid, &who->gid, &is_repeated, err);

	who->credential = MU_CREDENTIAL_MUNGE;
	if (!code && is_repeated)
		return mu_fail(err, MU_ENOTREADY,
			       "MUNGE reports the credential from %s as replayed; try again", who->host);
	return code;
}

static int identify(const struct auth_verifier *verifier, const Mu__Envelope *e, struct auth_who *who,
		    struct mu_err *err)
{
	struct mu_hash mark = previous_mark(e);

	if (e->has_node == e->has_munge)
		return mu_fail(
		    err, MU_EAUTH,
		    "a request over the network needs either a MUNGE credential or a node's signature");
	if (e->has_node)
		return check_node(verifier, e, &mark, who, err);
	if (previous_is_token(envelope_view(e->munge)))
		return previous_token_identify(verifier, envelope_view(e->munge), &mark, who, err);
	return check_munge(e, &mark, who, err);
}

static bool open_body(const struct auth_verifier *verifier, const Mu__Envelope *e, struct mu_view *ret_body)
{
	struct mu_hash prefix = previous_request_prefix(e);

	if (e->has_sealed)
		return previous_box_open_as_cluster(verifier->keys, &prefix, envelope_view(e->sealed),
						    verifier->arena, ret_body);
	*ret_body = envelope_view(e->body);
	return true;
}

/* Takes the binding key off a user's sealed BODY, and checks that the credential is the one that came with it. */
static int check_binding(const Mu__Envelope *e, struct mu_view *body, struct auth_who *who,
			 struct mu_err *err)
{
	const size_t tag_len = strlen(PREVIOUS_BINDING_TAG), head_len = tag_len + crypto_auth_KEYBYTES;

	if (!e->has_sealed || body->len < head_len || memcmp(body->data, PREVIOUS_BINDING_TAG, tag_len) != 0)
		return 0;
	if (e->binding.len != crypto_auth_BYTES ||
	    crypto_auth_verify(e->binding.data, e->munge.data, e->munge.len, body->data + tag_len) != 0)
		return mu_fail(err, MU_EAUTH, "the request from %s was sealed for another credential",
			       who->host);
	*body = (struct mu_view){body->data + head_len, body->len - head_len};
	who->previous.is_protected = who->previous.seal_reply;
	return 0;
}

int previous_verify(const struct auth_verifier *verifier, struct mu_view bytes, const struct wire_peer *peer,
		    struct auth_who *ret_who, struct mu_view *ret_body, struct mu_err *err)
{
	struct auth_who who = previous_who_unknown(bytes, peer);
	struct mu_view body = {0};
	Mu__Envelope e;
	int code = envelope_parse(bytes, &e, err);

	*ret_who = who;
	if (code)
		return code;
	if (!open_body(verifier, &e, &body)) {
		ret_who->previous.other_key = verifier->keys && verifier->keys->rotations.len;
		if (ret_who->previous.other_key)
			return mu_fail(err, MU_ENOTREADY, "the cluster key has been rotated; try again");
		return mu_fail_cause(err, MU_EAUTH, MU_CAUSE_CLUSTER_KEY,
				     "cannot decrypt the request: wrong cluster key or sender key");
	}
	code = identify(verifier, &e, &who, err);
	if (!code && !who.is_node)
		code = check_binding(&e, &body, &who, err);
	if (code)
		return code;
	if (who.is_node)
		who.previous.is_protected = e.has_sealed && who.previous.seal_reply;
	*ret_who = who;
	*ret_body = body;
	return 0;
}

void previous_seal_reply(const struct auth_keys *keys, const struct previous_sender *sender,
			 struct mu_view body, struct mu_buf *out)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf box = {0};
	Mu__Envelope e = MU__ENVELOPE__INIT;
	uint8_t signature[crypto_sign_BYTES];

	/* The reply to an invalid key has no content. */
	if (!sender->seal_reply)
		ENVELOPE_SET(&e, body, body);
	else if (previous_box_seal(sender->reply_key, &(struct mu_hash){0}, body, &box))
		ENVELOPE_SET(&e, sealed, ((struct mu_view){box.data, box.len}));
	if (keys->has_secret) {
		struct mu_hash answer = previous_answer(&sender->request, &e);

		crypto_sign_detached(signature, NULL, answer.b, sizeof answer.b, keys->cluster_secret);
		ENVELOPE_SET(&e, cluster_sig, ((struct mu_view){signature, sizeof signature}));
		if (sender->other_key)
			ENVELOPE_SET(&e, rotations, keys->rotations);
	}
	envelope_pack(&e, out);
}
