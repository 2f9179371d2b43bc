/* sched/explain/holders.c: see holders.h. */
#include "sched/explain/holders.h"

#include "sched/backfill/resume.h"
#include "sched/backfill/suitable_cpus.h"
#include "sched/explain/quotas.h"
#include "sched/select/veil.h"
#include "sched/state/room.h"

enum { SEARCH_STEPS_MAX = 100000 };

struct search {
	struct sch_obstacles *o;
	struct sch_refusal *refusal;
	const struct mu_bits *nodes;
	struct sch_need need;
	struct sch_job **job; /* those that end first in front */
	bool *is_out;
	size_t count;
};

struct trial {
	struct sch_refusal *refusal;
	struct sch_search search;
};

static uint32_t choose_among(void *arg, const struct mu_bits *nodes)
{
	struct trial *trial = arg;
	struct sch_cycle *c = &trial->refusal->cycle;

	trial->search.nodes = nodes;
	c->steps += c->st->node_count / 8;
	return sch__line_choose(c->line, &trial->search, c->now_usec, trial->refusal->end_usec, c->pick);
}

uint32_t sch__fits_beside_running(struct sch_refusal *refusal, const struct sch_need *need,
				  const struct mu_bits *nodes)
{
	MU_CLEANUP(sch__veil_off) struct sch_veil veil = {0};
	struct sch_cycle *c = &refusal->cycle;
	const struct sch_request *request = refusal->p.request;
	struct sch_view view = sch__view(c->st, refusal->p.job, need->part, refusal->p.resv);
	struct trial trial = {refusal, {need, &request->least, nodes, &request->required, &view}};

	sch__cycle_line(c);
	view.plans = SCH_SEE_NOTHING;
	view.licenses = NULL;
	view.cores_masked = true;
	if (sch__resv_confines(c->st, refusal->p.resv))
		sch__veil_on(&veil, &c->overlay, c->arena, refusal->p.resv, c->now_usec, refusal->end_usec);
	return sch__choose_on_suitable_cpus(c, need, nodes, choose_among, &trial);
}

static void take_out(struct search *s, size_t index, bool out)
{
	struct sch_cycle *c = &s->refusal->cycle;
	const struct sch_run *run = s->job[index]->run;

	for (uint32_t i = 0; s->is_out[index] != out && i < run->alloc_count + run->left_count;
	     i++, c->steps++) {
		const struct sch_alloc *a =
		    i < run->alloc_count ? &run->alloc[i] : &run->left[i - run->alloc_count];

		if (a->released || !a->node)
			continue;
		struct sch_room *room = sch__overlay_own(&c->overlay, a->node, c->arena);

		if (out)
			sch__room_give(room, a->node, a, a->node->room.exclusive);
		else
			sch__room_take(room, a->node, a, a->node->room.exclusive);
		sch__line_lift(c->line, a->node, s->job[index], out);
	}
	if (s->is_out[index] != out)
		sch__lift_kept_cpus(c, s->job[index], out);
	s->is_out[index] = out;
}

/* Puts back each job from FIRST up to END beside which the job still fits, the last first. Whole ranges are tried before their
 * halves, so a few holders among n jobs cost O(log n) trials each. */
static void put_back_harmless(struct search *s, size_t first, size_t end, uint64_t until_steps)
{
	if (s->refusal->cycle.steps > until_steps) {
		SCH_SET(s->o->wait, search_cut, true);
		return;
	}
	for (size_t i = first; i < end; i++)
		take_out(s, i, false);
	if (sch__fits_beside_running(s->refusal, &s->need, s->nodes))
		return;
	for (size_t i = first; i < end; i++)
		take_out(s, i, true);
	if (end - first < 2)
		return;
	put_back_harmless(s, (first + end) / 2, end, until_steps);
	put_back_harmless(s, first, (first + end) / 2, until_steps);
}

static const struct sch_forecast_run *run_of(const struct search *s, const struct sch_job *job)
{
	return sch__forecast_run(s->o->question->forecast, job, NULL);
}

/* When JOB frees its nodes, by the simulation if that has come so far. */
static int64_t end_of(const struct search *s, const struct sch_job *job)
{
	int64_t usec = run_of(s, job)->end_usec;

	if (!usec)
		usec = sch__release_time(job, s->o->st->cluster->now_usec);
	return usec ? usec : INT64_MAX;
}

static void list_jobs(struct search *s)
{
	MU_CLEANUP(mu_map_clear) struct mu_map by_end = {0};
	const struct sch_state *st = s->o->st;
	const uint8_t *key = NULL;
	size_t len = 0;

	for (uint32_t r = 0; r < st->node_count; r++) {
		/* A job elsewhere in a block can have all of that block to itself. */
		if (!mu_bits_test(s->nodes, r) && !s->need.blocks_guarded)
			continue;
		for (uint32_t i = 0; i < st->by_rank[r]->hold_count; i++) {
			struct sch_job *job = st->by_rank[r]->hold[i].job;
			uint8_t pair[12];

			sch__pair_key(pair, end_of(s, job), job->id);
			mu_map_put(&by_end, pair, sizeof pair, job);
		}
	}
	s->job = mu_arena_alloc(s->o->arena, (by_end.count + 1) * sizeof(void *));
	s->is_out = mu_arena_alloc(s->o->arena, by_end.count + 1);
	while ((s->job[s->count] = mu_map_seek(&by_end, key, len, key != NULL, &key, &len)))
		take_out(s, s->count++, true);
}

/* ---- what is lacking ---- */

/* The GRES of USE that N has too little of, else the first that it takes; NULL if it takes none. */
static const char *scarce_gres(const struct sch_node *n, const struct sch_use *use)
{
	const char *first = NULL;

	for (size_t g = 0; use->gres && g < n->row->n_gres; g++) {
		if (use->gres[g] + n->room.gres[g].count > n->row->gres[g]->count)
			return n->row->gres[g]->name;
		if (use->gres[g] && !first)
			first = n->row->gres[g]->name;
	}
	return first;
}

/* How much PICK takes of *RESOURCE, which the first call chooses by SHORTAGE. */
static uint64_t amount_of(const struct sch_need *need, const struct sch_pick *pick,
			  enum mu_trace_cause shortage, struct mu_arena *arena, const char **resource)
{
	const struct sch_node *n = pick->node;
	struct sch_room idle;
	struct sch_use use = {0};
	uint64_t devices = 0;

	sch__room_init(&idle, n);
	sch__use(need, pick, &idle, arena, &use);
	sch__room_free(&idle, n);
	if (shortage != TRACE_NO_FREE_GRES) {
		*resource = shortage == TRACE_NO_FREE_MEMORY ? "mem" : "cpu";
		return shortage == TRACE_NO_FREE_MEMORY ? use.mem_mib : use.cpus;
	}
	if (!*resource)
		*resource = scarce_gres(n, &use);
	for (size_t g = 0; use.gres && g < n->row->n_gres; g++)
		if (sch__same(n->row->gres[g]->name, *resource))
			devices += use.gres[g];
	return devices;
}

/* Says what the job lacks on those of its places where HOLDERS (by ID) run. Of several resources, it names the first in trace.def. */
static void describe_shortage(struct search *s, const struct mu_map *holders, Mu__Obstacle *row)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits held = {0};
	const struct sch_pick *first = s->refusal->cycle.pick,
			      *end = first + sch__fits_beside_running(s->refusal, &s->need, s->nodes);
	enum mu_trace_cause worst = TRACE_NONE;
	const char *resource = s->need.exclusive ? "node" : NULL;
	uint64_t amount = 0;

	for (const struct sch_pick *pick = first; pick < end; pick++) {
		enum mu_trace_cause shortage = sch__shortage(&s->need, pick, &pick->node->room);
		enum mu_trace_cause cause = s->refusal->node[pick->node->rank].cause;

		for (uint32_t i = 0; i < pick->node->hold_count; i++)
			if (mu_map_get_u64(holders, pick->node->hold[i].job->id))
				mu_bits_set(&held, pick->node->rank);
		if (shortage && mu_bits_test(&held, pick->node->rank) && (!worst || shortage < worst))
			worst = shortage;
		if (cause == TRACE_PARTITION_CPUS)
			row->name =
			    (char *)(s->need.cpu_cap == UINT32_MAX ? "MaxCPUsPerSocket" : "MaxCPUsPerNode");
		if (cause == TRACE_EXCLUSIVE_USER)
			row->name = (char *)"--exclusive=user";
	}
	for (const struct sch_pick *pick = first; pick < end && worst; pick++)
		if (mu_bits_test(&held, pick->node->rank))
			amount +=
			    s->need.exclusive ? 1 : amount_of(&s->need, pick, worst, s->o->arena, &resource);
	row->resource = amount ? sch__describe_text(resource, s->o->arena) : NULL;
	if (s->need.own_blocks && s->need.blocks_guarded)
		row->resource = (char *)"block";
	row->held_nodes = sch__describe_nodes(s->o->st, &held, s->o->arena);
	SCH_SET(row, requested, (int64_t)amount);
}

/* ---- the obstacle ---- */

/* Whether JOB is yet to be preempted for the job. */
static bool gives_way(const struct search *s, const struct sch_job *job)
{
	bool is_leaving =
	    job->state != JOB_RUNNING || job->run->preempt_end_usec || job->run->reclaim.due_usec;

	return !is_leaving && run_of(s, job)->preempted_by == s->o->job->id - s->o->job->het_offset;
}

Mu__Obstacle *sch__add_holders(struct sch_obstacles *o, struct sch_refusal *refusal,
			       const struct mu_bits *nodes)
{
	MU_CLEANUP(mu_map_clear) struct mu_map holders = {0};
	struct search s = {o, refusal, nodes, .need = refusal->p.request->need};
	int64_t start_usec = o->run->order ? o->run->plan.start_usec : 0, until_usec = 0;
	bool has_natural_end = false;

	s.need.switches = 0;
	list_jobs(&s);
	if (!sch__fits_beside_running(refusal, &s.need, nodes))
		return NULL;
	put_back_harmless(&s, 0, s.count, refusal->cycle.steps + SEARCH_STEPS_MAX);
	for (size_t i = 0; i < s.count; i++) {
		bool is_last = end_of(&s, s.job[i]) == start_usec && !gives_way(&s, s.job[i]);

		/* Its room may be needed beside another component, or beside a job that starts meanwhile. */
		if (is_last && sch__is_about_nodes(o->run->last_reason) && !has_natural_end &&
		    !s.need.blocks_guarded)
			take_out(&s, i, true);
		has_natural_end = has_natural_end || (is_last && s.is_out[i]);
	}
	for (size_t i = 0; i < s.count; i++) {
		if (!s.is_out[i] || (has_natural_end && gives_way(&s, s.job[i])))
			continue;
		mu_map_put_u64(&holders, s.job[i]->id, s.job[i]);
		until_usec = end_of(&s, s.job[i]);
	}
	if (!holders.count)
		return NULL;
	Mu__Obstacle *row = sch__obstacle_add(o, OBSTACLE(RESOURCES), REASON_Resources, false);

	sch__describe_reclaim_bars(o, &holders);
	describe_shortage(&s, &holders, row);
	sch__obstacle_set_jobs(row,
			       sch__describe_holders(o->st, &holders, &refusal->p.request->nodes, o->arena));
	SCH_SET(row, until_usec, until_usec == INT64_MAX ? 0 : until_usec);
	for (size_t i = 0; i < row->n_job; i++)
		SCH_SET(row->job[i], gives_way, gives_way(&s, sch__job(o->st, row->job[i]->job)));
	return row;
}
