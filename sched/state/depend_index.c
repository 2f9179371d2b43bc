/* sched/state/depend_index.c: indexes of open dependencies and of job names. */

#include "sched/state/depend_index.h"

#include <assert.h>

#include "sched/record/intern.h"
#include "sched/record/job_rare.h"
#include "sched/record/numbered.h"
#include "sched/state/array.h"
#include "sched/state/depend_int.h"
#include "sched/state/digest.h"
#include "sched/state/het_lookup.h"
#include "sched/state/work.h"

/* Up to this many items, a job's row is not much larger than a DependencyRow. */
enum { SHORT_LIST_MAX = 32 };

static bool has_letter(const struct sch_job *j, char letter)
{
	return sch__rare(j)->depend_count && memchr(sch__rare(j)->depend, letter, sch__rare(j)->depend_count);
}

enum sch_depend sch__depend(const struct sch_job *j)
{
	if (!sch__rare(j)->depend_count)
		return SCH_DEPEND_MET;
	if (j->depend_any && has_letter(j, DONE))
		return SCH_DEPEND_MET;
	if (!j->depend_any && has_letter(j, NEVER))
		return SCH_DEPEND_NEVER;
	if (has_letter(j, OPEN))
		return SCH_DEPEND_OPEN;
	return j->depend_any ? SCH_DEPEND_NEVER : SCH_DEPEND_MET;
}

void sch__depend_name_key(uint8_t key[20], const struct sch_job *j, uint32_t family, uint32_t id)
{
	mu_put_be32(key, j->who->uid);
	mu_put_be64(key + 4, j->name_key);
	mu_put_be32(key + 12, family);
	mu_put_be32(key + 16, id);
}

void sch__depend_items_of(const struct sch_job *j, struct mu_arena *arena, struct mu_depends *ret)
{
	const Mu__JobSpec *spec = sch__spec_open(j->spec, arena);
	struct mu_err err = {0};
	*ret = (struct mu_depends){0};
	if (!spec->dependency || mu_depends_parse(spec->dependency, arena, ret, &err))
		ret->count = 0;
	if (ret->count != sch__rare(j)->depend_count)
		ret->count = 0;
}

/* ---- edges ---- */

static void edge_key(uint8_t key[SCH_EDGE_KEY_BYTES], uint32_t parent, uint32_t slot, uint32_t child,
		     uint32_t item)
{
	mu_put_be32(key, parent);
	mu_put_be32(key + 4, slot);
	mu_put_be32(key + 8, child);
	key[12] = (uint8_t)(item >> 8);
	key[13] = (uint8_t)item;
}

void sch__edge_key_before(uint8_t key[SCH_EDGE_KEY_BYTES], uint32_t parent, uint32_t slot)
{
	edge_key(key, parent, slot, 0, 0); /* No job has the ID 0. */
}

bool sch__edge_next(const struct sch_state *st, uint8_t key[SCH_EDGE_KEY_BYTES], struct sch_edge *ret)
{
	const uint8_t *found = NULL;
	size_t len = 0;
	struct sch_job *child = mu_map_seek(&st->children, key, SCH_EDGE_KEY_BYTES, 1, &found, &len);

	if (!child)
		return false;
	memcpy(key, found, SCH_EDGE_KEY_BYTES);
	*ret = (struct sch_edge){mu_get_be32(key), mu_get_be32(key + 4), child,
				 (uint32_t)key[12] << 8 | key[13]};
	return true;
}

static uint32_t corresponding_slot(const struct sch_state *st, const struct sch_job *j,
				   const struct mu_depend *item)
{
	const struct sch_array *parent = sch__array(st, item->job);

	if (j->tasks)
		return SCH_SLOT_CORRESPONDING;
	if (parent && mu_tasks_ordinal(&parent->tasks, j->task) != UINT32_MAX)
		return SCH_SLOT_TASK + j->task;
	return SCH_SLOT_END;
}

static uint32_t slot_of(const struct sch_state *st, const struct sch_job *j, const struct mu_depend *item)
{
	if (item->has_task)
		return SCH_SLOT_TASK + item->task;
	switch (item->kind) {
	case MU_DEPEND_AFTER:
		return SCH_SLOT_START;
	case MU_DEPEND_AFTERCORR:
		return j->array ? corresponding_slot(st, j, item) : SCH_SLOT_SUCCESS;
	case MU_DEPEND_AFTEROK:
		return SCH_SLOT_SUCCESS;
	default:
		return SCH_SLOT_END;
	}
}

static void add_edges(struct sch_state *st, struct sch_job *j)
{
	bool decided = sch__depend(j) != SCH_DEPEND_OPEN;
	bool wanted = !decided || !sch__since(st, SCH_LEVEL_DEPENDENCY_ROWS);
	uint8_t key[SCH_EDGE_KEY_BYTES];

	for (uint32_t i = 0; i < sch__rare(j)->depend_count; i++) {
		const struct mu_depend *item = &sch__rare(j)->waits->item[i];

		sch__rare(j)->waits->slot[i] = SCH_SLOT_NONE;
		if (!wanted || sch__rare(j)->depend[i] != OPEN || item->kind == MU_DEPEND_SINGLETON)
			continue;
		sch__rare(j)->waits->slot[i] = decided ? SCH_SLOT_DECIDED : slot_of(st, j, item);
		edge_key(key, item->job, sch__rare(j)->waits->slot[i], j->id, i);
		mu_map_put(&st->children, key, sizeof(key), j);
	}
}

static void remove_edge(struct sch_state *st, struct sch_job *j, uint32_t i)
{
	uint8_t key[SCH_EDGE_KEY_BYTES];

	if (sch__rare(j)->waits->slot[i] == SCH_SLOT_NONE)
		return;
	edge_key(key, sch__rare(j)->waits->item[i].job, sch__rare(j)->waits->slot[i], j->id, i);
	mu_map_del(&st->children, key, sizeof(key));
	sch__rare(j)->waits->slot[i] = SCH_SLOT_NONE;
}

/* ---- progress ---- */

static bool is_answered(const Mu__DependencyRow *row, uint32_t item)
{
	return item / 8 < row->answered.len && row->answered.data[item / 8] >> item % 8 & 1;
}

static bool is_long_list(const struct sch_state *st, const struct sch_job *j)
{
	return sch__rare(j)->waits && sch__rare(j)->depend_count > SHORT_LIST_MAX &&
	       sch__since(st, SCH_LEVEL_DEPENDENCY_ROWS);
}

/* J's DependencyRow, marked as changed. It is created if there is none. */
static Mu__DependencyRow *change_progress(struct sch_state *st, struct sch_job *j)
{
	if (!sch__rare(j)->waits->progress) {
		uint8_t none[(MU_DEPENDS_MAX + 7) / 8] = {0};
		Mu__DependencyRow row = MU__DEPENDENCY_ROW__INIT;

		SCH_SET(&row, job, j->id);
		SCH_SET(&row, failed, j->depend_any);
		SCH_SET(&row, due_usec, sch__rare(j)->depend_due_usec);
		row.has_answered = true;
		row.answered =
		    (ProtobufCBinaryData){.len = (sch__rare(j)->depend_count + 7) / 8, .data = none};
		sch__rare(j)->waits->progress =
		    (struct sch_numbered *)sch__numbered_store(st, SCH_ROW_DEPENDENCY, j->id, &row.base);
		sch__touch(st, &j->rec); /* Its row loses the due time. */
	}
	sch__touch(st, &sch__rare(j)->waits->progress->rec);
	return (Mu__DependencyRow *)sch__rare(j)->waits->progress->row;
}

static void load_progress(struct sch_state *st, struct sch_job *j)
{
	struct sch_numbered *progress = mu_map_get_u64(sch__numbered_map(st, SCH_ROW_DEPENDENCY), j->id);
	const Mu__DependencyRow *row = progress ? (const Mu__DependencyRow *)progress->row : NULL;

	if (!row || row->answered.len != (sch__rare(j)->depend_count + 7) / 8)
		return;
	sch__rare(j)->waits->progress = progress;
	j->rare->depend_due_usec = row->due_usec;
	for (uint32_t i = 0; i < sch__rare(j)->depend_count; i++)
		if (is_answered(row, i))
			sch__rare(j)->depend[i] = row->failed ? NEVER : DONE;
}

void sch__depend_answer(struct sch_state *st, struct sch_job *j, uint32_t item, char letter)
{
	bool decides = letter == (j->depend_any ? DONE : NEVER);

	assert(item < sch__rare(j)->depend_count && letter != OPEN);
	sch__rare(j)->depend[item] = letter;
	if (sch__rare(j)->waits)
		remove_edge(st, j, item);
	if (is_long_list(st, j) && !decides)
		change_progress(st, j)->answered.data[item / 8] |= 1 << item % 8;
	else
		sch__touch(st, &j->rec);
}

void sch__depend_due(struct sch_state *st, struct sch_job *j, int64_t due_usec)
{
	if (due_usec == sch__rare(j)->depend_due_usec)
		return;
	sch__rare_own(st, j)->depend_due_usec = due_usec;
	if (is_long_list(st, j)) {
		Mu__DependencyRow *row = change_progress(st, j);

		SCH_SET(row, due_usec, due_usec);
	} else {
		sch__touch(st, &j->rec);
	}
}

void sch__depend_row_as_stored(const struct sch_job *j, Mu__JobRow *row, struct mu_arena *arena)
{
	if (!sch__rare(j)->waits || !sch__rare(j)->waits->progress)
		return;
	row->depend_state = mu_arena_strdup(arena, sch__rare(j)->depend);
	for (uint32_t i = 0; i < sch__rare(j)->depend_count; i++)
		if (is_answered((const Mu__DependencyRow *)sch__rare(j)->waits->progress->row, i))
			row->depend_state[i] = OPEN;
	SCH_SET(row, depend_due_usec, 0);
}

/* ---- a job's entries ---- */

static size_t waits_bytes(const struct sch_job *j)
{
	return sizeof(struct sch_waits) +
	       sch__rare(j)->depend_count * (sizeof(struct mu_depend) + sizeof(uint32_t));
}

static void take_out(struct sch_state *st, struct sch_job *j)
{
	if (sch__depend(j) == SCH_DEPEND_OPEN)
		sch__work_spend(st, sch__rare(j)->depend_count / 2);
	for (uint32_t i = 0; i < sch__rare(j)->depend_count; i++)
		remove_edge(st, j, i);
	if (sch__rare(j)->waits->progress) {
		sch__gone(st, sch__numbered_take(st, SCH_ROW_DEPENDENCY, j->id));
		sch__touch(st, &j->rec);
	}
	sch__free(st, sch__rare(j)->waits, waits_bytes(j));
	j->rare->waits = NULL;
}

void sch__depend_index(struct sch_state *st, struct sch_job *j, bool in)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	bool waits = in && has_letter(j, OPEN);
	struct mu_depends d;

	if (sch__rare(j)->waits)
		take_out(st, j);
	if (!sch__rare(j)->depend_count || (!waits && !st->loading))
		return;
	sch__depend_items_of(j, &arena, &d);
	j->depend_any = d.any;
	if (!waits || !d.count)
		return;
	j->rare->waits = sch__alloc(st, waits_bytes(j));
	sch__rare(j)->waits->slot = (uint32_t *)(sch__rare(j)->waits->item + d.count);
	memcpy(sch__rare(j)->waits->item, d.item, d.count * sizeof(d.item[0]));
	if (st->loading)
		load_progress(st, j);
	add_edges(st, j);
}

/* ---- names ---- */

void sch__name_index_twin(struct sch_state *st, struct sch_job *j)
{
	uint8_t key[20];
	sch__depend_name_key(key, j, j->id_offset + sch__job_kin(j), j->id);
	sch__packed_put(&st->named, key, j);
}

void sch__name_index_add(struct sch_state *st, struct sch_job *j, const char *name)
{
	struct mu_hash hash;
	if (!name)
		name = "";
	mu_hash_bytes(name, strlen(name), &hash);
	j->name_key = mu_get_be64(hash.b);
	sch__name_index_twin(st, j);
}

void sch__name_index(struct sch_state *st, struct sch_job *j, bool in)
{
	uint8_t key[20];
	if (in) {
		MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
		sch__name_index_add(st, j, sch__spec_open(j->spec, &arena)->name);
		return;
	}
	sch__depend_name_key(key, j, j->id_offset + sch__job_kin(j), j->id);
	sch__packed_remove(&st->named, key);
}

/* ---- letters ---- */

void sch__depend_clear(struct sch_state *st, struct sch_job *j)
{
	if (!sch__rare(j)->depend)
		return;
	sch__free(st, sch__rare(j)->waits, waits_bytes(j));
	sch__free(st, sch__rare(j)->depend, sch__rare(j)->depend_count + 1);
	j->rare->waits = NULL;
	j->rare->depend = NULL;
	j->rare->depend_count = 0;
	j->rare->depend_due_usec = 0;
}

void sch__depend_load(struct sch_state *st, struct sch_job *j, const char *letters, int64_t due_usec)
{
	size_t count = letters ? strlen(letters) : 0;
	if (!count)
		return;
	struct sch_job_rare *rare = sch__rare_own(st, j);
	rare->depend = sch__alloc(st, count + 1);
	memcpy(rare->depend, letters, count);
	rare->depend_count = (uint32_t)count;
	rare->depend_due_usec = due_usec;
}
