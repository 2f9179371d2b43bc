/* log/client/output_ticket.h: how a job's owner gets a piece of its output from a node, also after the job has ended.
 *
 *   client -> controller   OutputAsk
 *   controller -> client   OutputGrant: a ticket, a new key and the node's address
 *   client -> agent        STREAM_OUTPUT_ASK: the ticket
 *   node -> client         STREAM_OUTPUT: the answer
 *
 *   ticket = nonce 24 | crypto_box("muster-output-1" | OutputOrder), from the cluster's key to the node's
 *   answer = nonce 24 | crypto_secretbox(OutputPiece), with the new key
 *
 * The ticket has the user, the path, the offset and that key, so a client chooses none of them at the node. Whoever
 * replays a ticket gets an answer that they cannot read. The functions are thread-safe and do no I/O. */
#ifndef LOG_CLIENT_OUTPUT_TICKET_H
#define LOG_CLIENT_OUTPUT_TICKET_H

#include "log/auth/auth.h"
#include "proto/schema/wire.pb-c.h"

enum { OUTPUT_PIECE_BYTES = 128 << 10 };

/* Controller: draws a key for ORDER, and sets it and the ticket in GRANT, from ARENA. False if NODE_PUBLIC is no key. */
bool output_ticket_issue(const struct auth_keys *keys, const uint8_t node_public[32], Mu__OutputOrder order,
			 struct mu_arena *arena, Mu__OutputGrant *grant);

/* Agent: the order, in ARENA, with its path and key. NULL unless the cluster issued TICKET for this node. */
Mu__OutputOrder *output_ticket_open(const struct auth_keys *keys, struct mu_view ticket,
				    struct mu_arena *arena);

/* Node: appends the answer to OUT. */
void output_piece_seal(const Mu__OutputOrder *order, const Mu__OutputPiece *piece, struct mu_buf *out);

/* Client: the piece, in ARENA. NULL unless ANSWER is for GRANT. */
Mu__OutputPiece *output_piece_open(const Mu__OutputGrant *grant, struct mu_view answer,
				   struct mu_arena *arena);

#endif
