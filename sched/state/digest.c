/* sched/state/digest.c: the sum over all rows, moved with each change, and the change list that the view feeds on.
 * The cluster's row changes with every entry: its hash is added when somebody asks, never kept in the sum. */
#include "sched/state/digest.h"
#include "sched/interim_rows.h"
#include "sched/record/homes_cache.h"
#include "sched/record/timeline_cache.h"
#include "sched/state/job_class.h"
#include "sched/row_hash.h"
#include "sched/state/rows.h"
#include "sched/record/state.h"
#include "sched/state/user_load.h"

#include <assert.h>
#include <stdlib.h>

/* Bytes of rows that a change list holds on to between entries. */
enum { SCH_CHANGES_KEPT = 1 << 20 };

void sch__touch(struct sch_state *st, struct sch_rec *rec)
{
	if (rec->touched || st->loading)
		return;
	if (st->touched_count == st->touched_cap) {
		st->touched_cap = st->touched_cap ? 2 * st->touched_cap : 64;
		st->touched = realloc(st->touched, st->touched_cap * sizeof(st->touched[0]));
		if (!st->touched)
			abort();
	}
	rec->touched = true;
	st->touched[st->touched_count++] = rec;
}

void sch__gone(struct sch_state *st, struct sch_rec *rec)
{
	assert(!rec->gone);
	sch__touch(st, rec);
	rec->gone = true;
}

void sch__retouch(struct sch_state *st, struct sch_rec *old, struct sch_rec *fresh)
{
	*fresh = *old;
	for (size_t i = st->touched_count; fresh->touched && i > 0; i--)
		if (st->touched[i - 1] == old) {
			st->touched[i - 1] = fresh;
			return;
		}
}

static struct sch_change *change_at(struct sch_changes *changes, uint32_t *at, const struct sch_key *key)
{
	if (*at < changes->count && changes->v[*at].key.kind == key->kind &&
	    changes->v[*at].key.len == key->len &&
	    memcmp(changes->v[*at].key.bytes, key->bytes, key->len) == 0)
		return &changes->v[*at];
	if (changes->count == changes->cap) {
		changes->cap = changes->cap ? 2 * changes->cap : 16;
		changes->v = realloc(changes->v, changes->cap * sizeof(changes->v[0]));
		if (!changes->v)
			abort();
	}
	*at = (uint32_t)changes->count++;
	changes->v[*at].key = *key;
	return &changes->v[*at];
}

void sch__note(struct sch_changes *changes, uint32_t *at, const struct sch_key *key, bool gone,
	       const struct mu_buf *row)
{
	if (!changes)
		return;
	struct sch_change *c = change_at(changes, at, key);
	c->gone = gone;
	c->at = changes->rows.len;
	c->len = row && changes->keep_rows ? row->len : 0;
	if (c->len)
		mu_buf_add(&changes->rows, row->data, row->len);
}

static void flush_one(struct sch_state *st, struct sch_rec *rec, struct sch_changes *changes)
{
	struct sch_key key;
	sch__rec_key(rec, &key);
	rec->touched = false;
	if (rec->gone) {
		assert(!rec->deferred);
		if (rec->counted) {
			mu_hash_sum_sub(&st->sum, &rec->hash);
			sch__note(changes, &rec->change, &key, true, NULL);
		}
		sch__rec_free(st, rec);
		return;
	}
	if (st->sum_stale) {
		rec->counted = true;
		sch__note(changes, &rec->change, &key, false, NULL);
		return;
	}
	struct mu_hash hash;
	mu_buf_reset(&st->scratch->row);
	sch__rec_pack(st, rec, &st->scratch->row);
	sch_row_hash(&key, st->scratch->row.data, st->scratch->row.len, &hash);
	if (rec->counted && memcmp(&hash, &rec->hash, sizeof(hash)) == 0)
		return;
	if (rec->counted)
		mu_hash_sum_sub(&st->sum, &rec->hash);
	mu_hash_sum_add(&st->sum, &hash);
	rec->hash = hash;
	rec->counted = true;
	sch__note(changes, &rec->change, &key, false, &st->scratch->row);
}

static bool is_wide_job(const struct sch_rec *rec)
{
	const struct sch_job *j = (const struct sch_job *)rec;
	return rec->kind == SCH_ROW_JOB && !rec->gone && j->run && j->run->alloc_count > SCH_WIDE_JOB_NODES;
}

/* Many events of one entry change the same node, association or QOS, so its row is packed once for all of them. */
static bool is_shared_by_jobs(const struct sch_rec *rec)
{
	bool is_shared = rec->kind == SCH_ROW_NODE || rec->kind == SCH_ROW_ASSOC || rec->kind == SCH_ROW_QOS;

	return is_shared && rec->counted && !rec->gone;
}

static void defer(struct sch_state *st, struct sch_rec *rec)
{
	if (!rec->deferred)
		mu_buf_add(&st->deferred, &rec, sizeof(struct sch_rec *));
	rec->deferred = true;
	rec->touched = false;
}

/* Leaves the records that are touched again to the caller. */
static void flush_deferred(struct sch_state *st, struct sch_changes *changes)
{
	struct sch_rec **recs = (struct sch_rec **)st->deferred.data;

	for (size_t i = 0; i < st->deferred.len / sizeof(struct sch_rec *); i++) {
		recs[i]->deferred = false;
		if (!recs[i]->touched)
			flush_one(st, recs[i], changes);
	}
	mu_buf_reset(&st->deferred);
}

void sch__flush(struct sch_state *st, bool entry_done, struct sch_changes *changes)
{
	size_t kept = 0;
	bool frees_deferred = false;

	for (size_t i = 0; i < st->touched_count; i++) {
		if (st->touched[i]->kind == SCH_ROW_JOB) {
			sch__user_load_update(st, (struct sch_job *)st->touched[i]);
			sch__class_follow(st, (struct sch_job *)st->touched[i]);
		}
		sch__homes_cache_mark(st, st->touched[i]);
		if (!entry_done && is_wide_job(st->touched[i]))
			sch__timeline_cache_defer(st);
		else
			sch__timeline_cache_mark(st, st->touched[i]);
		if (st->touched[i]->gone && st->touched[i]->deferred)
			frees_deferred = true;
	}
	if (entry_done || frees_deferred)
		flush_deferred(st, changes);
	for (size_t i = 0; i < st->touched_count; i++)
		if (!entry_done && is_wide_job(st->touched[i]))
			st->touched[kept++] = st->touched[i];
		else if (!entry_done && is_shared_by_jobs(st->touched[i]))
			defer(st, st->touched[i]);
		else
			flush_one(st, st->touched[i], changes);
	st->touched_count = kept;
}

void sch_digest_on_demand(struct sch_state *st)
{
	st->sum_stale = true;
}

void sch_digest(const struct sch_state *st, struct mu_hash *ret)
{
	if (st->sum_stale || st->touched_count || st->deferred.len) {
		sch_digest_walk(st, ret);
		return;
	}
	struct sch_key key = {.kind = SCH_ROW_CLUSTER};
	struct mu_hash own;
	struct mu_buf row = {0};
	sch__cluster_pack(st, &row);
	sch_row_hash(&key, row.data, row.len, &own);
	mu_buf_free(&row);
	*ret = st->sum;
	mu_hash_sum_add(ret, &own);
}

static int walk_one(void *arg, const struct sch_key *key, const uint8_t *row, size_t len)
{
	struct mu_hash hash;
	sch_row_hash(key, row, len, &hash);
	mu_hash_sum_add(arg, &hash);
	return 0;
}

void sch_digest_walk(const struct sch_state *st, struct mu_hash *ret)
{
	memset(ret, 0, sizeof(*ret));
	sch_rows(st, 0, walk_one, ret);
}

void sch_changes_reset(struct sch_changes *c)
{
	c->count = 0;
	mu_buf_free(&c->interim);
	mu_buf_free(&c->job_states);
	if (c->rows.cap > SCH_CHANGES_KEPT)
		mu_buf_free(&c->rows); /* after a new configuration, say */
	else
		mu_buf_reset(&c->rows);
}

int sch_changes_row(const struct sch_state *st, const struct sch_changes *c, size_t i, struct mu_buf *out)
{
	const struct sch_change *change = &c->v[i];
	assert(i < c->count && !change->gone);
	if (!change->len)
		return sch_row_pack(st, &change->key, out);
	mu_buf_add(out, c->rows.data + change->at, change->len);
	return 0;
}

void sch_changes_free(struct sch_changes *c)
{
	free(c->v);
	mu_buf_free(&c->interim);
	mu_buf_free(&c->job_states);
	mu_buf_free(&c->rows);
	memset(c, 0, sizeof(*c));
}

/* ---- interim rows ---- */

static bool has_changed(const struct sch_changes *changes, const struct sch_rec *rec)
{
	struct sch_key key;

	if (rec->touched)
		return true;
	if (rec->change >= changes->count)
		return false;
	const struct sch_key *noted = &changes->v[rec->change].key;

	sch__rec_key(rec, &key);
	return noted->kind == key.kind && noted->len == key.len &&
	       memcmp(noted->bytes, key.bytes, key.len) == 0;
}

static void add_interim(const struct sch_ev *ev, const struct sch_rec *rec)
{
	struct mu_buf *out = &ev->changes->interim, *row = &ev->st->scratch->row;
	uint8_t *head = mu_buf_grow(out, SCH_INTERIM_HEAD_BYTES);
	struct sch_key key;

	sch__rec_key(rec, &key);
	mu_buf_reset(row);
	sch__rec_pack(ev->st, rec, row);
	head[0] = key.kind;
	head[1] = key.len;
	mu_put_be32(head + 2, (uint32_t)row->len);
	mu_buf_add(out, key.bytes, key.len);
	mu_buf_add(out, row->data, row->len);
}

bool sch__interim_save(const struct sch_ev *ev, const struct sch_rec *rec)
{
	if (!ev->changes || !ev->changes->keep_rows || !has_changed(ev->changes, rec))
		return false;
	add_interim(ev, rec);
	return true;
}

void sch__interim_save_unchanged_steps(const struct sch_ev *ev, uint32_t job)
{
	uint8_t first[4];
	const uint8_t *key = first;
	size_t len = sizeof first;
	const struct sch_step *step;

	mu_put_be32(first, job);
	while ((step = mu_map_seek(&ev->st->steps, key, len, 1, &key, &len)) && step->job == job)
		if (!has_changed(ev->changes, &step->rec))
			add_interim(ev, &step->rec);
}
