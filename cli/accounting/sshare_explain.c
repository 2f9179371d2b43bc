/* cli/accounting/sshare_explain.c: which jobs a user's usage comes of, and when his factor recovers. State keeps only
 * the sum, so each job's part is worked out again from the accounts, by the scheduler's own arithmetic. */
#include "cli/accounting/sshare_explain.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cli/client/ask.h"
#include "cli/client/login_name.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/format/array.h"
#include "cli/args/filter.h"
#include "cli/format/model.h"
#include "proto/base/fixed.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"

enum {
	JOBS_SHOWN = 20,
	HALF_LIVES = 32, /* after so many nothing is left that a factor could tell */
	USEC = 1000000
};

struct run {
	const char *name;
	int64_t start_usec, ran_sec;
	uint64_t rate_milli; /* its billing times UsageFactor */
	uint64_t left_milli; /* what counts of it now, in thousandths of a billed second */
};
struct account {
	struct cli *cli;
	Mu__ShareRow *const *rows; /* the first holds the decay settings */
	size_t at;		   /* of the user's association */
	struct mu_buf runs;	   /* struct run */
};

/* ---- jobs ---- */

/* Usage is counted in whole seconds. */
static int64_t whole(int64_t usec)
{
	return usec - usec % USEC;
}

static void take_run(struct account *a, const Mu__JobRow *j)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf name = {0};
	uint64_t half = (uint64_t)a->rows[0]->half_life_usec;
	int64_t now = whole(a->rows[0]->now_usec), reset = a->rows[0]->reset_usec, start = whole(j->start_usec);
	int64_t from = start > reset ? start : reset;
	int64_t until = j->state == JOB_SUSPENDED	   ? whole(j->suspend_usec)
			: j->end_usec && j->end_usec < now ? whole(j->end_usec)
							   : now;
	int64_t all = until - start, ran = all - j->suspended_usec;

	if (until <= from || ran <= 0)
		return;
	uint64_t span = (uint64_t)(until - from);
	uint64_t counted = mu_fixed_decayed_span(span, half, mu_fixed_left(span, half));
	/* The accounts say how long it stood still, not when: that is spread over its run. */
	counted = mu_fixed_muldiv(counted, (uint64_t)ran, (uint64_t)all);
	cli_job_name(j, &name);
	struct run r = {.name = mu_arena_strdup(&a->cli->arena, (char *)name.data),
			.start_usec = j->start_usec,
			.ran_sec = ran / USEC,
			.rate_milli = j->billing * j->usage_factor_milli};
	r.left_milli = mu_fixed_scale(mu_fixed_muldiv(r.rate_milli, counted, USEC),
				      mu_fixed_left((uint64_t)(now - until), half));
	mu_buf_add(&a->runs, &r, sizeof r);
}

static void take_row(void *arg, struct mu_view bytes)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct account *a = arg;
	const Mu__HistRow *row =
	    (Mu__HistRow *)mu_pb_unpack(&mu__hist_row__descriptor, bytes.data, bytes.len, &arena);

	if (row && row->job && row->job->start_usec && row->job->assoc == a->rows[a->at]->id)
		take_run(a, row->job);
}

static int by_weight(const void *x, const void *y)
{
	const struct run *a = x, *b = y;

	return a->left_milli != b->left_milli ? (a->left_milli > b->left_milli ? -1 : 1)
					      : strcmp(a->name, b->name);
}

static int ask_runs(struct account *a, struct mu_err *err)
{
	const Mu__ShareRow *root = a->rows[0];
	Mu__Query ask = MU__QUERY__INIT;
	int64_t faded = root->half_life_usec ? a->rows[0]->now_usec - HALF_LIVES * root->half_life_usec : 0;

	ask.has_what = ask.has_from_usec = ask.has_slim = ask.slim = ask.has_duplicates = ask.duplicates = 1;
	ask.what = MU__WHAT__WHAT_ACCT;
	ask.from_usec = faded > root->reset_usec ? faded : root->reset_usec;
	ask.user = &a->rows[a->at]->user;
	ask.n_user = 1;
	int rc = cli_query(a->cli, &ask, take_row, a, err);
	if (a->runs.len)
		qsort(a->runs.data, a->runs.len / sizeof(struct run), sizeof(struct run), by_weight);
	return rc;
}

/* Seconds of RawUsage that no job accounts for. */
static int64_t rest_sec(const struct account *a)
{
	const struct run *r = (const struct run *)a->runs.data;
	int64_t milli = (int64_t)a->rows[a->at]->raw_usage_sec * 1000;

	for (size_t i = 0; i < a->runs.len / sizeof *r; i++)
		milli -= (int64_t)r[i].left_milli;
	return milli / 1000;
}

/* ---- the way up the tree ---- */

/* The row of the account above; SIZE_MAX where that is the root, or hidden by PrivateData. */
static size_t above(const struct account *a, size_t at)
{
	const Mu__ShareRow *s = a->rows[at];

	while (at && a->rows[at]->depth >= s->depth)
		at--;
	const Mu__ShareRow *up = a->rows[at];
	if (!up->depth || up->user || up->depth + 1 != s->depth || (s->user && strcmp(s->account, up->account) != 0))
		return SIZE_MAX;
	return at;
}

static bool is_over(const Mu__ShareRow *s)
{
	return s->effective_usage > s->norm_shares;
}

/* When S, which is over its share, is within it again if it uses no more and those beside it go on as they
 * did; 0: not by waiting. Decay alone moves no factor: everybody's usage fades alike. */
static int64_t recovers_usec(const struct account *a, const Mu__ShareRow *s)
{
	uint64_t half = (uint64_t)a->rows[0]->half_life_usec, low = 0, high = HALF_LIVES * half;
	uint64_t due =
	    mu_fixed_muldiv(MU_FIXED_ONE - s->effective_usage, s->norm_shares, MU_FIXED_ONE - s->norm_shares);
	int64_t reset = a->rows[0]->next_reset_usec;

	if (!half || !due)
		return reset;
	while (high - low > USEC) {
		uint64_t middle = low + (high - low) / 2;

		if (mu_fixed_scale(s->effective_usage, mu_fixed_left(middle, half)) > due)
			low = middle;
		else
			high = middle;
	}
	int64_t at = a->rows[0]->now_usec + (int64_t)high;
	return reset && reset < at ? reset : at;
}

static double real(uint64_t q32)
{
	return (double)q32 / (double)MU_FIXED_ONE;
}

/* ---- output ---- */

static void print_runs(const struct account *a, bool all)
{
	const struct run *r = (const struct run *)a->runs.data;
	size_t count = a->runs.len / sizeof *r, shown = all || count < JOBS_SHOWN ? count : JOBS_SHOWN;
	uint64_t more_milli = 0;
	char start[32], ran[32];

	if (count)
		fprintf(a->cli->out, "  %-14s %-19s %12s %9s %14s\n", "JobID", "Start", "Elapsed", "Billing", "CountsNow");
	for (size_t i = 0; i < shown; i++) {
		mu_date_print(r[i].start_usec, &cli_zone, start);
		mu_span_print(r[i].ran_sec, 0, ran);
		fprintf(a->cli->out, "  %-14s %-19s %12s %9g %14.1f\n", r[i].name, start, ran, r[i].rate_milli / 1e3,
		       r[i].left_milli / 1e3);
	}
	for (size_t i = shown; i < count; i++)
		more_milli += r[i].left_milli;
	if (shown < count)
		fprintf(a->cli->out, "  %-57s %14.1f\n",
		       mu_arena_printf(&a->cli->arena, "%zu more (--long lists them)", count - shown),
		       more_milli / 1e3);
	if (rest_sec(a))
		fprintf(a->cli->out, "  %-57s %14.1f\n", "reset by an administrator, or from jobs you cannot view",
		       (double)rest_sec(a));
}

static void print_level(const struct account *a, const Mu__ShareRow *s)
{
	char when[32];

	fprintf(a->cli->out, "  %s %s has %.1f %% of the shares and %.1f %% of the usage among its siblings",
	       s->user ? "User" : "Account", s->user ? s->user : s->account, 100 * real(s->norm_shares),
	       100 * real(s->effective_usage));
	if (!is_over(s)) {
		fprintf(a->cli->out, ": within its share.\n");
	} else if (recovers_usec(a, s)) {
		mu_date_print(recovers_usec(a, s), &cli_zone, when);
		fprintf(a->cli->out, ": it recovers at %s if it stays idle and its siblings keep their usage rate.\n",
		       when);
	} else {
		fprintf(a->cli->out, ": it recovers only %s.\n",
		       s->norm_shares ? "as its siblings use more" : "if it is given shares");
	}
}

static void print_text(const struct account *a, bool all)
{
	const Mu__ShareRow *s = a->rows[a->at];
	char half[32];

	mu_span_print(a->rows[0]->half_life_usec / USEC, 0, half);
	fprintf(a->cli->out, "%s in %s%s%s: FairShare %.6f, RawUsage %" PRIu64 ", which %s%s\n", s->user, s->account,
	       s->partition ? ", partition " : "", s->partition ? s->partition : "", real(s->fair),
	       s->raw_usage_sec, a->rows[0]->half_life_usec ? "halves in " : "does not decay",
	       a->rows[0]->half_life_usec ? half : "");
	print_runs(a, all);
	for (size_t at = a->at; at != SIZE_MAX; at = above(a, at))
		print_level(a, a->rows[at]);
}

static void put_json(const struct account *a, struct mu_json *j)
{
	const Mu__ShareRow *s = a->rows[a->at];
	const struct run *r = (const struct run *)a->runs.data;

	json_object(j, NULL);
	json_text(j, "account", s->account);
	json_text(j, "partition", s->partition);
	json_triple_real(j, "factor", true, false, real(s->fair));
	json_number(j, "usage", (int64_t)s->raw_usage_sec);
	json_number(j, "unexplained", rest_sec(a));
	json_array(j, "jobs");
	for (size_t i = 0; i < a->runs.len / sizeof *r; i++) {
		json_object(j, NULL);
		json_text(j, "job", r[i].name);
		json_number(j, "start", r[i].start_usec / USEC);
		json_number(j, "elapsed", r[i].ran_sec);
		json_triple_real(j, "usage", true, false, r[i].left_milli / 1e3);
		json_object_end(j);
	}
	json_array_end(j);
	json_array(j, "levels");
	for (size_t at = a->at; at != SIZE_MAX; at = above(a, at)) {
		const Mu__ShareRow *l = a->rows[at];
		int64_t recovers = is_over(l) ? recovers_usec(a, l) : 0;

		json_object(j, NULL);
		json_text(j, "name", l->user ? l->user : l->account);
		json_triple_real(j, "shares_normalized", true, false, real(l->norm_shares));
		json_triple_real(j, "effective_usage", true, false, real(l->effective_usage));
		json_triple(j, "recovers", recovers != 0, is_over(l) && !recovers, recovers / USEC);
		json_object_end(j);
	}
	json_array_end(j);
	json_object_end(j);
}

static int print_json(struct cli *c, const struct account *v, size_t count)
{
	struct cli_model m = {0};

	cli_model_begin(c, &m);
	json_array(&m.json, "associations");
	for (size_t i = 0; i < count; i++)
		put_json(&v[i], &m.json);
	json_array_end(&m.json);
	return cli_model_end(&m);
}

int cli_sshare_explain(struct cli *c, const struct cli_args *args, Mu__ShareRow *const *rows, size_t count)
{
	const char *user = cli_args_value(args, OPT_share_explain),
		   *only = cli_args_value(args, OPT_share_accounts);
	const char *login = cli_login_name(&c->arena, user);
	struct account *v = mu_arena_alloc(&c->arena, (count + 1) * sizeof *v);
	struct mu_err err = {0};
	size_t n = 0;
	int rc = 0;

	for (size_t i = 0; i < count && !rc; i++) {
		if (!rows[i]->user || strcmp(rows[i]->user, login ? login : user) != 0 ||
		    (only && !cli_in_list(only, rows[i]->account)))
			continue;
		v[n] = (struct account){.cli = c, .rows = rows, .at = i};
		rc = ask_runs(&v[n++], &err);
	}
	if (!n)
		rc = mu_fail(&err, MU_EUSER,
			     "User %s has no association visible to you; sshare -a lists associations", user);
	if (rc)
		cli_error(c, "%s", err.text);
	else if (cli_model_wanted(args))
		rc = print_json(c, v, n);
	else
		for (size_t i = 0; i < n; i++)
			print_text(&v[i], cli_args_has(args, OPT_share_long));
	for (size_t i = 0; i < n; i++)
		mu_buf_free(&v[i].runs);
	return rc != 0;
}
