/* sched/explain/obstacle_list.c: see obstacle_list.h. */
#include "sched/explain/obstacle_list.h"

#include "sched/explain/order.h"
#include "sched/state/array.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"

enum { LIST_CHUNK = 32, STEPS_PER_RIVAL = 8 };

Mu__Obstacle *sch__obstacle_add(struct sch_obstacles *o, Mu__ObstacleKind kind, uint32_t reason, bool never)
{
	Mu__Obstacle *row = mu_arena_alloc(o->arena, sizeof(*row));

	mu__obstacle__init(row);
	SCH_SET(row, kind, kind);
	SCH_SET(row, reason, reason);
	SCH_SET(row, never, never);
	row->partition = o->part ? sch__describe_text(o->part->row->conf->name, o->arena) : NULL;
	row->has_component = o->job->het_count > 0;
	row->component = o->job->het_offset;
	size_t count = o->wait->n_obstacle++;

	if (count % LIST_CHUNK == 0) {
		Mu__Obstacle **larger = mu_arena_alloc(o->arena, (count + LIST_CHUNK) * sizeof(void *));

		for (size_t i = 0; i < count; i++)
			larger[i] = o->wait->obstacle[i];
		o->wait->obstacle = larger;
	}
	o->wait->obstacle[count] = row;
	return row;
}

void sch__obstacle_set_jobs(Mu__Obstacle *obstacle, struct sch_job_list jobs)
{
	obstacle->job = jobs.job;
	obstacle->n_job = jobs.named;
	SCH_SET(obstacle, job_count, jobs.count);
}

void sch__obstacle_set_users(const struct sch_obstacles *o, Mu__Obstacle *obstacle, struct mu_map *jobs)
{
	uint64_t id = 0;

	for (const struct sch_job *user; o->run->order && (user = mu_map_next_u64(jobs, id + 1, &id));)
		if (sch__forecast_run(o->question->forecast, user, NULL)->end_usec == o->run->plan.start_usec)
			SCH_SET(obstacle, lifted_usec, o->run->plan.start_usec);
	sch__obstacle_set_jobs(obstacle, sch__describe_holders(o->st, jobs, NULL, o->arena));
}

static uint32_t count_tasks_ahead(const struct sch_obstacles *o, const struct sch_job *other,
				  sch_rival_test is_rival, const void *arg)
{
	const struct sch_forecast_run *run = sch__forecast_run(o->question->forecast, other, NULL);
	const struct sch_part *part = o->part ? o->part : sch__first_part(o->st, o->job);
	uint32_t count = 0;

	if (!o->run->order) {
		bool is_ahead = other->queued && sch__waits(o->st, o->job) && is_rival(arg, other, run) &&
				sch__is_served_first(
				    o->cycle, (struct sch_contender){other, sch__plan_part(o->st, other)},
				    (struct sch_contender){sch__het_leader(o->st, o->job), part});

		return is_ahead ? sch__job_size(other) : 0;
	}
	for (uint32_t i = 0; (run = sch__forecast_task(o->question->forecast, other->id, i)) && run->order;
	     i++)
		if (run->order < o->run->order && is_rival(arg, other, run))
			count++;
	return count;
}

uint32_t sch__sort_rivals(const struct sch_obstacles *o, sch_rival_test is_rival, const void *arg,
			  struct mu_map *ret)
{
	uint32_t all_tasks = 0;
	uint64_t id = 0;

	for (struct sch_job *other; (other = sch__job_from(o->st, id + 1, &id));) {
		if (other->state != JOB_PENDING || other->id == o->job->id || sch__het_same(other, o->job) ||
		    !sch__first_part(o->st, other))
			continue;
		uint32_t tasks = count_tasks_ahead(o, other, is_rival, arg);
		uint32_t order = sch__forecast_run(o->question->forecast, other, NULL)->order;
		uint8_t key[12];

		mu_put_be32(key, order ? order : UINT32_MAX);
		mu_put_be64(key + 4, other->queue_key);
		if (tasks)
			mu_map_put(ret, key, sizeof key, other);
		all_tasks += tasks;
		*o->steps_left -= STEPS_PER_RIVAL;
	}
	return all_tasks;
}

struct sch_job_list sch__rivals_ahead(const struct sch_obstacles *o, sch_rival_test is_rival, const void *arg,
				      uint32_t *ret_tasks)
{
	MU_CLEANUP(mu_map_clear) struct mu_map sorted = {0};
	struct sch_job_list list = {0};
	const uint8_t *key = NULL;
	size_t len = 0;

	*ret_tasks = sch__sort_rivals(o, is_rival, arg, &sorted);
	for (const struct sch_job *other; (other = mu_map_seek(&sorted, key, len, key != NULL, &key, &len));)
		sch__job_list_append(&list, other, o->arena);
	return list;
}

void sch__obstacle_set_queued(const struct sch_obstacles *o, Mu__Obstacle *obstacle, sch_rival_test is_rival,
			      const void *arg)
{
	uint32_t tasks;
	struct sch_job_list list = sch__rivals_ahead(o, is_rival, arg, &tasks);

	obstacle->queued = list.job;
	obstacle->n_queued = list.named;
	SCH_SET(obstacle, queued_count, tasks);
	SCH_SET(obstacle, may_have_more, tasks && o->question->jobs_left_out);
}

void sch__later_jobs(const struct sch_obstacles *o, struct mu_map *ret)
{
	uint64_t id = 0;

	for (struct sch_job *other; (other = sch__job_from(o->st, id + 1, &id));) {
		uint32_t order = sch__forecast_run(o->question->forecast, other, NULL)->order;

		if (other->state == JOB_PENDING && !other->het_count && other->id != o->job->id &&
		    (!order || order > o->run->order))
			mu_map_put_u64(ret, other->id, other);
	}
}
