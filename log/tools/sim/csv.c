/* log/tools/sim/csv.c: see csv.h. */
#include "log/tools/sim/csv.h"

#include <string.h>

#include "proto/base/buf.h"

static const char NO_BREAK_SPACE[] = "\xc2\xa0";

/* Passes one line end, if the reader is at one. */
static bool pass_line_end(struct csv_reader *r)
{
	if (*r->at != '\r' && *r->at != '\n')
		return false;
	r->at += strncmp(r->at, "\r\n", 2) == 0 ? 2 : 1;
	r->lines++;
	return true;
}

/* The reader is behind the opening quote. Returns false if the closing one is missing. */
static bool read_quoted(struct csv_reader *r, struct mu_buf *text)
{
	while (*r->at) {
		if (pass_line_end(r)) {
			mu_buf_str(text, "\n");
			continue;
		}
		if (*r->at == '"' && *++r->at != '"')
			return true;
		mu_buf_add(text, r->at++, 1);
	}
	return false;
}

static size_t blank_length(const char *text)
{
	if (*text == ' ' || *text == '\t')
		return 1;
	return strncmp(text, NO_BREAK_SPACE, 2) == 0 ? 2 : 0;
}

static char *trimmed(const char *text, struct mu_arena *arena)
{
	size_t kept = 0;

	while (blank_length(text))
		text += blank_length(text);
	for (size_t at = 0; text[at];) {
		size_t blank = blank_length(text + at);

		if (blank)
			at += blank;
		else
			kept = ++at;
	}
	return memcpy(mu_arena_alloc(arena, kept + 1), text, kept);
}

static void read_row(struct csv_reader *r, struct mu_arena *arena, struct csv_row *row)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf fields = {0};
	const char ends[] = {r->delimiter, '\r', '\n', 0};

	*row = (struct csv_row){.line = r->lines + 1};
	for (;; r->at++) {
		mu_buf_reset(&text);
		r->at += strspn(r->at, " ");
		if (*r->at == '"') {
			r->at++;
			row->has_open_quote = !read_quoted(r, &text);
		}
		size_t len = strcspn(r->at, ends);

		mu_buf_add(&text, r->at, len);
		mu_buf_add(&text, "", 1);
		r->at += len;
		char *field = trimmed((char *)text.data, arena);

		mu_buf_add(&fields, &field, sizeof field);
		row->count++;
		if (*r->at != r->delimiter)
			break;
	}
	pass_line_end(r);
	row->field = mu_arena_dup(arena, fields.data, fields.len);
}

bool csv_next(struct csv_reader *reader, struct mu_arena *arena, struct csv_row *ret)
{
	while (*reader->at) {
		if (*reader->at == '#' && reader->at[1] != reader->delimiter) {
			reader->at += strcspn(reader->at, "\r\n");
			pass_line_end(reader);
			continue;
		}
		read_row(reader, arena, ret);
		for (size_t i = 0; i < ret->count; i++)
			if (*ret->field[i])
				return true;
	}
	return false;
}
