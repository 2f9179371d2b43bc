/* Both halves of the protocol of release 0.7.0, in memory. cluster/release_upgrade checks them against that release. */
#include <criterion/criterion.h>
#include <sodium.h>
#include <string.h>

#include "log/auth/auth_jwt.h"
#include "log/os/clock.h"
#include "log/previous/sealed.h"
#include "log/previous/sealed_box.h"

static const struct wire_peer peer = {.address = "127.0.0.1:1"};
static const struct mu_view question = {(const uint8_t *)"a secret question", 17};

static struct {
	struct auth_keys keys;
	uint8_t enrolled[32];
	bool is_previous_release; /* it signs its refusal of a probe */
	struct mu_buf last;	  /* the last message that may have acted */
	struct auth_who who;
	int code;
} server;
static struct auth_keys client;
static struct mu_arena arena;

static int find_key(void *arg, const char *node, uint8_t ret[32])
{
	memcpy(ret, server.enrolled, sizeof server.enrolled);
	return strcmp(node, "n1") == 0 ? 0 : MU_ENOENT;
}

static int verify(struct mu_view message, int64_t now_usec, struct auth_who *ret_who,
		  struct mu_view *ret_body)
{
	const struct auth_verifier verifier = {&server.keys, now_usec, find_key, NULL, &arena};

	return previous_verify(&verifier, message, &peer, ret_who, ret_body, NULL);
}

static int echo(struct dialog_link *link, struct mu_view message, enum dialog_effect effect,
		struct mu_buf *out, struct mu_err *err)
{
	struct mu_view body = {0};

	server.code = verify(message, clock_wall_usec(), &server.who, &body);
	if (effect == DIALOG_MAY_ACT) {
		mu_buf_reset(&server.last);
		mu_buf_add(&server.last, message.data, message.len);
	} else if (server.is_previous_release) {
		server.who.previous.sign_reply = true;
		mu_hash_bytes(message.data, message.len, &server.who.previous.request);
	}
	if (server.who.previous.sign_reply)
		previous_seal_reply(&server.keys, &server.who.previous, body, out);
	else
		auth_reply_pack(body, out);
	return 0;
}

static int ask(const struct auth_sender *sender)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf received = {0};
	struct dialog_link link = {
	    .address = "tcp://127.0.0.1:2", .transport = DIALOG_PLAIN, .exchange = echo};
	struct mu_view reply = {0};
	int code = previous_exchange(&link, &client, sender, question, &received, &arena, &reply, NULL);

	if (!code && !server.code)
		cr_assert(reply.len == question.len && memcmp(reply.data, question.data, reply.len) == 0);
	return code;
}

static void set_up(void)
{
	cr_assert(sodium_init() >= 0);
	crypto_sign_keypair(server.keys.cluster_public, server.keys.cluster_secret);
	crypto_sign_keypair(client.node_public, client.node_secret);
	memcpy(client.cluster_public, server.keys.cluster_public, 32);
	memcpy(server.enrolled, client.node_public, 32);
	server.keys.has_secret = server.is_previous_release = client.has_public = client.has_node = true;
}

static void tear_down(void)
{
	mu_buf_free(&server.last);
	mu_arena_free(&arena);
}

TestSuite(previous, .init = set_up, .fini = tear_down);

/* No change of the last request passes as protected, and neither does the request itself when it is old. */
static void check_last_request(void)
{
	struct mu_view message = {server.last.data, server.last.len}, body;
	int64_t now_usec = clock_wall_usec();
	struct auth_who who;

	cr_assert_null(memmem(message.data, message.len, question.data, question.len));
	for (size_t i = 0; i < message.len; i++) {
		server.last.data[i] ^= 1;
		cr_assert(verify(message, now_usec, &who, &body) != 0 || !who.previous.is_protected,
			  "byte %zu", i);
		server.last.data[i] ^= 1;
	}
	cr_assert_eq(verify(message, now_usec, &who, &body), 0);
	cr_assert(who.previous.is_protected);
	cr_assert_eq(verify(message, now_usec + AUTH_WINDOW_SEC * INT64_C(2000000), &who, &body), MU_EAUTH);
}

Test(previous, a_node_proves_its_own_key)
{
	cr_assert_eq(ask(&(struct auth_sender){.node = "n1"}), 0);
	cr_assert(server.code == 0 && server.who.is_node);
	check_last_request();
	cr_assert_eq(ask(&(struct auth_sender){.node = "n2"}), 0);
	cr_assert_eq(server.code, MU_EAUTH);
	crypto_sign_keypair(client.node_public, client.node_secret);
	cr_assert_eq(ask(&(struct auth_sender){.node = "n1"}), 0);
	cr_assert_eq(server.code, MU_EAUTH);
}

Test(previous, a_token_names_its_user)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf token = {0};
	int64_t now_sec = clock_wall_usec() / 1000000;
	struct auth_jwt jwt;

	auth_jwt_init(&jwt);
	server.keys.tokens = &jwt.checker;
	auth_jwt_issue(&jwt, server.keys.cluster_secret,
		       &(struct auth_jwt_claims){1234, "ann", now_sec, now_sec + 3600, 0, 0}, &token);
	cr_assert_eq(ask(&(struct auth_sender){.bearer = &(struct auth_bearer){(char *)token.data, "bob"}}),
		     0);
	cr_assert(server.code == 0 && server.who.uid == 1234);
	cr_assert_str_eq(server.who.as_user, "bob");
	check_last_request();
}

/* Somebody on the network hides a controller's TLS, and passes the plain bytes on. */
Test(previous, a_client_cannot_be_made_to_give_up_tls)
{
	server.is_previous_release = false;
	cr_assert_eq(ask(&(struct auth_sender){.node = "n1"}), MU_EBUSY);
	server.is_previous_release = true;
	crypto_sign_keypair(server.keys.cluster_public, server.keys.cluster_secret);
	cr_assert_eq(ask(&(struct auth_sender){.node = "n1"}), MU_EAUTH);
	cr_assert_eq(server.last.len, 0, "the request was sent");
}
