/* The statistics of muster suspects, on generated months. With MUSTER_SUSPECT_SEEDS=N, the test "rates" uses N
 * months for each row and prints the table in the manual. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/history/exact_tail.h"
#include "cli/history/suspect_stats.h"
#include "proto/base/seed.h"

enum { NODES = 32, GPUS = 8, USERS = 40, MONTH_MIN = 30 * 24 * 60, WIDEST = 8 };
#define MINUTE_USEC INT64_C(60000000)

struct plant {
	uint32_t percent; /* of the runs that use the bad hardware, which then fail; 0: none is bad */
	bool whole_node, no_indexes;
};

struct month {
	struct mu_seed seed;
	struct plant plant;
	uint32_t bad_node, bad_gpu, job;
	uint32_t free_at[NODES][GPUS], user_percent[USERS];
	struct suspect_data *data;
};

struct job {
	uint32_t user, array, nodes, gpus, minutes, percent;
	int pinned; /* a node, or -1 */
};

static char names[NODES][8];

static uint32_t below(struct month *m, uint32_t n)
{
	return mu_seed_below(&m->seed, n);
}

/* First fit, so that small jobs gather on the first nodes and wide ones on the last. Returns the number of uses. */
static size_t place(const struct month *m, const struct job *j, uint32_t now, struct suspect_use *use)
{
	size_t count = 0;
	uint32_t nodes = 0;

	for (int n = 0; n < NODES && nodes < j->nodes; n++) {
		size_t end = count;

		use[end++] = (struct suspect_use){names[n], SUSPECT_WHOLE_NODE};
		for (int g = 0; g < GPUS && end - count <= j->gpus; g++)
			if (m->free_at[n][g] <= now)
				use[end++] = (struct suspect_use){names[n], g};
		if (end - count > j->gpus && (j->pinned < 0 || j->pinned == n)) {
			count = end;
			nodes++;
		}
	}
	return nodes == j->nodes ? count : 0;
}

/* A job that does not fit is dropped. A failure frees its GPUs at once, so bad hardware attracts jobs. */
static void run_job(struct month *m, const struct job *j, uint32_t now)
{
	struct suspect_use use[WIDEST * (GPUS + 1)];
	size_t count = place(m, j, now, use), kept = 0;
	bool failed = below(m, 100) < j->percent;
	char user[16];

	for (size_t i = 0; i < count; i++)
		if (use[i].node == names[m->bad_node] &&
		    use[i].gpu == (m->plant.whole_node ? SUSPECT_WHOLE_NODE : (int32_t)m->bad_gpu))
			failed |= below(m, 100) < m->plant.percent;
	uint32_t end = now + (failed ? 1 + below(m, 10) : j->minutes);

	for (size_t i = 0; i < count; i++) {
		if (use[i].gpu != SUSPECT_WHOLE_NODE)
			m->free_at[strtoul(use[i].node + 1, NULL, 10)][use[i].gpu] = end;
		if (use[i].gpu == SUSPECT_WHOLE_NODE || !m->plant.no_indexes)
			use[kept++] = use[i];
	}
	(void)snprintf(user, sizeof user, "u%u", j->user);
	if (count)
		suspect_data_add(m->data,
				 &(struct suspect_run){++m->job, j->array, user, "gpu", now * MINUTE_USEC,
						       failed, j->nodes * j->gpus, use, kept});
}

/* Users fail at their own rates, and each further node adds 4 %. One submission in 20 is an array. A fifth of the
 * arrays fail throughout, and half of those stay on one node. */
static void submit(struct month *m, uint32_t now)
{
	static const uint32_t shapes[][2] = {{1, 1}, {1, 1}, {1, 1}, {1, 1}, {1, 1}, {1, 2}, {1, 2},
					     {1, 4}, {1, 4}, {1, 8}, {2, 8}, {4, 8}, {8, 8}};
	const uint32_t *shape = shapes[below(m, sizeof shapes / sizeof *shapes)];
	uint32_t user = below(m, 1 + below(m, USERS)), tasks = 1;
	struct job j = {
	    user, 0, shape[0], shape[1], 10 + below(m, 350), m->user_percent[user] + 4 * (shape[0] - 1), -1};

	if (below(m, 20) == 0) {
		bool broken = below(m, 5) == 0;

		j = (struct job){user,
				 m->job + 1,
				 1,
				 1,
				 j.minutes,
				 broken ? 100 : m->user_percent[user],
				 broken && below(m, 2) ? (int)below(m, NODES) : -1};
		tasks = 5 + below(m, 40);
	}
	while (tasks--)
		run_job(m, &j, now);
}

static struct suspect_report generate(struct month *m, uint64_t seed, struct plant plant)
{
	*m = (struct month){.plant = plant, .data = suspect_data_new()};
	mu_seed_init(&m->seed, seed);
	m->bad_node = below(m, NODES);
	m->bad_gpu = below(m, GPUS);
	for (int n = 0; n < NODES; n++)
		(void)snprintf(names[n], sizeof names[n], "n%d", n);
	for (int u = 0; u < USERS; u++)
		m->user_percent[u] = 1 + below(m, 1 + below(m, 40));
	/* All month, one user's jobs fail on one healthy node and work elsewhere. */
	int cursed = (int)below(m, NODES);

	for (uint32_t now = 0; now < MONTH_MIN; now++) {
		if (below(m, 5) == 0)
			submit(m, now);
		if (now % 60 == 0)
			run_job(m, &(struct job){USERS, 0, 1, 1, 30, 100, cursed}, now);
		if (now % 60 == 30)
			run_job(m,
				&(struct job){USERS, 0, 1, 1, 30, 0,
					      (cursed + 1 + (int)below(m, NODES - 1)) % NODES},
				now);
	}
	return suspect_find(m->data, 0.01, 360 * MINUTE_USEC);
}

struct outcome {
	unsigned exact, same_node, elsewhere; /* months */
	size_t runs;
};

static struct outcome try_months(struct plant plant, unsigned months)
{
	struct outcome o = {0};

	for (unsigned seed = 1; seed <= months; seed++) {
		struct month m;
		struct suspect_report r = generate(&m, seed, plant);
		unsigned here = 0, right = 0;

		for (size_t i = 0; i < r.count; i++) {
			const struct suspect *s = &r.suspect[i];
			bool on_node = plant.percent && strcmp(s->node, names[m.bad_node]) == 0;

			here += on_node;
			right += on_node && (plant.whole_node || plant.no_indexes
						 ? s->gpu_count == 0
						 : s->gpu_count == 1 && s->gpu[0] == (int32_t)m.bad_gpu);
		}
		o.exact += here == 1 && right == 1;
		o.same_node += here > 0;
		o.elsewhere += r.count > here;
		o.runs += r.runs;
		suspect_data_free(m.data);
	}
	return o;
}

Test(suspects, rates)
{
	static const struct {
		const char *name;
		struct plant plant;
		bool always_found;
	} rows[] = {
	    {"nothing", {0, false, false}, false},
	    {"nothing, no indexes", {0, false, true}, false},
	    {"GPU, 90 %", {90, false, false}, true},
	    {"GPU, 50 %", {50, false, false}, true},
	    {"GPU, 25 %", {25, false, false}, false},
	    {"GPU, 10 %", {10, false, false}, false},
	    {"node, 50 %", {50, true, false}, true},
	    {"node, 10 %", {10, true, false}, false},
	    {"GPU, 50 %, no indexes", {50, false, true}, true},
	};
	const char *many = getenv("MUSTER_SUSPECT_SEEDS");
	unsigned months = many ? (unsigned)strtoul(many, NULL, 10) : 2;

	if (months == 0) {
		cr_expect_fail("MUSTER_SUSPECT_SEEDS must be a positive number");
		return;
	}
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		struct outcome o = try_months(rows[i].plant, months);

		if (many) {
			printf("%-24s exactly %u, its node %u, other hardware %u of %u months of %zu runs\n",
			       rows[i].name, o.exact, o.same_node, o.elsewhere, months, o.runs / months);
			(void)fflush(stdout);
			continue;
		}
		cr_expect_eq(o.elsewhere, 0, "%s: healthy hardware was named", rows[i].name);
		cr_expect(!rows[i].always_found || o.exact == months, "%s: found in %u months", rows[i].name,
			  o.exact);
	}
}

/* Fisher's tea tasting: 1/70 for four right cups, 17/70 for three or more. Two tastings with 7 or more: 33/4900. */
Test(suspects, exact_tail)
{
	cr_expect_float_eq(exact_tail((struct draw[]){{8, 4, 4, 4}}, 1), 1.0 / 70, 1e-12);
	cr_expect_float_eq(exact_tail((struct draw[]){{8, 4, 4, 3}}, 1), 17.0 / 70, 1e-12);
	cr_expect_float_eq(exact_tail((struct draw[]){{8, 4, 4, 3}, {8, 4, 4, 4}}, 2), 33.0 / 4900, 1e-12);
	cr_expect_float_eq(exact_tail((struct draw[]){{500, 500, 100, 100}, {0, 0, 0, 0}}, 2), 1, 1e-12);
	cr_expect_float_eq(exact_tail(NULL, 0), 1, 1e-12);
	cr_expect_lt(exact_tail((struct draw[]){{1000000, 5000, 5000, 5000}}, 1), 1e-300);
}

/* Jobs that always take both GPUs of a pair cannot tell which of them is bad. */
Test(suspects, inseparable_gpus)
{
	struct suspect_data *data = suspect_data_new();
	static const char *const nodes[] = {"a", "b", "c"}, *const users[] = {"ann", "bo", "cy", "di", "ed"};

	for (uint32_t i = 0; i < 600; i++) {
		const char *node = nodes[i % 3];
		int32_t first = (int32_t)(i % 2 * 2);
		struct suspect_use use[] = {{node, SUSPECT_WHOLE_NODE}, {node, first}, {node, first + 1}};

		suspect_data_add(data,
				 &(struct suspect_run){i + 1, 0, users[i % 5], "", i, i % 6 == 1, 2, use, 3});
	}
	struct suspect_report r = suspect_find(data, 0.01, 0);

	cr_assert_eq(r.count, 1);
	cr_expect_str_eq(r.suspect->node, "b");
	cr_expect(r.suspect->gpu_count == 2 && r.suspect->gpu[0] == 2 && r.suspect->gpu[1] == 3);
	cr_expect(r.suspect->runs == 100 && r.suspect->failures == 100 && r.suspect->users == 5);
	cr_expect_float_eq(r.suspect->expected, 100.0 / 6, 1e-9);
	cr_expect(r.suspect->example_count == 5 && r.suspect->example[0] == 596 &&
		  r.suspect->example[4] == 572);
	suspect_data_free(data);
}
