/* sched/explain/choices.c: see choices.h. */
#include "sched/explain/choices.h"

enum { ACCOUNTS_MAX = 16 };

static bool is_among(const char **names, const char *name)
{
	for (; *names; names++)
		if (strcmp(*names, name) == 0)
			return true;
	return false;
}

const char **sch__accounts_of(const struct sch_state *st, const char *user, struct mu_arena *arena)
{
	const char **names = mu_arena_alloc(arena, (ACCOUNTS_MAX + 1) * sizeof(*names));
	const uint8_t *key = NULL;
	size_t count = 0, len = 0;

	for (const struct sch_assoc *a;
	     user && count < ACCOUNTS_MAX &&
	     (a = mu_map_seek(&st->accounts.assoc, key, len, key != NULL, &key, &len));)
		if (a->row->user && strcmp(a->row->user, user) == 0 && !is_among(names, a->row->account))
			names[count++] = a->row->account;
	return names;
}

bool sch__resv_is_offered(const struct sch_state *st, const struct sch_resv *r, int64_t by_usec)
{
	int64_t now_usec = st->cluster->now_usec;

	return !sch__resv_flag(r, RESV_FLAG_MAINT) && sch__resv_meets(r, now_usec, now_usec, by_usec + 1);
}
