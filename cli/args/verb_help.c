/* cli/args/verb_help.c: see verb_help.h. It knows only the few macros that cli/man/muster.man uses. */
#include "cli/args/verb_help.h"

#include <stdbool.h>
#include <string.h>

#include "proto/base/buf.h"
#include "proto/base/compare.h"

extern const char cli_muster_manual[]; /* the build makes it from cli/man/muster.man */

enum { WIDTH = 80, HEADING_INDENT = 2, TEXT_INDENT = 8, ITEM_INDENT = 12 };

struct page {
	FILE *out;
	int column; /* 0: no line is open */
	int indent;
};

static const char *next_line(const char *line)
{
	line += strcspn(line, "\n");
	return *line ? line + 1 : line;
}

/* Appends LINE without its font changes and escapes. */
static void unescape(const char *line, struct mu_buf *out)
{
	mu_buf_add(out, "", 0);
	while (*line && *line != '\n') {
		if (mu_starts_with(line, "\\f")) {
			line += strlen("\\fB");
		} else if (mu_starts_with(line, "\\(aq")) {
			mu_buf_str(out, "'");
			line += strlen("\\(aq");
		} else {
			if (*line == '\\')
				line++;
			mu_buf_add(out, line++, 1);
		}
	}
}

static void end_line(struct page *p)
{
	if (p->column)
		fputc('\n', p->out);
	p->column = 0;
}

/* The first line of a paragraph begins at FIRST_INDENT. */
static void put_words(struct page *p, const char *line, int first_indent)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	unescape(line, &text);
	for (const char *word = (const char *)text.data; word && *word; word += strspn(word, " ")) {
		int len = (int)strcspn(word, " ");

		if (!p->column)
			p->column = fprintf(p->out, "%*s%.*s", first_indent, "", len, word);
		else if (p->column + 1 + len > WIDTH)
			p->column = fprintf(p->out, "\n%*s%.*s", p->indent, "", len, word) - 1;
		else
			p->column += fprintf(p->out, " %.*s", len, word);
		word += len;
	}
}

/* The ".B" line of the first entry for VERB after FROM; NULL if there is none. */
static const char *find_entry(const char *from, const char *verb)
{
	static const char start[] = "\n.TP\n.B ";

	for (const char *at = strstr(from, start); at; at = strstr(at + 1, start)) {
		const char *name = at + strlen(start);
		MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

		unescape(name, &text);
		if (mu_starts_with((char *)text.data, verb) && strchr(" ", text.data[strlen(verb)]))
			return name - strlen(".B ");
	}
	return NULL;
}

static bool ends_entry(const char *line)
{
	return !*line || mu_starts_with(line, ".TP\n.B ") || mu_starts_with(line, ".SS") ||
	       mu_starts_with(line, ".SH");
}

static void put_entry(struct page *p, const char *line)
{
	p->indent = TEXT_INDENT - 2;
	fputc('\n', p->out);
	put_words(p, "muster", HEADING_INDENT);
	put_words(p, line + strlen(".B "), HEADING_INDENT);
	end_line(p);
	p->indent = TEXT_INDENT;
	for (line = next_line(line); !ends_entry(line); line = next_line(line)) {
		if (*line != '.') {
			put_words(p, line, p->indent);
			continue;
		}
		end_line(p);
		if (mu_starts_with(line, ".EX")) {
			line = strstr(line, "\n.EE") + 1;
		} else if (mu_starts_with(line, ".TP")) { /* an item of a list */
			line = next_line(line);
			put_words(p, line, TEXT_INDENT);
			end_line(p);
			p->indent = ITEM_INDENT;
		} else if (mu_starts_with(line, ".IP \\(bu")) {
			p->indent = TEXT_INDENT + 2;
			put_words(p, "-", TEXT_INDENT);
		} else if (mu_starts_with(line, ".RE")) {
			p->indent = TEXT_INDENT;
		} else if (mu_starts_with(line, ".IP") && !mu_starts_with(next_line(line), ".EX")) {
			fputc('\n', p->out);
		}
	}
	end_line(p);
}

void cli_verb_help(const char *verb, FILE *out)
{
	for (const char *entry = find_entry(cli_muster_manual, verb); entry; entry = find_entry(entry, verb))
		put_entry(&(struct page){.out = out}, entry);
}

void cli_verb_examples(const char *verb, FILE *out)
{
	bool in_example = false;

	fputs("\nExamples:\n", out);
	for (const char *entry = find_entry(cli_muster_manual, verb); entry; entry = find_entry(entry, verb))
		for (const char *line = entry; !ends_entry(line); line = next_line(line)) {
			MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

			if (*line == '.') {
				in_example = mu_starts_with(line, ".EX");
			} else if (in_example) {
				unescape(line, &text);
				fprintf(out, "  %s\n", (const char *)text.data);
			}
		}
}

void cli_verb_syntax(const char *verb, struct mu_buf *out)
{
	mu_buf_add(out, "", 0);
	for (const char *entry = find_entry(cli_muster_manual, verb); entry;
	     entry = find_entry(entry, verb)) {
		const char *name = entry + strlen(".B ");

		unescape(name + strcspn(name, " \n"), out);
		for (const char *line = entry; !ends_entry(line); line = next_line(line))
			if (mu_starts_with(line, ".TP") && mu_starts_with(next_line(line), "\\fB\\-")) {
				mu_buf_str(out, " ");
				unescape(next_line(line), out);
			}
		mu_buf_str(out, "\n");
	}
}
