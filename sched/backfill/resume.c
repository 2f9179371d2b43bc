/* sched/backfill/resume.c: see resume.h. */
#include "sched/backfill/resume.h"

#include "proto/base/min_max.h"
#include "sched/job/preempt.h"
#include "sched/select/company.h"
#include "sched/select/need.h"
#include "sched/select/share_timeline.h"
#include "sched/state/account.h"
#include "sched/state/het_lookup.h"
#include "sched/state/plan.h"
#include "sched/state/precedence.h"
#include "sched/state/queue.h"
#include "sched/state/room.h"
#include "sched/state/rows_job.h"
#include "sched/state/share.h"

enum { HAD_WHOLE_NODE = 2 }; /* a value of sch_alloc.parked */
enum { KEY_BYTES = 24 };

static const struct sch_part *partition_of(const struct sch_cycle *c, const struct sch_job *job)
{
	return sch__part(c->st, sch__text(job->partition));
}

/* The place at which JOB is tried. Where a higher priority alone may preempt it, that is its own. */
static struct sch_rank rank_of(const struct sch_cycle *c, const struct sch_job *job)
{
	const struct sch_state *st = c->st;
	const struct sch_job *leader = sch__het_leader(st, job);
	struct sch_rank rank = sch__rank(st, job, partition_of(c, job));
	bool priority_preempts =
	    st->config.preempt_by == SCH_BY_QOS &&
	    (!st->accounts.ranked || sch__preempt_within(st, sch__qos(st, sch__text(job->qos))));

	if (!priority_preempts)
		rank.key = sch__first_key_of_rank(st, leader ? leader : job);
	return rank;
}

/* The components of a heterogeneous job have one entry. */
static void add_suspended(struct sch_cycle *c, const struct sch_job *job)
{
	struct sch_ranked_job entry = {rank_of(c, job), job, partition_of(c, job)};
	uint8_t key[KEY_BYTES];

	mu_put_be32(key, UINT32_MAX - entry.rank.tier);
	mu_put_be64(key + 4, entry.rank.key);
	mu_put_be64(key + 12, sch__rank(c->st, job, entry.part).key);
	mu_put_be32(key + 20, sch__plan_group(job));
	if (!mu_map_get(&c->suspended.jobs, key, sizeof key))
		mu_map_put(&c->suspended.jobs, key, sizeof key, mu_arena_dup(c->arena, &entry, sizeof entry));
	c->steps++;
}

void sch__list_suspended(struct sch_cycle *c)
{
	struct mu_map_walk walk;
	uint64_t id = 0;

	mu_map_walk_from_u64(&walk, &c->st->stopped, 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &id));)
		add_suspended(c, job);
}

static void add_new_victims(struct sch_cycle *c)
{
	for (; c->suspended.preemptions < c->decision.preemptions.count; c->suspended.preemptions++) {
		const Mu__Preempt *order = c->decision.preemptions.v[c->suspended.preemptions];

		if (order->how == SCH_PREEMPT_SUSPEND)
			add_suspended(c, sch__job(c->st, order->job));
	}
}

static bool is_held(const struct sch_alloc *a)
{
	return !a->released && !a->lost;
}

static int64_t time_run(const struct sch_job *job)
{
	return job->run->suspend_usec - sch__run_since(job);
}

/* Whether the jobs and plans of WINDOW tolerate it. Alone in its partition, it may exceed a limit that was lowered. */
static bool is_welcome(const struct sch_need *need, const struct sch_overlay *window,
		       const struct sch_alloc *a)
{
	struct sch_company company;

	sch__company(need, window, a->node, &company);
	bool is_within_limits = a->cpus - a->idle_cpus <= sch__cpu_cap(need, a->node, company.part_cpus) &&
				sch__sockets_keep(need, window, a->node, &a->cpu);

	return sch__welcome(need, &company) && (is_within_limits || !company.part_cpus);
}

static bool is_free_of_plans(struct sch_cycle *c, const struct sch_job *job, const struct sch_need *need,
			     const struct sch_alloc *a)
{
	struct sch_view view = sch__view(c->st, job, partition_of(c, job), NULL);
	int64_t left = sch__length(job->time_limit_sec) - time_run(job);
	struct sch_overlay window =
	    sch__line_window(sch__cycle_line(c), &view, c->now_usec, c->now_usec + (left > 0 ? left : 1));

	view.rank = rank_of(c, job);
	view.plans = SCH_SEE_AHEAD; /* Plans behind it did not count on its CPUs. */
	window.share = sch__share_look_held(c->st, a);
	const struct sch_room *room = sch__line_room(&window, a->node);

	return !room->exclusive && room->cpus + mu_bits_count(&a->cpu) <= a->node->row->cpus &&
	       !(a->parked == HAD_WHOLE_NODE && room->jobs) && is_welcome(need, &window, a);
}

/* Adds the nodes or blocks of JOB to WANTED. Sets *IS_KEPT_OUT if its CPUs on a node are free but it is not welcome. */
static bool has_room(struct sch_cycle *c, const struct sch_job *job, struct mu_bits *wanted,
		     bool *is_kept_out)
{
	bool plans_bind = (c->st->config.backfill || c->has_claims) && (c->line || c->st->plans.count);
	bool fits = true;
	struct sch_need need;

	sch__need(c->st, job->shape, partition_of(c, job), job->who->uid, &need);
	const struct sch_topology *t = need.topology;
	for (const struct sch_alloc *a = job->run->alloc; a < job->run->alloc + job->run->alloc_count;
	     a++, c->steps++) {
		if (!is_held(a))
			continue;
		bool has_cpus = sch__room_parks(c->st, sch__overlay_see(&c->overlay, a->node), a);

		*is_kept_out = *is_kept_out || (has_cpus && !is_welcome(&need, &c->overlay, a));
		fits = fits && has_cpus && !*is_kept_out;
		if (fits && plans_bind && sch__cycle_line(c)->plan_count)
			fits = is_free_of_plans(c, job, &need, a);
		mu_bits_set(wanted, a->node->rank);
		if (need.own_blocks && t->leaf[a->node->rank] <= t->switch_count)
			mu_bits_or(wanted, &t->switches[t->leaf[a->node->rank] - 1].nodes);
	}
	return fits;
}

struct resumed_alloc {
	struct sch_room *room;
	const struct sch_alloc *alloc;
};

static void give_cpus_back(void *arg)
{
	const struct resumed_alloc *resumed = arg;
	struct sch_alloc unparked = *resumed->alloc;

	unparked.parked = 0;
	sch__room_park(resumed->room, unparked.node, &unparked, resumed->alloc->parked == HAD_WHOLE_NODE);
}

static void take_cpus(struct sch_cycle *c, const struct sch_job *job)
{
	for (const struct sch_alloc *a = job->run->alloc; a < job->run->alloc + job->run->alloc_count; a++) {
		if (!is_held(a))
			continue;
		struct resumed_alloc resumed = {sch__overlay_own(&c->overlay, a->node, c->arena), a};

		sch__room_unpark(resumed.room, a->node, a, a->parked == HAD_WHOLE_NODE);
		sch__journal_add(&c->journal, give_cpus_back, &resumed, sizeof resumed);
	}
}

/* Component K of JOB, if it is suspended. */
static struct sch_job *suspended_part(const struct sch_cycle *c, const struct sch_job *job, uint32_t k)
{
	struct sch_job *component = sch__het_part(c->st, job, k);

	return component && mu_map_get_u64(&c->st->stopped, component->id) ? component : NULL;
}

/* Components go on together, and may have CPUs that both would share. If the jobs on a node keep JOB out, later ones
 * could do so for ever, so its nodes are closed to them. */
static bool check_room_or_hold(struct sch_cycle *c, const struct sch_job *job)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits wanted = {0};
	size_t trial = sch__journal_begin(&c->journal);
	bool fits = true, is_kept_out = false;

	for (uint32_t k = 0; k < sch__het_size(job); k++) {
		const struct sch_job *component = suspended_part(c, job, k);

		fits = (!component || has_room(c, component, &wanted, &is_kept_out)) && fits;
		if (component && fits)
			take_cpus(c, component);
	}
	sch__journal_rollback(&c->journal, trial);
	if (is_kept_out) {
		mu_bits_andnot(&c->available, &wanted);
		mu_bits_or(&c->held_for_suspended, &wanted);
	}
	return fits;
}

static void resume(struct sch_cycle *c, const struct sch_job *job)
{
	const struct sch_part *part = partition_of(c, job);
	int64_t end = c->now_usec - time_run(job) + sch__span(job->time_limit_sec);

	take_cpus(c, job);
	for (const struct sch_alloc *a = job->run->alloc; a < job->run->alloc + job->run->alloc_count; a++) {
		if (!is_held(a))
			continue;
		if (sch__room_full(sch__overlay_see(&c->overlay, a->node), a->node))
			mu_bits_clear(&c->available, a->node->rank);
		sch__guest_add(&c->overlay, a->node, job, part, &a->cpu, c->arena);
		sch__line_ends(sch__cycle_line(c), a->node, job, part, sch__alloc_row(a, c->arena),
			       a->parked == HAD_WHOLE_NODE, end);
	}
	sch__notes(c, job->id)->is_taken = true;
}

/* When JOB is expected to end, if it goes on once its preemptor has ended. That does not move with every cycle. */
static int64_t expected_end(const struct sch_cycle *c, const struct sch_job *job)
{
	const struct sch_job *by = sch__job(c->st, job->run->preempted_by);
	int64_t resolution = MU_MAX(c->st->config.bf_resolution_usec, SCH_USEC);
	int64_t from = (c->now_usec / resolution + 1) * resolution;

	if (job->state == JOB_RUNNING) /* This slice suspends it, and the next cycle knows more. */
		return MU_MAX(from, sch__line_end_usec(job));
	if (by && by->state == JOB_RUNNING)
		from = MU_MAX(from, sch__line_end_usec(by));
	return from + MU_MAX(sch__span(job->time_limit_sec) - time_run(job), 0);
}

struct sch_kept_cpus {
	struct sch_kept_cpus *next;
	struct sch_alloc alloc; /* nothing but CPUs */
};

/* Takes the free CPUs of A until END_USEC. */
static void keep_free_cpus(struct sch_cycle *c, const struct sch_job *job, const struct sch_alloc *a,
			   int64_t end_usec)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits cpus = {0};
	const struct sch_room *now = sch__overlay_see(&c->overlay, a->node);

	sch__share_free_cpus(c->st, now, a, &cpus);
	if (now->exclusive || !mu_bits_count(&cpus))
		return;
	struct sch_line *line = sch__cycle_line(c);
	struct sch_room *room = sch__overlay_own(&c->overlay, a->node, c->arena);
	struct sch_job_notes *notes = sch__notes(c, job->id);
	struct sch_kept_cpus *kept = mu_arena_alloc(c->arena, sizeof(*kept));

	kept->alloc = (struct sch_alloc){
	    .name = a->name, .node = a->node, .cpus = mu_bits_count(&cpus), .share = a->share};
	kept->alloc.cpu =
	    (struct mu_bits){mu_arena_dup(c->arena, cpus.word, cpus.words * sizeof(*cpus.word)), cpus.words};
	kept->next = notes->kept_cpus;
	notes->kept_cpus = kept;
	sch__room_take(room, a->node, &kept->alloc, false);
	if (sch__room_full(room, a->node))
		mu_bits_clear(&c->available, a->node->rank);
	sch__guest_add(&c->overlay, a->node, job, partition_of(c, job), &kept->alloc.cpu, c->arena);
	sch__line_ends(line, a->node, job, partition_of(c, job), sch__alloc_row(&kept->alloc, c->arena),
		       false, end_usec);
}

void sch__lift_kept_cpus(struct sch_cycle *c, const struct sch_job *job, bool out)
{
	for (const struct sch_kept_cpus *kept = sch__read_notes(c, job->id)->kept_cpus; kept;
	     kept = kept->next) {
		struct sch_room *room = sch__overlay_own(&c->overlay, kept->alloc.node, c->arena);

		if (out)
			sch__room_give(room, kept->alloc.node, &kept->alloc, false);
		else
			sch__room_take(room, kept->alloc.node, &kept->alloc, false);
	}
}

static void keep_cpus(struct sch_cycle *c, const struct sch_job *job)
{
	for (uint32_t k = 0; k < sch__het_size(job); k++) {
		const struct sch_job *component = sch__het_part(c->st, job, k);

		if (!component)
			continue;
		bool is_new_victim = component->state == JOB_RUNNING && job->state == JOB_RUNNING;

		if (!is_new_victim && !suspended_part(c, job, k))
			continue;
		const struct sch_run *run = component->run;
		int64_t end_usec = expected_end(c, component);

		for (uint32_t i = 0; i < run->alloc_count; i++, c->steps++)
			if (is_held(&run->alloc[i]))
				keep_free_cpus(c, component, &run->alloc[i], end_usec);
	}
}

static void resume_components(struct sch_cycle *c, const struct sch_job *job)
{
	for (uint32_t k = 0; k < sch__het_size(job); k++)
		if (suspended_part(c, job, k))
			resume(c, suspended_part(c, job, k));
	sch__decision_add(c, &c->decision.resumed, (void *)job, 5, 1 + job->run->alloc_count);
	sch__line_forget(sch__cycle_line(c));
	c->settled = false;
}

static void resume_or_keep_cpus(struct sch_cycle *c, const struct sch_job *job)
{
	bool is_new_victim = job->state == JOB_RUNNING;

	if (!is_new_victim && sch__read_notes(c, job->id)->is_taken) /* It is being ended. */
		return;
	if (!is_new_victim && !c->suspended.only_keep_cpus && check_room_or_hold(c, job))
		resume_components(c, job);
	else
		keep_cpus(c, job);
	c->load_version++;
	c->charge_version++;
}

void sch__resume_ahead_of(struct sch_cycle *c, const struct sch_rank *rank)
{
	uint64_t budgeted = c->steps - c->setup;

	add_new_victims(c);
	while (c->suspended.jobs.count) {
		const uint8_t *first = NULL;
		uint8_t key[KEY_BYTES];
		const struct sch_ranked_job *next =
		    mu_map_seek(&c->suspended.jobs, NULL, 0, 0, &first, &(size_t){0});

		if (!sch__is_ahead(&next->rank, rank))
			break;
		memcpy(key, first, sizeof key);
		mu_map_del(&c->suspended.jobs, key, sizeof key);
		resume_or_keep_cpus(c, next->job);
	}
	c->setup = c->steps - budgeted; /* Every slice tries them again. */
}
