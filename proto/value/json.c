/* proto/value/json.c: see json.h. */
#include "proto/value/json.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/printable.h"

static void indent(struct mu_json *j)
{
	size_t n = 2u * j->depth;

	if (j->compact)
		return;
	mu_buf_str(j->out, "\n");
	if (n)
		memset(mu_buf_grow(j->out, n), ' ', n);
}

static void put_string(struct mu_buf *out, const uint8_t *p, size_t len)
{
	mu_buf_str(out, "\"");
	for (size_t i = 0; i < len;) {
		uint8_t c = p[i];
		size_t n = c < 0x80 ? 1 : mu_utf8_length(p + i, p + len);

		if (n == 0) {
			mu_buf_str(out, "\\ufffd");
			n = 1;
		} else if (c == '"' || c == '\\') {
			mu_buf_printf(out, "\\%c", c);
		} else if (c == '\n') {
			mu_buf_str(out, "\\n");
		} else if (c == '\t') {
			mu_buf_str(out, "\\t");
		} else if (!mu_printable_length(p + i, p + len)) {
			mu_buf_printf(out, "\\u%04x", mu_code_point(p + i, n));
		} else {
			while (i + n < len && p[i + n] >= ' ' && p[i + n] <= '~' && p[i + n] != '"' && p[i + n] != '\\')
				n++;
			mu_buf_add(out, p + i, n);
		}
		i += n;
	}
	mu_buf_str(out, "\"");
}

/* A name that YAML takes as it is. */
static bool plain(const char *name)
{
	return *name && !strchr("-0123456789", *name) &&
	       name[strspn(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-.[]")] == 0;
}

/* A member of a YAML map or list: on a line of its own, or behind the dash that it is the first one of. */
static void begin_yaml(struct mu_json *j, const char *name)
{
	if (j->depth == 0) {
		mu_buf_str(j->out, "---");
		return;
	}
	if (j->dashed) {
		mu_buf_str(j->out, " ");
	} else {
		j->depth--;
		indent(j);
		j->depth++;
	}
	j->dashed = false;
	if (name && plain(name))
		mu_buf_str(j->out, name);
	else if (name)
		put_string(j->out, (const uint8_t *)name, strlen(name));
	mu_buf_str(j->out, name ? ":" : "-");
}

static const struct mu_json_omission *omissions_here(const struct mu_json *j)
{
	return j->depth < MU_JSON_OMISSION_DEPTH ? j->omissions[j->depth] : NULL;
}

static const struct mu_json_omission *omission_of(const struct mu_json *j, const char *name)
{
	return name && omissions_here(j) ? mu_json_omission_find(omissions_here(j), name, strlen(name)) : NULL;
}

bool json_is_omitted(const struct mu_json *j, const char *name)
{
	const struct mu_json_omission *omission = omission_of(j, name);

	return j->omitted_depth || (omission && omission->variants & j->variant);
}

/* False if the member is left out. */
static bool begin(struct mu_json *j, const char *name, bool value)
{
	if (json_is_omitted(j, name))
		return false;
	if (j->yaml) {
		begin_yaml(j, name);
		if (value)
			mu_buf_str(j->out, " ");
		j->some = true;
		return true;
	}
	if (j->some)
		mu_buf_str(j->out, ",");
	if (j->depth)
		indent(j);
	if (name) {
		put_string(j->out, (const uint8_t *)name, strlen(name));
		mu_buf_str(j->out, j->compact ? ":" : ": ");
	}
	j->some = true;
	return true;
}

static void open_with(struct mu_json *j, const char *name, const char *bracket)
{
	const struct mu_json_omission *omission = omission_of(j, name);
	const struct mu_json_omission *within = omission ? omission->within : NULL;

	if (!begin(j, name, false)) {
		j->omitted_depth++;
		return;
	}
	if (j->depth + 1 < MU_JSON_OMISSION_DEPTH)
		j->omissions[j->depth + 1] = name ? within : omissions_here(j);
	if (!j->yaml)
		mu_buf_str(j->out, bracket);
	j->dashed = j->yaml && !name && j->depth;
	j->depth++;
	j->some = false;
}

static void close_with(struct mu_json *j, const char *bracket, const char *empty)
{
	if (j->omitted_depth) {
		j->omitted_depth--;
		return;
	}
	j->depth--;
	if (j->yaml && !j->some)
		mu_buf_str(j->out, empty);
	if (!j->yaml && j->some)
		indent(j);
	if (!j->yaml)
		mu_buf_str(j->out, bracket);
	j->dashed = false;
	j->some = true;
}

void json_object(struct mu_json *j, const char *name)
{
	open_with(j, name, "{");
}

void json_object_end(struct mu_json *j)
{
	close_with(j, "}", " {}");
}

void json_array(struct mu_json *j, const char *name)
{
	open_with(j, name, "[");
}

void json_array_end(struct mu_json *j)
{
	close_with(j, "]", " []");
}

void json_bytes(struct mu_json *j, const char *name, const void *data, size_t len)
{
	if (j->bare_values && !len) {
		json_null(j, name);
		return;
	}
	if (begin(j, name, true))
		put_string(j->out, data, len);
}

void json_text(struct mu_json *j, const char *name, const char *text)
{
	json_bytes(j, name, text ? text : "", text ? strlen(text) : 0);
}

void json_number(struct mu_json *j, const char *name, int64_t value)
{
	if (begin(j, name, true))
		mu_buf_printf(j->out, "%" PRId64, value);
}

void json_unsigned(struct mu_json *j, const char *name, uint64_t value)
{
	if (begin(j, name, true))
		mu_buf_printf(j->out, "%" PRIu64, value);
}

void json_fixed(struct mu_json *j, const char *name, double value, int decimals)
{
	if (!isfinite(value)) {
		json_null(j, name);
		return;
	}
	if (begin(j, name, true))
		mu_buf_printf(j->out, "%.*f", decimals, value);
}

/* The shortest digits that give VALUE back; what is no number is null. */
void json_real(struct mu_json *j, const char *name, double value)
{
	char text[40];

	if (!isfinite(value)) {
		json_null(j, name);
		return;
	}
	for (int digits = 6; digits <= 17; digits++) {
		snprintf(text, sizeof text, "%.*g", digits, value);
		if (strtod(text, NULL) == value)
			break;
	}
	if (begin(j, name, true))
		mu_buf_str(j->out, text);
}

void json_bool(struct mu_json *j, const char *name, bool value)
{
	if (begin(j, name, true))
		mu_buf_str(j->out, value ? "true" : "false");
}

void json_null(struct mu_json *j, const char *name)
{
	if (begin(j, name, true))
		mu_buf_str(j->out, "null");
}

void json_triple(struct mu_json *j, const char *name, bool set, bool infinite, int64_t value)
{
	if (j->bare_values) {
		if (set && !infinite)
			json_number(j, name, value);
		else
			json_text(j, name, infinite ? "Infinity" : NULL);
		return;
	}
	json_object(j, name);
	json_bool(j, "set", set);
	json_bool(j, "infinite", infinite);
	json_number(j, "number", value);
	json_object_end(j);
}

void json_triple_real(struct mu_json *j, const char *name, bool set, bool infinite, double value)
{
	if (j->bare_values) {
		if (set && !infinite)
			json_real(j, name, value);
		else
			json_text(j, name, infinite ? "Infinity" : NULL);
		return;
	}
	json_object(j, name);
	json_bool(j, "set", set);
	json_bool(j, "infinite", infinite);
	json_real(j, "number", value);
	json_object_end(j);
}

struct mu_json json_line(struct mu_buf *out)
{
	struct mu_json j = {.out = out, .compact = true};

	json_object(&j, NULL);
	return j;
}

const char *json_line_end(struct mu_json *j)
{
	json_object_end(j);
	mu_buf_str(j->out, "\n");
	return (const char *)j->out->data;
}
