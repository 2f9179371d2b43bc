/* proto/value/bare_gres.c: see bare_gres.h. */
#include "proto/value/bare_gres.h"

#include <stdio.h>
#include <string.h>

#include "proto/value/spec_hints.h"

/* Its value has each NAME or NAME:TYPE between commas. */
static const char hint[] = "bare-gres";

static void make_key(const Mu__GresAsk *gres, char *ret, size_t size)
{
	if (gres->type)
		(void)snprintf(ret, size, ",%s:%s,", gres->name, gres->type);
	else
		(void)snprintf(ret, size, ",%s,", gres->name);
}

enum { KEY_SIZE = 256 };

void mu_bare_gres_note(Mu__JobSpec *spec, const char *list, struct mu_arena *arena)
{
	const char *written = mu_arena_printf(arena, ",%s,", list ? list : "");
	const char *bare = "";

	for (size_t i = 0; i < spec->n_gres; i++) {
		char key[KEY_SIZE];

		make_key(spec->gres[i], key, sizeof key);
		if (strstr(written, key))
			bare = mu_arena_printf(arena, "%s%s", bare, key);
	}
	if (*bare)
		mu_spec_hint_set(spec, hint, bare, arena);
	else if (mu_spec_hint(spec, hint))
		mu_spec_hint_set(spec, hint, NULL, arena);
}

bool mu_gres_is_bare(const Mu__JobSpec *spec, const Mu__GresAsk *gres)
{
	const char *bare = mu_spec_hint(spec, hint);
	char key[KEY_SIZE];

	if (!bare || !gres->name || gres->count != 1)
		return false;
	make_key(gres, key, sizeof key);
	return strstr(bare, key) != NULL;
}
