/* cli/args/prompt.c: see prompt.h. */
#include "cli/args/prompt.h"

#include <dlfcn.h>
#include <locale.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { WORDS_MAX = 256 };

/* Words of one typed line. A pair of quotes keeps blanks together, and a single quote is text. */
static size_t split_line(char *text, char **words)
{
	size_t count = 0;

	for (char *p = text; *p && count < WORDS_MAX;) {
		char *out, quote = 0;

		p += strspn(p, " \t\n");
		if (!*p)
			break;
		words[count++] = out = p;
		for (; *p && (quote || !strchr(" \t\n", *p)); p++) {
			if (!quote && (*p == '"' || *p == '\'') && strchr(p + 1, *p))
				quote = *p;
			else if (*p == quote)
				quote = 0;
			else
				*out++ = *p;
		}
		if (*p)
			p++;
		*out = 0;
	}
	return count;
}

/* libedit's readline interface. It is loaded on a terminal only, so that no other use of a command pays for it. */
struct editor {
	char *(*readline)(const char *prompt);
	int (*add_history)(const char *line);
};

static struct editor load_editor(void)
{
	if (!isatty(STDIN_FILENO) || !isatty(STDOUT_FILENO))
		return (struct editor){0};
	void *library = dlopen("libedit.so.2", RTLD_NOW);

	if (!library) /* its name outside the Debian family */
		library = dlopen("libedit.so.0", RTLD_NOW);
	if (!library)
		return (struct editor){0};
	/* In the C locale libedit drops every character outside ASCII. */
	if (!setlocale(LC_CTYPE, "") || MB_CUR_MAX == 1)
		setlocale(LC_CTYPE, "C.UTF-8");
	return (struct editor){dlsym(library, "readline"), dlsym(library, "add_history")};
}

/* The next line with its newline, in the command's arena; NULL at the end of the input. */
static char *read_line(struct cli *c, const struct editor *editor)
{
	char *text = NULL, *line = NULL;
	size_t cap = 0;

	if (editor->readline && editor->add_history) {
		fflush(stdout);
		text = editor->readline(mu_arena_printf(&c->arena, "%s: ", c->name));
		if (text && *text)
			editor->add_history(text);
		if (text)
			line = mu_arena_printf(&c->arena, "%s\n", text);
	} else {
		printf("%s: ", c->name);
		fflush(stdout);
		if (getline(&text, &cap, stdin) >= 0)
			line = mu_arena_printf(&c->arena, "%.*s\n", (int)strcspn(text, "\n"), text);
		/* As readline does, so that each answer starts a line. */
		if (line && !isatty(STDIN_FILENO))
			fputs(line, stdout);
		fflush(stdout);
	}
	if (!line)
		putchar('\n');
	free(text);
	return line;
}

int cli_prompt(struct cli *c, cli_prompt_fn line, void *arg)
{
	char *text = NULL, *last = NULL, *words[WORDS_MAX];
	const struct editor editor = load_editor();
	int rc = 0;

	for (;;) {
		size_t count;
		char *copy;
		int ended;

		text = read_line(c, &editor);
		if (!text)
			break;
		copy = mu_arena_strdup(&c->arena, strncmp(text, "!!", 2) == 0 && last ? last : text);
		last = mu_arena_strdup(&c->arena, copy);
		count = split_line(copy, words);
		if (!count)
			continue;
		ended = line(arg, words, count);
		if (ended == CLI_PROMPT_END)
			break;
		if (ended)
			rc = ended;
	}
	return rc;
}
