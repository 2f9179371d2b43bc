/* proto/value/export_mask.c: see export_mask.h. */
#include "proto/value/export_mask.h"

#include <string.h>
#include <strings.h>

#include "proto/schema/event.pb-c.h"
#include "proto/schema/field_numbers.h"
#include "proto/schema/fields.h"
#include "proto/schema/rows.pb-c.h"
#include "proto/value/export_list.h"
#include "proto/value/options.h"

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

/* The same for what would be the -v of qsub, in a text that starts at BEGIN. */
static const char *pbs_list_at(const char *begin, const char *p, const char *end)
{
	return p == begin || !is_blank(p[-1]) || end - p < 3 || p[1] != 'v' ? NULL : skip_blanks(p + 2, end);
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

/* ---- whose option it is ---- */

/* Other programs have a --exp or a -v too, so these count only among the options of our own commands. */
struct place {
	enum { ELSEWHERE, SLURM_OPTIONS, SLURM_DIRECTIVE, PBS_OPTIONS, PBS_DIRECTIVE } kind;
	bool is_value;	/* the next word belongs to an option */
	const char *at; /* how far a text has been read */
};

static bool ends_with(const char *from, const char *end, const char *text)
{
	return (size_t)(end - from) >= strlen(text) && contains(end - strlen(text), end, text);
}

static bool is_command(const char *from, const char *end, const char *name)
{
	const char *slash = memrchr(from, '/', (size_t)(end - from));
	const char *base = slash ? slash + 1 : from;

	return (size_t)(end - base) == strlen(name) && ends_with(base, end, name);
}

static void take_command(struct place *place, const char *from, const char *end)
{
	place->is_value = false;
	if (is_command(from, end, "sbatch") || is_command(from, end, "srun") ||
	    is_command(from, end, "salloc") ||
	    is_command(from, end, "drmaa")) /* the name in the SubmitLine of that library */
		place->kind = SLURM_OPTIONS;
	else if (ends_with(from, end, "#SBATCH") || ends_with(from, end, "#SLURM") ||
		 ends_with(from, end, "#SCRON"))
		place->kind = SLURM_DIRECTIVE;
	else if (ends_with(from, end, "#PBS"))
		place->kind = PBS_DIRECTIVE;
	else
		place->kind = ends_with(from, end, "qsub") ? PBS_OPTIONS : ELSEWHERE;
}

/* NAME may be abbreviated. One that is unknown may be a plugin's, and is assumed to take a value. */
static bool long_option_takes_value(const char *name)
{
	bool is_known = false, takes_value = false;
	size_t len = strlen(name);

	for (const struct mu_option *o = mu_options; o < mu_options + OPT_COUNT; o++) {
		if (!(o->commands & MU_SUBMITTERS) || strncmp(o->name, name, len) != 0)
			continue;
		if (!o->name[len])
			return o->arg == MU_ARG_NEEDED;
		is_known = true;
		takes_value = takes_value || o->arg == MU_ARG_NEEDED;
	}
	return takes_value || !is_known;
}

static bool letters_take_value(const char *letters)
{
	for (; *letters; letters++)
		for (const struct mu_option *o = mu_options; o < mu_options + OPT_COUNT; o++)
			if ((o->commands & MU_SUBMITTERS) && o->letter == *letters && o->arg != MU_ARG_NONE)
				return o->arg == MU_ARG_NEEDED && !letters[1];
	return false;
}

/* Returns false if WORD ends the options of sbatch, srun or salloc. A variable may hold further ones. */
static bool take_slurm_argument(struct place *place, const char *word)
{
	bool is_value = place->is_value;

	place->is_value = false;
	if (is_value || *word == '$' || strcmp(word, ":") == 0)
		return true;
	if (*word != '-' || strcmp(word, "--") == 0)
		return false;
	if (word[1] == '-')
		place->is_value = !strchr(word, '=') && long_option_takes_value(word + 2);
	else
		place->is_value = letters_take_value(word + 1);
	return true;
}

/* Reads one argument of a command. One that goes on at TO may hold a command itself, as that of --wrap does. */
static void read_argument(struct place *place, const char *to)
{
	enum { WORD_BYTES_MAX = 1024 };
	MU_CLEANUP(mu_buf_free) struct mu_buf word = {0};
	const char *from = place->at;
	const char *end =
	    read_shell_word(from, to - from > WORD_BYTES_MAX ? from + WORD_BYTES_MAX : to, 0, &word);
	const char *text = word.len ? (char *)word.data : "";
	bool has_operator = word.len == (size_t)(end - from) && strpbrk(text, "|&");

	if (end < to && (place->kind == PBS_OPTIONS ? !has_operator : take_slurm_argument(place, text)))
		place->at = end;
	else
		place->kind = ELSEWHERE;
}

/* Reads on to the option at TO. Outside of options, quotes only separate words. */
static void read_up_to(struct place *place, const char *to)
{
	while ((place->at = skip_blanks(place->at, to)) < to) {
		const char *from = place->at, *end = from;

		if (*from == '\n' ||
		    (*from == ';' && place->kind != SLURM_DIRECTIVE && place->kind != PBS_DIRECTIVE)) {
			*place = (struct place){.at = from + 1};
		} else if (place->kind == SLURM_OPTIONS || place->kind == PBS_OPTIONS) {
			if (from + 1 == to && is_quote(*from))
				return;
			read_argument(place, to);
		} else {
			while (end < to && !strchr(" \t\n;|&\"'`(=\\", *end))
				end++;
			if (place->kind == ELSEWHERE)
				take_command(place, from, end);
			place->at = end == from || (end < to && is_quote(*end)) ? end + 1 : end;
		}
	}
}

/* Where the list of the option at P begins, or NULL. */
static const char *list_at(struct place *place, const char *begin, const char *p, const char *end,
			   const char *known)
{
	const char *list = export_list_at(p, end);

	if (list && (option_length(p, end) == strlen(OPTION) || known_list_end(list, end, known)))
		return list;
	if (list && p > begin && (is_blank(p[-1]) || is_quote(p[-1]) || p[-1] == '\n')) {
		read_up_to(place, p);
		return place->kind == SLURM_OPTIONS || place->kind == SLURM_DIRECTIVE ? list : NULL;
	}
	list = pbs_list_at(begin, p, end);
	if (list)
		read_up_to(place, p);
	return place->kind == PBS_OPTIONS || place->kind == PBS_DIRECTIVE ? list : NULL;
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
	struct place place = {.at = begin};

	/* No shell has read this line, so all of it is qsub's. */
	if (form == MU_EXPORT_LINE && end - begin > 4 && contains(begin, begin + 5, "qsub "))
		place.kind = PBS_DIRECTIVE;
	for (const char *p = begin; p < end && (p = memchr(p, '-', (size_t)(end - p)));) {
		const char *list = list_at(&place, begin, p, end, known);
		char quote = 0;

		if (list && list[-1] == '=' && p > begin && is_quote(p[-1]))
			quote = p[-1];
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

/* The length of WORD's beginning if that is --export, or else 0. */
static size_t own_option_length(const struct place *place, const char *word)
{
	size_t len = option_length(word, word + strlen(word));

	return len == strlen(OPTION) || place->kind == SLURM_OPTIONS ? len : 0;
}

char **mu_export_mask_words(const char *command, size_t count, char *const *words, struct mu_arena *arena)
{
	char **masked = mu_arena_alloc(arena, (count + 1) * sizeof *masked);
	struct place place = {0};
	bool is_list = false;

	take_command(&place, command, command + strlen(command));
	for (size_t i = 0; i < count; i++) {
		const char *word = words[i];
		size_t len = own_option_length(&place, word);

		if (is_list)
			masked[i] = mu_export_mask_text(word, MU_EXPORT_LIST, arena);
		else if (len && word[len] == '=')
			masked[i] =
			    mu_arena_printf(arena, "%.*s=%s", (int)len, word,
					    mu_export_mask_text(word + len + 1, MU_EXPORT_LIST, arena));
		else
			masked[i] =
			    mu_export_mask_text(word, MU_EXPORT_SCRIPT, arena); /* such as that of --wrap */
		is_list = len && !word[len];
		if (place.kind != SLURM_OPTIONS || !take_slurm_argument(&place, word))
			take_command(&place, word, word + strlen(word));
	}
	return masked;
}

/* ---- messages ---- */

/* The command of salloc or srun is only shown. The arguments of a batch script are passed to it, so they stay. */
static void mask_command(Mu__JobSpec *spec, struct mu_arena *arena)
{
	if (spec->batch || !spec->n_argv)
		return;
	char **words = mu_arena_alloc(arena, spec->n_argv * sizeof *words);

	for (size_t i = 0; i < spec->n_argv; i++) {
		const ProtobufCBinaryData *bytes = &spec->argv[i];

		words[i] =
		    mu_arena_printf(arena, "%.*s", (int)bytes->len, bytes->len ? (char *)bytes->data : "");
	}
	char **masked = mu_export_mask_words("", spec->n_argv, words, arena);

	for (size_t i = 0; i < spec->n_argv; i++)
		if (masked[i] != words[i])
			spec->argv[i] = (ProtobufCBinaryData){strlen(masked[i]), (uint8_t *)masked[i]};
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
