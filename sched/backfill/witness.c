/* sched/backfill/witness.c: see witness.h. */
#include "sched/backfill/witness.h"

#include "sched/backfill/idle_gpus.h"
#include "sched/backfill/memo.h"
#include "sched/state/job_class.h"

enum { CLASSES_PER_STEP = 4 };

struct family {
	bool has_jobs;
	struct sch_job_size least, most;
	struct sch_shape *least_shape, *most_shape; /* NULL until they are needed */
};

static struct family *family_of(struct sch_cycle *c, const struct sch_queue *q,
				const struct sch_job_class *class)
{
	return SCH_MEMO(c, struct family, SCH_ASK_FAMILY, (uintptr_t)q, class->key.family[0],
			class->key.family[1], (uint64_t) class->key.time_min_sec);
}

static void find_families(struct sch_cycle *c, struct sch_queue *q)
{
	struct mu_map_walk walk;
	uint64_t key = 0;

	q->knows_families = true;
	mu_map_walk_from_u64(&walk, &q->part->classes, 0);
	for (struct sch_job_class *class; (class = mu_map_walk_next_u64(&walk, &key));) {
		struct family *family = family_of(c, q, class);

		sch__class_tighten(class);
		if (!family->has_jobs)
			*family = (struct family){true, .least = class->least, .most = class->least};
		sch__sizes_extend(&family->least, &family->most, &class->least);
		sch__sizes_extend(&family->least, &family->most, &class->most);
	}
	c->steps += q->part->classes.count / CLASSES_PER_STEP;
	c->setup += q->part->classes.count / CLASSES_PER_STEP;
}

/* Equal sizes get the same shape, and so the same request. */
static struct sch_shape *shape_with(struct sch_cycle *c, const struct sch_shape *like,
				    const struct sch_job_size *size)
{
	struct sch_shape *shape = SCH_MEMO(c, struct sch_shape, SCH_ASK_SHAPE, like->family[0],
					   like->family[1], size->cpus_per_task, size->mem_mib);

	if (shape->refs)
		return shape;
	*shape = *like;
	shape->cpus_per_task = (uint32_t)size->cpus_per_task;
	shape->mem_mib = size->mem_mib;
	return shape;
}

struct sch_job sch__witness(struct sch_cycle *c, const struct sch_queue *q, const struct sch_class_turn *turn,
			    enum sch_witness which)
{
	struct sch_job job = *turn->job;
	const struct sch_job_size *size =
	    which == SCH_LEAST_OF_CLASS ? &turn->class->least : &turn->class->most;

	if (!q->knows_families)
		find_families(c, &c->queue[q - c->queue]);
	if (which == SCH_LEAST_OF_FAMILY || which == SCH_MOST_OF_FAMILY) {
		struct family *family = family_of(c, q, turn->class);
		struct sch_shape **shape =
		    which == SCH_LEAST_OF_FAMILY ? &family->least_shape : &family->most_shape;

		size = which == SCH_LEAST_OF_FAMILY ? &family->least : &family->most;
		if (!*shape)
			*shape = shape_with(c, job.shape, size);
		job.shape = *shape;
	} else {
		job.shape = shape_with(c, job.shape, size);
	}
	job.time_limit_sec = size->limit_sec == UINT64_MAX ? -1 : (int64_t)size->limit_sec;
	job.eligible_usec = 0;
	job.run = NULL;
	job.tasks = NULL;
	return job;
}

bool sch__rules_out_class(const struct sch_class_turn *turn, enum sch_prospect prospect)
{
	if (prospect == SCH_BARRED_ON_ITS_NODES)
		return sch__is_same_size(&turn->class->least, &turn->class->most);
	return prospect != SCH_MAY_START;
}

void sch__note_refusal(const struct sch_cycle *c, struct sch_class_turn *turn, enum sch_prospect prospect)
{
	turn->depends_on_nodes = prospect == SCH_BARRED_ON_ITS_NODES;
	turn->load_version = c->load_version;
}

bool sch__is_time_to_judge(const struct sch_class_turn *turn)
{
	return !turn->class->key.only_job && (turn->vain_visits & (turn->vain_visits - 1)) == 0;
}

struct sch_family_room *sch__family_room(struct sch_cycle *c, const struct sch_queue *q,
					 const struct sch_job *witness, enum sch_standing_kind kind,
					 uint64_t version)
{
	const struct sch_quota_holder *leaf = c->ledger ? sch__ledger_leaf(c->ledger, witness) : NULL;
	uint64_t terms = (uint64_t)witness->nodes_estimate << 32 | (uint64_t)kind << 8 |
			 (uint64_t)witness->borrow_choice << 2 | (uint64_t)witness->limit_given << 1 |
			 witness->spec->allows_requeue;

	return SCH_MEMO(c, struct sch_family_room, SCH_ASK_FAMILY_ROOM,
			(uintptr_t)sch__cycle_request(c, witness, q->part), (uintptr_t)witness->qos,
			(uintptr_t)leaf, (uintptr_t)sch__rare(witness)->licenses,
			(uint64_t)sch__rare(witness)->time_min_sec, (uint64_t)witness->time_limit_sec,
			sch__idle_victims_key(c, witness), terms, version);
}
