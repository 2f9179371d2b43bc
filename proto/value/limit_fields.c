/* proto/value/limit_fields.c: see limit_fields.h. */
#include "proto/value/limit_fields.h"

#include <ctype.h>
#include <stdbool.h>
#include <string.h>

#include "proto/value/tres.h"
#include "proto/value/units.h"

const struct mu_limit_field mu_limit_fields[] = {
#define MU_LIMIT_PLAIN(id, field, owners, names, heading, width, kind, ...)            \
	{names, MU_LIMIT_OF_##owners, MU_LIMIT_IS_##kind, offsetof(Mu__Limits, field), \
	 offsetof(Mu__Limits, has_##field)},
#define MU_LIMIT_TRES(id, field, owners, names, ...)                                 \
	{names, MU_LIMIT_OF_##owners, MU_LIMIT_IS_TRES, offsetof(Mu__Limits, field), \
	 offsetof(Mu__Limits, n_##field)},
#include "proto/value/limits.def"
};

static bool has_word(const char *words, const char *word, bool abbreviated)
{
	for (size_t len; *words; words += len + (words[len] == ' ')) {
		len = strcspn(words, " ");
		if ((abbreviated ? len > strlen(word) : len == strlen(word)) &&
		    strncasecmp(words, word, strlen(word)) == 0)
			return true;
	}
	return false;
}

static const struct mu_limit_field *find_first(const char *name, unsigned owners, bool abbreviated)
{
	for (size_t i = 0; i < sizeof mu_limit_fields / sizeof *mu_limit_fields; i++)
		if (mu_limit_fields[i].owners & owners &&
		    has_word(mu_limit_fields[i].names, name, abbreviated))
			return &mu_limit_fields[i];
	return NULL;
}

const struct mu_limit_field *mu_limit_field_find(const char *name, unsigned owners)
{
	enum { ABBREVIATION_MIN = 4 };
	const struct mu_limit_field *exact = find_first(name, owners, false);

	return exact || strlen(name) < ABBREVIATION_MIN ? exact : find_first(name, owners, true);
}

static bool is_tres_type(const char *name)
{
	return has_word("cpu mem energy node billing fs/disk vmem pages", name, false) ||
	       strncmp(name, "gres/", 5) == 0 || strncmp(name, "license/", 8) == 0 ||
	       strncmp(name, "bb/", 3) == 0;
}

/* A count, which may end in K, M, G or T for powers of 1024. */
static int parse_count(const char *name, char *text, int64_t *ret, struct mu_err *err)
{
	static const char units[] = "KMGT";
	size_t len = strlen(text);
	const char *unit = len > 1 ? strchr(units, toupper((unsigned char)text[len - 1])) : NULL;
	int shift = unit ? 10 * (int)(unit - units + 1) : 0;

	if (unit)
		text[len - 1] = 0;
	int rc = mu_number_parse(name, text, 0, INT64_MAX / 256 >> shift, ret, err);

	if (!rc)
		*ret <<= shift;
	return rc;
}

/* "cpu=4". Slurm's manual also writes "node:2". */
static int parse_resource(char *word, const char *list, Mu__TresCount *t, struct mu_err *err)
{
	char *at = strchr(word, '=') ? strrchr(word, '=') : strrchr(word, ':');
	uint64_t mib = 0;

	if (!at || at == word)
		return mu_fail(err, MU_EINVAL, "Bad TRES list '%s': write cpu=4,mem=2G,gres/gpu=1", list);
	*at++ = 0;
	for (char *c = word; *c && *c != ':'; c++)
		*c = (char)tolower((unsigned char)*c);
	t->name = word;
	t->has_count = 1;
	t->count = -1;
	if (!is_tres_type(word))
		return mu_fail(err, MU_EINVAL, "Unknown TRES type '%s'", word);
	if (strcmp(at, "-1") == 0)
		return 0;
	if (strcmp(word, "mem") != 0 || at[strspn(at, "0123456789")] == 0)
		return parse_count(word, at, &t->count, err);
	int rc = mu_tres_memory_parse(at, &mib, err);

	t->count = (int64_t)mib;
	return rc;
}

static int add_resources(const struct mu_limit_field *field, const char *text, struct mu_arena *arena,
			 Mu__Limits *limits, struct mu_err *err)
{
	size_t *count = &MU_LIMIT_AT(size_t, limits, field->has);
	Mu__TresCount **list = mu_arena_alloc(arena, (*count + strlen(text) + 1) * sizeof(void *));
	char *rest = mu_arena_strdup(arena, text);
	int rc = 0;

	if (*count)
		memcpy(list, MU_LIMIT_AT(Mu__TresCount **, limits, field->value), *count * sizeof(void *));
	MU_LIMIT_AT(Mu__TresCount **, limits, field->value) = list;
	for (char *word; !rc && (word = strsep(&rest, ","));) {
		Mu__TresCount one = MU__TRES_COUNT__INIT;

		if (!*word)
			continue;
		rc = parse_resource(word, text, &one, err);
		list[(*count)++] = mu_arena_dup(arena, &one, sizeof one);
	}
	return rc;
}

int mu_limit_field_parse(const struct mu_limit_field *field, const char *text, struct mu_arena *arena,
			 Mu__Limits *limits, struct mu_err *err)
{
	if (field->kind == MU_LIMIT_IS_TRES)
		return add_resources(field, text, arena, limits, err);
	int64_t *value = &MU_LIMIT_AT(int64_t, limits, field->value);

	MU_LIMIT_AT(protobuf_c_boolean, limits, field->has) = 1;
	*value = -1;
	if (strcmp(text, "-1") == 0)
		return 0;
	const char *name = mu_arena_printf(arena, "%.*s", (int)strcspn(field->names, " "), field->names);

	if (field->kind != MU_LIMIT_IS_WALL)
		return mu_number_parse(name, text, 0, UINT32_MAX - 2, value, err);
	if (mu_pause_parse(text, value, NULL))
		return mu_fail(err, MU_EINVAL, "Bad %s time format '%s': write MINUTES, H:M:S or DAYS-H:M:S",
			       name, text);
	if (*value > 0)
		*value = (*value + 59) / 60 * 60;
	return 0;
}
