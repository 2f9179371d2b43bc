/* log/broadcast/link.c: see link.h. */
#include "log/broadcast/link.h"

#include <assert.h>
#include <errno.h>
#include <lz4.h>
#include <poll.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "log/os/clock.h"
#include "proto/schema/pb.h"

enum { TICK_USEC = BROADCAST_TICK_MSEC * 1000, PAUSE_USEC = 2 * TICK_USEC };

void broadcast_link_close(struct broadcast_link *link)
{
	if (link->fd >= 0)
		close(link->fd);
	link->fd = -1;
	stream_reader_free(&link->reader);
	mu_buf_free(&link->out);
	mu_buf_free(&link->message);
}

/* A broken connection is reported by the read, which first delivers the peer's reason. */
static void flush(struct broadcast_link *link)
{
	(void)stream_flush(link->fd, &link->reader, &link->out, &link->sent);
}

static int take_message(struct broadcast_link *link, struct stream_frame *ret, struct mu_err *err)
{
	struct stream_frame frame;
	int rc;

	while ((rc = stream_next(&link->reader, &frame)) == 1) {
		if (frame.kind == STREAM_PING)
			continue;
		if (link->is_message_whole)
			mu_buf_reset(&link->message);
		rc = stream_join(&link->message, &frame);
		if (rc < 0)
			break;
		link->is_message_whole = rc == 1;
		if (link->is_message_whole) {
			*ret = frame;
			ret->payload = (struct mu_view){link->message.data, link->message.len};
			return 0;
		}
	}
	if (rc == MU_EAUTH)
		return mu_fail(err, rc, "a message was altered in transit");
	return rc ? mu_fail(err, MU_EPROTO, "malformed message; check NodeAddr and Port") : 0;
}

static int receive(struct broadcast_link *link, struct mu_err *err)
{
	uint8_t bytes[STREAM_MAX];
	ssize_t len = recv(link->fd, bytes, sizeof bytes, MSG_DONTWAIT);

	if (len == 0 || (len < 0 && errno != EAGAIN && errno != EINTR))
		return mu_fail(err, MU_ECONNECT, "the connection was lost");
	int64_t now_usec = clock_mono_usec();

	if (len > 0) {
		link->silent_usec = 0;
		stream_feed(&link->reader, bytes, (size_t)len);
	} else if (link->polled_usec) {
		link->silent_usec += MIN(now_usec - link->polled_usec, PAUSE_USEC);
	}
	link->polled_usec = now_usec;
	if (link->silent_usec > link->timeout_sec * INT64_C(1000000))
		return mu_fail(err, MU_ETIMEOUT,
			       "no response for %u s; if the node is only slow, raise SBCAST_TIMEOUT",
			       link->timeout_sec);
	return 0;
}

int broadcast_link_poll(struct broadcast_link *link, int wait_msec, struct stream_frame *ret,
			struct mu_err *err)
{
	struct pollfd watched[] = {{link->fd, POLLIN, 0}, {link->wake_fd, POLLIN, 0}};

	assert(wait_msec >= 0 && wait_msec <= BROADCAST_TICK_MSEC);
	*ret = (struct stream_frame){0};
	int rc = take_message(link, ret, err);

	if (rc || ret->kind)
		return rc;
	if (link->out.len)
		watched[0].events |= POLLOUT;
	(void)poll(watched, 2, wait_msec);
	flush(link);
	rc = receive(link, err);
	return rc ? rc : take_message(link, ret, err);
}

void broadcast_link_ping(struct broadcast_link *link)
{
	int64_t now_usec = clock_mono_usec();

	if (now_usec - link->pinged_usec < TICK_USEC)
		return;
	link->pinged_usec = now_usec;
	if (!link->out.len)
		broadcast_link_put(link, STREAM_PING, 0, NULL);
	flush(link);
}

void broadcast_link_put(struct broadcast_link *link, uint8_t kind, uint16_t channel,
			const ProtobufCMessage *message)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf body = {0};

	if (message)
		mu_pb_pack(message, &body);
	stream_put(&link->out, kind, channel, body.data, body.len);
}

void broadcast_link_put_block(struct broadcast_link *link, struct mu_view block, bool compress)
{
	char packed[BROADCAST_BLOCK_MAX];
	int len = 0;

	assert(block.len > 0 && block.len <= sizeof packed);
	if (compress)
		len = LZ4_compress_default((const char *)block.data, packed, (int)block.len,
					   (int)block.len - 1);
	if (len > 0)
		stream_put(&link->out, STREAM_BROADCAST, BROADCAST_LZ4, packed, (size_t)len);
	else
		stream_put(&link->out, STREAM_BROADCAST, BROADCAST_BLOCK, block.data, block.len);
}

struct mu_view broadcast_block_decode(const struct stream_frame *message,
				      uint8_t scratch[BROADCAST_BLOCK_MAX])
{
	int len = 0;

	if (broadcast_message_is(message, BROADCAST_BLOCK))
		return message->payload;
	if (broadcast_message_is(message, BROADCAST_LZ4))
		len = LZ4_decompress_safe((const char *)message->payload.data, (char *)scratch,
					  (int)message->payload.len, BROADCAST_BLOCK_MAX);
	return (struct mu_view){scratch, (size_t)MAX(len, 0)};
}
