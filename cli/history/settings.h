/* cli/history/settings.h: any record as Name=value pairs, with the names and notations of scontrol and sacctmgr.
 * Pure apart from the time zone. All memory is the arena's. */
#ifndef CLI_HISTORY_SETTINGS_H
#define CLI_HISTORY_SETTINGS_H

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/schema/conf.pb-c.h"
#include "proto/value/json.h"

struct setting {
	const char *name;
	const char *value; /* NULL: not set */
	const char *old;   /* only in a list of changes; NULL: it was not set */
	bool is_time;	   /* the values are dates in this process's time zone */
};
struct settings {
	struct mu_arena *arena;
	struct setting *item;
	size_t count, cap;
	bool changes; /* made by settings_changes */
};

/* Copies VALUE. Does nothing if it is NULL. */
void settings_add(struct settings *s, const char *name, const char *value);
/* Adds the fields of MESSAGE (may be NULL) that are present, except hashes, keys and those whose protobuf names are in
 * SKIP, which is separated by spaces. */
void settings_add_message(struct settings *s, const void *message, const char *skip);
/* Adds the keys of CONFIG (may be NULL), and its lines as in "Partition debug MaxTime". */
void settings_add_config(struct settings *s, const Mu__Config *config);
/* The name under which a field is listed. */
const char *settings_name(const ProtobufCMessageDescriptor *type, const ProtobufCFieldDescriptor *field,
			  struct mu_arena *arena);
const struct setting *settings_find(const struct settings *s, const char *name);
/* The settings in which the two lists differ. */
struct settings settings_changes(const struct settings *before, const struct settings *after);

/* Appends "Name=value", or "Name: old -> value" for a change. */
void setting_print(const struct settings *s, const struct setting *one, struct mu_buf *out);
/* Writes the array NAME of {"name", "value"}, with "old" in a list of changes, and "is_time" for a date. */
void settings_json(struct mu_json *j, const char *name, const struct settings *s);

#endif
