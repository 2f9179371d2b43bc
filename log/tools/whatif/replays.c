/* log/tools/whatif/replays.c: see replays.h.
 *
 * Every replay is measured on the same jobs: those that the exact replay accepts both with and without the change. */
#include "log/tools/whatif/replays.h"

#include "proto/base/map.h"
#include "proto/base/min_max.h"
#include "proto/value/units.h"

enum { JOB_KEY_BYTES = 16 };
enum grouping { ALL, ACCOUNT, USER, SHAPE, GROUPINGS };
enum side { WITHOUT_CHANGE, WITH_CHANGE };

static const double least_margin_sec = 1;

/* The waits of a group in the replay at hand. */
struct total {
	struct whatif_group *group;
	double wait_sec;
	uint32_t jobs;
};

struct membership {
	struct total *of[GROUPINGS];
};

struct comparison {
	struct mu_arena arena;
	struct mu_map jobs;		  /* job key -> struct membership */
	struct mu_map by_name[GROUPINGS]; /* -> struct total */
	struct total *totals;		  /* that of all jobs is the first */
	size_t total_count;
	struct chance_baseline *baseline;
};

static void comparison_done(struct comparison *c)
{
	for (enum grouping i = 0; i < GROUPINGS; i++)
		mu_map_clear(&c->by_name[i]);
	mu_map_clear(&c->jobs);
	mu_arena_free(&c->arena);
}

int replays_parse(const char *text, unsigned *ret, struct mu_err *err)
{
	int64_t count = REPLAYS_DEFAULT;

	if (text && (mu_number_parse("--replays", text, 0, REPLAYS_MAX, &count, err) || count == 1))
		return mu_fail(err, MU_EINVAL,
			       "--replays is \"%s\", but must be from 2 to %d, or 0 for no ranges", text,
			       REPLAYS_MAX);
	*ret = (unsigned)count;
	return 0;
}

/* The ID of an array's task depends on when it starts, and IDs are used again. */
static void job_key(const struct sch_whatif_job *job, uint8_t key[JOB_KEY_BYTES])
{
	mu_put_be32(key, job->array ? job->array : job->id);
	mu_put_be32(key + 4, job->task);
	mu_put_be64(key + 8, (uint64_t)job->submit_usec);
}

static void add_groups(struct comparison *c, enum grouping grouping, struct whatif_group *group, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		struct total *total = &c->totals[c->total_count++];

		total->group = &group[i];
		mu_map_put_str(&c->by_name[grouping], group[i].unnamed ? "" : group[i].name, total);
	}
}

static void index_jobs(struct comparison *c, struct whatif_run *exact, struct whatif_groups *groups)
{
	size_t count = 1 + groups->accounts + groups->users + groups->shapes;
	const struct sch_whatif_job *job;

	c->totals = mu_arena_alloc(&c->arena, count * sizeof *c->totals);
	add_groups(c, ALL, &groups->all, 1);
	add_groups(c, ACCOUNT, groups->account, groups->accounts);
	add_groups(c, USER, groups->user, groups->users);
	add_groups(c, SHAPE, groups->shape, groups->shapes);
	for (size_t at = 0; (job = whatif_next_job(exact, &at));) {
		char shape[WHATIF_SHAPE_BYTES];
		const char *names[GROUPINGS] = {groups->all.name, job->account, job->user, shape};
		uint8_t key[JOB_KEY_BYTES];

		if (!whatif_compares(job))
			continue;
		struct membership *membership = mu_arena_alloc(&c->arena, sizeof *membership);

		whatif_shape(job, shape, sizeof shape);
		for (enum grouping k = 0; k < GROUPINGS; k++)
			membership->of[k] = mu_map_get_str(&c->by_name[k], names[k]);
		job_key(job, key);
		mu_map_put(&c->jobs, key, sizeof key, membership);
	}
}

/* Sums each group's waits in RUN. With OF_RECORD they are the recorded ones. */
static void measure(struct comparison *c, struct whatif_run *run, bool of_record)
{
	const struct sch_whatif_job *job;

	for (struct total *total = c->totals; total < c->totals + c->total_count; total++)
		*total = (struct total){.group = total->group};
	for (size_t i = 0; (job = sch_whatif_job(run->w, i)); i++) {
		const struct sch_whatif_life *life = of_record ? &job->real : &job->other;
		uint8_t key[JOB_KEY_BYTES];

		job_key(job, key);
		const struct membership *membership = mu_map_get(&c->jobs, key, sizeof key);

		for (enum grouping k = 0; membership && life->exists && k < GROUPINGS; k++) {
			membership->of[k]->wait_sec += whatif_wait_sec(run, life);
			membership->of[k]->jobs++;
		}
	}
}

static void add_mean(struct chance_sample *sample, const struct total *total)
{
	if (total->jobs)
		chance_add(sample, total->wait_sec / total->jobs);
}

/* Adds each group's mean wait, as last measured, to its sample for SIDE. */
static void add_to_ranges(const struct comparison *c, enum side side)
{
	for (const struct total *total = c->totals; total < c->totals + c->total_count; total++) {
		struct chance_comparison *range = &total->group->wait_range;

		add_mean(side == WITH_CHANGE ? &range->with : &range->without, total);
	}
}

static int replay(struct comparison *c, const struct whatif_run *exact, enum side side, unsigned seed,
		  struct mu_err *err)
{
	struct whatif_rules rules = {.with_imported = exact->imported.is_set,
				     .present_usec = exact->rules.present_usec};
	struct whatif_run run;

	if (side == WITH_CHANGE) {
		rules = exact->rules;
		rules.parsed_conf = exact->conf;
	}
	rules.seed = seed;
	rules.steps = exact->rules.steps;
	rules.step = MU_MIN(side == WITH_CHANGE ? 2 * seed : 2 * seed - 1, rules.steps - 1);
	int code = whatif_tell(exact->view, &rules, exact->asked_from_usec, exact->asked_to_usec, &run, err);

	if (!code)
		measure(c, &run, false);
	if (!code && side == WITHOUT_CHANGE)
		add_mean(&c->baseline->replays, c->totals);
	whatif_done(&run);
	return code;
}

/* That a change moves no simulated start is a verdict too, and the simulation of imported jobs may be far from their
 * record. The exact simulation is the first replay; up to COUNT times CHANCE_BASELINE_FACTOR are made while they miss. */
static int check_imported_baseline(struct comparison *c, struct whatif_run *exact, unsigned count,
				   struct whatif_groups *groups, struct mu_err *err)
{
	int code = 0;

	index_jobs(c, exact, groups);
	chance_add(&c->baseline->replays, exact->imported.baseline_wait_sec);
	for (unsigned seed = 1;
	     seed < CHANCE_BASELINE_FACTOR * count && !code && chance_misses_record(c->baseline); seed++)
		code = replay(c, exact, WITHOUT_CHANGE, seed, err);
	return code;
}

int replays_compare(struct whatif_run *exact, unsigned count, struct whatif_groups *groups,
		    struct mu_err *err)
{
	MU_CLEANUP(comparison_done) struct comparison c = {.baseline = &groups->baseline};
	bool against_record = exact->imported.is_set && !exact->imported.has_baseline;
	int code = 0;

	groups->baseline =
	    (struct chance_baseline){.recorded = groups->all.real.mean, .least_margin = least_margin_sec};
	if (exact->imported.has_baseline && !whatif_moves_starts(exact, groups))
		return check_imported_baseline(&c, exact, count, groups, err);
	if (!count || !whatif_moves_starts(exact, groups))
		return 0;
	index_jobs(&c, exact, groups);
	if (against_record) {
		measure(&c, exact, true);
		add_to_ranges(&c, WITHOUT_CHANGE);
	}
	for (unsigned seed = 1; seed <= count && !code; seed++) {
		code = replay(&c, exact, WITHOUT_CHANGE, seed, err);
		if (!code && !against_record) {
			add_to_ranges(&c, WITHOUT_CHANGE);
			code = replay(&c, exact, WITH_CHANGE, seed, err);
		}
		add_to_ranges(&c, WITH_CHANGE);
	}
	for (unsigned seed = count + 1;
	     seed <= CHANCE_BASELINE_FACTOR * count && !code && chance_misses_record(c.baseline); seed++)
		code = replay(&c, exact, WITHOUT_CHANGE, seed, err);
	if (code)
		return code;
	groups->replays = count;
	for (size_t i = 0; i < c.total_count; i++) {
		struct chance_comparison *range = &c.totals[i].group->wait_range;

		chance_judge(range, i ? c.total_count - 1 : 1, least_margin_sec);
		if (chance_misses_record(c.baseline))
			range->is_effect = false;
	}
	return 0;
}
