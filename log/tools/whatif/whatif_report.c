/* log/tools/whatif/whatif_report.c: two histories side by side in figures and JSON: see whatif.h. */
#include "log/tools/whatif/slurm_queue.h"
#include "log/tools/whatif/whatif.h"

#include <stdlib.h>
#include <string.h>

#include "log/client/progress.h"
#include "log/tools/sim/sim.h"
#include "log/tools/whatif/readable.h"
#include "proto/base/alloc.h"
#include "proto/base/compare.h"
#include "proto/base/map.h"
#include "proto/value/states.h"
#include "proto/value/json.h"

/* Waits are compared by bounded slowdown: jobs under ten seconds do not count as shorter than that. */
enum { BOUND_SEC = 10, GROUPS_TEXT = 12 };

struct samples {
	double *wait;
	size_t count, cap;
	double slowdown;
	uint32_t ended;
};
struct group {
	struct whatif_group g;
	struct samples real, other;
};
struct sums {
	struct mu_map by_name;
	struct group **list;
	size_t count, cap;
};

static struct group *group_of(struct sums *s, const char *name, struct mu_arena *arena)
{
	struct group *g = mu_map_get_str(&s->by_name, name);

	if (g)
		return g;
	g = mu_arena_alloc(arena, sizeof *g);
	g->g.name = mu_arena_strdup(arena, name);
	s->list = mu_array_room(s->list, s->count, &s->cap, sizeof s->list[0]);
	s->list[s->count++] = g;
	mu_map_put_str(&s->by_name, name, g);
	return g;
}

const struct sch_whatif_job *whatif_next_job(const struct whatif_run *r, size_t *at)
{
	const struct sch_whatif_job *job;

	do
		job = sch_whatif_job(r->w, (*at)++);
	while (job && r->rules.coordinator && !query_coordinates(r->rules.coordinator, job->account));
	return job;
}

bool whatif_compares(const struct sch_whatif_job *j)
{
	return j->real.exists && j->other.exists;
}

static int64_t wait_end_usec(const struct whatif_run *r, const struct sch_whatif_life *l)
{
	if (l->starts)
		return l->start_usec;
	return l->end_usec ? l->end_usec : sch_whatif_figures(r->w)->horizon_usec;
}

double whatif_wait_sec(const struct whatif_run *r, const struct sch_whatif_life *l)
{
	int64_t end_usec = wait_end_usec(r, l);

	return l->ready_usec && end_usec > l->ready_usec ? (double)(end_usec - l->ready_usec) / 1e6 : 0;
}

/* Slowdown is of the jobs that really ended, with their real run time on both sides. */
static void add_life(struct whatif_tally *t, struct samples *s, const struct sch_whatif_life *l, double wait,
		     const struct sch_whatif_life *real)
{
	t->jobs++;
	t->waiting += l->state == JOB_PENDING && !l->starts;
	t->started += l->starts > 0;
	s->wait = mu_array_room(s->wait, s->count, &s->cap, sizeof s->wait[0]);
	s->wait[s->count++] = wait;
	t->mean += wait;
	if (!real->starts || real->end_usec < real->last_usec)
		return;
	double run = (double)(real->end_usec - real->last_usec) / 1e6,
	       slow = (wait + run) / (run > BOUND_SEC ? run : BOUND_SEC);
	s->slowdown += slow > 1 ? slow : 1;
	s->ended++;
}

static void add_work(struct whatif_tally *t, const struct sch_whatif_life *l, uint32_t gpus)
{
	const double hour_usec = 3600e6;

	t->useful_gpu_hours += gpus * (double)(l->ran_usec - l->lost_usec) / hour_usec;
	t->lost_gpu_hours += gpus * (double)l->lost_usec / hour_usec;
	t->preemptions += l->preemptions;
	mu_resume_times_add(&t->resumed, l->resumed);
}

static void add(const struct whatif_run *r, struct group *g, const struct sch_whatif_job *j)
{
	if (!whatif_compares(j)) {
		g->g.later += j->real.starts > 0;
		return;
	}
	g->g.sooner += j->other.starts && (!j->real.starts || j->other.start_usec < j->real.start_usec);
	g->g.later += j->real.starts && (!j->other.starts || j->other.start_usec > j->real.start_usec);
	add_life(&g->g.real, &g->real, &j->real, whatif_wait_sec(r, &j->real), &j->real);
	add_life(&g->g.other, &g->other, &j->other, whatif_wait_sec(r, &j->other), &j->real);
	add_work(&g->g.real, &j->real, j->gpus);
	add_work(&g->g.other, &j->other, j->gpus);
}

/* The smallest wait that so many in a hundred did not exceed. */
static double quantile(const struct samples *s, unsigned percent)
{
	size_t at = (s->count * percent + 99) / 100;

	return s->count ? s->wait[at ? at - 1 : 0] : 0;
}

static void settle(struct whatif_tally *t, struct samples *s)
{
	if (s->count)
		qsort(s->wait, s->count, sizeof s->wait[0], mu_compare_doubles);
	t->p50 = quantile(s, 50);
	t->p90 = quantile(s, 90);
	t->p99 = quantile(s, 99);
	t->mean = t->jobs ? t->mean / t->jobs : 0;
	t->slowdown = s->ended ? s->slowdown / s->ended : 0;
	free(s->wait);
	s->wait = NULL;
}

static int by_jobs(const void *a, const void *b)
{
	const struct whatif_group *x = a, *y = b;

	if (x->real.jobs != y->real.jobs)
		return x->real.jobs > y->real.jobs ? -1 : 1;
	return strcmp(x->name, y->name);
}

static void list_of(struct sums *s, struct mu_arena *arena, struct whatif_group **ret, size_t *ret_count)
{
	*ret = mu_arena_alloc(arena, (s->count + 1) * sizeof **ret);
	for (size_t i = 0; i < s->count; i++) {
		settle(&s->list[i]->g.real, &s->list[i]->real);
		settle(&s->list[i]->g.other, &s->list[i]->other);
		(*ret)[i] = s->list[i]->g;
	}
	*ret_count = s->count;
	if (s->count)
		qsort(*ret, s->count, sizeof **ret, by_jobs);
	free(s->list);
	mu_map_clear(&s->by_name);
}

/* Powers of two, so that shapes stay few. */
static uint32_t rounded(uint32_t n)
{
	uint32_t up = 1;

	while (up < n && up < UINT32_C(1) << 31)
		up *= 2;
	return up;
}

void whatif_shape(const struct sch_whatif_job *j, char *out, size_t cap)
{
	const char *time = j->limit_sec < 0	   ? "unlimited"
			   : j->limit_sec <= 3600  ? "1h"
			   : j->limit_sec <= 86400 ? "1d"
						   : "days";
	int n = j->cpus ? snprintf(out, cap, "%uN %uC", rounded(j->nodes), rounded(j->cpus))
			: snprintf(out, cap, "never started");

	if (j->cpus && j->gpus)
		n += snprintf(out + n, cap - (size_t)n, " %uG", rounded(j->gpus));
	if (j->cpus)
		(void)snprintf(out + n, cap - (size_t)n, " %s", time);
}

void whatif_sum(struct whatif_run *r, struct mu_arena *arena, struct whatif_groups *ret)
{
	struct sums accounts = {0}, users = {0}, shapes = {0};
	struct group all = {.g.name = "all"};
	char shape[WHATIF_SHAPE_BYTES];

	*ret = (struct whatif_groups){0};
	size_t at = 0;
	for (const struct sch_whatif_job *j = whatif_next_job(r, &at); j; j = whatif_next_job(r, &at)) {
		whatif_shape(j, shape, sizeof shape);
		add(r, &all, j);
		struct group *account = group_of(&accounts, *j->account ? j->account : "(no account)", arena);

		account->g.unnamed = !*j->account;
		add(r, account, j);
		add(r, group_of(&users, j->user, arena), j);
		add(r, group_of(&shapes, shape, arena), j);
		ret->same++;
	}
	ret->sooner = all.g.sooner;
	ret->later = all.g.later;
	ret->same -= ret->sooner + ret->later;
	settle(&all.g.real, &all.real);
	settle(&all.g.other, &all.other);
	ret->all = all.g;
	list_of(&accounts, arena, &ret->account, &ret->accounts);
	list_of(&users, arena, &ret->user, &ret->users);
	list_of(&shapes, arena, &ret->shape, &ret->shapes);
	if (!r->rules.coordinator) /* It counts the jobs of all accounts. */
		ret->demand = demand_of_halves(r->w);
}

bool whatif_moves_starts(const struct whatif_run *r, const struct whatif_groups *g)
{
	const struct sch_whatif_figures *f = sch_whatif_figures(r->w);

	if (r->imported.has_baseline)
		return r->imported.sooner || r->imported.later;
	return g->sooner || g->later || f->refused;
}

static const char *const METRICS[] = {"wait:p50", "wait:p90", "wait:p99", "wait:mean", "slowdown"};

bool whatif_metric_known(const char *word)
{
	for (size_t i = 0; i < sizeof METRICS / sizeof METRICS[0]; i++)
		if (!strcmp(METRICS[i], word))
			return true;
	return false;
}

static double metric_of(const struct whatif_tally *t, const char *word)
{
	const double value[] = {t->p50, t->p90, t->p99, t->mean, t->slowdown};

	for (size_t i = 0; i < sizeof METRICS / sizeof METRICS[0]; i++)
		if (!strcmp(METRICS[i], word))
			return value[i];
	return 0;
}

struct whatif_measured whatif_measure(struct whatif_run *r, const struct whatif_metric *m)
{
	struct group g = {0};
	uint32_t jobs = 0, started = 0;
	size_t at = 0;

	for (const struct sch_whatif_job *j = whatif_next_job(r, &at); j; j = whatif_next_job(r, &at)) {
		if (j->submit_usec < m->from_usec || j->submit_usec >= m->to_usec || (m->account && strcmp(m->account, j->account)))
			continue;
		add(r, &g, j);
		jobs++;
		started += j->real.starts > 0 || !whatif_compares(j); /* A rejected job is lost even if it still waits. */
	}
	settle(&g.g.real, &g.real);
	settle(&g.g.other, &g.other);
	return (struct whatif_measured){metric_of(&g.g.real, m->word), metric_of(&g.g.other, m->word), jobs,
					started > g.g.other.started ? started - g.g.other.started : 0};
}

static double utilisation(const struct sch_whatif_side *s)
{
	return s->cpu_usec ? (double)s->busy_cpu_usec / (double)s->cpu_usec : 0;
}

/* ---- for people ---- */

void whatif_progress(const struct whatif_run *r, uint64_t done, uint64_t total)
{
	const uint64_t parts = 1000;

	if (total && done <= total)
		progress_set(r->rules.step * parts + (uint64_t)((double)done / (double)total * (double)parts),
			     r->rules.steps * parts);
}

static void row(FILE *out, const char *name, const char *which, const struct whatif_tally *t)
{
	fprintf(out, "%-20s %-8s %7u %7u %7u %11s %11s %11s %11s ", name, which, t->jobs, t->started, t->waiting,
		readable_duration(t->p50).text, readable_duration(t->p90).text, readable_duration(t->p99).text,
		readable_duration(t->mean).text);
	if (t->slowdown > 0)
		fprintf(out, "%9.2f\n", t->slowdown);
	else
		fprintf(out, "%9s\n", "-");
}

static void rows(FILE *out, const char *what, const struct whatif_group *g, size_t count)
{
	fprintf(out, "\n%s\n", what);
	for (size_t i = 0; i < count && i < GROUPS_TEXT; i++) {
		row(out, g[i].name, "real", &g[i].real);
		row(out, "", "what-if", &g[i].other);
	}
	if (count > GROUPS_TEXT)
		fprintf(out, "(%zu more with --json)\n", count - GROUPS_TEXT);
}

static bool shows_lost_work(const struct whatif_run *r)
{
	for (size_t i = 0; i < r->change.limit_count; i++)
		if (r->change.limit[i].is_quota)
			return true;
	return r->rules.checkpoint_sec || sch_whatif_real(r->w)->accounts.quotas;
}

static void work_row(FILE *out, const char *name, const char *which, const struct whatif_tally *t)
{
	fprintf(out, "%-20s %-8s %11.1f %11.1f %11u %7llu %14s\n", name, which, t->useful_gpu_hours, t->lost_gpu_hours,
		t->preemptions, (unsigned long long)t->resumed.count,
		t->resumed.count ? readable_duration((double)mu_resume_times_mean_usec(t->resumed) / 1e6).text : "-");
}

static void print_work(FILE *out, const struct whatif_run *r, const struct whatif_groups *g)
{
	fprintf(out, "\n%-29s %11s %11s %11s %7s %14s\n", "GPU-hours in the period", "useful", "lost", "preemptions",
		"resumed", "mean to resume");
	work_row(out, "all", "real", &g->all.real);
	work_row(out, "", "what-if", &g->all.other);
	for (size_t i = 0; i < g->accounts && i < GROUPS_TEXT; i++) {
		work_row(out, g->account[i].name, "real", &g->account[i].real);
		work_row(out, "", "what-if", &g->account[i].other);
	}
	fputs("These are the jobs submitted in the period; muster interruptions has the runs that ended in it.\n", out);
	fputs("A run that is reclaimed or preempted loses its work since the last checkpoint that it has reported.\n", out);
	if (r->rules.checkpoint_sec)
		fputs("The assumed checkpoints count only in the what-if.\n", out);
}

static int by_difference(const void *a, const void *b)
{
	const struct whatif_group *x = a, *y = b;
	int order = mu_compare_doubles(&y->wait_range.difference, &x->wait_range.difference);

	return order ? order : strcmp(x->name, y->name);
}

/* Prints the groups whose mean wait changes most beyond chance, upwards if LONGER. Returns how many there are. */
static size_t print_affected(FILE *out, const char *what, const struct whatif_group *groups, size_t count, bool longer)
{
	enum { AFFECTED_TEXT = 3 };
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct whatif_group *sorted = mu_arena_dup(&arena, groups, (count + 1) * sizeof *sorted);
	size_t found = 0;

	qsort(sorted, count, sizeof *sorted, by_difference);
	for (size_t i = 0; i < count; i++) {
		const struct whatif_group *g = &sorted[longer ? i : count - 1 - i];
		const struct chance_comparison *range = &g->wait_range;

		if (!range->is_effect || (range->difference > 0) != longer || found++ >= AFFECTED_TEXT)
			continue;
		fprintf(out, "  %-8s %-22s %11s -> %-11s (chance: up to %s; %u jobs)\n", what, g->name,
			readable_duration(range->without.mean).text, readable_duration(range->with.mean).text,
			readable_duration(range->margin).text, g->real.jobs);
	}
	if (found > AFFECTED_TEXT)
		fprintf(out, "  %-8s (%zu more with --json)\n", what, found - AFFECTED_TEXT);
	return found;
}

static void print_all_affected(FILE *out, const struct whatif_groups *g, bool longer)
{
	fprintf(out, "\nwho waits %s, beyond chance (mean wait)\n", longer ? "longer" : "less");
	size_t found = print_affected(out, "user", g->user, g->users, longer);

	found += print_affected(out, "account", g->account, g->accounts, longer);
	found += print_affected(out, "job size", g->shape, g->shapes, longer);
	if (!found)
		fputs("  no user, account or job size\n", out);
}

static void print_sample(FILE *out, const char *label, const struct chance_sample *s)
{
	fprintf(out, "  %-20s %s", label, readable_duration(s->mean).text);
	if (s->count > 1)
		fprintf(out, " (%s to %s in %u replays)", readable_duration(s->min).text,
			readable_duration(s->max).text, s->count);
	fputc('\n', out);
}

/* Appends " (12 %)", unless BASE_SEC is too small for that to mean anything. */
static void print_share(FILE *out, double sec, double base_sec)
{
	if (base_sec >= 1)
		fprintf(out, " (%.0f %%)", 100 * (sec < 0 ? -sec : sec) / base_sec);
}

static void print_range(FILE *out, const struct whatif_run *r, const struct chance_comparison *range)
{
	bool against_slurm = r->imported.is_set && !r->imported.has_baseline;

	fprintf(out, "%s: the mean wait %s by %s", range->is_effect ? "effect" : "within chance",
		range->difference > 0 ? "grows" : "falls", readable_duration(range->difference).text);
	print_share(out, range->difference, range->without.mean);
	fprintf(out, "; chance explains up to %s", readable_duration(range->margin).text);
	print_share(out, range->margin, range->without.mean);
	fputs(" either way\n", out);
	print_sample(out, against_slurm ? "under Slurm:" : "without the change:", &range->without);
	print_sample(out, against_slurm ? "under Muster:" : "with the change:", &range->with);
}

static void print_missed_record(FILE *out, const struct whatif_run *r, const struct chance_baseline *baseline)
{
	fputs("no verdict: replays without any change do not reproduce the recorded mean wait\n", out);
	fprintf(out, "  %-20s %s\n", "recorded:", readable_duration(baseline->recorded).text);
	print_sample(out, "unchanged replays:", &baseline->replays);
	fprintf(out, "  The what-if figures below predict nothing for this period: %s.\n",
		r->imported.is_set ? "imported history has no outages, reservations or past limits"
				   : "muster-whatif(1) lists what a replay leaves out");
}

/* The check can have made more replays than the comparison, so it gives its own figures. */
static void print_reproduced_record(FILE *out, const struct chance_baseline *baseline)
{
	const struct chance_sample *s = &baseline->replays;

	fprintf(out, "  %-20s %s, ", "recorded:", readable_duration(baseline->recorded).text);
	if (s->min <= baseline->recorded && baseline->recorded <= s->max)
		fprintf(out, "within the range of %u unchanged replays (%s to %s)\n", s->count,
			readable_duration(s->min).text, readable_duration(s->max).text);
	else
		fprintf(out, "close to the mean of %u unchanged replays (%s)\n", s->count,
			readable_duration(s->mean).text);
}

/* The answer, and what the reader must know to judge it. */
static void print_verdict(FILE *out, const struct whatif_run *r, const struct whatif_groups *g)
{
	const struct sch_whatif_figures *f = sch_whatif_figures(r->w);
	MU_CLEANUP(mu_buf_free) struct mu_buf growth = {0};
	bool has_verdict = !chance_misses_record(&g->baseline);

	if (f->refused)
		fprintf(out, "warning: %u jobs are rejected (see below); they count as later, and add no wait or utilisation\n",
			f->refused);
	if (has_verdict && g->all.wait_range.is_judged) {
		print_range(out, r, &g->all.wait_range);
		if (!r->imported.is_set || r->imported.has_baseline)
			print_reproduced_record(out, &g->baseline);
	} else if (!g->replays && whatif_moves_starts(r, g))
		fputs("warning: one replay cannot tell an effect from chance; leave out --replays 0\n", out);
	if (g->demand.grew) {
		demand_describe(&g->demand, &growth);
		fprintf(out, "note: demand grew %s between the halves of the period, which lengthens waits by itself\n",
			(char *)growth.data);
	}
	if (g->replays && has_verdict) {
		print_all_affected(out, g, true);
		print_all_affected(out, g, false);
	}
	if (g->replays)
		fputs("\nThe rest is one replay with the recorded run times. Its differences include chance.\n", out);
}

void whatif_changes(const struct whatif_run *r, struct mu_buf *out)
{
	const struct whatif_rules *u = &r->rules;

	if (!u->set_count && !u->conf && !u->add_count && !u->drop_count && !u->skip_pos && !u->checkpoint_sec)
		mu_buf_str(out, " nothing");
	if (u->conf)
		mu_buf_printf(out, " configuration of %s", u->conf);
	for (size_t i = 0; i < u->set_count; i++)
		mu_buf_printf(out, " %s", u->set[i]);
	for (size_t i = 0; i < u->add_count; i++)
		mu_buf_printf(out, " nodes %s", u->add[i]);
	for (size_t i = 0; i < u->drop_count; i++)
		mu_buf_printf(out, " without reservation %s", u->drop[i]);
	if (u->checkpoint_sec)
		mu_buf_printf(out, " a checkpoint every %s", readable_duration(u->checkpoint_sec).text);
	if (u->skip_pos)
		mu_buf_printf(out, " without event @%llu.%u", (unsigned long long)u->skip_pos, u->skip_n);
}

static void assumptions(const struct whatif_run *r, const struct sch_whatif_figures *f, FILE *out)
{
	fprintf(out,
		"\nkept: the times of submissions, admin actions and node events; the times and work limits "
		"of %llu scheduling decisions;\n"
		"      each job's launch delay, amount of work, checkpoints and outcome, relative to its start\n",
		(unsigned long long)f->slices);
	fprintf(
	    out,
	    "assumed: %llu job runs moved; %llu of them have no usable recorded end and last as long as the "
	    "job's other run,\n"
	    "      or until the time limit (%llu have no limit and keep running); %llu decisions added where "
	    "scheduling was due\n"
	    "      and none was recorded within a second\n",
	    (unsigned long long)f->moved, (unsigned long long)f->assumed, (unsigned long long)f->endless,
	    (unsigned long long)f->own);
	if (f->refused)
		fprintf(out,
			"      %u submissions are rejected under the changed configuration and excluded from "
			"the comparison\n",
			f->refused);
	if (f->foreign)
		fprintf(out,
			"      %llu decisions were not replayed: they used another planner version or cluster "
			"state from before the period\n",
			(unsigned long long)f->foreign);
	(void)r;
}

static void imported_assumptions(const struct whatif_run *r, const struct sch_whatif_figures *f, FILE *out)
{
	fprintf(out,
		"\nkept: each job's eligible time, run time, time limit and size, and the usage before the period\n"
		"assumed: today's nodes, all up, with today's accounts and QOS and no reservations\n"
		"      %u jobs that never started are left out\n"
		"      %u jobs had a partition, QOS or association that no longer exists, and get the defaults\n",
		r->imported.never_started, r->imported.adapted);
	if (f->refused)
		fprintf(out, "      %u jobs are rejected, the first with: %s\n", f->refused, r->why.text);
}

void whatif_print(const struct whatif_run *r, const struct whatif_groups *g, FILE *out)
{
	const struct sch_whatif_figures *f = sch_whatif_figures(r->w);
	struct mu_hash real, other;

	MU_CLEANUP(mu_buf_free) struct mu_buf changes = {0};
	whatif_changes(r, &changes);
	if (chance_misses_record(&g->baseline))
		print_missed_record(out, r, &g->baseline);
	fprintf(out, "changed:%s\n", (char *)changes.data);
	if (r->rules.coordinator)
		fputs("only the jobs of the accounts that you coordinate are counted; utilisation is the cluster's\n", out);
	print_verdict(out, r, g);
	sch_digest(sch_whatif_real(r->w), &real);
	sch_digest(sch_whatif_other(r->w), &other);
	if (r->imported.is_set)
		fprintf(out,
			"imported history: real is what Slurm did, what-if is Muster's scheduler; %u jobs start at the "
			"same time, %u sooner, %u later\n",
			g->same, g->sooner, g->later);
	else if (memcmp(&real, &other, sizeof real) == 0)
		fprintf(out,
			"the same history: %llu scheduling decisions replayed, %llu equal, %llu starts; the cluster state "
			"has the recorded digest\n",
			(unsigned long long)f->slices, (unsigned long long)f->equal,
			(unsigned long long)f->other.starts);
	else if (!g->sooner && !g->later && f->real.busy_cpu_usec != f->other.busy_cpu_usec)
		fprintf(out, "all %u jobs of the period start at the same time, but other runs differ\n", g->same);
	else if (!g->sooner && !g->later)
		fprintf(out, "no effect: all %u jobs start at the same time\n", g->same);
	else
		fprintf(out, "history diverges: %u jobs start at the same time, %u sooner, %u later\n", g->same, g->sooner,
			g->later);
	if (r->imported.has_baseline && !whatif_moves_starts(r, g) && !f->refused && !chance_misses_record(&g->baseline))
		fprintf(out, "the change alone has no effect: Muster's scheduler gives the same figures without it\n");
	else if (r->imported.has_baseline)
		fprintf(out, "the change alone: %u jobs start sooner, %u later; mean wait %s without it, %s with it\n",
			r->imported.sooner, r->imported.later, readable_duration(r->imported.baseline_wait_sec).text,
			readable_duration(g->all.other.mean).text);
	fprintf(out, "utilisation: real %.2f %%, what-if %.2f %%\n", 100 * utilisation(&f->real),
		100 * utilisation(&f->other));
	fprintf(out, "mean wait: real %s, what-if %s\n\n", readable_duration(g->all.real.mean).text,
		readable_duration(g->all.other.mean).text);
	fprintf(out, "%-20s %-8s %7s %7s %7s %11s %11s %11s %11s %9s\n", "wait", "", "jobs",
		"started", "waiting", "median", "90%", "99%", "mean", "slowdown");
	row(out, "all", "real", &g->all.real);
	row(out, "", "what-if", &g->all.other);
	rows(out, "account", g->account, g->accounts);
	rows(out, "job size (max nodes, CPUs, GPUs; time limit)", g->shape, g->shapes);
	if (shows_lost_work(r))
		print_work(out, r, g);
	if (g->all.real.waiting || g->all.other.waiting)
		fprintf(out, "\nJobs that still wait count with their wait up to %s, on both sides.\n",
			readable_date(f->horizon_usec).text);
	(r->imported.is_set ? imported_assumptions : assumptions)(r, f, out);
	whatif_slurm_queue(r, NULL, out);
}

/* ---- JSON ---- */

static void tally(struct mu_json *j, const char *name, const struct whatif_tally *t)
{
	json_object(j, name);
	json_unsigned(j, "jobs", t->jobs);
	json_unsigned(j, "started", t->started);
	json_unsigned(j, "waiting", t->waiting);
	json_fixed(j, "wait_p50", t->p50, 6);
	json_fixed(j, "wait_p90", t->p90, 6);
	json_fixed(j, "wait_p99", t->p99, 6);
	json_fixed(j, "wait_mean", t->mean, 6);
	json_fixed(j, "slowdown", t->slowdown, 6);
	json_fixed(j, "useful_gpu_hours", t->useful_gpu_hours, 6);
	json_fixed(j, "lost_gpu_hours", t->lost_gpu_hours, 6);
	json_unsigned(j, "preemptions", t->preemptions);
	json_unsigned(j, "resumed", t->resumed.count);
	json_fixed(j, "resume_wait_total", (double)t->resumed.total_usec / 1e6, 6);
	json_object_end(j);
}

static void group(struct mu_json *j, const char *name, const struct whatif_group *g)
{
	json_object(j, name);
	json_text(j, "name", g->name);
	json_bool(j, "unnamed", g->unnamed);
	json_unsigned(j, "sooner", g->sooner);
	json_unsigned(j, "later", g->later);
	tally(j, "real", &g->real);
	tally(j, "what_if", &g->other);
	chance_json(j, "wait_mean_range", &g->wait_range);
	json_object_end(j);
}

static void groups(struct mu_json *j, const char *name, const struct whatif_group *g, size_t count)
{
	json_array(j, name);
	for (size_t i = 0; i < count; i++)
		group(j, NULL, &g[i]);
	json_array_end(j);
}

static void words(struct mu_json *j, const char *name, const char *const *list, size_t count)
{
	json_array(j, name);
	for (size_t i = 0; i < count; i++)
		json_text(j, NULL, list[i]);
	json_array_end(j);
}

static void side(struct mu_json *j, const char *name, const struct sch_state *st, const struct sch_whatif_side *s)
{
	struct mu_hash digest;
	char hex[2 * MU_HASH_BYTES + 1];

	sch_digest(st, &digest);
	mu_hash_print(&digest, hex);
	json_object(j, name);
	json_unsigned(j, "pos", sch_pos(st));
	json_text(j, "digest", hex);
	json_unsigned(j, "starts", s->starts);
	json_fixed(j, "utilisation", utilisation(s), 6);
	json_fixed(j, "cpu_seconds", (double)s->busy_cpu_usec / 1e6, 3);
	json_object_end(j);
}

/* Times are 0 where the job did not start or end. */
static void job_run(struct mu_json *j, const char *name, const struct sch_whatif_life *l)
{
	json_object(j, name);
	json_number(j, "eligible_usec", l->ready_usec);
	json_number(j, "start_usec", l->start_usec);
	json_number(j, "end_usec", l->end_usec < l->last_usec ? 0 : l->end_usec);
	json_text(j, "state", mu_job_state_long(l->state));
	json_array(j, "phases");
	for (const struct sch_whatif_phase *phase = l->phases.first; phase; phase = phase->next) {
		json_object(j, NULL);
		json_number(j, "from_usec", phase->from_usec);
		json_text(j, "state", mu_job_state_long(phase->state));
		json_unsigned(j, "cpus", phase->cpus);
		json_unsigned(j, "gpus", phase->gpus);
		json_object_end(j);
	}
	json_array_end(j);
	json_object_end(j);
}

static void jobs(struct mu_json *j, const struct whatif_run *r)
{
	size_t at = 0;
	char id[32];

	json_array(j, "jobs");
	for (const struct sch_whatif_job *job = whatif_next_job(r, &at); job; job = whatif_next_job(r, &at)) {
		(void)snprintf(id, sizeof id, job->array ? "%u_%u" : "%u", job->array ? job->array : job->id, job->task);
		json_object(j, NULL);
		json_unsigned(j, "job_id", job->id);
		json_text(j, "id", id);
		json_text(j, "user", job->user);
		json_text(j, "account", job->account);
		json_unsigned(j, "nodes", job->nodes);
		json_unsigned(j, "cpus", job->cpus);
		json_unsigned(j, "gpus", job->gpus);
		json_number(j, "submit_usec", job->submit_usec);
		json_bool(j, "refused", job->refused);
		job_run(j, "real", &job->real);
		job_run(j, "what_if", &job->other);
		json_object_end(j);
	}
	json_array_end(j);
}

void whatif_json(const struct whatif_run *r, const struct whatif_groups *g, bool with_jobs, FILE *out)
{
	const struct sch_whatif_figures *f = sch_whatif_figures(r->w);
	MU_CLEANUP(mu_buf_free) struct mu_buf line = {0};
	struct mu_json j = json_line(&line);

	json_unsigned(&j, "from", r->from);
	json_unsigned(&j, "to", r->to);
	json_number(&j, "from_usec", r->from_usec);
	json_number(&j, "to_usec", r->to_usec);
	json_number(&j, "horizon_usec", f->horizon_usec);
	words(&j, "set", r->rules.set, r->rules.set_count);
	words(&j, "add_nodes", r->rules.add, r->rules.add_count);
	words(&j, "drop_reservation", r->rules.drop, r->rules.drop_count);
	json_text(&j, "conf", r->rules.conf);
	json_unsigned(&j, "checkpoint_interval", r->rules.checkpoint_sec);
	json_bool(&j, "imported", r->imported.is_set);
	if (r->imported.has_baseline) {
		json_object(&j, "change_alone");
		json_unsigned(&j, "sooner", r->imported.sooner);
		json_unsigned(&j, "later", r->imported.later);
		json_fixed(&j, "wait_mean_without", r->imported.baseline_wait_sec, 6);
		json_object_end(&j);
	}
	whatif_slurm_queue(r, &j, NULL);
	json_unsigned(&j, "replays", g->replays);
	chance_baseline_json(&j, "baseline", &g->baseline);
	if (!r->rules.coordinator)
		demand_json(&j, &g->demand);
	json_unsigned(&j, "slices", f->slices);
	json_unsigned(&j, "equal", f->equal);
	json_unsigned(&j, "own_slices", f->own);
	json_unsigned(&j, "foreign", f->foreign);
	json_unsigned(&j, "moved", f->moved);
	json_unsigned(&j, "assumed", f->assumed);
	json_unsigned(&j, "endless", f->endless);
	json_unsigned(&j, "refused", f->refused);
	json_unsigned(&j, "different", f->different);
	json_unsigned(&j, "same_start", g->same);
	json_unsigned(&j, "sooner", g->sooner);
	json_unsigned(&j, "later", g->later);
	side(&j, "real", sch_whatif_real(r->w), &f->real);
	side(&j, "what_if", sch_whatif_other(r->w), &f->other);
	group(&j, "all", &g->all);
	groups(&j, "accounts", g->account, g->accounts);
	groups(&j, "users", g->user, g->users);
	groups(&j, "shapes", g->shape, g->shapes);
	if (with_jobs)
		jobs(&j, r);
	fputs(json_line_end(&j), out);
}
