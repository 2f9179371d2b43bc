/* Text files as people save and paste them. See text_file.h. */
#include "proto/base/text_file.h"

#include "proto/base/printable.h"

enum look { SPACE, INVISIBLE, PUNCTUATION };

static const struct confusable {
	uint32_t first, last;
	enum look look;
	const char *name;
} confusables[] = {
    {0x00a0, 0x00a0, SPACE, "a no-break space (U+00A0)"},
    {0x00ad, 0x00ad, INVISIBLE, "a soft hyphen (U+00AD)"},
    {0x2000, 0x200a, SPACE, "a typographic space (U+2000 to U+200A)"},
    {0x200b, 0x200b, INVISIBLE, "a zero-width space (U+200B)"},
    {0x200e, 0x200f, INVISIBLE, "a direction mark (U+200E or U+200F)"},
    {0x2010, 0x2012, PUNCTUATION, "a typographic hyphen (U+2010 to U+2012)"},
    {0x2013, 0x2013, PUNCTUATION, "an en dash (U+2013)"},
    {0x2014, 0x2014, PUNCTUATION, "an em dash (U+2014)"},
    {0x2018, 0x201f, PUNCTUATION, "a typographic quotation mark (U+2018 to U+201F)"},
    {0x202f, 0x202f, SPACE, "a narrow no-break space (U+202F)"},
    {0x2060, 0x2060, INVISIBLE, "a word joiner (U+2060)"},
    {0x2212, 0x2212, PUNCTUATION, "a minus sign (U+2212)"},
    {0x3000, 0x3000, SPACE, "an ideographic space (U+3000)"},
    {0xfeff, 0xfeff, INVISIBLE, "a byte order mark (U+FEFF)"},
    {0xff01, 0xff5e, PUNCTUATION, "a full-width character (U+FF01 to U+FF5E)"},
};

struct character {
	uint32_t code;
	size_t len;
	const struct confusable *confusable; /* or NULL */
};

/* The character at DATA, which has LEN > 0 bytes. */
static struct character read_character(const char *data, size_t len)
{
	const uint8_t *p = (const uint8_t *)data;
	size_t n = mu_utf8_length(p, p + len);
	struct character c = {.code = n ? mu_code_point(p, n) : *p, .len = n ? n : 1};

	for (size_t i = 0; c.code >= 0x80 && i < sizeof confusables / sizeof *confusables; i++)
		if (c.code >= confusables[i].first && c.code <= confusables[i].last)
			c.confusable = &confusables[i];
	return c;
}

static bool looks(struct character c, enum look look)
{
	return c.confusable && c.confusable->look == look;
}

/* Writes C, which was read at FROM, as UTF-8. Returns the end of the output. */
static char *put_character(char *out, const char *from, struct character c)
{
	if (c.len > 1 || c.code < 0x80)
		return (char *)memcpy(out, from, c.len) + c.len;
	*out++ = (char)(0xc0 | c.code >> 6);
	*out++ = (char)(0x80 | (c.code & 0x3f));
	return out;
}

char *mu_text_to_utf8(const char *data, size_t len, struct mu_arena *arena)
{
	char *text = mu_arena_alloc(arena, 2 * len + 1), *out = text;

	for (size_t at = 0; at < len;) {
		struct character c = read_character(data + at, len - at);

		out = put_character(out, data + at, c);
		at += c.len;
	}
	return text;
}

/* A file that was converted twice has CR CR LF. */
static size_t line_end_length(const char *data, size_t len)
{
	if (len >= 3 && !memcmp(data, "\r\r\n", 3))
		return 3;
	return len >= 2 && !memcmp(data, "\r\n", 2) ? 2 : 1;
}

size_t mu_text_mark_length(const char *data, size_t len)
{
	static const char mark[] = "\xef\xbb\xbf";

	return len >= strlen(mark) && !memcmp(data, mark, strlen(mark)) ? strlen(mark) : 0;
}

/* The number of the line that follows the LEN bytes at DATA. */
static size_t line_after(const char *data, size_t len)
{
	size_t line = 1;

	for (size_t at = 0; at < len; at += line_end_length(data + at, len - at))
		if (data[at] == '\r' || data[at] == '\n')
			line++;
	return line;
}

int mu_text_verbatim(const char *name, struct mu_view file, struct mu_view *ret_text, struct mu_err *err)
{
	const char *data = file.data ? (const char *)file.data : "";
	const char *nul = memchr(data, 0, file.len);
	size_t mark = mu_text_mark_length(data, file.len);

	if (nul)
		return mu_fail(err, MU_ESYNTAX,
			       "%s is not a text file: it contains a NUL byte on line %zu; save it as UTF-8, "
			       "not as UTF-16",
			       name, line_after(data, (size_t)(nul - data)));
	if (ret_text)
		*ret_text = (struct mu_view){(const uint8_t *)data + mark, file.len - mark};
	return 0;
}

enum latin1 { KEEP_LATIN1, CONVERT_LATIN1 };

static char *cleaned(const char *data, size_t len, enum latin1 latin1, struct mu_arena *arena)
{
	char *text = mu_arena_alloc(arena, 2 * len + 1), *out = text;

	for (size_t at = 0; at < len;) {
		struct character c = read_character(data + at, len - at);

		if (c.code == '\r' || c.code == '\n') {
			c.len = line_end_length(data + at, len - at);
			*out++ = '\n';
		} else if (looks(c, SPACE)) {
			*out++ = ' ';
		} else if (looks(c, INVISIBLE)) {
			/* It is left out. */
		} else if (latin1 == KEEP_LATIN1 && c.len == 1) {
			*out++ = data[at];
		} else {
			out = put_character(out, data + at, c);
		}
		at += c.len;
	}
	return text;
}

int mu_text_clean(const char *name, const char *data, size_t len, struct mu_arena *arena, char **ret_text,
		  struct mu_err *err)
{
	int rc = mu_text_verbatim(name, (struct mu_view){(const uint8_t *)data, len}, NULL, err);

	if (!rc)
		*ret_text = cleaned(data, len, CONVERT_LATIN1, arena);
	return rc;
}

int mu_text_clean_bytes(const char *name, const char *data, size_t len, struct mu_arena *arena,
			char **ret_text, struct mu_err *err)
{
	int rc = mu_text_verbatim(name, (struct mu_view){(const uint8_t *)data, len}, NULL, err);

	if (!rc)
		*ret_text = cleaned(data, len, KEEP_LATIN1, arena);
	return rc;
}

const char *mu_text_confusable(const char *data, size_t len)
{
	for (size_t at = 0; at < len;) {
		struct character c = read_character(data + at, len - at);

		if (c.confusable)
			return c.confusable->name;
		at += c.len;
	}
	return NULL;
}

size_t mu_text_space_length(const char *data, size_t len)
{
	size_t at = 0;

	while (at < len) {
		struct character c = read_character(data + at, len - at);

		if (c.code != ' ' && (c.code < '\t' || c.code > '\r') && !looks(c, SPACE) &&
		    !looks(c, INVISIBLE))
			break;
		at += c.len;
	}
	return at;
}
