/* proto/value/json.c: see json.h. */
#include "proto/value/json.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/printable.h"

/* A listing writes millions of members, so the steps of writing one are inlined. */
#define INLINE static inline __attribute__((always_inline))

/* The bytes that a string holds as they are. */
static const bool is_literal[256] = {[' ' ... '!'] = true, ['#' ... '['] = true, [']' ... '~'] = true};
/* The bytes of a name that YAML takes without quotes. */
static const bool is_yaml_word[256] = {['A' ... '['] = true, [']'] = true,	 ['_'] = true,
				       ['a' ... 'z'] = true, ['-' ... '.'] = true, ['0' ... '9'] = true};

/* The name of a member. TEXT is NULL within an array. */
struct name {
	const char *text;
	size_t len;
	bool is_plain; /* it needs no escapes in JSON, or no quotes in YAML */
};

#define PLAIN_NAME(literal) ((struct name){literal, sizeof(literal) - 1, true})

INLINE struct name name_of(const struct mu_json *j, const char *text)
{
	const bool *is_allowed = j->yaml ? is_yaml_word : is_literal;
	size_t len = 0;

	if (!text)
		return (struct name){0};
	while (is_allowed[(uint8_t)text[len]])
		len++;
	bool is_no_yaml_word = j->yaml && (!len || *text == '-' || (*text >= '0' && *text <= '9'));

	if (text[len] || is_no_yaml_word)
		return (struct name){text, strlen(text), false};
	return (struct name){text, len, true};
}

/* Short pieces are written at a cursor: `reserve` gives it, each write_ function returns it advanced, and `commit` ends
 * the text there. SLACK_BYTES beyond what was reserved hold punctuation, a number, and copies of a fixed size. */
enum { SLACK_BYTES = 96, COMMON_INDENT = 32 };

INLINE uint8_t *reserve(struct mu_buf *out, size_t len)
{
	if (len + SLACK_BYTES >= out->cap - out->len) {
		(void)mu_buf_grow(out, len + SLACK_BYTES);
		out->len -= len + SLACK_BYTES;
	}
	return out->data + out->len;
}

INLINE void commit(struct mu_buf *out, uint8_t *cursor)
{
	out->len = (size_t)(cursor - out->data);
	*cursor = 0;
}

INLINE uint8_t *write_bytes(uint8_t *cursor, const void *data, size_t len)
{
	if (len)
		memcpy(cursor, data, len);
	return cursor + len;
}

INLINE uint8_t *write_text(uint8_t *cursor, const char *text)
{
	return write_bytes(cursor, text, strlen(text));
}

INLINE uint8_t *write_quoted(uint8_t *cursor, const void *data, size_t len)
{
	return write_text(write_bytes(write_text(cursor, "\""), data, len), "\"");
}

INLINE uint8_t *write_line_break(uint8_t *cursor, size_t depth)
{
	*cursor++ = '\n';
	if (2 * depth <= COMMON_INDENT)
		memset(cursor, ' ', COMMON_INDENT);
	else
		memset(cursor, ' ', 2 * depth);
	return cursor + 2 * depth;
}

INLINE uint8_t *write_bool(uint8_t *cursor, bool value)
{
	return value ? write_text(cursor, "true") : write_text(cursor, "false");
}

INLINE uint8_t *write_unsigned(uint8_t *cursor, uint64_t value)
{
	uint8_t *end = cursor + 1;

	for (uint64_t rest = value; rest >= 10; rest /= 10)
		end++;
	for (uint8_t *digit = end; digit > cursor; value /= 10)
		*--digit = (uint8_t)('0' + value % 10);
	return end;
}

INLINE uint8_t *write_number(uint8_t *cursor, int64_t value)
{
	if (value < 0)
		return write_unsigned(write_text(cursor, "-"), -(uint64_t)value);
	return write_unsigned(cursor, (uint64_t)value);
}

static size_t literal_length(const uint8_t *p, size_t len)
{
	size_t n = 0;

	while (n < len && is_literal[p[n]])
		n++;
	return n;
}

static void put_escaped(struct mu_buf *out, const uint8_t *p, size_t len)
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
			n += literal_length(p + i + n, len - i - n);
			mu_buf_add(out, p + i, n);
		}
		i += n;
	}
	mu_buf_str(out, "\"");
}

static uint8_t *write_escaped_name(struct mu_buf *out, uint8_t *cursor, struct name name)
{
	commit(out, cursor);
	put_escaped(out, (const uint8_t *)name.text, name.len);
	return reserve(out, 0);
}

/* A member of a YAML map or list: on a line of its own, or behind the dash that it is the first one of. */
INLINE uint8_t *begin_yaml(struct mu_json *j, uint8_t *cursor, struct name name)
{
	if (j->depth == 0)
		return write_text(cursor, "---");
	if (j->dashed)
		cursor = write_text(cursor, " ");
	else if (!j->compact)
		cursor = write_line_break(cursor, j->depth - 1);
	j->dashed = false;
	if (!name.text)
		return write_text(cursor, "-");
	cursor = name.is_plain ? write_bytes(cursor, name.text, name.len) : write_escaped_name(j->out, cursor, name);
	return write_text(cursor, ":");
}

INLINE uint8_t *begin_json(const struct mu_json *j, uint8_t *cursor, struct name name)
{
	bool is_compact = j->compact;
	size_t depth = j->depth;

	if (j->some)
		cursor = write_text(cursor, ",");
	if (depth && !is_compact)
		cursor = write_line_break(cursor, depth);
	if (!name.text)
		return cursor;
	cursor = name.is_plain ? write_quoted(cursor, name.text, name.len) : write_escaped_name(j->out, cursor, name);
	return is_compact ? write_text(cursor, ":") : write_text(cursor, ": ");
}

/* Returns the cursor behind the name. */
INLINE uint8_t *begin_member(struct mu_json *j, struct name name)
{
	uint8_t *cursor = reserve(j->out, 2 * (size_t)j->depth + name.len);

	cursor = j->yaml ? begin_yaml(j, cursor, name) : begin_json(j, cursor, name);
	j->some = true;
	return cursor;
}

static const struct mu_json_omission *omissions_here(const struct mu_json *j)
{
	return j->depth < MU_JSON_OMISSION_DEPTH ? j->omissions[j->depth] : NULL;
}

INLINE const struct mu_json_omission *omission_of(const struct mu_json *j, struct name name)
{
	return name.text ? mu_json_omission_find(omissions_here(j), name.text, name.len) : NULL;
}

/* OMISSION may be NULL. */
static bool omits(const struct mu_json *j, const struct mu_json_omission *omission)
{
	return j->omitted_depth || (omission && omission->variants & j->variant);
}

bool json_is_omitted(const struct mu_json *j, const char *name)
{
	return omits(j, omission_of(j, name_of(j, name)));
}

/* Returns the cursor for a scalar, or NULL if the member is left out. */
INLINE uint8_t *begin_named(struct mu_json *j, struct name name)
{
	if (omits(j, omission_of(j, name)))
		return NULL;
	uint8_t *cursor = begin_member(j, name);

	return j->yaml ? write_text(cursor, " ") : cursor;
}

static uint8_t *begin_scalar(struct mu_json *j, const char *name)
{
	return begin_named(j, name_of(j, name));
}

/* The same for a value that is appended to the buffer. */
static bool begin(struct mu_json *j, const char *name)
{
	uint8_t *cursor = begin_scalar(j, name);

	if (cursor)
		commit(j->out, cursor);
	return cursor != NULL;
}

static void open_with(struct mu_json *j, const char *text, char bracket)
{
	struct name name = name_of(j, text);
	const struct mu_json_omission *omission = omission_of(j, name);
	const struct mu_json_omission *within = omission ? omission->within : NULL;

	if (omits(j, omission)) {
		j->omitted_depth++;
		return;
	}
	uint8_t *cursor = begin_member(j, name);

	if (!j->yaml)
		*cursor++ = (uint8_t)bracket;
	commit(j->out, cursor);
	if (j->depth + 1 < MU_JSON_OMISSION_DEPTH)
		j->omissions[j->depth + 1] = text ? within : omissions_here(j);
	j->dashed = j->yaml && !text && j->depth;
	j->depth++;
	j->some = false;
}

INLINE void close_with(struct mu_json *j, const char *bracket, const char *empty)
{
	if (j->omitted_depth) {
		j->omitted_depth--;
		return;
	}
	j->depth--;
	uint8_t *cursor = reserve(j->out, 2 * (size_t)j->depth);

	if (j->yaml && !j->some)
		cursor = write_text(cursor, empty);
	if (!j->yaml && j->some && !j->compact)
		cursor = write_line_break(cursor, j->depth);
	if (!j->yaml)
		cursor = write_text(cursor, bracket);
	commit(j->out, cursor);
	j->dashed = false;
	j->some = true;
}

/* These end a scalar at CURSOR, which is NULL if it is left out. */
INLINE void end_bool(struct mu_json *j, uint8_t *cursor, bool value)
{
	if (cursor)
		commit(j->out, write_bool(cursor, value));
}

INLINE void end_number(struct mu_json *j, uint8_t *cursor, int64_t value)
{
	if (cursor)
		commit(j->out, write_number(cursor, value));
}

void json_object(struct mu_json *j, const char *name)
{
	open_with(j, name, '{');
}

/* Something always follows a drain, even if the caller leaves the top-level object open: an empty buffer would look like no
 * output at all. */
void json_object_end(struct mu_json *j)
{
	close_with(j, "}", " {}");
	if (j->drain && j->depth > 1 && j->out->len >= MU_JSON_DRAIN_BYTES)
		j->drain(j->drain_arg);
}

void json_array(struct mu_json *j, const char *name)
{
	open_with(j, name, '[');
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
	if (!begin(j, name))
		return;
	if (literal_length(data, len) == len)
		commit(j->out, write_quoted(reserve(j->out, len), data, len));
	else
		put_escaped(j->out, data, len);
}

void json_text(struct mu_json *j, const char *name, const char *text)
{
	json_bytes(j, name, text ? text : "", text ? strlen(text) : 0);
}

void json_number(struct mu_json *j, const char *name, int64_t value)
{
	end_number(j, begin_scalar(j, name), value);
}

void json_unsigned(struct mu_json *j, const char *name, uint64_t value)
{
	if (begin(j, name))
		commit(j->out, write_unsigned(reserve(j->out, 0), value));
}

void json_fixed(struct mu_json *j, const char *name, double value, int decimals)
{
	if (!isfinite(value)) {
		json_null(j, name);
		return;
	}
	if (begin(j, name))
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
	if (!signbit(value) && value < 1e6 && value == (double)(int64_t)value) {
		json_number(j, name, (int64_t)value);
		return;
	}
	for (int digits = 6; digits <= 17; digits++) {
		snprintf(text, sizeof text, "%.*g", digits, value);
		if (strtod(text, NULL) == value)
			break;
	}
	if (begin(j, name))
		mu_buf_str(j->out, text);
}

void json_bool(struct mu_json *j, const char *name, bool value)
{
	end_bool(j, begin_scalar(j, name), value);
}

void json_null(struct mu_json *j, const char *name)
{
	if (begin(j, name))
		mu_buf_str(j->out, "null");
}

static void open_triple(struct mu_json *j, const char *name, bool set, bool infinite)
{
	json_object(j, name);
	end_bool(j, begin_named(j, PLAIN_NAME("set")), set);
	end_bool(j, begin_named(j, PLAIN_NAME("infinite")), infinite);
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
	open_triple(j, name, set, infinite);
	end_number(j, begin_named(j, PLAIN_NAME("number")), value);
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
	open_triple(j, name, set, infinite);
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
