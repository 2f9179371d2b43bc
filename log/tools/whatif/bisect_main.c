/* log/tools/whatif/bisect_main.c: `muster bisect`: which event changed a figure. Every act of an administrator between the good moment
 * and the bad one, and every loss of a node, is left out once and the rest told again (whatif.h). */
#include <stdlib.h>
#include <string.h>

#include "log/client/progress.h"
#include "log/shared/setup.h"
#include "log/tools/whatif/event_summary.h"
#include "log/tools/whatif/whatif.h"
#include "log/tools/common/words.h"
#include "proto/base/printable.h"
#include "proto/schema/event_type.h"
#include "proto/schema/pb.h"
#include "proto/value/units.h"
#include "query/audit/history.h"
#include "proto/value/json.h"

static const char USAGE[] =
    "Usage: muster bisect [DIR] --metric METRIC --good TIME --bad TIME [OPTIONS...]\n"
    "Find the event that made a metric worse. The interval is replayed without each\n"
    "node failure and each change to the configuration, partitions, accounts, limits,\n"
    "reservations or nodes. TIME is a date or @POSITION.\n"
    "DIR is a controller's StateSaveLocation or a copy (default: this host's).\n"
    "  --metric METRIC   wait:p50, wait:p90, wait:p99, wait:mean or slowdown\n"
    "  --account NAME    measure only this account's jobs\n"
    "  --good TIME       start of a submission window in which the metric was good\n"
    "  --bad TIME        end of a later window in which it was bad\n"
    "  --window SECONDS  length of each window (default: half of the interval)\n"
    "  --json            print JSON\n"
    "  -f FILE           configuration file used to locate DIR\n"
    "  --name NAME       controller name (default: the host name)\n";

/* Each is a telling of its own; more say nothing to a person either. */
enum { CANDIDATES_MAX = 200, TEXT_MAX = 160 };

struct args {
	const char *metric, *account, *good, *bad, *window, *file, *name, *dir;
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
};
struct search {
	struct mu_arena arena, event;
	struct candidate *list;
	size_t count, left_out;
	int64_t from_usec, to_usec;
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
					 {"name", .text = &a->name}};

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

static int without(struct view *v, struct candidate *c, int64_t from, int64_t to, const struct whatif_metric *m, double good, double bad, struct mu_err *err)
{
	struct whatif_rules rules = {0};
	struct whatif_run run;

	if (c->alive) {
		rules.alive = c->alive;
	} else {
		rules.skip_pos = c->pos;
		rules.skip_n = c->n;
	}
	progress_begin("bisect"); /* Nested, so that the replay does not report its own progress. */
	int code = whatif_tell(v, &rules, from, to, &run, err);
	progress_end();
	if (!code) {
		struct whatif_measured got = whatif_measure(&run, m);

		c->value = got.other;
		c->dropped = got.dropped;
		c->needed = got.dropped > got.jobs / 10;
		c->back = c->needed ? 0 : (got.real - got.other) / (bad - good);
	}
	whatif_done(&run);
	return code;
}

static int by_back(const void *a, const void *b)
{
	const struct candidate *x = a, *y = b;

	if (x->back > y->back || x->back < y->back)
		return x->back > y->back ? -1 : 1;
	return x->pos < y->pos ? -1 : x->pos > y->pos;
}

/* ---- what was found ---- */

struct found {
	const struct args *a;
	double good, bad;
	uint32_t good_jobs, bad_jobs;
};

static void print(const struct search *s, const struct found *f)
{
	printf("%s%s%s: %.1f for %u jobs submitted after --good, %.1f for %u submitted before --bad\n\n",
	       f->a->metric, f->a->account ? " of account " : "", f->a->account ? f->a->account : "", f->good,
	       f->good_jobs, f->bad, f->bad_jobs);
	for (const struct candidate *c = s->list; c < s->list + s->count; c++) {
		printf("without @%llu.%u %-20s by %-10s ", (unsigned long long)c->pos, c->n, c->kind, c->author);
		if (!c->needed)
			printf("%10.1f  recovers %4.0f %%  ", c->value, 100 * c->back);
		if (c->dropped)
			printf("%u of the %u jobs would not start%s  ", c->dropped, f->bad_jobs, c->needed ? ": not comparable" : "");
		printf("%s\n", c->text);
	}
	if (s->count)
		printf("(muster events --from @POS --to @POS shows an event in full)\n");
	if (s->left_out)
		printf("(%zu later events were not tested: narrow the range between --good and --bad)\n",
		       s->left_out);
	if (s->count && s->list[0].back >= .5)
		printf("\nCause: @%llu.%u: %s by %s.\n", (unsigned long long)s->list[0].pos, s->list[0].n,
		       s->list[0].kind, s->list[0].author);
	else
		printf("\nNo single event of the %zu between --good and --bad explains half of the "
		       "regression.\n",
		       s->count);
}

static void print_json(const struct search *s, const struct found *f)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf line = {0};
	struct mu_json j = json_line(&line);

	json_text(&j, "metric", f->a->metric);
	json_fixed(&j, "good", f->good, 6);
	json_fixed(&j, "bad", f->bad, 6);
	json_unsigned(&j, "good_jobs", f->good_jobs);
	json_unsigned(&j, "bad_jobs", f->bad_jobs);
	json_unsigned(&j, "left_out", s->left_out);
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
		json_object_end(&j);
	}
	json_array_end(&j);
	fputs(json_line_end(&j), stdout);
}

static int search(const struct args *a, struct view *v, int64_t good, int64_t bad, int64_t window, struct mu_err *err)
{
	const struct whatif_metric before = {a->metric, a->account, good, good + window}, after = {a->metric, a->account, bad - window, bad + 1};
	const struct whatif_rules nothing = {0};
	struct search s = {.from_usec = good, .to_usec = bad};
	struct found f = {.a = a};
	struct hist_replay walk;
	struct whatif_run run;
	uint64_t wrong = 0;
	int code = whatif_tell(v, &nothing, good, bad, &run, err);

	if (!code) {
		struct whatif_measured first = whatif_measure(&run, &before), last = whatif_measure(&run, &after);

		f = (struct found){a, first.real, last.real, first.jobs, last.jobs};
		if (!f.good_jobs || !f.bad_jobs)
			code = mu_fail(err, MU_ENOENT, "no matching job %s",
				       f.good_jobs ? "was submitted in the window before --bad"
						   : "was submitted in the window after --good");
		else if (f.bad <= f.good)
			code =
			    mu_fail(err, MU_EINVAL, "%s is %.1f at --good and %.1f at --bad: no regression",
				    a->metric, f.good, f.bad);
	}
	s.list = mu_arena_alloc(&s.arena, CANDIDATES_MAX * sizeof s.list[0]);
	if (!code)
		code = hist_walk(v, run.from, run.to, look, &s, &walk, &wrong, err);
	whatif_done(&run);
	for (size_t i = 0; i < s.count && !code; i++) {
		progress_set(i, s.count);
		code = without(v, &s.list[i], good, bad, &after, f.good, f.bad, err);
	}
	if (!code && s.count)
		qsort(s.list, s.count, sizeof s.list[0], by_back);
	progress_pause();
	if (!code && a->json)
		print_json(&s, &f);
	else if (!code)
		print(&s, &f);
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
