/* sched/backfill/overruns.c: see overruns.h. */
#include "sched/backfill/overruns.h"

#include "sched/backfill/request.h"
#include "sched/state/queue.h"

enum { LOOKS_PER_STEP = 4 };

static bool allows_overruns(const struct sch_state *st)
{
	for (uint32_t i = 0; i < st->part_count; i++)
		if (sch__part_over_time_sec(st, st->part[i]))
			return true;
	return false;
}

static bool is_leaving(const struct sch_cycle *c, const struct sch_overruns *o, const struct sch_line_end *e)
{
	const struct sch_job *job = e->job;
	uint32_t group = sch__plan_group(job);

	if (job->state == JOB_PENDING) /* It starts in this slice, unless its earlier run is ending. */
		return e->at_usec <= c->now_usec;
	if (job->state == JOB_SUSPENDED) /* It may be resumed in this slice. */
		return false;
	return job->state != JOB_RUNNING || job->run->preempt_end_usec || job->run->reclaim.due_usec ||
	       (group != o->staying->id && mu_map_get_u64(&c->preempted, group));
}

/* The time to which E has to move, or 0 if it stays. */
static int64_t late_end(const struct sch_cycle *c, const struct sch_overruns *o, const struct sch_line_end *e)
{
	if (e->out || !e->job || e->at_usec > o->until_usec || is_leaving(c, o, e))
		return 0;
	int64_t late = e->at_usec + sch__part_over_time_sec(c->st, e->part) * SCH_USEC;
	int64_t reservation_end = e->job->state == JOB_RUNNING ? e->job->run->resv_end_usec : 0;

	if (reservation_end && reservation_end < late)
		late = reservation_end;
	return late > e->at_usec ? late : 0;
}

/* Returns the number of ends that it looked at. */
static uint64_t assume_on(struct sch_cycle *c, struct sch_overruns *o, const struct sch_node *n)
{
	const struct sch_line_end *first = c->line->ends[n->rank];
	uint64_t looks = 0;

	/* Most nodes have no such job, and their ends need not be copied. */
	for (; sch__any_end_by(first, o->until_usec) && !late_end(c, o, first); first = first->next)
		looks++;
	if (!sch__any_end_by(first, o->until_usec))
		return looks;
	for (struct sch_line_end *e = sch__line_own_ends(c->line, n); e; e = e->next, looks++) {
		int64_t late = late_end(c, o, e);

		if (late)
			o->moved = sch__assume_late_end(c->line, n, e, late, o->moved);
	}
	return looks;
}

void sch__overruns_assume(struct sch_cycle *c, struct sch_overruns *o, const struct mu_bits *nodes)
{
	const struct sch_moved_end *before = o->moved;
	uint64_t looks = 0;

	if (!allows_overruns(c->st))
		return;
	for (uint32_t rank = mu_bits_next(nodes, 0); rank != UINT32_MAX;
	     rank = mu_bits_next(nodes, rank + 1)) {
		if (mu_bits_test(&o->examined, rank))
			continue;
		mu_bits_set(&o->examined, rank);
		looks += 1 + assume_on(c, o, c->st->by_rank[rank]);
	}
	c->steps += looks / LOOKS_PER_STEP;
	if (o->moved != before)
		sch__line_forget(c->line);
}

void sch__overruns_undo(struct sch_cycle *c, struct sch_overruns *o)
{
	sch__restore_ends(c->line, o->moved);
	mu_bits_free(&o->examined);
}
