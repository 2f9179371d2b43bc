/* Both ends of a TLS connection in memory. */
#include "log/net/tls.h"

#include <criterion/criterion.h>
#include <sodium.h>
#include <string.h>

struct pair {
	uint8_t server_public[32], server_secret[64], client_public[32], client_secret[64];
	struct tls_server *listener;
	struct tls *server, *client;
	struct mu_buf up, down;	      /* bytes on their way */
	struct mu_buf heard, replied; /* the text that the server and the client have got */
	struct mu_buf recording;      /* all that the client has sent */
};

/* Delivers WIRE in pieces of STEP bytes. */
static int deliver(struct tls *to, struct mu_buf *wire, size_t step, struct mu_buf *text, struct mu_buf *out)
{
	int code = 0;

	for (size_t at = 0; at < wire->len && !code; at += step) {
		size_t len = wire->len - at < step ? wire->len - at : step;

		code = tls_receive(to, (struct mu_view){wire->data + at, len}, text, out, NULL);
	}
	mu_buf_reset(wire);
	return code;
}

static int settle(struct pair *p, size_t step)
{
	int code = 0;

	while (!code && (p->up.len || p->down.len)) {
		mu_buf_add(&p->recording, p->up.data, p->up.len);
		code = deliver(p->server, &p->up, step, &p->heard, &p->down);
		if (!code)
			code = deliver(p->client, &p->down, step, &p->replied, &p->up);
	}
	return code;
}

static int pair_open(struct pair *p, bool has_client_key, bool needs_client_key, size_t step)
{
	cr_assert(sodium_init() >= 0);
	crypto_sign_keypair(p->server_public, p->server_secret);
	crypto_sign_keypair(p->client_public, p->client_secret);
	cr_assert_eq(tls_server_new(p->server_secret, needs_client_key, &p->listener, NULL), 0);
	p->server = tls_accept(p->listener);
	cr_assert_eq(tls_client_new(has_client_key ? p->client_secret : NULL, &p->client, NULL), 0);
	cr_assert_eq(tls_receive(p->client, (struct mu_view){0}, &p->replied, &p->up, NULL), 0);
	cr_assert_eq(p->up.data[0], TLS_FIRST_BYTE);
	cr_assert_null(tls_channel(p->client));
	return settle(p, step);
}

static void pair_close(struct pair *p)
{
	tls_free(p->client);
	tls_free(p->server);
	tls_server_free(p->listener);
	mu_buf_free(&p->up);
	mu_buf_free(&p->down);
	mu_buf_free(&p->heard);
	mu_buf_free(&p->replied);
	mu_buf_free(&p->recording);
}

static void client_says(struct pair *p, const char *text)
{
	cr_assert_eq(tls_send(p->client, (struct mu_view){(const uint8_t *)text, strlen(text)}, &p->up, NULL),
		     0);
}

Test(tls, each_side_learns_the_key_of_the_other)
{
	MU_CLEANUP(pair_close) struct pair p = {0}, other = {0};

	cr_assert_eq(pair_open(&p, true, true, SIZE_MAX / 2), 0);
	cr_assert_eq(pair_open(&other, true, false, 1), 0);
	cr_assert_arr_eq(tls_channel(p.client)->peer_key, p.server_public, 32);
	cr_assert_arr_eq(tls_channel(p.server)->peer_key, p.client_public, 32);
	cr_assert_arr_eq(tls_channel(other.server)->peer_key, other.client_public, 32);
	cr_assert_arr_eq(tls_channel(p.client)->binding, tls_channel(p.server)->binding, TLS_BINDING_BYTES);
	cr_assert_arr_neq(tls_channel(p.client)->binding, tls_channel(other.client)->binding,
			  TLS_BINDING_BYTES);
}

Test(tls, a_client_needs_a_key_only_if_the_server_says_so)
{
	MU_CLEANUP(pair_close) struct pair open = {0}, strict = {0};

	cr_assert_eq(pair_open(&open, false, false, 100), 0);
	cr_assert_not(tls_channel(open.server)->has_peer_key);
	cr_assert_eq(pair_open(&strict, false, true, 100), MU_EPROTO);
	cr_assert_null(tls_channel(strict.server));
}

Test(tls, text_arrives_whole_however_it_is_cut)
{
	static const size_t steps[] = {1, 7, TLS_RECORD_BYTES, 1 << 20};
	static uint8_t text[100000];

	for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
		MU_CLEANUP(pair_close) struct pair p = {0};

		cr_assert_eq(pair_open(&p, false, false, steps[i]), 0);
		randombytes_buf(text, sizeof text);
		cr_assert_eq(tls_send(p.server, (struct mu_view){text, sizeof text}, &p.down, NULL), 0);
		cr_assert_null(memmem(p.down.data, p.down.len, text, 16));
		cr_assert_eq(settle(&p, steps[i]), 0);
		cr_assert_eq(p.replied.len, sizeof text);
		cr_assert_arr_eq(p.replied.data, text, sizeof text);
	}
}

Test(tls, an_altered_record_is_not_delivered)
{
	MU_CLEANUP(pair_close) struct pair p = {0};

	cr_assert_eq(pair_open(&p, true, false, 1000), 0);
	client_says(&p, "cancel job 1");
	p.up.data[p.up.len / 2] ^= 1;
	cr_assert_eq(settle(&p, 1000), MU_EPROTO);
	cr_assert_eq(p.heard.len, 0);
}

Test(tls, a_recording_is_worthless_on_a_new_connection)
{
	MU_CLEANUP(pair_close) struct pair p = {0};

	cr_assert_eq(pair_open(&p, true, false, 1000), 0);
	client_says(&p, "cancel job 1");
	cr_assert_eq(settle(&p, 1000), 0);
	cr_assert_str_eq((char *)p.heard.data, "cancel job 1");
	mu_buf_reset(&p.heard);
	tls_free(p.server);
	p.server = tls_accept(p.listener);
	cr_assert_eq(deliver(p.server, &p.recording, 1000, &p.heard, &p.down), MU_EPROTO);
	cr_assert_null(tls_channel(p.server));
	cr_assert_eq(p.heard.len, 0);
}

Test(tls, an_endless_handshake_message_is_cut_off)
{
	MU_CLEANUP(pair_close) struct pair p = {0};
	/* A ClientHello of 16 MiB, in records of 1 KiB. */
	uint8_t record[5 + 1024] = {TLS_FIRST_BYTE, 3, 1, 4, 0, 1, 0xff, 0xff, 0xff};
	size_t sent = 0;

	cr_assert_eq(pair_open(&p, false, false, 1000), 0);
	tls_free(p.server);
	p.server = tls_accept(p.listener);
	while (tls_receive(p.server, (struct mu_view){record, sizeof record}, &p.heard, &p.down, NULL) == 0) {
		sent += sizeof record;
		cr_assert_leq(sent, 32768);
	}
}

Test(tls, many_small_records_are_no_overhead)
{
	MU_CLEANUP(pair_close) struct pair p = {0};

	cr_assert_eq(pair_open(&p, false, false, 1000), 0);
	for (int i = 0; i < 50000; i++)
		client_says(&p, "x");
	cr_assert_eq(settle(&p, 1000), 0);
	cr_assert_eq(p.heard.len, 50000);
}
