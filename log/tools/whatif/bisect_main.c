/* log/tools/whatif/bisect_main.c: `muster bisect`: which event changed a figure. Every act of an administrator between the good moment
 * and the bad one, and every loss of a node, is left out once and the rest told again (whatif.h). */
#include <stdlib.h>
#include <string.h>

#include "log/client/progress.h"
#include "log/shared/setup.h"
#include "log/tools/whatif/readable.h"
#include "log/tools/whatif/event_summary.h"
#include "log/tools/whatif/imported_workload.h"
#include "log/tools/whatif/replays.h"
#include "log/tools/whatif/whatif.h"
#include "log/tools/common/words.h"
#include "proto/base/printable.h"
#include "proto/schema/event_type.h"
#include "proto/schema/pb.h"
#include "proto/value/units.h"
#include "query/audit/history.h"
#include "query/read/rows.h"
#include "proto/value/json.h"

static const char USAGE[] =
    "Usage: muster bisect [DIR] --metric METRIC --good TIME --bad TIME [OPTIONS...]\n"
    "Find the event that made a metric worse. The interval is replayed without each\n"
    "node failure and each change to the configuration, partitions, accounts, limits,\n"
    "reservations or nodes. An event is named as the cause only if its effect also\n"
    "shows in slightly perturbed replays. TIME is a date or @POSITION.\n"
    "DIR is a controller's StateSaveLocation or a copy (default: this host's).\n"
    "  --metric METRIC   wait:p50, wait:p90, wait:p99, wait:mean or slowdown\n"
    "  --account NAME    measure only this account's jobs\n"
    "  --good TIME       start of a submission window in which the metric was good\n"
    "  --bad TIME        end of a later window in which it was bad\n"
    "  --window SECONDS  length of each window (default: half of the interval)\n"
    "  --replays COUNT   perturbed replays for each likely event (default: 5)\n"
    "  --json            print JSON\n"
    "  -f FILE           configuration file used to locate DIR\n"
    "  --name NAME       controller name (default: the host name)\n";

/* Each is a telling of its own; more say nothing to a person either. */
enum { CANDIDATES_MAX = 200, TEXT_MAX = 160 };

/* Shares of the regression that leaving an event out must recover: in the exact replay, for the event to be worth the
 * perturbed ones, and in those, for it to be the cause. */
static const double likely_share = 0.25, cause_share = 0.5;

struct args {
	const char *metric, *account, *good, *bad, *window, *file, *name, *dir, *replays;
	unsigned replay_count;
	bool json;
};
struct candidate {
	uint64_t pos;
	uint32_t n;
	int64_t time_usec;
	const char *alive, *kind, *author, *text;
	double value, back; /* without it; which part of the change that takes back */
	uint32_t dropped;   /* measured jobs that do not start without it */
	bool needed;	    /* so many that the value says nothing */
	struct chance_comparison range; /* of the metric; the change is that the event is left out */
	double confirmed;		/* BACK by the perturbed replays; 0 if they show no improvement beyond chance */
};
struct search {
	struct mu_arena arena, event;
	struct candidate *list;
	size_t count, left_out;
	int64_t from_usec, to_usec, present_usec;
	const struct args *args;
	struct view *view;
	struct whatif_metric good_window, bad_window;
	struct whatif_measured good, bad;
	struct chance_comparison regression; /* from the good window to the bad one, in perturbed replays */
	struct chance_baseline good_baseline, bad_baseline;
	struct demand demand;
	unsigned step, steps; /* for the progress line */
};

static int die(const struct mu_err *err)
{
	progress_pause();
	fprintf(stderr, "muster: error: bisect: %s\n", err->text);
	return 1;
}

static void options(struct args *a, int argc, char **argv)
{
	const struct ctl_word words[] = {{"metric", .text = &a->metric}, {"account", .text = &a->account}, {"good", .text = &a->good},
					 {"bad", .text = &a->bad},	 {"window", .text = &a->window},   {"json", .flag = &a->json},
					 {"name", .text = &a->name},	 {"replays", .text = &a->replays}};

	ctl_words("bisect", USAGE, words, sizeof words / sizeof *words, &a->file, &a->dir, argc, argv);
}

/* ---- candidates ---- */

static void candidate(struct search *s, const struct sch_at *at, const Mu__Event *e, const char *alive)
{
	struct mu_buf text = {0};

	if (s->count == CANDIDATES_MAX) {
		s->left_out++;
		return;
	}
	if (alive)
		mu_buf_printf(&text, "node %s stopped responding", alive);
	else
		event_summary(e, &text);
	if (text.len)
		mu_mask_string((char *)text.data);
	s->list[s->count++] = (struct candidate){.pos = at->pos,
						 .n = at->n,
						 .time_usec = at->time_usec,
						 .kind = alive ? "node_lost" : mu_event_type(e->kind_case).name,
						 .alive = mu_arena_strdup(&s->arena, alive),
						 .author = mu_arena_strdup(&s->arena, e->author && e->author->user ? e->author->user : "slurm"),
						 .text = mu_arena_printf(&s->arena, "%.*s", text.len > TEXT_MAX ? TEXT_MAX : (int)text.len, text.len ? (const char *)text.data : "")};
	mu_buf_free(&text);
}

static int look(void *arg, const struct sch_state *st, const struct sch_at *at, const uint8_t *event, size_t len, const struct sch_verdict *verdict)
{
	struct search *s = arg;

	(void)st;
	if (!verdict || verdict->code || verdict->repeated || at->time_usec < s->from_usec || at->time_usec > s->to_usec)
		return 0;
	mu_arena_reset(&s->event);
	const Mu__Event *e = (Mu__Event *)mu_pb_unpack(&mu__event__descriptor, event, len, &s->event);
	if (!e)
		return MU_ECORRUPT;
	if (mu_event_type(e->kind_case).bisect == MU_BISECT_YES)
		candidate(s, at, e, NULL);
	for (size_t i = 0; e->kind_case == MU__EVENT__KIND_DECIDED && i < e->decided->n_lost; i++)
		candidate(s, at, e, e->decided->lost[i]->node);
	return 0;
}

/* ---- replays ---- */

/* Replays the interval without C, which may be NULL. The caller ends RET with whatif_done. */
static int replay(struct search *s, const struct candidate *c, unsigned seed, struct whatif_run *ret, struct mu_err *err)
{
	struct whatif_rules rules = {.seed = seed, .present_usec = s->present_usec, .steps = s->steps};

	rules.step = s->steps && s->step >= s->steps ? s->steps - 1 : s->step++;

	if (c && c->alive) {
		rules.alive = c->alive;
	} else if (c) {
		rules.skip_pos = c->pos;
		rules.skip_n = c->n;
	}
	return whatif_tell(s->view, &rules, s->from_usec, s->to_usec, ret, err);
}

static int try_without(struct search *s, struct candidate *c, struct mu_err *err)
{
	struct whatif_run run;
	int code = replay(s, c, 0, &run, err);

	if (!code) {
		struct whatif_measured got = whatif_measure(&run, &s->bad_window);

		c->value = got.other;
		c->dropped = got.dropped;
		c->needed = got.dropped > got.jobs / 10;
		c->back = c->needed ? 0 : (got.real - got.other) / (s->bad.real - s->good.real);
	}
	whatif_done(&run);
	return code;
}

/* Adds the metric of a perturbed replay without C to BAD, and that of the good window to GOOD unless it is NULL. */
static int sample(struct search *s, const struct candidate *c, unsigned seed, struct chance_sample *good,
		  struct chance_sample *bad, struct mu_err *err)
{
	MU_CLEANUP(whatif_done) struct whatif_run run;
	int code = replay(s, c, seed, &run, err);

	if (!code)
		chance_add(bad, whatif_measure(&run, &s->bad_window).other);
	if (!code && good)
		chance_add(good, whatif_measure(&run, &s->good_window).other);
	return code;
}

static bool misses_record(const struct search *s)
{
	return chance_misses_record(&s->good_baseline) || chance_misses_record(&s->bad_baseline);
}

/* Measures both windows in unchanged replays. An error of a tenth of the regression is harmless in either. */
static int check_baseline(struct search *s, struct mu_err *err)
{
	double least_margin = (s->bad.real - s->good.real) / 10;
	unsigned count = s->args->replay_count, seed = 1;
	int code = 0;

	for (; seed <= count && !code; seed++)
		code = sample(s, NULL, seed, &s->regression.without, &s->regression.with, err);
	chance_judge(&s->regression, 1, 0);
	s->good_baseline = (struct chance_baseline){s->good.real, s->regression.without, least_margin};
	s->bad_baseline = (struct chance_baseline){s->bad.real, s->regression.with, least_margin};
	for (; seed <= CHANCE_BASELINE_FACTOR * count && !code && misses_record(s); seed++)
		code = sample(s, NULL, seed, &s->good_baseline.replays, &s->bad_baseline.replays, err);
	return code;
}

static int confirm(struct search *s, struct mu_err *err)
{
	unsigned likely = 0;

	for (size_t i = 0; i < s->count; i++)
		if (s->list[i].back >= likely_share)
			likely++;
	s->step = (1 + likely) * s->args->replay_count; /* This is the second half of the progress line. */
	s->steps = 2 * s->step;
	int code = check_baseline(s, err);

	for (struct candidate *c = s->list; c < s->list + s->count && !code && !misses_record(s); c++) {
		if (c->back < likely_share)
			continue;
		c->range.without = s->regression.with;
		for (unsigned seed = 1; seed <= s->args->replay_count && !code; seed++)
			code = sample(s, c, seed, NULL, &c->range.with, err);
		chance_judge(&c->range, likely, 0);
		if (!c->range.is_judged)
			c->confirmed = c->back;
		else if (c->range.is_effect && c->range.difference < 0)
			c->confirmed = -c->range.difference / (s->bad.real - s->good.real);
	}
	return code;
}

static int by_back(const void *a, const void *b)
{
	const struct candidate *x = a, *y = b;

	if (x->confirmed > y->confirmed || x->confirmed < y->confirmed)
		return x->confirmed > y->confirmed ? -1 : 1;
	if (x->back > y->back || x->back < y->back)
		return x->back > y->back ? -1 : 1;
	return x->pos < y->pos ? -1 : x->pos > y->pos;
}

/* ---- what was found ---- */

static struct readable readable_value(const struct args *a, double value)
{
	struct readable number;

	if (strcmp(a->metric, "slowdown") != 0)
		return readable_duration(value);
	(void)snprintf(number.text, sizeof number.text, "%.2f", value);
	return number;
}

static bool has_cause(const struct search *s)
{
	return s->count && s->list[0].confirmed >= cause_share;
}

static void print_window(const struct search *s, const char *label, const struct whatif_metric *window,
			 const struct whatif_measured *measured, const struct chance_sample *replays)
{
	printf("  %-5s %s for %u jobs submitted from %s", label, readable_value(s->args, measured->real).text,
	       measured->jobs, readable_date(window->from_usec).text);
	if (replays->count)
		printf(" (%s to %s in %u replays)", readable_value(s->args, replays->min).text,
		       readable_value(s->args, replays->max).text, replays->count);
	printf("\n");
}

static void print_candidate(const struct search *s, const struct candidate *c)
{
	const struct chance_comparison *range = &c->range;

	printf("@%llu.%u %s %s by %s: %s\n    without it: ", (unsigned long long)c->pos, c->n,
	       readable_date(c->time_usec).text, c->kind, c->author, c->text);
	if (c->needed) {
		printf("%u of the %u jobs would not start: not comparable\n", c->dropped, s->bad.jobs);
		return;
	}
	if (range->is_judged)
		printf("%s (%s to %s; chance explains a difference of up to %s)", readable_value(s->args, range->with.mean).text,
		       readable_value(s->args, range->with.min).text, readable_value(s->args, range->with.max).text,
		       readable_value(s->args, range->margin).text);
	else
		printf("%s in one replay", readable_value(s->args, c->value).text);
	if (c->confirmed >= 1)
		printf(", which removes the whole regression");
	else if (c->confirmed > 0)
		printf(", which removes %.0f %% of the regression", 100 * c->confirmed);
	else
		printf(range->is_judged ? ", no improvement beyond chance" : ", little or no improvement");
	if (c->dropped)
		printf("; %u of the %u jobs would not start", c->dropped, s->bad.jobs);
	printf("\n");
}

static void print_conclusion(const struct search *s)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf demand = {0};

	demand_describe(&s->demand, &demand);
	printf("\n");
	if (!s->args->replay_count)
		printf("Warning: one replay cannot tell an effect from chance; leave out --replays 0.\n");
	if (s->regression.is_judged && !s->regression.is_effect)
		printf("The difference between the two windows is within chance, which explains up to %s.\n",
		       readable_value(s->args, s->regression.margin).text);
	if (has_cause(s)) {
		if (s->demand.grew)
			printf("Demand also grew, %s.\n", (char *)demand.data);
		printf("Cause: @%llu.%u: %s by %s.\n", (unsigned long long)s->list[0].pos, s->list[0].n, s->list[0].kind,
		       s->list[0].author);
		return;
	}
	printf("No single event of the %zu between --good and --bad explains half of the regression.\n", s->count);
	if (s->demand.grew)
		printf("Demand simply grew: the work that users submitted went %s.\n", (char *)demand.data);
	else
		printf("The work that users submitted went %s.\n", (char *)demand.data);
}

static void print(const struct search *s)
{
	const struct args *a = s->args;

	if (misses_record(s))
		printf("No verdict: replays without any change do not reproduce the record; see muster-whatif(1).\n");
	printf("%s%s%s\n", a->metric, a->account ? " of account " : "", a->account ? a->account : "");
	print_window(s, "good:", &s->good_window, &s->good, &s->good_baseline.replays);
	print_window(s, "bad:", &s->bad_window, &s->bad, &s->bad_baseline.replays);
	if (misses_record(s))
		return;
	if (s->count)
		printf("\n");
	for (size_t i = 0; i < s->count; i++)
		print_candidate(s, &s->list[i]);
	if (s->count)
		printf("(muster events --from @POS --to @POS shows an event in full)\n");
	if (s->left_out)
		printf("(%zu later events were not tested: narrow the range between --good and --bad)\n",
		       s->left_out);
	print_conclusion(s);
}

static void print_json(const struct search *s)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf line = {0};
	struct mu_json j = json_line(&line);

	json_text(&j, "metric", s->args->metric);
	json_fixed(&j, "good", s->good.real, 6);
	json_fixed(&j, "bad", s->bad.real, 6);
	json_unsigned(&j, "good_jobs", s->good.jobs);
	json_unsigned(&j, "bad_jobs", s->bad.jobs);
	json_unsigned(&j, "left_out", s->left_out);
	json_unsigned(&j, "replays", s->args->replay_count);
	chance_json(&j, "range", &s->regression);
	chance_baseline_json(&j, "good_baseline", &s->good_baseline);
	chance_baseline_json(&j, "bad_baseline", &s->bad_baseline);
	demand_json(&j, &s->demand);
	json_array(&j, "events");
	for (size_t i = 0; i < s->count; i++) {
		json_object(&j, NULL);
		json_unsigned(&j, "pos", s->list[i].pos);
		json_unsigned(&j, "n", s->list[i].n);
		json_number(&j, "time_usec", s->list[i].time_usec);
		json_text(&j, "kind", s->list[i].kind);
		json_text(&j, "node", s->list[i].alive);
		json_fixed(&j, "value", s->list[i].value, 6);
		json_fixed(&j, "takes_back", s->list[i].back, 6);
		json_unsigned(&j, "dropped_jobs", s->list[i].dropped);
		chance_json(&j, "range", &s->list[i].range);
		json_bool(&j, "cause", i == 0 && has_cause(s));
		json_object_end(&j);
	}
	json_array_end(&j);
	fputs(json_line_end(&j), stdout);
}

/* ---- a window without jobs ---- */

static int refuse_imported(void *arg, const Mu__JobRow *job, struct mu_err *err)
{
	const struct whatif_metric *window = arg;
	bool in_window = job->submit_usec >= window->from_usec && job->submit_usec < window->to_usec;
	bool of_account = !window->account || (job->account && strcmp(job->account, window->account) == 0);

	if (!job->imported || !in_window || !of_account)
		return 0;
	return mu_fail(err, MU_EINVAL,
		       "the jobs submitted from %s to %s were imported, and imported history has no events "
		       "to leave out; "
		       "choose a later period, or try a change on this one with muster whatif",
		       readable_date(window->from_usec).text, readable_date(window->to_usec).text);
}

/* False also if the accounts cannot be read. */
static bool is_unknown_account(struct search *s, const char *name)
{
	Mu__Query query = MU__QUERY__INIT;
	Mu__Rows rows = MU__ROWS__INIT;

	SCH_SET(&query, what, MU__WHAT__WHAT_ACCOUNTS);
	if (query_rows(s->view, &query, &(struct query_caller){.operator= true}, &s->arena, &rows, &(struct mu_err){0}) ||
	    rows.has_next_key)
		return false;
	for (size_t i = 0; i < rows.n_row; i++) {
		const Mu__AccountRow *row = (Mu__AccountRow *)mu_pb_unpack(
		    &mu__account_row__descriptor, rows.row[i].data, rows.row[i].len, &s->arena);

		if (!row || strcmp(row->name, name) == 0)
			return false;
	}
	return true;
}

static int explain_empty_window(struct search *s, struct mu_err *err)
{
	struct whatif_metric *window = s->good.jobs ? &s->bad_window : &s->good_window;
	const char *account = s->args->account;
	int code =
	    imported_each_record(s->view, window->from_usec, window->to_usec, refuse_imported, window, err);

	if (code)
		return code;
	if (account && !s->good.jobs && !s->bad.jobs && is_unknown_account(s, account))
		return mu_fail(err, MU_ENOENT,
			       "unknown account \"%s\"; sacctmgr show account lists the accounts", account);
	return mu_fail(err, MU_ENOENT,
		       "no job%s%s was submitted in the window %s, from %s to %s; "
		       "choose another time, or a longer --window",
		       account ? " of account " : "", account ? account : "",
		       s->good.jobs ? "before --bad" : "after --good", readable_date(window->from_usec).text,
		       readable_date(window->to_usec).text);
}

/* ---- the search ---- */

/* Measures both windows as they were recorded, and lists the candidates. */
static int survey(struct search *s, struct mu_err *err)
{
	struct hist_replay walk;
	struct whatif_run run;
	uint64_t wrong = 0;
	int code = replay(s, NULL, 0, &run, err);

	if (!code) {
		s->good = whatif_measure(&run, &s->good_window);
		s->bad = whatif_measure(&run, &s->bad_window);
		s->demand = (struct demand){.earlier = {s->good_window.from_usec, s->good_window.to_usec},
					    .later = {s->bad_window.from_usec, s->bad_window.to_usec}};
		demand_compare(run.w, &s->demand);
		if (!s->good.jobs || !s->bad.jobs)
			code = explain_empty_window(s, err);
		else if (s->bad.real <= s->good.real)
			code = mu_fail(err, MU_EINVAL, "%s is %s at --good and %s at --bad: no regression", s->args->metric,
				       readable_value(s->args, s->good.real).text, readable_value(s->args, s->bad.real).text);
	}
	s->list = mu_arena_alloc(&s->arena, CANDIDATES_MAX * sizeof s->list[0]);
	progress_begin("bisect"); /* Nested, so that the walk does not report its own progress. */
	if (!code)
		code = hist_walk(s->view, run.from, run.to, look, s, &walk, &wrong, err);
	progress_end();
	whatif_done(&run);
	return code;
}

static int search(const struct args *a, struct view *v, int64_t good, int64_t bad, int64_t window, struct mu_err *err)
{
	struct search s = {.from_usec = good,
			   .to_usec = bad,
			   .present_usec = whatif_present(a->dir),
			   .args = a,
			   .view = v,
			   .good_window = {a->metric, a->account, good, good + window},
			   .bad_window = {a->metric, a->account, bad - window, bad + 1}};
	int code = survey(&s, err);

	s.steps = 2 * (1 + (unsigned)s.count);
	for (size_t i = 0; i < s.count && !code; i++)
		code = try_without(&s, &s.list[i], err);
	if (!code)
		code = confirm(&s, err);
	if (!code && s.count)
		qsort(s.list, s.count, sizeof s.list[0], by_back);
	progress_pause();
	if (!code && a->json)
		print_json(&s);
	else if (!code)
		print(&s);
	mu_arena_free(&s.arena);
	mu_arena_free(&s.event);
	return code;
}

int bisect_main(int argc, char **argv)
{
	struct args a = {0};
	struct mu_arena arena = {0};
	struct mu_err err = {0};
	struct view *v = NULL;
	int64_t good = 0, bad = 0, window = 0;
	int code = 0;

	options(&a, argc, argv);
	if (!a.metric || !a.good || !a.bad)
		code = mu_fail(&err, MU_EINVAL, "--metric, --good and --bad are required");
	else if (!whatif_metric_known(a.metric))
		code = mu_fail(
		    &err, MU_EINVAL,
		    "unknown metric \"%s\"; expected wait:p50, wait:p90, wait:p99, wait:mean or slowdown",
		    a.metric);
	if (!code)
		code = replays_parse(a.replays, &a.replay_count, &err);
	if (!code)
		code = ctl_archive_open(a.dir, a.file, a.name, &arena, &v, &err);
	if (!code)
		code = whatif_moment(v, a.good, &good, &err);
	if (!code)
		code = whatif_moment(v, a.bad, &bad, &err);
	if (!code && a.window) {
		code = mu_number_parse("the window", a.window, 1, INT32_MAX, &window, &err);
		window *= 1000000;
	} else {
		window = (bad - good) / 2;
	}
	if (!code && (bad <= good || window <= 0))
		code = mu_fail(&err, MU_EINVAL,
			       "--bad must be later than --good, and the window must be greater than zero");
	if (!code)
		code = search(&a, v, good, bad, window, &err);
	view_close(v);
	mu_arena_free(&arena);
	return code ? die(&err) : 0;
}
