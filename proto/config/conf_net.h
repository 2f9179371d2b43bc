/* proto/config/conf_net.h: network addresses in the configuration, and CommunicationParameters. Pure. */
#ifndef PROTO_CONF_NET_H
#define PROTO_CONF_NET_H

#include <stdbool.h>
#include <stddef.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/config/keys.h"
#include "proto/schema/conf.pb-c.h"

enum mu_families { MU_IPV4 = 1, MU_IPV6 = 2, MU_IP_BOTH = 3 };

/* The address families in use: IPv4, plus IPv6 with EnableIPv6 or if a controller has an IPv6 literal.
 * DisableIPv4 leaves IPv6 only. */
enum mu_families mu_conf_families(const Mu__Config *config);

/* The host part of the listening address of a daemon whose configured address is ADDR: a wildcard as
 * stream_listen takes it, or ADDR itself if that is loopback or CommunicationParameters contains BIND_WORD
 * (NoCtldInAddrAny, NoInAddrAny). */
const char *mu_conf_listen_host(const Mu__Config *config, const char *addr, enum mu_conf_word bind_word);

/* Whether HOST is "localhost" or a loopback literal. Other names are not looked up. */
bool mu_host_is_loopback(const char *host);

/* Reads ADDRESS[:PORT[:PEERPORT]] from the LEN bytes at TEXT into the fields addr, port and peer_port; an absent
 * port is 0. ADDRESS is a name, an IPv4 literal, or an IPv6 literal, which needs brackets if a port follows and is
 * stored without them. Returns false if the text has another form. */
bool mu_controller_address_parse(const char *text, size_t len, struct mu_arena *arena,
				 Mu__ControllerConf *ret);

/* Appends "SlurmctldHost=NAME(ADDRESS:PORT:PEERPORT)" and a newline. */
void mu_controller_line(const Mu__ControllerConf *controller, struct mu_buf *out);

/* The SlurmctldHost entry called NAME, or NULL. CONFIG may be NULL. */
const Mu__ControllerConf *mu_conf_controller(const Mu__Config *config, const char *name);

/* Reads FIRST-LAST, a range of unprivileged ports. False for anything else, and for NULL. */
bool mu_port_range_parse(const char *text, unsigned *ret_first, unsigned *ret_last);

#endif
