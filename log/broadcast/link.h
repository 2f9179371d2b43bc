/* log/broadcast/link.h: the connection between a sender and a receiver of a broadcast.
 *
 * The sender connects to an agent as srun does, and sends a StepAsk with the field broadcast. The agent
 * passes the connection to a receiver, and these channels of STREAM_BROADCAST follow:
 *
 *   <- ACCEPTED       the destination can be written
 *   -> BLOCK or LZ4   the file, in order
 *   <- FAILURES       Mu__BroadcastReport, at any time: the nodes of the subtree that have failed so far
 *   <- STORED         Mu__BroadcastReport: every node of the subtree has the whole file, or is listed as failed
 *   -> COMMIT         move it to the destination
 *   <- COMMITTED      Mu__BroadcastReport
 *
 * Both sides send STREAM_PING while they have nothing else to send. A receiver that gives up sends STREAM_REFUSED,
 * marked as busy if the cause is its sender's silence. A link belongs to one thread. */
#ifndef LOG_BROADCAST_LINK_H
#define LOG_BROADCAST_LINK_H

#include "log/net/stream.h"
#include "proto/schema/wire.pb-c.h"

enum broadcast_channel {
	BROADCAST_ACCEPTED = 1,
	BROADCAST_BLOCK,
	BROADCAST_LZ4,
	BROADCAST_STORED,
	BROADCAST_COMMIT,
	BROADCAST_COMMITTED,
	BROADCAST_FAILURES,
};

enum { BROADCAST_BLOCK_MIN = 1024, BROADCAST_BLOCK_MAX = STREAM_MAX, BROADCAST_TICK_MSEC = 250 };

/* Set the first three members, and zero the others. */
struct broadcast_link {
	int fd;
	int wake_fd; /* ends a wait while it is readable; -1: none */
	uint32_t timeout_sec;
	struct stream_reader reader;
	struct mu_buf out, message;
	size_t sent;
	bool is_message_whole;
	int64_t silent_usec, polled_usec, pinged_usec;
};

void broadcast_link_close(struct broadcast_link *link);

/* Sends queued output, and waits up to WAIT_MSEC for a message or for the output to drain. RET has kind 0 if no message
 * came, and is valid until the next call. Returns 0, MU_ECONNECT, MU_EPROTO, MU_EAUTH, or MU_ETIMEOUT if the peer has been
 * silent for the timeout. Pauses of the caller do not count toward that. */
int broadcast_link_poll(struct broadcast_link *link, int wait_msec, struct stream_frame *ret,
			struct mu_err *err);

/* Sends a ping if one is due. */
void broadcast_link_ping(struct broadcast_link *link);
/* These two only queue. MESSAGE may be NULL. A block that compression does not shorten goes as it is. */
void broadcast_link_put(struct broadcast_link *link, uint8_t kind, uint16_t channel,
			const ProtobufCMessage *message);
void broadcast_link_put_block(struct broadcast_link *link, struct mu_view block, bool compress);

/* The file's bytes in MESSAGE, which may be expanded into SCRATCH. Empty if MESSAGE is not a valid block. */
struct mu_view broadcast_block_decode(const struct stream_frame *message,
				      uint8_t scratch[BROADCAST_BLOCK_MAX]);

static inline bool broadcast_message_is(const struct stream_frame *message, enum broadcast_channel channel)
{
	return message->kind == STREAM_BROADCAST && message->channel == channel;
}

#endif
