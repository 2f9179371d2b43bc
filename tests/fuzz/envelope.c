/* tests/fuzz/envelope.c: the envelope of requests and replies. An input holds no valid credential, so only the
 * kernel's word may authenticate it. To get past authentication, it is also sent with valid credentials:
 * as the body of a node's request, and as the claims of a signed token. The MUNGE daemon is never contacted. */
#include <assert.h>
#include <sodium.h>
#include <string.h>

#include "log/auth/auth.h"
#include "log/auth/auth_jwt.h"
#include "log/auth/envelope.pb-c.h"
#include "tests/fuzz/fuzz.h"

static struct auth_keys keys;

static int find_node_key(void *arg, const char *node, uint8_t ret_public[32])
{
	memcpy(ret_public, keys.node_public, 32);
	return node[0] == 'x' ? MU_ENOENT : 0;
}

enum { NOW_USEC = 2000000, BASE64 = sodium_base64_VARIANT_URLSAFE_NO_PADDING };

static const uint8_t token_key[crypto_auth_hmacsha256_KEYBYTES] = {2};
static struct auth_jwt jwt;

static void make_keys(void)
{
	uint8_t seed[crypto_sign_SEEDBYTES] = {1};

	assert(sodium_init() >= 0);
	crypto_sign_seed_keypair(keys.cluster_public, keys.cluster_secret, seed);
	seed[0]++;
	crypto_sign_seed_keypair(keys.node_public, keys.node_secret, seed);
	keys.has_secret = keys.has_public = keys.has_node = true;
	auth_jwt_init(&jwt);
	jwt.checker.shared_key = (struct mu_view){token_key, sizeof token_key};
	keys.tokens = &jwt.checker;
	auth_munge_socket("/nonexistent/munge.socket");
}

static void verify(struct mu_view input, bool local, struct mu_arena *arena)
{
	const struct wire_peer peer = {.local = local, .uid = 77, .gid = 7, .address = "127.0.0.1:1"};
	MU_CLEANUP(mu_buf_free) struct mu_buf reply = {0};
	struct mu_err err = {0};
	struct mu_view body;
	struct auth_who who;

	if (auth_verify(&keys, input, &peer, 0, find_node_key, NULL, arena, &who, &body, &err))
		assert(*err.text && who.uid == UINT32_MAX && !who.is_node);
	else
		assert(local && who.uid == peer.uid && !who.is_node);
	(void)auth_seal_reply(&keys, &who, input, &reply, &err);
}

/* Whether REQUEST is accepted. If so, BODY must arrive unchanged, in both directions. */
static bool deliver(const struct mu_buf *request, const struct auth_sent *sent, struct mu_view body,
		    struct mu_arena *arena)
{
	const struct wire_peer peer = {.address = "127.0.0.1:1"};
	MU_CLEANUP(mu_buf_free) struct mu_buf reply = {0};
	struct mu_err err = {0};
	struct auth_who who;
	struct mu_view got;

	auth_seen_clear();
	if (auth_verify(&keys, (struct mu_view){request->data, request->len}, &peer, NOW_USEC, find_node_key,
			NULL, arena, &who, &got, &err)) {
		assert(*err.text && who.uid == UINT32_MAX && !who.is_node);
		return false;
	}
	assert(auth_seal_reply(&keys, &who, got, &reply, &err) == 0);
	assert(auth_open_reply(&keys, sent, (struct mu_view){reply.data, reply.len}, arena, &got, &err) == 0);
	assert(got.len == body.len && memcmp(got.data, body.data, body.len) == 0);
	return true;
}

static void send_as_node(struct mu_view body, struct mu_arena *arena)
{
	static const uint8_t binding_tag[] = {0x82, 0x41, crypto_auth_KEYBYTES};
	MU_CLEANUP(mu_buf_free) struct mu_buf request = {0};
	struct auth_sent sent;
	/* A body that begins with a binding key belongs to a user's credential, so a node may not send it. */
	bool is_bound = body.len >= sizeof binding_tag + crypto_auth_KEYBYTES &&
			memcmp(body.data, binding_tag, sizeof binding_tag) == 0;

	assert(auth_seal_node(&keys, "n1", NOW_USEC, body, &request, &sent, NULL) == 0);
	assert(deliver(&request, &sent, body, arena) == !is_bound);
}

static char *base64(const void *data, size_t len, struct mu_arena *arena)
{
	size_t size = sodium_base64_encoded_len(len, BASE64);

	return sodium_bin2base64(mu_arena_alloc(arena, size), size, data, len, BASE64);
}

static bool send_token(struct mu_view claims, struct mu_arena *arena)
{
	static const char header[] = "{\"alg\":\"HS256\",\"typ\":\"JWT\"}";
	MU_CLEANUP(mu_buf_free) struct mu_buf request = {0};
	char *text = mu_arena_printf(arena, "%s.%s", base64(header, strlen(header), arena),
				     base64(claims.data, claims.len, arena));
	uint8_t mac[crypto_auth_hmacsha256_BYTES];
	struct auth_sent sent;

	crypto_auth_hmacsha256(mac, (uint8_t *)text, strlen(text), token_key);
	/* Acting for another user selects the sealed form of the credential. */
	struct auth_bearer bearer = {mu_arena_printf(arena, "%s.%s", text, base64(mac, sizeof mac, arena)),
				     claims.len % 2 ? "other" : NULL};

	return auth_seal_token(&keys, &bearer, NOW_USEC, claims, &request, &sent, NULL) == 0 &&
	       deliver(&request, &sent, claims, arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct auth_sent sent = {.sealed = true, .credential = true};
	const struct mu_view input = {data, size};
	struct mu_arena arena = {0};
	struct mu_view body;

	if (!keys.has_secret) {
		static const uint8_t valid[] = "{\"sun\":\"root\",\"iat\":1,\"exp\":1000}";

		make_keys();
		assert(send_token((struct mu_view){valid, sizeof valid - 1}, &arena));
	}
	/* Public-key operations are slow, so only some inputs get them. */
	if (size && data[0] == '{')
		(void)send_token(input, &arena);
	else if (size % 16 == 1)
		send_as_node(input, &arena);
	verify(input, true, &arena);
	verify(input, false, &arena);
	assert(auth_open_reply(&keys, &sent, input, &arena, &body, NULL) != 0);
	(void)auth_open_reply(NULL, &sent, input, &arena, &body, NULL);
	mu_arena_free(&arena);
	return 0;
}

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed)
{
	if (seed % 2)
		return LLVMFuzzerMutate(data, size, max_size);
	return fuzz_mutate_message(&mu__envelope__descriptor, data, size, max_size, seed);
}
