/* sched/job/top.c: scontrol top: which of a user's own waiting jobs goes first. Only nice values change, and what
 * one job gains the others that it passes lose: nobody else's place moves. */
#include "sched/record/handlers.h"
#include "sched/job/evolve_job.h"
#include "sched/record/intern.h"
#include "sched/state/precedence.h"
#include "sched/state/queue.h"
#include "sched/record/state.h"

#include <stdlib.h>

enum { NICE_MOST = INT32_MAX - 2 };

/* The same user, partition, account and QOS; in one partition only. */
static bool alike(const struct sch_state *st, const struct sch_job *a, const struct sch_job *b)
{
	bool counts = b->queued || (sch__since(st, SCH_LEVEL_UPDATES) && !b->het_count);

	return b->state == JOB_PENDING && counts && b->priority && b->shape->part_count == 1 &&
	       a->who->uid == b->who->uid && a->shape->part[0] == b->shape->part[0] &&
	       sch__same(sch__text(a->account), sch__text(b->account)) &&
	       sch__same(sch__text(a->qos), sch__text(b->qos));
}

/* No nice value moves a priority that was given by hand. */
static bool fixed(const struct sch_state *st, const struct sch_job *j)
{
	return j->priority_fixed && sch__since(st, SCH_LEVEL_HOLDS);
}

static int64_t clip(int64_t nice)
{
	return nice > NICE_MOST ? NICE_MOST : nice < -NICE_MOST ? -NICE_MOST : nice;
}

/* Its nice value grows by MORE, and its priority follows. */
static void be_nicer(struct sch_ev *ev, struct sch_job *j, int64_t more)
{
	Mu__JobSpec *spec = sch__spec_open(j->spec, ev->arena);
	spec->has_nice = 1;
	spec->nice = (int32_t)clip(spec->nice + more);
	sch__job_renice(ev, j, spec);
}

static int check(struct sch_ev *ev, const struct sch_job *j, struct mu_err *err)
{
	if (!j)
		return sch__refuse(err, MU_EJOBID);
	if (!sch__may_act(ev, j))
		return sch__refuse(err, MU_EPERM);
	if (!ev->author->operator_ && !ev->st->config.user_top)
		return sch__refuse(err, MU_EPERM);
	if (j->state != JOB_PENDING)
		return sch__refuse(err, MU_ENOTPENDING);
	if (fixed(ev->st, j))
		return mu_fail(err, MU_EDISABLED, "%s: the job's priority was set by hand",
			       mu_strerror(MU_EDISABLED));
	if (!alike(ev->st, j, j))
		return mu_fail(err, MU_EDISABLED,
			       "%s: the job is held, or waits in several partitions, or not yet in any",
			       mu_strerror(MU_EDISABLED));
	return 0;
}

struct passing {
	const struct sch_job *job;
	const uint32_t *done; /* jobs that stay ahead */
	size_t done_count;
	struct mu_buf list; /* of the jobs that are passed */
	bool behind_too;
};

static void pass(const struct sch_state *st, struct passing *p, struct sch_job *k)
{
	bool skip = !alike(st, p->job, k) || fixed(st, k);

	for (size_t i = 0; i < p->done_count && !skip; i++)
		skip = p->done[i] == k->id;
	if (!skip)
		mu_buf_add(&p->list, &k, sizeof(k));
}

static void pass_queued(const struct sch_state *st, struct passing *p)
{
	const struct sch_part *part = sch__first_part(st, p->job);
	uint64_t key = 0;

	for (struct sch_job *k = part ? mu_map_next_u64(&part->queue, 0, &key) : NULL; k && k != p->job;
	     k = mu_map_next_u64(&part->queue, key + 1, &key))
		pass(st, p, k);
}

/* Also passes jobs that wait for a begin time or a dependency. The index of names begins with the uid. */
static void pass_all(const struct sch_state *st, struct passing *p)
{
	const struct sch_job *j = p->job;
	const uint8_t *at;
	uint8_t uid[4];
	size_t len;

	mu_put_be32(uid, j->who->uid);
	for (struct sch_job *k = mu_map_seek(&st->named, uid, sizeof(uid), 0, &at, &len);
	     k && k->who->uid == j->who->uid; k = mu_map_seek(&st->named, at, len, 1, &at, &len))
		if (p->behind_too || k->priority > j->priority || (k->priority == j->priority && k->id < j->id))
			pass(st, p, k);
}

/* Of its kind J goes before all that stand before it now, apart from those of DONE. */
static void top(struct sch_ev *ev, struct sch_job *j, const uint32_t *done, size_t done_count)
{
	struct passing passing = {.job = j, .done = done, .done_count = done_count};
	bool all = sch__since(ev->st, SCH_LEVEL_UPDATES);

	(all ? pass_all : pass_queued)(ev->st, &passing);
	size_t count = passing.list.len / sizeof(struct sch_job *);
	struct sch_job **passed = count ? mu_arena_dup(ev->arena, passing.list.data, passing.list.len) : NULL;
	struct sch_job *best = NULL;

	mu_buf_free(&passing.list);
	for (size_t i = 0; i < count; i++)
		best = !best || passed[i]->priority > best->priority ? passed[i] : best;
	if (!count)
		return;
	/* It passes them by the way that it goes up and they go down, half each. */
	int64_t way = (int64_t)best->priority - j->priority + 1, own = way - way / 2;
	be_nicer(ev, j, -own);
	for (size_t i = 0; i < count; i++)
		be_nicer(ev, passed[i], way / 2);
	/* Priorities end at 1. */
	if (all && j->priority <= best->priority)
		be_nicer(ev, j, -((int64_t)best->priority - j->priority + 1));
	else if (!all && sch__queue_key(ev->st, j) > passed[0]->queue_key)
		be_nicer(ev, j, -((int64_t)passed[0]->priority - j->priority + 1));
}

static int64_t least(int64_t a, int64_t b)
{
	return a < b ? a : b;
}

static void set_priority(struct sch_ev *ev, struct sch_job *j, int64_t priority)
{
	priority = priority < 1 ? 1 : priority;
	if (j->priority == 1 && priority > 1) /* Its nice value may reach far below the lowest priority. */
		be_nicer(ev, j, -(int64_t)sch__spec_open(j->spec, ev->arena)->nice);
	if (j->priority != priority)
		be_nicer(ev, j, j->priority - priority);
}

static int highest_first(const void *a, const void *b)
{
	uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
	return (x < y) - (x > y);
}

/* The NAMED jobs, which are alike, take the highest priorities of their kind, in their order. The others go below
 * them, and share the loss of what those gained. So no priority exceeds one that the user already had, except where
 * an operator needs room above the lowest priority. */
static void reorder(struct sch_ev *ev, const uint32_t *named, size_t count)
{
	struct passing p = {.job = sch__job(ev->st, named[0]), .done = named, .done_count = count, .behind_too = true};

	pass_all(ev->st, &p);
	size_t others = p.list.len / sizeof(struct sch_job *);
	struct sch_job **other = (void *)p.list.data;
	uint32_t *priority = mu_arena_alloc(ev->arena, (count + others) * sizeof *priority);
	int64_t ceiling = UINT32_MAX, gained = 0;

	for (size_t i = 0; i < count + others; i++)
		priority[i] = (i < count ? sch__job(ev->st, named[i]) : other[i - count])->priority;
	qsort(priority, count + others, sizeof *priority, highest_first);
	for (size_t i = 0; i < count; i++) {
		struct sch_job *j = sch__job(ev->st, named[i]);
		int64_t target = least(priority[i], ceiling), needed = (int64_t)(count - i) + (others > 0);

		if (target < needed && (ev->author->operator_ || needed <= least(priority[0], ceiling)))
			target = needed;
		gained += target - j->priority;
		set_priority(ev, j, target);
		ceiling = target - 1;
	}
	for (size_t i = 0; i < others; i++)
		set_priority(ev, other[i], least(other[i]->priority - (gained > 0 ? gained / (int64_t)others : 0), ceiling));
	mu_buf_free(&p.list);
}

static void reorder_each_kind(struct sch_ev *ev, const Mu__JobTop *t)
{
	MU_CLEANUP(mu_map_clear) struct mu_map done = {0};
	uint32_t *named = mu_arena_alloc(ev->arena, t->n_job * sizeof *named);

	for (size_t i = 0; i < t->n_job; i++) {
		size_t count = 0;

		for (size_t k = i; k < t->n_job; k++) {
			struct sch_job *j = sch__job(ev->st, t->job[k]);

			if (!mu_map_get_u64(&done, j->id) && alike(ev->st, sch__job(ev->st, t->job[i]), j)) {
				mu_map_put_u64(&done, j->id, j);
				named[count++] = j->id;
			}
		}
		if (count)
			reorder(ev, named, count);
	}
}

int sch__evolve_job_top(struct sch_ev *ev)
{
	const Mu__JobTop *t = ev->event->job_top;
	ev->job = t->n_job ? t->job[0] : 0;
	if (!t->n_job || t->n_job > SCH_TOP_MAX)
		return mu_fail(&ev->err, t->n_job ? MU_ELIMIT : MU_EJOBID,
			       "Between 1 and %u jobs may be named", SCH_TOP_MAX);
	for (size_t i = 0; i < t->n_job; i++) {
		int rc = check(ev, sch__job(ev->st, t->job[i]), &ev->err);
		if (rc)
			return rc;
	}
	if (sch__since(ev->st, SCH_LEVEL_COMMANDS)) {
		reorder_each_kind(ev, t);
		return 0;
	}
	for (size_t i = 0; i < t->n_job; i++)
		top(ev, sch__job(ev->st, t->job[i]), t->job, i);
	return 0;
}
