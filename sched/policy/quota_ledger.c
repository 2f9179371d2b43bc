/* sched/policy/quota_ledger.c: see quota_ledger.h. */
#include "sched/policy/quota_ledger.h"

#include "proto/base/map_walk.h"
#include "sched/state/account.h"
#include "sched/state/demand.h"

#define UNLIMITED (INT64_MAX / 2)
/* Values of sch_ledger.gpu_type beside a TRES number plus GPU_TYPE_FIRST. */
enum { GPU_TYPE_UNKNOWN, GPU_TYPE_NONE, GPU_TYPE_FIRST };

/* ---- what the cluster has ---- */

static uint32_t gres_number(const struct sch_state *st, const char *name, const char *type)
{
	char text[SCH_TRES_NAME];

	sch__tres_gres(text, name, type);
	return sch__tres_known(st, text);
}

void sch__ledger_add_node(const struct sch_ledger *ledger, const struct sch_node *node, int64_t count,
			  int64_t *amount)
{
	const Mu__NodeRow *row = node->row;
	int64_t has[SCH_TRES_MAX + 1] = {
	    [SCH_TRES_CPU] = row->cpus, [SCH_TRES_MEM] = (int64_t)row->real_memory_mib, [SCH_TRES_NODE] = 1};

	for (size_t i = 0; i < row->n_gres; i++) {
		const Mu__GresHave *gres = row->gres[i];

		has[gres_number(ledger->st, gres->name, NULL)] += (int64_t)gres->count;
		if (gres->type && *gres->type)
			has[gres_number(ledger->st, gres->name, gres->type)] += (int64_t)gres->count;
	}
	for (uint32_t t = 0; t < ledger->tree->tres_count; t++) {
		uint64_t more = mu_fixed_muldiv((uint64_t)has[ledger->tree->tres[t]], (uint64_t)count, 1);

		amount[t] = more < (uint64_t)(UNLIMITED - amount[t]) ? amount[t] + (int64_t)more : UNLIMITED;
	}
}

static int64_t count_usable(const struct sch_state *st, const struct mu_bits *nodes)
{
	int64_t count = 0;

	for (uint32_t w = 0; w < nodes->words && w < st->usable.words; w++)
		count += __builtin_popcountll(nodes->word[w] & st->usable.word[w]);
	return count;
}

static void find_capacity(struct sch_ledger *ledger)
{
	const struct sch_state *st = ledger->st;
	int64_t capacity[SCH_TRES_MAX] = {0};
	struct mu_map_walk walk;
	uint64_t key = 0;

	mu_map_walk_from_u64(&walk, &st->classes, 0);
	for (const struct sch_class *class; (class = mu_map_walk_next_u64(&walk, &key));)
		sch__ledger_add_node(ledger, class->sample, count_usable(st, &class->nodes), capacity);
	for (uint32_t t = 0; t < ledger->tree->tres_count; t++) {
		uint32_t number = ledger->tree->tres[t];

		if (number == SCH_TRES_BILLING) /* It depends on the weights of the job's partition. */
			capacity[t] = UNLIMITED;
		if (sch__has_tres(st->accounts.policy.licences, number)) {
			capacity[t] = (int64_t)st->accounts.policy.total[number];
			ledger->licenses |= UINT32_C(1) << t;
		}
		ledger->entry[t].quota = capacity[t];
	}
}

/* ---- opening ---- */

static void share_out(struct sch_ledger *ledger, uint32_t t, int64_t *promised)
{
	const struct sch_quota_tree *tree = ledger->tree;
	const struct sch_quota_holder *root = tree->holder[0];

	memset(promised, 0, tree->holder_count * sizeof(*promised));
	for (uint32_t i = 1; i < tree->holder_count; i++)
		promised[tree->holder[i]->parent->index] += tree->holder[i]->item[t].quota;
	for (uint32_t i = 1; i < tree->holder_count; i++) {
		const struct sch_quota_holder *holder = tree->holder[i];
		int64_t has = sch__ledger_at(ledger, holder->parent)[t].quota;
		int64_t sum = promised[holder->parent->index], quota = holder->item[t].quota;

		if (sum > has)
			quota = (int64_t)mu_fixed_muldiv((uint64_t)quota, (uint64_t)has, (uint64_t)sum);
		else if (holder == root->rest)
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

		entry->used = holder->item[t].used;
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

struct sch_ledger *sch__ledger_open(const struct sch_state *st, struct mu_arena *arena)
{
	const struct sch_quota_tree *tree = st->accounts.quotas;
	struct mu_map_walk walk;
	uint64_t id = 0;

	if (!tree)
		return NULL;
	struct sch_ledger *ledger = mu_arena_alloc(arena, sizeof(*ledger));
	int64_t *scratch = mu_arena_reserve(arena, tree->holder_count * sizeof(*scratch));

	ledger->st = st;
	ledger->tree = tree;
	ledger->arena = arena;
	ledger->entry =
	    mu_arena_alloc(arena, (size_t)tree->holder_count * tree->tres_count * sizeof(*ledger->entry));
	ledger->by_leaf = mu_arena_alloc(arena, tree->holder_count * sizeof(void *));
	ledger->claims = mu_arena_alloc(arena, tree->holder_count * sizeof(*ledger->claims));
	ledger->gpu_type = mu_arena_alloc(arena, (st->part_count + 1) * sizeof(*ledger->gpu_type));
	find_capacity(ledger);
	for (uint32_t t = 0; t < tree->tres_count; t++) {
		share_out(ledger, t, scratch);
		copy_use(ledger, t);
	}
	mu_map_walk_from_u64(&walk, &tree->leaving, 0);
	for (const struct sch_holding *holding; (holding = mu_map_walk_next_u64(&walk, &id));)
		for (uint32_t t = 0; t < tree->tres_count; t++)
			ledger->leaving[t] += holding->load.amount[t];
	return ledger;
}

void sch__ledger_close(struct sch_ledger *ledger)
{
	if (ledger)
		mu_map_clear(&ledger->by_job);
}

/* ---- loads ---- */

const struct sch_quota_holder *sch__ledger_home(struct sch_ledger *ledger, const struct sch_job *job)
{
	struct sch_known_home *known = &ledger->known[job->assoc % SCH_LEDGER_HOMES];

	if (!known->home || known->assoc != job->assoc) {
		known->assoc = job->assoc;
		known->home = sch__quota_home(ledger->tree, sch__assoc(ledger->st, job->assoc));
	}
	return known->home;
}

void sch__ledger_load(const struct sch_ledger *ledger, const struct sch_job *job,
		      const struct sch_demand *demand, struct sch_quota_load *ret)
{
	sch__quota_load(ledger->st, job, sch__assoc(ledger->st, job->assoc), demand, ret);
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
	uint32_t type = has_place ? ledger->gpu_type[part->order] : GPU_TYPE_UNKNOWN;
	struct sch_demand demand;

	if (type == GPU_TYPE_UNKNOWN)
		type = find_gpu_type(st, part);
	if (has_place)
		ledger->gpu_type[part->order] = type;
	sch__demand_waiting(st, job, part, &demand);
	uint32_t any = type == GPU_TYPE_NONE ? SCH_TRES_MAX : sch__tres_known(st, "gres/gpu");

	if (any < SCH_TRES_MAX)
		demand.v[type - GPU_TYPE_FIRST] = demand.v[any];
	sch__ledger_load(ledger, job, &demand, ret);
}

/* ---- charges ---- */

static void add(struct sch_ledger *ledger, const struct sch_quota_load *load, int sign)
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

void sch__ledger_charge(struct sch_ledger *ledger, const struct sch_job *job, enum sch_charge_kind kind,
			const struct sch_quota_load *load, int64_t end_usec)
{
	if (!load->leaf)
		return;
	struct sch_charge *charge = mu_arena_reserve(ledger->arena, sizeof(*charge));

	*charge = (struct sch_charge){.next_of_leaf = ledger->by_leaf[load->leaf->index],
				      .kind = kind,
				      .end_usec = end_usec,
				      .load = *load};
	charge->next_of_job = mu_map_put_u64(&ledger->by_job, job->id, charge);
	ledger->by_leaf[load->leaf->index] = charge;
	add(ledger, load, 1);
	if (kind == SCH_CHARGE_CLAIM && !load->pinned)
		ledger->claims[load->leaf->index]++;
}

void sch__ledger_cancel(struct sch_ledger *ledger, const struct sch_job *job, enum sch_charge_kind kind)
{
	struct sch_charge *first = mu_map_get_u64(&ledger->by_job, job->id);

	if (!first)
		return;
	for (struct sch_charge **link = &first; *link;) {
		struct sch_charge *charge = *link;

		if (charge->kind != kind) {
			link = &charge->next_of_job;
			continue;
		}
		charge->cancelled = true;
		add(ledger, &charge->load, -1);
		if (kind == SCH_CHARGE_CLAIM && !charge->load.pinned)
			ledger->claims[charge->load.leaf->index]--;
		*link = charge->next_of_job;
	}
	if (first)
		mu_map_put_u64(&ledger->by_job, job->id, first);
	else
		mu_map_del_u64(&ledger->by_job, job->id);
}

void sch__ledger_release(struct sch_ledger *ledger, const struct sch_holding *holding)
{
	add(ledger, &holding->load, -1);
	for (uint32_t t = 0; holding->leaving && t < ledger->tree->tres_count; t++)
		ledger->leaving[t] -= holding->load.amount[t];
}

/* ---- questions ---- */

/* With SIGN 1 the ledger is as it would be after the start, and -1 undoes that. */
static void suppose(struct sch_ledger *ledger, const struct sch_quota_question *question, int sign)
{
	const struct sch_job *job = question->job;
	uint32_t first_id = job->het_count ? job->het_first : job->id;

	add(ledger, question->load, sign);
	for (uint32_t k = 0; !question->is_additional && ledger->by_job.count && (!k || k < job->het_count);
	     k++) {
		const struct sch_charge *charge = mu_map_get_u64(&ledger->by_job, first_id + k);

		while (charge && charge->kind == SCH_CHARGE_START)
			charge = charge->next_of_job;
		if (charge)
			add(ledger, &charge->load, -sign);
	}
}

static bool is_within(const struct sch_ledger *ledger, const struct sch_quota_holder *holder, uint32_t uses)
{
	const struct sch_ledger_entry *entry = sch__ledger_at(ledger, holder);

	for (uint32_t t = 0; t < ledger->tree->tres_count; t++)
		if (sch__has_tres(holder->names & uses, t) &&
		    entry[t].used + entry[t].kept_below > entry[t].quota)
			return false;
	return true;
}

static bool pinned_jobs_fit(const struct sch_ledger *ledger, const struct sch_quota_load *load)
{
	const struct sch_ledger_entry *entry = sch__ledger_at(ledger, load->leaf);

	for (uint32_t t = 0; t < ledger->tree->tres_count; t++)
		if (sch__has_tres(load->leaf->names & load->uses, t) && entry[t].pinned > entry[t].quota)
			return false;
	return true;
}

static struct sch_entitlement find_entitlement(const struct sch_ledger *ledger,
					       const struct sch_quota_load *load)
{
	struct sch_entitlement found = {0};

	for (const struct sch_quota_holder *holder = load->leaf; holder->guarantees && !found.exceeded;
	     holder = holder->parent) {
		if (!(holder->names & load->uses))
			continue;
		bool fits = is_within(ledger, holder, load->uses);

		if (fits && !found.holder)
			found.holder = holder;
		else if (!fits && found.holder)
			found.exceeded = holder;
	}
	if (!found.holder && load->pinned && load->leaf->guarantees && pinned_jobs_fit(ledger, load))
		return (struct sch_entitlement){.holder = load->leaf, .displaces = true};
	return found;
}

struct sch_entitlement sch__ledger_entitlement(struct sch_ledger *ledger,
					       const struct sch_quota_question *question)
{
	if (!question->load->leaf)
		return (struct sch_entitlement){0};
	suppose(ledger, question, 1);
	struct sch_entitlement found = find_entitlement(ledger, question->load);

	suppose(ledger, question, -1);
	if (found.displaces)
		found.since_usec = question->job->eligible_usec;
	return found;
}

bool sch__ledger_crowds_out_claim(struct sch_ledger *ledger, const struct sch_quota_question *question)
{
	struct sch_quota_load claim = {.uses = question->load->uses};
	bool crowds_out = false;

	for (uint32_t i = 0; i < ledger->tree->holder_count && !crowds_out; i++) {
		if (!ledger->claims[i])
			continue;
		claim.leaf = ledger->tree->holder[i];
		const struct sch_quota_holder *within = find_entitlement(ledger, &claim).holder;

		suppose(ledger, question, 1);
		crowds_out = within && !is_within(ledger, within, claim.uses);
		suppose(ledger, question, -1);
	}
	return crowds_out;
}

bool sch__ledger_could_cover(const struct sch_ledger *ledger, const struct sch_quota_load *load)
{
	for (const struct sch_quota_holder *holder = load->leaf; holder && holder->guarantees;
	     holder = holder->parent) {
		uint32_t uses = holder->names & load->uses;
		bool fits = uses != 0;

		for (uint32_t t = 0; t < ledger->tree->tres_count; t++)
			if (sch__has_tres(uses, t) &&
			    load->amount[t] > sch__ledger_at(ledger, holder)[t].quota)
				fits = false;
		if (fits)
			return true;
	}
	return false;
}

bool sch__ledger_confirms(struct sch_ledger *ledger, const struct sch_quota_question *question,
			  const struct sch_entitlement *right)
{
	struct sch_entitlement found = sch__ledger_entitlement(ledger, question);

	if (right->displaces)
		return found.holder != NULL;
	return !found.displaces && sch__holder_is_below(found.holder, right->holder);
}

void sch__ledger_overdraft(struct sch_ledger *ledger, const struct sch_quota_question *question,
			   void *const *leaving, size_t count, int64_t *ret)
{
	const struct sch_ledger_entry *all = ledger->entry;

	if (question)
		suppose(ledger, question, 1);
	for (uint32_t t = 0; t < ledger->tree->tres_count; t++)
		ret[t] = all[t].used - all[t].quota;
	for (size_t i = 0; i < count; i++)
		add(ledger, &((const struct sch_holding *)leaving[i])->load, -1);
	for (uint32_t t = 0; t < ledger->tree->tres_count; t++)
		ret[t] = all[t].kept ? ret[t] + all[t].kept : 0;
	for (size_t i = 0; i < count; i++)
		add(ledger, &((const struct sch_holding *)leaving[i])->load, 1);
	if (question)
		suppose(ledger, question, -1);
}

/* Only up to TOP: above the holder within whose quota a job is, others give back what is over a limit. */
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
	if (load->pinned && !pinned_jobs_fit(ledger, load))
		return REASON_AccountQuota;
	struct sch_entitlement within = find_entitlement(ledger, load);
	const struct sch_quota_holder *top = within.displaces ? NULL : within.holder;

	if (borrows_too_much(ledger, load, top))
		return REASON_AccountBorrowLimit;
	for (uint32_t t = 0; !top && t < ledger->tree->tres_count; t++) {
		const struct sch_ledger_entry *all = &ledger->entry[t];

		if (!load->amount[t] || all->used - ledger->leaving[t] + all->kept <= all->quota)
			continue;
		if (sch__has_tres(ledger->awaited, t))
			return REASON_Licenses;
		if (exceeds_all_that_is_lent(ledger, load, t))
			return REASON_AccountLendLimit;
		/* Where even the kept amount would not be enough, the job simply waits for resources. */
		if (all->kept && (is_placed || all->used - ledger->leaving[t] <= all->quota))
			return REASON_AccountLendLimit;
	}
	return REASON_None;
}

uint32_t sch__ledger_refusal(struct sch_ledger *ledger, const struct sch_quota_question *question)
{
	if (!question->load->leaf)
		return REASON_None;
	suppose(ledger, question, 1);
	uint32_t reason = find_refusal(ledger, question->load, question->is_placed);

	suppose(ledger, question, -1);
	return reason;
}
