/* sched/state/job_class.c: see job_class.h. */
#include "sched/state/job_class.h"

#include <stdlib.h>

#include "proto/base/map_walk.h"
#include "proto/base/min_max.h"
#include "sched/state/launch_retry.h"
#include "sched/state/recovery.h"

enum { LIMIT_GIVEN = 1, LIMIT_GRANTED = 2, QOS_GRANTED = 4, ALLOWS_REQUEUE = 8 };

/* ---- sizes ---- */

struct sch_job_size sch__size_of_job(const struct sch_job *job)
{
	return (struct sch_job_size){job->shape->cpus_per_task, job->shape->mem_mib,
				     job->time_limit_sec < 0 ? UINT64_MAX : (uint64_t)job->time_limit_sec};
}

void sch__sizes_extend(struct sch_job_size *least, struct sch_job_size *most, const struct sch_job_size *size)
{
	least->cpus_per_task = MU_MIN(least->cpus_per_task, size->cpus_per_task);
	least->mem_mib = MU_MIN(least->mem_mib, size->mem_mib);
	least->limit_sec = MU_MIN(least->limit_sec, size->limit_sec);
	most->cpus_per_task = MU_MAX(most->cpus_per_task, size->cpus_per_task);
	most->mem_mib = MU_MAX(most->mem_mib, size->mem_mib);
	most->limit_sec = MU_MAX(most->limit_sec, size->limit_sec);
}

static bool touches(const struct sch_job_size *size, const struct sch_job_size *bound)
{
	return size->cpus_per_task == bound->cpus_per_task || size->mem_mib == bound->mem_mib ||
	       size->limit_sec == bound->limit_sec;
}

void sch__class_tighten(struct sch_job_class *class)
{
	if (!class->has_loose_bounds)
		return;
	struct sch_job_size least = sch__size_of_job(class->first), most = least;
	struct mu_map_walk walk;
	uint64_t key = 0;

	mu_map_walk_from_u64(&walk, &class->jobs, 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &key));) {
		struct sch_job_size size = sch__size_of_job(job);

		sch__sizes_extend(&least, &most, &size);
		if (sch__is_same_size(&least, &class->least) && sch__is_same_size(&most, &class->most))
			break;
	}
	class->least = least;
	class->most = most;
	class->has_loose_bounds = false;
}

/* ---- members ---- */

/* Whether the cycle asks more of JOB than a key and a size tell. */
static bool is_like_no_other(const struct sch_job *job)
{
	bool resumes = job->run && (job->run->recovery.trials || sch__resume_is_expediting(job) ||
				    sch__awaits_launch_retry(job));
	bool has_own_terms =
	    job->het_count || job->several_qos || job->shape->switches || job->array_throttle;

	return resumes || has_own_terms || sch__rare(job)->replica || !job->shape->by_partition;
}

static struct sch_class_key key_of(const struct sch_job *job)
{
	const struct sch_job_rare *rare = sch__rare(job);
	struct sch_class_key key = {.family = {job->shape->family[0], job->shape->family[1]},
				    .who = job->who,
				    .account = job->account,
				    .qos = job->qos,
				    .licenses = rare->licenses,
				    .reservations = rare->resv_want,
				    .reason_detail = job->reason_detail,
				    .time_min_sec = rare->time_min_sec,
				    .assoc = job->assoc,
				    .nodes_estimate = job->nodes_estimate,
				    .only_job = is_like_no_other(job) ? job->id : 0,
				    .reason = job->reason,
				    .borrow_choice = job->borrow_choice};

	if (job->limit_given)
		key.flags |= LIMIT_GIVEN;
	if (job->limit_granted)
		key.flags |= LIMIT_GRANTED;
	if (job->qos_granted)
		key.flags |= QOS_GRANTED;
	if (job->spec->allows_requeue)
		key.flags |= ALLOWS_REQUEUE;
	return key;
}

static void set_first(struct sch_part *part, struct sch_job_class *class)
{
	if (class->first)
		mu_map_del_u64(&part->classes, class->first_key);
	class->first = mu_map_next_u64(&class->jobs, 0, &class->first_key);
	if (class->first)
		mu_map_put_u64(&part->classes, class->first_key, class);
}

void sch__class_add(struct sch_part *part, struct sch_job *job, uint64_t key)
{
	struct sch_class_key class_key = key_of(job);
	struct sch_job_class *class = mu_map_get(&part->class_by_key, &class_key, sizeof class_key);
	struct sch_job_size size = sch__size_of_job(job);

	if (!class) {
		class = malloc(sizeof(*class));
		if (!class)
			abort();
		*class = (struct sch_job_class){class_key, .least = size, .most = size};
		mu_map_put(&part->class_by_key, &class_key, sizeof class_key, class);
	}
	mu_map_put_u64(&class->jobs, key, job);
	mu_map_put_u64(&part->class_of_job, job->id, class);
	sch__sizes_extend(&class->least, &class->most, &size);
	if (!class->first || key < class->first_key)
		set_first(part, class);
}

void sch__class_remove(struct sch_part *part, const struct sch_job *job, uint64_t key)
{
	struct sch_job_class *class = mu_map_del_u64(&part->class_of_job, job->id);
	struct sch_job_size size = sch__size_of_job(job);

	if (!class) /* The partition has come since the job entered its queues. */
		return;
	mu_map_del_u64(&class->jobs, key);
	if (touches(&size, &class->least) || touches(&size, &class->most))
		class->has_loose_bounds = true;
	if (class->first == job)
		set_first(part, class);
	if (class->first)
		return;
	mu_map_del(&part->class_by_key, &class->key, sizeof class->key);
	free(class);
}

void sch__class_follow(const struct sch_state *st, struct sch_job *job)
{
	if (!job->queued)
		return;
	struct sch_class_key key = key_of(job);

	for (uint32_t i = 0; i < job->shape->part_count; i++) {
		struct sch_part *part = sch__part(st, job->shape->part[i]->text);
		const struct sch_job_class *class =
		    part ? mu_map_get_u64(&part->class_of_job, job->id) : NULL;

		if (!class || memcmp(&class->key, &key, sizeof key) == 0)
			continue;
		uint64_t place = (uintptr_t)mu_map_get_u64(&part->own_keys, job->id);

		if (!place)
			place = job->queue_key;
		sch__class_remove(part, job, place);
		sch__class_add(part, job, place);
	}
}

void sch__classes_free(struct sch_part *part)
{
	struct mu_map_walk walk;
	uint64_t key = 0;

	mu_map_walk_from_u64(&walk, &part->classes, 0);
	for (struct sch_job_class *class; (class = mu_map_walk_next_u64(&walk, &key));) {
		mu_map_clear(&class->jobs);
		free(class);
	}
	mu_map_clear(&part->classes);
	mu_map_clear(&part->class_by_key);
	mu_map_clear(&part->class_of_job);
}
