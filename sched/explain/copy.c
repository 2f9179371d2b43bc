/* sched/explain/copy.c: see copy.h. */
#include "sched/explain/copy.h"

#include "proto/base/credential.h"
#include "proto/schema/pb.h"

enum { SETTLE_SLICES_MAX = 256, SLICE_STEPS = 1000000 };

struct copying {
	struct sch_state *to;
	struct mu_err *err;
	uint64_t rows;
};

static int copy_row(void *arg, const struct sch_key *key, const uint8_t *row, size_t len)
{
	struct copying *c = arg;
	c->rows++;
	/* Decisions look at neither. */
	if (key->kind == SCH_ROW_ANSWER || key->kind == SCH_ROW_STEP)
		return 0;
	return sch_load_row(c->to, key->kind, row, len, c->err);
}

struct sch_state *sch__copy(const struct sch_state *st, uint64_t *rows)
{
	struct mu_err err = {0};
	struct copying c = {.to = sch_state_new(), .err = &err};
	int rc = 0;
	for (uint8_t kind = SCH_ROW_CLUSTER; kind < SCH_ROW_KINDS && !rc; kind++)
		if (kind != SCH_ROW_ANSWER && kind != SCH_ROW_STEP)
			rc = sch_rows(st, kind, copy_row, &c);
	if (!rc)
		rc = sch_load_done(c.to, &err);
	*rows += c.rows;
	return rc ? sch_state_free(c.to) : c.to;
}

int sch__copy_apply(struct sch_state *st, Mu__Event *event, int64_t time_usec, struct sch_changes *changes,
		    struct sch_verdict *verdict, struct mu_err *err)
{
	struct sch_at at = {.pos = st->cluster->entries + 1, .time_usec = time_usec};
	struct mu_buf bytes MU_CLEANUP(mu_buf_free) = {0};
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
