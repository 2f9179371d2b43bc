/* tests/fuzz/envelope.c: the envelope of requests and replies. An input holds no valid credential, so only the
 * kernel's word, or a node's key in the handshake, may authenticate it. To get past authentication, it is also sent as
 * the claims of a signed token. The MUNGE daemon is never contacted. */
#include <assert.h>
#include <sodium.h>
#include <string.h>

#include "log/auth/auth.h"
#include "log/auth/auth_discover.h"
#include "log/auth/auth_jwt.h"
#include "log/auth/envelope.pb-c.h"
#include "log/previous/sealed.h"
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

static void verify(struct mu_view input, const struct wire_peer *peer, struct mu_arena *arena)
{
	const struct auth_verifier verifier = {&keys, NOW_USEC, find_node_key, NULL, arena};
	bool is_previous = previous_is_request(input, peer);
	MU_CLEANUP(mu_buf_free) struct mu_buf reply = {0};
	char node[AUTH_NODE_MAX + 1];
	struct mu_err err = {0};
	struct mu_view body;
	struct auth_who who;

	if ((is_previous ? previous_verify : auth_verify)(&verifier, input, peer, &who, &body, &err))
		assert(*err.text && who.uid == UINT32_MAX && !who.is_node);
	else if (who.is_node)
		assert(peer->channel.has_peer_key && who.node[0] != 'x');
	else
		assert(peer->local && who.uid == peer->uid);
	if (who.previous.sign_reply)
		previous_seal_reply(&keys, &who.previous, input, &reply);
	(void)auth_discover_answer(&keys, true, input, peer, &reply);
	(void)auth_discover_read_note(input, node);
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
	const struct wire_peer peer = {.address = "127.0.0.1:1", .has_tls = true};
	const struct auth_verifier verifier = {&keys, NOW_USEC, NULL, NULL, arena};
	struct auth_who who;
	struct mu_view body;

	crypto_auth_hmacsha256(mac, (uint8_t *)text, strlen(text), token_key);
	struct auth_bearer bearer = {mu_arena_printf(arena, "%s.%s", text, base64(mac, sizeof mac, arena)),
				     claims.len % 2 ? "other" : NULL};

	return auth_request_pack(&(struct auth_sender){.bearer = &bearer}, &peer.channel, claims, &request,
				 NULL) == 0 &&
	       auth_verify(&verifier, (struct mu_view){request.data, request.len}, &peer, &who, &body,
			   NULL) == 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct mu_view input = {data, size};
	struct mu_arena arena = {0};
	struct wire_peer peer = {.address = "127.0.0.1:1"};
	struct mu_view body;

	if (!keys.has_secret) {
		static const uint8_t valid[] = "{\"sun\":\"root\",\"iat\":1,\"exp\":1000}";

		make_keys();
		assert(send_token((struct mu_view){valid, sizeof valid - 1}, &arena));
	}
	if (size && data[0] == '{')
		(void)send_token(input, &arena);
	verify(input, &(struct wire_peer){.local = true, .uid = 77, .gid = 7, .address = "localhost"},
	       &arena);
	verify(input, &peer, &arena);
	peer.has_tls = true;
	verify(input, &peer, &arena);
	peer.channel.has_peer_key = true;
	memcpy(peer.channel.peer_key, keys.node_public, sizeof keys.node_public);
	verify(input, &peer, &arena);
	(void)auth_reply_unpack(input, &body, NULL);
	mu_arena_free(&arena);
	return 0;
}

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed)
{
	if (seed % 2)
		return LLVMFuzzerMutate(data, size, max_size);
	return fuzz_mutate_message(&mu__envelope__descriptor, data, size, max_size, seed);
}
