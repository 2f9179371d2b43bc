/* proto/value/pattern.c: see pattern.h. */
#include "proto/value/pattern.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "proto/value/sluid.h"
#include "proto/value/states.h"

enum { PAD_MAX = 10 };

static void put_number(struct mu_buf *out, uint32_t number, int pad)
{
	mu_buf_printf(out, "%0*u", pad, number);
}

static bool put_letter(struct mu_buf *out, char letter, int pad, const struct mu_pattern_words *w)
{
	if (w->several_tasks && strchr("abjJS", letter))
		return false;
	switch (letter) {
	case '%':
		mu_buf_str(out, "%");
		return true;
	case 'A':
		put_number(out, w->has_array ? w->array_job : w->job, pad);
		return true;
	case 'a':
		put_number(out, w->has_array ? w->array_task : UINT32_MAX - 1, pad);
		return true;
	case 'b':
		put_number(out, (w->has_array ? w->array_task : UINT32_MAX - 1) % 10, pad);
		return true;
	case 's':
		if (w->step == MU_STEP_BATCH || w->step == MU_STEP_EXTERN)
			mu_buf_str(out, w->step == MU_STEP_BATCH ? "batch" : "extern");
		else
			put_number(out, w->step, pad);
		return true;
	case 'J':
		put_number(out, w->job, pad);
		if (w->step < MU_STEP_BATCH)
			mu_buf_printf(out, ".%u", w->step);
		return true;
	case 'j':
		put_number(out, w->job, pad);
		return true;
	case 'n':
		put_number(out, w->node_index, pad);
		return true;
	case 'r':
		put_number(out, w->restart_count, pad);
		return true;
	case 'S':
		mu_buf_str(out, mu_sluid(w->job, w->sluid_run).text);
		return true;
	case 't':
		put_number(out, w->task, pad);
		return true;
	case 'N':
		if (w->node)
			mu_buf_str(out, w->node);
		return w->node != NULL;
	case 'u':
		mu_buf_str(out, w->user);
		return true;
	case 'x':
		mu_buf_str(out, w->job_name);
		return true;
	default:
		return false;
	}
}

void mu_pattern_expand(const char *pattern, const char *work_dir, const struct mu_pattern_words *w,
		       struct mu_buf *out)
{
	bool plain = strchr(pattern, '\\') != NULL;
	if (pattern[0] != '/' && work_dir)
		mu_buf_printf(out, "%s/", strcmp(work_dir, "/") == 0 ? "" : work_dir);
	for (const char *p = pattern; *p; p++) {
		const char *digits = p + 1;
		char *letter = NULL;
		if (*p == '\\') {
			if (p[1] == '\\')
				mu_buf_add(out, ++p, 1);
			continue;
		}
		long pad = *p == '%' && isdigit((unsigned char)*digits) ? strtol(digits, &letter, 10) : 0;
		if (!letter)
			letter = (char *)digits;
		if (!plain && *p == '%' && *letter &&
		    put_letter(out, *letter, pad > PAD_MAX ? PAD_MAX : (int)pad, w))
			p = letter;
		else
			mu_buf_add(out, p, 1);
	}
}

const char *mu_pattern_default(bool is_array)
{
	return is_array ? "slurm-%A_%a.out" : "slurm-%j.out";
}

bool mu_pattern_shared(const char *pattern)
{
	if (strchr(pattern, '\\'))
		return true;
	for (const char *p = strchr(pattern, '%'); p; p = strchr(p + 1, '%')) {
		p += 1 + strspn(p + 1, "0123456789");
		if (!*p)
			break;
		if (strchr("tnN", *p))
			return false;
	}
	return true;
}
