/* log/client/srv.c: see srv.h. Uses only the resolver functions in libc, so commands need not load libresolv. */
#include "log/client/srv.h"

#include <arpa/nameser.h>
#include <resolv.h>
#include <string.h>

enum { TARGETS_MAX = 16, MESSAGE_BYTES = 8192, SRV_FIXED_BYTES = 6 /* priority, weight, port */ };

struct target {
	unsigned priority;
	const char *server;
};

static unsigned read_u16(const uint8_t *p)
{
	return (unsigned)p[0] << 8 | p[1];
}

/* The position after the name at P, or NULL unless at least FIXED_BYTES follow it. */
static const uint8_t *skip_name(const uint8_t *p, const uint8_t *end, int fixed_bytes)
{
	int len = dn_skipname(p, end);

	return len < 0 || end - p - len < fixed_bytes ? NULL : p + len;
}

static const char *join_targets(const struct target *target, size_t count, struct mu_arena *arena)
{
	const char *list = count ? target[0].server : NULL;

	for (size_t i = 1; i < count; i++)
		list = mu_arena_printf(arena, "%s,%s", list, target[i].server);
	return list;
}

static const char *parse_targets(struct mu_view message, struct mu_arena *arena)
{
	struct target target[TARGETS_MAX];
	size_t count = 0;

	if (message.len < NS_HFIXEDSZ)
		return NULL;
	const uint8_t *p = message.data + NS_HFIXEDSZ, *end = message.data + message.len;

	for (unsigned questions = read_u16(message.data + 4); questions; questions--) {
		p = skip_name(p, end, NS_QFIXEDSZ);
		if (!p)
			return NULL;
		p += NS_QFIXEDSZ;
	}
	for (unsigned answers = read_u16(message.data + 6); answers && count < TARGETS_MAX; answers--) {
		const uint8_t *head = skip_name(p, end, NS_RRFIXEDSZ);
		char host[NS_MAXDNAME];

		if (!head || end - head - NS_RRFIXEDSZ < read_u16(head + 8))
			return NULL;
		const uint8_t *data = head + NS_RRFIXEDSZ;

		p = data + read_u16(head + 8);
		if (read_u16(head) != ns_t_srv || p - data <= SRV_FIXED_BYTES ||
		    dn_expand(message.data, end, data + SRV_FIXED_BYTES, host, sizeof host) < 0 || !host[0])
			continue;
		size_t at = count++;

		for (; at > 0 && target[at - 1].priority > read_u16(data); at--)
			target[at] = target[at - 1];
		target[at] = (struct target){read_u16(data),
					     mu_arena_printf(arena, "%s:%u", host, read_u16(data + 4))};
	}
	return join_targets(target, count, arena);
}

const char *srv_lookup(const char *name, struct mu_arena *arena)
{
	uint8_t message[MESSAGE_BYTES];
	int len = res_search(name, ns_c_in, ns_t_srv, message, sizeof message);

	return len < 0 || len > MESSAGE_BYTES ? NULL
					      : parse_targets((struct mu_view){message, (size_t)len}, arena);
}
