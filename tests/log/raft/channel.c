/* tests/log/raft/channel.c: both ends of a connection between controllers, in each protocol. */
#include <criterion/criterion.h>
#include <sodium.h>
#include <string.h>

#include "log/raft/channel.h"

enum { ROUNDS = 4, LONG_BYTES = 100000 };

struct end {
	struct channel_key *key;
	struct channel *channel;
	struct mu_buf text, out;
	struct mu_err err;
	int code;
};

static const struct peer_identity client_identity = {
    .cluster = {9}, .generation = 3, .id = 77, .purpose = 2, .name = "head1", .address = "192.0.2.1:6819"};
static const struct peer_identity server_identity = {.id = 78, .name = "head2"};

static struct end client, server;

static void make_key(struct end *e, uint8_t number)
{
	uint8_t seed[crypto_sign_SEEDBYTES] = {number}, public_key[32], secret[64];

	crypto_sign_seed_keypair(public_key, secret, seed);
	cr_assert_eq(channel_key_new(secret, &e->key, &e->err), 0, "%s", e->err.text);
}

static void end_done(struct end *e)
{
	channel_free(e->channel);
	channel_key_free(e->key);
	mu_buf_free(&e->text);
	mu_buf_free(&e->out);
	memset(e, 0, sizeof *e);
}

static void disconnect(void)
{
	end_done(&client);
	end_done(&server);
}

/* One byte at a time. */
static void deliver(struct end *from, struct end *to)
{
	for (size_t i = 0; i < from->out.len && !to->code; i++)
		to->code = channel_receive(to->channel, (struct mu_view){from->out.data + i, 1}, &to->text,
					   &to->out, &to->err);
	mu_buf_reset(&from->out);
}

static void connect_ends(bool previous, bool server_allows_previous, uint8_t server_key)
{
	make_key(&client, 1);
	make_key(&server, server_key);
	cr_assert_eq(channel_connect(client.key, &client_identity, previous, &client.channel, &client.err),
		     0);
	cr_assert_eq(
	    channel_receive(client.channel, (struct mu_view){0}, &client.text, &client.out, &client.err), 0);
	server.code = channel_accept(server.key, &server_identity, client.out.data[0], server_allows_previous,
				     &server.channel, &server.err);
	for (int round = 0; round < ROUNDS; round++) {
		deliver(&client, &server);
		deliver(&server, &client);
	}
}

static void check_transfer(struct end *from, struct end *to)
{
	static uint8_t bytes[LONG_BYTES];

	randombytes_buf(bytes, sizeof bytes);
	cr_assert_eq(
	    channel_encrypt(from->channel, (struct mu_view){bytes, sizeof bytes}, &from->out, &from->err), 0);
	cr_assert_null(memmem(from->out.data, from->out.len, bytes, 32));
	deliver(from, to);
	cr_assert_eq(to->text.len, sizeof bytes, "%s", to->err.text);
	cr_assert_arr_eq(to->text.data, bytes, sizeof bytes);
}

Test(channel, the_server_learns_of_a_client_that_has_admitted_it)
{
	for (int previous = 0; previous < 2; previous++) {
		connect_ends(previous, true, 1);
		cr_assert_eq(channel_is_previous(server.channel), previous);
		cr_assert_str_eq(channel_peer(client.channel)->name, "head2");
		cr_assert_null(channel_peer(server.channel));
		cr_assert_eq(channel_admit(client.channel, &client.out, &client.err), 0);
		check_transfer(&client, &server);
		const struct peer_identity *seen = channel_peer(server.channel);

		cr_assert(seen->cluster[0] == 9 && seen->generation == 3 && seen->id == 77 &&
			  seen->purpose == 2);
		cr_assert_str_eq(seen->address, client_identity.address);
		check_transfer(&server, &client);
		disconnect();
	}
}

Test(channel, another_key_learns_no_identity)
{
	for (int previous = 0; previous < 2; previous++) {
		connect_ends(previous, true, 2);
		cr_assert_eq(server.code, MU_EAUTH);
		cr_assert_eq(client.code, previous ? 0 : MU_EAUTH);
		cr_assert_not_null(strstr(server.err.text, "cluster.secret"));
		cr_assert(!channel_peer(client.channel) && !channel_peer(server.channel));
		disconnect();
	}
}

Test(channel, the_previous_protocol_must_be_allowed)
{
	connect_ends(true, false, 1);
	cr_assert_eq(server.code, MU_EPROTO);
	cr_assert_null(channel_peer(client.channel));
	disconnect();
}

Test(channel, altered_bytes_end_it)
{
	for (int previous = 0; previous < 2; previous++) {
		connect_ends(previous, true, 1);
		cr_assert_eq(channel_admit(client.channel, &client.out, &client.err), 0);
		cr_assert_eq(channel_encrypt(client.channel, (struct mu_view){(const uint8_t *)"entry", 5},
					     &client.out, &client.err),
			     0);
		client.out.data[client.out.len - 1] ^= 1;
		deliver(&client, &server);
		cr_assert_eq(server.code, MU_EPROTO);
		cr_assert_eq(server.text.len, 0);
		disconnect();
	}
}
