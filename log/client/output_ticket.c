/* log/client/output_ticket.c: see output_ticket.h. */
#include "log/client/output_ticket.h"

#include <string.h>

#include "log/auth/auth_box.h"
#include "log/auth/auth_rotation.h"
#include "proto/schema/pb.h"

static const char label[] = "muster-output-1";

bool output_ticket_issue(const struct auth_keys *keys, const uint8_t node_public[32], Mu__OutputOrder order,
			 struct mu_arena *arena, Mu__OutputGrant *grant)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf clear = {0}, ticket = {0};
	uint8_t key[AUTH_BOX_KEY_BYTES];

	if (!auth_box_shared_key(keys->cluster_secret, node_public, key))
		return false;
	order.has_key = grant->has_key = grant->has_ticket = true;
	order.key = grant->key =
	    (ProtobufCBinaryData){AUTH_BOX_KEY_BYTES, mu_arena_alloc(arena, AUTH_BOX_KEY_BYTES)};
	auth_box_new_key(order.key.data);
	mu_buf_str(&clear, label);
	mu_pb_pack(&order.base, &clear);
	auth_box_seal(key, &clear, &ticket);
	explicit_bzero(key, sizeof key);
	grant->ticket = (ProtobufCBinaryData){ticket.len, mu_arena_dup(arena, ticket.data, ticket.len)};
	return true;
}

Mu__OutputOrder *output_ticket_open(const struct auth_keys *keys, struct mu_view ticket,
				    struct mu_arena *arena)
{
	size_t label_len = strlen(label);
	uint8_t cluster_public[32], key[AUTH_BOX_KEY_BYTES];
	struct mu_view clear = {0};

	auth_rotation_current(keys->cluster_public, cluster_public);
	bool ok = keys->has_node && keys->has_public &&
		  auth_box_shared_key(keys->node_secret, cluster_public, key) &&
		  auth_box_open(key, ticket, arena, &clear);

	explicit_bzero(key, sizeof key);
	if (!ok || clear.len < label_len || memcmp(clear.data, label, label_len) != 0)
		return NULL;
	Mu__OutputOrder *order = (Mu__OutputOrder *)mu_pb_unpack(
	    &mu__output_order__descriptor, clear.data + label_len, clear.len - label_len, arena);

	return order && order->has_uid && order->path.len && order->key.len == AUTH_BOX_KEY_BYTES ? order
												  : NULL;
}

void output_piece_seal(const Mu__OutputOrder *order, const Mu__OutputPiece *piece, struct mu_buf *out)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf clear = {0};

	mu_pb_pack(&piece->base, &clear);
	auth_box_seal(order->key.data, &clear, out);
}

Mu__OutputPiece *output_piece_open(const Mu__OutputGrant *grant, struct mu_view answer,
				   struct mu_arena *arena)
{
	struct mu_view clear = {0};

	if (grant->key.len != AUTH_BOX_KEY_BYTES || !auth_box_open(grant->key.data, answer, arena, &clear))
		return NULL;
	return (Mu__OutputPiece *)mu_pb_unpack(&mu__output_piece__descriptor, clear.data, clear.len, arena);
}
