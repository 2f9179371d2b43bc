/* proto/config/conf_value.c: looks up and prints single configuration values. */
#include <stdio.h>
#include <string.h>

#include "proto/config/conf_impl.h"
#include "proto/config/extra_keys.h"

int conf__node_index(const struct conf *c, const char *name)
{
	return (int)(uintptr_t)mu_map_get_str(&c->node_at, name) - 1;
}

void conf__print_pair(struct mu_buf *out, const char *key, const char *value)
{
	bool quoted = strpbrk(value, " \t#") != NULL;
	mu_buf_printf(out, " %s=%s%s%s", key, quoted ? "\"" : "", value, quoted ? "\"" : "");
}

const char *mu_conf_program(const Mu__Config *config, enum mu_conf_key key, size_t index)
{
	const char *last =
	    mu_conf_keys[key].is_extra ? mu_conf_extra(config, key) : mu_conf_stored(config, key);
	for (size_t i = 0; last && *last; i++) {
		char name[64];
		snprintf(name, sizeof name, "%s[%zu]", mu_conf_keys[key].name, i);
		const char *earlier = mu_conf_stored_by_name(config, name);
		if (i == index)
			return earlier ? earlier : last;
		if (!earlier)
			break;
	}
	return NULL;
}

char *mu_conf_path(const char *template_text, const char *name, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	mu_buf_str(&out, "");
	for (const char *p = template_text; *p; p++) {
		if (*p == '%' && p[1] == 'n')
			mu_buf_str(&out, name);
		else if (*p == '%' && p[1] == '%')
			mu_buf_str(&out, "%");
		else {
			mu_buf_add(&out, p, 1);
			continue;
		}
		p++;
	}
	return mu_arena_strdup(arena, (const char *)out.data);
}
