/* sched/select/line_search.c: see line_search.h. */
#include "sched/select/line_search.h"

#include "proto/base/min_max.h"
#include "sched/select/choose.h"
#include "sched/select/company.h"
#include "sched/select/gaps.h"
#include "sched/select/gpu_types.h"
#include "sched/select/license_line.h"
#include "sched/select/place.h"

enum {
	NODES_PER_STEP = 16,
	FAILURES_BEFORE_SKIP =
	    8,		     /* then the search skips the times at which running jobs alone are in the way */
	EARLY_TRY_NODES = 64 /* of very many nodes that become free at once, the first ones are tried first */
};

uint32_t sch__line_choose(struct sch_line *line, const struct sch_search *search, int64_t from_usec,
			  int64_t until_usec, struct sch_pick *pick)
{
	struct sch_overlay window = sch__line_window(line, search->view, from_usec, until_usec);

	if (!sch__line_licences(line, search->view, from_usec, until_usec))
		return 0;
	return sch__choose(search->need, &window, search->nodes, search->required, NULL, line->steps, pick);
}

bool sch__line_holds(struct sch_line *line, const struct sch_search *search, const struct sch_plan *plan,
		     int64_t from_usec, int64_t until_usec)
{
	struct sch_overlay window = sch__line_window(line, search->view, from_usec, until_usec);

	if (!plan->count || !sch__line_licences(line, search->view, from_usec, until_usec))
		return false;
	for (const struct sch_pick *pick = plan->pick; pick < plan->pick + plan->count; pick++) {
		if (!pick->node->usable || !mu_bits_test(search->nodes, pick->node->rank))
			return false;
		if (search->need->share_full > 1)
			window.cpus = sch__use_cpus(search->need, pick);
		struct sch_pick fit = sch__fit_in(search->need, &window, pick->node);

		++*line->steps;
		if (!sch__pick_fits(search->need, pick, &fit))
			return false;
	}
	return true;
}

/* As sch__node_offers, and keeps the summary of N in GAPS, which may be NULL, good enough. */
static const struct sch_offer *offers_of(struct sch_line *line, struct sch_gap_tree *gaps,
					 const struct sch_search *search, const struct sch_node *n,
					 const struct sch_start_range *range, uint32_t *ret_count)
{
	*ret_count = 0;
	/* Most nodes that come up have got a plan since their summary was made. */
	if (gaps && sch__renew_gaps(gaps, n, range->length_usec) >= range->before_usec)
		return NULL;
	return sch__node_offers(line, search->view, search->least, n, range, ret_count);
}

bool sch__line_offers_any(struct sch_line *line, const struct sch_search *search,
			  const struct sch_start_range *range, const struct mu_bits *among)
{
	struct sch_gap_tree *gaps = sch__gap_tree(line, search->view, sch__size_class(search->least));
	uint32_t count = 0;

	if (!gaps)
		return true;
	for (uint32_t r = 0; !count && (r = sch__next_with_gap(gaps, among, r, range)) != UINT32_MAX; r++)
		if (mu_bits_test(search->nodes, r))
			offers_of(line, gaps, search, line->st->by_rank[r], range, &count);
	return count > 0;
}

/* ---- the nodes, in order of their next change ---- */

enum cursor_state { UNREAD, BEFORE_OFFER, IN_OFFER };

struct cursor {
	int64_t at_usec; /* while UNREAD, a lower bound */
	uint32_t rank;
	uint16_t level;		    /* while UNREAD, it may stand for a part of the gap tree */
	uint16_t state;		    /* enum cursor_state */
	uint32_t offer, offers_end; /* indexes in sch_sweep_memory.offer */
};

struct sch_sweep_memory {
	struct cursor *heap;
	struct sch_offer *offer;
	uint32_t offer_cap;
	struct mu_bits offering; /* in the arena */
	uint32_t *by_leaf, leaf_cap;
};

struct sweep {
	struct sch_line *line;
	const struct sch_search *search;
	const struct sch_start_range *range;
	struct sch_sweep_memory *memory;
	struct sch_gap_tree *gaps; /* may be NULL */
	uint32_t heap_count, offer_count;
	struct sch_pick *pick;
	uint32_t pick_count;
	/* The offers that cover the present time of the sweep: */
	uint32_t nodes, required_missing;
	struct sch_amounts free;
	uint32_t unit, nodes_in_units; /* nodes count only in groups of UNIT on one leaf; 0: all count */
	/* Failed selections: */
	uint32_t failures;
	bool
	    has_kept_licenses; /* the last one lacked licenses for a reason that sch__license_gap leaves out */
	uint64_t until_steps;
	int64_t spacing_usec, spacing_end_usec, skip_until_usec;
};

static bool is_earlier(const struct cursor *a, const struct cursor *b)
{
	return a->at_usec != b->at_usec ? a->at_usec < b->at_usec : a->rank < b->rank;
}

static void sift_down(struct sweep *w, uint32_t i)
{
	struct cursor *heap = w->memory->heap, moving = heap[i];

	for (uint32_t child; (child = 2 * i + 1) < w->heap_count; i = child) {
		if (child + 1 < w->heap_count && is_earlier(&heap[child + 1], &heap[child]))
			child++;
		if (!is_earlier(&heap[child], &moving))
			break;
		heap[i] = heap[child];
	}
	heap[i] = moving;
}

static int64_t next_change(const struct sweep *w)
{
	return w->heap_count ? w->memory->heap[0].at_usec : INT64_MAX;
}

static void push(struct sweep *w, const struct sch_gap_part *part)
{
	struct cursor *heap = w->memory->heap;
	struct cursor added = {MU_MAX(part->from_usec, w->range->from_usec), part->rank,
			       .level = (uint16_t)part->level};
	uint32_t i = w->heap_count++;

	for (; i > 0 && is_earlier(&added, &heap[(i - 1) / 2]); i = (i - 1) / 2)
		heap[i] = heap[(i - 1) / 2];
	heap[i] = added;
}

static void collect_nodes(struct sweep *w)
{
	const struct sch_search *search = w->search;
	bool only_required = w->required_missing >= search->least->nodes_max;
	const struct mu_bits *nodes = only_required ? search->required : search->nodes;

	if (w->gaps && !only_required) {
		struct sch_gap_part all = sch__all_gaps(w->gaps);

		push(w, &all);
		return;
	}
	for (uint32_t r = 0; (r = mu_bits_next(nodes, r)) != UINT32_MAX; r++)
		if (mu_bits_test(search->nodes, r))
			push(w, &(struct sch_gap_part){.rank = r});
	*w->line->steps += w->heap_count / NODES_PER_STEP;
}

/* Replaces the first cursor, which stands for many nodes, by its parts. */
static void divide_first(struct sweep *w)
{
	struct cursor *first = &w->memory->heap[0];
	struct sch_gap_part whole = {first->at_usec, first->rank, first->level}, part[SCH_GAP_FAN_OUT];
	uint32_t count = sch__divide_gaps(w->gaps, &whole, w->range, part);

	*first = w->memory->heap[--w->heap_count];
	sift_down(w, 0);
	for (uint32_t i = 0; i < count; i++)
		if (part[i].level || mu_bits_test(w->search->nodes, part[i].rank))
			push(w, &part[i]);
	++*w->line->steps;
}

static void read_offers(struct sweep *w, struct cursor *c)
{
	struct sch_sweep_memory *memory = w->memory;
	uint32_t count;
	const struct sch_offer *offer =
	    offers_of(w->line, w->gaps, w->search, w->line->st->by_rank[c->rank], w->range, &count);

	if (w->offer_count + count > memory->offer_cap) {
		const struct sch_offer *old = memory->offer;

		memory->offer_cap = 2 * (w->offer_count + count);
		memory->offer = mu_arena_reserve(w->line->arena, memory->offer_cap * sizeof(*old));
		if (w->offer_count)
			memcpy(memory->offer, old, w->offer_count * sizeof(*old));
	}
	if (count)
		memcpy(memory->offer + w->offer_count, offer, count * sizeof(*offer));
	c->offer = w->offer_count;
	w->offer_count += count;
	c->offers_end = w->offer_count;
}

static void count_offer(struct sweep *w, const struct cursor *c, int sign)
{
	w->nodes += (uint32_t)sign;
	sch__amounts_add(&w->free, &w->memory->offer[c->offer].free, sign);
	w->memory->offering.word[c->rank / 64] ^= UINT64_C(1) << c->rank % 64;
	if (mu_bits_test(w->search->required, c->rank))
		w->required_missing -= (uint32_t)sign;
	if (!w->unit)
		return;
	uint32_t *on_leaf = &w->memory->by_leaf[w->search->need->topology->leaf[c->rank]];

	w->nodes_in_units -= *on_leaf / w->unit * w->unit;
	*on_leaf += (uint32_t)sign;
	w->nodes_in_units += *on_leaf / w->unit * w->unit;
}

/* Handles the next change. True if an offer began. */
static bool step(struct sweep *w)
{
	struct cursor *c = &w->memory->heap[0];
	bool begins = c->state == BEFORE_OFFER;

	if (c->level) {
		divide_first(w);
		return false;
	}
	if (c->state == UNREAD) {
		read_offers(w, c);
	} else {
		count_offer(w, c, begins ? 1 : -1);
		if (!begins)
			c->offer++;
	}
	c->state = begins ? IN_OFFER : BEFORE_OFFER;
	if (c->offer == c->offers_end)
		c->at_usec = INT64_MAX;
	else
		c->at_usec =
		    begins ? w->memory->offer[c->offer].until_usec : w->memory->offer[c->offer].from_usec;
	if (c->at_usec >= w->range->before_usec)
		*c = w->memory->heap[--w->heap_count];
	sift_down(w, 0);
	return begins;
}

static bool offers_suffice(const struct sweep *w)
{
	const struct sch_minimum *least = w->search->least;

	return (w->unit ? w->nodes_in_units : w->nodes) >= least->nodes && !w->required_missing &&
	       sch__amounts_cover(&w->free, &least->total);
}

uint32_t sch__leaf_unit(const struct sch_need *need, const struct sch_minimum *least)
{
	const struct sch_topology *t = need->topology;
	uint32_t base_size = t->block_size_count ? t->block_size[0] : 0;

	if (!t->switch_count || need->shape->contiguous)
		return 0;
	if (need->segment)
		return !base_size || need->segment <= base_size ? need->segment : 0;
	if (need->switches == 1 || (need->by_blocks && least->nodes_max <= base_size))
		return least->nodes;
	return 0;
}

/* ---- node selection at the times that remain ---- */

static bool select_at(struct sweep *w, int64_t at_usec)
{
	struct sch_search among_offers = *w->search;

	among_offers.nodes = &w->memory->offering;
	w->pick_count =
	    sch__line_choose(w->line, &among_offers, at_usec, at_usec + w->range->length_usec, w->pick);
	return w->pick_count > 0;
}

/* The first moment after AFTER_USEC at which running jobs leave enough, whatever is planned. From then on they always
 * do. Returns the end of the range if that comes first. */
static int64_t first_without_plans(struct sweep *w, int64_t after_usec)
{
	struct sch_view view = *w->search->view;
	struct sch_search search = *w->search;
	uint32_t low = 0, high;
	const int64_t *moment = sch__line_moments(w->line, &high);
	int64_t found = w->range->before_usec;

	view.plans = SCH_SEE_NOTHING;
	search.view = &view;
	if (found != INT64_MAX && !sch__line_choose(w->line, &search, found - 1, found, w->pick))
		return found;
	while (low < high) {
		uint32_t middle = low + (high - low) / 2;
		int64_t at = moment[middle];

		if (at >= found ||
		    (at > after_usec && sch__line_choose(w->line, &search, at, at + 1, w->pick))) {
			high = middle;
			found = at < found ? at : found;
		} else {
			low = middle + 1;
		}
	}
	return found;
}

static void skip_until(struct sweep *w, int64_t usec)
{
	if (usec > w->skip_until_usec)
		w->skip_until_usec = usec;
}

static void note_failure(struct sweep *w, int64_t at_usec)
{
	struct sch_start_range rest = {at_usec, w->range->before_usec, w->range->length_usec};
	int64_t gap = sch__license_gap(w->line, w->search->view, &rest);

	skip_until(w, gap);
	w->has_kept_licenses = gap == at_usec && !sch__line_licences(w->line, w->search->view, at_usec,
								     at_usec + rest.length_usec);
	w->failures++;
	w->line->failed_selections++;
	if (w->failures == FAILURES_BEFORE_SKIP)
		skip_until(w, first_without_plans(w, at_usec));
	bool overdue = w->failures >= SCH_PLAN_TRIES && *w->line->steps >= w->until_steps;

	if (overdue && w->spacing_usec < SCH_NO_LIMIT_SEC * SCH_USEC)
		w->spacing_usec = 2 * w->spacing_usec + SCH_USEC;
	w->spacing_end_usec = at_usec + w->spacing_usec;
}

/* Licenses and exclusive blocks also become free when nothing changes on the nodes that offer. */
static bool depends_on_other_nodes(const struct sweep *w)
{
	return w->has_kept_licenses || w->search->need->blocks_guarded;
}

/* The next time that is worth a selection although no offer begins; INT64_MAX if there is none. */
static int64_t next_retry(struct sweep *w, int64_t after_usec)
{
	if (w->skip_until_usec > after_usec)
		return w->skip_until_usec;
	int64_t moment =
	    depends_on_other_nodes(w) && offers_suffice(w) ? sch__line_after(w->line, after_usec) : 0;

	return moment ? moment : INT64_MAX;
}

/* Whether more nodes than enough could not give the job a better allocation than the first ones. */
static bool takes_first_nodes(const struct sch_shape *s)
{
	return !s->prefer && !s->spread && s->nodes_max <= s->nodes_min;
}

/* Handles the changes at AT_USEC, and returns how many offers began. It stops early if the job has found its nodes. */
static uint32_t advance(struct sweep *w, int64_t at_usec)
{
	bool may_try = takes_first_nodes(w->search->need->shape) && !w->failures;
	uint32_t begun = 0;

	while (next_change(w) <= at_usec) {
		if (!step(w))
			continue;
		++*w->line->steps;
		if (++begun < EARLY_TRY_NODES || !may_try || !offers_suffice(w))
			continue;
		if (select_at(w, at_usec))
			break;
		may_try = false;
	}
	return begun;
}

/* The sweep also stops where it only reads the offers of a node. Those times depend on the summaries, so they must not decide
 * where it selects. */
static int64_t sweep_offers(struct sweep *w)
{
	int64_t before = w->range->before_usec;
	int64_t untried = 0; /* the latest time so far that is worth a selection */
	int64_t retry = INT64_MAX;

	for (int64_t at = next_change(w), next; at < before && w->skip_until_usec < before; at = next) {
		if (advance(w, at) || at == retry)
			untried = at;
		if (w->pick_count)
			return at;
		retry = next_retry(w, at);
		next = MU_MIN(next_change(w), retry);
		if (!offers_suffice(w) || at < w->skip_until_usec)
			untried = 0;
		if (!untried || (next <= w->spacing_end_usec && next < before))
			continue;
		if (select_at(w, untried))
			return untried;
		note_failure(w, untried);
		retry = next_retry(w, untried);
		next = MU_MIN(next_change(w), retry);
		untried = 0;
	}
	return 0;
}

static struct sch_sweep_memory *memory_of(struct sch_line *line)
{
	uint32_t nodes = line->st->node_count, words = nodes / 64 + 1;

	if (!line->sweep) {
		line->sweep = mu_arena_alloc(line->arena, sizeof(*line->sweep));
		line->sweep->heap = mu_arena_reserve(line->arena, (nodes + 1) * sizeof(struct cursor));
		line->sweep->offering =
		    (struct mu_bits){mu_arena_alloc(line->arena, words * sizeof(uint64_t)), words};
	}
	return line->sweep;
}

static void reset_counts(struct sweep *w)
{
	struct sch_sweep_memory *memory = w->memory;
	uint32_t leaves = w->search->need->topology->switch_count + 2;

	memset(memory->offering.word, 0, memory->offering.words * sizeof(uint64_t));
	if (!w->unit)
		return;
	if (leaves > memory->leaf_cap) {
		memory->by_leaf = mu_arena_reserve(w->line->arena, leaves * sizeof(uint32_t));
		memory->leaf_cap = leaves;
	}
	memset(memory->by_leaf, 0, leaves * sizeof(uint32_t));
}

int64_t sch__line_earliest(struct sch_line *line, const struct sch_search *search,
			   const struct sch_start_range *range, struct sch_pick *pick, uint32_t *ret_count)
{
	struct sch_start_range with_licenses = {sch__license_gap(line, search->view, range),
						range->before_usec, range->length_usec};
	struct sweep w = {.line = line,
			  .search = search,
			  .range = &with_licenses,
			  .memory = memory_of(line),
			  .pick = pick,
			  .required_missing = mu_bits_count(search->required),
			  .unit = sch__leaf_unit(search->need, search->least),
			  .spacing_usec = line->st->config.bf_resolution_usec};

	*ret_count = 0;
	if (with_licenses.from_usec >= range->before_usec)
		return 0;
	w.gaps = sch__gap_tree(line, search->view, sch__size_class(search->least));
	collect_nodes(&w);
	reset_counts(&w);
	w.until_steps = *line->steps + SCH_PLAN_STEPS;
	int64_t start = sweep_offers(&w);

	*ret_count = w.pick_count;
	return start;
}
