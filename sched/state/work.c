/* sched/state/work.c: the budget of an entry, and the rows of unfinished work with their indexes. See work.h. */
#include "sched/state/work.h"

#include <assert.h>

#include "sched/record/numbered.h"
#include "sched/state/digest.h"
#include "sched/state/het_lookup.h"
#include "sched/state/resv.h"

enum {
	NONCE_BYTES = 16,
	REQUEST_BYTES = 8 + NONCE_BYTES,
	SPEC_BYTES_PER_UNIT = 256,
	COST_PER_NODE = 4,
	WITHHELD = 0 /* takes the place of a kind in the keys of work_jobs */
};

uint32_t sch__work_left(const struct sch_state *st)
{
	if (!sch__since(st, SCH_LEVEL_SLICES))
		return UINT32_MAX;
	return st->work_limit > st->work_spent ? (uint32_t)(st->work_limit - st->work_spent) : 0;
}

void sch__work_spend(struct sch_state *st, uint64_t cost)
{
	st->work_spent += cost;
}

uint32_t sch__job_cost(const struct sch_job *j)
{
	uint32_t nodes = j->run ? j->run->alloc_count : 0;

	return SCH_COST_CHANGE + j->spec->len / SPEC_BYTES_PER_UNIT + nodes * COST_PER_NODE;
}

/* ---- indexes ---- */

static uint64_t cluster_lane(Mu__WorkKind kind)
{
	return UINT64_C(1) << 32 | kind;
}

static void lane_key(uint8_t key[12], uint64_t lane, uint32_t id)
{
	mu_put_be64(key, lane);
	mu_put_be32(key + 8, id);
}

static void request_key(uint8_t key[REQUEST_BYTES + 4], int64_t birth_usec, const uint8_t *nonce, uint32_t id)
{
	mu_put_be64(key, (uint64_t)birth_usec);
	memcpy(key + 8, nonce, NONCE_BYTES);
	mu_put_be32(key + REQUEST_BYTES, id);
}

static uint64_t job_key(uint32_t kind, uint32_t job)
{
	return (uint64_t)kind << 32 | job;
}

static void count_job(struct sch_state *st, uint64_t key, int sign)
{
	intptr_t rows = (intptr_t)mu_map_get_u64(&st->work_jobs, key) + sign;

	assert(rows >= 0);
	if (rows)
		mu_map_put_u64(&st->work_jobs, key, (void *)rows);
	else
		mu_map_del_u64(&st->work_jobs, key);
}

static void index_id(struct mu_map *map, const uint8_t *key, size_t len, uint32_t id, int sign)
{
	if (sign > 0)
		mu_map_put(map, key, len, (void *)(uintptr_t)id);
	else
		mu_map_del(map, key, len);
}

static void index_request(struct sch_state *st, const Mu__WorkRow *row, int sign)
{
	uint8_t key[REQUEST_BYTES + 4];

	if (row->nonce.len != NONCE_BYTES)
		return;
	request_key(key, row->birth_usec, row->nonce.data, row->id);
	index_id(&st->work_requests, key, sizeof key, row->id, sign);
}

static void index_row(struct sch_state *st, const Mu__WorkRow *row, int sign)
{
	uint8_t key[12];

	lane_key(key, row->lane, row->id);
	index_id(&st->work_lanes, key, sizeof key, row->id, sign);
	index_request(st, row, sign);
	if (row->job)
		count_job(st, job_key(row->kind, row->job), sign);
	for (size_t i = 0; i < row->n_withheld; i++)
		count_job(st, job_key(WITHHELD, row->withheld[i]), sign);
}

void sch__work_load_done(struct sch_state *st)
{
	const struct mu_map *rows = sch__numbered_map(st, SCH_ROW_WORK);

	for (uint64_t id = 1; mu_map_next_u64(rows, id, &id); id++)
		index_row(st, sch__work(st, (uint32_t)id), 1);
}

/* ---- rows ---- */

Mu__WorkRow sch__work_of_user(Mu__WorkKind kind, uint32_t uid)
{
	Mu__WorkRow row = MU__WORK_ROW__INIT;

	SCH_SET(&row, kind, kind);
	/* No command waits for dependents, so they must not delay the user's requests or count against them. */
	SCH_SET(&row, lane, kind == MU__WORK_KIND__WORK_DEPENDENTS ? UINT64_C(2) << 32 | uid : uid);
	return row;
}

Mu__WorkRow sch__work_of_cluster(Mu__WorkKind kind)
{
	Mu__WorkRow row = sch__work_of_user(kind, 0);

	SCH_SET(&row, lane, cluster_lane(kind));
	return row;
}

const Mu__WorkRow *sch__work(const struct sch_state *st, uint32_t id)
{
	return sch__numbered_row(st, SCH_ROW_WORK, id);
}

void sch__work_keep_event(const struct sch_ev *ev, const Mu__Event *event, Mu__WorkRow *row)
{
	Mu__Event kept = *event;

	kept.author = (Mu__Author *)ev->author;
	kept.request = NULL;
	row->has_event = true;
	row->event.len = mu__event__get_packed_size(&kept);
	row->event.data = mu_arena_alloc(ev->arena, row->event.len);
	mu__event__pack(&kept, row->event.data);
}

void sch__work_add(struct sch_state *st, const Mu__WorkRow *row)
{
	Mu__WorkRow added = *row;
	uint32_t id = st->cluster->last_work_id + 1;

	assert(sch__since(st, SCH_LEVEL_SLICES));
	while (!id || sch__work(st, id))
		id++;
	SCH_SET(st->cluster, last_work_id, id);
	SCH_SET(&added, id, id);
	SCH_SET(&added, since_pos, st->cluster->entries + 1);
	SCH_SET(&added, since_usec, st->cluster->now_usec);
	sch__touch(st, sch__numbered_store(st, SCH_ROW_WORK, id, &added.base));
	index_row(st, &added, 1);
}

void sch__work_store(struct sch_state *st, const Mu__WorkRow *row)
{
	assert(sch__work(st, row->id));
	index_request(st, row, 1);
	sch__touch(st, sch__numbered_store(st, SCH_ROW_WORK, row->id, &row->base));
}

void sch__work_remove(struct sch_state *st, uint32_t id)
{
	index_row(st, sch__work(st, id), -1);
	sch__gone(st, sch__numbered_take(st, SCH_ROW_WORK, id));
}

const Mu__WorkRow *sch__work_next(const struct sch_state *st, uint64_t lane, uint32_t id)
{
	uint8_t key[12];

	lane_key(key, lane, id);
	return sch__work(st,
			 (uint32_t)(uintptr_t)mu_map_seek(&st->work_lanes, key, sizeof key, 0, NULL, NULL));
}

const Mu__WorkRow *sch__work_of_request(const struct sch_state *st, const Mu__RequestId *id)
{
	uint8_t key[REQUEST_BYTES + 4];
	const uint8_t *found = NULL;
	size_t len = 0;

	if (!st->work_requests.count || !id || id->nonce.len != NONCE_BYTES)
		return NULL;
	request_key(key, id->birth_usec, id->nonce.data, 0);
	uintptr_t row = (uintptr_t)mu_map_seek(&st->work_requests, key, sizeof key, 0, &found, &len);

	return row && memcmp(found, key, REQUEST_BYTES) == 0 ? sch__work(st, (uint32_t)row) : NULL;
}

/* ---- what unfinished work forbids ---- */

bool sch__work_pending(const struct sch_state *st, Mu__WorkKind kind)
{
	const Mu__WorkRow *row = sch__work_next(st, cluster_lane(kind), 0);

	return row && row->lane == cluster_lane(kind);
}

bool sch__work_about(const struct sch_state *st, Mu__WorkKind kind, uint32_t job)
{
	return mu_map_get_u64(&st->work_jobs, job_key(kind, job)) != NULL;
}

static bool asks_for_ended_reservation(const struct sch_state *st, const struct sch_job *j)
{
	uint64_t lane = cluster_lane(MU__WORK_KIND__WORK_FORGET_RESERVATION);

	for (const Mu__WorkRow *row = sch__rare(j)->resv_want ? sch__work_next(st, lane, 0) : NULL;
	     row && row->lane == lane; row = sch__work_next(st, lane, row->id + 1))
		if (sch__resv_job_after(st, row->name, j->id - 1) == j)
			return true;
	return false;
}

bool sch__work_withholds(const struct sch_state *st, const struct sch_job *j)
{
	if (!st->work_lanes.count)
		return false;
	return mu_map_get_u64(&st->work_jobs, job_key(WITHHELD, j->id)) ||
	       mu_map_get_u64(&st->work_jobs, job_key(WITHHELD, sch__job_kin(j))) ||
	       asks_for_ended_reservation(st, j);
}

bool sch__work_pauses_starts(const struct sch_state *st)
{
	return sch__work_pending(st, MU__WORK_KIND__WORK_RESET_PRIORITIES) ||
	       sch__work_pending(st, MU__WORK_KIND__WORK_REORDER) ||
	       sch__work_pending(st, MU__WORK_KIND__WORK_NODE_UPDATE);
}

/* ---- for slices ---- */

void sch__work_note_refusal(const struct sch_ev *ev, const struct mu_err *err, Mu__WorkRow *row)
{
	if (!err->code || row->code)
		return;
	SCH_SET(row, code, err->code);
	row->text = mu_pb_is_text(err->text) ? mu_arena_strdup(ev->arena, err->text) : NULL;
}

bool sch__work_each_job(struct sch_state *st, Mu__WorkRow *row,
			void (*visit)(struct sch_state *, struct sch_job *))
{
	struct sch_job *j;

	while ((j = sch__job_from(st, (uint64_t)row->after + 1, NULL)) && sch__work_left(st)) {
		SCH_SET(row, after, j->id);
		SCH_SET(row, left, row->left ? row->left - 1 : 0);
		sch__work_spend(st, SCH_COST_VISIT);
		visit(st, j);
	}
	return !j;
}
