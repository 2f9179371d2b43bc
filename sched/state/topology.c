/* sched/state/topology.c: switches and blocks as the configuration draws them, by rank of nodes. Derived. */
#include "proto/config/line_keys.h"
#include "sched/record/timeline_cache.h"
#include "sched/record/state.h"

#include "proto/config/node_topology.h"
#include "proto/config/topology.h"
#include "proto/value/hostlist.h"
#include "sched/record/job_rare.h"
#include "sched/state/het_lookup.h"
#include "sched/state/topology.h"

static void topology_done(struct sch_state *st, struct sch_topology *t)
{
	for (uint32_t i = 0; i < t->switch_count; i++) {
		mu_bits_free(&t->switches[i].leaves);
		mu_bits_free(&t->switches[i].nodes);
	}
	sch__free(st, t->switches, t->switch_count * sizeof(t->switches[0]));
	sch__free(st, t->leaf, t->node_count * sizeof(t->leaf[0]));
	sch__free(st, t->configured_leaf, t->node_count * sizeof(t->configured_leaf[0]));
	sch__free(st, t->nodes_of_leaf, (t->switch_count + 2) * sizeof(t->nodes_of_leaf[0]));
	mu_bits_free(&t->used_leaves);
	mu_map_clear(&t->by_name);
}

void sch__topology_free(struct sch_state *st)
{
	for (uint32_t i = 0; i < st->topology_count; i++)
		topology_done(st, &st->topology[i]);
	sch__free(st, st->topology, st->topology_count * sizeof(st->topology[0]));
	st->topology = NULL;
	st->topology_count = 0;
	st->has_switches = false;
}

const struct sch_topology *sch__topology(const struct sch_state *st, const struct sch_part *p)
{
	static const struct sch_topology flat;
	int at = st->topology_count > 1 ? mu_topology_find(sch__conf(st), mu_partition_Topology(p->row->conf)) : 0;
	return st->has_switches ? &st->topology[at > 0 && (uint32_t)at < st->topology_count ? at : 0] : &flat;
}

/* Every node is below one leaf: its number from 1, and one more for those that no switch names. */
static void place_nodes(const struct sch_state *st, struct sch_topology *t, const char *list, uint32_t leaf, struct mu_arena *arena)
{
	char **names;
	size_t count;
	if (!list || mu_hostlist_expand(list, SCH_NODES_MAX, arena, &names, &count, NULL))
		return;
	for (size_t i = 0; i < count; i++) {
		struct sch_node *n = sch__node(st, names[i]);
		if (n)
			t->configured_leaf[n->rank] = leaf;
	}
}

static uint32_t find(const struct sch_topology *t, const char *name)
{
	const struct sch_switch *s = name ? mu_map_get_str(&t->by_name, name) : NULL;
	return s ? (uint32_t)(s - t->switches) : UINT32_MAX;
}

/* The number of the block or leaf switch NAME, or 0. Only those are among their own leaves. */
static uint32_t find_leaf(const struct sch_topology *t, const char *name)
{
	uint32_t at = find(t, name);
	return at != UINT32_MAX && mu_bits_test(&t->switches[at].leaves, at + 1) ? at + 1 : 0;
}

/* What a node has named for itself overrides the configuration. */
static uint32_t leaf_of(const struct sch_state *st, const struct sch_topology *t, const struct sch_node *n,
			struct mu_arena *arena)
{
	const char *unit = mu_node_topology_unit(sch__conf(st), n->row->topology, (size_t)(t - st->topology), arena);
	uint32_t leaf = find_leaf(t, unit);
	return leaf ? leaf : t->configured_leaf[n->rank];
}

/* Returns whether the node is the first of LEAF. */
static bool enter_leaf(struct sch_topology *t, uint32_t rank, uint32_t leaf)
{
	t->leaf[rank] = leaf;
	if (t->blocks && leaf <= t->switch_count)
		mu_bits_set(&t->switches[leaf - 1].nodes, rank);
	mu_bits_set(&t->used_leaves, leaf);
	return ++t->nodes_of_leaf[leaf] == 1;
}

/* Returns whether the node was the last of its leaf. */
static bool leave_leaf(struct sch_topology *t, uint32_t rank)
{
	uint32_t leaf = t->leaf[rank];
	if (t->blocks && leaf <= t->switch_count)
		mu_bits_clear(&t->switches[leaf - 1].nodes, rank);
	if (--t->nodes_of_leaf[leaf])
		return false;
	mu_bits_clear(&t->used_leaves, leaf);
	return true;
}

/* The leaves of the switches below, once those are known. True when something came in. */
static bool gather(struct sch_topology *t, const Mu__TopologyConf *c, uint32_t at, struct mu_arena *arena)
{
	struct sch_switch *s = &t->switches[at];
	char **names;
	size_t count;
	uint32_t before = mu_bits_count(&s->leaves);
	if (!c->unit[at]->switches ||
	    mu_hostlist_expand(c->unit[at]->switches, SCH_SWITCHES_MAX, arena, &names, &count, NULL))
		return false;
	for (size_t i = 0; i < count; i++) {
		uint32_t below = find(t, names[i]);
		if (below == UINT32_MAX || below == at)
			continue;
		t->switches[below].below = true;
		mu_bits_or(&s->leaves, &t->switches[below].leaves);
		if (s->level <= t->switches[below].level && t->switches[below].level < SCH_SWITCH_LEVELS)
			s->level = t->switches[below].level + 1;
	}
	return mu_bits_count(&s->leaves) != before;
}

/* How long jobs wait for few switches is the configuration's as well. */
static void wait_again(struct sch_state *st)
{
	uint64_t id = 0;
	for (struct sch_job *j = mu_map_next_u64(&st->switch_jobs, 0, &id); j;
	     j = mu_map_next_u64(&st->switch_jobs, id + 1, &id)) {
		sch__switch_wait_out(st, j);
		if (sch__ready(j))
			sch__switch_wait_in(st, j);
	}
}

static bool has_all(const struct sch_topology *t, const struct sch_switch *s)
{
	for (uint32_t leaf = mu_bits_next(&t->used_leaves, 0); leaf != UINT32_MAX;
	     leaf = mu_bits_next(&t->used_leaves, leaf + 1))
		if (!mu_bits_test(&s->leaves, leaf))
			return false;
	return true;
}

static void derive_islands(struct sch_topology *t)
{
	t->islands = !t->blocks;
	for (uint32_t i = 0; i < t->switch_count && t->islands; i++)
		t->islands = !has_all(t, &t->switches[i]);
}

static void derive_blocks(struct sch_topology *t, const Mu__TopologyConf *c)
{
	t->blocks = true;
	t->block_size = c->block_size;
	for (uint32_t i = 0; i < c->n_block_size && c->block_size[i] > (i ? c->block_size[i - 1] : 0) &&
			     c->block_size[i] <= SCH_NODES_MAX;
	     i++)
		t->block_size_count++;
}

static void draw(struct sch_state *st, const Mu__TopologyConf *c, struct sch_topology *t)
{
	struct mu_arena arena = {0};
	if (!c->n_unit || c->n_unit > SCH_SWITCHES_MAX)
		return;
	st->has_switches = true;
	t->node_count = st->node_count;
	t->leaf = sch__alloc(st, t->node_count * sizeof(t->leaf[0]));
	t->switch_count = (uint32_t)c->n_unit;
	t->switches = sch__alloc(st, t->switch_count * sizeof(t->switches[0]));
	t->configured_leaf = sch__alloc(st, t->node_count * sizeof(t->configured_leaf[0]));
	t->nodes_of_leaf = sch__alloc(st, (t->switch_count + 2) * sizeof(t->nodes_of_leaf[0]));
	for (uint32_t i = 0; i < t->node_count; i++)
		t->configured_leaf[i] = t->switch_count + 1;
	for (uint32_t i = 0; i < t->switch_count; i++) {
		if (c->unit[i]->name && find(t, c->unit[i]->name) == UINT32_MAX)
			mu_map_put_str(&t->by_name, c->unit[i]->name, &t->switches[i]);
		if (c->unit[i]->switches && *c->unit[i]->switches)
			continue;
		mu_bits_set(&t->switches[i].leaves, i + 1);
		place_nodes(st, t, c->unit[i]->nodes, i + 1, &arena);
	}
	/* A level at a time: as many rounds as there are levels. */
	bool more = true;
	for (uint32_t round = 0; more && round < SCH_SWITCH_LEVELS; round++) {
		more = false;
		for (uint32_t i = 0; i < t->switch_count; i++)
			more = gather(t, c, i, &arena) || more;
	}
	if (c->unit[0]->block)
		derive_blocks(t, c);
	for (uint32_t i = 0; i < st->node_count; i++)
		enter_leaf(t, st->node[i]->rank, leaf_of(st, t, st->node[i], &arena));
	derive_islands(t);
	mu_arena_free(&arena);
}

void sch__topology_derive(struct sch_state *st)
{
	int64_t wait_before = st->has_switches ? st->topology[0].switch_wait_sec : -1;
	sch__timeline_cache_drop_answers(st);
	sch__topology_free(st);
	st->topology_count = (uint32_t)mu_topology_count(sch__conf(st));
	st->topology = sch__alloc(st, st->topology_count * sizeof(st->topology[0]));
	for (uint32_t i = 0; i < st->topology_count; i++) {
		Mu__TopologyConf c = mu_topology_at(sch__conf(st), i);
		draw(st, &c, &st->topology[i]);
		st->topology[i].switch_wait_sec = st->config.switch_wait_sec;
	}
	if (wait_before != (st->has_switches ? st->config.switch_wait_sec : -1))
		wait_again(st);
}

/* Only a leaf that becomes empty or gets its first node can join or part islands. */
static void move_node(struct sch_topology *t, uint32_t rank, uint32_t leaf)
{
	if (leaf == t->leaf[rank])
		return;
	bool was_last = leave_leaf(t, rank), is_first = enter_leaf(t, rank, leaf);
	if (was_last || is_first)
		derive_islands(t);
}

bool sch__topology_set_node(struct sch_state *st, struct sch_node *n, const char *text)
{
	bool is_ignored = n->row->flags & NODE_FLAG_DYNAMIC_NORM && !sch__conf(st)->node_topology;
	if (!sch__since(st, SCH_LEVEL_NODE_TOPOLOGY) || is_ignored || (text && strlen(text) > MU_NODE_TOPOLOGY_BYTES_MAX))
		text = NULL;
	if (sch__same(n->row->topology, text))
		return false;
	sch__replace(&n->row->topology, text);
	sch__timeline_cache_drop_answers(st);
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	for (uint32_t i = 0; i < st->topology_count; i++)
		if (st->topology[i].switch_count)
			move_node(&st->topology[i], n->rank, leaf_of(st, &st->topology[i], n, &arena));
	return true;
}

int sch__topology_check(const struct sch_state *st, const struct sch_node *n, const char *text, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct mu_node_place *places = NULL;
	if (strlen(text) > MU_NODE_TOPOLOGY_BYTES_MAX)
		return mu_fail(err, MU_EINVAL, "Topology takes at most %d bytes", MU_NODE_TOPOLOGY_BYTES_MAX);
	if (n->row->flags & NODE_FLAG_DYNAMIC_NORM && !sch__conf(st)->node_topology)
		return mu_fail(err, MU_EINVAL, "Topology has no effect on dynamic nodes yet; run scontrol reconfigure first");
	size_t count = mu_node_places(text, &arena, &places);
	for (size_t i = 0; i < count; i++) {
		int index = mu_node_place_topology(sch__conf(st), &places[i]);
		if (index < 0)
			return mu_fail(err, MU_EINVAL, "Unknown topology \"%.60s\": write TOPOLOGY:UNIT, with the names of "
				       "scontrol show topoconf", places[i].topology);
		if (!find_leaf(&st->topology[index], places[i].unit))
			return mu_fail(err, MU_EINVAL, "Unknown block or leaf switch \"%.60s\": add it to topology %.60s "
				       "and reconfigure", places[i].unit, places[i].topology);
		for (size_t k = 0; k < i; k++)
			if (mu_node_place_topology(sch__conf(st), &places[k]) == index)
				return mu_fail(err, MU_EINVAL, "Topology %.60s is named twice; a node has one place in it",
					       places[i].topology);
	}
	return 0;
}

const char *sch__topology_unknown(const struct sch_state *st, const struct sch_node *n, struct mu_arena *arena)
{
	struct mu_node_place *places = NULL;
	size_t count = mu_node_places(n->row->topology, arena, &places);
	for (size_t i = 0; i < count; i++) {
		int index = mu_node_place_topology(sch__conf(st), &places[i]);
		if (index < 0)
			return mu_arena_printf(arena, "Unknown topology %.60s: correct Topology= of slurmd, or add it to "
					       "topology.yaml", places[i].topology);
		if (!find_leaf(&st->topology[index], places[i].unit))
			return mu_arena_printf(arena, "Unknown block or leaf switch %.60s: correct Topology= of slurmd, "
					       "or add it to topology %.60s", places[i].unit, places[i].topology);
	}
	return NULL;
}

int64_t sch__switch_moment(const struct sch_state *st, const struct sch_job *j)
{
	int64_t most = st->config.switch_wait_sec, asked = j->shape->switches_wait_sec;
	if (!st->has_switches || !j->shape->switches)
		return 0;
	return j->eligible_usec + (asked && asked < most ? asked : most) * SCH_USEC;
}

void sch__switch_wait_in(struct sch_state *st, struct sch_job *j)
{
	uint8_t key[12];
	int64_t at = sch__switch_moment(st, j);
	if (at <= st->cluster->last_tick_usec)
		return;
	sch__rare_own(st, j)->switch_key = at;
	sch__pair_key(key, at, j->id);
	mu_map_put(&st->switch_waits, key, sizeof(key), j);
}

void sch__switch_wait_out(struct sch_state *st, struct sch_job *j)
{
	uint8_t key[12];
	if (!sch__rare(j)->switch_key)
		return;
	sch__pair_key(key, sch__rare(j)->switch_key, j->id);
	mu_map_del(&st->switch_waits, key, sizeof(key));
	j->rare->switch_key = 0;
}

void sch__switch_waits_end(struct sch_ev *ev)
{
	for (uint32_t i = 0; i < SCH_BEGIN_PER_TICK; i++) {
		const uint8_t *key = NULL;
		size_t len = 0;
		struct sch_job *j = mu_map_seek(&ev->st->switch_waits, NULL, 0, 0, &key, &len);
		if (!j || sch__rare(j)->switch_key > ev->now)
			return;
		sch__switch_wait_out(ev->st, j);
		sch__wake(ev->st);
	}
}
