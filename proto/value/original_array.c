/* proto/value/original_array.c: see original_array.h. The ID is a hint, which controllers of every version keep. */
#include "proto/value/original_array.h"

#include <string.h>

#include "proto/base/buf.h"
#include "proto/value/pattern.h"
#include "proto/value/spec_hints.h"
#include "proto/value/units.h"

static const char ORIGINAL_ARRAY[] = "original-array";

uint32_t mu_original_array(const Mu__JobSpec *spec, uint32_t array)
{
	const char *text = mu_spec_hint(spec, ORIGINAL_ARRAY);
	int64_t id = 0;

	if (!text || mu_number_parse("array ID", text, 1, UINT32_MAX, &id, NULL))
		return array;
	return (uint32_t)id;
}

/* Expands each %A in the file name PATTERN to ARRAY, and leaves the other letters. */
static void expand_array_id(ProtobufCBinaryData *pattern, uint32_t array, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	struct mu_pattern_words words = {.has_array = true, .array_job = array};

	if (!pattern->len || memchr(pattern->data, '\\', pattern->len)) /* A backslash turns patterns off. */
		return;
	for (const char *at = mu_arena_printf(arena, "%.*s", (int)pattern->len, (const char *)pattern->data);
	     *at;) {
		size_t len = *at == '%' ? 1 + strspn(at + 1, "0123456789") : 0;
		bool is_array_id = len && at[len] == 'A';

		if (at[len])
			len++;
		if (is_array_id)
			mu_pattern_expand(mu_arena_printf(arena, "%.*s", (int)len, at), NULL, &words, &out);
		else
			mu_buf_add(&out, at, len);
		at += len;
	}
	*pattern = (ProtobufCBinaryData){out.len, mu_arena_dup(arena, out.data, out.len)};
}

void mu_original_array_keep(Mu__JobSpec *spec, uint32_t array, struct mu_arena *arena)
{
	uint32_t original = mu_original_array(spec, array);

	mu_spec_hint_set(spec, ORIGINAL_ARRAY, mu_arena_printf(arena, "%u", original), arena);
	if (!spec->whole_array)
		spec->whole_array = spec->array;
	expand_array_id(&spec->std_in, original, arena);
	expand_array_id(&spec->std_out, original, arena);
	expand_array_id(&spec->std_err, original, arena);
}
