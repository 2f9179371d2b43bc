/* sched/backfill/pass_start.c: checks and records the start of one job in a scheduling cycle. */
#include "sched/backfill/fold.h"
#include "sched/backfill/pass.h"
#include "sched/backfill/pass_start.h"
#include "sched/backfill/promise.h"
#include "sched/policy/limit.h"
#include "sched/select/company.h"
#include "sched/select/filter.h"
#include "sched/select/place.h"
#include "sched/select/timeline.h"
#include "sched/state/demand.h"
#include "sched/state/fairshare.h"
#include "sched/state/job_ids.h"
#include "sched/state/plan.h"
#include "sched/state/power_index.h"
#include "sched/state/resv.h"
#include "sched/state/room.h"
#include "sched/state/topology.h"

void sch__pass_reason(struct sch_pass *p, struct sch_job *j, uint32_t reason, const char *detail)
{
	if (j->reason == reason && sch__same(sch__text(j->reason_detail), detail))
		return;
	Mu__ReasonSet *r = mu_arena_alloc(p->arena, sizeof(*r));
	mu__reason_set__init(r);
	SCH_SET(r, job, j->id);
	SCH_SET(r, reason, reason);
	r->detail = (char *)detail;
	sch__pass_add(p, &p->reason, r, 10 + (detail ? strlen(detail) : 0));
}

int64_t sch__pass_limit_of(const struct sch_pass *p, const struct sch_job *j, const struct sch_part *part)
{
	return p->limit_sec ? p->limit_sec : sch__job_limit_in(j, part);
}

static int64_t expected_end(const struct sch_pass *p, const struct sch_job *j, const struct sch_attempt *a)
{
	int64_t now = p->st->cluster->now_usec,
		from = sch__pass_plan_of(p, j) ? sch__counted_from(j, now) : now;
	return from + sch__resv_length(p->st, p->in, from, sch__span(sch__pass_limit_of(p, j, a->part)));
}

static void begin_on(struct sch_pass *p, const struct sch_node *n, const Mu__AllocNode *row,
		     const struct sch_job *j, const struct sch_attempt *a)
{
	struct sch_pass_begun *b = mu_arena_alloc(p->arena, sizeof(*b));
	b->node = n;
	b->row = row;
	b->exclusive = a->need.exclusive;
	b->job = j;
	b->part = a->part;
	b->until_usec = expected_end(p, j, a);
	sch__pass_add(p, &p->begun, b, 0);
	if (p->line)
		sch__line_ends(p->line, n, j, a->part, row, b->exclusive, b->until_usec);
	if (a->need.careful)
		sch__guest_add(&p->overlay, n, j, a->part, sch__row_cpus(row, p->arena), p->arena);
}

/* Where GPUs are shared it matters which one a job gets: it takes one that no planned job counts on, if it can. */
static Mu__AllocNode *cut_beside_plans(struct sch_pass *p, const struct sch_attempt *a,
				       const struct sch_job *j, const struct sch_pick *pick)
{
	struct sch_node *n = pick->node;
	if (!n->sharing || !a->need.gpu_shares.enforced || !p->line || !p->line->spans[n->rank])
		return sch__cut_in(&a->need, &p->overlay, pick, p->arena);
	struct sch_room *room = sch__overlay_own(&p->overlay, n, p->arena);
	struct sch_gpu_load *load_now = room->load;
	const struct sch_job *me = p->line->me;
	p->line->me = j;
	room->load = sch__line_room(p->line, n, p->st->cluster->now_usec, expected_end(p, j, a))->load;
	p->line->me = me;
	struct sch_pick fit = sch__fit(&a->need, n, room);
	if (fit.tasks < pick->tasks || fit.gpus < pick->gpus || a->need.exclusive)
		room->load = load_now;
	Mu__AllocNode *row = sch__cut_in(&a->need, &p->overlay, pick, p->arena);
	room->load = load_now;
	return row;
}

/* CPUs that J does not need must not take it over a limit, or be missing for its other components. */
static void drop_optional_cpus(struct sch_pass *p, const struct sch_attempt *a, const struct sch_job *j,
			       Mu__Start *s)
{
	struct sch_demand d;
	bool any = false;
	for (size_t i = 0; i < s->n_alloc; i++)
		any = any || p->pick[i].optional_cpus;
	if (!any || !(p->st->accounts.policy.limits || j->het_count))
		return;
	sch__demand_rows(p->st, j, a->part, s->alloc, (uint32_t)s->n_alloc, &d);
	if (!j->het_count && !sch__limit_start(p->st, j, a->part, &d, j->time_limit_sec, &p->extra))
		return;
	for (size_t i = 0; i < s->n_alloc; i++) {
		p->pick[i].optional_cpus = 0;
		s->alloc[i] = cut_beside_plans(p, a, j, &p->pick[i]);
	}
}

Mu__Start *sch__pass_cut(struct sch_pass *p, const struct sch_attempt *a, const struct sch_job *j,
			 uint32_t count)
{
	Mu__Start *s = mu_arena_alloc(p->arena, sizeof(*s));
	mu__start__init(s);
	SCH_SET(s, job, j->id);
	SCH_SET(s, attempt, sch__next_attempt(j));
	s->partition = a->part->row->conf->name;
	s->reservation = p->in ? p->in->row->name : NULL;
	SCH_SET(s, limit_sec, p->limit_sec);
	s->alloc = mu_arena_alloc(p->arena, (count + 1) * sizeof(s->alloc[0]));
	s->n_alloc = count;
	for (uint32_t i = 0; i < count; i++) {
		s->alloc[i] = cut_beside_plans(p, a, j, &p->pick[i]);
		if (!p->claiming && mu_bits_test(&p->kept, p->pick[i].node->rank))
			SCH_SET(s, backfilled, true);
	}
	drop_optional_cpus(p, a, j, s);
	return s;
}

void sch__pass_take(struct sch_pass *p, const struct sch_attempt *a, const struct sch_job *j, Mu__Start *s)
{
	uint32_t tasks = j->shape->grows ? UINT32_MAX : j->shape->ntasks;
	for (size_t i = 0; i < s->n_alloc; i++) {
		struct sch_node *n = p->pick[i].node;
		struct sch_room *room = sch__overlay_own(&p->overlay, n, p->arena);
		Mu__AllocNode *row = s->alloc[i];
		sch__room_take_row(room, n, row, a->need.exclusive);
		if (sch__room_full(room, n))
			mu_bits_clear(&p->avail, n->rank);
		SCH_SET(row, tasks,
			row->tasks < tasks ? row->tasks
					   : tasks); /* More nodes than tasks: the last ones have none. */
		tasks -= row->tasks;
		s->alloc[i] = row;
		begin_on(p, n, row, j, a);
	}
}

/* Why the shape cannot run in the partition as things are, whatever is free. */
static void judge(struct sch_pass *p, struct sch_attempt *a)
{
	const struct sch_state *st = p->st;
	int rc = sch__filter(st, &a->need, a->part, p->arena, &a->nodes, &a->required, NULL);
	if (!rc)
		rc = sch__feasible(st, &a->need, a->part, &a->nodes, &a->required);
	p->steps += st->classes.count + a->nodes.words / 8;
	if (rc) {
		bool many = a->need.shape->nodes_min > mu_bits_count(&a->part->nodes);
		a->reason = rc != MU_ENODECOUNT ? REASON_BadConstraints
			    : many		? REASON_PartitionConfig
						: REASON_PartitionNodeLimit;
		return;
	}
	struct mu_bits up = {0};
	mu_bits_copy(&up, &a->nodes);
	mu_bits_and(&up, &st->usable);
	bool all_up = memcmp(up.word, a->nodes.word, a->nodes.words * sizeof(up.word[0])) == 0;
	if (!all_up && sch__feasible(st, &a->need, a->part, &up, &a->required)) {
		a->reason = REASON_ReqNodeNotAvail;
		a->detail = sch__fold_unavailable(p->st, &a->nodes, &a->required, p->arena);
	} else if (st->config.max_powered_nodes && sch__power_saves(st)) {
		uint32_t headroom = sch__power_headroom(st);
		mu_bits_andnot(&up, &st->asleep);
		if (headroom ? mu_bits_count(&up) + headroom < a->need.shape->nodes_min
			     : sch__feasible(st, &a->need, a->part, &up, &a->required) != 0)
			a->reason = REASON_MaxPoweredUpNodes;
	}
	mu_bits_free(&up);
}

struct sch_attempt *sch__pass_attempt(struct sch_pass *p, const struct sch_job *j,
				      const struct sch_part *part)
{
	const struct sch_shape *shape = j->shape;
	struct sch_attempt *a = p->attempt[shape->id];
	int64_t moment = sch__switch_moment(p->st, j);
	uint32_t switches = moment > p->st->cluster->now_usec ? shape->switches : 0;
	const Mu__PartitionConf *c = part->row->conf;
	uint32_t max_nodes =
	    c->has_max_nodes && !sch__job_flag(p->st, j, QOS_PartitionMaxNodes) ? c->max_nodes : 0;
	uint32_t min_nodes =
	    j->who->uid && c->min_nodes > 1 && !sch__job_flag(p->st, j, QOS_PartitionMinNodes) ? c->min_nodes
											       : 0;
	struct sch_node_limit node_limit = sch__limit_per_node(p->st, j, part);
	while (a && (a->part != part || a->need.min_nodes != min_nodes || a->need.max_nodes != max_nodes ||
		     memcmp(&a->need.node_limit, &node_limit, sizeof node_limit) != 0 ||
		     a->need.switches != switches || (p->personal && a->need.uid != j->who->uid)))
		a = a->next;
	if (a)
		return a;
	a = mu_arena_alloc(p->arena, sizeof(*a));
	a->next = p->attempt[shape->id];
	a->part = part;
	p->attempt[shape->id] = a;
	sch__need(p->st, shape, part, j->who->uid, &a->need);
	a->need.switches = switches;
	a->need.max_nodes = max_nodes;
	a->need.min_nodes = min_nodes;
	a->need.node_limit = node_limit;
	sch__pass_add(p, &p->attempts, a, 0);
	judge(p, a);
	return a;
}

/* What accounts and QOS say, before nodes are looked for. */
static uint32_t account_reason(const struct sch_pass *p, const struct sch_part *part, const struct sch_job *j)
{
	struct sch_demand d;
	if (!p->st->accounts.policy.limits)
		return REASON_None;
	sch__demand_waiting(p->st, j, part, &d);
	return sch__limit_start(p->st, j, part, &d, j->time_limit_sec, &p->extra);
}

bool sch__pass_near_now(struct sch_pass *p, const struct sch_attempt *a, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++) {
		const struct sch_pick *want = &p->pick[i];
		struct sch_pick fit = sch__fit_in(&a->need, &p->overlay, want->node);
		if (fit.tasks < want->tasks || fit.gpus < want->gpus)
			return false;
		p->steps++;
	}
	return true;
}

bool sch__pass_allowed(struct sch_pass *p, const struct sch_attempt *a, const struct sch_job *j,
		       uint32_t count)
{
	struct sch_demand d;
	if (!p->st->accounts.policy.limits)
		return true;
	sch__demand_rows(p->st, j, a->part, sch__pass_cut(p, a, j, count)->alloc, count, &d);
	return !sch__limit_start(p->st, j, a->part, &d, j->time_limit_sec, &p->extra);
}

uint32_t sch__pass_never(const struct sch_pass *p, const struct sch_part *part, const struct sch_job *j)
{
	uint32_t reason = sch__waits_for_fence(p->st, j) ? REASON_Cleaning : sch__part_reason(p->st, j, part);
	if (!reason)
		reason = sch__access_lost(p->st, j, part);
	if (!reason && sch__below_threshold(p->st, j))
		reason = REASON_QOSUsageThreshold;
	if (!reason && !sch__pass_array_room(p, j))
		reason = REASON_JobArrayTaskLimit;
	return reason ? reason : account_reason(p, part, j);
}
