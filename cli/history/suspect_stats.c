/* cli/history/suspect_stats.c: see suspect_stats.h. A "unit" is a node or one GPU. */
#include "cli/history/suspect_stats.h"

#include <stdlib.h>
#include <string.h>

#include "cli/history/exact_tail.h"
#include "proto/base/buf.h"
#include "proto/base/map.h"

enum level { NODE_LEVEL, GPU_LEVEL, LEVELS };

/* Only units with a p-value below this, before correction, are tested again when runs have been removed. */
static const double PROMISING = 0.05;
/* A GPU is blamed instead of its node if it differs from the node's other GPUs at this level. */
static const double CONTRAST_ALPHA = 0.05;

struct stratum {
	uint32_t user, size;
	uint32_t total[LEVELS], failed[LEVELS]; /* runs that count for at least one unit of the level */
};

struct run {
	uint32_t job, array_job;
	int64_t start_usec;
	struct stratum *stratum;
	bool failed, removed, counts[LEVELS];
	uint32_t mark; /* see mark_runs */
};

struct unit {
	const char *name;
	int32_t gpu;
	struct unit *node, *first_gpu, *next_gpu; /* GPUs are in order of index */
	struct mu_buf runs, counted;		  /* struct run *: all, and the first of each burst */
	double p;				  /* before correction */
};

struct suspect_data {
	struct mu_arena arena;
	struct mu_map users, strata, nodes;
	struct mu_buf units, suspects, key; /* struct unit *, struct suspect */
	uint32_t mark;
	struct suspect_report report;
};

#define ITEMS(buf, type) ((type *)(void *)(buf).data)
#define COUNT(buf, type) ((buf).len / sizeof(type))

static enum level level_of(const struct unit *u)
{
	return u->gpu == SUSPECT_WHOLE_NODE ? NODE_LEVEL : GPU_LEVEL;
}

/* ---- collecting ---- */

struct suspect_data *suspect_data_new(void)
{
	struct suspect_data *d = calloc(1, sizeof *d);

	if (!d)
		abort();
	return d;
}

void suspect_data_free(struct suspect_data *d)
{
	if (!d)
		return;
	for (size_t i = 0; i < COUNT(d->units, struct unit *); i++) {
		mu_buf_free(&ITEMS(d->units, struct unit *)[i]->runs);
		mu_buf_free(&ITEMS(d->units, struct unit *)[i]->counted);
	}
	mu_map_clear(&d->users);
	mu_map_clear(&d->strata);
	mu_map_clear(&d->nodes);
	mu_buf_free(&d->units);
	mu_buf_free(&d->suspects);
	mu_buf_free(&d->key);
	mu_arena_free(&d->arena);
	free(d);
}

/* Exact up to 16; above that, four classes for each doubling. */
static uint32_t size_class(uint32_t count)
{
	uint32_t halvings = 0;

	if (count <= 16)
		return count;
	for (; count >= 8; count /= 2)
		halvings++;
	return 16 + 4 * halvings + count;
}

static struct stratum *stratum_of(struct suspect_data *d, const struct suspect_run *run)
{
	uint32_t *user = mu_map_get_str(&d->users, run->user), nodes = 0;

	if (!user) {
		user = mu_arena_alloc(&d->arena, sizeof *user);
		*user = (uint32_t)d->users.count;
		mu_map_put_str(&d->users, run->user, user);
	}
	for (size_t i = 0; i < run->use_count; i++)
		nodes += run->use[i].gpu == SUSPECT_WHOLE_NODE;
	struct stratum wanted = {.user = *user, .size = size_class(nodes) << 16 | size_class(run->gpu_count)};

	mu_buf_reset(&d->key);
	mu_buf_add(&d->key, &wanted.user, sizeof wanted.user);
	mu_buf_add(&d->key, &wanted.size, sizeof wanted.size);
	mu_buf_str(&d->key, run->partition);
	struct stratum *s = mu_map_get(&d->strata, d->key.data, d->key.len);

	if (!s)
		mu_map_put(&d->strata, d->key.data, d->key.len,
			   s = mu_arena_dup(&d->arena, &wanted, sizeof wanted));
	return s;
}

static struct unit *add_unit(struct suspect_data *d, struct unit unit)
{
	struct unit *u = mu_arena_dup(&d->arena, &unit, sizeof unit);

	u->node = u->node ? u->node : u;
	mu_buf_add(&d->units, &u, sizeof(struct unit *));
	++*(level_of(u) == NODE_LEVEL ? &d->report.nodes : &d->report.gpus);
	return u;
}

static struct unit *unit_of(struct suspect_data *d, const struct suspect_use *use)
{
	struct unit *node = mu_map_get_str(&d->nodes, use->node);

	if (!node) {
		node = add_unit(d, (struct unit){.name = mu_arena_strdup(&d->arena, use->node),
						 .gpu = SUSPECT_WHOLE_NODE});
		mu_map_put_str(&d->nodes, use->node, node);
	}
	if (use->gpu == SUSPECT_WHOLE_NODE)
		return node;
	struct unit **at = &node->first_gpu;

	while (*at && (*at)->gpu < use->gpu)
		at = &(*at)->next_gpu;
	if (!*at || (*at)->gpu != use->gpu)
		*at = add_unit(
		    d, (struct unit){.name = node->name, .gpu = use->gpu, .node = node, .next_gpu = *at});
	return *at;
}

void suspect_data_add(struct suspect_data *d, const struct suspect_run *given)
{
	struct run *run = mu_arena_alloc(&d->arena, sizeof *run);

	*run = (struct run){.job = given->job,
			    .array_job = given->array_job,
			    .start_usec = given->start_usec,
			    .stratum = stratum_of(d, given),
			    .failed = given->failed};
	for (size_t i = 0; i < given->use_count; i++)
		mu_buf_add(&unit_of(d, &given->use[i])->runs, &run, sizeof(struct run *));
	d->report.runs++;
	d->report.failures += given->failed;
}

/* ---- bursts ---- */

static int compare_numbers(int64_t a, int64_t b)
{
	return (a > b) - (a < b);
}

static int by_user_and_start(const void *a, const void *b)
{
	const struct run *x = *(struct run *const *)a, *y = *(struct run *const *)b;
	int order = compare_numbers(x->stratum->user, y->stratum->user);

	order = order ? order : compare_numbers(x->start_usec, y->start_usec);
	return order ? order : compare_numbers(x->job, y->job);
}

/* Which run of a burst counts must not depend on the outcomes, so it is the first. Returns how many runs
 * count here that counted on no node before. */
static size_t count_bursts(struct unit *u, int64_t burst_usec)
{
	MU_CLEANUP(mu_map_clear) struct mu_map arrays = {0};
	struct run **runs = ITEMS(u->runs, struct run *), *last = NULL;
	size_t count = COUNT(u->runs, struct run *);
	enum level level = level_of(u);
	size_t added = 0;

	if (count)
		qsort(runs, count, sizeof(struct run *), by_user_and_start);
	for (size_t i = 0; i < count; i++) {
		struct run *r = runs[i];

		if (last && last->stratum->user == r->stratum->user &&
		    r->start_usec - last->start_usec < burst_usec)
			continue;
		if (burst_usec && r->array_job && mu_map_put_u64(&arrays, r->array_job, r))
			continue;
		last = r;
		mu_buf_add(&u->counted, &r, sizeof(struct run *));
		r->stratum->total[level] += !r->counts[level];
		r->stratum->failed[level] += !r->counts[level] && r->failed;
		added += level == NODE_LEVEL && !r->counts[level];
		r->counts[level] = true;
	}
	return added;
}

/* ---- the tests ---- */

static double excess(const struct draw *draw)
{
	return draw->observed - (double)draw->drawn * draw->marked / draw->total;
}

/* Appends a draw for each stratum of the first user in RUNS, and returns how many runs that user has. */
static size_t add_user_draws(struct run *const *runs, size_t count, enum level level, struct mu_buf *draws)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf strata = {0};
	size_t first = COUNT(*draws, struct draw), n = 0;

	for (; n < count && runs[n]->stratum->user == runs[0]->stratum->user; n++) {
		struct stratum *s = runs[n]->stratum;
		size_t at = 0, known = COUNT(strata, struct stratum *);

		if (runs[n]->removed)
			continue;
		while (at < known && ITEMS(strata, struct stratum *)[at] != s)
			at++;
		if (at == known) {
			mu_buf_add(&strata, &s, sizeof(struct stratum *));
			mu_buf_add(draws, &(struct draw){s->total[level], s->failed[level], 0, 0},
				   sizeof(struct draw));
		}
		ITEMS(*draws, struct draw)[first + at].drawn++;
		ITEMS(*draws, struct draw)[first + at].observed += runs[n]->failed;
	}
	return n;
}

/* Sets U->p, and returns the expected number of failures. */
static double test_unit(struct unit *u)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf draws = {0};
	size_t count = COUNT(u->counted, struct run *), worst_from = 0, worst_to = 0;
	double all = 0, worst = 0, expected = 0;

	for (size_t at = 0; at < count;) {
		size_t from = COUNT(draws, struct draw);
		double of_user = 0;

		at += add_user_draws(ITEMS(u->counted, struct run *) + at, count - at, level_of(u), &draws);
		for (size_t i = from; i < COUNT(draws, struct draw); i++) {
			const struct draw *draw = &ITEMS(draws, struct draw)[i];

			of_user += excess(draw);
			expected += draw->observed - excess(draw);
		}
		all += of_user;
		if (of_user > worst) {
			worst = of_user;
			worst_from = from;
			worst_to = COUNT(draws, struct draw);
		}
	}
	for (size_t i = worst_from; i < worst_to; i++)
		ITEMS(draws, struct draw)[i] = (struct draw){0};
	u->p = all > worst ? exact_tail(ITEMS(draws, struct draw), COUNT(draws, struct draw)) : 1;
	return expected;
}

/* Afterwards, exactly the runs that used U have the returned mark. */
static uint32_t mark_runs(struct suspect_data *d, const struct unit *u)
{
	d->mark++;
	for (size_t i = 0; i < COUNT(u->runs, struct run *); i++)
		ITEMS(u->runs, struct run *)[i]->mark = d->mark;
	return d->mark;
}

/* Among runs of the same size on its node, did those that used GPU fail more often than the others? */
static double contrast(struct suspect_data *d, const struct unit *gpu)
{
	MU_CLEANUP(mu_map_clear) struct mu_map by_size = {0};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	size_t count = COUNT(gpu->node->runs, struct run *);
	struct draw *draws = mu_arena_alloc(&arena, (count + 1) * sizeof *draws);
	uint32_t mark = mark_runs(d, gpu);

	for (size_t i = 0; i < count; i++) {
		const struct run *r = ITEMS(gpu->node->runs, struct run *)[i];
		struct draw *draw = mu_map_get_u64(&by_size, r->stratum->size);

		if (r->removed || !(r->counts[GPU_LEVEL] || r->counts[NODE_LEVEL]))
			continue;
		if (!draw) {
			draw = &draws[by_size.count];
			mu_map_put_u64(&by_size, r->stratum->size, draw);
		}
		draw->total++;
		draw->marked += r->failed;
		draw->drawn += r->mark == mark;
		draw->observed += r->mark == mark && r->failed;
	}
	return exact_tail(draws, by_size.count);
}

/* The unit to blame, given that BEST is the most significant one and its p-value is below LIMIT. */
static struct unit *blame(struct suspect_data *d, struct unit *best, double limit)
{
	struct unit *node = best->node, *gpu = NULL;
	double least = 1;
	size_t gpus = 0;

	for (struct unit *g = node->first_gpu; g; g = g->next_gpu, gpus++) {
		double p = g->p <= limit ? contrast(d, g) : 1;

		if (p < least) {
			least = p;
			gpu = g;
		}
	}
	if (gpu && least * (double)gpus <= CONTRAST_ALPHA)
		return gpu;
	return node->p <= limit ? node : best;
}

/* ---- reporting ---- */

/* Lists the GPUs of the node that took part in all of GPU's failures. */
static void list_gpus(struct suspect_data *d, const struct unit *gpu, struct suspect *s)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};

	for (const struct unit *g = gpu->node->first_gpu; g; g = g->next_gpu) {
		uint32_t mark = mark_runs(d, g);
		bool always = true;

		for (size_t i = 0; i < COUNT(gpu->counted, struct run *) && always; i++) {
			const struct run *r = ITEMS(gpu->counted, struct run *)[i];

			always = r->removed || !r->failed || r->mark == mark;
		}
		if (always)
			mu_buf_add(&list, &g->gpu, sizeof g->gpu);
	}
	s->gpu = mu_arena_dup(&d->arena, list.data, list.len);
	s->gpu_count = COUNT(list, int32_t);
}

/* Keeps the highest job IDs, in descending order. */
static void add_example(struct suspect *s, uint32_t job)
{
	for (size_t i = 0; i < SUSPECT_EXAMPLES && job && job != s->example[i]; i++) {
		uint32_t displaced = s->example[i];

		if (job < displaced)
			continue;
		s->example[i] = job;
		s->example_count += !displaced;
		job = displaced;
	}
}

static void add_suspect(struct suspect_data *d, struct unit *u)
{
	struct suspect s = {.node = u->name, .expected = test_unit(u)};
	const struct run *last = NULL;

	s.p_value = u->p * (double)(d->report.nodes + d->report.gpus);
	s.p_value = s.p_value > 1e-300 ? s.p_value : 1e-300;
	for (size_t i = 0; i < COUNT(u->counted, struct run *); i++) {
		const struct run *r = ITEMS(u->counted, struct run *)[i];

		s.runs += !r->removed;
		if (r->removed || !r->failed)
			continue;
		s.failures++;
		s.users += !last || last->stratum->user != r->stratum->user;
		last = r;
		add_example(&s, r->job);
	}
	if (level_of(u) == GPU_LEVEL)
		list_gpus(d, u, &s);
	mu_buf_add(&d->suspects, &s, sizeof s);
}

static void remove_runs(const struct unit *u)
{
	for (size_t i = 0; i < COUNT(u->runs, struct run *); i++) {
		struct run *r = ITEMS(u->runs, struct run *)[i];

		for (int level = 0; level < LEVELS && !r->removed; level++) {
			r->stratum->total[level] -= r->counts[level];
			r->stratum->failed[level] -= r->counts[level] && r->failed;
		}
		r->removed = true;
	}
}

struct suspect_report suspect_find(struct suspect_data *d, double alpha, int64_t burst_usec)
{
	struct unit **units = ITEMS(d->units, struct unit *);
	size_t count = COUNT(d->units, struct unit *);
	size_t counted = 0;

	for (size_t i = 0; i < count; i++)
		counted += count_bursts(units[i], burst_usec);
	d->report.left_out = d->report.runs - counted;
	for (size_t round = 0; round < count; round++) {
		double limit = alpha / (double)count;
		struct unit *best = units[0];

		for (size_t i = 0; i < count; i++) {
			if (units[i]->p <= PROMISING)
				(void)test_unit(units[i]);
			best = units[i]->p < best->p ? units[i] : best;
		}
		if (best->p > limit)
			break;
		best = blame(d, best, limit);
		add_suspect(d, best);
		remove_runs(best);
	}
	d->report.suspect = ITEMS(d->suspects, struct suspect);
	d->report.count = COUNT(d->suspects, struct suspect);
	return d->report;
}
