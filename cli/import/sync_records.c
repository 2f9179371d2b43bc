/* See sync_records.h. */
#include "cli/import/sync_records.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/compare.h"

static char *describe(struct sync_name is, struct mu_arena *arena)
{
	switch (is.kind) {
	case SYNC_QOS:
		return mu_arena_printf(arena, "qos %s", is.name);
	case SYNC_ACCOUNT:
		return mu_arena_printf(arena, "account %s", is.name);
	case SYNC_USER:
		return mu_arena_printf(arena, "user %s", is.user);
	case SYNC_ASSOCIATION:
		if (is.partition && *is.partition)
			return mu_arena_printf(arena, "association of %s in %s, partition %s", is.user,
					       is.name, is.partition);
		return mu_arena_printf(arena, "association of %s in %s", is.user, is.name);
	case SYNC_WCKEY:
		return mu_arena_printf(arena, "wckey %s of %s", is.name, is.user);
	case SYNC_COORDINATOR:
		return mu_arena_printf(arena, "coordinator %s of %s", is.user, is.name);
	default:
		return mu_arena_printf(arena, "license %s@%s", is.name, is.server);
	}
}

const char *sync_id(struct sync_name name, struct mu_arena *arena)
{
	char *id = describe(name, arena);

	for (char *p = id; *p; p++)
		*p = (char)tolower((unsigned char)*p);
	return id;
}

struct sync_record *sync_find(const struct sync_set *set, const char *id)
{
	return mu_map_get_str(&set->by_id, id);
}

struct sync_record *sync_add(struct sync_set *set, struct sync_name name, struct mu_arena *arena)
{
	const char *id = sync_id(name, arena);
	struct sync_record *record = sync_find(set, id);

	if (record)
		return record;
	record = mu_arena_alloc(arena, sizeof *record);
	*record = (struct sync_record){.is = name, .id = id, .previous = set->last};
	if (set->last)
		set->last->next = record;
	else
		set->first = record;
	set->last = record;
	mu_map_put_str(&set->by_id, id, record);
	return record;
}

void sync_drop(struct sync_set *set, struct sync_record *record)
{
	if (record->previous)
		record->previous->next = record->next;
	else
		set->first = record->next;
	if (record->next)
		record->next->previous = record->previous;
	else
		set->last = record->previous;
	mu_map_del_str(&set->by_id, record->id);
}

struct sync_record *sync_parent(const struct sync_set *set, const struct sync_record *record,
				struct mu_arena *arena)
{
	struct sync_name parent = {.kind = SYNC_ACCOUNT, .name = sync_get(record->settings, "Parent")};

	if (record->is.kind == SYNC_ASSOCIATION)
		parent.name = record->is.name;
	return *parent.name ? sync_find(set, sync_id(parent, arena)) : NULL;
}

void sync_set_done(struct sync_set *set)
{
	mu_map_clear(&set->by_id);
	*set = (struct sync_set){0};
}

static bool has_key(const char *item, const char *key)
{
	return mu_starts_with(item, key) && item[strlen(key)] == '=';
}

const char *sync_get(struct sync_settings settings, const char *key)
{
	for (size_t i = 0; i < settings.count; i++)
		if (has_key(settings.item[i], key))
			return settings.item[i] + strlen(key) + 1;
	return "";
}

struct sync_settings sync_with(struct sync_settings settings, const char *key, const char *value,
			       struct mu_arena *arena)
{
	if (strcmp(sync_get(settings, key), value) == 0)
		return settings;
	struct sync_settings copy = {(char **)mu_arena_alloc(arena, (settings.count + 1) * sizeof(char *)),
				     0};

	for (size_t i = 0; i < settings.count; i++)
		if (!has_key(settings.item[i], key))
			copy.item[copy.count++] = settings.item[i];
	if (*value)
		copy.item[copy.count++] = mu_arena_printf(arena, "%s=%s", key, value);
	qsort((void *)copy.item, copy.count, sizeof *copy.item, mu_compare_texts);
	return copy;
}

static int as_stored(char c)
{
	return c == '\'' || c == '"' ? '`' : tolower((unsigned char)c);
}

bool sync_same_value(const char *a, const char *b)
{
	for (; *a && as_stored(*a) == as_stored(*b); a++)
		b++;
	return !*a && !*b;
}

const char **sync_differences(struct sync_settings a, struct sync_settings b, struct mu_arena *arena)
{
	const char **keys = (const char **)mu_arena_alloc(arena, (a.count + b.count + 1) * sizeof *keys);
	size_t count = 0;

	for (size_t i = 0; i < a.count + b.count; i++) {
		const char *item = i < a.count ? a.item[i] : b.item[i - a.count];
		const char *key = mu_arena_printf(arena, "%.*s", (int)strcspn(item, "="), item);
		bool is_repeated = i >= a.count && *sync_get(a, key);

		if (!is_repeated && !sync_same_value(sync_get(a, key), sync_get(b, key)))
			keys[count++] = key;
	}
	return keys;
}
