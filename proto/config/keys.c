/* proto/config/keys.c: see keys.h. The scheduler reads its settings here, so a change can alter how a log replays. */
#include "proto/config/keys.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define UNSET "(null)"
#define CONF_EXTRA CONF_USED, .is_extra = true

const struct mu_conf_key_row mu_conf_keys[] = {
#define MU_CONF_KEY(name, kind, low, high, words, unit, fallback, use, note, flags) \
	{#name, words, unit, fallback, note, low, high, CONF_##kind, CONF_##use, .traits = (flags)},
#include "proto/config/confkeys.def"
};

const struct mu_conf_word_row mu_conf_words[] = {
#define MU_CONF_WORD(key, word, kind, fallback, meaning) \
	{#word, meaning, fallback, MU_KEY_##key, CONF_##kind},
#include "proto/config/confkeys.def"
};

static bool is_named(const char *text, size_t len, const char *name)
{
	return strlen(name) == len && strncasecmp(text, name, len) == 0;
}

bool mu_list_has(const char *list, const char *item)
{
	for (const char *p = list; p && *p; p += strcspn(p, ","), p += *p == ',')
		if (is_named(p, strcspn(p, ","), item))
			return true;
	return false;
}

static bool is_same_key(const char *a, const char *b)
{
	return a && (*a | 0x20) == (*b | 0x20) && strcasecmp(a, b) == 0;
}

int mu_conf_find_key(const char *name)
{
	for (int i = 0; i < MU_CONF_KEYS; i++)
		if (is_same_key(name, mu_conf_keys[i].name))
			return i;
	return -1;
}

static bool is_substring(const char *text, const struct mu_conf_word_row *row)
{
	return (row->kind == CONF_SUBSTRING && strcasestr(text, row->name)) ||
	       (row->kind == CONF_EXACT && strstr(text, row->name));
}

int mu_conf_find_word(enum mu_conf_key key, const char *text)
{
	for (const struct mu_conf_word_row *row = mu_conf_words; row < mu_conf_words + MU_CONF_WORDS; row++)
		if (row->key == key &&
		    (is_named(text, strcspn(text, "="), row->name) || is_substring(text, row)))
			return (int)(row - mu_conf_words);
	return -1;
}

static Mu__KeyValue *find_pair(const Mu__Config *config, const char *name)
{
	for (size_t i = 0; config && i < config->n_key; i++)
		if (is_same_key(config->key[i]->key, name))
			return config->key[i];
	return NULL;
}

const char *mu_conf_stored_by_name(const Mu__Config *config, const char *name)
{
	const Mu__KeyValue *pair = find_pair(config, name);

	return pair && pair->value && strcmp(pair->value, UNSET) != 0 ? pair->value : NULL;
}

const char *mu_conf_stored(const Mu__Config *config, enum mu_conf_key key)
{
	return mu_conf_stored_by_name(config, mu_conf_keys[key].name);
}

const char *mu_conf_text(const Mu__Config *config, enum mu_conf_key key)
{
	const char *value = mu_conf_stored(config, key);

	if (value)
		return value;
	if (key == MU_KEY_ConstrainSwapSpace) {
		key = MU_KEY_ConstrainRAMSpace;
		value = mu_conf_stored(config, key);
	}
	value = value ? value : mu_conf_keys[key].fallback;
	return strcmp(value, UNSET) != 0 ? value : "";
}

/* [DAYS-]HH:MM:SS */
static int64_t span_sec(const char *text)
{
	const char *dash = strchr(text, '-');
	int64_t sec = 0;

	for (const char *p = dash ? dash + 1 : text; *p; p += strcspn(p, ":"), p += *p == ':')
		sec = sec * 60 + strtoll(p, NULL, 10);
	return dash ? sec + strtoll(text, NULL, 10) * 86400 : sec;
}

int64_t mu_conf_number(const Mu__Config *config, enum mu_conf_key key)
{
	const char *text = mu_conf_text(config, key);

	if (mu_conf_keys[key].kind == CONF_SPAN)
		return span_sec(text);
	if (mu_conf_keys[key].kind == CONF_LIMIT && isalpha((unsigned char)*text))
		return -1;
	return strtoll(text, NULL, 10);
}

bool mu_conf_flag(const Mu__Config *config, enum mu_conf_key key)
{
	return mu_list_has("yes,true,up,on,1", mu_conf_text(config, key));
}

/* What follows the name at the first place where WORD has the form of its kind, or NULL. */
static const char *find_given(const Mu__Config *config, enum mu_conf_word word)
{
	const struct mu_conf_word_row *row = &mu_conf_words[word];
	const char *separators = row->key == MU_KEY_CommunicationParameters ? ", " : ",";
	size_t len = strlen(row->name);

	for (const char *p = mu_conf_text(config, row->key); *p; p += strcspn(p, separators), p += *p != 0) {
		if (row->key == MU_KEY_AuthAltParameters)
			p += strspn(p, " ");
		if (strncasecmp(p, row->name, len) != 0)
			continue;
		bool alone = strchr(separators, p[len]), valued = p[len] == '=';
		const char *value = p + len + valued;
		size_t digits = valued ? strspn(value, "0123456789") : 0;

		if (row->kind == CONF_STRICT_NUMBER && !strchr(separators, value[digits]))
			continue;
		if (mu_conf_word_takes_number(row) ? digits > 0 : alone || (valued && row->kind == CONF_TEXT))
			return value;
	}
	return NULL;
}

bool mu_conf_word_given(const Mu__Config *config, enum mu_conf_word word)
{
	const struct mu_conf_word_row *row = &mu_conf_words[word];

	if (row->kind == CONF_SUBSTRING || row->kind == CONF_EXACT)
		return is_substring(mu_conf_text(config, row->key), row);
	return (row->kind != CONF_NEW_FLAG || mu_conf_is_current(config)) && find_given(config, word);
}

int64_t mu_conf_word_number(const Mu__Config *config, enum mu_conf_word word)
{
	const char *text = find_given(config, word);
	int64_t number = text ? strtoll(text, NULL, 10) : mu_conf_words[word].fallback;

	return number < INT32_MAX ? number : INT32_MAX;
}

const char *mu_conf_word_text(const Mu__Config *config, enum mu_conf_word word, struct mu_arena *arena)
{
	const char *text = find_given(config, word);

	return text ? mu_arena_printf(arena, "%.*s", (int)strcspn(text, ","), text) : NULL;
}

Mu__KeyValue **mu_conf_step_settings(const Mu__Config *config, struct mu_arena *arena, size_t *ret_count)
{
	Mu__KeyValue *found[MU_CONF_KEYS];
	size_t count = 0;

	for (int i = 0; i < MU_CONF_KEYS; i++) {
		found[count] =
		    mu_conf_keys[i].traits & CONF_STEPS ? find_pair(config, mu_conf_keys[i].name) : NULL;
		count += found[count] != NULL;
	}
	*ret_count = count;
	return mu_arena_dup(arena, found, count * sizeof *found);
}
