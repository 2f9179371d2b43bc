/* tests/sched/sim/again.c: histories told again by sched/sim/whatif.h. With nothing changed it is the same history,
 * position for position, from its beginning and from places in the middle; with a configuration that is the
 * same again, every job begins and ends as it did.
 *
 * Usage: again LOG...: streams as `scenario --record` writes them, nothing changed.
 *        again --site [FIRST [SEEDS]]: generated sites (sch_sim_year): arrays, jobs that wait for others,
 *        preemption, reservations, nodes that fall, changes of the configuration; MUSTER_SIZE_SITES_AGAIN of
 * them. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/map.h"
#include "proto/config/conf.h"
#include "proto/schema/pb.h"
#include "sched/sim/sim.h"
#include "sched/sim/whatif.h"
#include "sched/sim/whatif_int.h"
#include "tests/size.h"

struct entry {
	int64_t time_usec;
	struct mu_view *event;
	size_t count;
};
struct stream {
	struct mu_arena arena;
	struct entry *entry;
	size_t count, cap;
};

static void add(struct stream *s, int64_t usec, const struct mu_view *event, size_t count)
{
	if (s->count == s->cap) {
		s->cap = s->cap ? 2 * s->cap : 256;
		s->entry = realloc(s->entry, s->cap * sizeof(s->entry[0]));
		if (!s->entry)
			abort();
	}
	struct entry *e = &s->entry[s->count++];
	*e = (struct entry){usec, mu_arena_alloc(&s->arena, (count + 1) * sizeof(event[0])), count};
	for (size_t i = 0; i < count; i++)
		e->event[i] =
		    (struct mu_view){mu_arena_dup(&s->arena, event[i].data, event[i].len), event[i].len};
}

static void done(struct stream *s)
{
	mu_arena_free(&s->arena);
	free(s->entry);
}

/* ---- telling ---- */

/* Entry AT of S into ST, shown to W (may be NULL) before and after. */
static int fold(const struct stream *s, size_t i, struct sch_state *st, struct sch_whatif *w,
		struct mu_err *err)
{
	const struct entry *entry = &s->entry[i];
	struct sch_at at = {.pos = i + 1, .time_usec = entry->time_usec};
	struct sch_changes changes = {0};
	int rc = 0;
	for (; at.n < entry->count && !rc; at.n++) {
		struct mu_view e = entry->event[at.n];
		struct sch_verdict v = {0};
		rc = w ? sch_whatif_learn(w, st, &at, e.data, e.len, NULL) : 0;
		if (!rc)
			rc = sch_evolve(st, &at, e.data, e.len, &v, &changes, err);
		if (!rc && w)
			rc = sch_whatif_learn(w, st, &at, e.data, e.len, &v);
	}
	if (!rc)
		sch_entry_done(st, at.pos, at.time_usec, &changes);
	sch_changes_free(&changes);
	return rc;
}

static struct sch_state *up_to(const struct stream *s, size_t from)
{
	struct sch_state *st = sch_state_new();
	struct mu_err err = {0};
	for (size_t i = 0; i < from; i++)
		if (fold(s, i, st, NULL, &err)) {
			printf("entry %zu does not fold: %s\n", i + 1, err.text);
			exit(1);
		}
	return st;
}

/* One telling: with all that comes shown at first, or as far as it is needed. */
struct telling {
	const struct stream *s;
	struct sch_whatif *w;
	struct sch_whatif_ahead ahead;
	struct sch_state *shown;
	struct mu_err err;
};

static int next(void *arg, uint64_t *ret_pos, int64_t *ret_usec, struct mu_err *err)
{
	struct telling *t = arg;
	size_t i = sch_pos(t->shown);
	*ret_pos = 0;
	if (i == t->s->count)
		return 0;
	int rc = fold(t->s, i, t->shown, t->w, err);
	*ret_pos = i + 1;
	*ret_usec = t->s->entry[i].time_usec;
	return rc;
}

static int tell(struct telling *t, const struct stream *s, size_t from,
		const struct sch_whatif_change *change, bool at_first, int64_t to_usec)
{
	uint64_t pos = 1;
	int64_t usec;
	int rc = 0;
	*t = (struct telling){
	    .s = s, .w = sch_whatif_new(change, 0, to_usec), .ahead = {t, next}, .shown = up_to(s, from)};
	if (!at_first)
		sch_whatif_look_ahead(t->w, &t->ahead);
	while (at_first && pos && !rc)
		rc = next(t, &pos, &usec, &t->err);
	struct sch_state *st = up_to(s, from);
	if (!rc)
		rc = sch_whatif_begin(t->w, st, up_to(s, from),
				      from ? sch_now_usec(st) : s->entry[0].time_usec, &t->err);
	for (size_t i = from; i < s->count && !rc && !sch_whatif_over(t->w); i++)
		rc = sch_whatif_entry(t->w, i + 1, s->entry[i].time_usec, s->entry[i].event,
				      s->entry[i].count, &t->err);
	return rc ? rc : sch_whatif_finish(t->w, &t->err);
}

static void told(struct telling *t)
{
	sch_whatif_free(t->w);
	sch_state_free(t->shown);
}

static int as_it_was(void *arg, const Mu__Config *was, struct mu_arena *arena, Mu__Config **ret,
		     struct mu_err *err)
{
	(void)arg, (void)arena, (void)err;
	*ret = (Mu__Config *)was;
	return 0;
}

static const char *difference(struct sch_whatif *w, bool altered)
{
	const struct sch_whatif_figures *f = sch_whatif_figures(w);
	struct mu_hash a, b;
	size_t at = 0;
	sch_digest(sch_whatif_real(w), &a);
	sch_digest(sch_whatif_other(w), &b);
	if (f->moved || f->refused || f->real.starts != f->other.starts)
		return "attempts are others";
	for (const struct sch_whatif_job *j = sch_whatif_job(w, at++); j; j = sch_whatif_job(w, at++))
		if (j->real.start_usec != j->other.start_usec || j->real.end_usec != j->other.end_usec ||
		    j->real.starts != j->other.starts || j->real.state != j->other.state)
			return "a job has another life";
	if (f->real.busy_cpu_usec != f->other.busy_cpu_usec)
		return "other CPUs were held";
	if (altered)
		return NULL;
	return memcmp(&a, &b, sizeof(a))	    ? "another State"
	       : f->different || f->own		    ? "other decisions"
	       : f->equal + f->foreign != f->slices ? "slices are missing"
						    : NULL;
}

/* The first place from FROM on that is in no pass: a configuration set in one would begin it anew. */
static size_t at_rest(const struct stream *s, size_t from)
{
	struct sch_state *st = up_to(s, from);
	struct mu_err err = {0};
	while (from && from < s->count && sch_wants_decide(st) && !fold(s, from, st, NULL, &err))
		from++;
	sch_state_free(st);
	return from;
}

static bool same(const char *name, const struct stream *s, size_t from, bool altered)
{
	const struct sch_whatif_change change = {.alter = altered ? as_it_was : NULL};
	struct telling t;
	from = altered ? at_rest(s, from) : from;
	const char *what =
	    tell(&t, s, from, &change, false, INT64_MAX) ? t.err.text : difference(t.w, altered);
	const struct sch_whatif_figures *f = sch_whatif_figures(t.w);
	if (what)
		printf("%s told from %zu of %zu with %s changed: %s; first at %llu; %llu slices, %llu equal, "
		       "%llu foreign, "
		       "%llu of its own, %llu attempts moved, %u refused\n",
		       name, from + 1, s->count, altered ? "no key" : "nothing", what,
		       (unsigned long long)f->different, (unsigned long long)f->slices,
		       (unsigned long long)f->equal, (unsigned long long)f->foreign,
		       (unsigned long long)f->own, (unsigned long long)f->moved, f->refused);
	told(&t);
	return !what;
}

/* Another policy: what is shown of the history when it is needed is as good as all of it. */
static int fair_share_only(void *arg, const Mu__Config *was, struct mu_arena *arena, Mu__Config **ret,
			   struct mu_err *err)
{
	Mu__KeyValue *kv = mu_arena_alloc(arena, sizeof(*kv));
	Mu__Config *c = *ret = mu_arena_dup(arena, was, sizeof(*was));
	(void)arg, (void)err;
	mu__key_value__init(kv);
	kv->key = (char *)"PriorityWeightAge";
	kv->value = (char *)"0";
	c->key = mu_arena_alloc(arena, (was->n_key + 1) * sizeof(c->key[0]));
	c->n_key = 0;
	for (size_t i = 0; i < was->n_key; i++)
		if (strcmp(was->key[i]->key, kv->key) != 0)
			c->key[c->n_key++] = was->key[i];
	c->key[c->n_key++] = kv;
	return 0;
}

static bool either_way(const char *name, const struct stream *s, size_t from)
{
	const struct sch_whatif_change change = {.alter = fair_share_only};
	struct telling a, b;
	struct mu_hash x, y;
	bool good =
	    !tell(&a, s, from, &change, true, INT64_MAX) && !tell(&b, s, from, &change, false, INT64_MAX);
	if (good) {
		sch_digest(sch_whatif_other(a.w), &x);
		sch_digest(sch_whatif_other(b.w), &y);
		good =
		    memcmp(&x, &y, sizeof(x)) == 0 && memcmp(sch_whatif_figures(a.w), sch_whatif_figures(b.w),
							     sizeof(struct sch_whatif_figures)) == 0;
	}
	if (!good)
		printf("%s told from %zu of %zu by another policy depends on how it is shown\n", name,
		       from + 1, s->count);
	told(&a);
	told(&b);
	return good;
}

/* Of a period in the past no more is read than what is told of it, and the pass behind it. */
static bool no_further(const char *name, const struct stream *s)
{
	const struct sch_whatif_change none = {0};
	struct telling t;
	bool good = !tell(&t, s, 0, &none, false, s->entry[s->count / 4].time_usec);
	uint64_t read = sch_pos(t.shown), at = good ? sch_pos(sch_whatif_real(t.w)) : 0;
	good = good && at >= s->count / 4 && read < at + 50;
	if (!good)
		printf("%s: of %zu entries %llu were read to tell %llu\n", name, s->count,
		       (unsigned long long)read, (unsigned long long)at);
	told(&t);
	return good;
}

/* ---- histories ---- */

static bool load(const char *path, struct stream *s)
{
	static uint8_t bytes[256 * 1024];
	uint8_t head[12];
	FILE *f = fopen(path, "re");
	bool good = f && fread(head, 1, 4, f) == 4 && memcmp(head, "MUL1", 4) == 0;
	while (good && fread(head, 1, sizeof(head), f) == sizeof(head) && mu_get_be64(head)) {
		const struct mu_view event = {bytes, mu_get_be32(head + 8)};
		good = event.len <= sizeof(bytes) && fread(bytes, 1, event.len, f) == event.len;
		if (good)
			add(s, (int64_t)mu_get_be64(head), &event, 1);
	}
	if (f)
		(void)fclose(f);
	return good && s->count;
}

static int entry(void *arg, uint64_t pos, int64_t time_usec, const struct mu_view *event, size_t count)
{
	(void)pos;
	add(arg, time_usec, event, count);
	return 0;
}

enum { JOBS = 250 };

static void site(uint64_t seed, struct stream *s)
{
	static const char *const modes[] = {"REQUEUE", "SUSPEND,GANG", "CANCEL"};
	struct sch_sim_model m = {.seed = seed,
				  .jobs = JOBS,
				  .users = 8,
				  .cpus_max = 32,
				  .load_percent = 130,
				  .cpus = 128,
				  .begin_usec = INT64_C(1735689600000000)};
	struct sch_sim_tap tap = {.arg = s, .entry = entry};
	struct sch_sim_job job[JOBS] = {0};
	struct sch_sim_figures f;
	struct mu_arena arena = {0};
	struct mu_err err = {0};
	struct sch_sim_act *act;
	struct sch_sim *sim = NULL;
	Mu__Config *conf;
	uint32_t acts;
	const char *text =
	    mu_arena_printf(&arena,
			    "ClusterName=again\nSlurmctldHost=c\nSelectTypeParameters=CR_CPU\nSlurmdTimeout="
			    "0\nPriorityType=priority/multifactor\n"
			    "PriorityWeightFairshare=10000\nPriorityWeightAge=1000\nPreemptType=preempt/"
			    "partition_prio\nPreemptMode=%s\n"
			    "NodeName=n[1-4] CPUs=32\nPartitionName=all Nodes=ALL Default=YES "
			    "MaxTime=UNLIMITED PriorityTier=1\n"
			    "PartitionName=urgent Nodes=n[1-2] MaxTime=1-0 PriorityTier=10 PreemptMode=OFF\n",
			    modes[seed % 3]);
	int rc = mu_conf_parse("site", text, NULL, NULL, NULL, &arena, &conf, &err);
	sch_sim_generate(&m, &arena, job);
	if (!rc) {
		sch_sim_year(&m, conf, &arena, job, &act, &acts);
		rc = sch_sim_new_tapped(conf, m.begin_usec, &tap, &sim, &err);
	}
	if (!rc) {
		sch_sim_plan(sim, act, acts);
		rc = sch_sim_run(sim, job, JOBS, seed % 2 ? 0 : 200, NULL, &f, &err);
	}
	if (rc) {
		printf("seed %llu: %s\n", (unsigned long long)seed, err.text);
		exit(1);
	}
	sch_sim_free(sim);
	mu_arena_free(&arena);
}

int main(int argc, char **argv)
{
	bool sites = argc > 1 && strcmp(argv[1], "--site") == 0, good = argc > 1;
	const char *size = getenv("MUSTER_SIZE_SITES_AGAIN");
	uint64_t first = sites && argc > 2 ? strtoull(argv[2], NULL, 10) : 1, count = (uint64_t)argc - 1;
	if (sites && argc == 2)
		first = first_seed();
	if (sites)
		count = strtoull(argc > 3 ? argv[3] : argc > 2 ? "1" : size ? size : "3", NULL, 10);
	for (uint64_t i = first; i < first + count; i++) {
		struct stream s = {0};
		char name[32];
		snprintf(name, sizeof(name), "seed %llu", (unsigned long long)i);
		if (sites) {
			site(i, &s);
		} else if (!load(argv[i], &s)) {
			printf("%s is no recorded stream\n", argv[i]);
			return 1;
		}
		for (size_t part = 0; part < 3; part++) {
			good = same(sites ? name : argv[i], &s, s.count * part / 3, false) && good;
			if (sites)
				good = same(name, &s, s.count * part / 3, true) &&
				       either_way(name, &s, s.count * part / 3) && good;
		}
		good = (!sites || no_further(name, &s)) && good;
		done(&s);
	}
	return good ? 0 : 1;
}
