/* sched/state/licence.c: licences: counted things that belong to no node. How many there are is in the
 * configuration, who holds them follows from the jobs that run; nothing of it is a row of its own. */
#include "sched/record/state.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/config/conf.h"
#include "proto/value/inherit.h"
#include "sched/state/account.h"
#include "sched/state/licence.h"
#include "sched/state/resv.h"
#include "sched/state/resv_index.h"

/* One "name[:count]" of a list at *text, moved on; false at the end. LEN 0 or COUNT 0: does not read. */
static bool next_word(const char **text, const char **ret_name, size_t *ret_len, uint32_t *ret_count)
{
	const char *p = *text;
	if (!p || !*p)
		return false;
	size_t all = strcspn(p, ",;"), len = strcspn(p, ",;:=");
	uint64_t count = 1;
	if (len < all) {
		const char *d = p + len + 1;
		bool ok = d < p + all;
		count = 0;
		for (; d < p + all; d++) {
			ok = ok && *d >= '0' && *d <= '9';
			count = count < UINT32_MAX ? 10 * count + (uint64_t)(*d - '0') : count;
		}
		if (!ok)
			count = 0;
	}
	*ret_name = p;
	*ret_len = len;
	*ret_count = count > INT32_MAX ? 0 : (uint32_t)count;
	*text = p + all + (p[all] != 0);
	return true;
}

static struct sch_lic *find(const struct sch_state *st, const char *name, size_t len)
{
	return mu_map_get(&st->lics, name, len);
}

static struct sch_lic *make(struct sch_state *st, const char *name, size_t len)
{
	struct sch_lic *l = find(st, name, len);
	if (l)
		return l;
	l = sch__alloc(st, sizeof(*l));
	mu_map_put(&st->lics, name, len, l);
	return l;
}

void sch__lic_config(struct sch_state *st)
{
	const char *text = mu_conf_Licenses(sch__conf(st)), *name;
	const uint8_t *key = NULL;
	size_t len = 0;
	uint32_t count;
	for (struct sch_lic *l = mu_map_seek(&st->lics, NULL, 0, 0, &key, &len); l;
	     l = mu_map_seek(&st->lics, key, len, 1, &key, &len))
		l->total = l->deficit = 0;
	while (next_word(&text, &name, &len, &count))
		if (len && len <= SCH_KEY_MAX)
			make(st, name, len)->total = count;
	for (const struct sch_catalog *c = sch__catalog_next(st, "r/", NULL); c; c = sch__catalog_next(st, "r/", c)) {
		name = c->row->key + strlen("r/");
		if (!c->row->resource || !mu_resource_total(c->row->resource, st->cluster->name, &count))
			continue;
		struct sch_lic *l = make(st, name, strlen(name));

		l->total = count;
		l->deficit = c->row->resource->deficit;
	}
}

uint32_t sch__lic_deficit(const struct sch_state *st, const char *name, const Mu__ResourceRecord *r)
{
	const struct sch_lic *l = find(st, name, strlen(name));
	uint32_t total;

	if (!mu_conf_is_current(sch__conf(st)) || !mu_resource_total(r, st->cluster->name, &total))
		return 0;
	int64_t of_other_clusters = r->count > total ? r->count - total : 0;
	int64_t deficit = (int64_t)r->last_consumed - of_other_clusters - (l ? l->used : 0);

	return deficit > 0 ? (uint32_t)deficit : 0;
}

void sch__lic_free(struct sch_state *st)
{
	const uint8_t *key = NULL;
	size_t len = 0;
	for (struct sch_lic *l = mu_map_seek(&st->lics, NULL, 0, 0, &key, &len); l;
	     l = mu_map_seek(&st->lics, key, len, 1, &key, &len))
		sch__free(st, l, sizeof(*l));
	mu_map_clear(&st->lics);
}

/* Whether the word at NAME, whose count has read as 0, says so. Slurm also takes a missing count for 0. */
static bool asks_for_none(const char *name, size_t len)
{
	return strcspn(name, ",;") == len + 1 + strspn(name + len + 1, "0");
}

int sch__lic_check(const struct sch_state *st, const char *text, struct mu_err *err)
{
	const char *name;
	size_t len, words = 0;
	uint32_t count;
	if (strchr(text, '|'))
		return mu_fail(err, MU_ELICENSE,
			       "Invalid license specification: a choice of licenses (|) is not supported; request one of them");
	for (const char *rest = text; next_word(&rest, &name, &len, &count);) {
		const struct sch_lic *l = len <= SCH_KEY_MAX ? find(st, name, len) : NULL;
		bool is_valid = count > 0;

		if (sch__since(st, SCH_LEVEL_ZERO_LICENSES)) {
			if (*name == ',')
				continue;
			is_valid = is_valid || asks_for_none(name, len);
			if (l && count <= l->total)
				count = sch__lic_asked(text, &(struct sch_lic_ask){.name = name, .len = (uint32_t)len});
		}
		if (!len || !is_valid || !l || count > l->total || ++words > SCH_LICS_PER_JOB)
			return sch__refuse(err, MU_ELICENSE);
	}
	return 0;
}

uint32_t sch__lic_list(const char *text, struct sch_lic_ask ret[SCH_LICS_PER_JOB])
{
	const char *name;
	size_t len;
	uint32_t count, n = 0;
	while (n < SCH_LICS_PER_JOB && next_word(&text, &name, &len, &count)) {
		uint32_t i = 0;
		if (!len || !count || len > SCH_KEY_MAX)
			continue;
		while (i < n && !(ret[i].len == len && memcmp(ret[i].name, name, len) == 0))
			i++;
		if (i == n)
			ret[n++] = (struct sch_lic_ask){.name = name, .len = (uint32_t)len};
		ret[i].count += count;
	}
	return n;
}

uint32_t sch__lic_parse(const char *text, struct mu_arena *arena, struct sch_lic_ask **ret)
{
	*ret = mu_arena_alloc(arena, SCH_LICS_PER_JOB * sizeof(**ret));
	return sch__lic_list(text, *ret);
}

uint32_t sch__lic_asked(const char *text, const struct sch_lic_ask *ask)
{
	const char *name;
	size_t len;
	uint32_t count, sum = 0;
	while (next_word(&text, &name, &len, &count))
		if (len == ask->len && memcmp(name, ask->name, len) == 0)
			sum += count;
	return sum;
}

uint32_t sch__lic_of(const struct sch_job *j, const struct sch_lic_ask *ask)
{
	return sch__rare(j)->licenses ? sch__lic_asked(sch__rare(j)->licenses->text, ask) : 0;
}

uint32_t sch__lic_read(struct sch_lic_reader *reader, const struct sch_job *j)
{
	if (sch__rare(j)->licenses != reader->text) {
		reader->text = sch__rare(j)->licenses;
		reader->count = sch__lic_of(j, reader->ask);
	}
	return reader->count;
}

bool sch__holds_licenses(const struct sch_state *st, const struct sch_job *j)
{
	return sch__lives(j) || (j->state == JOB_COMPLETING && sch__since(st, SCH_LEVEL_COMPLETING_LICENSES));
}

void sch__lic_count(struct sch_state *st, const struct sch_job *j, int sign)
{
	const char *text = sch__text(sch__rare(j)->licenses), *name;
	size_t len;
	uint32_t count;
	if (!sch__holds_licenses(st, j))
		return;
	while (next_word(&text, &name, &len, &count))
		if (len && len <= SCH_KEY_MAX) {
			struct sch_lic *l = make(st, name, len);
			assert(sign > 0 || l->used >= count);
			l->used += sign > 0 ? count : (uint32_t) - (int64_t)count;
		}
}

/* Of what reservations keep from a job in IN for the span, what is not in use within them. */
static uint32_t kept(const struct sch_state *st, const struct sch_lic_ask *ask, const struct sch_resv *in,
		     int64_t from, int64_t until)
{
	uint32_t sum = 0;
	if (!sch__resv_index(st)->has_licenses)
		return 0;
	for (const struct sch_resv *r = sch__resv_next(st, NULL); r; r = sch__resv_next(st, r)) {
		uint32_t has = sch__lic_asked(r->row->licenses, ask), used = 0;
		const uint8_t *key = NULL;
		size_t len = 0;
		if (!has || !sch__resv_bars(r, in, st->cluster->now_usec, from, until))
			continue;
		for (const struct sch_job *j = r->jobs ? mu_map_seek(&st->licensed, NULL, 0, 0, &key, &len)
						       : NULL;
		     j; j = mu_map_seek(&st->licensed, key, len, 1, &key, &len))
			if (sch__rare(j)->resv && sch__same(sch__rare(j)->resv->text, r->row->name))
				used += sch__lic_of(j, ask);
		sum += has > used ? has - used : 0;
	}
	return sum;
}

bool sch__lic_fits(const struct sch_state *st, const char *text, const struct sch_resv *in, int64_t from,
		   int64_t until, sch_lic_taken taken, void *arg)
{
	struct sch_lic_ask ask[SCH_LICS_PER_JOB];
	uint32_t n = sch__lic_list(text, ask);
	bool ok = true;
	for (uint32_t i = 0; i < n && ok; i++) {
		const struct sch_lic *l = find(st, ask[i].name, ask[i].len);
		uint64_t used = taken ? taken(arg, &ask[i]) : l ? l->used : 0;
		ok = l && used + l->deficit + kept(st, &ask[i], in, from, until) + ask[i].count <= l->total;
	}
	return ok;
}
