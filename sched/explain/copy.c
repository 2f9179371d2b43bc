/* sched/explain/copy.c: see copy.h and sched/why.h. */
#include "sched/explain/copy.h"

#include "proto/base/credential.h"
#include "proto/schema/pb.h"
#include "sched/apply/raise_copy.h"
#include "sched/why.h"
#include "sched/outcome.h"

enum { SETTLE_SLICES_MAX = 256, SLICE_STEPS = 1000000 };

struct copying {
	struct sch_state *to;
	struct mu_err *err;
};

static int copy_row(void *arg, const struct sch_key *key, const uint8_t *row, size_t len)
{
	struct copying *c = arg;

	return sch_load_row(c->to, key->kind, row, len, c->err);
}

void sch_begin_excerpt(struct sch_state *st)
{
	st->is_excerpt = true;
	sch_digest_on_demand(st);
}

int64_t sch_load_steps(const struct sch_state *st)
{
	enum { PER_STATE = 1500, PER_NODE = 80, PER_JOB = 40, PER_ALLOCATION = 30, PER_ACCOUNTING_ROW = 30 };
	const struct sch_accounts *accounts = &st->accounts;
	size_t accounting_rows = accounts->assoc.count + accounts->user.count + accounts->account.count;
	int64_t steps =
	    PER_STATE + (int64_t)(st->jobs.count * PER_JOB + accounting_rows * PER_ACCOUNTING_ROW);

	for (uint32_t r = 0; r < st->node_count; r++)
		steps += PER_NODE + (int64_t)st->by_rank[r]->hold_count * PER_ALLOCATION;
	return steps;
}

struct sch_state *sch__copy(const struct sch_state *st)
{
	struct mu_err err = {0};
	struct copying c = {.to = sch_state_new(), .err = &err};
	int rc = 0;
	sch_begin_excerpt(c.to);
	for (uint8_t kind = SCH_ROW_CLUSTER; kind < SCH_ROW_KINDS && !rc; kind++)
		if (kind != SCH_ROW_ANSWER && kind != SCH_ROW_STEP) /* Decisions look at neither. */
			rc = sch_rows(st, kind, copy_row, &c);
	if (!rc)
		rc = sch_load_done(c.to, &err);
	if (rc)
		return sch_state_free(c.to);
	struct sch_changes changes = {0};

	sch__raise_copy(c.to, &changes);
	sch_changes_free(&changes);
	return c.to;
}

struct sch_state *sch__copy_within(const struct sch_state *st, int64_t *steps_left)
{
	int64_t steps = sch_load_steps(st) * 3 / 2; /* The rows are packed first. */

	if (steps > *steps_left / 2)
		return NULL;
	*steps_left -= steps;
	return sch__copy(st);
}

int sch__copy_apply(struct sch_state *st, Mu__Event *event, int64_t time_usec, struct sch_changes *changes,
		    struct sch_verdict *verdict, struct mu_err *err)
{
	struct sch_at at = {.pos = st->cluster->entries + 1, .time_usec = time_usec};
	struct mu_buf bytes MU_CLEANUP(mu_buf_free) = {0};
	sch_add_outcome(st, event, &st->scratch->read);
	mu_pb_pack(&event->base, &bytes);
	int rc = sch_evolve(st, &at, bytes.data, bytes.len, verdict, changes, err);
	sch_entry_done(st, at.pos, at.time_usec, changes);
	return rc;
}

int sch__copy_fold(struct sch_state *st, Mu__Event *event, struct sch_changes *changes,
		   struct mu_err *ret_err)
{
	struct sch_verdict verdict = {0};
	struct mu_err err = {0};
	int rc = sch__copy_apply(st, event, st->cluster->now_usec, changes, &verdict, &err);
	sch_changes_reset(changes);
	if (ret_err && (rc || verdict.code))
		mu_fail(ret_err, rc ? rc : verdict.code, "%s", rc ? err.text : verdict.text);
	return rc ? rc : verdict.code;
}

void sch__copy_settle(struct sch_state *st, struct sch_changes *changes)
{
	struct mu_arena arena = {0};
	Mu__Event *event = NULL;
	Mu__Author leader = MU__AUTHOR__INIT;
	leader.verifier = mu_credential_name(MU_CREDENTIAL_CONTROLLER);
	for (int i = 0; i < SETTLE_SLICES_MAX && sch_wants_decide(st); i++) {
		if (sch_decide(st, SLICE_STEPS, &arena, &event) || !event)
			break;
		event->author = &leader;
		if (sch__copy_fold(st, event, changes, NULL))
			break;
		mu_arena_reset(&arena);
	}
	mu_arena_free(&arena);
}
