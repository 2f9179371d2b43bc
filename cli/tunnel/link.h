/* cli/tunnel/link.h: carries many connections over the standard input and output of one step.
 *
 * The frames are those of log/net/stream.h, and their channel is the number of a connection:
 *
 *   command -> node  STREAM_ATTACH opens a connection; its payload is for the node's tunnel_open_fn
 *   both ways        STREAM_STDIN has data, under credit that STREAM_CREDIT_GRANT renews; empty: end of file
 *   both ways        STREAM_OVER; a number is free again when both sides have sent it
 *
 * A connection that is not read delays no other. Nothing blocks. SIGPIPE must be ignored. Not thread-safe. */
#ifndef CLI_TUNNEL_LINK_H
#define CLI_TUNNEL_LINK_H

#include <poll.h>
#include <stdbool.h>

#include "proto/base/buf.h"

/* The node prints this line before its first frame, since a site's prologs can print to the same stream. */
#define TUNNEL_GREETING "muster tunnel 1\n"
/* Before that, a line with this and a number gives the port that the node has found. */
#define TUNNEL_PORT_PREFIX "muster tunnel port "

struct tunnel_link;

/* Returns a socket for a new connection, which may still be connecting, or -1. */
typedef int (*tunnel_open_fn)(void *arg, struct mu_view request);

/* Borrows IN and OUT, and makes them non-blocking. OPEN_SOCKET is NULL on the command's side. */
struct tunnel_link *tunnel_link_new(int in, int out, tunnel_open_fn open_socket, void *arg);
/* Closes all connections. */
void tunnel_link_free(struct tunnel_link *link);

/* The number of connections that are not completely closed. */
size_t tunnel_link_count(const struct tunnel_link *link);
bool tunnel_link_is_full(const struct tunnel_link *link);
/* Opens a connection on a link that is not full. Takes over IN and OUT, which may be one socket. */
void tunnel_link_open(struct tunnel_link *link, int in, int out, struct mu_view request);

/* Waits until the link, a connection or one of the COUNT entries of OTHERS is ready, and moves what it can. Fills in
 * the results of OTHERS. False once the link has ended. */
bool tunnel_link_run_once(struct tunnel_link *link, struct pollfd *others, size_t count);

#endif
