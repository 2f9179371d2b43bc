/* sched/sim/capture.c: see capture.h. Rows are grouped into units that can only go together: nodes with the
 * jobs that run on them, the tasks of an array, the components of a heterogeneous job. Larger groups of units
 * are tried first, then smaller ones; what ran on the nodes that stay is tried again by itself. */
#include "sched/sim/capture.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/map.h"
#include "proto/value/hostlist.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"

enum { DECISION = 0xff, HEAD = 5, NODES_MAX = 100000 };
static const char magic[8] = "MUCAP1\n";

struct item {
	uint8_t kind;
	uint32_t unit; /* index of the item that stands for the unit */
	bool gone;
	struct mu_view row;
	const char *node; /* of a node row */
};

struct capture {
	struct item *item;
	uint32_t count, cap;
	struct mu_arena arena;
	const Mu__Event *recorded;
	uint32_t job, tries;
	struct mu_buf wanted; /* what the decision says that counts */
	struct sch_capture_figures *figures;
	struct mu_err *err;
};

static const ProtobufCMessageDescriptor *type_of(uint8_t kind)
{
	static const ProtobufCMessageDescriptor *const types[SCH_ROW_KINDS] = {
	    [SCH_ROW_CLUSTER] = &mu__cluster_row__descriptor,
	    [SCH_ROW_CONFIG] = &mu__config_row__descriptor,
	    [SCH_ROW_PARTITION] = &mu__partition_row__descriptor,
	    [SCH_ROW_NODE] = &mu__node_row__descriptor,
	    [SCH_ROW_JOB] = &mu__job_row__descriptor,
	    [SCH_ROW_ACCOUNT] = &mu__account_row__descriptor,
	    [SCH_ROW_USER] = &mu__user_row__descriptor,
	    [SCH_ROW_ASSOC] = &mu__assoc_row__descriptor,
	    [SCH_ROW_QOS] = &mu__qos_row__descriptor,
	    [SCH_ROW_FAIR_SHARE] = &mu__fair_share_row__descriptor,
	    [SCH_ROW_RESERVATION] = &mu__reservation_row__descriptor,
	    [SCH_ROW_ACCESS] = &mu__access_row__descriptor,
	    [SCH_ROW_WORK] = &mu__work_row__descriptor,
	    [SCH_ROW_ARRAY] = &mu__array_row__descriptor};
	return kind < SCH_ROW_KINDS ? types[kind] : NULL; /* the other rows decide nothing */
}

/* ---- units ---- */
static uint32_t unit_of(struct capture *c, uint32_t i)
{
	while (c->item[i].unit != i)
		i = c->item[i].unit = c->item[c->item[i].unit].unit;
	return i;
}

static void join(struct capture *c, uint32_t a, uint32_t b)
{
	a = unit_of(c, a);
	b = unit_of(c, b);
	c->item[a > b ? a : b].unit = a > b ? b : a;
}

static void join_nodes(struct capture *c, uint32_t i, const struct mu_map *nodes, Mu__AllocNode *const *alloc,
		       size_t count, struct mu_arena *arena)
{
	char **name;
	size_t names;
	for (size_t k = 0; k < count; k++) {
		if (!alloc[k]->node ||
		    mu_hostlist_expand(alloc[k]->node, NODES_MAX, arena, &name, &names, NULL))
			continue;
		for (size_t n = 0; n < names; n++) {
			uint32_t at = (uint32_t)(uintptr_t)mu_map_get_str(nodes, name[n]);
			if (at)
				join(c, i, at - 1);
		}
	}
}

/* The first item that was seen with KEY stands for the others. */
static void join_family(struct capture *c, uint32_t i, struct mu_map *families, uint64_t key)
{
	uint32_t first = (uint32_t)(uintptr_t)mu_map_get_u64(families, key);
	if (first)
		join(c, i, first - 1);
	else
		mu_map_put_u64(families, key, (void *)(uintptr_t)(i + 1));
}

/* WITH_NODES: a node and what runs on it are one unit. */
static void find_units(struct capture *c, bool with_nodes)
{
	struct mu_map nodes = {0}, families = {0};
	struct mu_arena arena = {0};
	for (uint32_t i = 0; i < c->count; i++)
		c->item[i].unit = i;
	for (uint32_t i = 0; i < c->count && with_nodes; i++)
		if (c->item[i].node)
			mu_map_put_str(&nodes, c->item[i].node, (void *)(uintptr_t)(i + 1));
	for (uint32_t i = 0; i < c->count; i++) {
		mu_arena_reset(&arena);
		if (c->item[i].kind == SCH_ROW_ARRAY) {
			const Mu__ArrayRow *a = (Mu__ArrayRow *)mu_pb_unpack(
			    &mu__array_row__descriptor, c->item[i].row.data, c->item[i].row.len, &arena);
			if (a)
				join_family(c, i, &families, a->id);
		}
		if (c->item[i].kind != SCH_ROW_JOB)
			continue;
		const Mu__JobRow *j = (Mu__JobRow *)mu_pb_unpack(
		    &mu__job_row__descriptor, c->item[i].row.data, c->item[i].row.len, &arena);
		if (!j)
			continue;
		if (j->array_job || j->het_job)
			join_family(c, i, &families, j->array_job ? j->array_job : j->het_job);
		if (!mu_job_state_ended(j->state) && j->state != JOB_PENDING)
			join_nodes(c, i, &nodes, j->alloc, j->n_alloc, &arena);
		join_nodes(c, i, &nodes, j->left, j->n_left, &arena);
	}
	mu_map_clear(&nodes);
	mu_map_clear(&families);
	mu_arena_free(&arena);
}

/* ---- State out of what is left ---- */
static void thin_config(Mu__ConfigRow *row)
{
	Mu__Config *c = row->config;
	size_t kept = 0;
	row->n_file = row->file_hash.len = row->n_removed = 0;
	row->has_file_hash = false;
	if (!c)
		return;
	c->n_controller = c->n_node = c->n_partition = 0; /* Rows of their own say it. */
	c->extra = NULL; /* No decision depends on these keys, and they name hosts and users. */
	for (size_t i = 0; i < c->n_key; i++)
		if (c->key[i]->key)
			c->key[kept++] = c->key[i];
	c->n_key = kept;
}

/* Nodes are numbered without holes. */
static uint32_t *new_orders(const struct capture *c, struct mu_arena *arena, uint32_t *ret_nodes)
{
	uint32_t *order = mu_arena_alloc(arena, (c->count + 1) * sizeof(*order)), n = 0;
	struct mu_arena page = {0};
	for (uint32_t i = 0; i < c->count; i++)
		if (c->item[i].node && !c->item[i].gone) {
			const Mu__NodeRow *row = (Mu__NodeRow *)mu_pb_unpack(
			    &mu__node_row__descriptor, c->item[i].row.data, c->item[i].row.len, &page);
			if (row && row->order < c->count)
				order[row->order] = 1;
			mu_arena_reset(&page);
		}
	for (uint32_t i = 0; i < c->count; i++)
		order[i] = order[i] ? n++ : 0;
	mu_arena_free(&page);
	*ret_nodes = n;
	return order;
}

/* Loads what is left into a State; with NAMES, renamed. Appends the rows to OUT, where it is not NULL. */
static int build(struct capture *c, struct sch_names *names, struct mu_buf *out, struct sch_state **ret,
		 struct mu_err *err)
{
	struct sch_names *left = sch_names_new();
	struct mu_arena all = {0}, one = {0};
	struct mu_buf row = {0};
	uint32_t nodes, *order = new_orders(c, &all, &nodes);
	struct sch_state *st = sch_state_new();
	int code = 0;
	for (uint32_t i = 0; i < c->count; i++)
		if (c->item[i].node && c->item[i].gone)
			sch_names_leave(left, c->item[i].node);
	for (uint32_t i = 0; i < c->count && !code; i++) {
		const struct item *it = &c->item[i];
		bool lists = it->kind == SCH_ROW_PARTITION || it->kind == SCH_ROW_RESERVATION ||
			     it->kind == SCH_ROW_CLUSTER || it->kind == SCH_ROW_CONFIG;
		struct mu_view bytes = it->row;
		if (it->gone)
			continue;
		if (lists || it->node || names) {
			ProtobufCMessage *m =
			    mu_pb_unpack(type_of(it->kind), it->row.data, it->row.len, &one);
			if (lists)
				sch_names_visit(left, SCH_NAMES_LEAVE, m, &one);
			if (it->node)
				((Mu__NodeRow *)m)->order = order[((Mu__NodeRow *)m)->order];
			if (names)
				sch_names_visit(names, SCH_NAMES_RENAME, m, &one);
			if (it->kind == SCH_ROW_CONFIG)
				thin_config((Mu__ConfigRow *)m);
			mu_buf_reset(&row);
			mu_pb_pack(m, &row);
			bytes = (struct mu_view){row.data, row.len};
		}
		code = sch_load_row(st, it->kind, bytes.data, bytes.len, err);
		if (out) {
			uint8_t *head = mu_buf_grow(out, HEAD);
			head[0] = it->kind;
			mu_put_be32(head + 1, (uint32_t)bytes.len);
			mu_buf_add(out, bytes.data, bytes.len);
		}
		mu_arena_reset(&one);
	}
	if (!code)
		code = sch_load_done(st, err);
	sch_names_free(left);
	mu_arena_free(&all);
	mu_arena_free(&one);
	mu_buf_free(&row);
	*ret = code ? sch_state_free(st) : st;
	return code;
}

/* ---- decisions ---- */
static int decide(const struct sch_state *st, const Mu__Decided *like, struct mu_arena *arena,
		  Mu__Event **ret)
{
	int code = sch_decide(st, like->budget, arena, ret);
	if (!code && *ret) {
		(*ret)->author = NULL;
		(*ret)->request = NULL;
	}
	return code;
}

static bool start_names(const Mu__Start *s, uint32_t job)
{
	bool yes = s->job == job;
	for (size_t i = 0; i < s->n_with; i++)
		yes = yes || s->with[i]->job == job;
	return yes;
}

#define ONLY(list, condition)                             \
	do {                                              \
		size_t kept = 0;                          \
		for (size_t i = 0; i < d.n_##list; i++)   \
			if (condition)                    \
				list[kept++] = d.list[i]; \
		d.list = list;                            \
		d.n_##list = kept;                        \
	} while (0)
#define ROOM(type, list) type **list = mu_arena_alloc(arena, (d.n_##list + 1) * sizeof(*list))

/* What E says that counts: of JOB, or all but the bookkeeping of passes. False where that is nothing. */
static bool what_counts(const Mu__Event *e, uint32_t job, struct mu_arena *arena, struct mu_buf *out)
{
	Mu__Decided d = MU__DECIDED__INIT;
	if (!e)
		return false;
	const Mu__Decided *all = e->decided;
	d.n_start = all->n_start, d.start = all->start;
	d.n_reason = all->n_reason, d.reason = all->reason;
	d.n_plan = all->n_plan, d.plan = all->plan;
	d.n_stop = all->n_stop, d.stop = all->stop;
	d.n_preempt = all->n_preempt, d.preempt = all->preempt;
	if (!job) {
		d.n_lost = all->n_lost, d.lost = all->lost;
		d.n_resume = all->n_resume, d.resume = all->resume;
		d.n_idle_gpus = all->n_idle_gpus, d.idle_gpus = all->idle_gpus;
		d.n_borrowers = all->n_borrowers, d.borrowers = all->borrowers;
		d.n_homes = all->n_homes, d.homes = all->homes;
		d.n_service = all->n_service, d.service = all->service;
	} else {
		ROOM(Mu__Start, start);
		ROOM(Mu__ReasonSet, reason);
		ROOM(Mu__PlanSet, plan);
		ROOM(Mu__Stop, stop);
		ROOM(Mu__Preempt, preempt);
		ONLY(start, start_names(d.start[i], job));
		ONLY(reason, d.reason[i]->job == job);
		ONLY(plan, d.plan[i]->job == job);
		ONLY(stop, d.stop[i]->job == job);
		ONLY(preempt, d.preempt[i]->job == job || d.preempt[i]->by == job);
	}
	mu_buf_reset(out);
	mu_pb_pack(&d.base, out);
	return out->len > 0;
}

static bool same_without(struct capture *c)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf is = {0};
	struct mu_arena arena = {0};
	struct sch_state *st = NULL;
	struct mu_err err = {0};
	Mu__Event *e = NULL;
	c->figures->tries++;
	bool same = !build(c, NULL, NULL, &st, &err) && !decide(st, c->recorded->decided, &arena, &e) &&
		    what_counts(e, c->job, &arena, &is) && is.len == c->wanted.len &&
		    !memcmp(is.data, c->wanted.data, is.len);
	sch_state_free(st);
	mu_arena_free(&arena);
	return same;
}

/* ---- leaving out ---- */
static void set_gone(struct capture *c, const uint32_t *unit, size_t count, bool gone, uint8_t *mark)
{
	for (size_t i = 0; i < count; i++)
		mark[unit[i]] = 1;
	for (uint32_t i = 0; i < c->count; i++)
		if (mark[unit_of(c, i)])
			c->item[i].gone = gone;
	for (size_t i = 0; i < count; i++)
		mark[unit[i]] = 0;
}

static void reduce(struct capture *c)
{
	uint32_t *unit = mu_arena_alloc(&c->arena, (c->count + 1) * sizeof(*unit));
	uint8_t *mark = mu_arena_alloc(&c->arena, c->count + 1);
	size_t count = 0;
	for (uint32_t i = c->count; i-- > 0;) /* What was made later hangs on what was there before. */
		if (unit_of(c, i) == i && !c->item[i].gone && c->item[i].kind != SCH_ROW_CLUSTER &&
		    c->item[i].kind != SCH_ROW_CONFIG)
			unit[count++] = i;
	for (size_t piece = count; piece; piece /= 2)
		for (size_t at = 0; at < count && c->figures->tries < c->tries;) {
			size_t n = count - at < piece ? count - at : piece;
			set_gone(c, unit + at, n, true, mark);
			if (same_without(c)) {
				memmove(unit + at, unit + at + n, (count - at - n) * sizeof(*unit));
				count -= n;
			} else {
				set_gone(c, unit + at, n, false, mark);
				at += n;
			}
		}
}

/* ---- making one ---- */
static int take_row(void *arg, const struct sch_key *key, const uint8_t *row, size_t len)
{
	struct capture *c = arg;
	if (!type_of(key->kind))
		return 0;
	if (c->count == c->cap) {
		struct item *old = c->item;
		c->cap = c->cap ? 2 * c->cap : 1024;
		c->item = mu_arena_alloc(&c->arena, c->cap * sizeof(*c->item));
		if (old)
			memcpy(c->item, old, c->count * sizeof(*c->item));
	}
	struct item *it = &c->item[c->count];
	*it = (struct item){
	    .kind = key->kind, .unit = c->count++, .row = {mu_arena_dup(&c->arena, row, len), len}};
	if (key->kind == SCH_ROW_NODE) {
		char *name = mu_arena_alloc(&c->arena, key->len + 1u);
		memcpy(name, key->bytes, key->len);
		it->node = name;
	}
	c->figures->jobs_before += key->kind == SCH_ROW_JOB;
	c->figures->nodes_before += key->kind == SCH_ROW_NODE;
	return 0;
}

/* The State must decide what was recorded, to the byte, before anything is left out. */
static int check_basis(struct capture *c, const struct sch_state *basis)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf was = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf is = {0};
	Mu__Event *again = NULL, bare = *c->recorded;
	if (c->recorded->decided->planner != SCH_PLANNER_VERSION || !c->recorded->decided->has_budget)
		return mu_fail(c->err, MU_EVERSION,
			       "the decision was made by planner version %u; this program has version %u",
			       c->recorded->decided->planner, SCH_PLANNER_VERSION);
	bare.author = NULL;
	bare.request = NULL;
	int code = decide(basis, bare.decided, &c->arena, &again);
	if (code)
		return code;
	mu_pb_pack(&bare.base, &was);
	if (again)
		mu_pb_pack(&again->base, &is);
	if (was.len != is.len || memcmp(was.data, is.data, is.len))
		return mu_fail(
		    c->err, MU_ECORRUPT,
		    "replay at position %llu gives a different decision: run muster audit replay for details",
		    (unsigned long long)bare.decided->basis);
	if (!what_counts(again, c->job, &c->arena, &c->wanted))
		return c->job ? mu_fail(c->err, MU_ENOENT, "the decision does not involve job %u", c->job)
			      : mu_fail(c->err, MU_ENOENT,
					"nothing to capture: the decision started, planned and preempted no "
					"job and set no pending reason");
	return 0;
}

/* New names for all that is left, and the decision over it, which must be the old one but for the names and
 * the steps that it took: nodes that have lost their paths are alike, and looked at once. */
static int finish(struct capture *c, struct mu_buf *out)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf was = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf is = {0};
	struct sch_names *names = sch_names_new();
	struct sch_state *plain = NULL, *st = NULL;
	struct mu_arena page = {0};
	Mu__Event *before = NULL, *after = NULL;
	int code = build(c, NULL, NULL, &plain, c->err);
	if (!code)
		code = decide(plain, c->recorded->decided, &c->arena, &before);
	for (uint32_t i = 0; i < c->count && !code; i++) {
		if (!c->item[i].gone)
			sch_names_visit(names, SCH_NAMES_COLLECT,
					mu_pb_unpack(type_of(c->item[i].kind), c->item[i].row.data,
						     c->item[i].row.len, &page),
					&page);
		mu_arena_reset(&page);
	}
	mu_buf_add(out, magic, sizeof(magic));
	if (!code)
		code = build(c, names, out, &st, c->err);
	if (!code)
		code = decide(st, c->recorded->decided, &c->arena, &after);
	if (!code && before && after) {
		sch_names_visit(names, SCH_NAMES_RENAME, &before->decided->base, &c->arena);
		(void)what_counts(before, 0, &c->arena, &was);
		(void)what_counts(after, 0, &c->arena, &is);
	}
	if (!code && (!is.len || was.len != is.len || memcmp(was.data, is.data, is.len)))
		code = mu_fail(c->err, MU_EINTERNAL,
			       "anonymizing the names changes the decision; nothing was captured");
	if (!code) {
		mu_buf_reset(&is);
		mu_pb_pack(&after->base, &is);
		uint8_t *head = mu_buf_grow(out, HEAD);
		head[0] = DECISION;
		mu_put_be32(head + 1, (uint32_t)is.len);
		mu_buf_add(out, is.data, is.len);
	}
	sch_state_free(plain);
	sch_state_free(st);
	sch_names_free(names);
	mu_arena_free(&page);
	return code;
}

int sch_capture_make(const struct sch_state *basis, const Mu__Event *recorded, uint32_t job, uint32_t tries,
		     struct mu_buf *out, struct sch_capture_figures *ret, struct mu_err *err)
{
	struct capture c = {.recorded = recorded, .job = job, .tries = tries, .figures = ret, .err = err};
	*ret = (struct sch_capture_figures){0};
	int code = check_basis(&c, basis);
	if (!code)
		code = sch_rows(basis, 0, take_row, &c);
	if (!code) {
		find_units(&c, true);
		if (!same_without(&c))
			code = mu_fail(err, MU_EINTERNAL,
				       "removing steps, cached replies and keys changes the decision; "
				       "nothing was captured");
	}
	if (!code) {
		reduce(&c);
		find_units(&c, false);
		reduce(&c);
		code = finish(&c, out);
	}
	for (uint32_t i = 0; i < c.count; i++) {
		ret->jobs += c.item[i].kind == SCH_ROW_JOB && !c.item[i].gone;
		ret->nodes += c.item[i].kind == SCH_ROW_NODE && !c.item[i].gone;
	}
	mu_buf_free(&c.wanted);
	mu_arena_free(&c.arena);
	return code;
}

/* ---- checking one ---- */
bool sch_capture_is(const uint8_t *data, size_t len)
{
	return len >= sizeof(magic) && !memcmp(data, magic, sizeof(magic));
}

static int load(struct sch_state *st, const uint8_t *data, size_t len, struct mu_view *ret_event,
		struct mu_err *err)
{
	const uint8_t *p = data + sizeof(magic), *end = data + len;
	int code = 0;
	while (!code && end - p >= HEAD) {
		uint8_t kind = p[0];
		uint32_t n = mu_get_be32(p + 1);
		p += HEAD;
		if (n > (size_t)(end - p))
			break;
		if (kind == DECISION) {
			*ret_event = (struct mu_view){p, n};
			return p + n == end ? sch_load_done(st, err)
					    : mu_fail(err, MU_EPROTO, "the capture file has trailing data");
		}
		code = sch_load_row(st, kind, p, n, err);
		p += n;
	}
	return code ? code : mu_fail(err, MU_EPROTO, "the capture file is truncated");
}

bool sch_capture_versions(const uint8_t *data, size_t len, uint32_t *ret_planner, uint32_t *ret_level)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct sch_state *st = sch_state_new();
	struct mu_view bytes = {0};
	struct mu_err err = {0};
	const Mu__Event *event = NULL;

	if (sch_capture_is(data, len) && !load(st, data, len, &bytes, &err))
		event = (Mu__Event *)mu_pb_unpack(&mu__event__descriptor, bytes.data, bytes.len, &arena);
	bool found = event && event->kind_case == MU__EVENT__KIND_DECIDED;
	if (found) {
		*ret_planner = event->decided->planner;
		*ret_level = sch_level(st);
	}
	sch_state_free(st);
	return found;
}

int sch_capture_check(const uint8_t *data, size_t len, struct mu_arena *arena, bool *ret_equal,
		      Mu__Event **ret_recorded, Mu__Event **ret_again, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf is = {0};
	struct sch_state *st = sch_state_new();
	struct mu_view event = {0};
	int code = sch_capture_is(data, len) ? load(st, data, len, &event, err)
					     : mu_fail(err, MU_EPROTO, "not a capture file");
	if (!code) {
		*ret_recorded =
		    (Mu__Event *)mu_pb_unpack(&mu__event__descriptor, event.data, event.len, arena);
		if (!*ret_recorded || (*ret_recorded)->kind_case != MU__EVENT__KIND_DECIDED)
			code = mu_fail(err, MU_EPROTO, "the capture file contains no decision");
		else if ((*ret_recorded)->decided->planner != SCH_PLANNER_VERSION)
			code = mu_fail(err, MU_EVERSION,
				       "not checked: the decision was made by planner version %u; this "
				       "program has version %u",
				       (*ret_recorded)->decided->planner, SCH_PLANNER_VERSION);
	}
	if (!code)
		code = decide(st, (*ret_recorded)->decided, arena, ret_again);
	if (!code) {
		if (*ret_again) { /* It borrows names from the state, so the caller gets a copy. */
			mu_pb_pack(&(*ret_again)->base, &is);
			*ret_again = (Mu__Event *)mu_pb_unpack(&mu__event__descriptor, is.data, is.len, arena);
		}
		*ret_equal = is.len == event.len && !memcmp(is.data, event.data, is.len);
	}
	sch_state_free(st);
	return code;
}
