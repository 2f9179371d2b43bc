/* sched/policy/site_facts.c: see sched/site_facts.h. */
#include "sched/site_facts.h"

#include "sched/record/state.h"

enum { ADMIN_LEVEL_OPERATOR = 1 };

static void *next_value(const struct mu_map *map, const uint8_t **key, size_t *len)
{
	return mu_map_seek(map, *key, *len, *key != NULL, key, len);
}

static bool has_operators(const struct sch_state *st)
{
	const uint8_t *key = NULL;
	size_t len = 0;

	for (const struct sch_user *user; (user = next_value(&st->accounts.user, &key, &len));)
		if (user->row->admin == ADMIN_LEVEL_OPERATOR)
			return true;
	return false;
}

static bool has_coordinators(const struct sch_state *st)
{
	const uint8_t *key = NULL;
	size_t len = 0;

	for (const struct sch_account *account; (account = next_value(&st->accounts.account, &key, &len));)
		if (account->row->n_coordinator || account->row->users_are_coords)
			return true;
	return false;
}

bool sch_has_delegated_rights(const struct sch_state *st)
{
	return has_operators(st) || has_coordinators(st);
}

uint32_t sch_node_count(const struct sch_state *st)
{
	return st->node_count;
}

const Mu__NodeRow *sch_node_at(const struct sch_state *st, uint32_t index)
{
	return st->node[index]->row;
}
