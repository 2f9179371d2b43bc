/* query/read/quotas.c: see quotas.h. */
#include "query/read/quotas.h"

#include "query/read/partial_state.h"
#include "query/read/redact.h"
#include "query/store/past.h"
#include "sched/quota_report.h"

enum { FOUND = ANSWER_FULL + 1 };

static int find_quota(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	return pick_bytes(pick_bytes(row, PB_AssocRow_limits), PB_Limits_quota_tres).len ? FOUND : 0;
}

int quotas_open(struct answer *a, struct quotas *ret)
{
	struct source *source = &a->source;
	int code = source_each(source, SCH_ROW_ASSOC, (struct mu_view){0}, (struct mu_view){0}, find_quota,
			       NULL, a->err);

	*ret = (struct quotas){.answer = a};
	if (code != FOUND)
		return code;
	if (source->past) {
		ret->ledger = sch_quota_report(source->past->state, a->arena);
		return 0;
	}
	if (source->has_live || source->has_past_rows) {
		ret->partial = sch_state_new();
		code = partial_state_for_quotas(source, ret->partial, a->err);
		if (!code)
			ret->ledger = sch_quota_report(ret->partial, a->arena);
		return code;
	}
	code = view__past_get(source->v, source->pos, &ret->past, a->err);
	if (!code)
		ret->ledger = sch_quota_report(ret->past->state, a->arena);
	return code;
}

void quotas_close(struct quotas *q)
{
	mu_map_clear(&q->by_account);
	if (q->partial)
		sch_state_free(q->partial);
	if (q->past)
		view__past_put(q->answer->source.v, q->past);
}

struct use_list {
	Mu__QuotaUse **use;
	size_t count;
};

size_t quotas_of_account(struct quotas *q, const char *account, Mu__QuotaUse ***ret)
{
	if (!q->ledger || !account)
		return 0;
	struct use_list *list = mu_map_get_str(&q->by_account, account);

	if (!list) {
		list = mu_arena_alloc(q->answer->arena, sizeof *list);
		list->count = sch_quota_report_account(q->ledger, account, &list->use);
		list->count = query_redact_quotas(&q->answer->rights, list->use, list->count);
		mu_map_put_str(&q->by_account, account, list);
	}
	*ret = list->use;
	return list->count;
}

void quotas_describe_job(struct quotas *q, Mu__JobRow *job)
{
	const struct query_rights *rights = &q->answer->rights;
	enum sch_quota_standing standing = sch_quota_report_job(q->ledger, job->id);
	bool is_visible = job->uid == rights->caller.uid || query_sees_usage(rights, job->account, NULL);

	job->has_borrowing = standing != SCH_QUOTA_NOT_COUNTED && is_visible;
	job->borrowing = standing == SCH_QUOTA_BORROWING && is_visible;
	job->n_quota = job->assoc ? quotas_of_account(q, job->account, &job->quota) : 0;
}

int answer_quotas(struct answer *a)
{
	MU_CLEANUP(quotas_close) struct quotas quotas = {0};
	struct mu_view after = answer_page_key(a);
	Mu__QuotaUse **uses = NULL;
	int code = quotas_open(a, &quotas);

	if (code)
		return code;
	size_t count = sch_quota_report_all(quotas.ledger, &uses);

	for (size_t i = after.len == sizeof(uint32_t) ? mu_get_be32(after.data) : 0; i < count; i++) {
		uint8_t key[sizeof(uint32_t)];

		mu_put_be32(key, (uint32_t)i + 1);
		if (answer_add_message(a, &uses[i]->base, key, sizeof key))
			return ANSWER_FULL;
	}
	return 0;
}
