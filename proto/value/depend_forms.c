/* proto/value/depend_forms.c: see depend_forms.h. */
#include "proto/value/depend_forms.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "proto/base/buf.h"
#include "proto/value/array.h"

enum { LISTED_TASKS_MAX = 10000 };

/* The length of the kind or job at TEXT. Separators between brackets belong to it. */
static size_t word_length(const char *text)
{
	size_t len = strcspn(text, "[:,?");

	if (text[len] == '[')
		len += strcspn(text + len, "]");
	return len + strcspn(text + len, ":,?");
}

static void drop_delay(char *word)
{
	char *plus = strchr(word, '+');

	if (plus && plus[1] && !plus[1 + strspn(plus + 1, "0123456789")])
		*plus = 0;
}

/* As in Slurm, a job in "after:" that has no delay gets that of the job before it. *DELAY is "+MINUTES" or empty. */
static char *with_delay(char *word, const char **delay, struct mu_arena *arena)
{
	const char *own = strchr(word, '+');

	if (!own)
		return mu_arena_printf(arena, "%s%s", word, *delay);
	*delay = own;
	return word;
}

static int put_job(const char *word, struct mu_arena *arena, struct mu_buf *out, struct mu_err *err)
{
	const char *open = strstr(word, "_[");
	const char *close = open ? strchr(open, ']') : NULL;
	struct mu_tasks tasks = {0};

	if (!close || mu_tasks_parse(mu_arena_printf(arena, "%.*s", (int)(close - open - 2), open + 2),
				     UINT32_MAX, &tasks, NULL)) {
		mu_buf_str(out, word);
		return 0;
	}
	uint32_t count = tasks.total;

	for (uint32_t i = 0; count <= LISTED_TASKS_MAX && i < count; i++)
		mu_buf_printf(out, "%s%.*s_%u%s", i ? ":" : "", (int)(open - word), word,
			      mu_tasks_index(&tasks, i), close + 1);
	mu_tasks_free(&tasks);
	if (count > LISTED_TASKS_MAX)
		return mu_fail(
		    err, MU_EDEPENDENCY,
		    "The dependency on %.64s lists more than %d tasks; depend on the whole array instead",
		    word, LISTED_TASKS_MAX);
	return 0;
}

int mu_depends_rewrite(char **text, struct mu_arena *arena, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	bool takes_delay = false;
	bool is_kind = true;
	const char *delay = "";

	if (!*text || !strpbrk(*text, "[+,?"))
		return 0;
	for (const char *at = *text; *at;) {
		size_t len = word_length(at);
		char *word = mu_arena_printf(arena, "%.*s", (int)len, at);

		if (is_kind) {
			takes_delay = strcasecmp(word, "after") == 0;
			delay = "";
		} else if (takes_delay) {
			word = with_delay(word, &delay, arena);
		} else {
			drop_delay(word);
		}
		if (is_kind && at != *text && isdigit((unsigned char)*word))
			mu_buf_str(&out, "afterany:");
		if (put_job(word, arena, &out, err))
			return MU_EDEPENDENCY;
		at += len;
		is_kind = *at != ':';
		if (*at)
			mu_buf_add(&out, at++, 1);
	}
	*text = mu_arena_strdup(arena, (char *)out.data);
	return 0;
}
