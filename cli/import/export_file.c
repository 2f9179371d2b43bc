/* See export_file.h. */
#include "cli/import/export_file.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "log/client/progress.h"
#include "log/os/line_reader.h"

enum { RECORD_BYTES_MAX = 16 << 20, FIELDS_MAX = 256, DELIMITER_MAX = 32, WRAP_AT = 76 };
#define REMEDY "; muster import slurm --export-command prints the command to use"

static const struct {
	const char *name;
	bool required;
} columns[] = {
#define EXPORT_COLUMN(name, required) {#name, required},
#include "cli/import/columns.def"
#undef EXPORT_COLUMN
};

struct export_file {
	const char *path;
	FILE *file;
	struct line_reader lines;
	uint64_t size; /* 0: unknown */
	struct mu_buf header, record;
	struct mu_buf held; /* a whole record that was read as the continuation of a damaged one */
	char delimiter[DELIMITER_MAX + 1];
	size_t delimiters; /* in a record */
	bool terminated;   /* sacct -p: a delimiter also follows the last field */
	bool crlf;
	int column[FIELDS_MAX + 1]; /* by position in a record; -1: not read */
};

const char *export_column_name(enum export_column column)
{
	return columns[column].name;
}

/* Times are in seconds since 1970, which have no zone and no repeated hour. The delimiter is ASCII's unit separator,
 * because names, comments and constraints contain '|'. */
void export_command(struct mu_buf *out)
{
	mu_buf_str(out, "TZ=UTC SLURM_TIME_FORMAT=%s SLURM_BITSTR_LEN=0 sacct -a -D -p --noconvert \\\n");
	size_t line = out->len;
	mu_buf_str(out, "--delimiter=\"$(printf '\\037')\" -S 2000-01-01 -E now -o ");
	for (size_t i = 0; i < EXPORT_COLUMNS; i++) {
		if (out->len - line + strlen(columns[i].name) > WRAP_AT) {
			mu_buf_str(out, "\\\n");
			line = out->len;
		}
		mu_buf_printf(out, "%s%s", columns[i].name, i + 1 < EXPORT_COLUMNS ? "," : "");
	}
}

/* Appends the next line to the record, without its end. 1, 0 at the end of the file, or an error. */
static int read_line(struct export_file *f, struct mu_err *err)
{
	struct mu_buf *out = &f->record;
	struct line_reader *lines = &f->lines;

	mu_buf_add(out, f->held.len ? (char *)f->held.data : "", f->held.len);
	if (f->held.len) {
		mu_buf_reset(&f->held);
		return 1;
	}
	int more = line_reader_next(lines, err);

	if (more <= 0)
		return more;
	progress_set(lines->bytes_read, f->size);
	if (out->len + lines->len > RECORD_BYTES_MAX)
		return mu_fail(err, MU_EIO, "%s:%llu: the record is longer than %d MiB" REMEDY, f->path,
			       (unsigned long long)lines->number, RECORD_BYTES_MAX >> 20);
	bool has_cr = f->crlf && lines->len && lines->line[lines->len - 1] == '\r';

	mu_buf_add(out, lines->line, has_cr ? lines->len - 1 : lines->len);
	return 1;
}

/* As read_line, for the first line of a record. Skips blank lines. */
static int read_first_line(struct export_file *f, struct mu_err *err)
{
	struct mu_buf *r = &f->record;
	int more;

	do {
		mu_buf_reset(r);
		more = read_line(f, err);
	} while (more > 0 && strspn((char *)r->data, " \t\r") == r->len);
	return more;
}

static char *trim(char *text)
{
	size_t len = strlen(text);

	while (len && (text[len - 1] == ' ' || text[len - 1] == '\t'))
		text[--len] = 0;
	return text + strspn(text, " \t");
}

/* Cuts the first field off *REST, which becomes NULL after the last one. */
static char *cut_field(const struct export_file *f, char **rest)
{
	char *field = *rest, *end = strstr(field, f->delimiter);

	*rest = end ? end + strlen(f->delimiter) : NULL;
	if (end)
		*end = 0;
	return field;
}

/* ---- the header ---- */

static const char *wrong_format(const struct mu_buf *line)
{
	const char *text = (const char *)line->data;

	if (strncmp(text, "\x1f\x8b", 2) == 0 ||
	    strncmp(text,
		    "\xfd"
		    "7zXZ",
		    5) == 0 ||
	    strncmp(text, "\x28\xb5\x2f\xfd", 4) == 0 || strncmp(text, "BZh", 3) == 0)
		return "the file is compressed; unpack it, or pipe it into --jobs -";
	if (strlen(text) != line->len)
		return "the file is UTF-16 or binary; use sacct's output as it is";
	if (strchr(text, '\r'))
		return "the lines end with CR alone; use sacct's output as it is";
	if (*text == '{')
		return "the file is JSON" REMEDY;
	return NULL;
}

static bool find_delimiter(struct export_file *f, const char *header)
{
	size_t name = 0, len = 0;

	while (isalpha((unsigned char)header[name]))
		name++;
	while (header[name + len] && !isalpha((unsigned char)header[name + len]))
		len++;
	for (; len && header[name] == ' '; len--)
		name++;
	while (len && header[name + len - 1] == ' ')
		len--;
	if (!name || !len || len > DELIMITER_MAX)
		return false;
	memcpy(f->delimiter, header + name, len);
	return true;
}

static int read_columns(struct export_file *f, char *rest, struct mu_err *err)
{
	bool seen[EXPORT_COLUMNS] = {0};
	size_t count = 0;

	for (; rest && count <= FIELDS_MAX; count++) {
		const char *name = trim(cut_field(f, &rest));

		f->terminated = !*name;
		f->column[count] = -1;
		for (int c = 0; c < EXPORT_COLUMNS; c++)
			if (!seen[c] && strcasecmp(name, columns[c].name) == 0) {
				f->column[count] = c;
				seen[c] = true;
			}
	}
	f->delimiters = count - 1;
	if (rest || !seen[COLUMN_JobID])
		return mu_fail(err, MU_ESYNTAX,
			       "expected sacct's header line, with the column JobID, or --columns" REMEDY);
	for (int c = 0; c < EXPORT_COLUMNS; c++)
		if (columns[c].required && !seen[c])
			return mu_fail(err, MU_ESYNTAX, "the column %s is missing" REMEDY, columns[c].name);
	return 0;
}

/* For a file without a header. The first line, which is read again, shows the delimiter and whether it ends a record. */
static void make_header(struct export_file *f, const char *names)
{
	struct mu_buf *line = &f->record;
	char delimiter = strchr((char *)line->data, '\037') ? '\037' : '|';
	size_t in_line = 0, in_names = 0;

	for (size_t i = 0; i < line->len; i++)
		in_line += line->data[i] == (uint8_t)delimiter;
	mu_buf_add(&f->held, line->data, line->len);
	mu_buf_reset(line);
	for (; *names; names++) {
		in_names += *names == ',';
		mu_buf_add(line, *names == ',' ? &delimiter : names, 1);
	}
	if (in_line > in_names && f->held.data[f->held.len - 1] == (uint8_t)delimiter)
		mu_buf_add(line, &delimiter, 1);
}

static int read_header(struct export_file *f, const char *names, struct mu_err *err)
{
	struct mu_buf *line = &f->record;
	int more = read_first_line(f, err), code;

	if (more <= 0)
		return more ? more : mu_fail(err, MU_ESYNTAX, "%s is empty; did sacct fail?", f->path);
	f->crlf = line->data[line->len - 1] == '\r';
	if (f->crlf)
		line->data[--line->len] = 0;
	if (names && !wrong_format(line))
		make_header(f, names);
	mu_buf_add(&f->header, line->data, line->len);
	char *header = (char *)line->data + strspn((char *)line->data, " ");
	if (wrong_format(line))
		code = mu_fail(err, MU_ESYNTAX, "%s", wrong_format(line));
	else if (!find_delimiter(f, header))
		code = mu_fail(err, MU_ESYNTAX, "expected the header line of sacct -p, or --columns" REMEDY);
	else
		code = read_columns(f, header, err);
	return code ? mu_wrap(err, "%s:%llu", f->path, (unsigned long long)f->lines.number) : 0;
}

int export_open(const char *path, const char *names, struct export_file **ret, struct mu_err *err)
{
	struct export_file *f = calloc(1, sizeof *f);
	struct stat st;

	if (!f)
		abort();
	f->path = path;
	f->file = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
	f->lines = (struct line_reader){.file = f->file, .name = path, .allows_nul = true};
	if (f->file && fstat(fileno(f->file), &st) == 0 && S_ISREG(st.st_mode))
		f->size = (uint64_t)st.st_size;
	int code = f->file ? read_header(f, names, err)
			   : mu_fail(err, MU_EIO, "cannot open %s: %s", path, strerror(errno));
	if (code)
		export_close(&f);
	else
		*ret = f;
	return code;
}

void export_close(struct export_file **file)
{
	struct export_file *f = *file;

	if (!f)
		return;
	if (f->file && f->file != stdin)
		(void)fclose(f->file);
	line_reader_done(&f->lines);
	mu_buf_free(&f->header);
	mu_buf_free(&f->record);
	mu_buf_free(&f->held);
	free(f);
	*file = NULL;
}

/* ---- records ---- */

static size_t count_delimiters(const struct export_file *f, size_t from)
{
	const uint8_t *p = f->record.data + from, *end = f->record.data + f->record.len;
	size_t count = 0, len = strlen(f->delimiter);

	for (; (p = memmem(p, (size_t)(end - p), f->delimiter, len)); p += len)
		count++;
	return count;
}

static int split_record(struct export_file *f, struct export_record *ret, struct mu_err *err)
{
	char *rest = (char *)f->record.data, *field = NULL;

	if (strlen(rest) != f->record.len)
		return mu_fail(err, MU_ESYNTAX, "the record contains a NUL byte; the file is damaged");
	for (int c = 0; c < EXPORT_COLUMNS; c++)
		ret->field[c] = "";
	for (size_t i = 0; rest; i++) {
		field = cut_field(f, &rest);
		if (f->column[i] >= 0)
			ret->field[f->column[i]] = f->column[i] < COLUMN_Constraints ? trim(field) : field;
	}
	if (f->terminated && field && *trim(field))
		return mu_fail(err, MU_ESYNTAX, "text follows the record's last delimiter");
	return 1;
}

int export_next(struct export_file *f, struct export_record *ret, struct mu_err *err)
{
	int more;

	do
		more = read_first_line(f, err);
	while (more > 0 && strcmp((char *)f->record.data, (char *)f->header.data) == 0);
	if (more <= 0)
		return more;
	ret->line = f->lines.number;
	size_t first = count_delimiters(f, 0), count = first;
	while (count < f->delimiters && more > 0) {
		mu_buf_str(&f->record, "\n");
		size_t from = f->record.len;
		more = read_line(f, err);
		size_t added = count_delimiters(f, from);
		if (added == f->delimiters) {
			mu_buf_add(&f->held, f->record.data + from, f->record.len - from);
			break;
		}
		count += added;
	}
	if (more < 0)
		return more;
	if (count == f->delimiters)
		return split_record(f, ret, err);
	return mu_fail(err, MU_ESYNTAX, "found %zu fields instead of %zu; %s", first + !f->terminated,
		       f->delimiters + !f->terminated,
		       first > f->delimiters
			   ? "if a text contains the delimiter, export again with another --delimiter"
		       : more ? "the line is damaged"
			      : "the file is cut off");
}
