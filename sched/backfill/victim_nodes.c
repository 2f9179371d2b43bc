/* sched/backfill/victim_nodes.c: see victim_nodes.h. */
#include "sched/backfill/victim_nodes.h"

#include "proto/base/min_max.h"
#include "sched/backfill/free_nodes.h"
#include "sched/backfill/lasting.h"
#include "sched/job/preempt.h"
#include "sched/policy/homes.h"
#include "sched/state/account.h"
#include "sched/state/plan.h"

enum { KNOWN_CLASSES = 16, NODES_PER_STEP = 4, OFFERS_PER_STEP = 32 };

/* ---- who gives way ---- */

/* The running jobs of one QOS and partition. */
struct running_class {
	const struct sch_str *qos, *partition;
	struct sch_class_terms terms;
};

/* Whom one kind of job may take. */
struct preemptor {
	struct sch_cycle *c;
	const struct sch_job *job;
	const struct sch_part *part;
	const struct sch_timeline_cache *cache;
	const struct sch_holder_homes *homes; /* of its account; may be NULL */
	bool takes_borrowers, takes_lower;
	uint64_t
	    key; /* the same for all jobs that take the same victims, as far as their QOS and partitions tell */
	struct running_class known[KNOWN_CLASSES];
	uint32_t known_count;
};

static uint64_t key_of(const struct preemptor *p)
{
	const struct sch_state *st = p->c->st;

	if (!p->takes_lower)
		return p->takes_borrowers;
	uint64_t lower = st->config.preempt_by == SCH_BY_QOS ? sch__qos(st, sch__text(p->job->qos))->row->id
							     : sch__tier(p->part);

	return lower << 2 | 2 | p->takes_borrowers;
}

static void preemptor_init(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
			   enum sch_victim_kind victims, struct preemptor *ret)
{
	bool wants_lower = victims == SCH_LOWER_JOBS || victims == SCH_BORROWING_AND_LOWER_JOBS;

	ret->c = c;
	ret->job = job;
	ret->part = part;
	ret->cache = sch__cycle_cache(c);
	ret->takes_borrowers = sch__reclaims(victims);
	ret->takes_lower = wants_lower && sch__may_have_lower_jobs(c->st, job, part);
	ret->homes = NULL;
	if (c->ledger && ret->takes_lower)
		ret->homes = &c->ledger->homes->of[sch__ledger_leaf(c->ledger, job)->index];
	ret->key = key_of(ret);
	ret->known_count = 0;
}

static const struct sch_class_terms *terms_of(struct preemptor *p, const struct sch_occupant *occupant)
{
	for (uint32_t i = 0; i < MU_MIN(p->known_count, (uint32_t)KNOWN_CLASSES); i++)
		if (p->known[i].qos == occupant->qos && p->known[i].partition == occupant->partition)
			return &p->known[i].terms;
	struct running_class *class = &p->known[p->known_count++ % KNOWN_CLASSES];

	*class = (struct running_class){
	    occupant->qos, occupant->partition,
	    sch__class_terms(p->c->st, occupant->qos, occupant->partition, p->job, p->part)};
	return &class->terms;
}

static bool is_reclaimable(const struct preemptor *p, const struct sch_occupant *occupant)
{
	return p->takes_borrowers && !occupant->is_safe && !occupant->is_in_reservation;
}

static bool is_lower(struct preemptor *p, const struct sch_occupant *occupant, bool is_home)
{
	if (!p->takes_lower || occupant->is_in_reservation || (occupant->is_protected && !is_home))
		return false;
	enum sch_preempt_how how = terms_of(p, occupant)->how;

	/* As in sch__may_take, a job that may borrow only suspends the safe jobs of its account. */
	if (occupant->is_protected && !p->takes_borrowers)
		return how == SCH_PREEMPT_SUSPEND;
	return how != SCH_PREEMPT_OFF;
}

static struct sch_amounts all_of(const struct sch_cycle *c, const struct sch_occupants *node)
{
	/* Jobs may hold more memory than a node has if it declares none, or if memory is not consumable. */
	bool counts_memory = c->st->config.memory && node->mem_mib;

	return (struct sch_amounts){node->cpus, node->gpus,
				    .mem_mib = counts_memory ? (int64_t)node->mem_mib : SCH_PLENTY};
}

static void add_occupant(struct sch_amounts *sum, const struct sch_occupant *occupant, int sign)
{
	sch__amounts_add(
	    sum, &(struct sch_amounts){occupant->cpus, occupant->gpus, .mem_mib = occupant->mem_mib}, sign);
}

/* ---- nodes that differ from their occupants ---- */

static void add_nodes_of_run(const struct sch_job *job, struct mu_bits *nodes)
{
	for (uint32_t i = 0; i < job->run->alloc_count; i++)
		if (job->run->alloc[i].node)
			mu_bits_set(nodes, job->run->alloc[i].node->rank);
}

/* Any job may be gone there: the nodes of this slice's victims, of idle jobs, and of those that are no longer safe. */
static const struct mu_bits *unknown_nodes(struct sch_cycle *c)
{
	struct mu_map_walk walk;
	uint64_t id = 0;

	if (c->knows_vacated)
		return &c->vacated;
	c->knows_vacated = true;
	mu_map_walk_from_u64(&walk, &c->st->idle_gpus, 0);
	for (const struct sch_job *job; c->has_idle_victims && (job = mu_map_walk_next_u64(&walk, &id));)
		add_nodes_of_run(job, &c->vacated);
	for (const struct sch_tenant *tenant = c->ledger ? c->ledger->homes->changed : NULL; tenant;
	     tenant = tenant->next)
		if (tenant->is_run && tenant->job->run->homes && tenant->holder != tenant->leaf)
			add_nodes_of_run(tenant->job, &c->vacated);
	return &c->vacated;
}

/* ---- what the nodes can offer ---- */

/* On an account's homes, its jobs may also preempt each other. */
enum place { ANYWHERE, AT_HOME, PLACES };

struct offer {
	struct sch_amounts free;
	bool is_idle;
};

/* What each node has without all victims of one kind of preemptor. This outlasts the slice, and follows the nodes that change. */
struct offers {
	uint64_t updates; /* of the timeline cache, that it has followed */
	struct offer *offer[PLACES];
	struct mu_bits enough[PLACES][SCH_SIZE_CLASSES];
	uint32_t *lower_jobs; /* by rank */
	struct sch_lower_jobs lower;
	struct mu_bits with_unreclaimable;
};

static void put_bit(struct mu_bits *bits, uint32_t rank, bool is_set)
{
	(is_set ? mu_bits_set : mu_bits_clear)(bits, rank);
}

static void note_if_enough(struct offers *offers, enum place place, uint32_t size_class, uint32_t rank)
{
	const struct offer *offer = &offers->offer[place][rank];
	struct sch_minimum least = sch__class_minimum(size_class);

	put_bit(&offers->enough[place][size_class], rank,
		(offer->is_idle || !least.idle) && offer->free.gpus >= least.node.gpus &&
		    offer->free.cpus >= least.node.cpus);
}

static void count_lower_jobs(struct preemptor *p, uint32_t rank, struct offers *offers)
{
	const struct sch_occupants *node = &p->cache->occupants[rank];
	const struct sch_ledger *ledger = p->c->ledger;
	uint32_t known = mu_bits_test(&p->c->st->usable, rank) ? node->count : 0, count = 0;
	bool has_unreclaimable = false;

	for (const struct sch_occupant *each = node->v; each < node->v + known; each++) {
		if (each->has_guarantee || !is_lower(p, each, false))
			continue;
		count++;
		if (ledger && (each->is_pinned ||
			       !(each->has_holding || mu_bits_test(&ledger->homes->with_quota, rank))))
			has_unreclaimable = true;
	}
	offers->lower.count = offers->lower.count - offers->lower_jobs[rank] + count;
	offers->lower_jobs[rank] = count;
	put_bit(&offers->lower.nodes, rank, count > 0);
	put_bit(&offers->with_unreclaimable, rank, has_unreclaimable);
}

static struct offer offer_of(struct preemptor *p, uint32_t rank, enum place place)
{
	const struct sch_occupants *node = &p->cache->occupants[rank];
	struct offer offer = {all_of(p->c, node), .is_idle = true};

	if (!mu_bits_test(&p->c->st->usable, rank))
		return (struct offer){0};
	for (const struct sch_occupant *each = node->v; each < node->v + node->count; each++) {
		if (is_lower(p, each, place == AT_HOME) || is_reclaimable(p, each))
			continue;
		add_occupant(&offer.free, each, -1);
		offer.is_idle = false;
	}
	return offer;
}

static void follow_node(struct preemptor *p, uint32_t rank, struct offers *offers)
{
	count_lower_jobs(p, rank, offers);
	for (enum place place = 0; place < PLACES; place++) {
		offers->offer[place][rank] = offer_of(p, rank, place);
		for (uint32_t size_class = 0; size_class < SCH_SIZE_CLASSES; size_class++)
			if (offers->enough[place][size_class].word)
				note_if_enough(offers, place, size_class, rank);
	}
}

static struct mu_bits lasting_bits(struct sch_cycle *c)
{
	uint32_t words = c->st->node_count / 64 + 1;

	return (struct mu_bits){mu_arena_alloc(c->lasting->arena, words * sizeof(uint64_t)), words};
}

static struct offers *offers_of(struct preemptor *p)
{
	struct sch_cycle *c = p->c;
	struct offers *offers = SCH_LASTING(c, struct offers, SCH_ASK_OFFERS, p->key);
	uint32_t node_count = c->st->node_count;

	if (!offers->lower_jobs) {
		for (enum place place = 0; place < PLACES; place++)
			offers->offer[place] =
			    mu_arena_alloc(c->lasting->arena, node_count * sizeof(struct offer));
		offers->lower_jobs = mu_arena_alloc(c->lasting->arena, node_count * sizeof(uint32_t));
		offers->lower.nodes = lasting_bits(c);
		offers->with_unreclaimable = lasting_bits(c);
	}
	if (offers->updates == p->cache->updates)
		return offers;
	for (uint32_t r = 0; r < node_count; r++)
		if (p->cache->updated_by[r] > offers->updates)
			follow_node(p, r, offers);
	offers->lower.has_unreclaimable = mu_bits_count(&offers->with_unreclaimable) > 0;
	offers->updates = p->cache->updates;
	return offers;
}

/* The nodes of one partition whose offers are enough for one size class. */
struct sized_offers {
	struct sch_free_sum sum;
	struct mu_bits nodes; /* in the arena */
};

/* AT_HOME, only the homes of the preemptor's account. */
static const struct sized_offers *offers_for(struct preemptor *p, enum place place, uint32_t size_class)
{
	struct sch_cycle *c = p->c;
	const struct sch_holder_homes *homes = place == AT_HOME ? p->homes : NULL;
	struct sized_offers *sized =
	    SCH_MEMO(c, struct sized_offers, SCH_ASK_SIZED_OFFERS, p->key, (uintptr_t)p->part, size_class,
		     (uintptr_t)homes, homes ? homes->bindings : 0);

	if (sized->nodes.word)
		return sized;
	struct offers *offers = offers_of(p);
	struct mu_bits *enough = &offers->enough[place][size_class];

	if (!enough->word) {
		*enough = lasting_bits(c);
		for (uint32_t r = 0; r < c->st->node_count; r++)
			note_if_enough(offers, place, size_class, r);
	}
	sized->nodes = sch__cycle_bits(c);
	mu_bits_or(&sized->nodes, enough);
	mu_bits_and(&sized->nodes, &p->part->nodes);
	if (homes)
		mu_bits_and(&sized->nodes, &homes->nodes);
	for (uint32_t r = 0; (r = mu_bits_next(&sized->nodes, r)) != UINT32_MAX; r++)
		sch__sum_add_node(&sized->sum, &offers->offer[place][r].free);
	c->steps += 1 + sized->sum.nodes / OFFERS_PER_STEP;
	return sized;
}

bool sch__nodes_without_victims(struct sch_cycle *c, const struct sch_job *job,
				const struct sch_request *request, enum sch_victim_kind victims,
				struct mu_bits *ret)
{
	const struct sch_part *part = request->need.part;
	uint32_t size_class = sch__size_class(&request->least);
	struct preemptor p;

	if (!sch__may_have_victims(c, job, part, victims))
		return false;
	preemptor_init(c, job, part, victims, &p);
	const struct sized_offers *common = offers_for(&p, ANYWHERE, size_class);
	struct sch_free_sum sum = common->sum;

	mu_bits_copy(ret, &common->nodes);
	if (p.homes) {
		const struct sized_offers *own = offers_for(&p, AT_HOME, size_class);

		mu_bits_or(ret, &own->nodes);
		sch__sum_add(&sum, &own->sum);
	}
	bool has_unknown = mu_bits_intersects(unknown_nodes(c), &request->nodes);

	mu_bits_or(ret, unknown_nodes(c));
	mu_bits_and(ret, &request->nodes);
	mu_bits_and(ret, &c->st->usable);
	return (has_unknown || sch__sum_covers(&sum, &request->least)) &&
	       mu_bits_count(ret) >= request->least.nodes;
}

const struct sch_lower_jobs *sch__lower_jobs(struct sch_cycle *c, const struct sch_job *job,
					     const struct sch_part *part)
{
	static const struct sch_lower_jobs none;
	struct preemptor p;

	preemptor_init(c, job, part, SCH_LOWER_JOBS, &p);
	return p.takes_lower ? &offers_of(&p)->lower : &none;
}

/* ---- what a node costs ---- */

/* An estimate for the victims that it takes to make room. Compared field by field. */
struct price {
	uint64_t rank, work;
	uint32_t node;
	uint32_t
	    previous; /* while it waits for more on its leaf: 1 + the index of the node before it, or 0 */
};

struct pricing {
	struct preemptor p;
	const struct sch_minimum *least;
	enum sch_victim_order order;
	struct mu_buf victims; /* struct priced_victim: of one node */
};

struct priced_victim {
	const struct sch_occupant *occupant;
	uint64_t rank, work;
};

static bool is_cheaper(const struct price *a, const struct price *b)
{
	if (a->rank != b->rank)
		return a->rank < b->rank;
	return a->work != b->work ? a->work < b->work : a->node < b->node;
}

static bool may_preempt_now(struct preemptor *p, const struct sch_occupant *occupant, bool is_home)
{
	if (!is_lower(p, occupant, is_home))
		return false;
	const struct sch_class_terms *terms = terms_of(p, occupant);
	bool is_exempt = occupant->exempt_until_usec > p->c->st->cluster->last_tick_usec;

	if (terms->needs_lower_priority && occupant->priority >= p->job->priority)
		return false;
	return !is_exempt || terms->how == SCH_PREEMPT_SUSPEND;
}

/* As in victim_list.c. A job on several nodes makes room on as many of them as the search wants. */
static struct priced_victim price_of(struct pricing *pricing, const struct sch_occupant *occupant)
{
	const struct sch_class_terms *terms = terms_of(&pricing->p, occupant);
	int64_t lost_usec = MU_MAX(pricing->p.c->now_usec - occupant->unsaved_since_usec, SCH_USEC);
	struct priced_victim victim = {occupant, .rank = terms->lower_rank};

	if (pricing->p.takes_borrowers) {
		victim.rank = sch__rank_with_nice(terms->reclaim_rank, occupant->nice);
		lost_usec = MU_MAX(lost_usec, terms->least_run_usec) +
			    sch__reclaim_protection_usec(occupant->reclaims, terms->least_run_usec);
	}
	uint64_t lost_sec = (uint64_t)(lost_usec / SCH_USEC);

	victim.work = occupant->size * lost_sec;
	if (occupant->nodes > 1)
		victim.work /= MU_MIN(occupant->nodes, pricing->least->nodes);
	if (pricing->order == SCH_BY_PRIORITY)
		victim.work = occupant->priority;
	else if (pricing->order == SCH_BY_START)
		victim = (struct priced_victim){occupant, .work = lost_sec};
	if (occupant->is_replica) /* It may cost more than any other job; see replica_victims.h. */
		victim.rank |= UINT64_C(1) << 63;
	return victim;
}

static bool is_enough(const struct sch_minimum *least, const struct sch_amounts *free, uint32_t jobs)
{
	return !(least->idle && jobs) && free->gpus >= least->node.gpus && free->cpus >= least->node.cpus &&
	       free->mem_mib >= least->node.mem_mib;
}

/* The price if the victims up to RANK make room beside JOBS others that leave FREE: that of the cheapest one that is enough, or
 * else of as many as are needed. UINT64_MAX if they are too few. */
static uint64_t work_up_to(const struct pricing *pricing, uint64_t rank, struct sch_amounts free,
			   uint32_t jobs)
{
	const struct priced_victim *first = (const void *)pricing->victims.data;
	const struct priced_victim *end = first + pricing->victims.len / sizeof(*first);
	const struct sch_minimum *least = pricing->least;
	struct sch_amounts without = free;
	uint64_t alone = UINT64_MAX, all = 0;
	uint32_t left = jobs;

	for (const struct priced_victim *v = first; v < end; v++) {
		struct sch_amounts one = free;

		if (v->rank > rank)
			continue;
		add_occupant(&one, v->occupant, 1);
		add_occupant(&without, v->occupant, 1);
		left--;
		all = pricing->order == SCH_BY_WORK ? all + v->work : MU_MAX(all, v->work);
		if (is_enough(least, &one, jobs - 1))
			alone = MU_MIN(alone, v->work);
	}
	if (!is_enough(least, &without, left))
		return UINT64_MAX;
	int64_t missing = least->node.gpus - free.gpus, gained = without.gpus - free.gpus;

	if (pricing->order == SCH_BY_WORK && 0 < missing && missing < gained && !least->idle)
		all = all / (uint64_t)gained * (uint64_t)missing;
	return MU_MIN(alone, all);
}

/* The lowest rank among the victims that is at least FROM; UINT64_MAX if there is none. */
static uint64_t next_rank(const struct pricing *pricing, uint64_t from)
{
	const struct priced_victim *v = (const void *)pricing->victims.data;
	uint64_t rank = UINT64_MAX;

	for (size_t i = 0; i < pricing->victims.len / sizeof(*v); i++)
		if (v[i].rank >= from)
			rank = MU_MIN(rank, v[i].rank);
	return rank;
}

static void add_node(struct pricing *pricing, uint32_t rank, struct sch_node_ranking *ranking)
{
	struct preemptor *p = &pricing->p;
	const struct sch_occupants *node = &p->cache->occupants[rank];
	struct sch_amounts free = all_of(p->c, node);
	bool is_home = p->homes && mu_bits_test(&p->homes->nodes, rank);
	struct price price = {.node = rank};

	mu_buf_reset(&pricing->victims);
	for (const struct sch_occupant *each = node->v; each < node->v + node->count; each++) {
		add_occupant(&free, each, -1);
		if (!is_reclaimable(p, each) && !may_preempt_now(p, each, is_home))
			continue;
		struct priced_victim victim = price_of(pricing, each);

		mu_buf_add(&pricing->victims, &victim, sizeof victim);
	}
	if (is_enough(pricing->least, &free, node->count))
		mu_bits_set(&ranking->without_victims, rank);
	for (; (price.rank = next_rank(pricing, price.rank)) != UINT64_MAX; price.rank++) {
		price.work = work_up_to(pricing, price.rank, free, node->count);
		if (price.work == UINT64_MAX)
			continue;
		mu_buf_add(&ranking->heap, &price, sizeof price);
		return;
	}
}

/* ---- beside the plans ---- */

struct window {
	struct preemptor p;
	const struct sch_minimum *least;
	const struct sch_view *view;
	int64_t until_usec;
};

static void take_use(const struct sch_node *n, const struct sch_use *use, struct sch_amounts *free)
{
	free->cpus -= use->share ? 0 : use->cpus;
	free->gpus -= (int64_t)sch__gpus_in_use(n, use);
	free->mem_mib -= (int64_t)use->mem_mib;
}

/* Whether the node at RANK has room at AT_USEC, without all victims. */
static bool has_room_at(struct window *w, uint32_t rank, int64_t at_usec)
{
	struct preemptor *p = &w->p;
	const struct sch_occupants *node = &p->cache->occupants[rank];
	const struct sch_node *n = p->c->st->by_rank[rank];
	bool is_home = p->homes && mu_bits_test(&p->homes->nodes, rank);
	uint32_t known = mu_bits_test(unknown_nodes(p->c), rank) ? 0 : node->count, jobs = 0;
	struct sch_amounts free = all_of(p->c, node);

	for (const struct sch_occupant *each = node->v; each < node->v + known; each++) {
		bool has_ended = at_usec > p->c->now_usec && each->end_usec <= at_usec;

		if (has_ended || is_reclaimable(p, each) || may_preempt_now(p, each, is_home))
			continue;
		add_occupant(&free, each, -1);
		jobs++;
	}
	for (const struct sch_line_span *s = p->c->line->spans[rank]; s; s = s->next) {
		if (!s->plan || at_usec < s->from_usec || s->until_usec <= at_usec ||
		    !sch__respects(w->view, s->plan))
			continue;
		take_use(n, &s->use, &free);
		jobs++;
	}
	/* The starts of this slice. */
	for (const struct sch_line_end *e = p->c->line->ends[rank]; e && !e->cached; e = e->next) {
		if (e->out || e->job->state != JOB_PENDING || e->at_usec <= at_usec)
			continue;
		take_use(n, &e->use, &free);
		jobs++;
	}
	/* A plan overlaps the jobs that it will preempt. A deficit must not stop a job that needs none. */
	free.gpus = MU_MAX(free.gpus, INT64_C(0));
	free.mem_mib = MU_MAX(free.mem_mib, INT64_C(0));
	return is_enough(w->least, &free, jobs);
}

static bool has_room_throughout(struct window *w, uint32_t rank)
{
	for (const struct sch_line_span *s = w->p.c->line->spans[rank]; s; s = s->next)
		if (s->plan && s->from_usec < w->until_usec && sch__respects(w->view, s->plan) &&
		    !has_room_at(w, rank, s->from_usec))
			return false;
	return has_room_at(w, rank, w->p.c->now_usec);
}

bool sch__has_room_beside_plans(struct sch_cycle *c, const struct sch_victim_search *search,
				const struct sch_view *view, int64_t until_usec)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf memory = {0};
	const struct sch_request *request = search->who->request;
	const struct sch_topology *topology = request->need.topology;
	uint32_t unit = sch__leaf_unit(&request->need, &request->least), found = 0, looks = 0;
	size_t bytes = (topology->switch_count + 2) * sizeof(uint32_t);
	uint32_t *on_leaf = unit > 1 ? memset(mu_buf_grow(&memory, bytes), 0, bytes) : NULL;
	struct window w;

	preemptor_init(c, search->who->job, request->need.part, search->scope->rights.victims, &w.p);
	w.least = &request->least;
	w.view = view;
	w.until_usec = until_usec;
	sch__cycle_line(c);
	for (uint32_t r = 0; found < w.least->nodes && (r = mu_bits_next(search->with_room, r)) != UINT32_MAX;
	     r++, looks++) {
		if (!has_room_throughout(&w, r))
			continue;
		if (!on_leaf)
			found++;
		else if (++on_leaf[topology->leaf[r]] % unit == 0)
			found += unit;
	}
	c->steps += looks / NODES_PER_STEP;
	return found >= w.least->nodes;
}

static uint64_t word_at(const struct mu_bits *bits, uint32_t index)
{
	return index < bits->words ? bits->word[index] : 0;
}

bool sch__any_has_room(struct sch_cycle *c, const struct sch_job *job, const struct sch_request *request,
		       const struct sch_view *view, int64_t until_usec, const struct mu_bits *nodes)
{
	uint32_t size_class = sch__size_class(&request->least), looks = 0;
	struct window w;
	bool found = false;

	preemptor_init(c, job, request->need.part, SCH_LOWER_JOBS, &w.p);
	w.least = &request->least;
	w.view = view;
	w.until_usec = until_usec;
	const struct mu_bits *unknown = unknown_nodes(c),
			     *common = &offers_for(&w.p, ANYWHERE, size_class)->nodes;
	const struct mu_bits *own = w.p.homes ? &offers_for(&w.p, AT_HOME, size_class)->nodes : common;

	for (uint32_t i = 0; i < common->words && !found; i++) {
		uint64_t rest = (word_at(nodes, i) & (common->word[i] | own->word[i])) | word_at(unknown, i);

		for (rest &= word_at(&request->nodes, i); rest && !found; rest &= rest - 1, looks++)
			found = has_room_throughout(&w, i * 64 + (uint32_t)__builtin_ctzll(rest));
	}
	c->steps += looks / NODES_PER_STEP;
	return found;
}

/* ---- the cheapest nodes ---- */

/* The nodes of one leaf switch or block that wait for their group to be complete. */
struct leaf {
	uint32_t count; /* with those that need no victims */
	uint32_t last;	/* 1 + an index into the heap's buffer; the WORK of each has the one before */
};

static void sift_down(struct price *heap, size_t count, size_t i)
{
	struct price moving = heap[i];

	for (size_t child; (child = 2 * i + 1) < count; i = child) {
		if (child + 1 < count && is_cheaper(&heap[child + 1], &heap[child]))
			child++;
		if (!is_cheaper(&heap[child], &moving))
			break;
		heap[i] = heap[child];
	}
	heap[i] = moving;
}

static struct leaf *leaf_of(const struct sch_node_ranking *ranking, uint32_t rank)
{
	return (struct leaf *)ranking->by_leaf.data + ranking->topology->leaf[rank];
}

static void count_by_leaf(struct sch_node_ranking *ranking)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	size_t bytes = (ranking->topology->switch_count + 2) * sizeof(struct leaf);

	memset(mu_buf_grow(&ranking->by_leaf, bytes), 0, bytes);
	mu_bits_copy(&nodes, &ranking->taken);
	mu_bits_or(&nodes, &ranking->without_victims);
	for (uint32_t r = 0; (r = mu_bits_next(&nodes, r)) != UINT32_MAX; r++)
		leaf_of(ranking, r)->count++;
}

void sch__ranking_init(struct sch_cycle *c, const struct sch_victim_search *search,
		       struct sch_node_ranking *ret)
{
	const struct sch_request *request = search->who->request;
	enum sch_victim_kind victims = search->scope->rights.victims;
	struct pricing pricing;

	*ret = (struct sch_node_ranking){.topology = request->need.topology,
					 .unit = sch__leaf_unit(&request->need, &request->least)};
	preemptor_init(c, search->who->job, request->need.part, victims, &pricing.p);
	pricing.least = &request->least;
	pricing.order = sch__victim_order(c->st, victims);
	pricing.victims = (struct mu_buf){0};
	mu_bits_copy(&ret->taken, unknown_nodes(c));
	mu_bits_or(&ret->taken, &request->required);
	mu_bits_and(&ret->taken, search->with_room);
	for (uint32_t r = 0; (r = mu_bits_next(search->with_room, r)) != UINT32_MAX; r++)
		if (!mu_bits_test(&ret->taken, r))
			add_node(&pricing, r, ret);
	mu_buf_free(&pricing.victims);
	ret->left = (uint32_t)(ret->heap.len / sizeof(struct price));
	for (size_t i = ret->left / 2; i-- > 0;)
		sift_down((struct price *)ret->heap.data, ret->left, i);
	if (ret->unit > 1)
		count_by_leaf(ret);
	c->steps += 1 + mu_bits_count(search->with_room) / 2;
}

void sch__ranking_done(struct sch_node_ranking *ranking)
{
	mu_bits_free(&ranking->taken);
	mu_bits_free(&ranking->without_victims);
	mu_buf_free(&ranking->heap);
	mu_buf_free(&ranking->by_leaf);
}

/* Takes the node at INDEX of the heap's buffer, or leaves it to wait for more on its leaf. */
static void take(struct sch_node_ranking *ranking, uint32_t index)
{
	struct price *price = (struct price *)ranking->heap.data;
	struct leaf alone = {0};
	struct leaf *leaf = ranking->unit > 1 ? leaf_of(ranking, price[index].node) : &alone;

	price[index].previous = leaf->last;
	leaf->last = index + 1;
	if (!mu_bits_test(&ranking->without_victims, price[index].node))
		leaf->count++;
	if (ranking->unit > 1 && leaf->count < ranking->unit)
		return;
	for (; leaf->last; leaf->last = price[leaf->last - 1].previous, ranking->count++)
		mu_bits_set(&ranking->taken, price[leaf->last - 1].node);
}

bool sch__ranking_take(struct sch_node_ranking *ranking, uint32_t count)
{
	struct price *heap = (struct price *)ranking->heap.data;

	while (ranking->left && ranking->count < count) {
		struct price cheapest = heap[0];

		heap[0] = heap[--ranking->left];
		sift_down(heap, ranking->left, 0);
		heap[ranking->left] = cheapest;
		take(ranking, ranking->left);
	}
	return ranking->left > 0;
}
