/* See limits.h. */
#include "cli/sacctmgr/limits.h"

#include <ctype.h>
#include <inttypes.h>
#include <string.h>

#include "cli/client/people.h"
#include "proto/value/tres.h"

enum { A = 1, Q = 2, AQ = 3, COUNT = 0, WALL = 1, TRES = 2 };

static const struct {
	const char *names;
	unsigned owners, kind;
	size_t value, has; /* offsets in Mu__Limits of the field, and of its flag or count */
} limits[] = {
#define MU_LIMIT_PLAIN(id, field, owners, names, heading, width, kind, ...) \
	{names, owners, kind, offsetof(Mu__Limits, field), offsetof(Mu__Limits, has_##field)},
#define MU_LIMIT_TRES(id, field, owners, names, ...) \
	{names, owners, TRES, offsetof(Mu__Limits, field), offsetof(Mu__Limits, n_##field)},
#include "proto/value/limits.def"
};

static const struct {
	const char *names;
	enum mgr_limit limit;
	const char *tres;
} old_limits[] = {
#define OLD(id, names, heading, width, limit, tres) {names, LIMIT_##limit, tres},
    MGR_OLD_LIMITS(OLD)
#undef OLD
};

#define FIELD(Type, l, offset) (*(Type *)((char *)(l) + (offset)))

bool mgr_limit_find(const char *key, size_t len, bool qos, enum mgr_limit *ret, const char **ret_tres)
{
	enum { ABBREVIATION_MIN = 4 };
	unsigned owner = qos ? Q : A;

	/* An exact name first; an abbreviation means the first that it fits. */
	for (int how = 0; how < (len >= ABBREVIATION_MIN ? 2 : 1); how++) {
		for (enum mgr_limit i = 0; i < MGR_LIMITS; i++) {
			if (limits[i].owners & owner && mgr_match(limits[i].names, key, len) == how) {
				*ret = i;
				*ret_tres = NULL;
				return true;
			}
		}
		for (size_t i = 0; i < sizeof old_limits / sizeof *old_limits; i++) {
			if (limits[old_limits[i].limit].owners & owner &&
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
	return strncmp(limits[limit].names, "Grp", 3) != 0;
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
	return l && (limits[limit].kind == TRES ? FIELD(size_t, l, limits[limit].has) > 0
						: FIELD(protobuf_c_boolean, l, limits[limit].has) != 0);
}

void mgr_limit_text(const Mu__Limits *l, enum mgr_limit limit, struct mu_buf *out)
{
	char span[32];

	if (!mgr_limit_is_set(l, limit))
		return;
	if (limits[limit].kind == TRES) {
		Mu__TresCount **counts = FIELD(Mu__TresCount **, l, limits[limit].value);

		mgr_tres(counts, counts ? FIELD(size_t, l, limits[limit].has) : 0, out);
		return;
	}
	int64_t value = FIELD(int64_t, l, limits[limit].value);

	if (value < 0) {
		mu_buf_str(out, "NONE");
	} else if (limits[limit].kind == WALL) {
		mu_span_print(value, 0, span);
		mu_buf_str(out, span);
	} else {
		mu_buf_printf(out, "%" PRId64, value);
	}
}

void mgr_limit_file_text(const Mu__Limits *l, enum mgr_limit limit, struct mu_buf *out)
{
	if (limits[limit].kind == WALL && mgr_limit_is_set(l, limit))
		mu_buf_printf(out, "%" PRId64, FIELD(int64_t, l, limits[limit].value) / 60);
	else if (limits[limit].kind == TRES && mgr_limit_is_set(l, limit))
		put_tres(FIELD(Mu__TresCount **, l, limits[limit].value), FIELD(size_t, l, limits[limit].has),
			 true, out);
	else
		mgr_limit_text(l, limit, out);
}

void mgr_limit_resource(const Mu__Limits *l, enum mgr_limit limit, const char *tres, struct mu_buf *out)
{
	for (size_t i = 0; l && i < FIELD(size_t, l, limits[limit].has); i++) {
		const Mu__TresCount *t = FIELD(Mu__TresCount **, l, limits[limit].value)[i];

		if (strcmp(t->name, tres) == 0)
			mu_buf_printf(out, "%" PRId64, t->count);
	}
}

/* ---- reading ---- */

static bool is_tres_type(const char *name)
{
	return mgr_match("cpu mem energy node billing fs/disk vmem pages", name, strlen(name)) == 0 ||
	       strncmp(name, "gres/", 5) == 0 || strncmp(name, "license/", 8) == 0 ||
	       strncmp(name, "bb/", 3) == 0;
}

/* A count, which may end in K, M, G or T for powers of 1024. */
static int parse_count(const char *name, char *text, int64_t *ret, struct mu_err *err)
{
	static const char units[] = "KMGT";
	size_t len = strlen(text);
	const char *unit = len > 1 ? strchr(units, toupper((unsigned char)text[len - 1])) : NULL;
	int shift = unit ? 10 * (int)(unit - units + 1) : 0;

	if (unit)
		text[len - 1] = 0;
	int rc = mu_number_parse(name, text, 0, INT64_MAX / 256 >> shift, ret, err);

	if (!rc)
		*ret <<= shift;
	return rc;
}

/* "cpu=4". Slurm's manual also writes "node:2". */
static int parse_resource(char *word, const char *list, Mu__TresCount *t, struct mu_err *err)
{
	char *at = strchr(word, '=') ? strrchr(word, '=') : strrchr(word, ':');
	uint64_t mib = 0;

	if (!at || at == word)
		return mu_fail(err, MU_EINVAL, "Bad TRES list '%s': write cpu=4,mem=2G,gres/gpu=1", list);
	*at++ = 0;
	for (char *c = word; *c && *c != ':'; c++)
		*c = (char)tolower((unsigned char)*c);
	t->name = word;
	t->has_count = 1;
	t->count = -1;
	if (!is_tres_type(word))
		return mu_fail(err, MU_EINVAL, "Unknown TRES type '%s'", word);
	if (strcmp(at, "-1") == 0)
		return 0;
	if (strcmp(word, "mem") != 0 || at[strspn(at, "0123456789")] == 0)
		return parse_count(word, at, &t->count, err);
	int rc = mu_tres_memory_parse(at, &mib, err);

	t->count = (int64_t)mib;
	return rc;
}

static int add_resources(struct mgr *m, const char *text, Mu__Limits *l, enum mgr_limit limit,
			 struct mu_err *err)
{
	size_t n, *count = &FIELD(size_t, l, limits[limit].has);
	char **words = cli_split(&m->cli->arena, text, &n);
	int rc = 0;

	for (size_t i = 0; i < n && !rc; i++) {
		Mu__TresCount *t = MGR_NEW(m, Mu__TresCount, MU__TRES_COUNT__INIT);

		rc = parse_resource(words[i], text, t, err);
		MGR_PUSH(m, FIELD(Mu__TresCount **, l, limits[limit].value), *count, t);
	}
	return rc;
}

int mgr_limit_set(struct mgr *m, Mu__Limits **l, const struct mgr_word *w, struct mu_err *err)
{
	const char *names = limits[w->limit].names;

	if (!*l)
		*l = MGR_NEW(m, Mu__Limits, MU__LIMITS__INIT);
	if (limits[w->limit].kind == TRES)
		return add_resources(
		    m, w->tres ? mu_arena_printf(&m->cli->arena, "%s=%s", w->tres, w->value) : w->value, *l,
		    w->limit, err);
	int64_t *value = &FIELD(int64_t, *l, limits[w->limit].value);

	FIELD(protobuf_c_boolean, *l, limits[w->limit].has) = 1;
	*value = -1;
	if (strcmp(w->value, "-1") == 0)
		return 0;
	const char *name = mu_arena_printf(&m->cli->arena, "%.*s", (int)strcspn(names, " "), names);

	if (limits[w->limit].kind != WALL)
		return mu_number_parse(name, w->value, 0, UINT32_MAX - 2, value, err);
	if (mu_pause_parse(w->value, value, NULL))
		return mu_fail(err, MU_EINVAL, "Bad %s time format '%s': write MINUTES, H:M:S or DAYS-H:M:S",
			       name, w->value);
	if (*value > 0)
		*value = (*value + 59) / 60 * 60;
	return 0;
}

Mu__Limits *mgr_limits_cleared(struct mgr *m, const Mu__Limits *old)
{
	Mu__Limits *l = MGR_NEW(m, Mu__Limits, MU__LIMITS__INIT);

	for (enum mgr_limit i = 0; i < MGR_LIMITS; i++) {
		if (!mgr_limit_is_set(old, i))
			continue;
		for (size_t k = 0; k < (limits[i].kind == TRES ? FIELD(size_t, old, limits[i].has) : 1);
		     k++) {
			struct mgr_word w = {.limit = i, .value = "-1"};

			if (limits[i].kind == TRES)
				w.tres = FIELD(Mu__TresCount **, old, limits[i].value)[k]->name;
			(void)mgr_limit_set(m, &l, &w, NULL);
		}
	}
	return l;
}
