/* sched/backfill/decide.c: one slice of a scheduling cycle: from the state to a Decided event. Nothing else changes.
 *
 * The cycle walks the queues of all partitions together, by tier and then as precedence.c says, and visits each job
 * (visit.h). When a slice has used up its steps or bytes, its place goes into the event, and the next slice goes on from
 * the state alone.
 *
 * A cycle is settled if only new jobs have come since the last one. It then visits those, and takes what it needs of the
 * others from their rows. As soon as a new job takes something from another, the rest of the cycle is an ordinary one.
 * deploy/docs/architecture.md has the invariants and the costs. */
#include "sched/backfill/capacity.h"
#include "sched/backfill/expedite.h"
#include "sched/backfill/expiry.h"
#include "sched/backfill/leaving.h"
#include "sched/backfill/owners.h"
#include "sched/backfill/plan_quota.h"
#include "sched/backfill/planning.h"
#include "sched/backfill/resume.h"
#include "sched/backfill/unvisited.h"
#include "sched/backfill/visit.h"
#include "sched/backfill/waiting.h"
#include "sched/policy/quota_ledger.h"
#include "sched/state/plan.h"
#include "sched/state/precedence.h"
#include "sched/state/queue.h"
#include "sched/state/recovery.h"
#include "sched/state/work.h"

/* The cursor of a cycle that is past the last job: only the jobs that it does not visit are left. */
#define CURSOR_AT_END UINT32_MAX

/* With more new jobs than this, a cycle is an ordinary one. */
enum { SETTLED_NEW_JOBS_MAX = 1024 };

struct walk {
	struct sch_cycle *c;
	Mu__Decided *decision;
	size_t new_jobs; /* that a settled cycle has still to visit, once for each of their queues */
	bool retries;	 /* it also visits the jobs that lack a plan and might get one now */
	bool must_wait;	 /* for the next slice; see sch__serve_owners */
};

/* ---- settled cycles ---- */

static bool only_jobs_have_come(const struct sch_state *st)
{
	const Mu__ClusterRow *cluster = st->cluster;
	size_t unsettled = 0;

	if (!st->config.backfill || cluster->cursor || !cluster->examined_pos ||
	    cluster->change_pos > cluster->examined_pos)
		return false;
	for (uint32_t i = 0; i < st->part_count; i++)
		unsettled += st->part[i]->unsettled.count;
	return unsettled <= SETTLED_NEW_JOBS_MAX;
}

static void add_new_job(struct walk *w, struct sch_job *job)
{
	for (uint32_t i = 0; i < job->shape->part_count; i++) {
		const struct sch_part *part = sch__part(w->c->st, job->shape->part[i]->text);
		struct sch_queue *q = part ? sch__queue_of(w->c, part) : NULL;

		if (q && sch__queue_is_open(q) &&
		    !mu_map_put_u64(&q->stops, sch__queue_key_in(w->c->st, job, part), job))
			w->new_jobs++;
	}
}

/* Deep in a queue, the walk goes straight from one new or planned job to the next. */
static void add_planned_jobs(struct sch_cycle *c)
{
	struct mu_map_walk walk;
	uint64_t id = 0;

	mu_map_walk_from_u64(&walk, &c->st->plans, 0);
	for (struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &id));) {
		const struct sch_part *part = job->queued ? sch__plan_part(c->st, job) : NULL;

		if (part && part->queue.count > SCH_FULL_VISITS)
			mu_map_put_u64(&sch__queue_of(c, part)->stops, sch__queue_key_in(c->st, job, part),
				       job);
	}
}

static void find_new_jobs(struct walk *w)
{
	const struct sch_cycle *c = w->c;
	int64_t resolution =
	    c->st->config.bf_resolution_usec > SCH_USEC ? c->st->config.bf_resolution_usec : SCH_USEC;
	bool window_has_moved = c->now_usec / resolution != c->st->cluster->examined_usec / resolution;

	w->retries = window_has_moved || c->min_age_usec || c->st->accounts.policy.responsive;
	for (uint32_t i = 0; i < c->queue_count; i++) {
		struct mu_map_walk walk;
		uint64_t key = 0;

		mu_map_walk_from_u64(&walk, &c->queue[i].part->unsettled, 0);
		for (struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &key));)
			if (job->reason == REASON_None)
				add_new_job(w, job);
	}
	add_planned_jobs(w->c);
}

static bool lacks_plan(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job)
{
	struct sch_plan_summary plans = sch__cycle_plans(c, job);

	if (plans.count && (plans.part != q->part || plans.count >= sch__plans_wanted(c, job)))
		return false;
	return sch__plans_in(c, q, job) && sch__may_add_plan(c, q, job, NULL);
}

/* ---- the walk ---- */

/* Whether nothing can come of the jobs behind the one that Q has just passed. */
static bool is_hopeless(const struct sch_cycle *c, const struct sch_queue *q)
{
	if (!q->blocked || !c->st->config.backfill)
		return q->blocked;
	return sch__takes_shortcuts(c->st) && !c->settled && sch__quota_is_spent(c, q) &&
	       !mu_bits_intersects(&q->part->nodes, &c->available);
}

static void advance(struct sch_cycle *c, struct sch_queue *q)
{
	uint64_t key = 0;

	if (!q->head) /* The visit has ended this queue. */
		return;
	if (c->settled && sch__queue_is_deep(c, q)) {
		q->head = NULL;
		if (mu_map_next_u64(&q->stops, q->head_key + 1, &key))
			sch__queue_seek(q, key);
	} else if (is_hopeless(c, q)) {
		q->head = NULL;
	} else {
		sch__queue_advance(q);
	}
}

/* Each queue begins at its first job, or where the last slice stopped. */
static void open_queues(struct sch_cycle *c)
{
	const Mu__ClusterRow *cluster = c->st->cluster;

	if (cluster->cursor) {
		c->at = (struct sch_rank){.key = sch__cursor_key(c->st), .tier = cluster->cursor_tier};
		c->at_queue = cluster->cursor_part < c->queue_count ? cluster->cursor_part : c->queue_count;
		sch__recall_slices(c);
	}
	for (uint32_t i = 0; i < c->queue_count; i++) {
		struct sch_queue *q = &c->queue[i];

		if (!sch__queue_is_open(q) || q->tier > c->at.tier || is_hopeless(c, q))
			continue;
		if (q->tier < c->at.tier)
			sch__queue_seek(q, 0);
		else
			sch__queue_seek(q, i < c->at_queue ? c->at.key + 1 : c->at.key);
	}
}

static struct sch_queue *next_queue(const struct sch_cycle *c)
{
	struct sch_queue *best = NULL;

	for (struct sch_queue *q = c->queue; q < c->queue + c->queue_count; q++) {
		if (!q->head)
			continue;
		if (!best || q->tier > best->tier || (q->tier == best->tier && q->head_key < best->head_key))
			best = q;
	}
	return best;
}

/* The next slice goes on at the head of NEXT; with NULL, past the last job. */
static void hand_over(const struct walk *w, const struct sch_queue *next)
{
	const struct sch_cycle *c = w->c;
	Mu__Decided *d = w->decision;

	SCH_SET(d, cursor_out, next ? next->head->id : CURSOR_AT_END);
	if (next) {
		SCH_SET(d, cursor_part, (uint32_t)(next - c->queue));
		SCH_SET(d, cursor_tier, next->tier);
		SCH_SET(d, cursor_rank, sch__preempt_rank(c->st, next->head));
		SCH_SET(d, cursor_priority, sch__priority_in(c->st, next->head, next->part));
	}
	d->blocked = mu_arena_alloc(c->arena, sizeof(d->blocked[0]) * 2 * c->queue_count);
	d->seen = mu_arena_alloc(c->arena, c->queue_count * sizeof(d->seen[0]));
	for (uint32_t i = 0; i < c->queue_count; i++) {
		d->seen[d->n_seen++] = c->queue[i].seen_key;
		if (!c->queue[i].blocked)
			continue;
		d->blocked[d->n_blocked++] = i;
		d->blocked[d->n_blocked++] = c->queue[i].blocker ? c->queue[i].blocker->id : 0;
	}
	d->taken = mu_arena_alloc(c->arena, mu_bits_count(&c->named) * sizeof(void *));
	for (uint32_t r = mu_bits_next(&c->named, 0); r != UINT32_MAX; r = mu_bits_next(&c->named, r + 1))
		d->taken[d->n_taken++] = c->st->by_rank[r]->row->name;
}

/* False if the slice has ended within the job. */
static bool pass_head(struct walk *w, struct sch_queue *q)
{
	struct sch_cycle *c = w->c;
	const struct sch_job *job = q->head;
	bool is_unchanged =
	    c->settled && job->reason != REASON_None && !(w->retries && lacks_plan(c, q, job));

	if (job->reason == REASON_None && w->new_jobs)
		w->new_jobs--;
	if (is_unchanged || (!sch__resume_is_expediting(job) && sch__capacity_rules_out(c, q, job))) {
		c->steps++;
		if (q->plans > q->plans_ahead || !sch__queue_is_deep(c, q))
			sch__recall_job(c, q, job);
		return true;
	}
	return sch__visit(c, q, job);
}

/* False if the slice has ended first. */
static bool walk_queues(struct walk *w)
{
	struct sch_cycle *c = w->c;

	for (struct sch_queue *q; (q = next_queue(c)) && (!c->settled || w->new_jobs || w->retries);) {
		if (w->must_wait || sch__cycle_exhausted(c)) {
			hand_over(w, q);
			return false;
		}
		c->at = (struct sch_rank){.key = q->head_key, .tier = q->tier};
		c->at_queue = (uint32_t)(q - c->queue);
		if (c->suspended.count)
			sch__resume_ahead_of(c, &c->at);
		q->seen_key = q->head_key;
		if (!pass_head(w, q)) {
			hand_over(w, q);
			return false;
		}
		q->passed++;
		advance(c, q);
	}
	return true;
}

static void schedule(struct sch_cycle *c, Mu__Decided *decision)
{
	static const struct sch_rank behind_all = {.key = UINT64_MAX};
	struct walk w = {.c = c, .decision = decision};

	c->settled = sch__takes_shortcuts(c->st) && !c->bytes && only_jobs_have_come(c->st);
	sch__expedite_set_aside(c);
	sch__quota_open(c);
	sch__drop_closed_plans(c);
	sch__owners_open(c);
	sch__start_expedited_jobs(c);
	bool has_tried_claims = sch__start_claims(c, true);

	sch__resume_open(c);
	open_queues(c);
	c->setup = c->steps; /* The next slice does all that again. */
	w.must_wait = !sch__serve_owners(c);
	if (!w.must_wait && !has_tried_claims)
		sch__start_claims(c, false);
	if (!w.must_wait)
		c->setup = c->steps;
	sch__drop_refused_plans(c);
	if (c->settled)
		find_new_jobs(&w);
	bool is_at_end = walk_queues(&w);

	/* The plans that the claims had to avoid may be gone. */
	if (c->preemptions.count && !(c->ledger && c->ledger->counts_on_leaving))
		sch__leaving_spare_needless(c, c->leaving->victims.count);
	if (!is_at_end)
		return;
	sch__resume_ahead_of(c, &behind_all);
	if (w.must_wait || !sch__explain_unvisited(c))
		hand_over(&w, NULL);
}

/* ---- the event ---- */

static Mu__Decided *new_decision(const struct sch_state *st, uint32_t budget, struct mu_arena *arena)
{
	const Mu__ClusterRow *cluster = st->cluster;
	Mu__Decided *d = mu_arena_reserve(arena, sizeof(*d));

	mu__decided__init(d);
	SCH_SET(d, basis, cluster->entries);
	SCH_SET(d, now_usec, cluster->now_usec);
	SCH_SET(d, pass, cluster->cursor ? cluster->pass : cluster->pass + 1);
	SCH_SET(d, cursor_in, cluster->cursor);
	SCH_SET(d, planner, SCH_PLANNER_VERSION);
	SCH_SET(d, budget, budget);
	return d;
}

static void write_lists(struct sch_cycle *c, Mu__Decided *d)
{
	SCH_SET(d, steps, c->steps > UINT32_MAX ? UINT32_MAX : (uint32_t)c->steps);
	d->start = (Mu__Start **)c->starts.v;
	d->n_start = c->starts.count;
	d->reason = (Mu__ReasonSet **)c->reasons.v;
	d->n_reason = c->reasons.count;
	d->stop = (Mu__Stop **)c->stops.v;
	d->n_stop = c->stops.count;
	d->preempt = (Mu__Preempt **)c->preemptions.v;
	d->n_preempt = c->preemptions.count;
	d->lost = (Mu__NodeLost **)c->lost.v;
	d->n_lost = c->lost.count;
	d->resume = mu_arena_reserve(c->arena, c->resumed.count * sizeof(d->resume[0]));
	for (; d->n_resume < c->resumed.count; d->n_resume++)
		d->resume[d->n_resume] = ((const struct sch_job *)c->resumed.v[d->n_resume])->id;
	sch__write_plans(c, d);
}

static bool says_something(const Mu__Decided *d)
{
	return d->n_start || d->n_reason || d->n_plan || d->n_stop || d->n_lost || d->n_preempt ||
	       d->n_resume || d->cursor_in || d->cursor_out;
}

void sch_set_shortcuts(const struct sch_state *st, enum sch_shortcuts shortcuts)
{
	st->scratch->shortcuts = shortcuts;
}

int sch_decide(const struct sch_state *st, uint32_t budget_steps, struct mu_arena *arena,
	       Mu__Event **ret_event)
{
	struct sch_cycle c;

	*ret_event = NULL;
	if (!sch_founded(st))
		return 0;
	Mu__Decided *decision = new_decision(st, budget_steps, arena);

	sch__cycle_open(&c, st, budget_steps, arena);
	sch__decide_expiries(&c);
	if (!sch__work_pauses_starts(st))
		schedule(&c, decision);
	write_lists(&c, decision);
	sch__capacity_done(&c);
	sch__cycle_close(&c);
	if (!says_something(decision)) {
		st->scratch->quiet_pos = st->cluster->entries;
		return 0;
	}
	*ret_event = mu_arena_reserve(arena, sizeof(**ret_event));
	mu__event__init(*ret_event);
	(*ret_event)->kind_case = MU__EVENT__KIND_DECIDED;
	(*ret_event)->decided = decision;
	return 0;
}
