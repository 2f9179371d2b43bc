/* sched/state/queue_kinds.c: see queue_kinds.h. */
#include "sched/state/queue_kinds.h"

#include "proto/base/map_walk.h"

struct index_key {
	uint8_t group[8], kind[8], key[8];
};

/* FNV-1a, over the text and its terminator. */
static uint64_t add_text(uint64_t hash, const struct sch_str *text)
{
	const uint64_t prime = UINT64_C(0x100000001b3);

	for (uint32_t i = 0; text && i < text->len; i++)
		hash = (hash ^ (uint8_t)text->text[i]) * prime;
	return hash * prime;
}

static struct index_key pack(struct sch_kind_place place)
{
	struct index_key packed;

	mu_put_be64(packed.group, place.group);
	mu_put_be64(packed.kind, place.kind);
	mu_put_be64(packed.key, place.key);
	return packed;
}

static struct index_key key_of(const struct sch_job *job, uint64_t key)
{
	uint64_t names = add_text(UINT64_C(0xcbf29ce484222325), job->qos);

	if (!job->assoc) /* It was submitted before associations were enforced. */
		names = add_text(add_text(names, job->who->user), job->account);
	return pack((struct sch_kind_place){
	    .group = (uint64_t)job->assoc << 32 | (uint32_t)names,
	    .kind = add_text(mu_get_be64(job->shape->key.b), sch__rare(job)->licenses),
	    .key = key});
}

void sch__kinds_add(struct sch_part *part, struct sch_job *job, uint64_t key)
{
	struct index_key packed = key_of(job, key);

	mu_map_put(&part->by_kind, &packed, sizeof packed, job);
}

void sch__kinds_remove(struct sch_part *part, const struct sch_job *job, uint64_t key)
{
	struct index_key packed = key_of(job, key);

	mu_map_del(&part->by_kind, &packed, sizeof packed);
}

const struct sch_job *sch__kinds_seek(const struct sch_part *part, struct sch_kind_place *place)
{
	struct index_key from = pack(*place);
	const uint8_t *bytes = NULL;
	const struct sch_job *job = mu_map_seek(&part->by_kind, &from, sizeof from, 0, &bytes, NULL);
	const struct index_key *found = (const struct index_key *)bytes;

	if (job)
		*place = (struct sch_kind_place){mu_get_be64(found->group), mu_get_be64(found->kind),
						 mu_get_be64(found->key)};
	return job;
}

bool sch__kinds_match_queue(const struct sch_part *part)
{
	struct mu_map_walk walk;
	uint64_t key = 0;

	mu_map_walk_from_u64(&walk, &part->queue, 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &key));) {
		struct index_key packed = key_of(job, key);

		if (mu_map_get(&part->by_kind, &packed, sizeof packed) != job)
			return false;
	}
	return part->by_kind.count == part->queue.count;
}
