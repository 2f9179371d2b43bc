/* sched/explain/gpu_offers.c: see gpu_offers.h.
 *
 * It lists the terms on which the user can submit, the defaults first. For each kind of offer and each of those terms it
 * asks whether one more GPU than the best so far would start, and only then bisects for the largest number. */
#include "sched/explain/gpu_offers.h"

#include <inttypes.h>

#include "proto/base/min_max.h"
#include "proto/value/units.h"
#include "sched/backfill/idle_gpus.h"
#include "sched/explain/choices.h"
#include "sched/explain/imagined.h"
#include "sched/job/resolve.h"
#include "sched/policy/limit.h"

#define OFFER(name) MU__OFFER_KIND__OFFER_##name

enum { TERMS_MAX = 128, OFFER_KINDS = OFFER(PREEMPTING) + 1, STEPS_PER_ADMISSION = 100, MIB_PER_GIB = 1024 };

/* All options of a request but its GPUs. Those that are NULL or 0 have their defaults. */
struct terms {
	const struct sch_part *part;
	const char *account, *qos, *reservation;
	uint64_t mem_gpu_mib;
	int64_t time_limit_sec;
	uint32_t assoc; /* these two: what they come to */
	const char *resolved_qos;
};

struct request {
	struct terms terms;
	uint32_t gpus;
	bool on_one_node, borrows;
};

struct search {
	const struct sch_offer_search *in;
	Mu__GpuType *type;
	struct terms terms[TERMS_MAX];
	size_t terms_count;
	struct mu_err refusal; /* the first */
	bool is_cut;
};

/* ---- one request ---- */

static Mu__JobSpec spec_of(const struct search *s, const struct request *r, struct mu_arena *arena)
{
	Mu__JobSpec spec = MU__JOB_SPEC__INIT;
	Mu__GresAsk gpus = MU__GRES_ASK__INIT;

	gpus.name = (char *)"gpu";
	gpus.type = s->type->type;
	SCH_SET(&gpus, count, r->gpus);
	spec.gres_job = mu_arena_alloc(arena, sizeof(void *));
	spec.gres_job[spec.n_gres_job++] = mu_arena_dup(arena, &gpus, sizeof gpus);
	spec.partition = mu_arena_alloc(arena, sizeof(void *));
	spec.partition[spec.n_partition++] = r->terms.part->row->conf->name;
	spec.account = (char *)r->terms.account;
	spec.qos = (char *)r->terms.qos;
	spec.reservation = (char *)r->terms.reservation;
	SCH_SET(&spec, mem_gpu_mib, r->terms.mem_gpu_mib);
	SCH_SET(&spec, time_limit_sec, r->terms.time_limit_sec);
	SCH_SET(&spec, nodes_min, r->on_one_node);
	SCH_SET(&spec, nodes_max, r->on_one_node);
	spec.has_borrow = s->in->st->accounts.quotas != NULL;
	spec.borrow = r->borrows;
	return spec;
}

static char *options_of(const struct search *s, const struct request *r)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	const struct terms *terms = &r->terms;
	const char *type = s->type->type;
	char value[32];

	if (!s->in->only_default_partition)
		mu_buf_printf(&text, " -p %s", terms->part->row->conf->name);
	if (terms->account)
		mu_buf_printf(&text, " -A %s", terms->account);
	if (terms->qos)
		mu_buf_printf(&text, " -q %s", terms->qos);
	if (terms->reservation)
		mu_buf_printf(&text, " --reservation=%s", terms->reservation);
	if (r->on_one_node)
		mu_buf_str(&text, " -N1");
	if (type)
		mu_buf_printf(&text, " --gpus=%s:%u", type, r->gpus);
	else
		mu_buf_printf(&text, " --gpus=%u", r->gpus);
	if (terms->mem_gpu_mib) {
		mu_mem_print(terms->mem_gpu_mib, 0, value);
		mu_buf_printf(&text, " --mem-per-gpu=%s", value);
	}
	mu_span_print(terms->time_limit_sec, 0, value);
	mu_buf_printf(&text, " -t %s", value);
	if (s->in->st->accounts.quotas && !terms->reservation)
		mu_buf_printf(&text, " --borrow=%s", r->borrows ? "yes" : "no");
	return mu_arena_strdup(s->in->arena, (const char *)text.data + strlen(" "));
}

static bool has_steps(struct search *s)
{
	*s->in->steps_left -= STEPS_PER_ADMISSION + s->in->st->node_count / 4;
	s->is_cut = s->is_cut || *s->in->steps_left <= 0;
	return *s->in->steps_left > 0;
}

static void note_refusal(struct search *s, const struct mu_err *err)
{
	if (!s->refusal.code)
		s->refusal = *err;
}

/* Has neither a start nor a reason if R would be refused. */
static struct sch_start_now try_request(struct search *s, const struct request *r)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	const struct sch_state *st = s->in->st;
	Mu__JobSpec spec = spec_of(s, r, &scratch);
	Mu__Submitted submitted = MU__SUBMITTED__INIT;
	Mu__Event event = MU__EVENT__INIT;
	Mu__Author author = *s->in->user;
	struct sch_imagined imagined;
	struct mu_err err = {0};
	struct sch_want want;

	if (!has_steps(s))
		return (struct sch_start_now){0};
	submitted.spec = &spec;
	event.author = &author;
	event.kind_case = MU__EVENT__KIND_SUBMITTED;
	event.submitted = &submitted;
	if (sch_admit(st, &event, &err) || sch__resolve(st, &spec, &author, &scratch, &want, &err)) {
		if (r->gpus == 1)
			note_refusal(s, &err);
		return (struct sch_start_now){0};
	}
	sch__imagine(st, &spec, &author, &want, &scratch, &imagined);
	return sch__try_start(st, &imagined.job, s->in->steps_left, s->in->arena);
}

/* ---- the terms ---- */

static bool is_listed(const struct search *s, const struct terms *terms)
{
	for (const struct terms *other = s->terms; other < s->terms + s->terms_count; other++)
		if (other->part == terms->part && other->assoc == terms->assoc &&
		    sch__same(other->resolved_qos, terms->resolved_qos) &&
		    other->reservation == terms->reservation)
			return true;
	return false;
}

/* An amount of memory that each unused GPU of PART can have, leaving out those with far less than their share. 0: none. */
static uint64_t memory_per_gpu_mib(const struct search *s, const struct sch_part *part)
{
	enum { LEAST_PART_OF_SHARE = 4 };
	const struct sch_state *st = s->in->st;
	uint64_t least_mib = UINT64_MAX;

	for (uint32_t r = mu_bits_next(&part->nodes, 0); r != UINT32_MAX;
	     r = mu_bits_next(&part->nodes, r + 1)) {
		const struct sch_node *n = st->by_rank[r];
		uint64_t taken_mib = n->room.mem_mib + n->row->conf->mem_spec_limit_mib;
		uint32_t unused = s->in->unused[r];

		if (!n->usable || !unused || unused == UINT32_MAX || taken_mib >= n->row->real_memory_mib)
			continue;
		uint64_t each_mib = (n->row->real_memory_mib - taken_mib) / unused;

		if (each_mib * MU_MAX(n->gpus, 1) * LEAST_PART_OF_SHARE >= n->row->real_memory_mib)
			least_mib = MU_MIN(least_mib, each_mib);
	}
	if (!st->config.memory || least_mib == UINT64_MAX)
		return 0;
	return least_mib > MIB_PER_GIB ? least_mib / MIB_PER_GIB * MIB_PER_GIB : least_mib;
}

/* Without a time in the query, the one to try is cut to what the partition, the QOS and the association allow. */
static int64_t time_limit_sec(const struct search *s, const struct terms *terms)
{
	const Mu__PartitionConf *conf = terms->part->row->conf;
	int64_t wall_sec = sch__limit_wall(s->in->st, terms->assoc, terms->resolved_qos, terms->part);
	int64_t limit_sec = s->in->time_limit_sec;

	if (s->in->query->time_limit_sec)
		return limit_sec;
	if (conf->has_max_time_sec && conf->max_time_sec > 0)
		limit_sec = MU_MIN(limit_sec, conf->max_time_sec);
	return wall_sec > 0 ? MU_MIN(limit_sec, wall_sec) : limit_sec;
}

/* Adds TERMS if the user may submit on them. A job without a request for memory may take all of a node's, so they are
 * added with MEM_GPU_MIB too. */
static void add_terms(struct search *s, struct terms terms, uint64_t mem_gpu_mib)
{
	struct request r = {terms, .gpus = 1};
	struct mu_err err = {0};
	struct sch_want want;

	s->is_cut = s->is_cut || s->terms_count + 2 > TERMS_MAX;
	if (s->terms_count + 2 > TERMS_MAX || !has_steps(s))
		return;
	Mu__JobSpec spec = spec_of(s, &r, s->in->arena);

	if (sch__resolve(s->in->st, &spec, s->in->user, s->in->arena, &want, &err)) {
		note_refusal(s, &err);
		return;
	}
	terms.assoc = want.assoc;
	terms.resolved_qos = want.qos;
	terms.time_limit_sec = time_limit_sec(s, &terms);
	if (is_listed(s, &terms))
		return;
	s->terms[s->terms_count++] = terms;
	terms.mem_gpu_mib = mem_gpu_mib;
	if (mem_gpu_mib)
		s->terms[s->terms_count++] = terms;
}

static void add_each_qos(struct search *s, struct terms terms, uint64_t mem_gpu_mib)
{
	const struct sch_state *st = s->in->st;
	const uint8_t *key = NULL;
	size_t len = 0;

	terms.qos = s->in->query->n_qos ? s->in->query->qos[0] : NULL;
	add_terms(s, terms, mem_gpu_mib);
	if (terms.qos || !st->accounts.policy.qos)
		return;
	for (const struct sch_qos *qos;
	     (qos = mu_map_seek(&st->accounts.qos, key, len, key != NULL, &key, &len));) {
		terms.qos = qos->row->name;
		add_terms(s, terms, mem_gpu_mib);
	}
}

static void add_each_account(struct search *s, struct terms terms, const char **accounts)
{
	uint64_t mem_gpu_mib = memory_per_gpu_mib(s, terms.part);

	if (s->in->query->n_account)
		terms.account = s->in->query->account[0];
	add_each_qos(s, terms, mem_gpu_mib);
	for (; *accounts && !s->in->query->n_account; accounts++) {
		terms.account = *accounts;
		add_each_qos(s, terms, mem_gpu_mib);
	}
}

static bool has_type(const struct search *s, const struct mu_bits *nodes)
{
	for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX; r = mu_bits_next(nodes, r + 1))
		if (s->in->unused[r] != UINT32_MAX)
			return true;
	return false;
}

static bool is_wanted(const struct search *s, const struct sch_part *part)
{
	const Mu__Query *query = s->in->query;

	if (s->in->only_default_partition)
		return part->row->conf->is_default;
	for (size_t i = 0; i < query->n_partition; i++)
		if (strcmp(query->partition[i], part->row->conf->name) == 0)
			return true;
	return !query->n_partition && !part->row->conf->hidden;
}

static void list_terms(struct search *s)
{
	const struct sch_state *st = s->in->st;
	const char **accounts = sch__accounts_of(st, s->in->user->user, s->in->arena);

	for (uint32_t i = 0; i < st->part_count; i++)
		if (is_wanted(s, st->part[i]) && has_type(s, &st->part[i]->nodes))
			add_each_account(s, (struct terms){.part = st->part[i]}, accounts);
	size_t unreserved_count = s->terms_count;

	for (const struct sch_resv *r = sch__resv_next(st, NULL); r; r = sch__resv_next(st, r)) {
		if (!sch__resv_is_offered(st, r, st->cluster->now_usec) || !has_type(s, &r->nodes))
			continue;
		for (size_t i = 0; i < unreserved_count; i++) {
			struct terms terms = s->terms[i];

			terms.reservation = r->row->name;
			if (!terms.mem_gpu_mib && mu_bits_intersects(&terms.part->nodes, &r->nodes))
				add_terms(s, terms, memory_per_gpu_mib(s, terms.part));
		}
	}
}

/* ---- the largest ---- */

/* Makes R the offer BEST if it starts as the kind of that allows. */
static bool improves(struct search *s, const struct request *r, Mu__GpuOffer *best)
{
	struct sch_start_now start = try_request(s, r);

	if (r->gpus == 1 && !s->type->reason)
		SCH_SET(s->type, reason, start.reason);
	if (!start.start_usec || (start.preempts && best->kind != OFFER(PREEMPTING)))
		return false;
	SCH_SET(best, gpus, r->gpus);
	SCH_SET(best, start_usec, start.start_usec);
	best->options = options_of(s, r);
	best->nodes = start.nodes;
	return true;
}

/* A partition or QOS may have a least size, so MOST is tried even if a small request does not start. */
static void enlarge(struct search *s, struct request r, uint32_t most, Mu__GpuOffer *best)
{
	r.gpus = most;
	if (most <= best->gpus || improves(s, &r, best))
		return;
	r.gpus = best->gpus + 1;
	if (r.gpus == most || !improves(s, &r, best))
		return;
	for (uint32_t too_many = most; too_many - best->gpus > 1;) {
		r.gpus = best->gpus + (too_many - best->gpus) / 2;
		if (!improves(s, &r, best))
			too_many = r.gpus;
	}
}

/* An upper bound for an offer of that KIND in PART. */
static uint32_t most_gpus(const struct search *s, Mu__OfferKind kind, const struct sch_part *part)
{
	const struct sch_state *st = s->in->st;
	uint32_t sum = 0, largest = 0;

	for (uint32_t r = mu_bits_next(&part->nodes, 0); r != UINT32_MAX;
	     r = mu_bits_next(&part->nodes, r + 1)) {
		if (!st->by_rank[r]->usable || s->in->unused[r] == UINT32_MAX)
			continue;
		sum += kind == OFFER(PREEMPTING) ? st->by_rank[r]->gpus : s->in->unused[r];
		largest = MU_MAX(largest, s->in->unused[r]);
	}
	return kind == OFFER(ONE_NODE) ? largest : MU_MIN(sum, s->type->total);
}

/* Adds an offer of that KIND if it has more GPUs than those before. */
static void add_offer(struct search *s, Mu__OfferKind kind)
{
	const struct sch_state *st = s->in->st;
	Mu__GpuType *type = s->type;
	Mu__GpuOffer best = MU__GPU_OFFER__INIT;
	bool has_quotas = st->accounts.quotas != NULL;

	if (!has_quotas &&
	    (kind == OFFER(BORROWING) || (kind == OFFER(PREEMPTING) && !sch__has_preemption(st))))
		return;
	best.has_kind = true;
	best.kind = kind;
	best.gpus = type->n_offer ? type->offer[type->n_offer - 1]->gpus : 0;
	for (size_t i = 0; i < s->terms_count; i++) {
		struct request r = {s->terms[i], .on_one_node = kind == OFFER(ONE_NODE),
				    .borrows = kind == OFFER(BORROWING)};
		uint32_t most = most_gpus(s, kind, r.terms.part);

		enlarge(s, r, most, &best);
		r.borrows = true;
		if (kind == OFFER(PREEMPTING) && has_quotas && sch__has_preemption(st))
			enlarge(s, r, most, &best);
	}
	if (best.options)
		type->offer[type->n_offer++] = mu_arena_dup(s->in->arena, &best, sizeof best);
}

bool sch__find_gpu_offers(const struct sch_offer_search *search, Mu__GpuType *type)
{
	struct search s = {.in = search, .type = type};

	list_terms(&s);
	type->offer = mu_arena_alloc(search->arena, OFFER_KINDS * sizeof(void *));
	for (int kind = 0; kind < OFFER_KINDS; kind++)
		add_offer(&s, (Mu__OfferKind)kind);
	if (type->n_offer)
		SCH_SET(type, reason, 0);
	else if (!type->reason && s.refusal.code && (type->free || !s.terms_count))
		type->refusal = mu_arena_strdup(search->arena, s.refusal.text);
	return !s.is_cut;
}
