/* sched/job/top.c: scontrol top: which of a user's own waiting jobs goes first. Only nice values change, and what
 * one job gains the others that it passes lose: nobody else's place moves. */
#include "sched/record/handlers.h"
#include "sched/job/evolve_job.h"
#include "sched/record/intern.h"
#include "sched/state/precedence.h"
#include "sched/state/queue.h"
#include "sched/record/state.h"
#include "sched/job/top.h"
#include "sched/state/work.h"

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
	sch__work_spend(ev->st, SCH_COST_CHANGE + sch__job_cost(j));
}

/* Why J, which is pending, has no place among its owner's jobs. Replies are stored, so earlier levels keep their text. */
static const char *why_not_alike(const struct sch_state *st, const struct sch_job *j)
{
	if (!sch__since(st, SCH_LEVEL_PLAIN_REFUSALS))
		return "the job is held, or waits in several partitions, or not yet in any";
	if (!j->priority)
		return "the job is held; run scontrol release first";
	if (j->shape->part_count != 1)
		return "the job is pending in several partitions; choose one with scontrol update Partition=";
	return "a heterogeneous job can be moved only through its first component, once it is eligible";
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
	if (j->priority_fixed)
		return mu_fail(err, MU_EDISABLED, "%s: the job's priority was set by hand",
			       mu_strerror(MU_EDISABLED));
	if (!alike(ev->st, j, j))
		return mu_fail(err, MU_EDISABLED, "%s: %s", mu_strerror(MU_EDISABLED), why_not_alike(ev->st, j));
	return 0;
}

struct passing {
	const struct sch_job *job;
	const uint32_t *done; /* jobs that stay ahead */
	size_t done_count;
	struct mu_buf list; /* of the jobs that are passed */
};

static void pass(const struct sch_state *st, struct passing *p, struct sch_job *k)
{
	bool skip = !alike(st, p->job, k) || k->priority_fixed;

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
	struct sch_packed_walk at;
	uint8_t uid[4];

	mu_put_be32(uid, j->who->uid);
	for (struct sch_job *k = sch__packed_seek(&st->named, uid, sizeof(uid), false, &at);
	     k && k->who->uid == j->who->uid; k = sch__packed_next(&at))
		if (k->priority > j->priority || (k->priority == j->priority && k->id < j->id))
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

/* The named jobs, which are alike, take the highest priorities of their kind, in their order. The others go below
 * them, and share the loss of what those gained. So no priority exceeds one that the user already had, except where
 * an operator needs room above the lowest priority.
 *
 * That takes two walks over the user's jobs: one finds those priorities, and one lowers the others. */
enum { PHASE_FIND, PHASE_LOWER };

static bool is_named(const Mu__JobTop *t, uint32_t id)
{
	for (size_t i = 0; i < t->n_job; i++)
		if (t->job[i] == id)
			return true;
	return false;
}

/* Keeps the highest COUNT priorities in ROW, in descending order. ROW has room for one more. */
static void note_priority(Mu__WorkRow *row, size_t count, uint32_t priority)
{
	size_t at = row->n_highest;

	for (; at > 0 && row->highest[at - 1] < priority; at--)
		row->highest[at] = row->highest[at - 1];
	row->highest[at] = priority;
	if (row->n_highest < count)
		row->n_highest++;
}

/* Walks on over the other jobs of MODEL's kind. False if the budget ran out. */
static bool walk_others(struct sch_ev *ev, const Mu__JobTop *t, const struct sch_job *model, Mu__WorkRow *row)
{
	const struct sch_state *st = ev->st;
	const uint8_t *key = row->after_key.data;
	size_t len = row->after_key.len;
	uint8_t uid[4];

	mu_put_be32(uid, model->who->uid);
	if (!len) {
		key = uid;
		len = sizeof(uid);
	}
	while (sch__work_left(st)) {
		struct sch_packed_walk at;
		struct sch_job *k = sch__packed_seek(&st->named, key, len, true, &at);

		if (!k || k->who->uid != model->who->uid) {
			row->has_after_key = false;
			row->after_key.len = 0;
			return true;
		}
		key = at.key;
		len = SCH_NAME_KEY_BYTES;
		sch__work_spend(ev->st, SCH_COST_VISIT);
		if (!alike(st, model, k) || k->priority_fixed || is_named(t, k->id))
			continue;
		if (row->phase == PHASE_FIND) {
			note_priority(row, t->n_job, k->priority);
			SCH_SET(row, others, row->others + 1);
			SCH_SET(row, left, row->others);
		} else {
			set_priority(ev, k, least(k->priority - row->loss, row->ceiling));
			SCH_SET(row, left, row->left ? row->left - 1 : 0);
		}
	}
	row->has_after_key = true;
	row->after_key = (ProtobufCBinaryData){len, mu_arena_dup(ev->arena, key, len)};
	return false;
}

/* Since an earlier slice, some of the named jobs may have started or been held. False if all have. */
static bool raise_named(struct sch_ev *ev, const Mu__JobTop *t, const struct sch_job *model, Mu__WorkRow *row)
{
	struct sch_job **named = mu_arena_alloc(ev->arena, t->n_job * sizeof(struct sch_job *));
	int64_t ceiling = UINT32_MAX, gained = 0;
	size_t count = 0;

	for (size_t i = 0; i < t->n_job; i++) {
		struct sch_job *j = sch__job(ev->st, t->job[i]);

		if (!j || !alike(ev->st, model, j) || j->priority_fixed)
			continue;
		named[count++] = j;
		note_priority(row, t->n_job, j->priority);
	}
	for (size_t i = 0; i < count; i++) {
		int64_t target = least(row->highest[i], ceiling);
		int64_t needed = (int64_t)(count - i) + (row->others ? 1 : 0);

		if (target < needed && (ev->author->operator_ || needed <= least(row->highest[0], ceiling)))
			target = needed;
		gained += target - named[i]->priority;
		set_priority(ev, named[i], target);
		ceiling = target - 1;
	}
	SCH_SET(row, ceiling, ceiling);
	SCH_SET(row, loss, gained > 0 && row->others ? gained / row->others : 0);
	return count > 0;
}

static bool reorder_some(struct sch_ev *ev, const Mu__JobTop *t, Mu__WorkRow *row)
{
	uint32_t *highest = mu_arena_alloc(ev->arena, (row->n_highest + t->n_job + 1) * sizeof(highest[0]));
	const struct sch_job *model = NULL;

	for (size_t i = 0; i < t->n_job && !model; i++)
		model = sch__job(ev->st, t->job[i]);
	if (!model)
		return true;
	if (row->n_highest)
		memcpy(highest, row->highest, row->n_highest * sizeof(highest[0]));
	row->highest = highest;
	if (row->phase == PHASE_FIND) {
		if (!walk_others(ev, t, model, row))
			return false;
		if (!raise_named(ev, t, model, row))
			return true;
		SCH_SET(row, phase, PHASE_LOWER);
	}
	return walk_others(ev, t, model, row);
}

bool sch__top_slice(struct sch_ev *ev, Mu__WorkRow *row)
{
	return reorder_some(ev, ev->event->job_top, row);
}

static void reorder(struct sch_ev *ev, uint32_t *named, size_t count)
{
	Mu__WorkRow row = sch__work_of_user(MU__WORK_KIND__WORK_TOP, ev->author->uid);
	Mu__Event event = *ev->event;
	Mu__JobTop of_one_kind = MU__JOB_TOP__INIT;

	of_one_kind.job = named;
	of_one_kind.n_job = count;
	if (reorder_some(ev, &of_one_kind, &row))
		return;
	event.job_top = &of_one_kind;
	SCH_SET(&row, job, ev->job);
	sch__work_keep_event(ev, &event, &row);
	sch__work_add(ev->st, &row);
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
