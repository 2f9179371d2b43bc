/* sched/job/depend_cycle.c: see depend_cycle.h.
 *
 * A cycle is a path of open dependencies from a new parent to the job. The search follows the job's dependents. If it
 * runs out of steps, a second one follows what the new parents wait for. */
#include "sched/job/depend_cycle.h"

#include "sched/state/array.h"
#include "sched/state/depend_index.h"
#include "sched/state/het_lookup.h"
#include "sched/state/work.h"

enum { SEARCH_STEPS_MAX = 5000 };

/* A breadth-first search over the IDs that dependencies name. */
struct search {
	const struct sch_state *st;
	const struct mu_map *goals;
	struct mu_map seen;
	struct mu_buf queue; /* of uint32_t */
	uint64_t steps, steps_max;
	bool found;
};

static void search_done(struct search *s)
{
	mu_map_clear(&s->seen);
	mu_buf_free(&s->queue);
}

static bool goes_on(const struct search *s)
{
	return !s->found && s->steps < s->steps_max;
}

static void reach(struct search *s, uint32_t id)
{
	s->steps++;
	if (mu_map_put_u64(&s->seen, id, s))
		return;
	mu_buf_add(&s->queue, &id, sizeof(id));
	if (mu_map_get_u64(s->goals, id))
		s->found = true;
}

/* J cannot start without its components, nor its array end without J. */
static void reach_job(struct search *s, const struct sch_job *j)
{
	if (j->array)
		reach(s, j->id);
	for (uint32_t k = 0; k < sch__het_size(j); k++)
		reach(s, sch__job_kin(j) + k);
}

static void reach_dependents(struct search *s, uint32_t id)
{
	bool skips_decided = sch__since(s->st, SCH_LEVEL_DEPENDENCY_ROWS);
	uint8_t key[SCH_EDGE_KEY_BYTES];
	struct sch_edge edge;

	sch__edge_key_before(key, id, 0);
	while (goes_on(s) && sch__edge_next(s->st, key, &edge) && edge.parent == id) {
		if (skips_decided && edge.slot == SCH_SLOT_DECIDED)
			sch__edge_key_before(key, id, SCH_SLOT_DECIDED + 1);
		else
			reach_job(s, edge.child);
	}
}

static void reach_parents_of(struct search *s, const struct sch_job *j)
{
	s->steps++;
	for (uint32_t i = 0; j && sch__rare(j)->waits && i < sch__rare(j)->depend_count; i++)
		if (sch__rare(j)->waits->slot[i] != SCH_SLOT_NONE &&
		    sch__rare(j)->waits->slot[i] != SCH_SLOT_DECIDED)
			reach(s, sch__rare(j)->waits->item[i].job);
}

static void reach_parents(struct search *s, uint32_t id)
{
	const struct sch_array *array = sch__array(s->st, id);
	const struct sch_job *j = sch__job(s->st, id);
	struct sch_array_at at = {0};

	if (array) {
		while (goes_on(s) && (j = sch__array_each(s->st, array, &at)))
			reach_parents_of(s, j);
		return;
	}
	for (uint32_t k = 0; j && goes_on(s) && k < sch__het_size(j); k++)
		reach_parents_of(s, sch__het_part(s->st, j, k));
}

static void run(struct search *s, void (*expand)(struct search *s, uint32_t id))
{
	for (size_t i = 0; goes_on(s) && i < s->queue.len / sizeof(uint32_t); i++)
		expand(s, ((const uint32_t *)s->queue.data)[i]);
}

bool sch__depends_ring(struct sch_ev *ev, const struct sch_job *j, const char *text)
{
	MU_CLEANUP(search_done) struct search down = {.st = ev->st, .steps_max = UINT64_MAX};
	MU_CLEANUP(search_done) struct search up = {.st = ev->st, .steps_max = SEARCH_STEPS_MAX};
	struct mu_depends d;

	if (mu_depends_parse(text, ev->arena, &d, NULL))
		return false;
	if (sch__since(ev->st, SCH_LEVEL_DEPENDENCY_ROWS))
		down.steps_max = SEARCH_STEPS_MAX;
	/* Each search is at its goal when it meets an ID that the other has seen. */
	down.goals = &up.seen;
	up.goals = &down.seen;
	for (size_t i = 0; i < d.count; i++)
		if (d.item[i].kind != MU_DEPEND_SINGLETON)
			reach(&up, d.item[i].job);
	reach_job(&down, j);
	run(&down, reach_dependents);
	if (!down.found && down.steps >= down.steps_max)
		run(&up, reach_parents);
	sch__work_spend(ev->st, (uint32_t)(down.steps + up.steps) * SCH_COST_VISIT);
	return down.found || up.found;
}
