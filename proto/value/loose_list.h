/* proto/value/loose_list.h: the loose ways in which Slurm lets users and submit filters write a list. Pure.
 *
 * The leader applies these to each job. Commands use them too, for steps and for their own checks.
 * A result is in ARENA, or is VALUE itself if that has no item. */
#ifndef PROTO_VALUE_LOOSE_LIST_H
#define PROTO_VALUE_LOOSE_LIST_H

#include <string.h>

#include "proto/base/arena.h"

#define MU_BLANKS " \t\n\r"

/* Removes the blanks at both ends and after each separator. Those that part two numbers stay, and are refused later. */
static inline const char *mu_numbers_trim(const char *value, struct mu_arena *arena)
{
	char *trimmed = mu_arena_alloc(arena, strlen(value) + 1);
	size_t len = 0;

	for (const char *p = value; *p; p++)
		if (!strchr(MU_BLANKS, *p) || (len && !strchr(",:-%@", trimmed[len - 1])))
			trimmed[len++] = *p;
	while (len && strchr(MU_BLANKS, trimmed[len - 1]))
		trimmed[--len] = 0;
	return len ? trimmed : value;
}

/* The items that are not empty, with JOINT between them. */
static inline const char *mu_list_rejoin(const char *value, const char *separators, char joint,
					 struct mu_arena *arena)
{
	char *joined = mu_arena_alloc(arena, strlen(value) + 1);
	size_t len = 0;

	for (const char *p = value + strspn(value, separators); *p; p += strspn(p, separators)) {
		size_t item_len = strcspn(p, separators);

		if (len)
			joined[len++] = joint;
		memcpy(joined + len, p, item_len);
		len += item_len;
		p += item_len;
	}
	joined[len] = 0;
	return len ? joined : value;
}

static inline const char *mu_features_tidy(const char *value, struct mu_arena *arena)
{
	return mu_list_rejoin(value, ",", '&', arena);
}

static inline const char *mu_nodes_tidy(const char *value, struct mu_arena *arena)
{
	return strpbrk(value, " \t\n") ? mu_list_rejoin(value, ", \t\n", ',', arena) : value;
}

#endif
