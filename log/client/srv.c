/* log/client/srv.c: see srv.h. */
#include "log/client/srv.h"

#include <arpa/nameser.h>
#include <resolv.h>
#include <string.h>

enum { TARGETS_MAX = 16, MESSAGE_BYTES = 8192 };
enum { SRV_PORT_OFFSET = 4, SRV_FIXED_BYTES = 6 /* priority, weight, port */ };

struct target {
	unsigned priority;
	const char *server;
};

static const char *join_targets(const struct target *target, size_t count, struct mu_arena *arena)
{
	const char *list = count ? target[0].server : NULL;

	for (size_t i = 1; i < count; i++)
		list = mu_arena_printf(arena, "%s,%s", list, target[i].server);
	return list;
}

/* RFC 2782. Targets of equal priority keep their order. */
static const char *parse_targets(ns_msg *message, struct mu_arena *arena)
{
	struct target target[TARGETS_MAX];
	size_t count = 0;

	for (int i = 0; i < ns_msg_count(*message, ns_s_an) && count < TARGETS_MAX; i++) {
		char host[NS_MAXDNAME];
		ns_rr record;

		if (ns_parserr(message, ns_s_an, i, &record) < 0)
			return NULL;
		if (ns_rr_type(record) != ns_t_srv || ns_rr_rdlen(record) <= SRV_FIXED_BYTES)
			continue;
		const uint8_t *data = ns_rr_rdata(record);
		unsigned priority = ns_get16(data);
		unsigned port = ns_get16(data + SRV_PORT_OFFSET);

		if (dn_expand(ns_msg_base(*message), ns_msg_end(*message), data + SRV_FIXED_BYTES, host,
			      sizeof host) < 0 ||
		    !host[0])
			continue;
		size_t at = count++;

		for (; at > 0 && target[at - 1].priority > priority; at--)
			target[at] = target[at - 1];
		target[at] = (struct target){priority, mu_arena_printf(arena, "%s:%u", host, port)};
	}
	return join_targets(target, count, arena);
}

const char *srv_lookup(const char *name, struct mu_arena *arena)
{
	uint8_t answer[MESSAGE_BYTES];
	int len = res_search(name, ns_c_in, ns_t_srv, answer, sizeof answer);
	ns_msg message;

	if (len < 0 || len > MESSAGE_BYTES || ns_initparse(answer, len, &message) < 0)
		return NULL;
	return parse_targets(&message, arena);
}
