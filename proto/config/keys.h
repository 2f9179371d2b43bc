/* proto/config/keys.h: the keys and option words of confkeys.def, and their values in a configuration. Pure.
 *
 * Each key that has an effect gets a getter, mu_conf_KEY(config), which applies the table's default:
 *
 *   NUMBER, MEMORY  int64_t; 0 if unset      LIMIT        int64_t; -1 if unlimited
 *   SPAN            int64_t seconds          YESNO, FLAG  bool
 *   all others      borrowed text; "" if unset
 *
 * Each option word gets mu_conf_KEY_WORD(config), a bool or an int64_t. A key that the checker reports as ignored
 * has no getter, and neither has one that is stored apart (extra_keys.h).
 * Tables use MU_KEY_KEY and MU_WORD_KEY_WORD with the functions below. */
#ifndef PROTO_CONFIG_KEYS_H
#define PROTO_CONFIG_KEYS_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/arena.h"
#include "proto/schema/conf.pb-c.h"

enum mu_conf_key {
#define MU_CONF_KEY(name, ...) MU_KEY_##name,
#include "proto/config/confkeys.def"
	MU_CONF_KEYS
};

enum mu_conf_word {
#define MU_CONF_WORD(key, word, ...) MU_WORD_##key##_##word,
#include "proto/config/confkeys.def"
	MU_CONF_WORDS
};

/* confkeys.def explains the columns. */
enum mu_conf_kind {
	CONF_KEEP,
	CONF_NUMBER,
	CONF_LIMIT,
	CONF_MEMORY,
	CONF_SPAN,
	CONF_YESNO,
	CONF_FLAG,
	CONF_WORD,
	CONF_WORDS,
	CONF_NUMBERS,
	CONF_TEXT,
	CONF_SUBSTRING,
	CONF_EXACT,
	CONF_NEW_FLAG,
	CONF_STRICT_NUMBER
};
enum mu_conf_use { CONF_USED, CONF_ALIAS, CONF_KEPT, CONF_GONE, CONF_HOST, CONF_CGROUP };
enum mu_conf_trait {
	CONF_RESTART = 1,
	CONF_SITE = 2,
	CONF_ACCOUNTING = 4,
	CONF_REPEATS = 8,
	CONF_STEPS = 16,
	CONF_SECRET = 32,
	CONF_AGENT = 64
};

extern const struct mu_conf_key_row {
	const char *name, *words, *unit, *fallback, *note;
	int64_t low, high;
	enum mu_conf_kind kind;
	enum mu_conf_use use;
	bool is_extra; /* it is stored in Config.extra */
	unsigned traits;
} mu_conf_keys[MU_CONF_KEYS];

extern const struct mu_conf_word_row {
	const char *name, *meaning;
	int64_t fallback;
	enum mu_conf_key key;
	enum mu_conf_kind kind;
} mu_conf_words[MU_CONF_WORDS];

static inline bool mu_conf_word_takes_number(const struct mu_conf_word_row *row)
{
	return row->kind == CONF_NUMBER || row->kind == CONF_STRICT_NUMBER;
}

/* The key called NAME in any letter case, or -1. */
int mu_conf_find_key(const char *name);
/* The option that TEXT, one item of KEY, names with or without a value; or -1. */
int mu_conf_find_word(enum mu_conf_key key, const char *text);

/* The value as scontrol shows it, without the table's default: NULL if it is unset or absent. Borrowed. */
const char *mu_conf_stored(const Mu__Config *config, enum mu_conf_key key);
/* The same for a NAME that comes from a user or from stored data. */
const char *mu_conf_stored_by_name(const Mu__Config *config, const char *name);

/* Whether the settings that version 0.2.0 ignored may act: CONFIG was read by a later version and, if it is the
 * cluster's, activated at feature version 4 or above. An upgrade alone does not make it so. */
static inline bool mu_conf_is_current(const Mu__Config *config)
{
	return config && config->is_current;
}

/* These accept a NULL CONFIG, and then give the default. */
const char *mu_conf_text(const Mu__Config *config, enum mu_conf_key key);
int64_t mu_conf_number(const Mu__Config *config, enum mu_conf_key key);
bool mu_conf_flag(const Mu__Config *config, enum mu_conf_key key);
bool mu_conf_word_given(const Mu__Config *config, enum mu_conf_word word);
/* At most INT32_MAX; the default unless a digit follows the equals sign. */
int64_t mu_conf_word_number(const Mu__Config *config, enum mu_conf_word word);
/* What follows the equals sign, in ARENA; "" without one; NULL if the word is absent. */
const char *mu_conf_word_text(const Mu__Config *config, enum mu_conf_word word, struct mu_arena *arena);

/* The settings that srun and salloc must share with the agents. They are borrowed from CONFIG. */
Mu__KeyValue **mu_conf_step_settings(const Mu__Config *config, struct mu_arena *arena, size_t *ret_count);

/* Whether the comma-separated LIST, which may be NULL, has ITEM in any letter case. */
bool mu_list_has(const char *list, const char *item);

#define CONF__GETTER(type, name, function, id)                      \
	static inline type mu_conf_##name(const Mu__Config *config) \
	{                                                           \
		return function(config, id);                        \
	}
#define CONF__NUMBER(name) CONF__GETTER(int64_t, name, mu_conf_number, MU_KEY_##name)
#define CONF__FLAG(name) CONF__GETTER(bool, name, mu_conf_flag, MU_KEY_##name)
#define CONF__TEXT(name) CONF__GETTER(const char *, name, mu_conf_text, MU_KEY_##name)
#define CONF__LIMIT CONF__NUMBER
#define CONF__MEMORY CONF__NUMBER
#define CONF__SPAN CONF__NUMBER
#define CONF__YESNO CONF__FLAG
#define CONF__KEEP CONF__TEXT
#define CONF__WORD CONF__TEXT
#define CONF__WORDS CONF__TEXT
#define CONF__NUMBERS CONF__TEXT
#define CONF__IF_USED(getter) getter
#define CONF__IF_CGROUP(getter) getter
#define CONF__IF_ALIAS(getter)
#define CONF__IF_KEPT(getter)
#define CONF__IF_GONE(getter)
#define CONF__IF_HOST(getter)
#define CONF__IF_EXTRA(getter)
#define CONF__WORD_NUMBER(name) CONF__GETTER(int64_t, name, mu_conf_word_number, MU_WORD_##name)
#define CONF__WORD_FLAG(name) CONF__GETTER(bool, name, mu_conf_word_given, MU_WORD_##name)
#define CONF__WORD_TEXT CONF__WORD_FLAG
#define CONF__WORD_SUBSTRING CONF__WORD_FLAG
#define CONF__WORD_EXACT CONF__WORD_FLAG
#define CONF__WORD_NEW_FLAG CONF__WORD_FLAG
#define CONF__WORD_STRICT_NUMBER CONF__WORD_NUMBER

#define MU_CONF_KEY(name, kind, low, high, words, unit, fallback, use, ...) CONF__IF_##use(CONF__##kind(name))
#define MU_CONF_WORD(key, word, kind, ...) CONF__WORD_##kind(key##_##word)
#include "proto/config/confkeys.def"

#endif
