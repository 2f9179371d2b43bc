/* log/raft/stranger_limit.c: see stranger_limit.h. */
#include "log/raft/stranger_limit.h"

#include <string.h>

/* An IPv4 address is mapped, as a socket of both families reports it. */
static struct in6_addr host_of(const struct sockaddr_storage *peer)
{
	struct in6_addr host = {.s6_addr = {[10] = 0xff, [11] = 0xff}};

	if (peer->ss_family == AF_INET6)
		return ((const struct sockaddr_in6 *)peer)->sin6_addr;
	memcpy(&host.s6_addr[12], &((const struct sockaddr_in *)peer)->sin_addr, sizeof(struct in_addr));
	return host;
}

static bool is_known(const struct stranger_limit *limit, const struct sockaddr_storage *peer)
{
	struct in6_addr host = host_of(peer);

	for (unsigned i = 0; i < limit->known_count && i < STRANGER_KNOWN_MAX; i++)
		if (IN6_ARE_ADDR_EQUAL(&limit->known[i], &host))
			return true;
	return false;
}

void stranger_limit_trust(struct stranger_limit *limit, const struct sockaddr_storage *peer)
{
	if (!is_known(limit, peer))
		limit->known[limit->known_count++ % STRANGER_KNOWN_MAX] = host_of(peer);
}

bool stranger_limit_allows(struct stranger_limit *limit, const struct sockaddr_storage *peer,
			   uint64_t now_msec)
{
	if (is_known(limit, peer))
		return true;
	if (limit->second != now_msec / 1000) {
		limit->second = now_msec / 1000;
		limit->handshakes = 0;
	}
	if (limit->handshakes == STRANGER_HANDSHAKES_PER_SEC)
		return false;
	limit->handshakes++;
	return true;
}
