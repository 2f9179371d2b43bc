/* log/previous/key_request.c: see key_request.h. */
#include "log/previous/key_request.h"

#include <assert.h>
#include <sodium.h>
#include <string.h>

#include "log/auth/auth_parts.h"

#define MAGIC "MUSTKEY1"

enum {
	MAGIC_BYTES = sizeof MAGIC - 1,
	KEY_BYTES = 32,
	CREDENTIAL_MAX = 4096,
	STATUS_KEY = 0,
	STATUS_REFUSED = 1 /* plus the enum mu_cause */
};

struct exchange {
	uint8_t nonce[KEY_BYTES], secret[KEY_BYTES];
};

/* What a credential proves. KEY is NULL in a request. */
static void make_mark(const uint8_t *nonce, const uint8_t *key, struct mu_hash *ret)
{
	const char *label = key ? "muster-key-reply-1" : "muster-key-request-1";
	struct mu_hasher hasher;

	mu_hasher_init(&hasher);
	mu_hasher_add(&hasher, label, strlen(label));
	mu_hasher_add(&hasher, nonce, KEY_BYTES);
	if (key)
		mu_hasher_add(&hasher, key, KEY_BYTES);
	mu_hasher_done(&hasher, ret);
}

bool previous_is_key_request(struct mu_view request)
{
	return request.len > MAGIC_BYTES && memcmp(request.data, MAGIC, MAGIC_BYTES) == 0;
}

static struct mu_view skip(struct mu_view view, size_t bytes)
{
	assert(bytes <= view.len);
	return (struct mu_view){view.data + bytes, view.len - bytes};
}

/* ---- server ---- */

/* A replayed request is answered too: only the owner of the nonce can open the reply. */
static int seal_key(const struct auth_keys *keys, struct mu_view request, struct mu_buf *out,
		    struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf plain = {0};
	struct mu_hash mark;
	uint32_t uid = 0, gid = 0;
	bool replayed = false;

	if (request.len <= KEY_BYTES || request.len > KEY_BYTES + CREDENTIAL_MAX)
		return mu_fail(err, MU_EPROTO, "malformed key request");
	if (!keys->has_secret)
		return mu_fail_cause(err, MU_EAUTH, MU_CAUSE_CLUSTER_KEY, "the server has no cluster key");
	make_mark(request.data, NULL, &mark);
	int code = auth__munge_decode(skip(request, KEY_BYTES), &mark, &uid, &gid, &replayed, err);
	if (code)
		return code;
	mu_buf_add(&plain, keys->cluster_public, KEY_BYTES);
	make_mark(request.data, keys->cluster_public, &mark);
	code = auth__munge_encode_for(&mark, uid, &plain, err);
	if (code)
		return code;
	auth__sodium();
	if (crypto_box_seal(mu_buf_grow(out, plain.len + crypto_box_SEALBYTES), plain.data, plain.len,
			    request.data))
		return mu_fail(err, MU_EPROTO, "malformed key request");
	return 0;
}

void previous_answer_key_request(const struct auth_keys *keys, const char *refusal, struct mu_view request,
				 struct mu_buf *out)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf sealed = {0};
	struct mu_err err = {0};
	int code = refusal ? mu_fail(&err, MU_EVERSION, "%s", refusal)
			   : seal_key(keys, skip(request, MAGIC_BYTES), &sealed, &err);
	uint8_t status = code ? STATUS_REFUSED + err.cause : STATUS_KEY;

	mu_buf_add(out, MAGIC, MAGIC_BYTES);
	mu_buf_add(out, &status, 1);
	if (code)
		mu_buf_str(out, err.text);
	else
		mu_buf_add(out, sealed.data, sealed.len);
}

/* ---- client ---- */

static int open_reply(const char *server, const struct exchange *x, struct mu_view reply,
		      uint8_t ret_public[32], uint32_t *ret_uid, struct mu_err *err)
{
	uint8_t plain[KEY_BYTES + CREDENTIAL_MAX];
	struct mu_hash mark;
	uint32_t gid = UINT32_MAX;
	bool replayed = false;

	if (!previous_is_key_request(reply))
		return auth__report_no_key(server, err);
	struct mu_view rest = skip(reply, MAGIC_BYTES + 1);
	if (reply.data[MAGIC_BYTES] != STATUS_KEY)
		return auth__report_key_refusal(server, reply.data[MAGIC_BYTES] - STATUS_REFUSED, rest, err);
	if (rest.len <= crypto_box_SEALBYTES + KEY_BYTES || rest.len > crypto_box_SEALBYTES + sizeof plain ||
	    crypto_box_seal_open(plain, rest.data, rest.len, x->nonce, x->secret))
		return mu_fail_cause(err, MU_EAUTH, MU_CAUSE_CLUSTER_KEY,
				     "the cluster key from %s does not answer this request", server);
	make_mark(x->nonce, plain, &mark);
	struct mu_view credential = {plain + KEY_BYTES, rest.len - crypto_box_SEALBYTES - KEY_BYTES};
	int code = auth__munge_decode(credential, &mark, ret_uid, &gid, &replayed, err);
	if (code) {
		mu_wrap(err, "checking the cluster key from %s", server);
		return code;
	}
	memcpy(ret_public, plain, KEY_BYTES);
	return 0;
}

int previous_discover_server(struct dialog_link *link, uint8_t ret_public[32], uint32_t *ret_uid,
			     struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf request = {0}, reply = {0};
	struct exchange x;
	struct mu_hash mark;

	auth__sodium();
	crypto_box_keypair(x.nonce, x.secret);
	make_mark(x.nonce, NULL, &mark);
	mu_buf_add(&request, MAGIC, MAGIC_BYTES);
	mu_buf_add(&request, x.nonce, KEY_BYTES);
	int code = auth__munge_encode(&mark, &request, err);

	if (!code)
		code = link->exchange(link, (struct mu_view){request.data, request.len}, DIALOG_NO_EFFECT,
				      &reply, err);
	if (code)
		return code;
	return open_reply(link->address, &x, (struct mu_view){reply.data, reply.len}, ret_public, ret_uid,
			  err);
}
