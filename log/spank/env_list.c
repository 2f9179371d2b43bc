/* log/spank/env_list.c: see env_list.h. */
#include "log/spank/env_list.h"

#include <string.h>

size_t env_list_count(char *const *list)
{
	size_t count = 0;

	while (list && list[count])
		count++;
	return count;
}

char *env_list_get(char *const *list, const char *name)
{
	size_t len = strcspn(name, "=");

	for (; list && *list; list++)
		if (strncmp(*list, name, len) == 0 && (*list)[len] == '=')
			return *list + len + 1;
	return NULL;
}

char **env_list_put(char *const *list, const char *entry, struct mu_arena *arena)
{
	char **copy = (char **)mu_arena_alloc(arena, (env_list_count(list) + 2) * sizeof *copy);
	size_t len = strcspn(entry, "="), count = 0;

	if (entry[len])
		copy[count++] = (char *)entry;
	for (; list && *list; list++)
		if (strncmp(*list, entry, len) != 0 || (*list)[len] != '=')
			copy[count++] = *list;
	return copy;
}
