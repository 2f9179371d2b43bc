/* sched/explain/gpus.c: the GPUs by type, and who holds them; see sch_explain_gpus in sched/why.h. */
#include <stdlib.h>

#include "proto/base/min_max.h"
#include "proto/value/gpu_drain.h"
#include "sched/explain/describe.h"
#include "sched/explain/gpu_offers.h"
#include "sched/gres/gpu_index.h"
#include "sched/state/gpu_drain.h"
#include "sched/state/resv.h"
#include "sched/state/room.h"
#include "sched/why.h"

enum { DEFAULT_TIME_LIMIT_SEC = 3600 };

/* One type of GPU. */
struct census {
	const struct sch_state *st;
	struct mu_arena *arena;
	Mu__GpuType *type;
	uint32_t *unused;      /* as in sch_offer_search */
	struct mu_map jobs;    /* on its nodes, by ID */
	struct mu_map holders; /* Mu__GpuHolder by user and account */
};

static bool is_gpu(const Mu__GresHave *have)
{
	return have->count && sch__same(have->name, "gpu");
}

static bool is_of_type(const struct census *c, const Mu__GresHave *have)
{
	return is_gpu(have) && sch__same(have->type, c->type->type);
}

/* ---- nodes ---- */

/* The GPUs of that ENTRY of which jobs hold the whole, or shards or MPS units. */
static uint32_t used_gpus(const struct sch_node *n, uint32_t entry)
{
	uint32_t used = (uint32_t)sch__held_units(n, entry, NULL);

	for (uint32_t i = 0; n->sharing && n->room.load && i < n->sharing->gpu_count; i++) {
		const struct sch_gpu_load *load = &n->room.load[i];

		if (n->sharing->gpu[i].entry == entry &&
		    (load->shares[SCH_SHARE_SHARD] || load->shares[SCH_SHARE_MPS]))
			used++;
	}
	return used;
}

/* Counts the unused GPUs of N that are drained, and the others that reservations of single GPUs hold now. */
static void count_withheld(const struct census *c, const struct sch_node *n, uint32_t *drained,
			   uint32_t *reserved)
{
	MU_CLEANUP(sch__resv_units_free) struct sch_resv_units kept = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits held = {0};

	if (!sch__resv_parts(c->st) && !n->row->n_gpu_drain)
		return;
	sch__kept_units(c->st, NULL, n, c->st->cluster->now_usec, c->st->cluster->now_usec + 1, &kept);
	sch__add_drained_gpus(n, &kept.gpu);
	for (uint32_t i = 0; i < n->hold_count; i++)
		sch__add_gpus_of(sch__alloc_on(n->hold[i].job, n->hold[i].attempt, n), &held);
	for (uint32_t gpu = mu_bits_next(&kept.gpu, 0); gpu != UINT32_MAX;
	     gpu = mu_bits_next(&kept.gpu, gpu + 1)) {
		uint32_t entry = sch__gpu_entry(n, gpu);

		if (entry != UINT32_MAX && !mu_bits_test(&held, gpu) && is_of_type(c, n->row->gres[entry]))
			++*(mu_gpu_drain_of(n->row, gpu) ? drained : reserved);
	}
}

static void count_node(struct census *c, const struct sch_node *n, bool is_reserved)
{
	Mu__GpuType *type = c->type;
	uint32_t total = 0, used = 0;

	for (uint32_t i = 0; i < n->row->n_gres; i++)
		if (is_of_type(c, n->row->gres[i])) {
			total += (uint32_t)n->row->gres[i]->count;
			used += used_gpus(n, i);
		}
	if (!total)
		return;
	uint32_t unused = c->unused[n->rank] = total - MU_MIN(used, total);

	type->total += total;
	type->used += total - unused;
	if (n->usable) {
		uint32_t drained = 0, reserved = 0;

		count_withheld(c, n, &drained, &reserved);
		c->unused[n->rank] -= drained;
		if (is_reserved)
			reserved = unused - drained;
		type->out_of_service += drained;
		type->reserved += reserved;
		type->free += unused - drained - reserved;
	} else {
		type->out_of_service += unused;
	}
	for (uint32_t i = 0; i < n->hold_count; i++)
		mu_map_put_u64(&c->jobs, n->hold[i].job->id, n->hold[i].job);
}

static void count_nodes(struct census *c, const struct mu_bits *nodes)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits unreserved = {0};
	const struct sch_state *st = c->st;
	Mu__GpuType *type = c->type;

	mu_bits_copy(&unreserved, nodes);
	(void)sch__resv_mask(st, NULL, st->cluster->now_usec, st->cluster->now_usec + 1, &unreserved);
	c->unused = mu_arena_alloc(c->arena, (st->node_count + 1) * sizeof(*c->unused));
	for (uint32_t r = 0; r < st->node_count; r++) {
		c->unused[r] = UINT32_MAX;
		if (mu_bits_test(nodes, r))
			count_node(c, st->by_rank[r], !mu_bits_test(&unreserved, r));
	}
	type->has_total = type->has_free = type->has_reserved = type->has_out_of_service = type->has_used =
	    true;
}

/* ---- holders ---- */

static uint32_t gpus_held(const struct census *c, const struct sch_job *job)
{
	uint32_t count = 0;

	for (const struct sch_alloc *a = job->run->alloc; a < job->run->alloc + job->run->alloc_count; a++) {
		if (a->released || !a->node || c->unused[a->node->rank] == UINT32_MAX)
			continue;
		for (uint32_t i = 0; i < a->got_count; i++)
			if (is_of_type(c, a->node->row->gres[a->got[i].entry]))
				count += (uint32_t)a->got[i].count;
	}
	return count;
}

static Mu__GpuHolder *holder_of(struct census *c, const struct sch_job *job)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf key = {0};

	mu_buf_printf(&key, "%u %s", job->who->uid, job->account ? job->account->text : "");
	Mu__GpuHolder *holder = mu_map_get(&c->holders, key.data, key.len);

	if (holder)
		return holder;
	holder = mu_arena_alloc(c->arena, sizeof(*holder));
	mu__gpu_holder__init(holder);
	holder->has_uid = true;
	holder->uid = job->who->uid;
	holder->user = sch__describe_text(sch__text(job->who->user), c->arena);
	holder->account = sch__describe_text(sch__text(job->account), c->arena);
	mu_map_put(&c->holders, key.data, key.len, holder);
	c->type->holder[c->type->n_holder++] = holder;
	return holder;
}

/* The list doubles whenever its length is a power of two. */
static void append_job(Mu__GpuHolder *holder, uint32_t id, struct mu_arena *arena)
{
	if (!(holder->n_job & (holder->n_job - 1))) {
		uint32_t *longer = mu_arena_alloc(arena, MU_MAX(2 * holder->n_job, 1) * sizeof(*longer));

		for (size_t i = 0; i < holder->n_job; i++)
			longer[i] = holder->job[i];
		holder->job = longer;
	}
	holder->job[holder->n_job++] = id;
}

static void add_job(struct census *c, const struct sch_job *job)
{
	uint32_t gpus = gpus_held(c, job);

	if (!gpus)
		return;
	Mu__GpuHolder *holder = holder_of(c, job);
	int64_t end_usec = sch__release_time(job, c->st->cluster->now_usec);

	SCH_SET(holder, gpus, holder->gpus + gpus);
	append_job(holder, job->id, c->arena);
	if (end_usec && (!holder->first_end_usec || end_usec < holder->first_end_usec))
		SCH_SET(holder, first_end_usec, end_usec);
}

static int largest_first(const void *a, const void *b)
{
	const Mu__GpuHolder *x = *(Mu__GpuHolder *const *)a, *y = *(Mu__GpuHolder *const *)b;

	if (x->gpus != y->gpus)
		return x->gpus > y->gpus ? -1 : 1;
	if (x->uid != y->uid)
		return x->uid < y->uid ? -1 : 1;
	if (!x->account)
		return y->account ? -1 : 0;
	if (!y->account)
		return 1;
	return strcmp(x->account, y->account);
}

static void list_holders(struct census *c)
{
	uint64_t id = 0;

	c->type->holder = mu_arena_alloc(c->arena, (c->jobs.count + 1) * sizeof(void *));
	for (const struct sch_job *job; (job = mu_map_next_u64(&c->jobs, id + 1, &id));)
		add_job(c, job);
	qsort((void *)c->type->holder, c->type->n_holder, sizeof(void *), largest_first);
	mu_map_clear(&c->jobs);
	mu_map_clear(&c->holders);
}

/* ---- all types ---- */

/* The nodes of the partitions that QUERY names, or of all. */
static int select_nodes(const struct sch_state *st, const Mu__Query *query, struct mu_bits *ret,
			struct mu_err *err)
{
	for (size_t i = 0; i < query->n_partition; i++) {
		const struct sch_part *part = sch__part(st, query->partition[i]);

		if (!part)
			return mu_fail(err, MU_EPARTITION,
				       "There is no partition \"%.64s\"; sinfo lists them",
				       query->partition[i]);
		mu_bits_or(ret, &part->nodes);
	}
	for (uint32_t i = 0; i < st->part_count && !query->n_partition; i++)
		mu_bits_or(ret, &st->part[i]->nodes);
	for (uint32_t r = 0; r < st->node_count; r++)
		if (st->by_rank[r]->row->base_state == NODE_FUTURE)
			mu_bits_clear(ret, r);
	return 0;
}

/* In the order of their names. */
static void list_types(const struct sch_state *st, const struct mu_bits *nodes, struct mu_arena *arena,
		       Mu__GpusRow *ret)
{
	MU_CLEANUP(mu_map_clear) struct mu_map types = {0};
	const uint8_t *key = NULL;
	size_t len = 0;

	for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX; r = mu_bits_next(nodes, r + 1))
		for (size_t i = 0; i < st->by_rank[r]->row->n_gres; i++) {
			Mu__GresHave *have = st->by_rank[r]->row->gres[i];

			if (is_gpu(have))
				mu_map_put_str(&types, have->type ? have->type : " ", have);
		}
	ret->type = mu_arena_alloc(arena, (types.count + 1) * sizeof(void *));
	for (const Mu__GresHave *have; (have = mu_map_seek(&types, key, len, key != NULL, &key, &len));) {
		Mu__GpuType type = MU__GPU_TYPE__INIT;

		type.type = sch__describe_text(have->type, arena);
		ret->type[ret->n_type++] = mu_arena_dup(arena, &type, sizeof type);
	}
}

int sch_explain_gpus(const struct sch_state *st, const Mu__Author *user, const Mu__Query *query,
		     bool hides_partitions, int64_t *steps_left, struct mu_arena *arena, Mu__GpusRow *ret,
		     struct mu_err *err)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	int rc = select_nodes(st, query, &nodes, err);

	if (rc)
		return rc;
	list_types(st, &nodes, arena, ret);
	SCH_SET(ret, time_limit_sec, query->time_limit_sec ? query->time_limit_sec : DEFAULT_TIME_LIMIT_SEC);
	for (size_t i = 0; i < ret->n_type; i++) {
		struct census c = {.st = st, .arena = arena, .type = ret->type[i]};
		int64_t allowed = *steps_left / (int64_t)(ret->n_type - i), own_steps_left = allowed;

		count_nodes(&c, &nodes);
		list_holders(&c);
		struct sch_offer_search search = {
		    st,	      user,
		    query,    ret->time_limit_sec,
		    c.unused, &own_steps_left,
		    arena,    .only_default_partition = hides_partitions && !query->n_partition};

		if (!sch__find_gpu_offers(&search, c.type))
			SCH_SET(ret, search_cut, true);
		*steps_left -= allowed - own_steps_left;
	}
	return 0;
}
