/* cli/args/list_value.c: see list_value.h. */
#include "cli/args/list_value.h"

#include <string.h>

#define BLANKS " \t\n\r"

const char *cli_skip_blanks(const char *text)
{
	return text + strspn(text, BLANKS);
}

/* Removes the blanks at both ends and after each separator. Those that part two numbers stay, and are refused later. */
static const char *trim_numbers(const char *value, struct mu_arena *arena)
{
	char *trimmed = mu_arena_alloc(arena, strlen(value) + 1);
	size_t len = 0;

	for (const char *p = cli_skip_blanks(value); *cli_skip_blanks(p);) {
		trimmed[len++] = *p;
		p = strchr(",:-%@", *p) ? cli_skip_blanks(p + 1) : p + 1;
	}
	return len ? trimmed : value;
}

static const char *rejoin(const char *value, const char *separators, char joint, struct mu_arena *arena)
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

const char *cli_list_value(const struct mu_option *option, const char *value, struct mu_arena *arena)
{
	if (!value)
		return NULL;
	if (option->kind == MU_KIND_NUMBER || option->kind == MU_KIND_COUNT || option->kind == MU_KIND_MEMORY)
		return cli_skip_blanks(value);
	switch (option->id) {
	case OPT_array:
	case OPT_nodes:
	case OPT_nice:
	case OPT_priority:
	case OPT_signal:
		return trim_numbers(value, arena);
	case OPT_gres:
	case OPT_gpus:
	case OPT_gpus_per_node:
	case OPT_gpus_per_socket:
	case OPT_gpus_per_task:
		return rejoin(trim_numbers(value, arena), ",", ',', arena);
	case OPT_constraint:
	case OPT_prefer:
	case OPT_batch:
		return rejoin(value, ",", '&', arena);
	case OPT_nodelist:
	case OPT_exclude:
		/* A value with a slash names a file. */
		return strpbrk(value, " \t\n") && !strchr(value, '/') ? rejoin(value, ", \t\n", ',', arena)
								      : value;
	default:
		return value;
	}
}
