/* log/previous/sealed_client.c: the clients' half of sealed.h. */
#include <sodium.h>
#include <string.h>

#include "log/auth/auth_parts.h"
#include "log/auth/auth_rotation.h"
#include "log/os/clock.h"
#include "log/previous/sealed.h"
#include "log/previous/sealed_box.h"
#include "log/previous/sealed_token.h"

/* One request. The envelope points into the other members. */
struct request {
	Mu__Envelope envelope;
	uint8_t cluster_public[32], reply_public[32], reply_secret[32];
	uint8_t signature[crypto_sign_BYTES], binding[crypto_auth_BYTES];
	struct mu_buf box, credential;
};

static void request_init(struct request *r, const struct auth_keys *keys)
{
	auth__sodium();
	*r = (struct request){.envelope = MU__ENVELOPE__INIT};
	auth_rotation_current(keys->cluster_public, r->cluster_public);
	crypto_box_keypair(r->reply_public, r->reply_secret);
	ENVELOPE_SET(&r->envelope, reply_key, ((struct mu_view){r->reply_public, sizeof r->reply_public}));
}

static void request_done(struct request *r)
{
	mu_buf_free(&r->box);
	mu_buf_free(&r->credential);
	sodium_memzero(r->reply_secret, sizeof r->reply_secret);
}

static int seal_body(struct request *r, struct mu_view body, struct mu_err *err)
{
	struct mu_hash prefix = previous_request_prefix(&r->envelope);

	if (!previous_box_seal_to_cluster(r->cluster_public, &prefix, body, &r->box))
		return mu_fail_cause(err, MU_EAUTH, MU_CAUSE_CLUSTER_KEY,
				     "the cluster's public key is invalid");
	ENVELOPE_SET(&r->envelope, sealed, ((struct mu_view){r->box.data, r->box.len}));
	return 0;
}

static int seal_as_node(struct request *r, const struct auth_keys *keys, const char *node,
			struct mu_view body, struct mu_err *err)
{
	ENVELOPE_SET(&r->envelope, node, ((struct mu_view){(const uint8_t *)node, strlen(node)}));
	r->envelope.has_node_time_usec = true;
	r->envelope.node_time_usec = clock_wall_usec();
	int code = seal_body(r, body, err);
	struct mu_hash mark = previous_mark(&r->envelope);

	crypto_sign_detached(r->signature, NULL, mark.b, sizeof mark.b, keys->node_secret);
	ENVELOPE_SET(&r->envelope, node_sig, ((struct mu_view){r->signature, sizeof r->signature}));
	return code;
}

/* With BEARER's token, or if that is NULL with MUNGE. */
static int seal_as_user(struct request *r, const struct auth_bearer *bearer, struct mu_view body,
			struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf keyed = {0};
	uint8_t key[crypto_auth_KEYBYTES];

	crypto_auth_keygen(key);
	mu_buf_str(&keyed, PREVIOUS_BINDING_TAG);
	mu_buf_add(&keyed, key, sizeof key);
	mu_buf_add(&keyed, body.data, body.len);
	int code = seal_body(r, (struct mu_view){keyed.data, keyed.len}, err);
	struct mu_hash mark = previous_mark(&r->envelope);

	if (!code)
		code = bearer ? previous_token_encode(r->cluster_public, bearer, &mark, &r->credential, err)
			      : auth__munge_encode(&mark, &r->credential, err);
	if (code)
		return code;
	ENVELOPE_SET(&r->envelope, munge, ((struct mu_view){r->credential.data, r->credential.len}));
	crypto_auth(r->binding, r->credential.data, r->credential.len, key);
	ENVELOPE_SET(&r->envelope, binding, ((struct mu_view){r->binding, sizeof r->binding}));
	return 0;
}

/* Sends R, and checks the signature of RET_REPLY, which points into RECEIVED. */
static int send_request(struct dialog_link *link, struct request *r, enum dialog_effect effect,
			struct mu_buf *received, Mu__Envelope *ret_reply, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	struct mu_hash request;

	envelope_pack(&r->envelope, &bytes);
	mu_hash_bytes(bytes.data, bytes.len, &request);
	mu_buf_reset(received);
	int code = link->exchange(link, (struct mu_view){bytes.data, bytes.len}, effect, received, err);

	if (!code)
		code = envelope_parse((struct mu_view){received->data, received->len}, ret_reply, err);
	if (code)
		return code;
	if (!ret_reply->has_cluster_sig)
		return mu_fail(
		    err, MU_EBUSY,
		    "%s answers without TLS, and has not proven to be a controller of release 0.7.0; it is "
		    "overloaded, or something on the network interferes",
		    link->address);
	struct mu_hash answer = previous_answer(&request, ret_reply);

	auth_rotation_learn(r->cluster_public, envelope_view(ret_reply->rotations));
	auth_rotation_current(r->cluster_public, r->cluster_public);
	if (!previous_is_signed(ret_reply->cluster_sig, &answer, r->cluster_public))
		return mu_fail_cause(err, MU_EAUTH, MU_CAUSE_CLUSTER_KEY,
				     "the reply is not signed by this cluster's key");
	return 0;
}

static int probe(struct dialog_link *link, const struct auth_keys *keys, struct mu_buf *received,
		 struct mu_err *err)
{
	MU_CLEANUP(request_done) struct request r;
	Mu__Envelope reply;

	request_init(&r, keys);
	ENVELOPE_SET(&r.envelope, munge,
		     ((struct mu_view){(const uint8_t *)PREVIOUS_PROBE, strlen(PREVIOUS_PROBE)}));
	int code = seal_body(&r, (struct mu_view){0}, err);

	if (!code)
		code = send_request(link, &r, DIALOG_NO_EFFECT, received, &reply, err);
	link->is_checked = code == 0;
	return code;
}

int previous_exchange(struct dialog_link *link, const struct auth_keys *keys,
		      const struct auth_sender *sender, struct mu_view body, struct mu_buf *received,
		      struct mu_arena *arena, struct mu_view *ret_body, struct mu_err *err)
{
	if (sender->join)
		return mu_fail(
		    err, MU_EVERSION,
		    "the controller at %s has no TLS; upgrade it before a controller of this release joins",
		    link->address);
	int code = link->is_checked ? 0 : probe(link, keys, received, err);

	if (code)
		return code;
	MU_CLEANUP(request_done) struct request r;
	Mu__Envelope reply;

	request_init(&r, keys);
	code = sender->node ? seal_as_node(&r, keys, sender->node, body, err)
			    : seal_as_user(&r, sender->bearer, body, err);
	if (!code)
		code = send_request(link, &r, DIALOG_MAY_ACT, received, &reply, err);
	if (code)
		return code;
	if (!previous_box_open(r.reply_secret, &(struct mu_hash){0}, envelope_view(reply.sealed), arena,
			       ret_body))
		return mu_fail(err, MU_EAUTH, "cannot decrypt the reply");
	return 0;
}
