/* Files of host names. See host_file.h. */
#include "cli/submit/host_file.h"

#include <stdlib.h>
#include <string.h>

#include "cli/client/read_text.h"
#include "proto/base/buf.h"
#include "proto/base/compare.h"
#include "proto/base/text_file.h"
#include "proto/value/hostlist.h"
#include "proto/value/units.h"

enum { FILE_BYTES_MAX = 1 << 20, NAMES_MAX = 65536 };

/* The length of the expression at TEXT. A comma inside brackets belongs to it. */
static size_t expression_length(const char *text)
{
	size_t len = 0;

	for (int depth = 0; text[len] && !strchr(" \t\v\f", text[len]) && (depth || text[len] != ','); len++)
		depth += (text[len] == '[') - (text[len] == ']');
	return len;
}

/* Appends the names that EXPRESSION stands for to the array of pointers in LIST. */
static int add_expression(char *expression, struct mu_arena *arena, struct mu_buf *list, struct mu_err *err)
{
	const char *confusable = mu_text_confusable(expression, strlen(expression));
	char *star = strchr(expression, '*'), **names;
	int64_t times = 1;
	size_t count;

	if (confusable)
		return mu_fail(err, MU_EINVAL, "\"%.80s\" contains %s; retype it", expression, confusable);
	if (star) {
		*star = 0;
		if (mu_number_parse("the count after *", star + 1, 1, NAMES_MAX, &times, err))
			return MU_EINVAL;
	}
	int rc = mu_hostlist_expand(expression, NAMES_MAX, arena, &names, &count, err);

	if (rc)
		return rc;
	if (list->len / sizeof *names + count * (size_t)times > NAMES_MAX)
		return mu_fail(err, MU_ELIMIT, "the file lists more than %d hosts", NAMES_MAX);
	for (size_t i = 0; i < count * (size_t)times; i++)
		mu_buf_add(list, &names[i / (size_t)times], sizeof *names);
	return 0;
}

static int add_line(char *line, struct mu_arena *arena, struct mu_buf *list, struct mu_err *err)
{
	int rc = 0;

	line[strcspn(line, "#")] = 0;
	while (*line && !rc) {
		size_t len = expression_length(line);
		char *next = line + len + (line[len] != 0);

		line[len] = 0;
		rc = len ? add_expression(line, arena, list, err) : 0;
		line = next;
	}
	return rc;
}

int cli_host_file(const char *path, struct mu_arena *arena, char ***ret_names, size_t *ret_count,
		  struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	char *text;
	int rc = cli_read_text(path, FILE_BYTES_MAX, arena, &text, err);

	if (rc)
		return rc;
	mu_buf_str(&list, "");
	for (size_t line = 1; text; line++)
		if (add_line(strsep(&text, "\n"), arena, &list, err))
			return mu_wrap(err, "%s line %zu", path, line);
	*ret_names = mu_arena_dup(arena, list.data, list.len + 1);
	*ret_count = list.len / sizeof **ret_names;
	return 0;
}

int cli_host_file_set(const char *path, struct mu_arena *arena, char **ret_list, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf folded = {0};
	char **names = NULL;
	size_t count = 0, distinct = 1;
	int rc = cli_host_file(path, arena, &names, &count, err);

	if (rc)
		return rc;
	if (!count)
		return mu_fail_cause(err, MU_EINVAL, MU_CAUSE_OPTION_VALUE,
				     "Invalid --nodefile node file: %s contains no host names", path);
	qsort(names, count, sizeof *names, mu_compare_texts);
	for (size_t i = 1; i < count; i++)
		if (strcmp(names[distinct - 1], names[i]) != 0)
			names[distinct++] = names[i];
	mu_hostlist_fold_sorted((const char *const *)names, distinct, &folded);
	*ret_list = mu_arena_strdup(arena, (const char *)folded.data);
	return 0;
}
