/* cli/web/body.c: see body.h. */
#include "cli/web/body.h"

#include <stdlib.h>
#include <string.h>

#include "cli/format/model_schema.h"
#include "cli/web/memory.h"
#include "proto/base/text_file.h"

void web_json_release(json_t **json)
{
	json_decref(*json);
}

int web_body_parse(struct web_request *r, json_t **ret)
{
	struct mu_view text;
	json_error_t error;

	if (!r->body.len)
		return mu_fail(&r->err, MU_ESYNTAX, "The request needs a JSON body; see %s in /openapi.json",
			       r->route->body_schema);
	if (mu_text_verbatim("The body", (struct mu_view){r->body.data, r->body.len}, &text, &r->err))
		return r->err.code;
	json_t *json = web_memory_parse(r, (const char *)text.data, text.len, JSON_REJECT_DUPLICATES, &error);
	if (web_memory_refusal(r)) {
		json_decref(json);
		return r->err.code;
	}
	if (!json)
		return mu_fail(&r->err, MU_ESYNTAX, "The body is not JSON in UTF-8: line %d, column %d: %s",
			       error.line, error.column, error.text);
	if (!json_is_object(json)) {
		json_decref(json);
		return mu_fail(&r->err, MU_ESYNTAX, "The body must be a JSON object, not an array");
	}
	*ret = json;
	return 0;
}

/* Strings and integers stand for each other: the command's parser checks the text. */
static const char *scalar_text(struct web_request *r, const json_t *value)
{
	if (json_is_integer(value))
		return mu_arena_printf(&r->arena, "%" JSON_INTEGER_FORMAT, json_integer_value(value));
	return json_string_value(value);
}

static bool list_text(struct web_request *r, const json_t *list, const char **ret)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	for (size_t i = 0; i < json_array_size(list); i++) {
		const char *item = scalar_text(r, json_array_get(list, i));

		if (!item)
			return false;
		mu_buf_printf(&text, "%s%s", i ? "," : "", item);
	}
	*ret = mu_arena_strdup(&r->arena, (const char *)text.data);
	return true;
}

static bool number_text(struct web_request *r, const json_t *number, const char **ret)
{
	if (json_is_true(json_object_get(number, "infinite")))
		*ret = "INFINITE";
	else if (json_object_size(number) && !json_is_false(json_object_get(number, "set")))
		return (*ret = scalar_text(r, json_object_get(number, "number"))) != NULL;
	return true;
}

/* False if VALUE is not of TYPE. */
static bool value_text(struct web_request *r, const json_t *value, enum web_type type, const char **ret)
{
	if (type == WEB_BOOLEAN) {
		*ret = json_is_true(value) ? "true" : "false";
		return json_is_boolean(value);
	}
	if (type == WEB_OBJECT) {
		*ret = json_object_size(value) ? "{}" : NULL;
		return json_is_object(value);
	}
	if (type == WEB_ARRAY) {
		*ret = json_array_size(value) ? "[]" : NULL;
		return json_is_array(value);
	}
	if (type == WEB_LIST && json_is_array(value))
		return list_text(r, value, ret);
	if (type != WEB_STRING && type != WEB_LIST && json_is_object(value))
		return number_text(r, value, ret);
	return (*ret = scalar_text(r, value)) != NULL;
}

int web_body_invalid(struct web_request *r, const char *name, const json_t *value, const char *expected)
{
	char *given = json_dumps(value, JSON_ENCODE_ANY | JSON_COMPACT | JSON_ENSURE_ASCII);

	mu_fail(&r->err, MU_EINVAL, "Invalid %s: %.80s; expected %s", name, given, expected);
	free(given);
	return MU_EINVAL;
}

int web_body_text(struct web_request *r, const json_t *object, const char *name, enum web_type type,
		  const char **ret)
{
	static const char *const expected[] = {
	    [WEB_STRING] = "a string",
	    [WEB_INTEGER] = "an integer",
	    [WEB_NUMBER] = "an integer, or an object with set and number",
	    [WEB_TIMESTAMP] = "Unix seconds",
	    [WEB_BOOLEAN] = "true or false",
	    [WEB_LIST] = "an array of strings",
	    [WEB_OBJECT] = "an object",
	    [WEB_ARRAY] = "an array",
	};
	const json_t *value = json_object_get(object, name);
	const char *text = NULL;

	if (value && !json_is_null(value) && !value_text(r, value, type, &text))
		return web_body_invalid(r, name, value, expected[type]);
	if (type == WEB_TIMESTAMP && text && !text[strspn(text, "0123456789")])
		text = text[strspn(text, "0")] ? mu_arena_printf(&r->arena, "uts%s", text) : NULL;
	*ret = text;
	return 0;
}

/* Replaces a parameter of the same name. */
static int set_param(struct web_request *r, const json_t *body, const char *name)
{
	const json_t *value = json_object_get(body, name);
	enum web_type type = json_is_object(value) ? WEB_NUMBER : WEB_LIST;
	const char *text = NULL;
	unsigned i = 0;

	if (web_body_text(r, body, name, json_is_boolean(value) ? WEB_BOOLEAN : type, &text))
		return MU_EINVAL;
	if (!text && strcmp(r->route->method, "GET") == 0)
		return 0;
	while (i < r->query_count && strcasecmp(r->query[i].name, name) != 0)
		i++;
	if (!text)
		return web_body_invalid(r, name, value, "a value; leave it out if it has none");
	if (i == WEB_PARAMS_MAX)
		return mu_fail(&r->err, MU_EINVAL, "The query has more than %d parameters", WEB_PARAMS_MAX);
	r->query_count += i == r->query_count;
	r->query[i].name = mu_arena_strdup(&r->arena, name);
	r->query[i].value = mu_arena_strdup(&r->arena, text);
	return 0;
}

int web_body_to_query(struct web_request *r)
{
	MU_CLEANUP(web_json_release) json_t *body = NULL;
	const char *text = r->body.len ? (const char *)r->body.data : "";

	text += strspn(text, " \t\r\n");
	if (r->route->body_schema || !*text || strncmp(text, "null", 4) == 0)
		return 0;
	if (web_body_parse(r, &body))
		return r->err.code;
	for (void *at = json_object_iter(body); at; at = json_object_iter_next(body, at))
		if (set_param(r, body, json_object_iter_key(at)))
			return r->err.code;
	return web_request_check(r);
}

static int add_member(struct web_request *r, const json_t *object, const struct web_member *member,
		      bool update, struct web_words *words)
{
	const char *word = update ? member->update_word : member->word;
	const char *text = NULL;

	if (web_body_text(r, object, member->name, member->type, &text))
		return MU_EINVAL;
	if (!text || (word && !*word))
		return 0;
	/* Typed clients send the zero values of members that they do not use. */
	if (!word && (!*text || strcmp(text, "false") == 0 || strcmp(text, "0") == 0))
		return 0;
	if (!word)
		return mu_fail(&r->err, MU_EINVAL, "The field %s %s; remove it from the request",
			       member->name,
			       update && member->word ? "cannot be changed" : "is not supported");
	if (member->type == WEB_BOOLEAN) {
		const char *chosen = *text == 't' ? word : strchr(word, '|') + 1;
		int len = (int)strcspn(chosen, "|");

		if (len)
			web_words_add(r, words, "%.*s", len, chosen);
	} else {
		web_words_add(r, words, "%s%s", word, text);
	}
	return 0;
}

int web_body_words(struct web_request *r, json_t *object, const struct web_member *members, bool update,
		   struct web_words *words)
{
	for (void *at = json_object_iter(object); at; at = json_object_iter_next(object, at)) {
		const char *name = json_object_iter_key(at);
		const struct web_member *member = members;

		while (member->name && strcmp(member->name, name) != 0)
			member++;
		if (!member->name)
			web_warn(r, "Ignoring the unknown field \"%.64s\"; /openapi.json lists the fields",
				 name);
		else if (add_member(r, object, member, update, words))
			return MU_EINVAL;
	}
	return 0;
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the names of MEMBERS */
static void flatten(struct web_request *r, json_t *object, const char *prefix,
		    const struct web_member *members, json_t *flat)
{
	for (void *at = json_object_iter(object); at; at = json_object_iter_next(object, at)) {
		const char *path = mu_arena_printf(&r->arena, "%s%s", prefix, json_object_iter_key(at));
		const char *inner = mu_arena_printf(&r->arena, "%s.", path);
		const struct web_member *member = members;

		while (member->name && strncmp(member->name, inner, strlen(inner)) != 0)
			member++;
		if (member->name && json_is_object(json_object_iter_value(at)))
			flatten(r, json_object_iter_value(at), inner, members, flat);
		else if (!json_is_null(json_object_iter_value(at)))
			json_object_set(flat, path, json_object_iter_value(at));
	}
}

json_t *web_body_flatten(struct web_request *r, json_t *object, const struct web_member *members)
{
	json_t *flat = json_object();

	flatten(r, object, "", members, flat);
	return flat;
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as schemas.json */
void web_json_omit(json_t *value, const struct mu_json_omission *omissions, uint32_t variant)
{
	for (size_t i = 0; omissions && i < json_array_size(value); i++)
		web_json_omit(json_array_get(value, i), omissions, variant);
	for (void *at = json_object_iter(value), *next; omissions && at; at = next) {
		const char *name = json_object_iter_key(at);
		const struct mu_json_omission *row =
		    mu_json_omission_find(omissions, name, strcspn(name, "!?"));

		next = json_object_iter_next(value, at);
		if (row && row->variants & variant)
			json_object_del(value, name);
		else if (row)
			web_json_omit(json_object_iter_value(at), row->within, variant);
	}
}

json_t *web_take_result(struct web_request *r)
{
	mu_buf_str(&r->result.json, "}");
	json_t *result =
	    json_loadb((const char *)r->result.json.data, r->result.json.len, JSON_ALLOW_NUL, NULL);

	mu_buf_reset(&r->result.json);
	return result;
}

void web_reply_members(struct web_request *r, json_t *object)
{
	if (r->result.schema)
		web_json_omit(object, cli_model_omissions(r->result.schema), cli_model_variant_of(&r->cli));
	char *text = json_dumps(object, JSON_EMBED | JSON_COMPACT);

	if (!text)
		abort();
	mu_buf_printf(&r->members, "%s%s", r->members.len && *text ? "," : "", text);
	free(text);
	json_decref(object);
}
