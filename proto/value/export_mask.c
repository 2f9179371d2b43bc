/* proto/value/export_mask.c: see export_mask.h. */
#include "proto/value/export_mask.h"

#include <string.h>
#include <strings.h>

#include "proto/schema/event.pb-c.h"
#include "proto/schema/field_numbers.h"
#include "proto/schema/fields.h"
#include "proto/schema/rows.pb-c.h"
#include "proto/value/export_list.h"

static const char OPTION[] = "--export";
/* Commands accept an abbreviation that is unique. */
static const char SHORTEST_OPTION[] = "--exp";
static const char NAME_CHARACTERS[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_";

static bool is_blank(char c)
{
	return c == ' ' || c == '\t';
}

static bool is_quote(char c)
{
	return c == '"' || c == '\'';
}

static bool contains(const char *from, const char *end, const char *text)
{
	return memmem(from, (size_t)(end - from), text, strlen(text)) != NULL;
}

/* ---- a list ---- */

static bool is_keyword(const char *name)
{
	return !strcasecmp(name, "ALL") || !strcasecmp(name, "NIL") || !strcasecmp(name, "NONE");
}

/* An item that is no name is left out, because it is the rest of a value with a comma. */
static void put_names(const char *from, const char *end, struct mu_buf *out)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf item = {0};
	size_t start = out->len;

	mu_buf_add(&list, from, (size_t)(end - from));
	for (const char *rest = (char *)list.data; *rest;) {
		rest = mu_export_next(rest, &item);
		char *name = (char *)item.data + strspn((char *)item.data, " ");
		size_t len = strspn(name, NAME_CHARACTERS);
		bool has_value = name[len] == '=';

		if (!len || (name[len] && !has_value))
			continue;
		name[len] = '\0';
		if (!has_value || !is_keyword(name))
			mu_buf_printf(out, "%s%s", out->len > start ? "," : "", name);
	}
	if (out->len == start) /* An empty list would mean ALL. */
		mu_buf_str(out, "NONE");
}

/* ---- finding a list ---- */

/* The length of --export or its abbreviation at P, or 0. */
static size_t option_length(const char *p, const char *end)
{
	size_t len = 0;

	while (OPTION[len] && p + len < end && p[len] == OPTION[len])
		len++;
	return len < strlen(SHORTEST_OPTION) ? 0 : len;
}

static const char *skip_blanks(const char *p, const char *end)
{
	while (p < end && (is_blank(*p) || (*p == '\\' && p + 1 < end && p[1] == '\n')))
		p += is_blank(*p) ? 1 : 2;
	return p;
}

/* Where the list of the --export at P begins. NULL if P is something else. */
static const char *export_list_at(const char *p, const char *end)
{
	size_t len = option_length(p, end);

	if (!len || p + len == end)
		return NULL;
	if (p[len] == '=')
		return p + len + 1;
	return is_blank(p[len]) ? skip_blanks(p + len, end) : NULL;
}

/* The same for the -v of qsub, in a text that starts at BEGIN. */
static const char *pbs_list_at(const char *begin, const char *p, const char *end)
{
	enum { LOOK_BACK_BYTES = 1024 };

	if (p == begin || !is_blank(p[-1]) || end - p < 3 || p[1] != 'v')
		return NULL;
	const char *line = p;

	while (line > begin && p - line < LOOK_BACK_BYTES && line[-1] != '\n')
		line--;
	return contains(line, p, "#PBS") || contains(line, p, "qsub") ? skip_blanks(p + 2, end) : NULL;
}

/* ---- the end of a list ---- */

/* Adds the shell word at P to WORD without its quotes, and returns its end. QUOTE is the one that is open at P, or 0. */
static const char *read_shell_word(const char *p, const char *end, char quote, struct mu_buf *word)
{
	bool is_quoted_value = false; /* Only such a quote is trusted to go on in the next line. */
	unsigned parentheses = 0;

	for (; p < end; p++) {
		bool is_bare = !quote && !parentheses;

		if ((*p == '\n' && !(quote && is_quoted_value)) || (is_bare && (is_blank(*p) || *p == ';')))
			break;
		if (*p == '\\' && quote != '\'' && p + 1 < end) {
			if (*++p != '\n')
				mu_buf_add(word, p, 1);
		} else if (quote && *p == quote) {
			quote = 0;
		} else if (!quote && is_quote(*p)) {
			quote = *p;
			is_quoted_value = p[-1] == '=' && memchr(p + 1, quote, (size_t)(end - p - 1));
		} else {
			if (!quote && *p == '(')
				parentheses++;
			else if (!quote && *p == ')' && parentheses)
				parentheses--;
			mu_buf_add(word, p, 1);
		}
	}
	return p;
}

/* Where the list KNOWN ends, if a command line has it at P. Such a line has ' ' or '?' for what is not printable. */
static const char *known_list_end(const char *p, const char *end, const char *known)
{
	if (!known || !strchr(known, '='))
		return NULL;
	for (; *known; known++, p++) {
		bool is_printable = *known >= ' ' && *known <= '~';

		if (p == end || (*p != *known && (is_printable || (*p != ' ' && *p != '?'))))
			return NULL;
	}
	return p == end || *p == ' ' ? p : NULL;
}

static const char *line_word_end(const char *p, const char *end)
{
	while (p < end && (*p != ' ' || p[-1] == ',' || p[-1] == '='))
		p++;
	return p;
}

/* ---- a text ---- */

/* Each of these two gets the LIST of an option. If it has values, they append the text from *COPIED up to the list's end,
 * masked, and move *COPIED on. They return where the search continues. */

static const char *mask_in_line(const char **copied, const char *list, const char *end, const char *known,
				struct mu_buf *out)
{
	const char *exact_end = known_list_end(list, end, known);
	const char *list_end = exact_end ? exact_end : line_word_end(list, end);

	if (!contains(list, list_end, "="))
		return list_end;
	mu_buf_add(out, *copied, (size_t)(list - *copied));
	put_names(list, list_end, out);
	if (!exact_end && list_end < end)
		mu_buf_str(out, MU_EXPORT_CUT);
	*copied = exact_end ? exact_end : end;
	return *copied;
}

static const char *mask_in_script(const char **copied, const char *list, const char *end, char quote,
				  struct mu_buf *out)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf word = {0};
	const char *list_end = read_shell_word(list, end, quote, &word);

	if (!word.len || !memchr(word.data, '=', word.len))
		return list_end;
	mu_buf_add(out, *copied, (size_t)(list - *copied));
	put_names((char *)word.data, (char *)word.data + word.len, out);
	mu_buf_add(out, &quote, quote ? 1 : 0);
	*copied = list_end;
	return list_end;
}

/* KNOWN is the unmasked list of the job that a command line is about, or NULL. */
static bool mask_options(const char *begin, const char *end, enum mu_export_form form, const char *known,
			 struct mu_buf *out)
{
	const char *copied = begin;

	for (const char *p = begin; p < end && (p = memchr(p, '-', (size_t)(end - p)));) {
		const char *list = export_list_at(p, end);
		char quote = 0;

		if (list && list[-1] == '=' && p > begin && is_quote(p[-1]))
			quote = p[-1];
		if (!list)
			list = pbs_list_at(begin, p, end);
		if (!list)
			p++;
		else if (form == MU_EXPORT_LINE)
			p = mask_in_line(&copied, list, end, known, out);
		else
			p = mask_in_script(&copied, list, end, quote, out);
	}
	mu_buf_add(out, copied, (size_t)(end - copied));
	return copied != begin;
}

static bool mask(struct mu_view text, enum mu_export_form form, const char *known, struct mu_buf *out)
{
	const char *p = (const char *)text.data;
	bool had_values = false;

	if (!text.len)
		return false;
	const char *end = p + text.len;

	if (!contains(p, end, "=")) {
		mu_buf_add(out, p, text.len);
		return false;
	}
	if (form == MU_EXPORT_LIST) {
		put_names(p, end, out);
		return true;
	}
	while (p < end) {
		const char *line_feed = form == MU_EXPORT_TABLE ? memchr(p, '\n', (size_t)(end - p)) : NULL;
		const char *part_end = line_feed ? line_feed : end;

		had_values = mask_options(p, part_end, form, known, out) || had_values;
		mu_buf_str(out, line_feed ? "\n" : "");
		p = line_feed ? line_feed + 1 : end;
	}
	return had_values;
}

bool mu_export_mask(struct mu_view text, enum mu_export_form form, struct mu_buf *out)
{
	return mask(text, form, NULL, out);
}

static char *mask_string(const char *text, enum mu_export_form form, const char *known,
			 struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf masked = {0};

	if (!text || !mask((struct mu_view){(const uint8_t *)text, strlen(text)}, form, known, &masked))
		return (char *)text;
	return mu_arena_strdup(arena, (char *)masked.data);
}

char *mu_export_mask_text(const char *text, enum mu_export_form form, struct mu_arena *arena)
{
	return mask_string(text, form, NULL, arena);
}

char *mu_export_mask_word(const char *previous, const char *word, struct mu_arena *arena)
{
	size_t before = previous ? option_length(previous, previous + strlen(previous)) : 0;
	size_t len = option_length(word, word + strlen(word));

	if (before && !previous[before])
		return mu_export_mask_text(word, MU_EXPORT_LIST, arena);
	if (!len || word[len] != '=')
		return mu_export_mask_text(word, MU_EXPORT_SCRIPT, arena); /* such as that of --wrap */
	return mu_arena_printf(arena, "%.*s=%s", (int)len, word,
			       mu_export_mask_text(word + len + 1, MU_EXPORT_LIST, arena));
}

/* ---- messages ---- */

/* The command of salloc or srun is only shown. The arguments of a batch script are passed to it, so they stay. */
static void mask_command(Mu__JobSpec *spec, struct mu_arena *arena)
{
	const char *previous = NULL;

	for (size_t i = 0; !spec->batch && i < spec->n_argv; i++) {
		const ProtobufCBinaryData *bytes = &spec->argv[i];
		char *word =
		    mu_arena_printf(arena, "%.*s", (int)bytes->len, bytes->len ? (char *)bytes->data : "");
		char *masked = mu_export_mask_word(previous, word, arena);

		if (masked != word)
			spec->argv[i] = (ProtobufCBinaryData){strlen(masked), (uint8_t *)masked};
		previous = word;
	}
}

/* *KNOWN is the list of the last job before MESSAGE. The steps of a record follow their job, and srun's repeat its line. */
static void mask_message(ProtobufCMessage *message, const char **known, struct mu_arena *arena)
{
	if (message->descriptor == &mu__job_spec__descriptor) {
		Mu__JobSpec *spec = (Mu__JobSpec *)message;

		*known = spec->export;
		spec->submit_line = mask_string(spec->submit_line, MU_EXPORT_LINE, *known, arena);
		spec->export = mu_export_mask_text(spec->export, MU_EXPORT_LIST, arena);
		mask_command(spec, arena);
		return;
	}
	if (message->descriptor == &mu__step_row__descriptor) {
		Mu__StepRow *step = (Mu__StepRow *)message;

		step->submit_line = mask_string(step->submit_line, MU_EXPORT_LINE, *known, arena);
		return;
	}
	if (message->descriptor == &mu__cron_table_set__descriptor) {
		Mu__CronTableSet *set = (Mu__CronTableSet *)message;

		set->text = mu_export_mask_text(set->text, MU_EXPORT_TABLE, arena);
	}
	MU_FIELD_EACH (f, message) {
		for (size_t i = 0; f->type == PROTOBUF_C_TYPE_MESSAGE && i < mu_field_count(message, f); i++)
			mask_message(mu_field_pointer(message, f, i), known, arena);
	}
}

void mu_export_mask_message(ProtobufCMessage *message, struct mu_arena *arena)
{
	const char *known = NULL;

	mask_message(message, &known, arena);
}

/* Whether BYTES has what looks like JobSpec.export with a value. */
static bool has_list_field(struct mu_view bytes)
{
	enum { TAG = PB_JobSpec_export << 3 | 2, MORE = 0x80 };
	static const uint8_t tag[] = {(TAG & (MORE - 1)) | MORE, TAG >> 7};
	const uint8_t *end = bytes.data + bytes.len;

	for (const uint8_t *p = bytes.data; (p = memchr(p, tag[0], (size_t)(end - p))); p++) {
		if (end - p < 4 || p[1] != tag[1])
			continue;
		size_t len = p[2], left = (size_t)(end - p - 3);

		if (len >= MORE || memchr(p + 3, '=', len < left ? len : left))
			return true;
	}
	return false;
}

bool mu_export_may_have_values(struct mu_view bytes)
{
	if (!bytes.len || !memchr(bytes.data, '=', bytes.len))
		return false;
	const char *from = (const char *)bytes.data, *end = from + bytes.len;

	return has_list_field(bytes) || contains(from, end, SHORTEST_OPTION) || contains(from, end, " -v");
}
