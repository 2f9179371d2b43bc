/* cli/tunnel/link.c: see link.h. */
#include "cli/tunnel/link.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "log/net/stream.h"

enum { CONNECTIONS_MAX = 4096, SPARE_FILES = 32, OTHERS_MAX = 4 };

struct connection {
	int in, out; /* -1 once that direction has ended */
	bool peer_sent_eof, peer_closed, closed;
	short in_events, out_events; /* of the last poll */
	struct mu_buf unwritten;
	struct stream_credit sending, receiving;
};

struct tunnel_link {
	int in, out;
	struct stream_reader reader;
	struct mu_buf unsent, request;
	tunnel_open_fn open_socket;
	void *arg;
	size_t count, capacity;
	size_t end; /* no connection has had a higher number */
	struct connection *connection[CONNECTIONS_MAX];
	struct pollfd watched[2 + OTHERS_MAX + 2 * CONNECTIONS_MAX];
	short *result[2 + OTHERS_MAX + 2 * CONNECTIONS_MAX]; /* where the events of each go */
	size_t watched_count;
};

static void set_nonblocking(int fd)
{
	(void)fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) | O_NONBLOCK);
}

struct tunnel_link *tunnel_link_new(int in, int out, tunnel_open_fn open_socket, void *arg)
{
	struct tunnel_link *link = calloc(1, sizeof *link);
	struct rlimit files = {0};

	if (!link)
		abort();
	link->in = in;
	link->out = out;
	link->open_socket = open_socket;
	link->arg = arg;
	(void)getrlimit(RLIMIT_NOFILE, &files);
	/* A connection has two entries for poll(2), which takes no more than the limit of open files. */
	link->capacity = MIN((MAX(files.rlim_cur, SPARE_FILES + 2) - SPARE_FILES) / 2, CONNECTIONS_MAX);
	set_nonblocking(in);
	set_nonblocking(out);
	return link;
}

/* Ends the direction *FD. The descriptor stays open if the direction OTHER still uses it. */
static void end_direction(int *fd, int other)
{
	if (*fd >= 0 && *fd != other)
		close(*fd);
	*fd = -1;
}

static void remove_connection(struct tunnel_link *link, size_t id)
{
	struct connection *c = link->connection[id];

	end_direction(&c->in, c->out);
	end_direction(&c->out, c->in);
	mu_buf_free(&c->unwritten);
	free(c);
	link->connection[id] = NULL;
	link->count--;
}

void tunnel_link_free(struct tunnel_link *link)
{
	if (!link)
		return;
	for (size_t id = 0; id < link->end; id++)
		if (link->connection[id])
			remove_connection(link, id);
	stream_reader_free(&link->reader);
	mu_buf_free(&link->unsent);
	mu_buf_free(&link->request);
	free(link);
}

size_t tunnel_link_count(const struct tunnel_link *link)
{
	return link->count;
}

bool tunnel_link_is_full(const struct tunnel_link *link)
{
	return link->count >= link->capacity;
}

static void add_connection(struct tunnel_link *link, size_t id, int in, int out)
{
	struct connection *c = link->connection[id] = calloc(1, sizeof *c);

	if (!c)
		abort();
	c->in = in;
	c->out = out;
	if (in >= 0) {
		set_nonblocking(in);
		set_nonblocking(out);
	}
	stream_credit_init(&c->sending, STREAM_CREDIT);
	stream_credit_init(&c->receiving, STREAM_CREDIT);
	link->count++;
	link->end = MAX(link->end, id + 1);
}

void tunnel_link_open(struct tunnel_link *link, int in, int out, struct mu_view request)
{
	uint16_t id = 0;

	assert(!tunnel_link_is_full(link));
	while (link->connection[id])
		id++;
	add_connection(link, id, in, out);
	stream_put(&link->unsent, STREAM_ATTACH, id, request.data, request.len);
}

/* ---- frames; these functions return false if the peer breaks the protocol ---- */

static bool take_request(struct tunnel_link *link, const struct stream_frame *frame)
{
	if (!link->open_socket || link->connection[frame->channel])
		return false;
	int complete = stream_join(&link->request, frame);

	if (complete != 1)
		return complete == 0;
	int fd = link->open_socket(link->arg, (struct mu_view){link->request.data, link->request.len});

	mu_buf_reset(&link->request);
	add_connection(link, frame->channel, fd, fd);
	return true;
}

static bool take_frame(struct tunnel_link *link, const struct stream_frame *frame)
{
	uint32_t bytes = 0;

	if (frame->channel >= CONNECTIONS_MAX)
		return false;
	if (frame->kind == STREAM_ATTACH)
		return take_request(link, frame);
	struct connection *c = link->connection[frame->channel];

	if (!c || c->peer_closed)
		return false;
	switch (frame->kind) {
	case STREAM_STDIN:
		if (stream_received(&c->receiving, (uint32_t)frame->payload.len))
			return false;
		if (frame->payload.len)
			mu_buf_add(&c->unwritten, frame->payload.data, frame->payload.len);
		else
			c->peer_sent_eof = true;
		return true;
	case STREAM_CREDIT_GRANT:
		return stream_get_u32(frame, &bytes) == 0 && stream_granted(&c->sending, bytes) == 0;
	case STREAM_OVER:
		c->peer_sent_eof = c->peer_closed = true;
		end_direction(&c->in, c->out);
		if (c->closed)
			remove_connection(link, frame->channel);
		return true;
	default:
		return false;
	}
}

static bool would_block(ssize_t result)
{
	return result < 0 && (errno == EAGAIN || errno == EINTR);
}

static bool read_link(struct tunnel_link *link)
{
	uint8_t chunk[STREAM_MAX];
	struct stream_frame frame;
	ssize_t len = read(link->in, chunk, sizeof chunk);
	int status;

	if (len <= 0)
		return would_block(len);
	stream_feed(&link->reader, chunk, (size_t)len);
	while ((status = stream_next(&link->reader, &frame)) > 0)
		if (!take_frame(link, &frame))
			return false;
	return status == 0;
}

static void drop_front(struct mu_buf *buf, size_t len)
{
	memmove(buf->data, buf->data + len, buf->len - len);
	buf->len -= len;
}

static bool write_link(struct tunnel_link *link)
{
	ssize_t len = write(link->out, link->unsent.data, link->unsent.len);

	if (len < 0)
		return would_block(len);
	drop_front(&link->unsent, (size_t)len);
	return true;
}

/* ---- connections ---- */

/* A program that no longer reads may still have an answer to be fetched, so only its input is dropped. */
static void write_connection(struct tunnel_link *link, uint16_t id, struct connection *c)
{
	ssize_t len = c->out >= 0 ? write(c->out, c->unwritten.data, c->unwritten.len) : 0;

	if (would_block(len))
		return;
	if (len < 0)
		end_direction(&c->out, c->in);
	size_t taken = c->out >= 0 ? (size_t)len : c->unwritten.len;
	uint32_t grant = stream_consumed(&c->receiving, (uint32_t)taken);

	drop_front(&c->unwritten, taken);
	if (grant)
		stream_put_u32(&link->unsent, STREAM_CREDIT_GRANT, id, grant);
}

static void read_connection(struct tunnel_link *link, uint16_t id, struct connection *c)
{
	uint8_t chunk[STREAM_MAX];
	ssize_t len = read(c->in, chunk, MIN(stream_may_send(&c->sending), sizeof chunk));

	if (would_block(len))
		return;
	if (len <= 0) {
		end_direction(&c->in, c->out);
		len = 0;
	}
	stream_sent(&c->sending, (uint32_t)len);
	stream_put(&link->unsent, STREAM_STDIN, id, chunk, (size_t)len);
}

static void serve_connection(struct tunnel_link *link, uint16_t id, struct connection *c)
{
	if (c->unwritten.len)
		write_connection(link, id, c);
	/* Only a writable socket is shut down: that would abort one that is still connecting. */
	if (c->out >= 0 && c->out_events && c->peer_sent_eof && !c->unwritten.len) {
		(void)shutdown(c->out, SHUT_WR);
		end_direction(&c->out, c->in);
	}
	if (c->in >= 0 && c->in_events)
		read_connection(link, id, c);
	if (c->in >= 0 || c->out >= 0)
		return;
	stream_put(&link->unsent, STREAM_OVER, id, NULL, 0);
	c->closed = true;
	if (c->peer_closed)
		remove_connection(link, id);
}

static void watch(struct tunnel_link *link, int fd, short events, bool wanted, short *result)
{
	*result = 0;
	if (fd < 0 || !wanted)
		return;
	link->result[link->watched_count] = result;
	link->watched[link->watched_count++] = (struct pollfd){.fd = fd, .events = events};
}

static void watch_connection(struct tunnel_link *link, struct connection *c)
{
	/* Reading only when the link has drained keeps its buffer bounded. */
	bool reads = !link->unsent.len && stream_may_send(&c->sending);

	watch(link, c->in, POLLIN, reads, &c->in_events);
	watch(link, c->out, POLLOUT, c->unwritten.len || c->peer_sent_eof, &c->out_events);
}

bool tunnel_link_run_once(struct tunnel_link *link, struct pollfd *others, size_t count)
{
	short readable, writable;

	assert(count <= OTHERS_MAX);
	link->watched_count = 0;
	watch(link, link->in, POLLIN, true, &readable);
	watch(link, link->out, POLLOUT, link->unsent.len > 0, &writable);
	for (size_t i = 0; i < count; i++)
		watch(link, others[i].fd, others[i].events, true, &others[i].revents);
	for (size_t id = 0; id < link->end; id++)
		if (link->connection[id])
			watch_connection(link, link->connection[id]);
	if (poll(link->watched, link->watched_count, -1) < 0)
		return errno == EINTR;
	for (size_t i = 0; i < link->watched_count; i++)
		*link->result[i] = link->watched[i].revents;
	if (readable && !read_link(link))
		return false;
	for (size_t id = 0; id < link->end; id++)
		if (link->connection[id] && !link->connection[id]->closed)
			serve_connection(link, (uint16_t)id, link->connection[id]);
	return !link->unsent.len || write_link(link);
}
