/* sched/state/access.c: see access.h and sched/access.h. */
#include "sched/state/access.h"

#include "proto/base/credential.h"
#include "proto/base/min_max.h"
#include "sched/access.h"
#include "sched/record/numbered.h"
#include "sched/state/digest.h"

/* A controller may have accepted a token that is dated so far ahead of the log's time: the clocks of the controllers
 * differ by up to 5 s. */
enum { DATE_AHEAD_SEC = MU_TOKEN_AHEAD_SEC + 5 };

const Mu__AccessRow *sch_access(const struct sch_state *st, uint32_t uid)
{
	return sch__numbered_row(st, SCH_ROW_ACCESS, uid);
}

const Mu__AccessRow *sch_next_access(const struct sch_state *st, uint64_t from)
{
	const struct sch_numbered *n = mu_map_next_u64(sch__numbered_map(st, SCH_ROW_ACCESS), from, &from);

	return n ? (const Mu__AccessRow *)n->row : NULL;
}

bool sch_next_active_user(const struct sch_state *st, uint64_t from, uint32_t *ret_uid)
{
	if (!mu_map_next_u64(&st->user_loads, from, &from))
		return false;
	*ret_uid = (uint32_t)from;
	return true;
}

bool sch_next_job_owner(const struct sch_state *st, uint64_t from, uint32_t *ret_job, uint32_t *ret_uid)
{
	const struct sch_job *job = sch__job_from(st, from, NULL);

	if (!job)
		return false;
	*ret_job = job->id;
	*ret_uid = job->who->uid;
	return true;
}

bool sch__owner_is_removed(const struct sch_state *st, const struct sch_job *job)
{
	const Mu__AccessRow *row = sch_access(st, job->who->uid);

	return row && row->removed;
}

static Mu__AccessRow copy_row(const struct sch_state *st, uint32_t uid)
{
	const Mu__AccessRow *stored = sch_access(st, uid);
	Mu__AccessRow row = MU__ACCESS_ROW__INIT;

	SCH_SET(&row, uid, uid);
	return stored ? *stored : row;
}

static void store_row(struct sch_state *st, const Mu__AccessRow *row)
{
	sch__touch(st, sch__numbered_store(st, SCH_ROW_ACCESS, row->uid, &row->base));
}

/* LATEST_SEC is the latest date that a token from other software is taken to have. */
static void revoke(const struct sch_ev *ev, int64_t latest_sec, Mu__AccessRow *row)
{
	int64_t now_sec = ev->now / SCH_USEC;
	int64_t until_sec = MU_MIN(MU_MAX(latest_sec, now_sec), now_sec + DATE_AHEAD_SEC);

	SCH_SET(row, revoked_usec, MU_MAX(ev->now, row->revoked_usec + 1));
	SCH_SET(row, void_until_sec, MU_MAX(until_sec, row->void_until_sec));
}

static uint32_t subject_of(const Mu__TokensRevoked *request, const Mu__Author *author)
{
	return request->has_uid ? request->uid : author->uid;
}

static int check_right(const Mu__TokensRevoked *request, const Mu__Author *author, struct mu_err *err)
{
	if (author->operator_ || (author->has_uid && subject_of(request, author) == author->uid))
		return 0;
	return mu_fail(err, MU_EPERM, "Only administrators can revoke the tokens of other users");
}

int sch__revoke_check(const struct sch_state *st, const Mu__Event *event, struct mu_err *err)
{
	return check_right(event->tokens_revoked, event->author, err);
}

int sch__evolve_tokens_revoked(struct sch_ev *ev)
{
	const Mu__TokensRevoked *request = ev->event->tokens_revoked;

	if (check_right(request, ev->author, &ev->err))
		return MU_EPERM;
	Mu__AccessRow row = copy_row(ev->st, subject_of(request, ev->author));

	/* After a logout the user may log in again at once. */
	revoke(ev, request->has_logout_token_sec ? request->logout_token_sec : INT64_MAX, &row);
	store_row(ev->st, &row);
	return 0;
}

int sch__evolve_user_observed(struct sch_ev *ev)
{
	const Mu__UserObserved *observed = ev->event->user_observed;
	Mu__AccessRow row = copy_row(ev->st, observed->uid);
	bool was_removed = row.removed;

	if (observed->fact == MU__USER_OBSERVED__FACT__REMOVED) {
		revoke(ev, INT64_MAX, &row);
		SCH_SET(&row, removed, true);
	} else if (observed->fact == MU__USER_OBSERVED__FACT__RETURNED) {
		SCH_SET(&row, removed, false);
	}
	store_row(ev->st, &row);
	if (row.removed != was_removed)
		sch__wake(ev->st);
	return 0;
}
