/* sched/policy/quota_ledger.c: see quota_ledger.h. */
#include "sched/policy/quota_ledger.h"

#include "proto/base/map_walk.h"
#include "proto/config/keys.h"
#include "proto/layout/request.h"
#include "sched/needs/shape.h"
#include "sched/state/account.h"
#include "sched/state/demand.h"
#include "sched/state/gpu_drain.h"
#include "sched/state/het_lookup.h"
#include "sched/state/queue.h"

enum { KNOWN_LEAVES = 128 };

struct sch_known_leaf {
	uint32_t assoc;
	const struct sch_quota_holder *leaf;
};

#define UNLIMITED (INT64_MAX / 2)
/* Values of sch_ledger.only_gpu_type beside a TRES number plus GPU_TYPE_FIRST. */
enum { GPU_TYPE_UNKNOWN, GPU_TYPE_NONE, GPU_TYPE_FIRST };

/* ---- what the cluster has ---- */

static uint32_t gres_number(const struct sch_state *st, const char *name, const char *type)
{
	char text[SCH_TRES_NAME];

	sch__tres_gres(text, name, type);
	return sch__tres_known(st, text);
}

/* Adds COUNT times what NODE has, or what is taken of it in ROOM if that is not NULL. */
static void add_nodes(const struct sch_ledger *ledger, const struct sch_node *node,
		      const struct sch_room *room, int64_t count, int64_t *amount)
{
	const Mu__NodeRow *row = node->row;
	int64_t has[SCH_TRES_MAX + 1] = {[SCH_TRES_CPU] = room ? room->cpus : row->cpus,
					 [SCH_TRES_MEM] =
					     (int64_t)(room ? room->mem_mib : row->real_memory_mib),
					 [SCH_TRES_NODE] = 1};

	for (size_t i = 0; i < row->n_gres; i++) {
		const Mu__GresHave *gres = row->gres[i];
		int64_t units = (int64_t)(room ? room->gres[i].count : gres->count);

		has[gres_number(ledger->st, gres->name, NULL)] += units;
		if (gres->type && *gres->type)
			has[gres_number(ledger->st, gres->name, gres->type)] += units;
	}
	for (uint32_t t = 0; t < ledger->tree->tres_count; t++) {
		uint64_t more = mu_fixed_muldiv((uint64_t)has[ledger->tree->tres[t]], (uint64_t)count, 1);

		amount[t] = more < (uint64_t)(UNLIMITED - amount[t]) ? amount[t] + (int64_t)more : UNLIMITED;
	}
}

void sch__node_amounts(const struct sch_ledger *ledger, const struct sch_node *node, int64_t *ret)
{
	memset(ret, 0, ledger->tree->tres_count * sizeof(*ret));
	add_nodes(ledger, node, NULL, 1, ret);
}

static int64_t count_usable(const struct sch_state *st, const struct mu_bits *nodes)
{
	int64_t count = 0;

	for (uint32_t w = 0; w < nodes->words && w < st->usable.words; w++)
		count += __builtin_popcountll(nodes->word[w] & st->usable.word[w]);
	return count;
}

/* Goes through the nodes of CLASS that are out of service. Adds what jobs still hold of them to HELD, unless that is NULL.
 * Returns how many of them are yet to come. */
static int64_t visit_unusable(const struct sch_ledger *ledger, const struct sch_class *class, int64_t *held)
{
	const struct sch_state *st = ledger->st;
	int64_t future = 0;

	for (uint32_t w = 0; w < class->nodes.words; w++) {
		uint64_t usable = w < st->usable.words ? st->usable.word[w] : 0;

		for (uint64_t rest = class->nodes.word[w] & ~usable; rest; rest &= rest - 1) {
			const struct sch_node *n = st->by_rank[w * 64 + (uint32_t)__builtin_ctzll(rest)];

			if (n->row->base_state == NODE_FUTURE)
				future++;
			else if (held && n->hold_count)
				add_nodes(ledger, n, &n->room, 1, held);
		}
	}
	return future;
}

/* Takes the idle drained GPUs of N out of AMOUNT. */
static void drop_drained_gpus(const struct sch_ledger *ledger, const struct sch_node *n, int64_t *amount)
{
	for (uint32_t i = 0; i < n->row->n_gres; i++) {
		int64_t idle = (int64_t)(n->room.gres[i].count - sch__held_units(n, i, NULL));

		for (uint32_t t = 0; idle && t < ledger->tree->tres_count; t++)
			if (ledger->tree->tres[t] == gres_number(ledger->st, "gpu", NULL) ||
			    ledger->tree->tres[t] == gres_number(ledger->st, "gpu", n->row->gres[i]->type))
				amount[t] -= idle;
	}
}

/* Adds the nodes of CLASS to those of each of their GPU types that has a quota. */
static void note_gpu_types(struct sch_ledger *ledger, const struct sch_class *class)
{
	const Mu__NodeRow *row = class->sample->row;
	uint32_t words = ledger->st->node_count / 64 + 1;

	for (size_t i = 0; i < row->n_gres; i++) {
		if (!sch__same(row->gres[i]->name, "gpu") || sch__same(row->gres[i]->type, NULL))
			continue;
		uint32_t number = gres_number(ledger->st, "gpu", row->gres[i]->type), t = 0;

		while (t < ledger->tree->tres_count && ledger->tree->tres[t] != number)
			t++;
		if (t == ledger->tree->tres_count)
			continue;
		struct mu_bits *nodes = &ledger->type_nodes[t];

		if (!nodes->word)
			*nodes =
			    (struct mu_bits){mu_arena_alloc(ledger->arena, words * sizeof(uint64_t)), words};
		for (uint32_t w = 0; w < words && w < class->nodes.words; w++)
			nodes->word[w] |= class->nodes.word[w];
		ledger->gpu_types |= UINT32_C(1) << t;
	}
}

/* Sets the root's quota, and stores in RET_ALL what the cluster has with the nodes that are out of service. */
static void find_capacity(struct sch_ledger *ledger, bool with_draining, int64_t *ret_all)
{
	const struct sch_state *st = ledger->st;
	int64_t in_service[SCH_TRES_MAX] = {0};
	struct mu_map_walk walk;
	uint64_t key = 0;

	mu_map_walk_from_u64(&walk, &st->classes, 0);
	for (const struct sch_class *class; (class = mu_map_walk_next_u64(&walk, &key));) {
		int64_t future = visit_unusable(ledger, class, with_draining ? in_service : NULL);

		add_nodes(ledger, class->sample, NULL, count_usable(st, &class->nodes), in_service);
		add_nodes(ledger, class->sample, NULL, class->count - future, ret_all);
		note_gpu_types(ledger, class);
	}
	for (uint32_t r = 0; (r = mu_bits_next(&st->gpu_drained, r)) != UINT32_MAX; r++)
		if (st->by_rank[r]->usable || (with_draining && st->by_rank[r]->hold_count))
			drop_drained_gpus(ledger, st->by_rank[r], in_service);
	for (uint32_t t = 0; t < ledger->tree->tres_count; t++) {
		uint32_t number = ledger->tree->tres[t];

		if (number == SCH_TRES_BILLING) /* It depends on the weights of the job's partition. */
			ret_all[t] = in_service[t] = UNLIMITED;
		if (sch__has_tres(st->accounts.policy.licences, number))
			ret_all[t] = in_service[t] = (int64_t)st->accounts.policy.total[number];
		ledger->entry[t].quota = in_service[t];
	}
}

/* ---- opening ---- */

int64_t *sch__ledger_table(const struct sch_ledger *ledger)
{
	size_t count = (size_t)ledger->tree->holder_count * ledger->tree->tres_count;

	return mu_arena_alloc(ledger->arena, count * sizeof(int64_t));
}

/* The accounts without a quota get what is left of CAPACITY. */
static void set_effective_quotas(struct sch_ledger *ledger, uint32_t t, int64_t capacity, bool cuts_top_level)
{
	const struct sch_quota_tree *tree = ledger->tree;
	const struct sch_quota_holder *root = tree->holder[0];
	int64_t *promised = mu_arena_alloc(ledger->arena, tree->holder_count * sizeof(*promised));

	for (uint32_t i = 1; i < tree->holder_count; i++)
		promised[tree->holder[i]->parent->index] += tree->holder[i]->item[t].quota;
	for (uint32_t i = 1; i < tree->holder_count; i++) {
		const struct sch_quota_holder *holder = tree->holder[i], *parent = holder->parent;
		int64_t has = parent == root ? capacity : sch__ledger_at(ledger, parent)[t].quota;
		int64_t sum = promised[parent->index], quota = holder->item[t].quota;

		if (sum > has && (parent != root || cuts_top_level))
			quota = (int64_t)mu_fixed_muldiv((uint64_t)quota, (uint64_t)has, (uint64_t)sum);
		else if (sum <= has && holder == root->rest)
			quota = has - sum;
		sch__ledger_at(ledger, holder)[t].quota = quota;
	}
}

static int64_t kept_by(const struct sch_quota_item *item, const struct sch_ledger_entry *entry)
{
	int64_t own = item->lend_limit < 0 ? 0 : entry->quota - item->lend_limit - entry->used;

	return own > entry->kept_below ? own : entry->kept_below;
}

static void copy_use(struct sch_ledger *ledger, uint32_t t)
{
	for (uint32_t i = ledger->tree->holder_count; i-- > 0;) {
		const struct sch_quota_holder *holder = ledger->tree->holder[i];
		struct sch_ledger_entry *entry = &sch__ledger_at(ledger, holder)[t];

		entry->used = entry->staying = holder->item[t].used;
		entry->pinned = holder->item[t].pinned;
		entry->kept = kept_by(&holder->item[t], entry);
		struct sch_ledger_entry if_idle = {.quota = entry->quota, .kept_below = entry->unlent_below};

		entry->unlent = kept_by(&holder->item[t], &if_idle);
		if (!holder->parent)
			continue;
		sch__ledger_at(ledger, holder->parent)[t].kept_below += entry->kept;
		sch__ledger_at(ledger, holder->parent)[t].unlent_below += entry->unlent;
	}
}

/* By the index of the holders: whether jobs are pending under each. */
static bool *find_pending(const struct sch_ledger *ledger)
{
	const struct sch_quota_tree *tree = ledger->tree;
	bool *has_pending = mu_arena_alloc(ledger->arena, tree->holder_count);

	for (uint32_t i = 0; i < ledger->st->part_count; i++) {
		struct mu_map_walk walk;
		uint64_t key = 0;

		mu_map_walk_from_u64(&walk, &ledger->st->part[i]->classes, 0);
		for (const struct sch_job_class *class; (class = mu_map_walk_next_u64(&walk, &key));)
			for (const struct sch_quota_holder *holder = sch__ledger_leaf(ledger, class->first);
			     holder; holder = holder->parent)
				has_pending[holder->index] = true;
	}
	return has_pending;
}

static uint64_t weight_of(const struct sch_quota_holder *holder)
{
	const Mu__AssocRow *row = holder->assoc->row;
	bool has_own = holder != holder->parent->rest && row->has_shares && row->shares != SCH_SHARES_PARENT;

	return has_own ? row->shares : 1;
}

/* What is left of a holder's share goes to those of its children that have jobs pending or are above their quota. */
static void set_shares(struct sch_ledger *ledger, uint32_t t, const bool *has_pending)
{
	const struct sch_quota_tree *tree = ledger->tree;
	int64_t *taken = mu_arena_alloc(ledger->arena, tree->holder_count * sizeof(*taken));
	uint64_t *weight = mu_arena_alloc(ledger->arena, tree->holder_count * sizeof(*weight));
	uint64_t *weights_below = mu_arena_alloc(ledger->arena, tree->holder_count * sizeof(*weights_below));

	for (uint32_t i = 1; i < tree->holder_count; i++) {
		const struct sch_quota_holder *holder = tree->holder[i];
		const struct sch_ledger_entry *entry = &sch__ledger_at(ledger, holder)[t];

		if (!holder->guarantees) {
			taken[holder->parent->index] += entry->pinned;
		} else if (has_pending[i] || entry->used > entry->quota) {
			taken[holder->parent->index] += entry->quota;
			weight[i] = weight_of(holder);
			weights_below[holder->parent->index] += weight[i];
		} else {
			taken[holder->parent->index] += entry->used + entry->kept;
		}
	}
	ledger->entry[t].share = ledger->entry[t].quota;
	for (uint32_t i = 1; i < tree->holder_count; i++) {
		const struct sch_quota_holder *parent = tree->holder[i]->parent;
		struct sch_ledger_entry *entry = &sch__ledger_at(ledger, tree->holder[i])[t];
		int64_t idle = sch__ledger_at(ledger, parent)[t].share - taken[parent->index];

		entry->share = entry->quota;
		if (idle > 0 && weight[i])
			entry->share +=
			    (int64_t)mu_fixed_muldiv((uint64_t)idle, weight[i], weights_below[parent->index]);
	}
}

bool sch__ledger_counts_as_gone(const struct sch_ledger *ledger, const struct sch_holding *holding)
{
	if (holding->job->run->reclaim.due_usec)
		return !ledger->is_for_signals;
	return holding->leaving || mu_map_get_u64(&ledger->st->stopped, holding->job->id);
}

/* The leaf for which the running JOB is being reclaimed; NULL if it is not. */
static const struct sch_quota_holder *reclaimer_of(const struct sch_ledger *ledger, const struct sch_job *job)
{
	const char *account = sch__text(job->run->reclaim.account);

	return account ? sch__account_leaf(ledger->tree, sch__assoc_at(ledger->st, account, NULL, NULL))
		       : NULL;
}

static void take_out_preempted(struct sch_ledger *ledger)
{
	struct mu_map_walk walk;
	uint64_t id = 0;

	mu_map_walk_from_u64(&walk, &ledger->tree->leaving, 0);
	for (const struct sch_holding *holding; (holding = mu_map_walk_next_u64(&walk, &id));)
		if (sch__ledger_counts_as_gone(ledger, holding))
			sch__ledger_hand_over(ledger, &holding->load, reclaimer_of(ledger, holding->job), 1);
	mu_map_walk_from_u64(&walk, &ledger->st->stopped, 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &id));) {
		const struct sch_holding *holding = sch__quota_holding(ledger->tree, job);

		if (holding && !holding->leaving)
			sch__ledger_add_staying(ledger, &holding->load, -1);
	}
}

enum purpose { FOR_SCHEDULING, FOR_SIGNALS, FOR_RELEASED_RULE };

static struct sch_ledger *open_for(enum purpose purpose, const struct sch_state *st, struct mu_arena *arena)
{
	const struct sch_quota_tree *tree = st->accounts.quotas;
	int64_t all[SCH_TRES_MAX] = {0};

	if (!tree)
		return NULL;
	struct sch_ledger *ledger = mu_arena_alloc(arena, sizeof(*ledger));

	ledger->st = st;
	ledger->tree = tree;
	ledger->arena = arena;
	ledger->entry =
	    mu_arena_alloc(arena, (size_t)tree->holder_count * tree->tres_count * sizeof(*ledger->entry));
	ledger->has_shares = sch__since(st, SCH_LEVEL_RECLAIM_BY_AMOUNT) &&
			     mu_conf_PreemptParameters_share_idle(sch__conf(st));
	ledger->is_for_signals = purpose == FOR_SIGNALS;
	ledger->counts_nodes = sch__since(st, SCH_LEVEL_OWN_NODES);
	ledger->only_gpu_type = mu_arena_alloc(arena, (st->part_count + 1) * sizeof(*ledger->only_gpu_type));
	ledger->leaves = mu_arena_alloc(arena, KNOWN_LEAVES * sizeof(*ledger->leaves));
	ledger->gpu_parts = mu_arena_alloc(arena, tree->holder_count * sizeof(*ledger->gpu_parts));
	ledger->safe = sch__ledger_table(ledger);
	find_capacity(ledger, purpose != FOR_RELEASED_RULE, all);
	const bool *has_pending = ledger->has_shares ? find_pending(ledger) : NULL;

	for (uint32_t t = 0; t < tree->tres_count; t++) {
		bool cuts = purpose == FOR_RELEASED_RULE;

		if (sch__same(st->accounts.tres_name[tree->tres[t]], "gres/gpu"))
			ledger->any_gpu = UINT32_C(1) << t;
		set_effective_quotas(ledger, t, cuts ? ledger->entry[t].quota : all[t], cuts);
		copy_use(ledger, t);
		if (has_pending)
			set_shares(ledger, t, has_pending);
	}
	take_out_preempted(ledger);
	return ledger;
}

struct sch_ledger *sch__ledger_open(const struct sch_state *st, struct mu_arena *arena)
{
	return open_for(FOR_SCHEDULING, st, arena);
}

struct sch_ledger *sch__ledger_open_for_signals(const struct sch_state *st, struct mu_arena *arena)
{
	return open_for(FOR_SIGNALS, st, arena);
}

struct sch_ledger *sch__ledger_open_with_shortfall(const struct sch_state *st, struct mu_arena *arena)
{
	return open_for(FOR_RELEASED_RULE, st, arena);
}

/* ---- loads ---- */

const struct sch_quota_holder *sch__assoc_leaf(const struct sch_ledger *ledger, uint32_t assoc)
{
	struct sch_known_leaf *known = &ledger->leaves[assoc % KNOWN_LEAVES];

	if (!known->leaf || known->assoc != assoc || !sch__takes_shortcuts(ledger->st))
		*known = (struct sch_known_leaf){
		    assoc, sch__account_leaf(ledger->tree, sch__assoc(ledger->st, assoc))};
	return known->leaf;
}

const struct sch_quota_holder *sch__ledger_leaf(const struct sch_ledger *ledger, const struct sch_job *job)
{
	return sch__assoc_leaf(ledger, job->assoc);
}

void sch__ledger_load(const struct sch_ledger *ledger, const struct sch_job *job,
		      const struct sch_demand *demand, struct sch_quota_load *ret)
{
	sch__quota_load(ledger->st, job, sch__assoc(ledger->st, job->assoc), demand, ret);
}

void sch__running_load(const struct sch_ledger *ledger, const struct sch_job *job, struct sch_quota_load *ret)
{
	*ret = (struct sch_quota_load){.job = job};
	for (uint32_t k = 0; k < sch__het_size(job); k++) {
		const struct sch_job *component = sch__het_part(ledger->st, job, k);
		const struct sch_holding *holding =
		    component ? sch__quota_holding(ledger->tree, component) : NULL;

		if (holding)
			sch__load_merge(ledger, ret, &holding->load);
	}
}

static uint32_t find_gpu_type(const struct sch_state *st, const struct sch_part *part)
{
	const char *only = NULL;
	struct mu_map_walk walk;
	uint64_t key = 0;

	mu_map_walk_from_u64(&walk, &st->classes, 0);
	for (const struct sch_class *class; (class = mu_map_walk_next_u64(&walk, &key));) {
		const Mu__NodeRow *row = class->sample->row;

		for (size_t i = 0; i < row->n_gres; i++) {
			if (!sch__same(row->gres[i]->name, "gpu") ||
			    !mu_bits_intersects(&class->nodes, &part->nodes))
				continue;
			if (!row->gres[i]->type || (only && !sch__same(only, row->gres[i]->type)))
				return GPU_TYPE_NONE;
			only = row->gres[i]->type;
		}
	}
	uint32_t number = only ? gres_number(st, "gpu", only) : SCH_TRES_MAX;

	return number < SCH_TRES_MAX ? GPU_TYPE_FIRST + number : GPU_TYPE_NONE;
}

void sch__ledger_estimate(struct sch_ledger *ledger, const struct sch_job *job, const struct sch_part *part,
			  struct sch_quota_load *ret)
{
	const struct sch_state *st = ledger->st;
	bool has_place = part->order < st->part_count && st->part[part->order] == part;
	uint32_t type = has_place ? ledger->only_gpu_type[part->order] : GPU_TYPE_UNKNOWN;
	struct sch_demand demand;

	if (type == GPU_TYPE_UNKNOWN)
		type = find_gpu_type(st, part);
	if (has_place)
		ledger->only_gpu_type[part->order] = type;
	sch__demand_waiting(st, job, part, &demand);
	uint32_t any = type == GPU_TYPE_NONE ? SCH_TRES_MAX : sch__tres_known(st, "gres/gpu");

	if (any < SCH_TRES_MAX)
		demand.v[type - GPU_TYPE_FIRST] = demand.v[any];
	sch__ledger_load(ledger, job, &demand, ret);
}

void sch__load_merge(const struct sch_ledger *ledger, struct sch_quota_load *sum,
		     const struct sch_quota_load *more)
{
	if (more->leaf && (!sum->leaf || more->leaf->depth > sum->leaf->depth || !sum->leaf->guarantees))
		sum->leaf = more->leaf;
	sum->uses |= more->uses;
	sum->pinned = more->pinned;
	for (uint32_t t = 0; t < ledger->tree->tres_count; t++)
		sum->amount[t] += more->amount[t];
}

static bool names_gpu_type(const struct sch_ask *ask, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++)
		if (ask[i].type && sch__same(ask[i].name->text, "gpu"))
			return true;
	return false;
}

int64_t sch__gpus_of_any_type(const struct sch_job *job)
{
	const struct sch_shape *shape = job->shape;
	struct mu_request request = sch__shape_request(shape);

	if (job->het_count || shape->job_gpu_type || shape->gpu_type_count ||
	    names_gpu_type(shape->ask, shape->ask_count) ||
	    names_gpu_type(shape->task_ask, shape->task_ask_count))
		return 0;
	request.nodes = job->nodes_min ? job->nodes_min : 1;
	request.tasks = job->ntasks;
	return (int64_t)mu_request_gpus(&request);
}

static size_t options_by_gpu_type(const struct sch_ledger *ledger, const struct sch_job *job,
				  const struct sch_part *part, struct sch_quota_option *ret)
{
	int64_t gpus = ledger->gpu_types ? sch__gpus_of_any_type(job) : 0;
	uint32_t owned = 0;
	size_t count = 0;

	if (!gpus)
		return 0;
	for (const struct sch_quota_holder *holder = sch__ledger_leaf(ledger, job); holder->guarantees;
	     holder = holder->parent)
		owned |= holder->names & ledger->gpu_types;
	for (uint32_t t = 0; t < ledger->tree->tres_count; t++) {
		struct sch_demand demand;

		if (!sch__has_tres(owned, t) || !mu_bits_intersects(&ledger->type_nodes[t], &part->nodes))
			continue;
		sch__demand_waiting(ledger->st, job, part, &demand);
		demand.v[ledger->tree->tres[t]] = gpus;
		sch__ledger_load(ledger, job, &demand, &ret[count].load);
		ret[count++].nodes = &ledger->type_nodes[t];
	}
	return count;
}

size_t sch__ledger_options(struct sch_ledger *ledger, const struct sch_job *job, const struct sch_part *part,
			   struct sch_quota_option *ret)
{
	size_t count = options_by_gpu_type(ledger, job, part, ret);
	struct sch_quota_option *any = &ret[count];

	any->nodes = NULL;
	sch__ledger_estimate(ledger, job, part, &any->load);
	for (uint32_t k = 0; k < job->het_count; k++) {
		const struct sch_job *component = sch__het_part(ledger->st, job, k);
		const struct sch_part *its_part = component ? sch__first_part(ledger->st, component) : NULL;
		struct sch_quota_load more;

		if (!its_part || component == job)
			continue;
		sch__ledger_estimate(ledger, component, its_part, &more);
		sch__load_merge(ledger, &any->load, &more);
	}
	bool has_only_that_type = count == 1 && ret[0].load.uses == any->load.uses;

	return has_only_that_type ? count : count + 1;
}

void sch__ledger_add_staying(struct sch_ledger *ledger, const struct sch_quota_load *load, int sign)
{
	for (const struct sch_quota_holder *holder = load->leaf; holder; holder = holder->parent)
		for (uint32_t t = 0; t < ledger->tree->tres_count; t++)
			sch__ledger_at(ledger, holder)[t].staying += sign * load->amount[t];
	for (const struct sch_quota_holder *holder = load->home; holder; holder = holder->parent)
		ledger->gpu_parts[holder->index] += sign * load->gpu_parts;
}

void sch__ledger_hand_over(struct sch_ledger *ledger, const struct sch_quota_load *load,
			   const struct sch_quota_holder *taker, int sign)
{
	sch__ledger_add_staying(ledger, load, -sign);
	for (const struct sch_quota_holder *above = load->leaf ? load->leaf->parent : NULL;
	     ledger->counts_nodes && above && above->guarantees; above = above->parent)
		for (uint32_t t = 0; sch__holder_is_below(taker, above) && t < ledger->tree->tres_count; t++)
			sch__ledger_at(ledger, above)[t].staying += sign * load->amount[t];
}

void sch__ledger_add(struct sch_ledger *ledger, const struct sch_quota_load *load, int sign)
{
	for (uint32_t t = 0; t < ledger->tree->tres_count; t++) {
		int64_t more_kept = 0;

		for (const struct sch_quota_holder *holder = load->leaf; holder; holder = holder->parent) {
			struct sch_ledger_entry *entry = &sch__ledger_at(ledger, holder)[t];

			entry->used += sign * load->amount[t];
			if (load->pinned)
				entry->pinned += sign * load->amount[t];
			entry->kept_below += more_kept;
			more_kept = kept_by(&holder->item[t], entry) - entry->kept;
			entry->kept += more_kept;
		}
	}
}

/* ---- questions ---- */

/* The homes bound the number of nodes. A load counts a node again for each job. */
static uint32_t counted_tres(const struct sch_ledger *ledger, const struct sch_quota_holder *holder,
			     const struct sch_quota_load *load)
{
	uint32_t counted = holder->names & load->uses;

	for (uint32_t t = 0; t < ledger->tree->tres_count; t++)
		if (ledger->tree->tres[t] == SCH_TRES_NODE)
			counted &= ~(UINT32_C(1) << t);
	return counted;
}

bool sch__ledger_fits_idle(const struct sch_ledger *ledger, const struct sch_quota_holder *holder,
			   const struct sch_quota_load *load)
{
	for (uint32_t t = 0; t < ledger->tree->tres_count; t++)
		if (sch__has_tres(holder->names & load->uses, t) &&
		    load->amount[t] > sch__ledger_at(ledger, holder)[t].quota)
			return false;
	return true;
}

bool sch__ledger_has_room(const struct sch_ledger *ledger, const struct sch_quota_holder *holder,
			  const struct sch_quota_load *load)
{
	const struct sch_ledger_entry *entry = sch__ledger_at(ledger, holder);
	const int64_t *safe = sch__ledger_row(ledger, ledger->safe, holder);
	uint32_t counted = counted_tres(ledger, holder, load);

	for (uint32_t t = 0; t < ledger->tree->tres_count; t++)
		if (sch__has_tres(counted, t) && safe[t] + load->amount[t] > entry[t].quota)
			return false;
	return sch__ledger_fits_idle(ledger, holder, load);
}

static bool is_within_share(const struct sch_ledger *ledger, const struct sch_quota_load *load)
{
	const struct sch_ledger_entry *entry = sch__ledger_at(ledger, load->leaf);

	for (uint32_t t = 0; t < ledger->tree->tres_count; t++)
		if (sch__has_tres(load->leaf->names & load->uses, t) &&
		    entry[t].used + load->amount[t] > entry[t].share)
			return false;
	return load->uses != 0;
}

struct sch_job_standing sch__ledger_standing(struct sch_ledger *ledger, const struct sch_quota_load *load,
					     enum sch_standing_kind first)
{
	const struct sch_quota_holder *leaf = load->leaf;

	if (!leaf || !leaf->guarantees)
		return (struct sch_job_standing){SCH_BEYOND_QUOTA, leaf};
	if (first == SCH_WITHIN_OWN_QUOTA && sch__ledger_has_room(ledger, leaf, load))
		return (struct sch_job_standing){SCH_WITHIN_OWN_QUOTA, leaf};
	if (load->pinned)
		return (struct sch_job_standing){SCH_BEYOND_QUOTA, leaf};
	for (const struct sch_quota_holder *above = leaf->parent;
	     first <= SCH_WITHIN_PARENT_QUOTA && above->guarantees; above = above->parent)
		if ((above->names & load->uses) && sch__ledger_has_room(ledger, above, load))
			return (struct sch_job_standing){SCH_WITHIN_PARENT_QUOTA, above};
	if (first <= SCH_WITHIN_SHARE && ledger->has_shares && is_within_share(ledger, load))
		return (struct sch_job_standing){SCH_WITHIN_SHARE, leaf};
	return (struct sch_job_standing){SCH_BEYOND_QUOTA, leaf};
}

/* ---- BorrowTRES and LendTRES: in these, LOAD has been added to the ledger ---- */

/* The lowest holder whose quota covers all that its jobs use; NULL if there is none. */
static const struct sch_quota_holder *covering_holder(const struct sch_ledger *ledger,
						      const struct sch_quota_load *load)
{
	for (const struct sch_quota_holder *holder = load->leaf; holder->guarantees;
	     holder = holder->parent) {
		const struct sch_ledger_entry *entry = sch__ledger_at(ledger, holder);
		uint32_t counted = holder->names & load->uses;
		bool covers = counted != 0;

		for (uint32_t t = 0; t < ledger->tree->tres_count; t++)
			if (sch__has_tres(counted, t) && entry[t].used + entry[t].kept_below > entry[t].quota)
				covers = false;
		if (covers)
			return holder;
	}
	return NULL;
}

/* Only up to TOP: the limits above the holder within whose quota a job is do not bind it. */
static bool borrows_too_much(const struct sch_ledger *ledger, const struct sch_quota_load *load,
			     const struct sch_quota_holder *top)
{
	for (const struct sch_quota_holder *holder = load->leaf; holder != top; holder = holder->parent)
		for (uint32_t t = 0; t < ledger->tree->tres_count; t++) {
			const struct sch_ledger_entry *entry = &sch__ledger_at(ledger, holder)[t];
			int64_t limit = holder->item[t].borrow_limit;

			if (load->amount[t] && limit >= 0 && entry->used > entry->quota + limit)
				return true;
		}
	return false;
}

/* Such a job must have no plan, for which nodes would be drained in vain. */
static bool exceeds_all_that_is_lent(const struct sch_ledger *ledger, const struct sch_quota_load *load,
				     uint32_t t)
{
	int64_t unlent = 0;

	for (const struct sch_quota_holder *holder = load->leaf; holder->parent; holder = holder->parent)
		unlent += sch__ledger_at(ledger, holder->parent)[t].unlent_below -
			  sch__ledger_at(ledger, holder)[t].unlent;
	return unlent && load->amount[t] + unlent > ledger->entry[t].quota;
}

static uint32_t find_refusal(const struct sch_ledger *ledger, const struct sch_quota_load *load,
			     bool is_placed)
{
	const struct sch_quota_holder *top = covering_holder(ledger, load);

	if (borrows_too_much(ledger, load, top))
		return REASON_AccountBorrowLimit;
	for (uint32_t t = 0; !top && t < ledger->tree->tres_count; t++) {
		const struct sch_ledger_entry *all = &ledger->entry[t];

		if (!load->amount[t] || all->used + all->kept <= all->quota)
			continue;
		if (exceeds_all_that_is_lent(ledger, load, t))
			return REASON_AccountLendLimit;
		/* Where even the kept amount would not be enough, the job simply waits for resources. */
		if (all->kept && (is_placed || all->used <= all->quota))
			return REASON_AccountLendLimit;
	}
	return REASON_None;
}

uint32_t sch__ledger_refuses_loan(struct sch_ledger *ledger, const struct sch_quota_load *load,
				  bool is_placed)
{
	if (!load->leaf)
		return REASON_None;
	sch__ledger_add(ledger, load, 1);
	uint32_t reason = find_refusal(ledger, load, is_placed);

	sch__ledger_add(ledger, load, -1);
	return reason;
}

uint32_t sch__ledger_refusal(struct sch_ledger *ledger, const struct sch_quota_load *load, bool is_placed)
{
	if (!load->leaf)
		return REASON_None;
	bool has_room = sch__ledger_has_room(ledger, load->leaf, load);

	if (has_room && load->leaf->guarantees)
		return REASON_None;
	if (!has_room && load->pinned)
		return REASON_AccountQuota;
	return sch__ledger_refuses_loan(ledger, load, is_placed);
}
