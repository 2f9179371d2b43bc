/* query/read/usage_row.c: see usage_row.h. */
#include "query/read/usage_row.h"

#include <string.h>

#include "query/read/private.h"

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

int usage_send(struct answer *a, const Mu__UsageRow *r)
{
	if (r->node && answer_hides(a, VIEW_PRIVATE_NODES))
		return 0;
	uint8_t key[1] = {0};
	size_t len = protobuf_c_message_get_packed_size(&r->base);
	uint8_t *room = mu_arena_alloc(a->arena, len ? len : 1);

	protobuf_c_message_pack(&r->base, room);
	answer_add(a, room, len, key, sizeof key);
	return a->bytes > ANSWER_PAGE_MAX
		   ? mu_fail(a->err, MU_ELIMIT, "the result is too large; specify a shorter period")
		   : 0;
}
