/* log/net/x11_link.h: carries the X11 connections of one node over one stream (log/net/stream.h).
 *
 *   node -> submit host  STREAM_X11_OPEN: the first X11_SETUP_KEPT bytes of a client's setup request
 *   both ways            STREAM_X11_DATA, under credit that STREAM_CREDIT_GRANT renews for each channel
 *   both ways            STREAM_X11_CLOSE; a channel is free again when both sides have sent it
 *
 * Each side has a cookie of its own, and neither crosses the link. Nothing blocks. Not thread-safe. */
#ifndef LOG_NET_X11_LINK_H
#define LOG_NET_X11_LINK_H

#include <poll.h>
#include <stdbool.h>

#include "log/net/stream.h"

#define X11_AUTH_NAME "MIT-MAGIC-COOKIE-1"

/* X Window System Protocol, "Connection Setup": byte order, unused, major and minor version, lengths of the
 * authorization name and data, unused; then name and data, each padded to 4 bytes. */
enum {
	X11_SETUP_KEPT = 6,
	X11_SETUP_HEADER = 12,
	X11_COOKIE_BYTES = 16,
	X11_SETUP_BYTES = X11_SETUP_HEADER + 20 + X11_COOKIE_BYTES,
	X11_FIRST_PORT = 6000,
	X11_CHANNELS = 256,
	X11_LINK_WATCHED = 1 + X11_CHANNELS
};

/* The setup request that begins with START and presents COOKIE. */
void x11_setup_make(const uint8_t start[X11_SETUP_KEPT], const uint8_t cookie[X11_COOKIE_BYTES],
		    uint8_t ret[X11_SETUP_BYTES]);

struct x11_link;

/* Called for each X11 client of the node. Returns a connection to the display on which the setup request has
 * been sent, or -1. */
typedef int (*x11_connect_fn)(void *arg, const uint8_t start[X11_SETUP_KEPT]);

/* Takes over FD, READER and OUT, which may be NULL. CONNECT_DISPLAY is NULL on the node. */
struct x11_link *x11_link_new(int fd, struct stream_reader *reader, struct mu_buf *out,
			      x11_connect_fn connect_display, void *arg);
void x11_link_free(struct x11_link *link);

/* On the node: forwards FD, a client whose setup request began with START, and takes FD over. False, with FD
 * left open, if all channels are in use. */
bool x11_link_open(struct x11_link *link, int fd, const uint8_t start[X11_SETUP_KEPT]);

/* Fills at most X11_LINK_WATCHED entries for poll(2) and returns their number. */
size_t x11_link_watch(struct x11_link *link, struct pollfd *ret);
/* Acts on the entries of the last x11_link_watch. False if the link has ended and is to be freed. */
bool x11_link_serve(struct x11_link *link, const struct pollfd *watched);

#endif
