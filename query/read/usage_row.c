/* query/read/usage_row.c: see usage_row.h. */
#include "query/read/usage_row.h"

#include <stdio.h>
#include <string.h>

void usage_add(struct mu_arena *arena, Mu__TresCount ***list, size_t *count, const char *tres, int64_t amount)
{
	if (!amount)
		return;
	for (size_t i = 0; i < *count; i++)
		if ((*list)[i]->name[0] == tres[0] && strcmp((*list)[i]->name, tres) == 0) {
			if (__builtin_add_overflow((*list)[i]->count, amount, &(*list)[i]->count))
				(*list)[i]->count = INT64_MAX; /* A quota can be any number. */
			return;
		}
	Mu__TresCount **v = mu_arena_alloc(arena, (*count + 1) * sizeof *v);
	Mu__TresCount *t = mu_arena_alloc(arena, sizeof *t);
	if (*count)
		memcpy(v, *list, *count * sizeof *v);
	mu__tres_count__init(t);
	t->name = mu_arena_strdup(arena, tres);
	t->has_count = 1;
	t->count = amount;
	v[(*count)++] = t;
	*list = v;
}

void usage_add_gres(struct mu_arena *arena, Mu__TresCount ***list, size_t *count, const char *name,
		    const char *type, int64_t amount)
{
	char text[300];

	snprintf(text, sizeof text, "gres/%s", name ? name : "?");
	usage_add(arena, list, count, text, amount);
	if (!type || !*type)
		return;
	snprintf(text, sizeof text, "gres/%s:%s", name ? name : "?", type);
	usage_add(arena, list, count, text, amount);
}

struct answer usage_unrestricted(const struct answer *a, const Mu__Query *query, struct mu_arena *arena)
{
	static const struct query_caller operator_caller = {.operator= true };

	return (struct answer){.source = a->source,
			       .query = query,
			       .caller = &operator_caller,
			       .rights = {.caller = operator_caller},
			       .arena = arena,
			       .err = a->err,
			       .limit = SIZE_MAX};
}

int64_t usage_known_until_usec(const struct answer *a)
{
	const Mu__Query *query = a->query;
	bool is_over = !(query->at && *query->at) && query->to_usec <= a->caller->clock_usec;

	return is_over && query->to_usec > a->source.now_usec ? query->to_usec : a->source.now_usec;
}

int usage_send(struct answer *a, const Mu__UsageRow *r)
{
	uint8_t key[1] = {0};
	size_t len = protobuf_c_message_get_packed_size(&r->base);
	uint8_t *room = mu_arena_alloc(a->arena, len ? len : 1);

	protobuf_c_message_pack(&r->base, room);
	answer_add(a, room, len, key, sizeof key);
	return a->bytes > ANSWER_PAGE_MAX
		   ? mu_fail(a->err, MU_ELIMIT, "the result is too large; specify a shorter period")
		   : 0;
}
