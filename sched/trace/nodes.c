/* sched/trace/nodes.c: see nodes.h.
 *
 * A node has room if it could take the smallest part of the job that a chosen node got. Such a node is compared with the
 * least favored of the chosen ones. Node selection itself reports which of its rules it has applied. */
#include "sched/trace/nodes.h"

#include "proto/base/min_max.h"
#include "sched/backfill/memo.h"
#include "sched/backfill/refusal.h"
#include "sched/explain/describe.h"
#include "sched/needs/features.h"
#include "sched/select/choose.h"
#include "sched/select/company.h"
#include "sched/select/pack.h"
#include "sched/select/weights.h"
#include "sched/state/queue.h"
#include "sched/state/service.h"
#include "sched/state/suspects.h"

struct survey {
	struct sch_cycle *c;
	const struct sch_placement *p;
	const struct sch_need *need;
	struct sch_overlay rooms;
	struct sch_pick smallest;
	struct mu_bits chosen, with_room, tried, siblings;
	struct sch_choice_notes notes;
	enum mu_trace_cause *packing_loss; /* by rank */

	/* Of the chosen nodes that the job did not require: */
	struct mu_bits leaves;
	struct mu_bits drawbacks; /* see drawback_of */
	uint32_t last_rank, last_flawless_rank, fewest_idle_cpus;
	uint64_t least_room; /* see room_of */
};

/* The GPUs that N offers, and then the tasks. */
static uint64_t room_of(const struct survey *s, struct sch_node *n)
{
	struct sch_pick offer = sch__fit_in(s->need, &s->rooms, n);

	return (uint64_t)offer.gpus << 32 | offer.tasks;
}

static bool must_share_cpus(const struct survey *s, struct sch_node *n)
{
	struct sch_need alone = *s->need;

	alone.share = 1;
	return s->need->share_full > 1 && sch__fit_in(&alone, &s->rooms, n).tasks < s->smallest.tasks;
}

/* The first property for which sch__choose avoids N whatever its rule is, and that is not among IGNORED. */
static enum mu_trace_cause drawback_of(const struct survey *s, struct sch_node *n,
				       const struct mu_bits *ignored)
{
	const struct sch_str *prefer = s->need->shape->prefer;
	const struct {
		enum mu_trace_cause cause;
		bool applies;
	} drawbacks[] = {
	    {TRACE_TRIED, mu_bits_test(&s->tried, n->rank)},
	    {TRACE_HAS_SIBLING, mu_bits_test(&s->siblings, n->rank)},
	    {TRACE_SUSPECT, mu_bits_test(&s->c->st->suspect, n->rank)},
	    {TRACE_SHARED_CPUS, must_share_cpus(s, n)},
	    {TRACE_NOT_PREFERRED, prefer && !sch__features_match(prefer->text, n, SCH_ANY_CHOICE)},
	    {TRACE_POWERED_DOWN, mu_bits_test(&s->c->st->off, n->rank)},
	};

	for (size_t i = 0; i < sizeof drawbacks / sizeof *drawbacks; i++)
		if (drawbacks[i].applies && !mu_bits_test(ignored, drawbacks[i].cause))
			return drawbacks[i].cause;
	return TRACE_NONE;
}

static void survey_chosen_nodes(struct survey *s)
{
	const struct sch_pick *end = s->p->pick + s->p->count;

	s->smallest = s->p->pick[0];
	for (const struct sch_pick *pick = s->p->pick; pick < end; pick++)
		if (pick->tasks <= s->smallest.tasks && pick->gpus <= s->smallest.gpus)
			s->smallest = *pick;
	s->smallest.tasks = MU_MAX(s->smallest.tasks, 1U);
	s->least_room = UINT64_MAX;
	s->fewest_idle_cpus = UINT32_MAX;
	for (const struct sch_pick *pick = s->p->pick; pick < end; pick++) {
		struct sch_node *n = pick->node;

		mu_bits_set(&s->chosen, n->rank);
		if (s->need->topology->switch_count)
			mu_bits_set(&s->leaves, s->need->topology->leaf[n->rank]);
		if (mu_bits_test(&s->p->request->required, n->rank))
			continue;
		s->last_rank = MU_MAX(s->last_rank, n->rank);
		if (!drawback_of(s, n, &(struct mu_bits){0}))
			s->last_flawless_rank = MU_MAX(s->last_flawless_rank, n->rank);
		s->least_room = MU_MIN(s->least_room, room_of(s, n));
		s->fewest_idle_cpus = MU_MIN(s->fewest_idle_cpus, pick->idle);
		for (enum mu_trace_cause drawback; (drawback = drawback_of(s, n, &s->drawbacks));)
			mu_bits_set(&s->drawbacks, drawback);
	}
}

static struct sch_fact compare_order(const struct survey *s, const struct sch_node *n)
{
	if (s->packing_loss[n->rank])
		return (struct sch_fact){.cause = s->packing_loss[n->rank]};
	return (struct sch_fact){.cause = n->rank > s->last_rank ? TRACE_LATER_IN_ORDER : TRACE_NOT_CHOSEN};
}

static struct sch_fact why_not_chosen(const struct survey *s, struct sch_node *n)
{
	const struct sch_topology *topology = s->need->topology;
	bool is_on_other_leaf = topology->switch_count && !mu_bits_test(&s->leaves, topology->leaf[n->rank]);
	/* A drawback that some chosen nodes have as well still explains why a later node was taken. */
	enum mu_trace_cause drawback =
	    drawback_of(s, n, n->rank < s->last_flawless_rank ? &(struct mu_bits){0} : &s->drawbacks);
	enum mu_trace_cause rule = s->notes.rule;
	uint32_t idle_cpus = sch__fit_in(s->need, &s->rooms, n).idle;
	uint32_t weight = sch__node_weight(n),
		 chosen_weight = sch__node_weight(s->c->st->by_rank[s->last_rank]);

	if (drawback == TRACE_NOT_PREFERRED)
		return (struct sch_fact){drawback, .name = s->need->shape->prefer->text};
	if (drawback)
		return (struct sch_fact){.cause = drawback};
	if (weight > chosen_weight)
		return (struct sch_fact){TRACE_HIGHER_WEIGHT, .value = weight, .chosen_value = chosen_weight};
	if (rule == TRACE_BY_LEAST_LOAD && idle_cpus < s->fewest_idle_cpus)
		return (struct sch_fact){TRACE_MORE_LOAD, .value = idle_cpus,
					 .chosen_value = s->fewest_idle_cpus};
	if (rule == TRACE_BY_SWITCHES && is_on_other_leaf)
		return (struct sch_fact){.cause = TRACE_OTHER_SWITCH};
	if (rule == TRACE_BY_BLOCKS && is_on_other_leaf)
		return (struct sch_fact){.cause = TRACE_OTHER_BLOCK};
	if (rule == TRACE_BY_MOST_ROOM && room_of(s, n) < s->least_room)
		return (struct sch_fact){.cause = TRACE_LESS_ROOM};
	if (rule == TRACE_BY_LAST_NODE || rule == TRACE_BY_CONTIGUOUS)
		return (struct sch_fact){.cause = TRACE_NOT_CHOSEN};
	return compare_order(s, n);
}

/* Repeats the selection, which now takes notes. */
static void ask_selection(struct survey *s, const struct sch_observed_search *search)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits candidates = {0};
	struct sch_cycle *c = s->c;
	struct sch_pick *pick = mu_arena_reserve(c->arena, (c->st->node_count + 1) * sizeof(*pick));

	mu_bits_copy(&candidates, &s->p->request->nodes);
	mu_bits_and(&candidates, search->scope->nodes);
	sch__mask_reserved(c, s->p->resv, search->end_usec, &candidates);
	s->rooms.notes = &s->notes;
	if (!sch__choose(s->need, &s->rooms, &candidates, &s->p->request->required, NULL, &c->steps, pick))
		s->notes = (struct sch_choice_notes){.rule = TRACE_BY_PLAN};
	s->packing_loss = mu_arena_alloc(c->arena, c->st->node_count * sizeof(*s->packing_loss));
	if (!s->notes.packed_tasks)
		return;
	struct sch_packing packing = {
	    s->need, &s->rooms, &candidates, s->notes.packed_tasks, s->notes.packed_gpus, &c->steps};

	if (sch__pack_losses(&packing, s->p->pick, s->p->count, &s->with_room, s->packing_loss) &&
	    s->notes.rule == TRACE_BY_FIRST_FIT)
		s->notes.rule = TRACE_BY_PACKING;
}

static void add_refusal(struct sch_facts *facts, const struct sch_job *job, const struct sch_node *n,
			struct sch_node_refusal refusal)
{
	struct sch_fact fact = {refusal.cause, refusal.name, .time_usec = refusal.time_usec,
				.for_job = refusal.job};
	int64_t now_usec = facts->st->cluster->now_usec;

	if (refusal.cause == TRACE_OUT_OF_SERVICE) {
		const Mu__WaitNode *shown = sch__describe_node(n, facts->arena);

		fact.name = shown->reason_user;
		fact.detail = shown->reason;
	}
	if (refusal.cause == TRACE_RESERVED && refusal.resv) {
		int64_t from_usec =
		    sch__describe_reservation(facts->st, refusal.resv, job, NULL, now_usec, facts->arena)
			->from_usec;

		fact.time_usec = from_usec > now_usec ? from_usec : 0;
	}
	sch__node_fact(facts, n, fact);
}

void sch_trace_refusal(const struct sch_state *st, struct mu_arena *arena, Mu__WaitRow *wait)
{
	const struct sch_job *job = sch__job(st, wait->job);
	const struct sch_part *part = sch__first_part(st, job);
	struct sch_facts facts = {st, &(struct sch_trace_request){0}, .arena = arena};
	Mu__TracedAction action = MU__TRACED_ACTION__INIT;
	struct sch_refusal refusal;

	if (!part)
		return;
	sch__refusal_init(st, job, part, arena, &refusal);
	for (uint32_t r = 0; r < st->node_count; r++)
		if (refusal.node[r].cause && st->by_rank[r]->row->base_state != NODE_FUTURE)
			add_refusal(&facts, job, st->by_rank[r], refusal.node[r]);
	sch__facts_write(&facts, &action);
	sch__refusal_done(&refusal);
	wait->refusal = action.fact;
	wait->n_refusal = action.n_fact;
}

static void add_obstacles(struct survey *s, const struct sch_observed_search *search, struct sch_facts *facts)
{
	const struct mu_bits *nodes = &s->need->part->nodes;
	struct sch_pick want = s->smallest;

	for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX; r = mu_bits_next(nodes, r + 1)) {
		want.node = s->c->st->by_rank[r];
		if (mu_bits_test(&s->chosen, r) || want.node->row->base_state == NODE_FUTURE)
			continue;
		struct sch_node_refusal refusal = sch__node_refusal(s->c, s->p, search, &want);

		if (refusal.cause)
			add_refusal(facts, s->p->job, want.node, refusal);
		else
			mu_bits_set(&s->with_room, r);
	}
}

/* Returns RULE, or if that is TRACE_NONE, the rule of node selection. */
static enum mu_trace_cause add_nodes_with_room(struct survey *s, const struct sch_observed_search *search,
					       enum mu_trace_cause rule, struct sch_facts *facts)
{
	if (!mu_bits_count(&s->with_room))
		return rule ? rule : TRACE_BY_ONLY_ROOM;
	if (!rule)
		ask_selection(s, search);
	for (uint32_t r = mu_bits_next(&s->with_room, 0); r != UINT32_MAX;
	     r = mu_bits_next(&s->with_room, r + 1)) {
		struct sch_node *n = s->c->st->by_rank[r];
		struct sch_fact fact = {.cause = TRACE_LEFT_OVER};

		if (!rule && mu_bits_test(search->scope->nodes, r))
			fact = why_not_chosen(s, n);
		else if (s->p->job->het_count)
			fact.cause = TRACE_OTHER_COMPONENT;
		else if (!rule)
			fact.cause = TRACE_AWAITED;
		sch__node_fact(facts, n, fact);
	}
	return rule ? rule : s->notes.rule;
}

/* TRACE_NONE if the job had a choice. */
static enum mu_trace_cause what_fixed_nodes(const struct sch_placement *p, const struct sch_scope *scope,
					    enum mu_trace_cause rule)
{
	if (mu_bits_count(&p->request->required) == p->count)
		return scope->same_nodes ? TRACE_BY_KEPT_NODES : TRACE_BY_NAME;
	return scope->planned_nodes || rule == TRACE_BY_PLAN ? TRACE_BY_PLAN : TRACE_NONE;
}

void sch__trace_nodes(struct sch_cycle *c, const struct sch_placement *p,
		      const struct sch_observed_search *search, enum mu_trace_cause rule,
		      struct sch_facts *facts)
{
	enum mu_trace_cause fixed = what_fixed_nodes(p, search->scope, rule);
	const struct sch_shape *shape = p->job->shape;
	struct sch_observed_search own = *search;
	struct sch_view view = *search->view;

	if (fixed) {
		sch__fact(facts, (struct sch_fact){.cause = fixed});
		return;
	}
	if (mu_bits_count(&p->request->required))
		sch__fact(facts, (struct sch_fact){.cause = search->scope->same_nodes ? TRACE_BY_KEPT_NODES
										      : TRACE_BY_NAME});
	if (shape->features && (shape->feature_kind.choices || shape->feature_kind.groups))
		sch__fact(facts, (struct sch_fact){TRACE_BY_CONSTRAINT, .name = shape->features->text});
	if (p->is_additional) /* It has respected the claims of the array's other tasks. */
		view.own = SCH_OWN_CLAIMS;
	own.view = &view;
	struct survey s = {.c = c, .p = p, .need = search->need, .rooms = sch__searched_rooms(c, &own)};
	struct mu_bits *sets[] = {&s.chosen, &s.with_room, &s.tried, &s.siblings, &s.leaves, &s.drawbacks};

	if (s.need->tried_by) {
		sch__tried_nodes(c->st, s.need->tried_by, &s.tried);
		sch__sibling_nodes(c->st, s.need->tried_by, &s.siblings);
	}
	survey_chosen_nodes(&s);
	add_obstacles(&s, &own, facts);
	sch__fact(facts, (struct sch_fact){.cause = add_nodes_with_room(&s, &own, rule, facts)});
	for (size_t i = 0; i < sizeof sets / sizeof(void *); i++)
		mu_bits_free(sets[i]);
}
