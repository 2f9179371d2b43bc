/* query/read/shares.c: answers that are computed, not stored: shares and priorities. For the present they come from
 * a partial state, whose cost does not grow with the queue. A past moment, and the priorities of all jobs, take a whole
 * state, which pages of one answer and askers at one position share. */
#include "query/read/shares.h"

#include <string.h>
#include <strings.h>

#include "proto/value/states.h"
#include "query/read/job_walk.h"
#include "query/read/members.h"
#include "query/read/partial_state.h"
#include "query/read/quotas.h"
#include "query/store/past.h"
#include "sched/budgets.h"
#include "sched/partial.h"

enum { JOBS_PER_PAGE = 20000, BUDGET_USERS_MAX = 100 };

static int add_message(struct answer *a, const ProtobufCMessage *m, uint32_t key)
{
	uint8_t bytes[4];

	mu_put_be32(bytes, key);
	return answer_add_message(a, m, bytes, sizeof bytes);
}

static uint32_t page_from(const struct answer *a)
{
	return a->query->after_key.len == 4 ? mu_get_be32(a->query->after_key.data) : 0;
}

static bool any_of(char *const *list, size_t n, const char *word)
{
	for (size_t i = 0; i < n; i++)
		if (word && strcmp(list[i], word) == 0)
			return true;
	return n == 0;
}

/* Commands read these from the first row, which is the root's unless that is hidden. */
static void add_decay_settings(const struct sch_state *st, Mu__ShareRow *row, struct mu_arena *arena)
{
	Mu__ShareRow *root;

	if (sch_explain_share(st, 0, arena, &root))
		return;
	row->has_half_life_usec = row->has_reset_usec = row->has_next_reset_usec = row->has_now_usec = 1;
	row->half_life_usec = root->half_life_usec;
	row->reset_usec = root->reset_usec;
	row->next_reset_usec = root->next_reset_usec;
	row->now_usec = root->now_usec;
}

static bool names_account(const Mu__Query *q, struct mu_view account)
{
	for (size_t i = 0; i < q->n_account; i++)
		if (strlen(q->account[i]) == account.len &&
		    strncasecmp(q->account[i], (const char *)account.data, account.len) == 0)
			return true;
	return q->n_account == 0;
}

/* The query may name accounts and users. With slim, it asks for no account for its own sake. */
static bool share_asked(void *arg, const struct assoc_names *assoc)
{
	const Mu__Query *q = ((const struct answer *)arg)->query;

	if (!names_account(q, assoc->account))
		return false;
	return assoc->user.len ? answer_any_text(q->user, q->n_user, assoc->user) : !q->slim;
}

struct share_listing {
	struct answer *a;
	const struct sch_state *st;
	const struct assoc_subset *subset;
	struct quotas quotas;
};

static struct mu_view view_of(const char *text)
{
	return (struct mu_view){(const uint8_t *)text, text ? strlen(text) : 0};
}

/* The accounts above a row go with it, so that a command can draw the tree. */
static bool wants_share(void *arg, const Mu__AssocRow *row)
{
	struct share_listing *l = arg;
	struct assoc_names names = {row->id, view_of(row->account), view_of(row->user)};
	bool asked = names.user.len ? share_asked(l->a, &names) : assoc_subset_leads_to(l->subset, row->account);

	return asked && query_sees_usage(&l->a->rights, row->account, row->user) &&
	       query_sees_association(&l->a->rights, row->account, row->user);
}

static void add_budgets(const struct share_listing *l, Mu__ShareRow *row)
{
	size_t visible = 0;

	sch_explain_budgets(l->st, row, l->a->arena);
	for (size_t i = 0; i < row->n_budget; i++)
		if (query_sees_usage(&l->a->rights, row->budget[i]->account, row->budget[i]->user))
			row->budget[visible++] = row->budget[i];
	row->n_budget = visible;
}

static int take_share(void *arg, uint32_t number, Mu__ShareRow *row)
{
	struct share_listing *l = arg;

	if (number && !l->a->count && !page_from(l->a))
		add_decay_settings(l->st, row, l->a->arena);
	row->has_with_budgets = row->with_budgets = l->a->query->with_budgets;
	if (!row->user || !*row->user)
		row->n_quota = quotas_of_account(&l->quotas, row->account, &row->quota);
	else if (l->a->query->with_budgets)
		add_budgets(l, row);
	if (row->n_quota && strcmp(row->quota[0]->account, row->account) != 0)
		row->n_quota = 0; /* It is that of an account above. */
	return add_message(l->a, &row->base, number + 1);
}

static int add_shares(struct answer *a, const struct sch_state *st, const struct assoc_subset *subset)
{
	struct share_listing l = {.a = a, .st = st, .subset = subset};
	int code = a->query->with_quotas ? quotas_open(a, &l.quotas) : 0;

	if (!code)
		code = sch_explain_shares(st, page_from(a), &(struct sch_share_visitor){wants_share, take_share, &l});
	quotas_close(&l.quotas);
	return code;
}

static bool job_asked(const struct answer *a, uint32_t id)
{
	for (size_t i = 0; i < a->query->n_job; i++)
		if (a->query->job[i] == id)
			return true;
	return a->query->n_job == 0;
}

static bool wanted(const struct answer *a, const Mu__PriorityRow *row)
{
	const Mu__Query *q = a->query;
	bool uid = q->n_user ? any_of(q->user, q->n_user, row->user) : q->n_uid == 0;

	for (size_t i = 0; i < q->n_uid && !uid; i++)
		uid = q->uid[i] == row->uid;
	return uid && job_asked(a, row->job) && any_of(q->partition, q->n_partition, row->partition) &&
	       any_of(q->account, q->n_account, row->account) && answer_may_see(a, row->uid, row->account);
}

/* The rows of one job stay on one page. */
static int add_priorities_of(struct answer *a, const struct sch_state *st, uint32_t id, struct mu_arena *scratch)
{
	size_t count = a->count, limit = a->limit;
	Mu__PriorityRow *row;
	int code = 0;

	for (uint32_t i = 0; !code && !sch_explain_priority(st, id, i, scratch, &row); i++) {
		a->limit = a->count > count ? SIZE_MAX : limit;
		if (wanted(a, row))
			code = add_message(a, &row->base, id);
	}
	a->limit = limit;
	mu_arena_reset(scratch);
	return code;
}

static int add_priorities(struct answer *a, const struct sch_state *st)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	int code = 0;

	for (uint32_t id = sch_next_waiting(st, page_from(a)); id && !code; id = sch_next_waiting(st, id))
		if (job_asked(a, id))
			code = add_priorities_of(a, st, id, &scratch);
	return code;
}

/* The IDs of a page of pending jobs, ascending. */
struct pending {
	uint32_t *id;
	size_t count;
};

static int add_pending(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	struct pending *p = arg;

	if (key.len != 4 || pick_number(row, PB_JobRow_state) != JOB_PENDING)
		return 0;
	if (p->count == JOBS_PER_PAGE)
		return ANSWER_FULL;
	p->id[p->count++] = mu_get_be32(key.data);
	return 0;
}

/* 0, or ANSWER_FULL if more follow. */
static int find_pending(struct answer *a, struct pending *ret)
{
	static const uint32_t pending = JOB_PENDING;
	MU_CLEANUP(mu_map_clear) struct mu_map asked = {0};
	int code = 0;

	ret->id = mu_arena_reserve(a->arena, JOBS_PER_PAGE * sizeof *ret->id);
	if (!a->query->n_job)
		return answer_each_job(a, &pending, 1, answer_page_key(a), add_pending, ret);
	for (size_t i = 0; i < a->query->n_job; i++)
		mu_map_put_u64(&asked, a->query->job[i], a);
	for (uint64_t id = page_from(a); !code && mu_map_next_u64(&asked, id + 1, &id);) {
		uint8_t bytes[4];
		struct mu_view key = {bytes, sizeof bytes}, row;

		mu_put_be32(bytes, (uint32_t)id);
		if (live_get(&a->source.live, SCH_ROW_JOB, key, &row))
			code = add_pending(ret, key, row, a->err);
	}
	return code;
}

static int add_some_priorities(struct answer *a, struct sch_state *st)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	struct pending p = {0};
	int code = find_pending(a, &p);
	bool more = code == ANSWER_FULL;
	uint8_t last[4];

	if ((code && !more) || !p.count)
		return code;
	code = partial_state_for_priorities(&a->source, p.id, p.count, st, a->err);
	for (size_t i = 0; i < p.count && !code; i++)
		code = add_priorities_of(a, st, p.id[i], &scratch);
	mu_put_be32(last, p.id[p.count - 1]);
	if (!code && more)
		answer_cut(a, last, sizeof last);
	return code;
}

/* SUBSET is NULL for priorities. */
static int from_partial_state(struct answer *a, struct assoc_subset *subset)
{
	struct sch_state *st = sch_state_new();
	int code = subset ? partial_state_for_shares(&a->source, subset, a->query->with_budgets, st, a->err)
			  : add_some_priorities(a, st);

	if (!code && subset)
		code = add_shares(a, st, subset);
	sch_state_free(st);
	return code;
}

static int from_whole_state(struct answer *a, const struct assoc_subset *subset)
{
	struct view_past *past = a->source.past, *held = past;
	int code = past ? 0 : view__past_get(a->source.v, a->source.pos, &past, a->err);

	if (code)
		return code;
	a->source.past = past; /* Quotas need it too, and a thread can hold it only once. */
	code = subset ? add_shares(a, past->state, subset) : add_priorities(a, past->state);
	a->source.past = held;
	if (!held)
		view__past_put(a->source.v, past);
	return code;
}

int answer_computed(struct answer *a)
{
	const Mu__Query *q = a->query;

	if (q->what == MU__WHAT__WHAT_PRIORITY) {
		bool names_jobs = q->n_job || q->n_uid || q->n_user || q->n_account;

		return a->source.has_live && names_jobs ? from_partial_state(a, NULL) : from_whole_state(a, NULL);
	}
	if (q->with_budgets && (!q->n_user || q->n_user > BUDGET_USERS_MAX))
		return mu_fail(a->err, MU_EINVAL, "budgets were requested for %zu users; name 1 to %d", q->n_user,
			       BUDGET_USERS_MAX);
	MU_CLEANUP(assoc_subset_done)
	struct assoc_subset subset = {.wants = share_asked, .arg = a, .with_siblings = true};
	int code = assoc_subset_choose(&subset, &a->source, a->err);

	if (code)
		return code;
	return a->source.has_live ? from_partial_state(a, &subset) : from_whole_state(a, &subset);
}
