/* proto/value/inherit.c: see inherit.h. */
#include "proto/value/inherit.h"

#include <string.h>
#include <strings.h>

static bool handed_down(const char *name)
{
	return strncmp(name, "Max", 3) == 0;
}

static const Mu__TresCount *find(Mu__TresCount *const *v, size_t count, const char *name)
{
	for (size_t i = 0; i < count; i++)
		if (strcmp(v[i]->name, name) == 0)
			return v[i];
	return NULL;
}

static void join(Mu__TresCount ***own, size_t *count, Mu__TresCount *const *above, size_t more,
		 struct mu_arena *arena)
{
	Mu__TresCount **all = mu_arena_alloc(arena, (*count + more) * sizeof *all);

	for (size_t i = 0; i < *count; i++)
		all[i] = (*own)[i];
	for (size_t i = 0; i < more; i++)
		if (!find(all, *count, above[i]->name))
			all[(*count)++] = above[i];
	*own = all;
}

Mu__Limits *mu_limits_inherit(const Mu__Limits *own, const Mu__Limits *above, struct mu_arena *arena)
{
	Mu__Limits l = own ? *own : (Mu__Limits)MU__LIMITS__INIT;

#define MU_LIMIT_PLAIN(id, field, owners, names, ...) \
	if (handed_down(names) && !l.has_##field) {   \
		l.has_##field = above->has_##field;   \
		l.field = above->field;               \
	}
#define MU_LIMIT_TRES(id, field, owners, names, ...) \
	if (handed_down(names) && above->n_##field)  \
		join(&l.field, &l.n_##field, above->field, above->n_##field, arena);
#include "proto/value/limits.def"
	if (!l.has_min_priority) {
		l.has_min_priority = above->has_min_priority;
		l.min_priority = above->min_priority;
	}
	return mu_arena_dup(arena, &l, sizeof l);
}

static bool any_more(Mu__TresCount *const *own, size_t count, Mu__TresCount *const *above, size_t bounds)
{
	for (size_t i = 0; i < count; i++) {
		const Mu__TresCount *bound = find(above, bounds, own[i]->name);
		if (bound && own[i]->count > bound->count)
			return true;
	}
	return false;
}

static bool any_exceeds(const Mu__Limits *own, const Mu__Limits *bounds, bool (*counts)(const char *name))
{
#define MU_LIMIT_PLAIN(id, field, owners, names, ...)                                               \
	if (counts(names) && own->has_##field && bounds->has_##field && own->field > bounds->field) \
		return true;
#define MU_LIMIT_TRES(id, field, owners, names, ...)                                                 \
	if (counts(names) && any_more(own->field, own->n_##field, bounds->field, bounds->n_##field)) \
		return true;
#include "proto/value/limits.def"
	return false;
}

bool mu_limits_exceed(const Mu__Limits *own, const Mu__Limits *above)
{
	return any_exceeds(own, above, handed_down);
}

static bool is_upper_limit(const char *name)
{
	return handed_down(name) || strncmp(name, "Grp", 3) == 0;
}

bool mu_limits_raise(const Mu__Limits *change, const Mu__Limits *old)
{
	return any_exceeds(change, old, is_upper_limit);
}

static bool any_cleared(Mu__TresCount *const *change, size_t count, Mu__TresCount *const *old, size_t old_count)
{
	for (size_t i = 0; i < count; i++)
		if (change[i]->count < 0 && find(old, old_count, change[i]->name))
			return true;
	return false;
}

bool mu_limits_remove(const Mu__Limits *change, const Mu__Limits *old)
{
#define MU_LIMIT_PLAIN(id, field, owners, names, ...)                       \
	if (is_upper_limit(names) && old->has_##field && change->field < 0) \
		return true;
#define MU_LIMIT_TRES(id, field, owners, names, ...)                                                            \
	if (is_upper_limit(names) && any_cleared(change->field, change->n_##field, old->field, old->n_##field)) \
		return true;
#include "proto/value/limits.def"
	return false;
}

bool mu_limits_restrict(const Mu__Limits *limits)
{
#define MU_LIMIT_PLAIN(id, field, owners, names, ...)     \
	if (is_upper_limit(names) && limits->has_##field) \
		return true;
#define MU_LIMIT_TRES(id, field, owners, names, ...)    \
	if (is_upper_limit(names) && limits->n_##field) \
		return true;
#include "proto/value/limits.def"
	return false;
}

char **mu_qos_list_apply(char *const *base, size_t base_count, char *const *delta, size_t delta_count,
			 struct mu_arena *arena, size_t *ret_count)
{
	char **list = mu_arena_alloc(arena, (base_count + delta_count + 1) * sizeof *list);
	size_t count = 0;

	for (; count < base_count; count++)
		list[count] = base[count];
	for (size_t i = 0; i < delta_count; i++) {
		char *name = delta[i] + 1;
		size_t at = 0;

		while (at < count && strcmp(list[at], name) != 0)
			at++;
		if (delta[i][0] == '+' && at == count)
			list[count++] = name;
		else if (delta[i][0] == '-' && at < count)
			memmove(list + at, list + at + 1, (--count - at) * sizeof *list);
	}
	*ret_count = count;
	return list;
}

bool mu_resource_total(const Mu__ResourceRecord *r, const char *cluster, uint32_t *ret_count)
{
	for (size_t i = 0; cluster && i < r->n_share; i++) {
		uint32_t allowed = r->share[i]->allowed;

		if (!r->share[i]->cluster || strcasecmp(r->share[i]->cluster, cluster) != 0)
			continue;
		*ret_count = r->absolute ? allowed : (uint32_t)((uint64_t)r->count * allowed / 100);
		return true;
	}
	return false;
}
