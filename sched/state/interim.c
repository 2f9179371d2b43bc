/* sched/state/interim.c: see interim.h. */
#include "sched/state/interim.h"

#include "sched/interim_rows.h"
#include "sched/state/rows.h"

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

static void save(const struct sch_ev *ev, const struct sch_rec *rec)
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
	save(ev, rec);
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
			save(ev, &step->rec);
}
