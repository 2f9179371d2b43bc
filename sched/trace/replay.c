/* sched/trace/replay.c: see sched/trace.h.
 *
 * The first run only watches: it numbers the placements that the slice tries, and notes those that come true. Its event must
 * equal the logged one. Examining nodes fills caches and counts steps, which could change the rest of a slice. So each action
 * gets a further run, which is the same up to its placement, examines the nodes there, and is then abandoned. */
#include "sched/trace.h"

#include <assert.h>

#include "proto/schema/pb.h"
#include "sched/explain/describe.h"
#include "sched/select/filter.h"
#include "sched/state/array.h"
#include "sched/trace/gpus.h"
#include "sched/trace/nodes.h"
#include "sched/trace/queue.h"
#include "sched/trace/victims.h"

struct trial {
	const Mu__Start *start;
	struct sch_fact route;
	int64_t end_usec;
};

struct action {
	Mu__TracedAction row;
	struct sch_facts facts;
	size_t trial;			/* its index */
	enum mu_trace_cause node_rule;	/* see sch__trace_nodes */
	struct sch_placement placement; /* valid during the first run */
};

struct watcher {
	struct sch_observer observer; /* first */
	struct sch_facts no_facts;
	struct sch_list trials;
	struct sch_found_victims found; /* by the last search */
	size_t trials_before_found;
	struct action action[SCH_TRACE_ACTIONS_MAX];
	uint32_t count, omitted;
};

struct examiner {
	struct sch_observer observer; /* first */
	struct action *action;
	size_t trials;
};

/* ---- the first run ---- */

static void note_trial(struct sch_cycle *c, const struct sch_placement *p,
		       const struct sch_observed_search *search)
{
	struct watcher *w = (struct watcher *)c->observer;
	struct trial trial = {p->start, sch__trace_route(p->job, search->scope), search->end_usec};

	sch__list_add(c, &w->trials, mu_arena_dup(c->arena, &trial, sizeof trial));
}

static void note_victims(struct sch_cycle *c, const struct sch_victim_search *search,
			 const struct sch_victim_list *list, const struct mu_bits *allowed,
			 const struct sch_victims *victims)
{
	struct watcher *w = (struct watcher *)c->observer;

	w->trials_before_found = w->trials.count;
	w->found.who = search->who[0];
	w->found.rights = search->scope->rights;
	w->found.list = list;
	w->found.victims = *victims;
	mu_bits_copy(&w->found.allowed, allowed);
	sch__resv_mask(c->st, NULL, c->now_usec, c->now_usec + search->length_usec, &w->found.allowed);
	mu_bits_free(&w->found.requested);
	for (uint32_t i = 0; i < search->who_count; i++)
		mu_bits_or(&w->found.requested, &search->who[i].request->nodes);
}

/* A search for victims places a heterogeneous job itself. Any other job is placed right after it. */
static bool follows_from_search(const struct watcher *w, const struct sch_placement *p, size_t trial)
{
	if (!w->found.list || sch__plan_group(w->found.who.job) != sch__plan_group(p->job))
		return false;
	return p->job->het_count ? trial < w->trials_before_found : trial == w->trials_before_found;
}

static bool is_asked_job(const struct sch_facts *facts, const struct sch_placement *p)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	const Mu__JobRow *asked = facts->request->job;

	if (!p->job->tasks || asked->n_array_run || asked->array_job != p->job->array->id)
		return asked->id == p->job->id;
	if (p->start->has_task_index)
		return asked->array_task == p->start->task_index;
	/* The claims of an array are for no particular task. */
	if (!asked->node_list ||
	    sch__name_bits(facts->st, asked->node_list, facts->arena, &nodes, &(struct mu_err){0}))
		return true;
	return mu_bits_test(&nodes, p->pick[0].node->rank);
}

static bool is_wanted(const struct watcher *w, const struct sch_placement *p, bool has_victims)
{
	const Mu__JobRow *asked = w->no_facts.request->job;

	for (uint32_t i = 0; has_victims && i < w->found.victims.count; i++) {
		const struct sch_job *victim = w->found.victims.v[i]->job;
		bool matches = !asked || victim->id == asked->id || victim->id == asked->het_job;

		if (matches && sch__facts_may_name(&w->no_facts, victim))
			return true;
	}
	return (!asked || is_asked_job(&w->no_facts, p)) && sch__facts_may_name(&w->no_facts, p->job);
}

static void name_job(const struct sch_state *st, struct action *action)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	const struct sch_placement *p = &action->placement;
	struct mu_arena *arena = action->facts.arena;

	for (uint32_t i = 0; i < p->count; i++)
		mu_bits_set(&nodes, p->pick[i].node->rank);
	action->row.node_list = sch__describe_nodes(st, &nodes, arena);
	action->row.job = sch__trace_job(p->job, arena);
	if (p->start->has_task_index)
		action->row.job->id =
		    mu_arena_printf(arena, "%u_%u", p->job->array->id, p->start->task_index);
}

static size_t find_trial(const struct watcher *w, const Mu__Start *start)
{
	size_t i = w->trials.count;

	do
		assert(i > 0);
	while (((const struct trial *)w->trials.v[--i])->start != start);
	return i;
}

static void note_action(struct sch_cycle *c, const struct sch_placement *p, int64_t claim_usec)
{
	struct watcher *w = (struct watcher *)c->observer;
	size_t index = find_trial(w, p->start);
	const struct trial *trial = w->trials.v[index];
	bool preempts = follows_from_search(w, p, index), lists_victims = preempts && !p->job->het_offset;

	if (!is_wanted(w, p, lists_victims))
		return;
	if (w->count == SCH_TRACE_ACTIONS_MAX) {
		w->omitted++;
		return;
	}
	struct action *action = &w->action[w->count++];

	*action = (struct action){MU__TRACED_ACTION__INIT, w->no_facts, index, TRACE_NONE, *p};
	SCH_SET(&action->row, starts, !claim_usec);
	if (sch__facts_may_name(&action->facts, p->job))
		name_job(c->st, action);
	if (preempts)
		action->node_rule = TRACE_BY_VICTIMS;
	else if (trial->route.cause == TRACE_HAD_CLAIM)
		action->node_rule = TRACE_BY_PLAN;
	if (lists_victims && !p->job->het_count && mu_bits_count(&p->request->required) == p->count)
		mu_bits_and(&w->found.allowed, &p->request->required);
	if (lists_victims)
		sch__trace_victims(c, &w->found, &action->facts);
}

/* Only now do the jobs that were passed have their reasons and plans. */
static void trace_queues(struct sch_cycle *c)
{
	struct watcher *w = (struct watcher *)c->observer;

	for (struct action *action = w->action; action < w->action + w->count; action++) {
		const struct trial *trial = w->trials.v[action->trial];

		if (action->row.job)
			sch__trace_queue(c, &action->placement, trial->route, trial->end_usec,
					 &action->facts);
	}
}

static bool yields_logged_decision(const struct sch_state *basis, const Mu__Decided *logged,
				   struct watcher *w)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf expected = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf replayed = {0};

	mu_pb_pack(&logged->base, &expected);
	mu_pb_pack(&sch__decide_observed(basis, logged->budget, &w->observer, &scratch)->base, &replayed);
	mu_bits_free(&w->found.requested);
	mu_bits_free(&w->found.allowed);
	return expected.len == replayed.len && memcmp(expected.data, replayed.data, expected.len) == 0;
}

/* ---- the further runs ---- */

static void examine_trial(struct sch_cycle *c, const struct sch_placement *p,
			  const struct sch_observed_search *search)
{
	struct examiner *e = (struct examiner *)c->observer;

	if (e->trials++ != e->action->trial)
		return;
	sch__trace_nodes(c, p, search, e->action->node_rule, &e->action->facts);
	if (e->action->row.starts)
		sch__trace_gpus(c, p, &e->action->facts);
	c->decision.bytes = SCH_SLICE_BYTES; /* A full slice ends. */
}

static void examine_placement(const struct sch_state *basis, uint32_t budget, struct action *action)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	struct examiner examiner = {.observer.placed = examine_trial, .action = action};

	sch__decide_observed(basis, budget, &examiner.observer, &scratch);
}

void sch_trace(const struct sch_state *basis, const struct sch_trace_request *request, struct mu_arena *arena,
	       Mu__DecisionTrace *ret)
{
	struct watcher w = {.observer = {note_trial, note_victims, note_action, trace_queues},
			    .no_facts = {.st = basis, .request = request, .arena = arena}};

	if (!sch_founded(basis) || !yields_logged_decision(basis, request->logged, &w)) {
		SCH_SET(ret, status, MU__TRACE_STATUS__TRACE_DIFFERENT);
		return;
	}
	SCH_SET(ret, status, MU__TRACE_STATUS__TRACE_EQUAL);
	SCH_SET(ret, omitted_actions, w.omitted);
	ret->action = mu_arena_alloc(arena, SCH_TRACE_ACTIONS_MAX * sizeof(void *));
	for (struct action *action = w.action; action < w.action + w.count; action++) {
		if (action->row.job)
			examine_placement(basis, request->logged->budget, action);
		sch__facts_write(&action->facts, &action->row);
		ret->action[ret->n_action++] = mu_arena_dup(arena, &action->row, sizeof action->row);
	}
}
