/* sched/state/account_tree.c: see account_tree.h. */
#include "sched/state/account_tree.h"

#include <assert.h>
#include <stdlib.h>

#include "sched/state/account.h"
#include "sched/state/fairshare.h"

/* Users before accounts, then by name; the partition decides last. */
static int by_place(const void *x, const void *y)
{
	const Mu__AssocRow *a = (*(struct sch_assoc *const *)x)->row,
			   *b = (*(struct sch_assoc *const *)y)->row;
	bool ua = a->user && *a->user, ub = b->user && *b->user;
	if (ua != ub)
		return ua ? -1 : 1;
	int d = ua ? strcmp(a->user, b->user) : strcmp(a->account, b->account);
	if (!d)
		d = strcmp(a->partition ? a->partition : "", b->partition ? b->partition : "");
	if (d || a->id == b->id)
		return d;
	return a->id < b->id ? -1 : 1;
}

static struct sch_assoc *named_parent(const struct sch_state *st, const struct sch_assoc *a)
{
	if (a->row->user && *a->row->user)
		return sch__assoc_at(st, a->row->account, NULL, NULL);
	if (strcmp(a->row->account, "root") == 0)
		return NULL;
	return sch__assoc_at(st, a->row->parent ? a->row->parent : "root", NULL, NULL);
}

static uint32_t priority_of(const struct sch_assoc *a)
{
	bool inherits = a->parent && !a->row->priority && !a->row->zero_priority;

	return inherits ? a->parent->priority : a->row->priority;
}

static void compile_limits(struct sch_state *st, struct sch_assoc *a)
{
	sch__caps_compile(st, &a->caps, a->row->limits);
	if (sch__caps_are_timed(&a->caps))
		mu_map_put_u64(&st->accounts.timed_assocs, a->row->id, a);
	else
		mu_map_del_u64(&st->accounts.timed_assocs, a->row->id);
}

/* ---- all at once ---- */

static void link_children(struct sch_state *st)
{
	const struct mu_map *map = &st->accounts.assoc;
	const uint8_t *key = NULL;
	size_t len = 0;
	struct sch_assoc *a;
	for (a = mu_map_seek(map, NULL, 0, 0, &key, &len); a; a = mu_map_seek(map, key, len, 1, &key, &len)) {
		sch__free(st, a->child, a->child_count * sizeof(a->child[0]));
		a->child = NULL;
		a->child_count = 0;
		a->parent = named_parent(st, a);
	}
	for (a = mu_map_seek(map, NULL, 0, 0, &key, &len); a; a = mu_map_seek(map, key, len, 1, &key, &len))
		if (a->parent)
			a->parent->child_count++;
	for (a = mu_map_seek(map, NULL, 0, 0, &key, &len); a; a = mu_map_seek(map, key, len, 1, &key, &len)) {
		a->child = sch__alloc(st, a->child_count * sizeof(a->child[0]));
		a->order = 0;
	}
	for (a = mu_map_seek(map, NULL, 0, 0, &key, &len); a; a = mu_map_seek(map, key, len, 1, &key, &len))
		if (a->parent)
			a->parent->child[a->parent->order++] = a;
	for (a = mu_map_seek(map, NULL, 0, 0, &key, &len); a; a = mu_map_seek(map, key, len, 1, &key, &len))
		if (a->child_count > 1)
			qsort(a->child, a->child_count, sizeof(a->child[0]), by_place);
}

static void add_subtree(struct sch_state *st, struct sch_assoc *a, uint32_t depth)
{
	struct sch_accounts *c = &st->accounts;

	assert(depth < SCH_TREE_DEPTH_MAX + 2);
	a->order = c->tree_count;
	a->priority = priority_of(a);
	c->tree[c->tree_count++] = a;
	compile_limits(st, a);
	for (uint32_t i = 0; i < a->child_count; i++)
		add_subtree(st, a->child[i], depth + 1);
}

void sch__accounts_tree(struct sch_state *st)
{
	struct sch_accounts *c = &st->accounts;
	struct sch_assoc *root = sch__assoc_at(st, "root", NULL, NULL);

	sch__free(st, c->tree, c->tree_count * sizeof(c->tree[0]));
	c->tree = sch__alloc(st, c->assoc.count * sizeof(c->tree[0]));
	c->tree_count = 0;
	link_children(st);
	if (root)
		add_subtree(st, root, 0);
	assert(c->tree_count == c->assoc.count);
	sch__policy(st);
}

/* ---- one association ---- */

/* Where A stands, or would stand, among the children of its parent. */
static uint32_t child_index(const struct sch_assoc *a)
{
	uint32_t low = 0, high = a->parent->child_count;

	while (low < high) {
		uint32_t middle = low + (high - low) / 2;

		if (by_place(&a->parent->child[middle], &a) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static void insert_at(struct sch_state *st, struct sch_assoc ***list, uint32_t *count, uint32_t index,
		      struct sch_assoc *a)
{
	size_t size = sizeof(struct sch_assoc *);

	*list = sch__grow(st, *list, *count * size, (*count + 1) * size);
	memmove(*list + index + 1, *list + index, (*count - index) * size);
	(*list)[index] = a;
	++*count;
}

static void remove_at(struct sch_state *st, struct sch_assoc **list, uint32_t *count, uint32_t index)
{
	size_t size = sizeof(struct sch_assoc *);

	--*count;
	memmove(list + index, list + index + 1, (*count - index) * size);
	st->bytes -= size;
}

static void join_siblings(struct sch_state *st, struct sch_assoc *a)
{
	insert_at(st, &a->parent->child, &a->parent->child_count, child_index(a), a);
}

static void leave_siblings(struct sch_state *st, struct sch_assoc *a)
{
	uint32_t index = child_index(a);

	assert(index < a->parent->child_count && a->parent->child[index] == a);
	remove_at(st, a->parent->child, &a->parent->child_count, index);
}

static void add_tally(struct sch_state *st, struct sch_tally *to, const struct sch_tally *from, int sign)
{
	const uint8_t *key = NULL;
	size_t len = 0;

	to->accruing += sign * from->accruing;
	to->jobs += sign * from->jobs;
	to->submits += sign * from->submits;
	to->leaving += sign * from->leaving;
	if (from->count > to->count) {
		to->item = sch__grow(st, to->item, to->count * sizeof(to->item[0]),
				     from->count * sizeof(to->item[0]));
		to->count = from->count;
	}
	for (uint32_t i = 0; i < from->count; i++) {
		to->item[i].used += sign * from->item[i].used;
		to->item[i].rate += sign * from->item[i].rate;
		to->item[i].end += sign * from->item[i].end;
		to->item[i].weight += sign * from->item[i].weight;
	}
	for (void *jobs = mu_map_seek(&from->nodes, NULL, 0, 0, &key, &len); jobs;
	     jobs = mu_map_seek(&from->nodes, key, len, 1, &key, &len)) {
		intptr_t sum = (intptr_t)mu_map_get(&to->nodes, key, len) + sign * (intptr_t)jobs;

		if (sum)
			mu_map_put(&to->nodes, key, len, (void *)sum);
		else
			mu_map_del(&to->nodes, key, len);
	}
}

static void count_above(struct sch_state *st, const struct sch_assoc *a, int sign)
{
	for (struct sch_assoc *above = a->parent; above; above = above->parent)
		add_tally(st, &above->tally, &a->tally, sign);
}

static void pass_priority_down(struct sch_assoc *a)
{
	if (a->priority == priority_of(a))
		return;
	a->priority = priority_of(a);
	for (uint32_t i = 0; i < a->child_count; i++)
		pass_priority_down(a->child[i]);
}

void sch__assoc_follow_row(struct sch_state *st, struct sch_assoc *a)
{
	struct sch_accounts *c = &st->accounts;
	struct sch_assoc *parent = named_parent(st, a);

	if (parent != a->parent) {
		if (a->parent) {
			count_above(st, a, -1);
			leave_siblings(st, a);
		} else {
			a->order = c->tree_count;
			insert_at(st, &c->tree, &c->tree_count, a->order, a);
		}
		a->parent = parent;
		join_siblings(st, a);
		count_above(st, a, 1);
	}
	pass_priority_down(a);
	compile_limits(st, a);
}

void sch__assoc_leave(struct sch_state *st, struct sch_assoc *a)
{
	struct sch_accounts *c = &st->accounts;

	if (!a->parent)
		return;
	count_above(st, a, -1);
	leave_siblings(st, a);
	a->parent = NULL;
	c->tree[a->order] = c->tree[c->tree_count - 1];
	c->tree[a->order]->order = a->order;
	remove_at(st, c->tree, &c->tree_count, c->tree_count - 1);
	mu_map_del_u64(&c->timed_assocs, a->row->id);
}

void sch__assoc_rename_user(struct sch_state *st, struct sch_assoc *a, const char *name)
{
	sch__assoc_index(st, a, false);
	leave_siblings(st, a);
	sch__replace(&a->row->user, name);
	join_siblings(st, a);
	sch__assoc_index(st, a, true);
}

struct sch_assoc *sch__assoc_next(const struct sch_assoc *a, const struct sch_assoc *top)
{
	if (a->child_count)
		return a->child[0];
	for (; a != top; a = a->parent) {
		uint32_t next = child_index(a) + 1;

		if (next < a->parent->child_count)
			return a->parent->child[next];
	}
	return NULL;
}
