/* sched/backfill/victims.c: see victims.h. */
#include "sched/backfill/victims.h"

#include <stdlib.h>

#include "sched/backfill/leaving.h"
#include "sched/backfill/license_victims.h"
#include "sched/backfill/memo.h"
#include "sched/backfill/observer.h"
#include "sched/backfill/suitable_cpus.h"
#include "sched/backfill/victim_nodes.h"
#include "sched/job/preempt.h"
#include "sched/state/plan.h"

enum {
	IMPROVEMENT_EFFORT = 16384, /* for the tries that follow the first result of each order */
	TRIAL_EFFORT = 64,
	ITEMS_PER_STEP = 16,
	FEW_VICTIMS = 8, /* with more, it pays to find the indispensable ones first */
	SMALL_PART = 16, /* of a list: sorting it costs less than a pass over the whole list */
	SCRATCH_ARRAYS = 5,
	SPARE_NODES = 24, /* a search begins with these, beside a little more than the job needs */
	GROWTH = 4,
	MANY_CANDIDATES =
	    1024,	   /* with more, it takes whole nodes, the cheapest first, and tries no other order */
	WAIT_PER_LOSS = 10 /* see sch__has_passed */
};

struct victim_set {
	struct sch_victim **v;
	uint32_t count;
};

/* Compared field by field. */
struct cost {
	uint64_t rank;	     /* the highest among the victims */
	uint64_t work;	     /* of the victims of that rank */
	uint64_t lower_work; /* of the others */
	uint32_t count;
};

struct search {
	struct sch_cycle *c;
	const struct sch_victim_search *question;
	struct sch_victim_list *list;
	const struct mu_bits *among; /* where it looks; NULL: everywhere */
	uint32_t id;		     /* see sch_victim_tag.useful_in */
	struct mu_bits allowed;	     /* the nodes on which the job may start at all */
	struct mu_bits free;	     /* of those, the ones that have room without further victims */
	struct mu_bits nodes, used;  /* of the last trial: where it looked, and what the job would get */
	int64_t gone_usec;	     /* and when; 0: at once */
	struct victim_set removed;
	struct victim_set best; /* empty until there is a result */
	struct cost best_cost;
	struct sch_victim **order, **trial; /* scratch */
	/* An estimate of its steps. The real count depends on what the cycle remembers, which must change no result. */
	uint64_t effort, until_effort;
};

/* ---- as if they were gone ---- */

/* Removes SET at least that far, and puts all others back. The caller must not have begun a further trial, unless this
 * changes nothing. */
static void remove_exactly(struct search *s, struct victim_set set, enum sch_removal removal)
{
	uint32_t trial = ++s->list->marks;

	for (uint32_t i = 0; i < set.count; i++)
		set.v[i]->wanted_in = trial;
	for (uint32_t i = 0; i < s->removed.count; i++)
		if (s->removed.v[i]->wanted_in != trial)
			sch__remove_victim_again(s->c, s->removed.v[i], SCH_NOT_REMOVED);
	for (uint32_t i = 0; i < set.count; i++) {
		struct sch_victim *v = set.v[i];
		enum sch_removal extent =
		    sch__keeps_limits(s->c, v, s->question->who->job) ? SCH_FROM_NODES : removal;

		if (v->removed_in != s->id)
			sch__remove_victim(s->c, v, extent);
		else if (v->removal < extent)
			sch__remove_victim_again(s->c, v, extent);
		v->removed_in = s->id;
		s->removed.v[i] = v;
	}
	s->removed.count = set.count;
	s->c->steps += 1 + set.count / ITEMS_PER_STEP;
}

static void find_trial_nodes(struct search *s, struct victim_set set, const struct mu_bits *among)
{
	mu_bits_copy(&s->nodes, &s->free);
	for (uint32_t i = 0; i < set.count; i++)
		sch__victim_nodes(set.v[i], &s->nodes);
	mu_bits_and(&s->nodes, among);
}

/* A shortcut: a trial fails without a selection of nodes if too few of them have room. */
static bool may_count_nodes(const struct search *s)
{
	return s->question->who_count == 1 && sch__takes_shortcuts(s->c->st);
}

static bool has_room(const struct search *s, uint32_t rank)
{
	return sch__has_room_now(s->c, &s->question->who->request->least, s->c->st->by_rank[rank]);
}

/* Counts those of s->nodes that have room now, until there are ENOUGH. */
static uint32_t count_nodes_with_room(struct search *s, uint32_t enough)
{
	uint32_t count = 0, looks = 0;

	for (uint32_t r = mu_bits_next(&s->nodes, 0); r != UINT32_MAX && count < enough;
	     r = mu_bits_next(&s->nodes, r + 1), looks++)
		if (has_room(s, r))
			count++;
	s->c->steps += looks / SCH_PASSED_PER_STEP;
	return count;
}

/* Whether the job fits on the nodes of AMONG with exactly SET gone, beside the jobs that are leaving anyway. */
static bool suffices(struct search *s, struct victim_set set, const struct mu_bits *among)
{
	const struct sch_victim_search *question = s->question;
	uint32_t wanted = question->who->request->least.nodes;
	int64_t gone = 0;

	s->effort += TRIAL_EFFORT + 2 * (uint64_t)wanted + set.count / ITEMS_PER_STEP;
	find_trial_nodes(s, set, among);
	if (may_count_nodes(s) && mu_bits_count(&s->nodes) < wanted) {
		s->c->steps += 1 + set.count / ITEMS_PER_STEP;
		return false;
	}
	remove_exactly(s, set, SCH_FROM_NODES);
	if (may_count_nodes(s) && count_nodes_with_room(s, wanted) < wanted)
		return false;
	if (question->frees_limits)
		remove_exactly(s, set, SCH_FROM_NODES_AND_LIMITS);
	for (uint32_t i = 0; i < set.count; i++)
		if (set.v[i]->how != SCH_PREEMPT_SUSPEND && set.v[i]->gone_usec > gone)
			gone = set.v[i]->gone_usec;
	do {
		s->gone_usec = gone;
		mu_bits_andnot(&s->used, &s->used);
		if (!question->fits(question->arg, &s->nodes, gone ? gone - s->c->now_usec : 0, &s->used))
			return false;
		gone = sch__leaving_gone(s->c, question->frees_limits ? &s->c->st->usable : &s->used, gone);
	} while (gone > s->gone_usec);
	return true;
}

/* ---- shares ---- */

/* Whether all accounts keep their shares without SET. The victims that are too many are excluded in ATTEMPT. */
static bool leaves_shares(struct search *s, struct victim_set set, uint32_t attempt)
{
	const struct sch_rights *rights = &s->question->scope->rights;

	if (!s->c->ledger || !s->c->ledger->has_shares || rights->homes)
		return true;
	size_t trial = sch__journal_begin(&s->c->journal);
	bool may_take_all = true;

	for (uint32_t i = 0; i < set.count; i++) {
		if (sch__may_take(s->c, rights, set.v[i])) {
			sch__repay_victim(s->c, set.v[i], s->question->who->job);
		} else {
			set.v[i]->excluded_in = attempt;
			may_take_all = false;
		}
	}
	sch__journal_rollback(&s->c->journal, trial);
	return may_take_all;
}

/* ---- results ---- */

static struct cost cost_of(struct victim_set set)
{
	struct cost cost = {.count = set.count};

	for (uint32_t i = 0; i < set.count; i++)
		cost.rank = set.v[i]->rank > cost.rank ? set.v[i]->rank : cost.rank;
	for (uint32_t i = 0; i < set.count; i++) {
		if (set.v[i]->rank == cost.rank)
			cost.work += set.v[i]->work;
		else
			cost.lower_work += set.v[i]->work;
	}
	return cost;
}

static bool beats_best(const struct search *s, struct cost a)
{
	struct cost b = s->best_cost;

	if (!s->best.count)
		return true;
	if (a.rank != b.rank)
		return a.rank < b.rank;
	if (a.work != b.work)
		return a.work < b.work;
	return a.lower_work != b.lower_work ? a.lower_work < b.lower_work : a.count < b.count;
}

/* True if SET is the new best result. */
static bool offer(struct search *s, struct victim_set set)
{
	if (!beats_best(s, cost_of(set)))
		return false;
	memmove(s->best.v, set.v, set.count * sizeof(void *));
	s->best.count = set.count;
	s->best_cost = cost_of(set);
	return true;
}

static uint32_t nodes_with_room_of(const struct search *s, const struct sch_victim *v)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < v->held_count; i++)
		if (mu_bits_test(&s->nodes, v->held[i].rank) && has_room(s, v->held[i].rank))
			count++;
	return count;
}

/* Marks the victims of SET, which suffices, without which too few nodes of AMONG would have room. They stay so when others
 * are dropped. A trial for each victim of a wide job would take quadratic time. Returns the mark. */
static uint32_t mark_indispensable(struct search *s, struct victim_set set, const struct mu_bits *among)
{
	uint32_t mark = ++s->list->marks, wanted = s->question->who->request->least.nodes;

	if (s->question->who_count > 1 || set.count <= FEW_VICTIMS)
		return mark;
	find_trial_nodes(s, set, among);
	remove_exactly(s, set, SCH_FROM_NODES);
	uint32_t with_room = count_nodes_with_room(s, UINT32_MAX);

	for (uint32_t i = 0; i < set.count; i++) {
		struct sch_victim *v = set.v[i];

		/* Two components may be on one node, which would then count twice. */
		if (v->job->het_count || with_room >= wanted + v->held_count)
			continue;
		uint32_t on_other_nodes = with_room - nodes_with_room_of(s, v);
		size_t trial = sch__journal_begin(&s->c->journal);

		sch__remove_victim(s->c, v, SCH_NOT_REMOVED);
		if (on_other_nodes + nodes_with_room_of(s, v) < wanted)
			v->needed_in = mark;
		sch__journal_rollback(&s->c->journal, trial);
	}
	return mark;
}

static bool any_has_mark(struct sch_victim *const *v, uint32_t count, uint32_t mark)
{
	for (uint32_t i = 0; i < count; i++)
		if (v[i]->needed_in == mark)
			return true;
	return false;
}

/* Drops from SET, which suffices, each victim that the job can do without on AMONG, from the last one on. After a success
 * it tries twice as many at once. */
static void drop_needless(struct search *s, struct victim_set *set, const struct mu_bits *among)
{
	uint32_t needed = mark_indispensable(s, *set, among);

	for (uint32_t end = set->count, size = 1; end > 0 && s->effort < s->until_effort;) {
		if (size > end)
			size = end;
		struct victim_set rest = {s->trial, set->count - size};
		bool may_suffice = rest.count && !any_has_mark(set->v + end - size, size, needed);

		if (may_suffice) {
			memcpy(rest.v, set->v, (end - size) * sizeof(void *));
			memcpy(rest.v + end - size, set->v + end, (set->count - end) * sizeof(void *));
		}
		if (may_suffice && suffices(s, rest, among)) {
			memcpy(set->v, rest.v, rest.count * sizeof(void *));
			set->count = rest.count;
			end -= size;
			size *= 2;
		} else if (size > 1) {
			size /= 2;
		} else {
			end--;
		}
	}
}

/* Keeps of SET those on PICKED, and with LICENSES those that hold any. False if they do not suffice. */
static bool keep_only(struct search *s, struct victim_set *set, const struct mu_bits *picked, bool licenses)
{
	struct victim_set kept = {s->trial, 0};

	for (uint32_t i = 0; i < set->count; i++)
		if (sch__victim_holds_any(set->v[i], picked) ||
		    (licenses && sch__rare(set->v[i]->job)->licenses))
			kept.v[kept.count++] = set->v[i];
	if (!kept.count || (kept.count < set->count && !suffices(s, kept, picked)))
		return false;
	memcpy(set->v, kept.v, kept.count * sizeof(void *));
	set->count = kept.count;
	return true;
}

/* Keeps of SET, with which the last trial succeeded, those that are needed on the nodes of that trial. */
static void narrow(struct search *s, struct victim_set *set, enum sch_victim_order order)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits picked = {0};

	mu_bits_copy(&picked, &s->used);
	/* A job elsewhere can have a whole block to itself, or hold a license or limit. */
	if (!keep_only(s, set, &picked, false) && sch__rare(s->question->who->job)->licenses)
		keep_only(s, set, &picked, true);
	sch__sort_victims(set->v, set->count, order);
	drop_needless(s, set, &picked);
}

/* The number of first victims of ALL with which the job fits; 0 if all do not suffice. The last trial is for those. */
static uint32_t shortest_prefix(struct search *s, struct victim_set all)
{
	uint32_t low = 1, high = 1;

	while (!suffices(s, (struct victim_set){all.v, high}, &s->allowed)) {
		if (high == all.count)
			return 0;
		low = high + 1;
		high = 2 * high < all.count ? 2 * high : all.count;
	}
	bool last_trial_fits = true;

	while (low < high) {
		uint32_t middle = low + (high - low) / 2;

		last_trial_fits = suffices(s, (struct victim_set){all.v, middle}, &s->allowed);
		if (last_trial_fits)
			high = middle;
		else
			low = middle + 1;
	}
	return last_trial_fits || suffices(s, (struct victim_set){all.v, high}, &s->allowed) ? high : 0;
}

static bool keeps_order(enum sch_victim_order order)
{
	return order == SCH_BY_PRIORITY || order == SCH_BY_START;
}

/* How many of the first candidates of SCH_BY_WORK might cost less than the best result, each by itself. */
static uint32_t count_cheaper(struct search *s)
{
	struct sch_victim **sorted = sch__victims_sorted(s->c, s->list, SCH_BY_WORK);
	uint32_t low = 0, high = s->list->count;

	while (low < high) {
		uint32_t middle = low + (high - low) / 2;

		if (beats_best(s, cost_of((struct victim_set){&sorted[middle], 1})))
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

/* The useful candidates in ORDER, without those that ATTEMPT excludes or that alone cost as much as the best result. */
static struct victim_set candidates_in(struct search *s, enum sch_victim_order order, uint32_t attempt)
{
	uint32_t count = s->best.count ? count_cheaper(s) : s->list->count;
	bool sorts_afterwards = order != SCH_BY_WORK && count < s->list->count / SMALL_PART;
	struct sch_victim **sorted =
	    sch__victims_sorted(s->c, s->list, sorts_afterwards ? SCH_BY_WORK : order);
	struct victim_set set = {s->order, 0};

	if (order != SCH_BY_WORK && !sorts_afterwards)
		count = s->list->count;
	for (uint32_t i = 0; i < count; i++) {
		struct sch_victim *v = sorted[i];

		if (s->list->tag[v - s->list->v].useful_in == s->id && v->excluded_in != attempt &&
		    beats_best(s, cost_of((struct victim_set){&v, 1})))
			set.v[set.count++] = v;
	}
	if (sorts_afterwards)
		sch__sort_victims(set.v, set.count, order);
	s->c->steps += count / ITEMS_PER_STEP + (sorts_afterwards ? set.count : 0);
	return set;
}

/* Cuts SET down to the victims that are needed among its first ones. False if all of them are too few. */
static bool reduce(struct search *s, struct victim_set *set, enum sch_victim_order order)
{
	set->count = set->count ? shortest_prefix(s, *set) : 0;
	if (set->count && !s->question->takes_any)
		narrow(s, set, keeps_order(order) ? order : SCH_BY_WORK);
	return set->count > 0;
}

/* True if it has found a better result without SPARED, which may be NULL. While a result cuts into an account's share,
 * it tries again without the victims that were too many. */
static bool try_order(struct search *s, enum sch_victim_order order, struct sch_victim *spared)
{
	uint32_t attempt = ++s->list->marks;

	if (spared)
		spared->excluded_in = attempt;
	for (uint64_t until_effort = s->effort + IMPROVEMENT_EFFORT; s->effort < until_effort;) {
		struct victim_set set = candidates_in(s, order, attempt);

		if (!reduce(s, &set, order))
			return false;
		if (s->question->takes_any || leaves_shares(s, set, attempt))
			return offer(s, set);
	}
	return false;
}

/* One victim can cost less than the several that come before it in every order. */
static void try_each_alone(struct search *s)
{
	struct victim_set set = candidates_in(s, SCH_BY_WORK, ++s->list->marks);
	uint32_t tries = s->c->st->config.preempt_tries;
	uint64_t largest = 0;

	for (uint32_t i = 0; i < s->best.count; i++)
		largest = s->best.v[i]->size > largest ? s->best.v[i]->size : largest;
	for (uint32_t i = 0; i < set.count && tries && s->effort < s->until_effort; i++) {
		struct victim_set one = {&set.v[i], 1};

		if (set.count - i > tries && set.v[i]->size <= largest)
			continue;
		tries--;
		if (suffices(s, one, &s->allowed) && offer(s, one))
			return;
	}
}

static void try_without_each(struct search *s)
{
	for (uint32_t i = s->best.count; i-- > 0 && s->effort < s->until_effort;) {
		struct sch_victim *spared = s->best.v[i];
		bool improved = false;

		for (enum sch_victim_order order = SCH_BY_WORK; order <= SCH_BY_NODE_WORK; order++)
			improved = try_order(s, order, spared) || improved;
		if (improved)
			i = s->best.count;
	}
}

/* ---- all ways ---- */

static void find_best(struct search *s)
{
	enum sch_victim_order order = sch__victim_order(s->c->st, s->question->scope->rights.victims);

	s->until_effort = s->effort + SCH_PREEMPT_STEPS;
	if (order == SCH_BY_WORK && s->list->count > MANY_CANDIDATES)
		order = SCH_BY_NODE_WORK;
	if (!try_order(s, order, NULL) || s->question->takes_any)
		return;
	if (order == SCH_BY_WORK) {
		try_order(s, SCH_BY_AGE, NULL);
		try_order(s, SCH_BY_NODE_WORK, NULL);
		s->until_effort = s->effort + IMPROVEMENT_EFFORT;
		try_each_alone(s);
		try_without_each(s);
	}
	/* What the other victims free on other nodes may be enough, too. */
	s->until_effort = s->effort + SCH_PREEMPT_STEPS;
	drop_needless(s, &s->best, &s->allowed);
}

/* ---- where the job may go, and who is in the way there ---- */

static void add_nodes_of(struct search *s, const struct sch_request *request, const struct mu_bits *available)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	const struct sch_cycle *c = s->c;

	mu_bits_copy(&nodes, &request->nodes);
	if (s->among)
		mu_bits_and(&nodes, s->among);
	for (uint32_t r = mu_bits_next(&nodes, 0); r != UINT32_MAX; r = mu_bits_next(&nodes, r + 1)) {
		const struct sch_node *n = c->st->by_rank[r];
		bool is_available = mu_bits_test(available, r);
		struct sch_amounts free;

		if (!n->usable || !(is_available || c->preemptable[r].jobs))
			continue;
		if (request->need.blocks_guarded || sch__free_without(c, &request->least, n, &free))
			mu_bits_set(&s->allowed, r);
		if (is_available && sch__has_room_now(c, &request->least, n))
			mu_bits_set(&s->free, r);
	}
	s->c->steps += 1 + mu_bits_count(&nodes) / SCH_PASSED_PER_STEP;
}

static void find_nodes(struct search *s)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits available = {0};
	struct sch_cycle *c = s->c;

	mu_bits_copy(&available, s->question->scope->nodes);
	sch__leaving_nodes(c, &available);
	for (uint32_t k = 0; k < s->question->who_count; k++)
		add_nodes_of(s, s->question->who[k].request, &available);
	if (!c->st->config.backfill)
		mu_bits_andnot(&s->allowed, &c->awaited);
	mu_bits_andnot(&s->allowed, &c->held_for_suspended);
	sch__without_lost_nodes(c, &s->allowed);
}

/* V may be preempted by the first component: by the others, too? */
static bool yields_to_all(const struct search *s, const struct sch_victim *v)
{
	const struct sch_victim_search *q = s->question;
	uint32_t rank;

	for (const struct sch_preemptor *who = q->who + 1; who < q->who + q->who_count; who++)
		for (uint32_t i = 0; i < v->held_count; i++)
			if (sch__preempt_way(s->c->st, v->held[i].job, who->job, who->request->need.part,
					     &rank) == SCH_PREEMPT_OFF)
				return false;
	return true;
}

bool sch__has_passed(const struct sch_state *st, const struct sch_victim *v, const struct sch_preemptor *who)
{
	struct sch_rank waiting = sch__rank(st, who->job, who->request->need.part);
	struct sch_rank running = sch__rank(st, v->job, sch__part(st, sch__text(v->job->partition)));

	int64_t waited_sec = (st->cluster->now_usec - who->job->eligible_usec) / SCH_USEC;

	if (v->lost_sec > waited_sec / WAIT_PER_LOSS)
		return false;
	return v->job->start_usec >= sch__binding_usec(st, who->job) && sch__is_ahead(&waiting, &running);
}

static bool is_on_allowed_node(const struct search *s, const struct sch_victim *v,
			       const struct sch_victim_tag *tag)
{
	if (tag->only_node == UINT32_MAX)
		return sch__victim_holds_any(v, &s->allowed);
	return mu_bits_test(&s->allowed, tag->only_node);
}

/* Marks the candidates that could help, and may be taken by themselves, and adds them to the empty set USEFUL. */
static void find_useful(struct search *s, struct victim_set *useful)
{
	s->id = ++s->list->marks;
	for (uint32_t i = 0; i < s->list->count; i++) {
		struct sch_victim *v = &s->list->v[i];
		struct sch_victim_tag *tag = &s->list->tag[i];

		if (!s->question->frees_limits && !is_on_allowed_node(s, v, tag))
			continue;
		if (sch__read_notes(s->c, tag->job_id)->is_taken)
			continue;
		if (!(v->reclaims || v->is_idle || yields_to_all(s, v)))
			continue;
		if (s->question->scope->rights.takes_held_nodes &&
		    !sch__has_passed(s->c->st, v, s->question->who))
			continue;
		if (!sch__may_take(s->c, &s->question->scope->rights, v))
			continue;
		tag->useful_in = s->id;
		useful->v[useful->count++] = v;
	}
	s->c->steps += s->list->count / ITEMS_PER_STEP;
}

/* A job of one node that has not fitted without victims need not look at the same nodes in each further trial. */
static bool needs_node_of_victim(const struct search *s)
{
	const struct sch_request *request = s->question->who->request;
	bool depends_on_other_nodes = s->question->frees_limits || request->need.blocks_guarded ||
				      sch__needs_particular_cpus(s->c->st, &request->need);

	return s->question->who_count == 1 && request->least.nodes_max == 1 && !s->gone_usec &&
	       !depends_on_other_nodes;
}

static bool search_among(struct search *s)
{
	if (!suffices(s, (struct victim_set){0}, &s->allowed)) {
		if (needs_node_of_victim(s))
			mu_bits_free(&s->free);
		find_best(s);
		if (!s->best.count)
			return false;
		if (!suffices(s, s->best, &s->allowed)) {
			/* It may prefer an idle node on which it exceeds a limit, such as that of a type of GPU. */
			mu_bits_free(&s->free);
			if (!suffices(s, s->best, &s->allowed))
				return false;
		}
	}
	if (s->gone_usec)
		return true;
	/* A job that starts at once meets the jobs that are leaving. */
	size_t trial = sch__journal_begin(&s->c->journal);

	sch__remove_leaving(s->c, SCH_NOT_REMOVED);
	if (suffices(s, s->best, &s->allowed))
		return true;
	sch__journal_rollback(&s->c->journal, trial);
	return false;
}

static void prepare_list(struct sch_cycle *c, struct sch_victim_list *list)
{
	list->scratch = mu_arena_reserve(c->arena, sizeof(void *) * SCRATCH_ARRAYS * (list->count + 1));
	list->tag = mu_arena_alloc(c->arena, (list->count + 1) * sizeof(*list->tag));
	for (uint32_t i = 0; i < list->count; i++) {
		list->tag[i].job_id = list->v[i].job->id;
		list->tag[i].only_node = list->v[i].held_count == 1 ? list->v[i].held->rank : UINT32_MAX;
	}
}

/* Searches among the candidates of LIST, and on AMONG unless that is NULL. A failure leaves no victim removed. */
static bool search_list(struct sch_cycle *c, const struct sch_victim_search *search,
			struct sch_victim_list *list, const struct mu_bits *among, struct sch_victims *ret)
{
	struct search s = {.c = c, .question = search, .list = list, .among = among};
	struct victim_set useful = {0};
	struct sch_victim ***scratch[SCRATCH_ARRAYS] = {&s.removed.v, &s.best.v, &s.order, &s.trial,
							&useful.v};
	size_t trial = sch__journal_begin(&c->journal);

	prepare_list(c, list);
	for (size_t i = 0; i < SCRATCH_ARRAYS; i++)
		*scratch[i] = list->scratch + i * (list->count + 1);
	sch__count_preemptable(c, list, true);
	find_nodes(&s);
	sch__count_preemptable(c, list, false);
	find_useful(&s, &useful);
	bool found = (useful.count || sch__reclaims(search->scope->rights.victims)) && search_among(&s);

	for (uint32_t i = 0; found && i < s.best.count; i++) {
		struct sch_victim *v = s.best.v[i];

		v->is_off_claim = !sch__victim_holds_any(v, &s.used);
		v->is_beyond_borrowed = v->reclaims && !search->scope->rights.homes;
	}
	if (found) {
		*ret = (struct sch_victims){
		    mu_arena_dup(c->arena, s.best.v, (s.best.count + 1) * sizeof(void *)), s.best.count,
		    s.gone_usec};
		SCH_OBSERVE(c, found_victims, search, list, &s.allowed, ret);
	} else {
		sch__journal_rollback(&c->journal, trial);
	}
	mu_bits_free(&s.allowed);
	mu_bits_free(&s.free);
	mu_bits_free(&s.nodes);
	mu_bits_free(&s.used);
	return found;
}

static struct sch_victim_list *candidates_on(struct sch_cycle *c, const struct sch_victim_search *search,
					     const struct mu_bits *nodes)
{
	return sch__victim_list(c, search->who->job, search->who->request->need.part,
				search->scope->rights.victims, nodes);
}

/* Tries the jobs on the COUNT cheapest nodes and on WITH_LICENSES, and after each failure on more. */
static bool search_cheapest_nodes(struct sch_cycle *c, const struct sch_victim_search *search, uint32_t count,
				  const struct mu_bits *with_licenses, struct sch_victims *ret)
{
	MU_CLEANUP(sch__ranking_done) struct sch_node_ranking ranking;
	MU_CLEANUP(mu_bits_free) struct mu_bits among = {0};

	sch__ranking_init(c, search, &ranking);
	if (search->also_on)
		mu_bits_or(&ranking.taken, search->also_on);
	mu_bits_or(&ranking.taken, with_licenses);
	for (bool has_more = true; has_more; count *= GROWTH) {
		has_more = sch__ranking_take(&ranking, count);
		struct sch_victim_list *list = candidates_on(c, search, &ranking.taken);

		mu_bits_copy(&among, &ranking.taken);
		mu_bits_or(&among, &ranking.without_victims);
		for (uint32_t i = 0; i < list->count; i++)
			sch__victim_nodes(&list->v[i], &among);
		mu_bits_and(&among, search->with_room);
		if (search_list(c, search, list, &among, ret))
			return true;
	}
	return false;
}

static bool search_all(struct sch_cycle *c, const struct sch_victim_search *search, struct sch_victims *ret)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits with_licenses = {0};
	const struct sch_request *request = search->who->request;
	uint32_t first_count = SPARE_NODES + request->least.nodes + request->least.nodes / 2;

	if (!sch__may_have_victims(c, search->who->job, request->need.part, search->scope->rights.victims))
		return false;
	sch__cycle_line(c);
	sch__remove_leaving(c, search->frees_limits ? SCH_FROM_NODES_AND_LIMITS : SCH_FROM_NODES);
	bool may_get_licenses = !search->frees_limits || !sch__rare(search->who->job)->licenses ||
				sch__find_license_victims(c, search, &with_licenses);

	/* A job at its place in the queue may respect fewer plans than that test does. */
	if (!may_get_licenses && search->scope->rights.goes_first && sch__takes_shortcuts(c->st))
		return false;
	if (search->with_room && c->st->node_count > first_count) {
		if (search_cheapest_nodes(c, search, first_count, &with_licenses, ret))
			return true;
		if (!search->needs_jobs_elsewhere)
			return false;
	}
	return search_list(c, search, candidates_on(c, search, NULL), search->with_room, ret);
}

/* An account that loses a run uses less, and so may keep more idle by its LendTRES. A borrower could then not start, and would
 * preempt the same jobs again when they have returned. */
static bool end_loan(struct sch_cycle *c, const struct sch_victim_search *search,
		     const struct sch_victims *victims)
{
	struct sch_observer *observer = c->observer;

	if (!c->ledger || !c->ledger->tree->has_limits || search->frees_limits || search->takes_any ||
	    !victims->gone_usec)
		return false;
	size_t trial = sch__journal_begin(&c->journal);

	for (uint32_t i = 0; i < victims->count; i++)
		sch__remove_victim(c, victims->v[i], SCH_FROM_NODES_AND_LIMITS);
	c->observer = NULL; /* It takes the first trial after a search for victims as the result. */
	bool is_refused = search->is_over_limit(search->arg, victims->gone_usec - c->now_usec);

	c->observer = observer;
	sch__journal_rollback(&c->journal, trial);
	return is_refused;
}

bool sch__victims_find(struct sch_cycle *c, const struct sch_victim_search *search, struct sch_victims *ret)
{
	return search_all(c, search, ret) && !end_loan(c, search, ret);
}
