/* query/read/trace.c: see trace.h. Past states belong to one reader at a time, so no two are held at once. */
#include "query/read/trace.h"

#include <inttypes.h>
#include <stdlib.h>

#include "proto/schema/pb.h"
#include "proto/value/states.h"
#include "query/read/moment.h"
#include "query/store/archive.h"
#include "query/store/past.h"
#include "sched/trace.h"

enum { LIFE_MAX = 20000, ENTRIES_SEARCHED = 64 };

/* The decisions of one entry. */
struct entry {
	uint64_t pos;
	int64_t time_usec;
	const Mu__Decided **decision;
	size_t count;
};

struct life {
	Mu__Moment **moment;
	size_t count;
};

/* An entry that was purged has none. */
static int read_entry(struct answer *a, uint64_t pos, struct mu_arena *arena, struct entry *ret)
{
	MU_CLEANUP(view__archived_done) struct view_archived archived = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	int code = view__archived(a->source.v, pos, &archived, a->err);

	*ret = (struct entry){pos, archived.time_usec,
			      mu_arena_alloc(arena, (archived.parts + 1) * sizeof(void *)), 0};
	for (uint32_t n = 0; n < archived.parts && (!code || code == MU_ENOENT); n++) {
		uint8_t kind;

		if (archived.leaf[(size_t)n * VIEW_LEAF_BYTES] != VIEW_PART_EVENT)
			continue;
		mu_buf_reset(&bytes);
		code = view__archived_part(a->source.v, &archived, n, &kind, &bytes, a->err);
		if (code)
			continue;
		const Mu__Event *event =
		    (Mu__Event *)mu_pb_unpack(&mu__event__descriptor, bytes.data, bytes.len, arena);

		if (event && event->kind_case == MU__EVENT__KIND_DECIDED)
			ret->decision[ret->count++] = event->decided;
	}
	return code == MU_ENOENT ? 0 : code;
}

/* ---- PrivateData ---- */

static bool may_see_job(const void *arg, uint32_t uid, const char *account)
{
	return answer_may_see(arg, uid, account);
}

/* ---- rows ---- */

static int replay(struct answer *a, const Mu__Decided *logged, const Mu__JobRow *job, Mu__DecisionTrace *row)
{
	struct view_past *past;

	row->has_basis = row->has_cycle = row->has_planner = true;
	row->basis = logged->basis;
	row->cycle = logged->pass;
	row->planner = logged->planner;
	if (logged->planner != SCH_PLANNER_VERSION) {
		row->status = MU__TRACE_STATUS__TRACE_OTHER_PLANNER;
		return 0;
	}
	if (!logged->basis || logged->basis >= row->pos) {
		row->status = MU__TRACE_STATUS__TRACE_DIFFERENT;
		return 0;
	}
	int code = view__past_get(a->source.v, logged->basis, &past, a->err);

	if (code)
		return code == MU_ENOENT ? 0 : code;
	sch_trace(past->state, &(struct sch_trace_request){logged, job, may_see_job, a}, a->arena, row);
	view__past_put(a->source.v, past);
	return 0;
}

/* LOGGED is NULL if the entry was purged. */
static int add_row(struct answer *a, const struct entry *entry, const Mu__Decided *logged,
		   const Mu__JobRow *job)
{
	Mu__DecisionTrace row = MU__DECISION_TRACE__INIT;

	row.has_pos = row.has_time_usec = row.has_status = true;
	row.pos = entry->pos;
	row.time_usec = entry->time_usec;
	row.status = MU__TRACE_STATUS__TRACE_PURGED;
	int code = logged ? replay(a, logged, job, &row) : 0;
	bool is_about_other_task =
	    !a->query->has_from_pos && row.status == MU__TRACE_STATUS__TRACE_EQUAL && !row.n_action;

	if (code || is_about_other_task)
		return code;
	uint8_t *bytes = mu_arena_alloc(a->arena, mu__decision_trace__get_packed_size(&row));

	answer_add(a, bytes, mu__decision_trace__pack(&row, bytes), "", 1);
	return 0;
}

static int add_entry(struct answer *a, uint64_t pos, const Mu__JobRow *job)
{
	struct entry entry;
	int code = read_entry(a, pos, a->arena, &entry);

	for (size_t i = 0; i < entry.count && !code; i++)
		code = add_row(a, &entry, entry.decision[i], job);
	return code;
}

/* ---- the decisions about a job ---- */

/* An ID of 0 stands for any job. */
static bool has_preemption(const struct entry *entry, uint32_t victim, uint32_t by)
{
	for (size_t i = 0; i < entry->count; i++)
		for (size_t k = 0; k < entry->decision[i]->n_preempt; k++) {
			const Mu__Preempt *order = entry->decision[i]->preempt[k];

			if ((!victim || order->job == victim) && (!by || order->by == by))
				return true;
		}
	return false;
}

/* Sets *RET to the last moment of LIFE up to position UNTIL that has such a preemption, if there is one. */
static int find_preemption(struct answer *a, struct life life, uint64_t until, uint32_t victim, uint32_t by,
			   const Mu__Moment **ret)
{
	for (size_t i = life.count, searched = 0; i-- > 0 && searched < ENTRIES_SEARCHED;) {
		MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
		struct entry entry;

		if (life.moment[i]->pos > until)
			continue;
		searched++;
		int code = read_entry(a, life.moment[i]->pos, &scratch, &entry);

		if (code)
			return code;
		if (has_preemption(&entry, victim, by)) {
			*ret = life.moment[i];
			break;
		}
	}
	return 0;
}

/* The same in the history of the job BY, unless that is 0. */
static int find_preemption_by(struct answer *a, uint32_t victim, uint32_t by, uint64_t until,
			      const Mu__Moment **ret)
{
	struct life life = {0};
	int code = by ? answer_life(a, by, NULL, 0, LIFE_MAX, &life.moment, &life.count) : 0;

	return code ? code : find_preemption(a, life, until, victim, by, ret);
}

/* A reclaim that waits for the minimum run time shows only in the history of the job that reclaims. */
static int find_reclaim_before(struct answer *a, uint32_t victim, uint64_t signal_pos, const Mu__Moment **ret)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf row = {0};
	struct sch_key key = {.kind = SCH_ROW_JOB, .len = sizeof victim};
	struct view_past *past;
	int code = view__past_get(a->source.v, signal_pos - 1, &past, a->err);

	if (code)
		return code == MU_ENOENT ? 0 : code;
	mu_put_be32(key.bytes, victim);
	(void)sch_row_pack(past->state, &key, &row);
	view__past_put(a->source.v, past);
	uint32_t by = (uint32_t)pick_number((struct mu_view){row.data, row.len}, PB_JobRow_reclaim_by);

	return find_preemption_by(a, victim, by, signal_pos, ret);
}

static uint32_t leader_of(const Mu__JobRow *job)
{
	return job->het_job ? job->het_job : job->id;
}

static bool is_undisturbed(const Mu__Moment *moment)
{
	return moment->job && moment->job->state == JOB_RUNNING && !moment->job->preempt_end_usec;
}

static int find_own_preemption(struct answer *a, const Mu__JobRow *job, struct life life,
			       const Mu__Moment **ret)
{
	int code = find_preemption_by(a, leader_of(job), job->reclaim_by, a->source.pos, ret);

	for (size_t i = life.count, searched = 0; i-- > 1 && searched < ENTRIES_SEARCHED && !*ret && !code;) {
		const Mu__Moment *moment = life.moment[i];

		if (!is_undisturbed(life.moment[i - 1]) || is_undisturbed(moment))
			continue;
		searched++;
		code = find_preemption(a, (struct life){&life.moment[i], 1}, moment->pos, leader_of(job), 0,
				       ret);
		if (!code && !*ret && moment->job && moment->job->preempt_end_usec)
			return find_reclaim_before(a, leader_of(job), moment->pos, ret);
	}
	return code;
}

static const Mu__Moment *latest_start(struct life life)
{
	const Mu__Moment *start = NULL;

	for (size_t i = 0; i < life.count; i++)
		if (is_undisturbed(life.moment[i]) &&
		    (!start || start->job->attempt != life.moment[i]->job->attempt))
			start = life.moment[i];
	return start;
}

static int by_position(const void *a, const void *b)
{
	const Mu__Moment *x = *(const Mu__Moment *const *)a, *y = *(const Mu__Moment *const *)b;
	uint64_t first = x ? x->pos : 0;
	uint64_t second = y ? y->pos : 0;

	return first < second ? -1 : first > second;
}

static int add_decisions_about(struct answer *a, const Mu__JobRow *job)
{
	enum { START, PREEMPTED, PREEMPTING, KINDS };
	const Mu__Moment *found[KINDS] = {0};
	struct life life = {0};
	uint64_t last = 0;
	int code = answer_life(a, job->id, NULL, 0, LIFE_MAX, &life.moment, &life.count);

	if (code)
		return code;
	found[START] = latest_start(life);
	uint64_t until = !found[START] || job->state == JOB_PENDING ? a->source.pos : found[START]->pos;

	code = find_own_preemption(a, job, life, &found[PREEMPTED]);
	if (!code)
		code = find_preemption_by(a, 0, leader_of(job), until, &found[PREEMPTING]);
	if (!code && !found[PREEMPTING]) /* A task waits in the row of its array. */
		code = find_preemption_by(a, 0, job->array_job, until, &found[PREEMPTING]);
	qsort(found, KINDS, sizeof(void *), by_position);
	for (size_t i = 0; i < KINDS && !code; i++) {
		if (!found[i] || found[i]->pos == last)
			continue;
		last = found[i]->pos;
		if (last < view_archive_first(a->source.v))
			code = add_row(a, &(struct entry){.pos = last, .time_usec = found[i]->time_usec},
				       NULL, job);
		else
			code = add_entry(a, last, job);
	}
	return code;
}

static int add_decisions_at(struct answer *a, uint64_t pos, const Mu__JobRow *job)
{
	uint64_t first = view_archive_first(a->source.v);

	if (pos < first || pos > a->source.pos)
		return mu_fail(a->err, MU_ENOENT,
			       "There is no entry @%" PRIu64 ": the log reaches from @%" PRIu64
			       " to @%" PRIu64,
			       pos, first, a->source.pos);
	int code = add_entry(a, pos, job);

	if (code || a->count)
		return code;
	return mu_fail(a->err, MU_ENOENT,
		       "Entry @%" PRIu64
		       " is not a scheduling decision; name a job instead to get the decisions about it",
		       pos);
}

int answer_trace(struct answer *a)
{
	const Mu__Query *q = a->query;
	Mu__JobRow *job = NULL;

	if (q->n_job > 1 || (!q->n_job && !q->has_from_pos))
		return mu_fail(a->err, MU_EINVAL, "A trace needs a position or one job");
	int code = q->n_job ? answer_find_job(a, q->job[0], &job) : 0;

	if (code)
		return code;
	if (q->n_job && (!job || !answer_may_see(a, job->uid, job->account)))
		return mu_fail(a->err, MU_EJOBID, "%s: %u", mu_strerror(MU_EJOBID), q->job[0]);
	if (a->source.past)
		view__past_put(a->source.v, a->source.past);
	a->source.past = NULL;
	return q->has_from_pos || !job ? add_decisions_at(a, q->from_pos, job) : add_decisions_about(a, job);
}
