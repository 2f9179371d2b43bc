/* sched/state/depend_index.c: indexes of open dependencies and of job names. */

#include "sched/state/depend_index.h"
#include "sched/state/depend_int.h"
#include "sched/state/het_lookup.h"
#include "sched/record/intern.h"

void sch__depend_child_key(uint8_t key[8], uint32_t parent, uint32_t child)
{
	mu_put_be32(key, parent);
	mu_put_be32(key + 4, child);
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
	if (ret->count != j->depend_count)
		ret->count = 0;
}

void sch__depend_index(struct sch_state *st, struct sch_job *j, bool in)
{
	struct mu_arena arena = {0};
	struct mu_depends d;
	uint8_t key[8];
	if (!j->depend_count)
		return;
	sch__depend_items_of(j, &arena, &d);
	j->depend_any = d.any;
	for (size_t i = 0; i < d.count; i++) {
		if (d.item[i].kind == MU_DEPEND_SINGLETON)
			continue;
		sch__depend_child_key(key, d.item[i].job, j->id);
		if (in && j->depend[i] == OPEN)
			mu_map_put(&st->children, key, sizeof(key), j);
		else if (!in)
			mu_map_del(&st->children, key, sizeof(key));
	}
	mu_arena_free(&arena);
}

void sch__name_index_twin(struct sch_state *st, struct sch_job *j)
{
	uint8_t key[20];
	sch__depend_name_key(key, j, j->id_offset + sch__job_kin(j), j->id);
	mu_map_put(&st->named, key, sizeof(key), j);
}

void sch__name_index(struct sch_state *st, struct sch_job *j, bool in)
{
	uint8_t key[20];
	if (in) {
		struct mu_arena arena = {0};
		struct mu_hash hash;
		const char *name = sch__spec_open(j->spec, &arena)->name;
		mu_hash_bytes(name ? name : "", name ? strlen(name) : 0, &hash);
		j->name_key = mu_get_be64(hash.b);
		mu_arena_free(&arena);
	}
	sch__depend_name_key(key, j, j->id_offset + sch__job_kin(j), j->id);
	if (in)
		mu_map_put(&st->named, key, sizeof(key), j);
	else
		mu_map_del(&st->named, key, sizeof(key));
}

void sch__depend_clear(struct sch_state *st, struct sch_job *j)
{
	if (!j->depend)
		return;
	sch__free(st, j->depend, j->depend_count + 1);
	j->depend = NULL;
	j->depend_count = 0;
	j->depend_due_usec = 0;
}

void sch__depend_load(struct sch_state *st, struct sch_job *j, const char *letters, int64_t due_usec)
{
	size_t count = letters ? strlen(letters) : 0;
	if (!count)
		return;
	j->depend = sch__alloc(st, count + 1);
	memcpy(j->depend, letters, count);
	j->depend_count = (uint32_t)count;
	j->depend_due_usec = due_usec;
}
