/* cli/tunnel/tcp_table.h: who owns the TCP sockets of this host, from /proc/net/tcp and tcp6 (see proc_net(5)). */
#ifndef CLI_TUNNEL_TCP_TABLE_H
#define CLI_TUNNEL_TCP_TABLE_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/arena.h"
#include "proto/base/err.h"
#include "proto/base/map.h"

/* The user whose process has the other end of FD, a connection within this host. False if there is none. */
bool tcp_peer_uid(int fd, uint32_t *ret_uid);

/* Puts the port (a uint16_t in ARENA) of each of the caller's listening sockets into BY_INODE. */
void tcp_own_listeners(struct mu_arena *arena, struct mu_map *by_inode);

/* Starts to connect to a server of the caller or of root that listens on PORT, whatever its address. Returns a
 * non-blocking socket, or -1 with ERR set. */
int tcp_connect_own_server(uint16_t port, struct mu_err *err);

#endif
