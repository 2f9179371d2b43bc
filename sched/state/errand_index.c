/* sched/state/errand_index.c: index of pending auxiliary actions by node. */

#include "sched/state/errand_index.h"

size_t sch__errand_key_of(uint8_t key[SCH_KEY_MAX + 5], const char *node, uint32_t id)
{
	size_t len = node ? strlen(node) : 0;
	len = len > SCH_KEY_MAX ? SCH_KEY_MAX : len;
	memcpy(key, node ? node : "", len);
	key[len] = 0;
	mu_put_be32(key + len + 1, id);
	return len + 5;
}

void sch__errand_index(struct sch_state *st, struct sch_job *j, bool in)
{
	uint8_t key[SCH_KEY_MAX + 5];
	if (!(j->errands & PROGRAMS))
		return;
	size_t len = sch__errand_key_of(key, sch__text(sch__rare(j)->errand_node), j->id);
	if (in)
		mu_map_put(&st->errands, key, len, j);
	else
		mu_map_del(&st->errands, key, len);
}
