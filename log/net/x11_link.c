/* log/net/x11_link.c: see x11_link.h. */
#include "log/net/x11_link.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/alloc.h"

struct channel {
	int fd;		   /* -1 once STREAM_X11_CLOSE has been sent */
	bool peer_closed;  /* STREAM_X11_CLOSE has arrived */
	size_t slot;	   /* its entry among the watched ones; 0: none */
	struct mu_buf out; /* for FD */
	struct stream_credit sending, receiving;
};

struct x11_link {
	int fd;
	struct stream_reader reader;
	struct mu_buf out;
	size_t sent;
	x11_connect_fn connect_display;
	void *arg;
	struct channel *channel[X11_CHANNELS];
};

void x11_setup_make(const uint8_t start[X11_SETUP_KEPT], const uint8_t cookie[X11_COOKIE_BYTES],
		    uint8_t ret[X11_SETUP_BYTES])
{
	size_t low_byte = start[0] == 'B';

	memset(ret, 0, X11_SETUP_BYTES);
	memcpy(ret, start, X11_SETUP_KEPT);
	ret[X11_SETUP_KEPT + low_byte] = sizeof X11_AUTH_NAME - 1;
	ret[X11_SETUP_KEPT + 2 + low_byte] = X11_COOKIE_BYTES;
	memcpy(ret + X11_SETUP_HEADER, X11_AUTH_NAME, sizeof X11_AUTH_NAME);
	memcpy(ret + X11_SETUP_BYTES - X11_COOKIE_BYTES, cookie, X11_COOKIE_BYTES);
}

struct x11_link *x11_link_new(int fd, struct stream_reader *reader, struct mu_buf *out,
			      x11_connect_fn connect_display, void *arg)
{
	struct x11_link *link = mu_calloc(1, sizeof *link);

	link->fd = fd;
	link->reader = *reader;
	*reader = (struct stream_reader){0};
	if (out) {
		link->out = *out;
		*out = (struct mu_buf){0};
	}
	link->connect_display = connect_display;
	link->arg = arg;
	return link;
}

static void add_channel(struct x11_link *link, uint16_t id, int fd)
{
	struct channel *c = link->channel[id] = mu_calloc(1, sizeof *c);

	c->fd = fd;
	stream_credit_init(&c->sending, STREAM_CREDIT);
	stream_credit_init(&c->receiving, STREAM_CREDIT);
}

static void free_channel(struct x11_link *link, uint16_t id)
{
	struct channel *c = link->channel[id];

	if (!c)
		return;
	if (c->fd >= 0)
		close(c->fd);
	mu_buf_free(&c->out);
	free(c);
	link->channel[id] = NULL;
}

void x11_link_free(struct x11_link *link)
{
	if (!link)
		return;
	for (int id = 0; id < X11_CHANNELS; id++)
		free_channel(link, (uint16_t)id);
	close(link->fd);
	stream_reader_free(&link->reader);
	mu_buf_free(&link->out);
	free(link);
}

bool x11_link_open(struct x11_link *link, int fd, const uint8_t start[X11_SETUP_KEPT])
{
	for (int id = 0; id < X11_CHANNELS; id++) {
		if (link->channel[id])
			continue;
		add_channel(link, (uint16_t)id, fd);
		stream_put(&link->out, STREAM_X11_OPEN, (uint16_t)id, start, X11_SETUP_KEPT);
		return true;
	}
	return false;
}

static void close_socket(struct x11_link *link, uint16_t id)
{
	struct channel *c = link->channel[id];

	if (c->fd >= 0)
		close(c->fd);
	c->fd = -1;
	mu_buf_free(&c->out);
	stream_put(&link->out, STREAM_X11_CLOSE, id, NULL, 0);
}

static bool take_open(struct x11_link *link, const struct stream_frame *f)
{
	if (!link->connect_display || link->channel[f->channel] || f->payload.len != X11_SETUP_KEPT)
		return false;
	add_channel(link, f->channel, link->connect_display(link->arg, f->payload.data));
	if (link->channel[f->channel]->fd < 0)
		close_socket(link, f->channel);
	return true;
}

/* False if the peer breaks the protocol. */
static bool take_frame(struct x11_link *link, const struct stream_frame *f)
{
	uint32_t bytes = 0;

	if (f->channel >= X11_CHANNELS)
		return false;
	if (f->kind == STREAM_X11_OPEN)
		return take_open(link, f);
	struct channel *c = link->channel[f->channel];

	if (!c || c->peer_closed)
		return false;
	switch (f->kind) {
	case STREAM_X11_DATA:
		if (stream_received(&c->receiving, (uint32_t)f->payload.len))
			return false;
		if (c->fd >= 0)
			mu_buf_add(&c->out, f->payload.data, f->payload.len);
		return true;
	case STREAM_CREDIT_GRANT:
		return stream_get_u32(f, &bytes) == 0 && stream_granted(&c->sending, bytes) == 0;
	case STREAM_X11_CLOSE:
		c->peer_closed = true;
		if (c->fd < 0)
			free_channel(link, f->channel);
		return true;
	default:
		return false;
	}
}

static bool would_block(ssize_t n)
{
	return n < 0 && (errno == EAGAIN || errno == EINTR);
}

static bool read_link(struct x11_link *link, bool readable)
{
	uint8_t chunk[STREAM_MAX];
	struct stream_frame f;
	ssize_t n = readable ? recv(link->fd, chunk, sizeof chunk, MSG_DONTWAIT) : 0;
	int code;

	if (n > 0)
		stream_feed(&link->reader, chunk, (size_t)n);
	else if (readable && !would_block(n))
		return false;
	while ((code = stream_next(&link->reader, &f)) > 0)
		if (!take_frame(link, &f))
			return false;
	return code == 0;
}

static void write_socket(struct x11_link *link, uint16_t id)
{
	struct channel *c = link->channel[id];
	ssize_t n = send(c->fd, c->out.data, c->out.len, MSG_DONTWAIT | MSG_NOSIGNAL);

	if (would_block(n))
		return;
	/* A client that has gone may have left requests to read, so only its input is dropped. */
	size_t taken = n < 0 ? c->out.len : (size_t)n;
	uint32_t grant = stream_consumed(&c->receiving, (uint32_t)taken);

	memmove(c->out.data, c->out.data + taken, c->out.len - taken);
	c->out.len -= taken;
	if (grant)
		stream_put_u32(&link->out, STREAM_CREDIT_GRANT, id, grant);
}

static void read_socket(struct x11_link *link, uint16_t id)
{
	struct channel *c = link->channel[id];
	uint8_t chunk[STREAM_MAX];
	uint32_t allowed = stream_may_send(&c->sending);
	ssize_t n = recv(c->fd, chunk, allowed < sizeof chunk ? allowed : sizeof chunk, MSG_DONTWAIT);

	if (n > 0) {
		stream_sent(&c->sending, (uint32_t)n);
		stream_put(&link->out, STREAM_X11_DATA, id, chunk, (size_t)n);
	} else if (!would_block(n)) {
		close_socket(link, id);
	}
}

static void serve_channel(struct x11_link *link, uint16_t id, const struct pollfd *watched)
{
	struct channel *c = link->channel[id];

	if (!c || c->fd < 0)
		return;
	if (c->out.len)
		write_socket(link, id);
	if (c->peer_closed && !c->out.len) {
		close_socket(link, id);
		free_channel(link, id);
	} else if (!c->peer_closed && c->slot && (watched[c->slot].events & POLLIN) &&
		   (watched[c->slot].revents & ~POLLOUT)) {
		read_socket(link, id);
	}
}

size_t x11_link_watch(struct x11_link *link, struct pollfd *ret)
{
	size_t count = 1;

	ret[0] = (struct pollfd){link->fd, (short)(POLLIN | (link->out.len ? POLLOUT : 0)), 0};
	for (int id = 0; id < X11_CHANNELS; id++) {
		struct channel *c = link->channel[id];

		if (!c)
			continue;
		/* Reading only when the link has drained keeps its buffer bounded. */
		bool reads = !link->out.len && !c->peer_closed && stream_may_send(&c->sending);

		c->slot = c->fd >= 0 && (reads || c->out.len) ? count++ : 0;
		if (c->slot)
			ret[c->slot] = (struct pollfd){
			    c->fd, (short)((reads ? POLLIN : 0) | (c->out.len ? POLLOUT : 0)), 0};
	}
	return count;
}

bool x11_link_serve(struct x11_link *link, const struct pollfd *watched)
{
	if (!read_link(link, watched[0].revents & ~POLLOUT))
		return false;
	for (int id = 0; id < X11_CHANNELS; id++)
		serve_channel(link, (uint16_t)id, watched);
	return !link->out.len || stream_flush(link->fd, &link->reader, &link->out, &link->sent) == 0;
}
