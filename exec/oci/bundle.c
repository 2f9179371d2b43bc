/* exec/oci/bundle.c: see the header. */
#include "exec/oci/bundle.h"

#include <stdlib.h>
#include <string.h>

static void put_quoted(const char *word, struct mu_buf *out)
{
	mu_buf_str(out, "'");
	for (const char *p = word; *p; p++)
		if (*p == '\'')
			mu_buf_str(out, "'\\''");
		else
			mu_buf_add(out, p, 1);
	mu_buf_str(out, "'");
}

/* False: the letter is none of ours. */
static bool put_letter(char letter, const struct exe_oci_words *w, struct mu_buf *out)
{
	const struct {
		char letter;
		const char *text;
	} text[] = {{'%', "%"},	      {'b', w->bundle}, {'e', w->env_file}, {'m', w->spool},
		    {'r', w->rootfs}, {'n', w->node},	{'u', w->user},	    {'s', w->step},
		    {'Z', w->work_dir}};
	const struct {
		char letter;
		uint32_t number;
	} number[] = {{'j', w->job}, {'t', w->task}, {'U', w->uid}, {'p', (uint32_t)w->pid},
		      {'f', w->passed_fds}};
	for (size_t i = 0; i < sizeof text / sizeof *text; i++)
		if (text[i].letter == letter) {
			mu_buf_str(out, text[i].text ? text[i].text : "");
			return true;
		}
	for (size_t i = 0; i < sizeof number / sizeof *number; i++)
		if (number[i].letter == letter) {
			mu_buf_printf(out, "%u", number[i].number);
			return true;
		}
	if (letter != '@')
		return false;
	for (size_t i = 0; w->argv && w->argv[i]; i++) {
		mu_buf_str(out, i ? " " : "");
		put_quoted(w->argv[i], out);
	}
	return true;
}

void exe_oci_expand(const char *pattern, const struct exe_oci_words *w, struct mu_buf *out)
{
	mu_buf_str(out, "");
	for (const char *p = pattern; *p; p++)
		if (*p == '%' && p[1] && put_letter(p[1], w, out))
			p++;
		else
			mu_buf_add(out, p, 1);
	mu_buf_add(out, "", 1);
	out->len--;
}

bool exe_oci_uses(const char *pattern, char letter)
{
	for (const char *p = pattern; *p; p++)
		if (*p == '%' && p[1]) {
			if (p[1] == letter)
				return true;
			p++;
		}
	return false;
}
