/* proto/value/array.c: array indexes. See array.h. */
#include "proto/value/array.h"

#include <string.h>

enum { MAX_INDEX = MU_ARRAY_TASKS_MAX - 1 };

static bool take_number(const char **p, uint64_t max, uint64_t *ret)
{
	uint64_t v = 0;
	if (**p < '0' || **p > '9')
		return false;
	for (; **p >= '0' && **p <= '9'; (*p)++) {
		v = v * 10 + (uint64_t)(**p - '0');
		if (v > max)
			v = max + 1; /* Too large, but read to its end. */
	}
	*ret = v;
	return true;
}

void mu_array_free(struct mu_array *array)
{
	if (array)
		mu_bits_free(&array->tasks);
}

static int bad(const char *whole, struct mu_err *err)
{
	return mu_fail_cause(err, MU_EARRAY, MU_CAUSE_ARRAY_SYNTAX,
			     "\"%.80s\" is not a valid job array; use indexes and ranges such as 0-9, 1,3,5 or "
			     "0-15:4, and append %%N to run at most N tasks at a time",
			     whole);
}

/* What is gathered from the ranges of a list. */
struct gathered {
	struct mu_bits *tasks; /* may be NULL */
	uint32_t below;	       /* indexes from this one on are left out of TASKS */
	uint32_t lowest;       /* valid if LISTED is not 0 */
	uint64_t listed;
};

/* LOW[-HIGH[:STEP]] */
static int take_range(const char **p, const char *whole, uint32_t max_size, struct gathered *into,
		      struct mu_err *err)
{
	uint64_t low, high, step = 1;
	if (!take_number(p, UINT32_MAX, &low))
		return bad(whole, err);
	high = low;
	if (**p == '-') {
		++*p;
		if (!take_number(p, UINT32_MAX, &high))
			return bad(whole, err);
		if (**p == ':') {
			++*p;
			if (!take_number(p, UINT32_MAX, &step))
				return bad(whole, err);
		}
	}
	if (high < low)
		return mu_fail(err, MU_EARRAY, "the array \"%.80s\" has a range that runs backwards", whole);
	if (!step)
		return mu_fail(err, MU_EARRAY, "the array \"%.80s\" has a step of 0", whole);
	if (high >= max_size || high > MAX_INDEX)
		return mu_fail(err, MU_EARRAY,
			       "the array \"%.80s\" has an index above %u (MaxArraySize is %u); use lower "
			       "indexes in several arrays, or ask an administrator to raise MaxArraySize",
			       whole,
			       max_size ? max_size - 1 : 0, max_size);
	if (!into->listed || low < into->lowest)
		into->lowest = (uint32_t)low;
	into->listed += (high - low) / step + 1;
	if (!into->tasks)
		return 0;
	for (uint64_t i = low; i <= high && i < into->below; i += step)
		mu_bits_set(into->tasks, (uint32_t)i);
	return 0;
}

static int read_list(const char *text, uint32_t max_size, struct gathered *into, uint32_t *ret_throttle,
		     struct mu_err *err)
{
	const char *p = text;
	bool bracket = *p == '[';
	uint64_t throttle = 0;
	int rc = 0;
	p += bracket;
	do {
		rc = take_range(&p, text, max_size, into, err);
	} while (!rc && *p == ',' && p++);
	if (!rc && *p == '%') {
		p++;
		if (!take_number(&p, MAX_INDEX + 1, &throttle))
			rc = bad(text, err);
	}
	if (!rc && bracket)
		rc = *p == ']' ? (p++, 0) : bad(text, err);
	if (!rc && *p)
		rc = bad(text, err);
	if (!rc)
		*ret_throttle = (uint32_t)throttle;
	return rc;
}

const char *mu_array_tidy(const char *text, struct mu_arena *arena)
{
	char *tidy = mu_arena_strdup(arena, text), *end = tidy;

	for (const char *p = text; *p; p++) {
		bool empty_item = *p == ',' && (end == tidy || strchr(",%]", p[1]));

		if (!empty_item && strcmp(p, "%") != 0)
			*end++ = *p;
	}
	*end = 0;
	return *tidy ? tidy : text;
}

int mu_array_check(const char *text, uint32_t max_size, uint32_t *ret_throttle, struct mu_err *err)
{
	return read_list(text, max_size, &(struct gathered){0}, ret_throttle, err);
}

uint64_t mu_array_listed(const char *text)
{
	struct gathered all = {0};
	uint32_t throttle;
	return read_list(text, UINT32_MAX, &all, &throttle, NULL) ? 0 : all.listed;
}

uint32_t mu_array_lowest(const char *text)
{
	struct gathered all = {0};
	uint32_t throttle;
	return read_list(text, UINT32_MAX, &all, &throttle, NULL) ? UINT32_MAX : all.lowest;
}

int mu_array_parse_below(const char *text, uint32_t max_size, uint32_t below, struct mu_array *ret,
			 struct mu_err *err)
{
	struct mu_array out = {0};
	struct gathered into = {.tasks = &out.tasks, .below = below};
	int rc = read_list(text, max_size, &into, &out.throttle, err);
	if (rc)
		mu_array_free(&out);
	else
		*ret = out;
	return rc;
}

int mu_array_parse(const char *text, uint32_t max_size, struct mu_array *ret, struct mu_err *err)
{
	return mu_array_parse_below(text, max_size, UINT32_MAX, ret, err);
}

/* The even distance between all tasks, 0 when there is none above one. */
static uint32_t even_step(const struct mu_bits *tasks, uint32_t first)
{
	uint32_t second = mu_bits_next(tasks, first + 1), at = second, count = 2;
	if (second == UINT32_MAX || second == first + 1)
		return 0;
	for (uint32_t next; (next = mu_bits_next(tasks, at + 1)) != UINT32_MAX; at = next, count++)
		if (next - at != second - first)
			return 0;
	return count > 2 ? second - first : 0;
}

void mu_array_print(const struct mu_bits *tasks, uint32_t throttle, struct mu_buf *out)
{
	uint32_t first = mu_bits_next(tasks, 0);
	uint32_t step = first == UINT32_MAX ? 0 : even_step(tasks, first);
	mu_buf_add(out, "", 0);
	if (step) {
		uint32_t last = first;
		for (uint32_t next; (next = mu_bits_next(tasks, last + 1)) != UINT32_MAX;)
			last = next;
		mu_buf_printf(out, "%u-%u:%u", first, last, step);
	} else {
		size_t len = mu_bits_print(tasks, NULL, 0);
		char *at = (char *)mu_buf_grow(out, len);
		mu_bits_print(tasks, at, len + 1);
	}
	if (throttle)
		mu_buf_printf(out, "%%%u", throttle);
}
