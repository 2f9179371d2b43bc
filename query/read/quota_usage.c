/* query/read/quota_usage.c: see quota_usage.h. */
#include "query/read/quota_usage.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "proto/schema/pb.h"
#include "proto/value/states.h"
#include "query/read/acct.h"
#include "query/read/moment.h"
#include "query/read/private.h"
#include "query/read/quotas.h"
#include "query/read/usage.h"
#include "query/read/usage_row.h"
#include "query/store/keep.h"
#include "sched/quota_totals.h"

#define SEC INT64_C(1000000)
enum { ROW_KIND = 9 };

struct account {
	Mu__UsageRow row;
	struct mu_buf waits; /* uint32_t */
};

/* The part of a job record that lies in the window. */
struct run {
	struct account *account;
	int64_t from_sec, to_sec;
	Mu__TresCount **held;
	size_t held_count;
};

struct reclaimed_run {
	struct account *account;
	uint32_t job, attempt, checkpoint_sec;
	int64_t submit_usec;
};

/* A log entry that may have changed the effective quotas. */
struct change {
	int64_t sec;
	uint64_t pos;
	bool of_accounts; /* otherwise of the nodes */
};

struct report {
	struct answer *answer;
	int64_t from_sec, to_sec;
	struct mu_map accounts; /* by name */
	struct mu_map holdings; /* a packed UsageRow -> the same unpacked; most jobs hold what others did */
	struct mu_buf runs, reclaimed, changes;
};

static void report_done(struct report *r)
{
	const uint8_t *key = NULL;
	size_t len = 0;

	for (struct account *account;
	     (account = mu_map_seek(&r->accounts, key, len, key != NULL, &key, &len));)
		mu_buf_free(&account->waits);
	mu_map_clear(&r->accounts);
	mu_map_clear(&r->holdings);
	mu_buf_free(&r->runs);
	mu_buf_free(&r->reclaimed);
	mu_buf_free(&r->changes);
}

static struct account *account_named(struct report *r, const char *name)
{
	if (!name || !*name)
		name = "root";
	struct account *account = mu_map_get_str(&r->accounts, name);

	if (account)
		return account;
	account = mu_arena_alloc(r->answer->arena, sizeof *account);
	mu__usage_row__init(&account->row);
	account->row.account = mu_arena_strdup(r->answer->arena, name);
	mu_map_put_str(&r->accounts, name, account);
	return account;
}

/* An empty answer to QUERY with an operator's rights. It borrows the source of A. */
static Mu__Query window_query(const struct report *r)
{
	Mu__Query query = MU__QUERY__INIT;

	query.from_usec = r->answer->query->from_usec;
	query.to_usec = r->answer->query->to_usec;
	query.duplicates = true;
	return query;
}

/* ---- jobs ---- */

/* What JOB held at any one moment, in `used`. */
static const Mu__UsageRow *holding_of(struct report *r, const Mu__JobRow *job, struct mu_arena *scratch)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};
	struct mu_arena *arena = r->answer->arena;

	mu_pb_pack(&usage_of_one_second(job, scratch)->base, &packed);
	mu_buf_add(&packed, "", 1); /* A key must not be empty. */
	Mu__UsageRow *row = mu_map_get(&r->holdings, packed.data, packed.len);

	if (!row) {
		row = (Mu__UsageRow *)mu_pb_unpack(&mu__usage_row__descriptor,
						   mu_arena_dup(arena, packed.data, packed.len),
						   packed.len - 1, arena);
		mu_map_put(&r->holdings, packed.data, packed.len, row);
	}
	return row;
}

static void add_times(struct report *r, Mu__TresCount ***list, size_t *count, const Mu__UsageRow *holding,
		      int64_t sec)
{
	for (size_t i = 0; i < holding->n_used; i++)
		usage_add(r->answer->arena, list, count, holding->used[i]->name,
			  sec * holding->used[i]->count);
}

static bool is_in_window(const struct report *r, int64_t usec)
{
	return usec && usec / SEC >= r->from_sec && usec / SEC < r->to_sec;
}

static void note_wait(struct account *account, const Mu__JobRow *job)
{
	int64_t since_usec = job->eligible_usec ? job->eligible_usec : job->submit_usec;
	uint32_t sec = (uint32_t)MAX(job->start_usec / SEC - since_usec / SEC, 0);

	mu_buf_add(&account->waits, &sec, sizeof sec);
}

static int take_record(struct answer *a, struct mu_view record)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	struct report *r = a->each_arg;
	struct mu_view packed = pick_bytes(record, PB_HistRow_job);

	if (!pick_number(packed, PB_JobRow_start_usec))
		return 0;
	const Mu__JobRow *job =
	    (Mu__JobRow *)mu_pb_unpack(&mu__job_row__descriptor, packed.data, packed.len, &scratch);

	if (!job)
		return mu_fail(a->err, MU_ECORRUPT, "a job record of the query database cannot be decoded");
	struct account *account = account_named(r, job->account);
	const Mu__UsageRow *holding = holding_of(r, job, &scratch);
	struct run run = {.account = account,
			  .from_sec = MAX(job->start_usec / SEC, r->from_sec),
			  .to_sec = job->end_usec ? MIN(job->end_usec / SEC, r->to_sec) : r->to_sec,
			  .held = holding->used,
			  .held_count = holding->n_used};
	bool continues_resized_run = job->resize_usec == job->start_usec;
	int64_t used_sec = 0;
	int code = usage_held_sec(a, job, r->from_sec, r->to_sec, &used_sec);

	add_times(r, &account->row.used, &account->row.n_used, holding, used_sec);
	if (is_in_window(r, job->start_usec) && !continues_resized_run)
		note_wait(account, job);
	if (run.from_sec < run.to_sec && !(job->reservation && *job->reservation))
		mu_buf_add(&r->runs, &run, sizeof run);
	if (job->state == JOB_PREEMPTED && job->reclaimed_for && is_in_window(r, job->end_usec)) {
		struct reclaimed_run reclaimed = {account, job->id, job->attempt, job->checkpoint_sec,
						  job->submit_usec};

		mu_buf_add(&r->reclaimed, &reclaimed, sizeof reclaimed);
	}
	return code;
}

static int read_jobs(struct report *r)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__Query query = window_query(r);
	struct answer all = usage_unrestricted(r->answer, &query, &arena);

	all.each = take_record;
	all.each_arg = r;
	return answer_acct(&all);
}

static int by_start(const void *a, const void *b)
{
	const Mu__JobRow *x = *(Mu__JobRow *const *)a, *y = *(Mu__JobRow *const *)b;

	return (x->start_usec > y->start_usec) - (x->start_usec < y->start_usec);
}

/* A run that was resized has a record for each size, and the earlier ones can lie before the window. */
static int count_loss(struct report *r, const struct reclaimed_run *run)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__Query query = MU__QUERY__INIT;
	struct answer records = usage_unrestricted(r->answer, &query, &arena);
	uint32_t id = run->job;
	size_t count = 0;

	query.job = &id;
	query.n_job = 1;
	query.duplicates = query.slim = true;
	int code = answer_acct(&records);
	Mu__JobRow **sizes = mu_arena_alloc(&arena, (records.count + 1) * sizeof *sizes);

	for (size_t i = 0; i < records.count; i++) {
		struct mu_view packed =
		    pick_bytes((struct mu_view){records.row[i].data, records.row[i].len}, PB_HistRow_job);
		Mu__JobRow *job =
		    (Mu__JobRow *)mu_pb_unpack(&mu__job_row__descriptor, packed.data, packed.len, &arena);

		if (job && job->id == id && job->submit_usec == run->submit_usec &&
		    job->attempt == run->attempt && job->start_usec)
			sizes[count++] = job;
	}
	qsort(sizes, count, sizeof *sizes, by_start);
	int64_t saved_sec = run->checkpoint_sec;

	for (size_t i = 0; i < count && !code; i++) {
		int64_t sec = 0;

		code = usage_held_sec(&records, sizes[i], 0, r->to_sec, &sec);
		add_times(r, &run->account->row.lost, &run->account->row.n_lost,
			  holding_of(r, sizes[i], &arena), MAX(sec - saved_sec, 0));
		saved_sec = MAX(saved_sec - sec, 0);
	}
	return code;
}

/* ---- changes of the quotas ---- */

/* A new account needs no cut, because each part of the window is played back under its last state. */
static bool moves_quotas(const Mu__AccountsChange *change)
{
	if (change->kind_case == MU__ACCOUNTS_CHANGE__KIND_REMOVE)
		return change->remove->account || (change->remove->assoc && !change->remove->assoc->user);
	if (change->kind_case != MU__ACCOUNTS_CHANGE__KIND_ASSOC)
		return false;
	const Mu__AssocPut *put = change->assoc;

	if (put->limits && (put->limits->n_quota_tres || put->limits->n_lend_tres))
		return true;
	return put->parent && !put->create;
}

static void note_change(struct report *r, const Mu__Moment *act, struct mu_arena *arena)
{
	struct change change = {.sec = act->time_usec / SEC, .pos = act->pos};

	if (act->event == PB_Event_accounts_changed) {
		const Mu__Event *event =
		    (Mu__Event *)mu_pb_unpack(&mu__event__descriptor, act->body.data, act->body.len, arena);
		bool is_known = event && event->kind_case == MU__EVENT__KIND_ACCOUNTS_CHANGED;

		change.of_accounts = !is_known;
		for (size_t i = 0; is_known && i < event->accounts_changed->n_change; i++)
			change.of_accounts =
			    change.of_accounts || moves_quotas(event->accounts_changed->change[i]);
	}
	if (change.of_accounts || act->event == PB_Event_config_set || act->event == PB_Event_nodes_changed)
		mu_buf_add(&r->changes, &change, sizeof change);
}

static int read_changes(struct report *r)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__Query query = window_query(r);
	struct answer acts = usage_unrestricted(r->answer, &query, &arena);

	if (view__kept_usec(acts.source.v, MU_KEEP_ACTS) > query.from_usec)
		return mu_fail(
		    acts.err, MU_ENOENT,
		    "the changes of quotas in that period have expired under %s; specify a later start",
		    mu_keep_key(MU_KEEP_ACTS));
	int code = answer_acts(&acts);

	for (size_t i = 0; i < acts.count; i++) {
		const Mu__Moment *act = (Mu__Moment *)mu_pb_unpack(&mu__moment__descriptor, acts.row[i].data,
								   acts.row[i].len, &arena);

		if (act && !act->code && is_in_window(r, act->time_usec))
			note_change(r, act, &arena);
	}
	return code;
}

/* ---- playback ---- */

struct step {
	int64_t sec;
	const struct sch_quota_load *load;
	int sign;
};

/* The order within a second changes no total. */
static int by_time(const void *a, const void *b)
{
	const struct step *x = a, *y = b;

	return (x->sec > y->sec) - (x->sec < y->sec);
}

static void count_uncovered(struct report *r, const struct sch_quota_totals *totals, const struct run *run,
			    int64_t sec)
{
	Mu__UsageRow *row = &run->account->row;

	for (size_t i = 0; i < run->held_count; i++)
		if (sch_quota_totals_is_uncovered(totals, row->account, run->held[i]->name))
			usage_add(r->answer->arena, &row->uncovered, &row->n_uncovered, run->held[i]->name,
				  sec * run->held[i]->count);
}

static void add_totals(struct report *r, const struct sch_quota_totals *totals)
{
	struct mu_arena *arena = r->answer->arena;
	Mu__QuotaUse *use;
	size_t count = sch_quota_totals_get(totals, &use);

	for (size_t i = 0; i < count; i++) {
		Mu__UsageRow *row = &account_named(r, use[i].account)->row;

		usage_add(arena, &row->quota, &row->n_quota, use[i].tres, use[i].effective);
		usage_add(arena, &row->borrowed, &row->n_borrowed, use[i].tres, use[i].borrowed);
		usage_add(arena, &row->lent, &row->n_lent, use[i].tres, use[i].lent);
	}
}

static void play(struct report *r, struct sch_ledger *ledger, int64_t from_sec, int64_t to_sec)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	MU_CLEANUP(mu_map_clear) struct mu_map loads = {0};
	struct sch_quota_totals *totals = sch_quota_totals_new(ledger);
	const struct run *runs = (const struct run *)r->runs.data;

	for (size_t i = 0; i < r->runs.len / sizeof *runs; i++) {
		int64_t start_sec = MAX(runs[i].from_sec, from_sec), end_sec = MIN(runs[i].to_sec, to_sec);
		const void *key[] = {runs[i].account, runs[i].held};

		if (start_sec >= end_sec)
			continue;
		const struct sch_quota_load *load = mu_map_get(&loads, key, sizeof key);

		if (!load)
			load = sch_quota_totals_load(totals, runs[i].account->row.account, runs[i].held,
						     runs[i].held_count);
		if (!load)
			continue;
		const struct step both[] = {{start_sec, load, 1}, {end_sec, load, -1}};

		mu_map_put(&loads, key, sizeof key, (void *)load);
		mu_buf_add(&list, both, sizeof both);
		count_uncovered(r, totals, &runs[i], end_sec - start_sec);
	}
	struct step *steps = (struct step *)list.data;
	size_t count = list.len / sizeof *steps;
	int64_t now_sec = from_sec;

	if (count)
		qsort(steps, count, sizeof *steps, by_time);
	for (size_t i = 0; i < count; i++) {
		sch_quota_totals_advance(totals, steps[i].sec - now_sec);
		sch_quota_totals_hold(totals, steps[i].load, steps[i].sign);
		now_sec = steps[i].sec;
	}
	sch_quota_totals_advance(totals, to_sec - now_sec);
	add_totals(r, totals);
}

/* Plays the seconds from FROM_SEC to TO_SEC under the quotas at position POS. */
static int play_part(struct report *r, uint64_t pos, int64_t from_sec, int64_t to_sec, bool *ret_has_quotas)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct answer then = usage_unrestricted(r->answer, r->answer->query, &arena);
	struct quotas quotas;
	bool is_past = pos != then.source.pos;
	int code = 0;

	if (is_past)
		code =
		    source_open_rows(then.source.v, mu_arena_printf(&arena, "@%llu", (unsigned long long)pos),
				     &then.source, then.err);
	if (code)
		return code;
	code = quotas_open(&then, &quotas);
	*ret_has_quotas = quotas.ledger != NULL;
	if (quotas.ledger)
		play(r, quotas.ledger, from_sec, to_sec);
	quotas_close(&quotas);
	if (is_past)
		source_close(&then.source);
	return code;
}

/* Goes backwards, because a state without quotas has had none since the last change of the accounts. */
static int play_window(struct report *r)
{
	const struct source *source = &r->answer->source;
	const struct change *changes = (const struct change *)r->changes.data;
	size_t left = r->changes.len / sizeof *changes;
	uint64_t pos = source->pos;
	int64_t to_sec = r->to_sec;
	bool has_quotas = true;
	int code = 0;

	if (to_sec * SEC <= source->now_usec)
		code = view_pos_at(source->v, to_sec * SEC - 1, &pos, r->answer->err);
	while (!code && pos) {
		int64_t from_sec = left ? changes[left - 1].sec : r->from_sec;

		if (has_quotas && from_sec < to_sec)
			code = play_part(r, pos, from_sec, to_sec, &has_quotas);
		if (!left--)
			break;
		has_quotas = has_quotas || changes[left].of_accounts;
		pos = changes[left].pos - 1;
		to_sec = from_sec;
	}
	return code;
}

/* ---- the answer ---- */

static int note_account(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	struct report *r = arg;

	account_named(r, mu_arena_printf(r->answer->arena, "%.*s", (int)key.len, (const char *)key.data));
	return 0;
}

/* The figures come from other users' jobs, so PrivateData=jobs hides them too. A command adds up the accounts below each
 * one, so it must see all of those: members of an account do not. */
static bool sees_all(const struct answer *a)
{
	return !answer_hides(a, VIEW_PRIVATE_USAGE | VIEW_PRIVATE_JOBS | VIEW_PRIVATE_ACCOUNTS |
				    VIEW_PRIVATE_USERS);
}

static int send_row(struct answer *a, Mu__UsageRow *row)
{
	row->has_kind = true;
	row->kind = ROW_KIND;
	return usage_send(a, row);
}

static int send_rows(struct report *r)
{
	const uint8_t *key = NULL;
	size_t len = 0;
	int code = send_row(r->answer, &(Mu__UsageRow)MU__USAGE_ROW__INIT);

	for (struct account *account;
	     !code && (account = mu_map_seek(&r->accounts, key, len, key != NULL, &key, &len));) {
		account->row.wait_sec = (uint32_t *)account->waits.data;
		account->row.n_wait_sec = account->waits.len / sizeof(uint32_t);
		if (sees_all(r->answer) || query_coordinates(&r->answer->rights, account->row.account))
			code = send_row(r->answer, &account->row);
	}
	return code;
}

int answer_quota_usage(struct answer *a)
{
	MU_CLEANUP(report_done)
	struct report r = {.answer = a,
			   .from_sec = a->query->from_usec / SEC,
			   .to_sec = MIN(a->query->to_usec, usage_known_until_usec(a)) / SEC};
	const struct mu_view all = {0};

	if (!sees_all(a) && !a->rights.coordinated.count)
		return send_rows(&r);
	int code = source_each(&a->source, SCH_ROW_ACCOUNT, all, all, note_account, &r, a->err);

	if (!code)
		code = read_jobs(&r);
	const struct reclaimed_run *reclaimed = (const struct reclaimed_run *)r.reclaimed.data;

	for (size_t i = 0; !code && i < r.reclaimed.len / sizeof *reclaimed; i++)
		code = count_loss(&r, &reclaimed[i]);
	if (!code)
		code = read_changes(&r);
	if (!code && r.from_sec < r.to_sec)
		code = play_window(&r);
	return code ? code : send_rows(&r);
}
