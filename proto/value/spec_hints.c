/* proto/value/spec_hints.c: see spec_hints.h. */
#include "proto/value/spec_hints.h"

#include <string.h>
#include <strings.h>

#include "proto/value/units.h"

const char *mu_spec_hint(const Mu__JobSpec *spec, const char *name)
{
	for (size_t i = 0; i < spec->n_hint; i++)
		if (spec->hint[i]->name && strcmp(spec->hint[i]->name, name) == 0)
			return spec->hint[i]->value;
	return NULL;
}

bool mu_spec_hint_has(const Mu__JobSpec *spec, const char *name, const char *word)
{
	for (const char *p = mu_spec_hint(spec, name); p && *p; p += strcspn(p, ","), p += *p == ',')
		if (strcspn(p, ",") == strlen(word) && strncasecmp(p, word, strlen(word)) == 0)
			return true;
	return false;
}

uint32_t mu_spec_segment(const Mu__JobSpec *spec)
{
	const char *text = mu_spec_hint(spec, "segment");
	int64_t size;
	return text && mu_number_parse("--segment", text, 1, MU_SEGMENT_MAX, &size, NULL) == 0
		   ? (uint32_t)size
		   : 0;
}
