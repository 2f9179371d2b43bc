/* sched/backfill/class_walk.c: see class_walk.h. */
#include "sched/backfill/class_walk.h"

#include "proto/base/min_max.h"

/* ---- a binary heap, with the lowest key on top ---- */

static void sift_down(struct sch_class_walk *walk, struct sch_class_turn *moving)
{
	struct sch_class_turn **heap = walk->heap;
	size_t i = 0;

	for (size_t child; (child = 2 * i + 1) < walk->heap_count; i = child) {
		if (child + 1 < walk->heap_count && heap[child + 1]->key < heap[child]->key)
			child++;
		if (heap[child]->key > moving->key)
			break;
		heap[i] = heap[child];
	}
	heap[i] = moving;
}

static void push(struct sch_class_walk *walk, struct sch_class_turn *turn)
{
	size_t i = walk->heap_count++;

	for (; i > 0 && turn->key < walk->heap[(i - 1) / 2]->key; i = (i - 1) / 2)
		walk->heap[i] = walk->heap[(i - 1) / 2];
	walk->heap[i] = turn;
}

static void pop(struct sch_class_walk *walk)
{
	walk->heap_count--;
	sift_down(walk, walk->heap[walk->heap_count]);
}

/* ---- the walk ---- */

/* False if the class of TURN has no further job. */
static bool find_next_job(const struct sch_class_walk *walk, struct sch_class_turn *turn)
{
	turn->job = turn->class->first;
	turn->key = turn->class->first_key;
	if (turn->key < walk->from_key)
		turn->job = mu_map_next_u64(&turn->class->jobs, walk->from_key, &turn->key);
	return turn->job != NULL;
}

static void open_classes(struct sch_class_walk *walk)
{
	uint64_t key = 0;

	for (struct sch_job_class *class; (class = mu_map_walk_peek(&walk->unopened));) {
		if (walk->heap_count && walk->heap[0]->key < class->first_key)
			return;
		struct sch_class_turn turn = {.class = mu_map_walk_next_u64(&walk->unopened, &key)};

		if (find_next_job(walk, &turn))
			push(walk, mu_arena_dup(walk->arena, &turn, sizeof turn));
	}
}

static void find_head(struct sch_class_walk *walk)
{
	open_classes(walk);
	walk->head = mu_map_next_u64(&walk->stops, walk->from_key, &walk->head_key);
	walk->turn = NULL;
	if (!walk->heap_count || (walk->head && walk->head_key < walk->heap[0]->key))
		return;
	walk->turn = walk->heap[0];
	walk->head = walk->turn->job;
	walk->head_key = walk->turn->key;
}

void sch__walk_open(struct sch_class_walk *walk, const struct sch_part *part, uint64_t key,
		    struct mu_arena *arena)
{
	walk->part = part;
	walk->arena = arena;
	walk->from_key = key;
	walk->heap = mu_arena_reserve(arena, (part->classes.count + 1) * sizeof(void *));
	mu_map_walk_from_u64(&walk->unopened, &part->classes, 0);
	find_head(walk);
}

void sch__walk_done(struct sch_class_walk *walk)
{
	mu_map_clear(&walk->stops);
}

void sch__walk_stop_at(struct sch_class_walk *walk, const struct sch_job *job, uint64_t key)
{
	if (key >= walk->from_key)
		mu_map_put_u64(&walk->stops, key, (void *)job);
}

void sch__walk_advance(struct sch_class_walk *walk)
{
	walk->from_key = walk->head_key + 1;
	if (walk->turn && find_next_job(walk, walk->turn))
		sift_down(walk, walk->turn);
	else if (walk->turn)
		pop(walk);
	find_head(walk);
}

void sch__walk_skip_class(struct sch_class_walk *walk)
{
	walk->from_key = walk->head_key + 1;
	if (walk->turn) {
		walk->turn->next_sleeper = walk->sleepers;
		walk->sleepers = walk->turn;
		pop(walk);
	}
	find_head(walk);
}

void sch__walk_pass_refused(struct sch_class_walk *walk)
{
	if (walk->turn->gets_plans || walk->turn->depends_on_nodes)
		sch__walk_advance(walk);
	else
		sch__walk_skip_class(walk);
}

void sch__walk_wake(struct sch_class_walk *walk, uint64_t key, bool with_limits)
{
	walk->from_key = MU_MAX(walk->from_key, key);
	for (struct sch_class_turn **link = &walk->sleepers, *turn; (turn = *link);) {
		if (turn->waits_for_limit && !with_limits) {
			link = &turn->next_sleeper;
			continue;
		}
		*link = turn->next_sleeper;
		if (find_next_job(walk, turn))
			push(walk, turn);
	}
	find_head(walk);
}
