#include "log/raft/stranger_limit.h"

#include <arpa/inet.h>
#include <criterion/criterion.h>

static struct sockaddr_storage address(const char *text)
{
	struct sockaddr_storage peer = {.ss_family = AF_INET};

	if (inet_pton(AF_INET, text, &((struct sockaddr_in *)&peer)->sin_addr) == 1)
		return peer;
	peer.ss_family = AF_INET6;
	cr_assert_eq(inet_pton(AF_INET6, text, &((struct sockaddr_in6 *)&peer)->sin6_addr), 1);
	return peer;
}

static unsigned allowed(struct stranger_limit *limit, const char *host, uint64_t now_msec)
{
	struct sockaddr_storage peer = address(host);
	unsigned count = 0;

	for (int i = 0; i < 1000; i++)
		count += stranger_limit_allows(limit, &peer, now_msec);
	return count;
}

Test(stranger_limit, strangers_share_one_limit_and_controllers_have_none)
{
	struct stranger_limit limit = {0};
	struct sockaddr_storage controller = address("127.0.0.2");

	stranger_limit_trust(&limit, &controller);
	cr_assert_eq(allowed(&limit, "127.0.0.9", 5000), STRANGER_HANDSHAKES_PER_SEC);
	cr_assert_eq(allowed(&limit, "::1", 5999), 0);
	cr_assert_eq(allowed(&limit, "127.0.0.2", 5999), 1000);
	cr_assert_eq(allowed(&limit, "::ffff:127.0.0.2", 5999), 1000);
	cr_assert_eq(allowed(&limit, "::1", 6000), STRANGER_HANDSHAKES_PER_SEC);
}
