/* See shown_config.h. */
#include "cli/client/shown_config.h"

#include <string.h>

const char *shown_config_value(const char *text, const char *key, struct mu_arena *arena)
{
	const char *start = mu_arena_printf(arena, "\n%s ", key);
	const char *line = strstr(text, start);

	if (!line)
		return "";
	const char *value = line + strlen(start);

	value += strspn(value, " ");
	if (*value != '=')
		return "";
	value += 1 + strspn(value + 1, " ");
	return mu_arena_printf(arena, "%.*s", (int)strcspn(value, "\n"), value);
}
