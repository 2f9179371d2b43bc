/* sched/select/pack.c: see pack.h. */
#include "sched/select/pack.h"

#include <stdlib.h>

#include "proto/base/fixed.h"
#include "proto/layout/request.h"
#include "sched/select/company.h"
#include "sched/select/gpu_select.h"
#include "sched/select/timeline.h"
#include "sched/select/weights.h"
#include "sched/state/account.h"
#include "sched/state/account_quota.h"
#include "sched/state/room.h"

enum { GPU = 1000, NODE_REST_FACTOR = 4, GPU_REST_FACTOR = 8, LOOKS_MAX = 128 };
/* A GPU counts as usable with a little less than its share of the node. */
enum { SLACK_PER_MILLE = 1125 };

enum { BY_OTHER_QUOTA, BY_COST, BY_IDLE_NEIGHBORS, BY_GPUS_LEFT, BY_CPUS_LEFT, BY_RANK, CRITERIA };
struct option {
	struct sch_pick pick;
	int64_t key[CRITERIA];
	int64_t stranded; /* its part of the cost */
};

struct search {
	const struct sch_packing *request;
	const struct sch_state *st;
	uint32_t weight, wanted;
	struct option *option;
	uint32_t count, cap;
	uint32_t looks_left, passed;
};

struct amounts {
	int64_t cpus, mem_mib, gpus; /* GPUS in thousandths */
};

static const struct sch_room *room_now(const struct sch_overlay *o, const struct sch_node *n)
{
	const struct sch_room *own = (o->line ? o->line->rooms : o)->room[n->rank];

	return own ? own : &n->room;
}

static bool wants_gpus(const struct sch_need *need)
{
	return need->node_gpus || need->task_gpus || need->shape->job_gpus || need->gpu_shares.wanted;
}

bool sch__gpus_reach(const struct sch_need *need, const struct sch_overlay *o, const struct sch_node *n)
{
	return !wants_gpus(need) || !n->gpus || sch__room_whole_gpus(room_now(o, n), n) < n->gpus;
}

const struct mu_bits *sch__with_free_gpus(const struct sch_need *need, const struct sch_overlay *o,
					  const struct mu_bits *nodes, struct mu_bits *buffer)
{
	if (!o->line || o->from_usec > o->line->now_usec || !wants_gpus(need) || !need->gpu_shares.enforced)
		return nodes;
	const struct sch_overlay *changed = o->line->rooms;
	uint32_t whole = need->node_gpus ? need->node_gpus : 1;
	uint64_t shares = need->gpu_shares.wanted ? sch__least_shares(need) : 0;

	mu_bits_copy(buffer, nodes);
	mu_bits_and(buffer, shares ? &o->line->cache->with_shares : &o->line->cache->with_whole);
	for (uint32_t w = 0; (shares > 1 || whole > 1) && w < buffer->words; w++)
		for (uint64_t rest = buffer->word[w]; rest; rest &= rest - 1) {
			uint32_t bit = (uint32_t)__builtin_ctzll(rest);
			const struct sch_free_gpus *left = &o->line->cache->gpus[w * 64 + bit];

			buffer->word[w] ^= (uint64_t)(shares ? left->shares < shares : left->whole < whole)
					   << bit;
		}
	for (uint32_t i = 0; i < changed->used_count; i++)
		if (mu_bits_test(nodes, changed->used[i]))
			mu_bits_set(buffer, changed->used[i]);
	return buffer;
}

/* ---- the cost of one node ---- */

static int64_t shared_part(const struct sch_node *n, const struct sch_room *r, uint32_t gpu)
{
	int64_t sum = 0;

	for (int k = 0; k < SCH_SHARE_KINDS; k++)
		if (r->load[gpu].shares[k] && n->sharing->gpu[gpu].total[k])
			sum += (int64_t)r->load[gpu].shares[k] * GPU / n->sharing->gpu[gpu].total[k];
	return sum;
}

static struct amounts free_of(const struct sch_node *n, const struct sch_room *r)
{
	struct amounts left = {(int64_t)n->cpu_end - r->cpus, (int64_t)(n->row->real_memory_mib - r->mem_mib),
			       (int64_t)(n->gpus - sch__room_whole_gpus(r, n)) * GPU};

	for (uint32_t g = 0; r->load && g < n->sharing->gpu_count; g++)
		left.gpus -= shared_part(n, r, g);
	return left;
}

static int64_t untouched_gpus(const struct sch_node *n, const struct sch_room *r)
{
	int64_t count = (int64_t)(n->gpus - sch__room_whole_gpus(r, n));

	for (uint32_t g = 0; r->load && g < n->sharing->gpu_count; g++)
		count -= shared_part(n, r, g) > 0;
	return count;
}

static int64_t usable_with(const struct sch_node *n, int64_t left, uint64_t total)
{
	return left > 0 ? (int64_t)mu_fixed_muldiv((uint64_t)n->gpus * SLACK_PER_MILLE, left, total) : 0;
}

static int64_t stranded(const struct sch_need *need, const struct sch_node *n, struct amounts left)
{
	int64_t usable = usable_with(n, left.cpus, n->cpu_end);

	if (need->memory && n->row->real_memory_mib) {
		int64_t by_memory = usable_with(n, left.mem_mib, n->row->real_memory_mib);

		usable = by_memory < usable ? by_memory : usable;
	}
	return left.gpus > usable ? left.gpus - usable : 0;
}

/* Adds the job's shards or MPS units to USE, and returns the cost of what they leave of their GPUs. */
static int64_t add_shares(const struct sch_need *need, const struct sch_pick *pick, const struct sch_room *r,
			  struct amounts *use)
{
	const struct sch_node *n = pick->node;
	uint64_t taken[SCH_GRES_PER_NODE];
	uint32_t by_gpu[SCH_SHARED_GPUS_MAX];
	int64_t rest = 0;

	sch__shares_choose(need, pick, r, taken, by_gpu);
	for (uint32_t g = 0; g < n->sharing->gpu_count; g++) {
		if (!by_gpu[g])
			continue;
		int64_t part = (int64_t)by_gpu[g] * GPU / n->sharing->gpu[g].total[need->gpu_shares.kind];
		use->gpus += part;
		rest += GPU - shared_part(n, r, g) - part;
	}
	return rest * GPU_REST_FACTOR;
}

static bool is_of_other_quota(const struct sch_state *st, uint32_t assoc, const struct sch_job *job)
{
	if (job->assoc == assoc)
		return false;
	const struct sch_quota_holder *home =
	    sch__account_leaf(st->accounts.quotas, sch__assoc(st, job->assoc));

	return home->guarantees && home != sch__account_leaf(st->accounts.quotas, sch__assoc(st, assoc));
}

/* Whether N has a job under another quota than that of ASSOC. It becomes free only if both accounts have borrowed. */
static bool has_other_quota(const struct sch_overlay *o, uint32_t assoc, const struct sch_node *n)
{
	const struct sch_overlay *now = o->line ? o->line->rooms : o;

	for (uint32_t i = 0; i < n->hold_count; i++)
		if (n->hold[i].job->state == JOB_RUNNING && is_of_other_quota(o->st, assoc, n->hold[i].job))
			return true;
	for (const struct sch_guest *guest = now->guest ? now->guest[n->rank] : NULL; guest;
	     guest = guest->next)
		if (is_of_other_quota(o->st, assoc, guest->job))
			return true;
	return false;
}

static struct option rate(const struct sch_packing *request, struct sch_pick offer)
{
	const struct sch_need *need = request->need;
	const struct sch_node *n = offer.node;
	const struct sch_room *r = sch__overlay_see(request->overlay, n);
	struct sch_pick pick = {.node = offer.node, .tasks = request->tasks, .gpus = request->gpus};
	uint32_t cpus = sch__use_cpus(need, &pick);
	struct mu_request size = {.nodes = 1,
				  .tasks = pick.tasks,
				  .node_gpus = need->node_gpus,
				  .task_gpus = need->task_gpus,
				  .job_gpus = pick.gpus};
	struct amounts use = {cpus, (int64_t)sch__use_mem(need, &pick, cpus),
			      (int64_t)mu_request_gpus(&size) * GPU};
	int64_t cost = r->load && sch__needs_shares(need, n) ? add_shares(need, &pick, r, &use) : 0;
	struct amounts before = free_of(n, r);
	struct amounts after = {before.cpus - use.cpus, before.mem_mib - use.mem_mib, before.gpus - use.gpus};
	int64_t newly_stranded = n->gpus ? stranded(need, n, after) - stranded(need, n, before) : 0;

	cost += newly_stranded;
	if (n->gpus && use.gpus && !need->gpu_shares.wanted)
		cost += (untouched_gpus(n, r) * GPU - use.gpus) * NODE_REST_FACTOR / n->gpus;
	if (!room_now(request->overlay, n)->jobs)
		cost += use.gpus ? 1 : 1 + (int64_t)n->gpus * INT32_MAX;
	bool mixes =
	    need->packing_assoc && use.gpus && has_other_quota(request->overlay, need->packing_assoc, n);

	return (struct option){offer,
			       {[BY_OTHER_QUOTA] = mixes,
				[BY_COST] = cost,
				[BY_GPUS_LEFT] = after.gpus,
				[BY_CPUS_LEFT] = after.cpus,
				[BY_RANK] = n->rank},
			       newly_stranded};
}

/* ---- the search ---- */

static bool offers_enough(const struct sch_packing *request, const struct sch_pick *offer)
{
	return offer->tasks >= request->tasks && offer->gpus >= request->gpus;
}

/* Adds up to MOST options from NODES. Ranks ascend with weights. */
static void collect(struct search *s, const struct mu_bits *nodes, uint32_t from, uint32_t most)
{
	const struct sch_packing *q = s->request;

	for (uint32_t r = mu_bits_next(nodes, from); r != UINT32_MAX && most && s->looks_left;
	     r = mu_bits_next(nodes, r + 1)) {
		struct sch_node *n = s->st->by_rank[r];

		if (!sch__gpus_reach(q->need, q->overlay, n) ||
		    !sch__cpus_reach(q->need, q->overlay, n, q->tasks)) {
			*q->steps += ++s->passed % SCH_PASSED_PER_STEP == 0;
			continue;
		}
		if (sch__node_weight(n) > s->weight)
			return;
		++*q->steps;
		struct sch_pick offer = sch__fit_in(q->need, q->overlay, n);
		if (!offers_enough(q, &offer))
			continue;
		s->option[s->count++] = rate(q, offer);
		s->looks_left--;
		most--;
	}
}

static void collect_by_kind(struct search *s, const struct mu_bits *idle, uint32_t from)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits rest = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits alike = {0};

	mu_bits_copy(&rest, idle);
	for (uint32_t r = mu_bits_next(&rest, from), kinds = 0; r != UINT32_MAX && kinds < LOOKS_MAX;
	     r = mu_bits_next(&rest, r + 1), kinds++) {
		mu_bits_copy(&alike, &s->st->by_rank[r]->class->nodes);
		mu_bits_and(&alike, &rest);
		mu_bits_andnot(&rest, &alike);
		collect(s, &alike, r, s->wanted);
	}
}

/* The caller frees the result. */
static uint32_t *count_by_leaf(const struct sch_topology *t, const struct mu_bits *nodes)
{
	uint32_t *count = calloc(t->switch_count + 2, sizeof(*count));

	if (!count)
		abort();
	for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX; r = mu_bits_next(nodes, r + 1))
		count[t->leaf[r]]++;
	return count;
}

/* For a job of one node: the first idle node of each kind on each leaf, from the leaves with the fewest idle nodes up. */
static void collect_by_leaf(struct search *s, const struct mu_bits *idle, uint32_t from)
{
	const struct sch_topology *t = s->request->need->topology;
	uint32_t *count = count_by_leaf(t, idle), first = s->count, done = 0;

	while (s->count == first && done < UINT32_MAX) {
		MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
		uint32_t fewest = UINT32_MAX;

		for (uint32_t leaf = 1; leaf <= t->switch_count + 1; leaf++)
			fewest = count[leaf] > done && count[leaf] < fewest ? count[leaf] : fewest;
		for (uint32_t r = mu_bits_next(idle, from); r != UINT32_MAX; r = mu_bits_next(idle, r + 1))
			if (count[t->leaf[r]] == fewest)
				mu_bits_set(&nodes, r);
		*s->request->steps += idle->words;
		collect_by_kind(s, &nodes, from);
		done = fewest;
	}
	/* A node of another kind may cost less. */
	collect_by_kind(s, idle, from);
	for (uint32_t i = 0; i < s->count; i++)
		s->option[i].key[BY_IDLE_NEIGHBORS] = count[t->leaf[s->option[i].pick.node->rank]];
	free(count);
}

static int by_key(const void *a, const void *b)
{
	const struct option *x = a, *y = b;

	for (int i = 0; i < CRITERIA; i++)
		if (x->key[i] != y->key[i])
			return x->key[i] < y->key[i] ? -1 : 1;
	return 0;
}

static int by_rank(const void *a, const void *b)
{
	const struct option *x = a, *y = b;

	return (int)(x->key[BY_RANK] - y->key[BY_RANK]);
}

/* Divides the candidates. A job of several nodes stays on the leaf of FIRST. */
static void divide(const struct search *s, uint32_t first, struct mu_bits *ret_used, struct mu_bits *ret_idle)
{
	const struct sch_overlay *o = s->request->overlay, *now = o->line ? o->line->rooms : o;
	const struct sch_topology *t = s->request->need->topology;

	mu_bits_copy(ret_idle, s->request->candidates);
	mu_bits_andnot(ret_idle, &s->st->off);
	for (uint32_t r = 0; s->wanted > 1 && t->switch_count && r < t->node_count; r++)
		if (t->leaf[r] != t->leaf[first])
			mu_bits_clear(ret_idle, r);
	mu_bits_copy(ret_used, &s->st->in_use);
	for (uint32_t i = 0; i < now->used_count; i++)
		if (now->room[now->used[i]]->jobs)
			mu_bits_set(ret_used, now->used[i]);
	mu_bits_and(ret_used, ret_idle);
	mu_bits_andnot(ret_idle, ret_used);
}

static bool is_exchangeable(const struct sch_packing *request, const struct sch_pick *offer,
			    const struct sch_node *first)
{
	const struct sch_topology *t = request->need->topology;

	return sch__node_weight(offer->node) == sch__node_weight(first) && offers_enough(request, offer) &&
	       (!t->switch_count || t->leaf[offer->node->rank] == t->leaf[first->rank]);
}

bool sch__pack(const struct sch_packing *request, struct sch_pick *pick, uint32_t count)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits used = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits idle = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits with_gpus = {0};
	const struct sch_topology *t = request->need->topology;
	struct search s = {request, request->overlay->st, sch__node_weight(pick[0].node), count,
			   .cap = count + LOOKS_MAX};
	uint32_t first = pick[0].node->rank, from = count > 1 ? 0 : first;
	bool changed = false;

	for (uint32_t i = 0; i < count; i++)
		if (!is_exchangeable(request, &pick[i], pick[0].node))
			return false;
	s.option = malloc(3 * sizeof(*s.option) * s.cap);
	if (!s.option)
		abort();
	divide(&s, first, &used, &idle);
	s.looks_left = request->need->takes_all ? 0 : s.cap;
	collect(&s, sch__with_free_gpus(request->need, request->overlay, &used, &with_gpus), from, s.cap);
	s.looks_left = 2 * s.cap;
	if (count == 1 && t->switch_count)
		collect_by_leaf(&s, &idle, from);
	else
		collect_by_kind(&s, &idle, from);
	if (s.count >= count) {
		qsort(s.option, s.count, sizeof(*s.option), by_key);
		qsort(s.option, count, sizeof(*s.option), by_rank);
		for (uint32_t i = 0; i < count; i++)
			changed = changed || pick[i].node != s.option[i].pick.node;
	}
	for (uint32_t i = 0; changed && i < count; i++)
		pick[i] = s.option[i].pick;
	free(s.option);
	return changed;
}

/* ---- for a trace ---- */

/* OTHER is rated below CHOSEN. TRACE_NONE if only their order decides. */
static enum mu_trace_cause deciding_criterion(const struct sch_packing *request, const struct option *chosen,
					      const struct option *other)
{
	const struct sch_node *n = other->pick.node;
	bool is_idle = !room_now(request->overlay, n)->jobs;

	if (other->key[BY_OTHER_QUOTA] != chosen->key[BY_OTHER_QUOTA])
		return TRACE_OTHER_QUOTA;
	if (other->key[BY_COST] != chosen->key[BY_COST]) {
		if (is_idle && n->gpus && !wants_gpus(request->need))
			return TRACE_IDLE_GPU_NODE;
		if (other->stranded > chosen->stranded)
			return TRACE_STRANDS_GPUS;
		return is_idle && room_now(request->overlay, chosen->pick.node)->jobs ? TRACE_KEPT_WHOLE
										      : TRACE_LOOSER_FIT;
	}
	if (other->key[BY_IDLE_NEIGHBORS] != chosen->key[BY_IDLE_NEIGHBORS])
		return TRACE_EMPTIER_SWITCH;
	return memcmp(other->key, chosen->key, BY_RANK * sizeof(other->key[0])) != 0 ? TRACE_LOOSER_FIT
										     : TRACE_NONE;
}

bool sch__pack_losses(const struct sch_packing *request, const struct sch_pick *pick, uint32_t count,
		      const struct mu_bits *others, enum mu_trace_cause *ret)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits used = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits idle = {0};
	const struct sch_topology *t = request->need->topology;
	struct search s = {request, request->overlay->st, .wanted = count};
	struct option worst = rate(request, pick[0]);

	for (uint32_t i = 0; i < count; i++) {
		struct sch_pick offer = sch__fit_in(request->need, request->overlay, pick[i].node);

		if (!is_exchangeable(request, &offer, pick[0].node))
			return false;
		struct option option = rate(request, offer);

		if (by_key(&option, &worst) > 0)
			worst = option;
	}
	divide(&s, pick[0].node->rank, &used, &idle);
	uint32_t *neighbors = count == 1 && t->switch_count ? count_by_leaf(t, &idle) : NULL;

	for (uint32_t r = mu_bits_next(others, 0); r != UINT32_MAX; r = mu_bits_next(others, r + 1)) {
		struct sch_pick offer = sch__fit_in(request->need, request->overlay, s.st->by_rank[r]);

		if (!offers_enough(request, &offer)) {
			ret[r] = TRACE_LESS_ROOM;
			continue;
		}
		struct option other = rate(request, offer);

		if (neighbors) {
			worst.key[BY_IDLE_NEIGHBORS] = neighbors[t->leaf[worst.pick.node->rank]];
			other.key[BY_IDLE_NEIGHBORS] = neighbors[t->leaf[r]];
		}
		if (by_key(&other, &worst) > 0)
			ret[r] = deciding_criterion(request, &worst, &other);
	}
	free(neighbors);
	return true;
}
