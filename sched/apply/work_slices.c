/* sched/apply/work_slices.c: see work_slices.h.
 *
 * While there is unfinished work, the leader logs a Tick every 20 ms, and each does one more budget of it. If a command waits for
 * the work and the leader has nothing else to write, each Tick follows the previous one at once. While the query database is
 * behind, there is only one Tick a second. */
#include "sched/apply/work_slices.h"

#include "proto/config/keys.h"
#include "sched/apply/answers.h"
#include "sched/apply/evolve_node.h"
#include "sched/job/depend.h"
#include "sched/job/evolve_job.h"
#include "sched/job/top.h"
#include "sched/policy/factor.h"
#include "sched/policy/priority.h"
#include "sched/policy/quota_setup.h"
#include "sched/record/numbered.h"
#include "sched/state/array.h"
#include "sched/state/precedence.h"
#include "sched/state/work.h"

enum {
	ROW_BYTES_PER_UNIT = 64, /* a slice decodes, copies and hashes its row */
	USER_BYTES_PER_ROW = 4096,
	CANCELLATION_FACTOR = 2
};

/* A slice does what the budget allows, and at least one item if any budget is left. It notes its progress in ROW,
 * which may then point into the event's arena, and returns true when nothing is left. If the row has an event, that
 * and its author are EV's. */
struct work_kind {
	bool (*slice)(struct sch_ev *ev, Mu__WorkRow *row);
	bool awaited; /* by the request that caused it */
};

static bool reorder_slice(struct sch_ev *ev, Mu__WorkRow *row)
{
	if (row->phase == SCH_REORDER_UNDER_QUOTAS)
		return sch__quota_count_slice(ev, row);
	return sch__queues_reorder_slice(ev, row);
}

static const struct work_kind kinds[] = {
    [MU__WORK_KIND__WORK_JOB_REQUEST] = {sch__job_request_slice, true},
    [MU__WORK_KIND__WORK_NODE_UPDATE] = {sch__node_update_slice, true},
    [MU__WORK_KIND__WORK_TOP] = {sch__top_slice, true},
    [MU__WORK_KIND__WORK_DEPENDENTS] = {sch__dependents_slice, false},
    [MU__WORK_KIND__WORK_THROTTLE] = {sch__array_throttle_slice, true},
    [MU__WORK_KIND__WORK_FORGET_RESERVATION] = {sch__resv_forget_slice, true},
    [MU__WORK_KIND__WORK_RENEW_PRIORITIES] = {sch__priorities_renew_slice, false},
    [MU__WORK_KIND__WORK_RESET_PRIORITIES] = {sch__priorities_reset_slice, true},
    [MU__WORK_KIND__WORK_REORDER] = {reorder_slice, true},
};

/* A loaded row may hold any number. */
static struct work_kind kind_of(const Mu__WorkRow *row)
{
	if ((size_t)row->kind >= sizeof(kinds) / sizeof(kinds[0]))
		return (struct work_kind){0};
	return kinds[row->kind];
}

static void grant_full_budget(struct sch_state *st)
{
	st->work_limit = st->work_spent + SCH_WORK_PER_ENTRY;
}

void sch__work_open_event(struct sch_state *st, const Mu__Event *event)
{
	st->work_limit = st->work_spent + SCH_WORK_PER_EVENT;
	if (st->work_limit < SCH_WORK_PER_ENTRY)
		st->work_limit = SCH_WORK_PER_ENTRY;
	if (event->kind_case == MU__EVENT__KIND_TICK)
		grant_full_budget(st);
}

static bool call_slice(const struct sch_ev *ev, Mu__WorkRow *row)
{
	struct sch_ev own = {.st = ev->st,
			     .at = ev->at,
			     .now = ev->now,
			     .event = ev->event,
			     .author = ev->author,
			     .arena = ev->arena,
			     .changes = ev->changes};

	if (row->has_event) {
		own.event = (Mu__Event *)mu_pb_unpack(&mu__event__descriptor, row->event.data, row->event.len,
						      ev->arena);
		own.author = own.event ? own.event->author : NULL;
	}
	struct work_kind kind = kind_of(row);

	return !kind.slice || !own.author || kind.slice(&own, row);
}

/* ROW is a copy of a stored row. If it is finished, it stays valid until the end of the event. */
static bool run_slice(struct sch_ev *ev, Mu__WorkRow *row)
{
	bool finished = call_slice(ev, row);

	sch__work_spend(ev->st, SCH_COST_CHANGE + row->event.len / ROW_BYTES_PER_UNIT);
	if (!finished) {
		sch__work_store(ev->st, row);
		return false;
	}
	if (row->n_withheld)
		sch__wake(ev->st);
	sch__work_remove(ev->st, row->id);
	return true;
}

static void tie_to_request(struct sch_ev *ev, uint32_t id)
{
	const Mu__RequestId *request = ev->event->request;
	Mu__WorkRow row = *sch__work(ev->st, id);

	if (!request || !kind_of(&row).awaited)
		return;
	SCH_SET(&row, birth_usec, request->birth_usec);
	row.has_nonce = true;
	row.nonce = request->nonce;
	sch__work_store(ev->st, &row);
}

int sch__work_begin(struct sch_ev *ev, uint32_t last_id)
{
	struct sch_state *st = ev->st;
	uint32_t newest = st->cluster->last_work_id;
	int code = 0;

	for (uint32_t id = last_id; id != newest;) {
		const Mu__WorkRow *added = sch__work(st, ++id);

		if (!added || added->since_pos != ev->at->pos)
			continue;
		bool oldest = sch__work_next(st, added->lane, 0) == added;

		tie_to_request(ev, id);
		Mu__WorkRow row = *sch__work(st, id);

		if (oldest && sch__work_left(st) && run_slice(ev, &row) && row.code)
			code = mu_fail(&ev->err, row.code, "%s", row.text ? row.text : "");
	}
	return code;
}

static void keep_answer(struct sch_ev *ev, const Mu__WorkRow *row, struct sch_changes *changes)
{
	struct sch_verdict verdict = {.code = row->code, .job = row->job};
	Mu__RequestId request = MU__REQUEST_ID__INIT;

	request.birth_usec = row->birth_usec;
	request.nonce = row->nonce;
	if (row->code)
		ev->st->cluster->voided++;
	if (row->text)
		memcpy(verdict.text, row->text, strnlen(row->text, sizeof(verdict.text) - 1));
	if (!sch__work_of_request(ev->st, &request))
		sch__answer_keep(ev->st, &request, &verdict, ev->at->pos, changes);
}

void sch__work_continue(struct sch_ev *ev, struct sch_changes *changes)
{
	struct sch_state *st = ev->st;

	grant_full_budget(st);
	while (sch_work_count(st) && sch__work_left(st)) {
		const Mu__WorkRow *next = sch__work_next(st, st->cluster->work_turn, 0);
		Mu__WorkRow row = next ? *next : *sch__work_next(st, 0, 0);

		SCH_SET(st->cluster, work_turn, row.lane + 1);
		if (run_slice(ev, &row))
			keep_answer(ev, &row, changes);
	}
	if (!sch_work_count(st))
		SCH_SET(st->cluster, work_turn, 0);
}

int sch__work_check_share(const struct sch_state *st, uint32_t uid, bool is_cancellation, struct mu_err *err)
{
	size_t setting =
	    (size_t)mu_conf_word_number(sch_config(st), MU_WORD_SlurmctldParameters_user_unfinished);
	size_t rows_max = is_cancellation ? CANCELLATION_FACTOR * setting : setting;
	size_t bytes_max = rows_max * USER_BYTES_PER_ROW;
	size_t rows = 0, bytes = 0;

	if (!setting)
		return 0;
	for (const Mu__WorkRow *row = sch__work_next(st, uid, 0); row && row->lane == uid && rows < rows_max;
	     row = sch__work_next(st, uid, row->id + 1)) {
		rows++;
		bytes += row->event.len;
	}
	if (rows < rows_max && bytes < bytes_max)
		return 0;
	return mu_fail(err, MU_EBUSY,
		       "The controller is still working on %zu of your requests for many jobs "
		       "(SlurmctldParameters=user_unfinished=%zu); repeat this one when they are finished",
		       rows, setting);
}

/* ---- for the controller ---- */

uint32_t sch_work_count(const struct sch_state *st)
{
	return (uint32_t)sch__numbered_map(st, SCH_ROW_WORK)->count;
}

bool sch_request_unfinished(const struct sch_state *st, const Mu__RequestId *id, struct sch_progress *ret)
{
	const Mu__WorkRow *row = sch__work_of_request(st, id);

	if (!row)
		return false;
	*ret = (struct sch_progress){.left = row->left ? row->left : 1,
				     .unit = row->kind == MU__WORK_KIND__WORK_NODE_UPDATE ? "nodes" : "jobs"};
	return true;
}
