/* sched/backfill/request.c: see request.h. */
#include "sched/backfill/request.h"

#include "sched/backfill/fold.h"
#include "sched/job/preempt.h"
#include "sched/policy/limit.h"
#include "sched/select/choose.h"
#include "sched/select/filter.h"
#include "sched/select/need.h"
#include "sched/state/account_quota.h"
#include "sched/state/fairshare.h"
#include "sched/state/launch_retry.h"
#include "sched/state/power_index.h"
#include "sched/state/suspects.h"
#include "sched/state/topology.h"

struct sch_request_terms sch__request_terms(const struct sch_state *st, const struct sch_job *job,
					    const struct sch_part *part)
{
	const Mu__PartitionConf *conf = part->row->conf;
	struct sch_request_terms terms = {.node_limit = sch__limit_per_node(st, job, part),
					  .uid = job->who->uid};

	if ((job->run && job->run->recovery.trials) || sch__rare(job)->replica)
		terms.tried_by = job->id;
	if (sch__switch_moment(st, job) > st->cluster->now_usec)
		terms.switches = job->shape->switches;
	if (conf->has_max_nodes && !sch__job_flag(st, job, QOS_PartitionMaxNodes))
		terms.max_nodes = conf->max_nodes;
	if (conf->min_nodes > 1 && !sch__job_flag(st, job, QOS_PartitionMinNodes))
		terms.min_nodes = conf->min_nodes;
	return terms;
}

static void exclude_tried_nodes(const struct sch_state *st, struct sch_request *request)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits tried = {0};
	const struct sch_job *job = request->need.tried_by ? sch__job(st, request->need.tried_by) : NULL;

	if (!job || !sch__awaits_launch_retry(job))
		return;
	sch__tried_nodes(st, job->id, &tried);
	mu_bits_andnot(&request->nodes, &tried);
}

void sch__request_init(const struct sch_state *st, const struct sch_shape *shape, const struct sch_part *part,
		       const struct sch_request_terms *terms, struct mu_arena *arena, struct sch_request *ret)
{
	struct sch_need *need = &ret->need;

	*ret = (struct sch_request){0};
	sch__need(st, shape, part, terms->uid, need);
	need->node_limit = terms->node_limit;
	need->min_nodes = terms->min_nodes;
	need->max_nodes = terms->max_nodes;
	need->switches = terms->switches;
	ret->code = sch__filter(st, need, part, arena, &ret->nodes, &ret->required, NULL);
	if (!ret->code)
		ret->code = sch__feasible(st, need, part, &ret->nodes, &ret->required);
	need->tried_by = (uint32_t)terms->tried_by;
	exclude_tried_nodes(st, ret);
	struct sch_amounts largest = sch__largest_node(st, &ret->nodes);

	ret->least = sch__minimum(need, &largest);
}

void sch__request_done(struct sch_request *request)
{
	mu_bits_free(&request->nodes);
	mu_bits_free(&request->required);
}

static bool too_few_may_be_powered(const struct sch_state *st, const struct sch_request *r,
				   struct mu_bits *up)
{
	uint32_t headroom = sch__power_headroom(st);

	mu_bits_andnot(up, &st->asleep);
	if (headroom)
		return (uint64_t)mu_bits_count(up) + headroom < r->need.shape->nodes_min;
	return sch__feasible(st, &r->need, r->need.part, up, &r->required) != 0;
}

/* Most requests fit on the nodes without drained GPUs, and sums show that without a search. */
static bool needs_drained_gpus(const struct sch_state *st, const struct sch_request *r,
			       const struct mu_bits *up)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits intact = {0};

	if (!mu_bits_intersects(up, &st->gpu_drained))
		return false;
	mu_bits_copy(&intact, up);
	mu_bits_andnot(&intact, &st->gpu_drained);
	return (mu_bits_intersects(&r->required, &st->gpu_drained) ||
		sch__feasible(st, &r->need, r->need.part, &intact, &r->required)) &&
	       sch__needs_drained_gpus(st, &r->need, up, &r->required);
}

/* Whether R, which names no nodes, needs more than its partition has in service. As in Slurm, the reason then lists none. */
static bool partition_lacks_nodes(const struct sch_state *st, const struct sch_request *r)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits up = {0};

	if (mu_bits_count(&r->required))
		return false;
	mu_bits_copy(&up, &r->need.part->nodes);
	mu_bits_and(&up, &st->usable);
	return mu_bits_count(&up) < r->need.shape->nodes_min;
}

void sch__request_find_reason(const struct sch_state *st, struct sch_request *r, struct mu_arena *arena)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits up = {0};

	if (r->code == MU_ENODECOUNT) {
		bool too_many = r->need.shape->nodes_min > mu_bits_count(&r->need.part->nodes);

		r->reason = too_many ? REASON_PartitionConfig : REASON_PartitionNodeLimit;
		return;
	}
	if (r->code) {
		r->reason = REASON_BadConstraints;
		return;
	}
	mu_bits_copy(&up, &r->nodes);
	mu_bits_and(&up, &st->usable);
	bool all_up = memcmp(up.word, r->nodes.word, r->nodes.words * sizeof(up.word[0])) == 0;

	if ((!all_up && sch__feasible(st, &r->need, r->need.part, &up, &r->required)) ||
	    needs_drained_gpus(st, r, &up)) {
		r->reason = REASON_ReqNodeNotAvail;
		if (!partition_lacks_nodes(st, r))
			r->detail = sch__fold_unavailable(st, &r->nodes, &r->required, arena);
	} else if (st->config.max_powered_nodes && sch__power_saves(st) &&
		   too_few_may_be_powered(st, r, &up)) {
		r->reason = REASON_MaxPoweredUpNodes;
	}
}

int64_t sch__request_earliest(struct sch_line *line, const struct sch_request *request,
			      const struct sch_view *view, const struct sch_start_range *range,
			      int64_t switches_until_usec, struct sch_pick *pick, uint32_t *ret_count)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	struct sch_search search = {&request->need, &request->least, &nodes, &request->required, view};

	mu_bits_copy(&nodes, &request->nodes);
	mu_bits_and(&nodes, &line->st->usable);
	if (sch__resv_confines(line->st, view->resv))
		mu_bits_and(&nodes, &view->resv->nodes);
	if (!request->need.switches || switches_until_usec >= range->before_usec)
		return sch__line_earliest(line, &search, range, pick, ret_count);
	struct sch_start_range while_bound = *range, afterwards = *range;
	struct sch_need anywhere = request->need;

	while_bound.before_usec = switches_until_usec;
	int64_t start = sch__line_earliest(line, &search, &while_bound, pick, ret_count);

	if (start)
		return start;
	if (afterwards.from_usec < switches_until_usec)
		afterwards.from_usec = switches_until_usec;
	anywhere.switches = 0;
	search.need = &anywhere;
	return sch__line_earliest(line, &search, &afterwards, pick, ret_count);
}

/* ---- jobs that will be preempted ---- */

enum { ENDS_PER_STEP = 4 };

struct moved_end {
	struct sch_line *line;
	const struct sch_node *node;
	struct sch_line_end *end;
	int64_t at_usec; /* before the move */
};

/* What an account has borrowed will have changed by the time of a plan. */
static bool is_under_quota(const struct sch_state *st, const struct sch_job *running)
{
	const struct sch_holding *holding =
	    st->accounts.quotas ? sch__quota_holding(st->accounts.quotas, running) : NULL;

	return holding && holding->load.leaf->guarantees;
}

/* A suspended job would keep its memory and GPUs, and a heterogeneous one gives way only as a whole. */
static bool ends_sooner_for(const struct sch_state *st, const struct sch_line_end *e,
			    const struct sch_job *job, const struct sch_part *part)
{
	uint32_t rank;

	if (e->out || e->job->het_count || is_under_quota(st, e->job))
		return false;
	enum sch_preempt_how how = sch__preempt_way(st, e->job, job, part, &rank);

	return how != SCH_PREEMPT_OFF && how != SCH_PREEMPT_SUSPEND &&
	       e->job->run->preempt_eligible_usec < e->at_usec;
}

static void move_back(void *arg)
{
	const struct moved_end *moved = arg;

	sch__line_move_end(moved->line, moved->node, moved->end, moved->at_usec);
}

/* True if it has moved any of the ends on N. Adds the number of those to *ENDS. */
static bool move_ends(struct sch_line *line, struct sch_journal *journal, const struct sch_job *job,
		      const struct sch_part *part, const struct sch_node *n, uint64_t *ends)
{
	bool has_moved = false;

	for (struct sch_line_end *e = sch__line_own_ends(line, n); e; e = e->next, ++*ends) {
		if (!ends_sooner_for(line->st, e, job, part))
			continue;
		sch__journal_add(journal, move_back, &(struct moved_end){line, n, e, e->at_usec},
				 sizeof(struct moved_end));
		sch__line_move_end(line, n, e, e->job->run->preempt_eligible_usec);
		has_moved = true;
	}
	return has_moved;
}

/* What searches remember of the earlier ends is still an upper bound after the rollback. */
void sch__assume_preemption(struct sch_line *line, struct sch_journal *journal, const struct sch_job *job,
			    const struct sch_request *request)
{
	const struct mu_bits *nodes = &request->nodes;
	uint64_t ends = 0;

	for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX; r = mu_bits_next(nodes, r + 1))
		if (move_ends(line, journal, job, request->need.part, line->st->by_rank[r], &ends))
			sch__line_forget(line);
	*line->steps += ends / ENDS_PER_STEP;
}

/* No search runs while the ends are moved, so what searches remember stays valid. */
bool sch__holds_after_preemption(struct sch_line *line, struct sch_journal *journal,
				 const struct sch_search *search, const struct sch_plan *plan)
{
	size_t trial = sch__journal_begin(journal);
	bool has_moved = false;
	uint64_t ends = 0;

	for (uint32_t i = 0; i < plan->count; i++)
		if (move_ends(line, journal, plan->job, plan->part, plan->pick[i].node, &ends))
			has_moved = true;
	*line->steps += ends / ENDS_PER_STEP;
	bool holds = has_moved && sch__line_holds(line, search, plan, plan->from_usec, plan->until_usec);

	sch__journal_rollback(journal, trial);
	return holds;
}
