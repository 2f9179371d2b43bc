/* See limits.h. */
#include "cli/sacctmgr/limits.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "cli/client/people.h"
#include "proto/value/limit_fields.h"
#include "proto/value/tres.h"

static const struct {
	const char *names;
	enum mgr_limit limit;
	const char *tres;
} old_limits[] = {
#define OLD(id, names, heading, width, limit, tres) {names, LIMIT_##limit, tres},
    MGR_OLD_LIMITS(OLD)
#undef OLD
};

bool mgr_limit_find(const char *key, size_t len, bool qos, enum mgr_limit *ret, const char **ret_tres)
{
	enum { ABBREVIATION_MIN = 4 };
	unsigned owner = qos ? MU_LIMIT_OF_Q : MU_LIMIT_OF_A;

	/* An exact name first; an abbreviation means the first that it fits. */
	for (int how = 0; how < (len >= ABBREVIATION_MIN ? 2 : 1); how++) {
		for (enum mgr_limit i = 0; i < MGR_LIMITS; i++) {
			if (mu_limit_fields[i].owners & owner &&
			    mgr_match(mu_limit_fields[i].names, key, len) == how) {
				*ret = i;
				*ret_tres = NULL;
				return true;
			}
		}
		for (size_t i = 0; i < sizeof old_limits / sizeof *old_limits; i++) {
			if (mu_limit_fields[old_limits[i].limit].owners & owner &&
			    mgr_match(old_limits[i].names, key, len) == how) {
				*ret = old_limits[i].limit;
				*ret_tres = old_limits[i].tres;
				return true;
			}
		}
	}
	return false;
}

bool mgr_limit_is_inherited(enum mgr_limit limit)
{
	return strncmp(mu_limit_fields[limit].names, "Grp", 3) != 0 && !mgr_limit_is_of_quota(limit);
}

bool mgr_limit_is_of_quota(enum mgr_limit limit)
{
	return limit == LIMIT_QUOTA_TRES || limit == LIMIT_BORROW_TRES || limit == LIMIT_LEND_TRES;
}

/* ---- printing ---- */

/* With WHOLE, memory has no fraction. */
static void put_tres(Mu__TresCount *const *v, size_t n, bool whole, struct mu_buf *out)
{
	const char *last = NULL;

	for (size_t done = 0; done < n; done++) {
		size_t best = n;
		char memory[24];

		for (size_t i = 0; i < n; i++)
			if ((!last || mu_tres_name_order(v[i]->name, last) > 0) &&
			    (best == n || mu_tres_name_order(v[i]->name, v[best]->name) <= 0))
				best = i;
		if (best == n)
			return;
		const Mu__TresCount *next = v[best];

		mu_buf_printf(out, "%s%s=", last ? "," : "", next->name);
		last = next->name;
		if (strcmp(next->name, "mem") == 0 && next->count > 0) {
			(whole ? mu_mem_print : mu_mem_display)((uint64_t)next->count, 0, memory);
			mu_buf_str(out, memory);
		} else {
			mu_buf_printf(out, "%" PRId64, next->count);
		}
	}
}

void mgr_tres(Mu__TresCount *const *v, size_t n, struct mu_buf *out)
{
	put_tres(v, n, false, out);
}

bool mgr_limit_is_set(const Mu__Limits *l, enum mgr_limit limit)
{
	return l && (mu_limit_fields[limit].kind == MU_LIMIT_IS_TRES
			 ? MU_LIMIT_AT(size_t, l, mu_limit_fields[limit].has) > 0
			 : MU_LIMIT_AT(protobuf_c_boolean, l, mu_limit_fields[limit].has) != 0);
}

void mgr_limit_text(const Mu__Limits *l, enum mgr_limit limit, struct mu_buf *out)
{
	char span[32];

	if (!mgr_limit_is_set(l, limit))
		return;
	if (mu_limit_fields[limit].kind == MU_LIMIT_IS_TRES) {
		Mu__TresCount **counts = MU_LIMIT_AT(Mu__TresCount **, l, mu_limit_fields[limit].value);

		mgr_tres(counts, counts ? MU_LIMIT_AT(size_t, l, mu_limit_fields[limit].has) : 0, out);
		return;
	}
	int64_t value = MU_LIMIT_AT(int64_t, l, mu_limit_fields[limit].value);

	if (value < 0) {
		mu_buf_str(out, "NONE");
	} else if (mu_limit_fields[limit].kind == MU_LIMIT_IS_WALL) {
		mu_span_print(value, 0, span);
		mu_buf_str(out, span);
	} else {
		mu_buf_printf(out, "%" PRId64, value);
	}
}

void mgr_limit_file_text(const Mu__Limits *l, enum mgr_limit limit, struct mu_buf *out)
{
	if (mu_limit_fields[limit].kind == MU_LIMIT_IS_WALL && mgr_limit_is_set(l, limit))
		mu_buf_printf(out, "%" PRId64, MU_LIMIT_AT(int64_t, l, mu_limit_fields[limit].value) / 60);
	else if (mu_limit_fields[limit].kind == MU_LIMIT_IS_TRES && mgr_limit_is_set(l, limit))
		put_tres(MU_LIMIT_AT(Mu__TresCount **, l, mu_limit_fields[limit].value),
			 MU_LIMIT_AT(size_t, l, mu_limit_fields[limit].has), true, out);
	else
		mgr_limit_text(l, limit, out);
}

void mgr_limit_resource(const Mu__Limits *l, enum mgr_limit limit, const char *tres, struct mu_buf *out)
{
	for (size_t i = 0; l && i < MU_LIMIT_AT(size_t, l, mu_limit_fields[limit].has); i++) {
		const Mu__TresCount *t = MU_LIMIT_AT(Mu__TresCount **, l, mu_limit_fields[limit].value)[i];

		if (strcmp(t->name, tres) == 0)
			mu_buf_printf(out, "%" PRId64, t->count);
	}
}

/* ---- reading ---- */

/* The last entry for NAME in a list of TRES, or NULL. */
static const Mu__TresCount *find_tres(const Mu__Limits *l, const struct mu_limit_field *field,
				      const char *name)
{
	for (size_t i = l ? MU_LIMIT_AT(size_t, l, field->has) : 0; i > 0; i--) {
		const Mu__TresCount *t = MU_LIMIT_AT(Mu__TresCount **, l, field->value)[i - 1];

		if (strcmp(t->name, name) == 0)
			return t;
	}
	return NULL;
}

/* ITEM is "cpu=4", "cpu+=4" or "cpu-=4", and is modified. sacctmgr(1): no limit counts as 0, and none falls below 0. */
static int set_tres(struct mgr *m, const struct mu_limit_field *field, char *item, const Mu__Limits *old,
		    Mu__Limits *l, struct mu_err *err)
{
	char *plus = strstr(item, "+="), *sign = plus ? plus : strstr(item, "-=");
	const Mu__Limits earlier = *l;

	if (sign)
		memmove(sign, sign + 1, strlen(sign));
	int rc = mu_limit_field_parse(field, item, &m->cli->arena, l, err);

	if (rc || !sign)
		return rc;
	Mu__TresCount *t =
	    MU_LIMIT_AT(Mu__TresCount **, l, field->value)[MU_LIMIT_AT(size_t, l, field->has) - 1];
	const Mu__TresCount *base = find_tres(&earlier, field, t->name);

	if (t->count < 0)
		return mu_fail(err, MU_EINVAL, "+= and -= take no negative count; %s=-1 clears the limit",
			       t->name);
	if (!base)
		base = find_tres(old, field, t->name);
	int64_t before = base ? MAX(base->count, 0) : 0;

	t->count = plus ? MIN(before + t->count, INT64_MAX / 256) : MAX(before - t->count, 0);
	return 0;
}

int mgr_limit_set(struct mgr *m, Mu__Limits **l, const Mu__Limits *old, const struct mgr_word *w,
		  struct mu_err *err)
{
	const char *text = w->tres ? mu_arena_printf(&m->cli->arena, "%s=%s", w->tres, w->value) : w->value;
	const struct mu_limit_field *field = &mu_limit_fields[w->limit];
	size_t count = 0;
	int rc = 0;

	if (!*l)
		*l = MGR_NEW(m, Mu__Limits, MU__LIMITS__INIT);
	if (field->kind != MU_LIMIT_IS_TRES)
		return mu_limit_field_parse(field, text, &m->cli->arena, *l, err);
	char **items = cli_split(&m->cli->arena, text, &count);

	for (size_t i = 0; i < count && !rc; i++)
		rc = set_tres(m, field, items[i], old, *l, err);
	return rc;
}

Mu__Limits *mgr_limits_cleared(struct mgr *m, const Mu__Limits *old)
{
	Mu__Limits *l = MGR_NEW(m, Mu__Limits, MU__LIMITS__INIT);

	for (enum mgr_limit i = 0; i < MGR_LIMITS; i++) {
		if (!mgr_limit_is_set(old, i))
			continue;
		for (size_t k = 0; k < (mu_limit_fields[i].kind == MU_LIMIT_IS_TRES
					    ? MU_LIMIT_AT(size_t, old, mu_limit_fields[i].has)
					    : 1);
		     k++) {
			struct mgr_word w = {.limit = i, .value = "-1"};

			if (mu_limit_fields[i].kind == MU_LIMIT_IS_TRES)
				w.tres =
				    MU_LIMIT_AT(Mu__TresCount **, old, mu_limit_fields[i].value)[k]->name;
			(void)mgr_limit_set(m, &l, NULL, &w, NULL);
		}
	}
	return l;
}
