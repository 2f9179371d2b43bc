/* tests/sched/runner/node_devices.c: the devices that a scenario's node registers with. */
#include <stdlib.h>
#include <string.h>

#include "tests/sched/runner/story.h"

static uint64_t number(char **word, const char *key, uint64_t otherwise)
{
	const char *value = story_value(word, key);

	return value ? strtoull(value, NULL, 10) : otherwise;
}

/* Devices of the node's first gres, in groups with links and cores of their own. */
Mu__GresHave **story_devices(struct story *s, const Mu__NodeRow *row, char **word)
{
	Mu__GresHave **list = mu_arena_alloc(&s->arena, row->n_gres * sizeof(*list));
	Mu__GresHave *have = mu_arena_dup(&s->arena, row->gres[0], sizeof(*have));
	uint32_t count = (uint32_t)have->count, group = (uint32_t)number(word, "group", count);
	uint32_t cores = row->sockets * row->cores_per_socket, share = cores * group / count;
	const char *fault = story_value(word, "fault");
	const char *cards = story_value(word, "cards");
	memcpy(list, row->gres, row->n_gres * sizeof(*list));
	list[0] = have;
	have->unit = mu_arena_alloc(&s->arena, count * sizeof(*have->unit));
	have->file = mu_arena_alloc(&s->arena, count * sizeof(*have->file));
	have->n_unit = have->n_file = count;
	for (uint32_t i = 0; i < count; i++) {
		Mu__GresUnit *u = have->unit[i] = mu_arena_alloc(&s->arena, sizeof(*u));
		mu__gres_unit__init(u);
		have->file[i] = mu_arena_printf(&s->arena, "/dev/nvidia%u", i);
		u->uuid = mu_arena_printf(&s->arena, "GPU-%u", i);
		if (cards && strlen(cards) > 2 * (size_t)i)
			u->uuid = mu_arena_printf(&s->arena, "GPU-%c", cards[2 * (size_t)i]);
		u->cores =
		    mu_arena_printf(&s->arena, "%u-%u", i / group * share, i / group * share + share - 1);
		u->n_link = count;
		u->link = mu_arena_alloc(&s->arena, count * sizeof(*u->link));
		for (uint32_t k = 0; k < count; k++)
			u->link[k] = i == k		      ? -1
				     : i / group == k / group ? (int32_t)number(word, "link", 0)
							      : 0;
		if (fault && strtoul(fault, NULL, 10) == i)
			u->fault = mu_arena_strdup(&s->arena, strchr(fault, ':') + 1);
	}
	return list;
}

void story_keep_last_gpus(Mu__NodeConf *node, uint64_t count)
{
	if (!node->n_gres || count > node->gres[0]->count)
		return;
	Mu__GresConf *gpus = node->gres[0];

	if (gpus->n_file) {
		gpus->file += gpus->n_file - count;
		gpus->n_file = count;
	}
	gpus->count = count;
}
