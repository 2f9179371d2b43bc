/* sched/backfill/limit_kinds.c: see limit_kinds.h. */
#include "sched/backfill/limit_kinds.h"

enum {
	JOBS_PER_SEEK = 8, /* A walk of the queue passes so many jobs in the time of one seek. */
	/* Within a kind, older jobs are nearly always ahead. If so many are too young, the rest is skipped: once one of
	 * them has waited long enough, it protects the same amounts. */
	YOUNG_JOBS_MAX = 8
};

struct group {
	uint64_t id;
	bool is_open;
};

/* The groups that count under one limit. */
struct member {
	struct group *group;
	struct member *next;
};

static bool has_too_many_kinds(const struct sch_queue *q)
{
	return q->kind_seeks > q->part->queue.count / JOBS_PER_SEEK;
}

static const struct sch_job *seek(struct sch_queue *q, struct sch_kind_place *place)
{
	q->kind_seeks++;
	return sch__kinds_seek(q->part, place);
}

static void list_groups(struct sch_cycle *c, struct sch_queue *q)
{
	struct sch_kind_place place = {0};

	for (const struct sch_job *job; !has_too_many_kinds(q) && (job = seek(q, &place));) {
		struct sch_headroom limit[SCH_JOB_LIMITS_MAX];
		size_t count = sch__limit_headroom(c->st, job, q->part, NULL, limit, SCH_JOB_LIMITS_MAX);
		struct group *group = mu_arena_alloc(c->arena, sizeof(*group));

		group->id = place.group;
		for (size_t i = 0; i < count; i++) {
			struct member *member = mu_arena_alloc(c->arena, sizeof(*member));

			member->group = group;
			member->next = mu_map_put_u64(&q->limit_groups, (uintptr_t)limit[i].tally, member);
		}
		if (place.group == UINT64_MAX)
			return;
		place = (struct sch_kind_place){.group = place.group + 1};
	}
}

/* Moves HEAD to the first job of its kind from FROM_KEY on that is old enough. False if there is none. */
static bool move_head(const struct sch_kind_search *search, struct sch_kind_head *head, uint64_t from_key)
{
	struct sch_kind_place place = head->place;

	for (int young = 0; young < YOUNG_JOBS_MAX; young++) {
		if (head->place.key < from_key) {
			place.key = from_key;
			head->job = seek(search->q, &place);
			if (!head->job || place.group != head->place.group || place.kind != head->place.kind)
				return false;
			head->place = place;
		}
		if (head->job->eligible_usec <= search->eligible_by_usec)
			return true;
		from_key = head->place.key + 1;
	}
	return false;
}

static void open_group(const struct sch_kind_search *search, struct group *group)
{
	struct sch_queue *q = search->q;
	struct sch_kind_place place = {.group = group->id};

	group->is_open = true;
	while (!has_too_many_kinds(q)) {
		const struct sch_job *job = seek(q, &place);
		struct sch_kind_head head = {job, place};

		if (!job || place.group != group->id)
			return;
		if (move_head(search, &head, q->unexamined_key))
			mu_map_put_u64(&q->kind_heads, head.place.key,
				       mu_arena_dup(search->c->arena, &head, sizeof head));
		if (place.kind == UINT64_MAX)
			return;
		place = (struct sch_kind_place){.group = group->id, .kind = place.kind + 1};
	}
}

bool sch__kinds_open(const struct sch_kind_search *search, const struct sch_limit_needs *needs)
{
	struct sch_queue *q = search->q;
	uint64_t seeks_before = q->kind_seeks;

	if (has_too_many_kinds(q))
		return false;
	if (!q->kind_seeks)
		list_groups(search->c, q);
	for (size_t i = 0; i < needs->count; i++)
		for (struct member *m = mu_map_del_u64(&q->limit_groups, (uintptr_t)needs->limit[i].tally); m;
		     m = m->next)
			if (!m->group->is_open)
				open_group(search, m->group);
	/* Where exactly the search gave up depends on the order of the hashes, which the steps must not. */
	if (has_too_many_kinds(q))
		q->kind_seeks = q->part->queue.count / JOBS_PER_SEEK + 1;
	search->c->steps += q->kind_seeks - seeks_before;
	return !has_too_many_kinds(q);
}

struct sch_kind_head *sch__kinds_take(const struct sch_kind_search *search, uint64_t end_key)
{
	uint64_t key = 0;

	if (!mu_map_next_u64(&search->q->kind_heads, 0, &key) || key >= end_key)
		return NULL;
	return mu_map_del_u64(&search->q->kind_heads, key);
}

void sch__kinds_advance(const struct sch_kind_search *search, struct sch_kind_head *head, uint64_t from_key)
{
	uint64_t seeks_before = search->q->kind_seeks;

	if (move_head(search, head, from_key))
		mu_map_put_u64(&search->q->kind_heads, head->place.key, head);
	search->c->steps += search->q->kind_seeks - seeks_before;
}
