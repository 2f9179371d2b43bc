/* log/previous/sealed_box.c: see sealed_box.h. */
#include "log/previous/sealed_box.h"

#include <endian.h>
#include <sodium.h>
#include <string.h>

#include "log/auth/auth_parts.h"

static void begin(struct mu_hasher *h, const char *label)
{
	mu_hasher_init(h);
	mu_hasher_add(h, label, strlen(label));
}

static struct mu_hash finish(struct mu_hasher *h)
{
	struct mu_hash hash;

	mu_hasher_done(h, &hash);
	return hash;
}

static void add_sender(struct mu_hasher *h, const Mu__Envelope *e)
{
	static const uint8_t no_key[crypto_box_PUBLICKEYBYTES];
	uint32_t len = htole32((uint32_t)e->node.len);
	uint64_t time = htole64((uint64_t)e->node_time_usec);

	mu_hasher_add(h, &len, sizeof len);
	mu_hasher_add(h, e->node.data, e->node.len);
	mu_hasher_add(h, &time, sizeof time);
	mu_hasher_add(h, e->reply_key.len == sizeof no_key ? e->reply_key.data : no_key, sizeof no_key);
}

static void add_is_sealed(struct mu_hasher *h, const Mu__Envelope *e)
{
	uint8_t is_sealed = e->has_sealed;

	mu_hasher_add(h, &is_sealed, 1);
}

static void add_content(struct mu_hasher *h, const Mu__Envelope *e)
{
	ProtobufCBinaryData content = e->has_sealed ? e->sealed : e->body;
	struct mu_hash hash;

	mu_hash_bytes(content.data, content.len, &hash);
	mu_hasher_add(h, hash.b, sizeof hash.b);
}

struct mu_hash previous_mark(const Mu__Envelope *request)
{
	struct mu_hasher h;

	begin(&h, "muster-request-1");
	add_is_sealed(&h, request);
	add_sender(&h, request);
	add_content(&h, request);
	return finish(&h);
}

struct mu_hash previous_answer(const struct mu_hash *request, const Mu__Envelope *reply)
{
	struct mu_hasher h;

	begin(&h, "muster-answer-1");
	mu_hasher_add(&h, request->b, sizeof request->b);
	add_is_sealed(&h, reply);
	add_content(&h, reply);
	return finish(&h);
}

struct mu_hash previous_request_prefix(const Mu__Envelope *request)
{
	struct mu_hasher h;

	begin(&h, "muster-seal-1");
	add_sender(&h, request);
	return finish(&h);
}

bool previous_box_seal(const uint8_t to[32], const struct mu_hash *prefix, struct mu_view body,
		       struct mu_buf *out)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf plain = {0};

	auth__sodium();
	mu_buf_add(&plain, prefix->b, sizeof prefix->b);
	mu_buf_add(&plain, body.data, body.len);
	int rc =
	    crypto_box_seal(mu_buf_grow(out, plain.len + crypto_box_SEALBYTES), plain.data, plain.len, to);

	sodium_memzero(plain.data, plain.len);
	return rc == 0;
}

bool previous_box_seal_to_cluster(const uint8_t cluster_public[32], const struct mu_hash *prefix,
				  struct mu_view body, struct mu_buf *out)
{
	uint8_t to[crypto_box_PUBLICKEYBYTES];

	return crypto_sign_ed25519_pk_to_curve25519(to, cluster_public) == 0 &&
	       previous_box_seal(to, prefix, body, out);
}

bool previous_box_open(const uint8_t secret[32], const struct mu_hash *prefix, struct mu_view box,
		       struct mu_arena *arena, struct mu_view *ret_body)
{
	uint8_t public_key[crypto_box_PUBLICKEYBYTES];

	if (box.len < crypto_box_SEALBYTES + sizeof prefix->b)
		return false;
	size_t len = box.len - crypto_box_SEALBYTES;
	uint8_t *plain = mu_arena_alloc(arena, len + 3);

	auth__sodium();
	if (crypto_scalarmult_base(public_key, secret) != 0 ||
	    crypto_box_seal_open(plain, box.data, box.len, public_key, secret) != 0 ||
	    sodium_memcmp(plain, prefix->b, sizeof prefix->b) != 0)
		return false;
	*ret_body = (struct mu_view){plain + sizeof prefix->b, len - sizeof prefix->b};
	return true;
}

bool previous_box_open_as_cluster(const struct auth_keys *keys, const struct mu_hash *prefix,
				  struct mu_view box, struct mu_arena *arena, struct mu_view *ret_body)
{
	uint8_t secret[crypto_box_SECRETKEYBYTES];
	bool opens = keys && keys->has_secret &&
		     crypto_sign_ed25519_sk_to_curve25519(secret, keys->cluster_secret) == 0 &&
		     previous_box_open(secret, prefix, box, arena, ret_body);

	sodium_memzero(secret, sizeof secret);
	return opens;
}

bool previous_is_signed(ProtobufCBinaryData signature, const struct mu_hash *hash, const uint8_t key[32])
{
	auth__sodium();
	return signature.len == crypto_sign_BYTES &&
	       crypto_sign_verify_detached(signature.data, hash->b, sizeof hash->b, key) == 0;
}

bool previous_is_recent(int64_t made_usec, int64_t now_usec)
{
	const int64_t window_usec = AUTH_WINDOW_SEC * INT64_C(1000000);

	return made_usec >= now_usec - window_usec && made_usec <= now_usec + window_usec;
}
