/* cli/history/forecast.c: muster forecast: when waiting jobs may start, with what was learnt of how long jobs really run
 * beside what they ask for; and how good past forecasts were.
 *
 * A planned start counts on every job running to its limit. Of each user (else account, else the cluster) the
 * shares of the limit that jobs really ran are known from the accounts; a job that has run for a while is compared
 * with those that ran at least as long. All in integers: shares are thousandths. */
#include "cli/history/forecast.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cli/args/words.h"
#include "cli/client/ask.h"
#include "cli/history/event_jobs.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/format/array.h"
#include "cli/args/filter.h"
#include "proto/base/map.h"
#include "proto/base/printable.h"
#include "proto/value/hostlist.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"
#include "proto/schema/why.pb-c.h"
#include "proto/value/json.h"
#include "proto/value/moment.h"

enum {
	SAMPLES_MAX = 512, /* of each name: the last ones */
	SAMPLES_LEAST = 5, /* fewer say nothing */
	NODES_MAX = 65536,
	SCORED_MAX = 2000, /* started jobs that are looked at, the last ones */
	NEAR_USEC = 60000000
};
#define DAY_USEC (INT64_C(86400) * 1000000)

/* ---- what was learnt ---- */

struct shares {
	uint16_t permille[SAMPLES_MAX];
	size_t seen; /* the last SAMPLES_MAX of them are kept */
	bool sorted;
};
struct cli_forecast {
	struct mu_arena arena;
	struct mu_map user, account; /* name -> struct shares */
	struct shares all;
	Mu__JobRow **job; /* of the queue */
	size_t jobs, cap;
	struct cli_start *start; /* by their plan */
	size_t starts;
	struct mu_map by_id; /* job -> struct cli_start */
	bool broken;	     /* a row could not be read */
};

static void add_share(struct cli_forecast *l, struct mu_map *map, const char *name, uint16_t permille)
{
	struct shares *s = name && *name ? mu_map_get_str(map, name) : NULL;

	if (!s && name && *name) {
		s = mu_arena_alloc(&l->arena, sizeof *s);
		memset(s, 0, sizeof *s);
		mu_map_put_str(map, name, s);
	}
	if (s)
		s->permille[s->seen++ % SAMPLES_MAX] = permille;
}

static void learn(void *arg, struct mu_view bytes)
{
	struct cli_forecast *l = arg;
	struct mu_arena arena = {0};
	const Mu__HistRow *row = (Mu__HistRow *)mu_pb_unpack(&mu__hist_row__descriptor, bytes.data, bytes.len, &arena);
	const Mu__JobRow *j = row ? row->job : NULL;

	if (j && mu_job_state_ended(j->state) && j->start_usec && j->end_usec > j->start_usec && j->time_limit_sec > 0) {
		int64_t ran = (j->end_usec - j->start_usec) / 1000000 * 1000 / j->time_limit_sec;
		uint16_t permille = (uint16_t)(ran > 1000 ? 1000 : ran);
		add_share(l, &l->user, j->user, permille);
		add_share(l, &l->account, j->account, permille);
		l->all.permille[l->all.seen++ % SAMPLES_MAX] = permille;
	}
	mu_arena_free(&arena);
}

static int by_number(const void *a, const void *b)
{
	return *(const uint16_t *)a - *(const uint16_t *)b;
}

static size_t kept(struct shares *s)
{
	size_t n = s->seen < SAMPLES_MAX ? s->seen : SAMPLES_MAX;

	if (!s->sorted && n)
		qsort(s->permille, n, sizeof *s->permille, by_number);
	s->sorted = true;
	return n;
}

/* The user's own jobs, else the account's, else everybody's; NULL: too few are known. *RET says whose. */
static struct shares *shares_of(struct cli_forecast *l, const Mu__JobRow *j, const char **ret)
{
	struct shares *s = j->user ? mu_map_get_str(&l->user, j->user) : NULL;

	*ret = "user";
	if (s && s->seen >= SAMPLES_LEAST)
		return s;
	*ret = "account";
	s = j->account ? mu_map_get_str(&l->account, j->account) : NULL;
	if (s && s->seen >= SAMPLES_LEAST)
		return s;
	*ret = l->all.seen >= SAMPLES_LEAST ? "cluster" : "limit";
	return l->all.seen >= SAMPLES_LEAST ? &l->all : NULL;
}

/* The share that TENTHS of those jobs did not exceed that ran for more than RAN. */
static int64_t share_at(struct shares *s, int64_t ran, unsigned tenths)
{
	size_t n = s ? kept(s) : 0, first = 0;

	while (first < n && s->permille[first] <= ran)
		first++;
	return first < n ? s->permille[first + (n - first - 1) * tenths / 10] : 1000;
}

/* ---- jobs and the nodes that they hold, or will ---- */

struct member {
	const Mu__JobRow *job;
	const char *basis;
	char **node;
	size_t nodes;
	int64_t by_limit;      /* when its limit ends it, as planned */
	int64_t early, likely; /* starts, of one that waits; ends, of one that runs */
	int64_t end_early, end_likely;
};

static void expand(struct cli_forecast *l, struct member *m, const char *list)
{
	if (list && *list && mu_hostlist_expand(list, NODES_MAX, &l->arena, &m->node, &m->nodes, NULL))
		m->nodes = 0;
}

static int64_t limit_usec(const Mu__JobRow *j)
{
	return j->time_limit_sec > 0 ? j->time_limit_sec * 1000000 : 365 * DAY_USEC;
}

static void running(struct cli_forecast *l, struct member *m, int64_t now)
{
	const Mu__JobRow *j = m->job;
	struct shares *s = shares_of(l, j, &m->basis);
	int64_t limit = limit_usec(j), ran = (now - j->start_usec) / (limit / 1000 ? limit / 1000 : 1);

	m->by_limit = j->start_usec + limit;
	m->end_early = j->start_usec + limit / 1000 * share_at(s, ran, 1);
	m->end_likely = j->start_usec + limit / 1000 * share_at(s, ran, 5);
	m->end_early = m->end_early > now ? m->end_early : now;
	m->end_likely = m->end_likely > now ? m->end_likely : now;
	expand(l, m, j->node_list);
}

static bool meet(const struct member *a, const struct member *b)
{
	for (size_t i = 0; i < a->nodes; i++)
		for (size_t k = 0; k < b->nodes; k++)
			if (strcmp(a->node[i], b->node[k]) == 0)
				return true;
	return false;
}

/* One that waits: those before it on its planned nodes that must be over by then end as they are used to. */
static void waiting(struct cli_forecast *l, struct member *m, const struct member *before, size_t count, int64_t now)
{
	const Mu__JobRow *j = m->job;
	int64_t plan = j->plan_start_usec, limit = limit_usec(j);
	bool any = false;

	m->early = m->likely = now;
	expand(l, m, j->plan_nodes);
	for (size_t i = 0; i < count; i++) {
		if (before[i].by_limit > plan + NEAR_USEC || !meet(m, &before[i]))
			continue;
		any = true;
		m->early = before[i].end_early > m->early ? before[i].end_early : m->early;
		m->likely = before[i].end_likely > m->likely ? before[i].end_likely : m->likely;
	}
	if (!any || m->likely > plan)
		m->likely = plan;
	if (!any || m->early > m->likely)
		m->early = any ? m->likely : plan;
	struct shares *s = shares_of(l, j, &m->basis);
	m->by_limit = plan + limit;
	m->end_early = m->early + limit / 1000 * share_at(s, 0, 1);
	m->end_likely = m->likely + limit / 1000 * share_at(s, 0, 5);
}

static int by_plan(const void *a, const void *b)
{
	const Mu__JobRow *x = *(Mu__JobRow *const *)a, *y = *(Mu__JobRow *const *)b;

	if (x->plan_start_usec != y->plan_start_usec)
		return x->plan_start_usec < y->plan_start_usec ? -1 : 1;
	return (x->id > y->id) - (x->id < y->id);
}

static void queued(void *arg, struct mu_view bytes)
{
	struct cli_forecast *l = arg;
	Mu__JobRow *j = (Mu__JobRow *)mu_pb_unpack(&mu__job_row__descriptor, bytes.data, bytes.len, &l->arena);

	l->broken = l->broken || !j;
	if (!j || !((j->state == JOB_RUNNING && j->start_usec) || (j->state == JOB_PENDING && j->plan_start_usec)))
		return;
	if (l->jobs == l->cap) {
		Mu__JobRow **more = mu_arena_alloc(&l->arena, (2 * l->cap + 256) * sizeof *more);
		if (l->jobs)
			memcpy(more, l->job, l->jobs * sizeof *more);
		l->job = more;
		l->cap = 2 * l->cap + 256;
	}
	l->job[l->jobs++] = j;
}

/* Those that run end first; then each that waits, by its plan, ends before the next. */
static void foresee(struct cli_forecast *l, int64_t now)
{
	struct member *m = mu_arena_alloc(&l->arena, (l->jobs + 1) * sizeof *m);
	size_t members = 0, plans = 0;

	memset(m, 0, (l->jobs + 1) * sizeof *m);
	l->start = mu_arena_alloc(&l->arena, (l->jobs + 1) * sizeof *l->start);
	for (size_t i = 0; i < l->jobs; i++) {
		if (l->job[i]->state == JOB_PENDING) {
			l->job[plans++] = l->job[i];
			continue;
		}
		m[members].job = l->job[i];
		running(l, &m[members++], now);
	}
	if (plans)
		qsort(l->job, plans, sizeof *l->job, by_plan);
	for (size_t i = 0; i < plans; i++, members++) {
		struct cli_start *s = &l->start[l->starts++];

		m[members].job = l->job[i];
		waiting(l, &m[members], m, members, now);
		*s = (struct cli_start){l->job[i], m[members].early, m[members].likely, m[members].basis};
		mu_map_put_u64(&l->by_id, s->job->id, s);
	}
}

int cli_forecast_new(struct cli *c, int64_t days, struct cli_forecast **ret, struct mu_err *err)
{
	struct cli_forecast *l = calloc(1, sizeof *l);
	Mu__Query queue = MU__QUERY__INIT, past = MU__QUERY__INIT;

	if (!l)
		abort();
	queue.has_what = queue.has_slim = queue.slim = 1;
	queue.what = MU__WHAT__WHAT_JOBS;
	int rc = cli_query(c, &queue, queued, l, err);
	int64_t now = c->now_usec;

	past.has_what = past.has_from_usec = past.has_slim = past.slim = 1;
	past.what = MU__WHAT__WHAT_ACCT;
	past.from_usec = now - days * DAY_USEC;
	if (!rc)
		rc = cli_query(c, &past, learn, l, err);
	if (!rc && l->broken)
		rc = mu_fail(err, MU_EPROTO, "Malformed row in the controller's reply");
	if (rc) {
		cli_forecast_free(l);
		return rc;
	}
	foresee(l, now);
	*ret = l;
	return 0;
}

struct cli_forecast *cli_forecast_free(struct cli_forecast *f)
{
	if (!f)
		return NULL;
	mu_map_clear(&f->user);
	mu_map_clear(&f->account);
	mu_map_clear(&f->by_id);
	mu_arena_free(&f->arena);
	free(f);
	return NULL;
}

const struct cli_start *cli_forecast_next(const struct cli_forecast *f, size_t index)
{
	return index < f->starts ? &f->start[index] : NULL;
}

const struct cli_start *cli_forecast_of(const struct cli_forecast *f, uint32_t id)
{
	return mu_map_get_u64(&f->by_id, id);
}

/* ---- the list ---- */

static void print_start(const struct cli *c, const struct cli_start *s, bool json)
{
	char early[32], likely[32], plan[32];
	struct mu_buf id MU_CLEANUP(mu_buf_free) = {0};
	const Mu__JobRow *j = s->job;

	cli_job_name(j, &id);
	mu_date_print(s->early_usec, &cli_zone, early);
	mu_date_print(s->likely_usec, &cli_zone, likely);
	mu_date_print(j->plan_start_usec, &cli_zone, plan);
	if (json) {
		MU_CLEANUP(mu_buf_free) struct mu_buf line = {0};
		struct mu_json writer = json_line(&line);

		json_unsigned(&writer, "job", j->id);
		json_number(&writer, "early_usec", s->early_usec);
		json_number(&writer, "likely_usec", s->likely_usec);
		json_number(&writer, "planned_usec", j->plan_start_usec);
		json_text(&writer, "basis", s->basis);
		fputs(json_line_end(&writer), c->out);
	} else {
		fprintf(c->out, "%14s %9.9s %10.10s %19s %19s %19s %s\n", (char *)id.data, j->user ? j->user : "",
		       j->account ? mu_mask_string(j->account) : "", early,
		       likely, plan, s->basis);
	}
}

static int list(struct cli *c, int64_t days, const char *words, bool json, struct mu_err *err)
{
	struct cli_forecast *f;
	const struct cli_start *s;
	struct event_jobs jobs;

	if (event_jobs_parse(c, &words, words ? 1 : 0, &jobs, err))
		return MU_EJOBID;
	struct cli_job_id *ids = mu_arena_alloc(&c->arena, (jobs.count + 1) * sizeof *ids);

	for (size_t i = 0; i < jobs.count; i++)
		if (cli_job_id_parse(&c->arena, jobs.word[i], &ids[i], err))
			return MU_EJOBID;
	int rc = cli_forecast_new(c, days, &f, err);

	if (rc)
		return rc;
	if (!json)
		fprintf(c->out, "%14s %9s %10s %19s %19s %19s %s\n", "JOBID", "USER", "ACCOUNT", "EARLIEST", "LIKELY", "PLANNED", "BASIS");
	for (size_t i = 0; (s = cli_forecast_next(f, i)); i++) {
		if (cli_job_named(&c->arena, (Mu__JobRow *)s->job, ids, jobs.count))
			print_start(c, s, json);
	}
	cli_forecast_free(f);
	return 0;
}

/* ---- how good forecasts were ---- */

struct score {
	size_t told, kept; /* jobs that were told a start; that started by then */
	int64_t error[SCORED_MAX]; /* seconds behind the first planned start; before it: negative */
};

static int by_error(const void *a, const void *b)
{
	int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;

	return (x > y) - (x < y);
}

/* The first start that the job was told before it started, against what came of it. */
static int score_job(struct cli *c, const Mu__JobRow *j, struct score *s, struct mu_err *err)
{
	Mu__Query ask = MU__QUERY__INIT;
	void **rows;
	size_t n;
	uint32_t id = j->id;

	ask.has_what = 1;
	ask.what = MU__WHAT__WHAT_MOMENTS;
	ask.job = &id;
	ask.n_job = 1;
	int rc = cli_query_all(c, &ask, &mu__moment__descriptor, &rows, &n, err);
	for (size_t i = 0; i < n && !rc; i++) {
		const Mu__Moment *m = rows[i];
		if (!m->job || m->job->state != JOB_PENDING || !m->job->plan_start_usec || m->time_usec >= j->start_usec)
			continue;
		int64_t error = (j->start_usec - m->job->plan_start_usec) / 1000000;
		s->error[s->told++] = error;
		s->kept += error <= 0;
		break;
	}
	return rc;
}

static int by_start(const void *a, const void *b)
{
	const Mu__HistRow *x = *(Mu__HistRow *const *)a, *y = *(Mu__HistRow *const *)b;

	return (x->job->start_usec < y->job->start_usec) - (x->job->start_usec > y->job->start_usec);
}

static void put_error(const struct cli *c, const char *what, int64_t sec)
{
	char span[32];

	mu_span_print(sec < 0 ? -sec : sec, 0, span);
	fprintf(c->out, "  %s: %s %s\n", what, span,
	       sec < 0 ? "before the planned start"
	       : sec   ? "after the planned start"
		       : "(on time)");
}

static int score(struct cli *c, int64_t from, bool json, struct mu_err *err)
{
	struct score *s = mu_arena_alloc(&c->arena, sizeof *s);
	Mu__Query ask = MU__QUERY__INIT;
	void **rows;
	size_t n, started = 0;

	memset(s, 0, sizeof *s);
	ask.has_what = ask.has_from_usec = ask.has_slim = ask.slim = 1;
	ask.what = MU__WHAT__WHAT_ACCT;
	ask.from_usec = from;
	int rc = cli_query_all(c, &ask, &mu__hist_row__descriptor, &rows, &n, err);
	for (size_t i = 0; i < n && !rc; i++) {
		const Mu__HistRow *row = rows[i];
		if (row->job && row->job->start_usec >= from)
			rows[started++] = rows[i];
	}
	if (started)
		qsort(rows, started, sizeof *rows, by_start);
	started = started < SCORED_MAX ? started : SCORED_MAX;
	for (size_t i = 0; i < started && !rc; i++)
		rc = score_job(c, ((Mu__HistRow *)rows[i])->job, s, err);
	if (rc)
		return rc;
	if (s->told)
		qsort(s->error, s->told, sizeof *s->error, by_error);
	int64_t median = s->told ? s->error[s->told / 2] : 0, late = s->told ? s->error[s->told * 9 / 10] : 0;
	if (json) {
		MU_CLEANUP(mu_buf_free) struct mu_buf line = {0};
		struct mu_json j = json_line(&line);

		json_unsigned(&j, "started", started);
		json_unsigned(&j, "told", s->told);
		json_unsigned(&j, "kept", s->kept);
		json_number(&j, "median_sec", median);
		json_number(&j, "ninth_tenth_sec", late);
		fputs(json_line_end(&j), c->out);
		return 0;
	}
	fprintf(c->out, "%zu jobs started; %zu had a planned start time, %zu of them started by then\n", started,
	       s->told, s->kept);
	if (s->told) {
		put_error(c, "median", median);
		put_error(c, "90th percentile", late);
	}
	return 0;
}

/* ---- the command ---- */

int muster_forecast(struct cli *c, size_t count, char **words)
{
	const char *scored = NULL, *from = NULL, *days = NULL, *json = NULL;
	const struct muster_word options[] = {{"score", MUSTER_FLAG, &scored},
					      {"from", MUSTER_VALUE, &from},
					      {"days", MUSTER_VALUE, &days},
					      {"json", MUSTER_FLAG, &json}};
	struct mu_err err = {0};
	int64_t since = 0, back = CLI_FORECAST_DAYS;
	int left = muster_words(c, count, words, options, sizeof options / sizeof *options), rc = 0;

	if (left < 0)
		return 1;
	if (left > 1 || (left && scored)) {
		cli_error(c, "usage: muster forecast [JOBS] [--days N] [--json] | --score [--from TIME] [--json]");
		return 1;
	}
	if (days)
		rc = mu_number_parse("--days", days, 1, 3660, &back, &err);
	if (!rc && from && mu_moment_parse(from, cli_now_usec(), &cli_zone, &since, NULL))
		rc = mu_fail(&err, MU_EINVAL, "Invalid time specification: \"%s\" for --from", from);
	if (!since)
		since = cli_now_usec() - back * DAY_USEC;
	if (!rc)
		rc = scored ? score(c, since, json != NULL, &err) : list(c, back, left ? words[0] : NULL, json != NULL, &err);
	if (rc)
		cli_error(c, "%s", err.text);
	return rc != 0;
}
