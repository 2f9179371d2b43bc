/* cli/web/convert.c: see convert.h. */
#include "cli/web/convert.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/web/schemas.h"

static json_t *optional(bool is_set, bool is_infinite, json_int_t number)
{
	return json_pack("{sb sb sI}", "set", is_set, "infinite", is_infinite, "number", number);
}

static json_t *to_integer(const char *text)
{
	char *end = NULL;
	json_int_t number = strtoll(text, &end, 10);

	return end > text && (!*end || *end == ' ') ? json_integer(number) : NULL;
}

static json_t *to_optional(const char *text)
{
	MU_CLEANUP(web_json_release) json_t *number = to_integer(text);
	bool is_infinite = strcasecmp(text, "INFINITE") == 0 || strcasecmp(text, "UNLIMITED") == 0;

	return optional(number != NULL, is_infinite, json_integer_value(number));
}

/* WORDS is "A|B|C". */
static json_t *to_word(const char *words, const char *text)
{
	for (size_t len; *words; words += len + (words[len] == '|')) {
		len = strcspn(words, "|");
		if (strncasecmp(words, text, len) == 0 && !text[len])
			return json_stringn(words, len);
	}
	return NULL;
}

static json_t *to_scalar(const char *type, const char *text)
{
	if (strchr(type, '|'))
		return to_word(type, text);
	if (strcmp(type, "optional_integer") == 0)
		return to_optional(text);
	if (strcmp(type, "integer") == 0)
		return to_integer(text);
	if (strcmp(type, "boolean") == 0)
		return json_boolean(strcasecmp(text, "yes") == 0 || strcmp(text, "1") == 0);
	return strcmp(type, "string") == 0 ? json_string(text) : NULL;
}

static json_t *to_array(struct web_request *r, const char *type, const char *text)
{
	char *rest = *text ? mu_arena_strdup(&r->arena, text) : NULL;
	json_t *array = json_array();

	for (const char *item; type && (item = strsep(&rest, ","));) {
		json_t *value = to_scalar(type, item);

		if (value)
			json_array_append_new(array, value);
	}
	return array;
}

static json_t *to_shape(struct web_request *r, const json_t *shape, json_t *value)
{
	const char *text = json_string_value(value);

	if (json_is_integer(value))
		text = mu_arena_printf(&r->arena, "%" JSON_INTEGER_FORMAT, json_integer_value(value));
	if (!text)
		return json_incref(value);
	if (strcmp(text, "(null)") == 0) /* as scontrol shows what is not set */
		text = "";
	if (json_is_array(shape))
		return to_array(r, json_string_value(json_array_get(shape, 0)), text);
	return json_is_string(shape) ? to_scalar(json_string_value(shape), text) : NULL;
}

static json_t *member_in_any_case(json_t *object, const char *name)
{
	for (void *at = json_object_iter(object); at; at = json_object_iter_next(object, at))
		if (strcasecmp(json_object_iter_key(at), name) == 0)
			return json_object_iter_value(at);
	return NULL;
}

json_t *web_convert(struct web_request *r, const char *schema, json_t *source)
{
	MU_CLEANUP(web_json_release) json_t *shapes = web_schemas_of_reply(r);
	json_t *shape = json_object_get(shapes, schema), *object = json_object();

	for (void *at = json_object_iter(shape); at; at = json_object_iter_next(shape, at)) {
		const char *name = json_object_iter_key(at);
		json_t *value = to_shape(r, json_object_iter_value(at), member_in_any_case(source, name));

		if (value)
			json_object_set_new(object, name, value);
	}
	return object;
}

static json_t *empty_value(const json_t *shape)
{
	json_t *scalar = json_is_string(shape) ? to_scalar(json_string_value(shape), "0") : NULL;

	if (scalar)
		return scalar;
	return json_is_array(shape) ? json_array() : json_object();
}

void web_convert_required(struct web_request *r)
{
	MU_CLEANUP(web_json_release) json_t *shapes = web_schemas_of_reply(r);
	json_t *shape = json_object_get(shapes, r->result.schema), *object = json_object();

	for (void *at = json_object_iter(shape); at; at = json_object_iter_next(shape, at)) {
		const char *name = json_object_iter_key(at);

		if (strchr(name, '!'))
			json_object_setn_new(object, name, strlen(name) - 1,
					     empty_value(json_object_iter_value(at)));
	}
	mu_buf_reset(&r->members);
	web_reply_members(r, object);
}
