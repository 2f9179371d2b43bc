/* sched/state/idle_mark.c: see idle_mark.h. */
#include "sched/state/idle_mark.h"

#include "proto/base/min_max.h"
#include "sched/state/cluster.h"
#include "sched/state/digest.h"
#include "sched/state/het_lookup.h"
#include "sched/state/queue.h"
#include "sched/state/room.h"

static bool may_change(const struct sch_job *j)
{
	return j && sch__lives(j) && !j->run->preempt_end_usec;
}

static void end_wanted_period(Mu__IdleGpus *idle, int64_t now_usec)
{
	uint64_t sec = (uint64_t)(MU_MAX(now_usec - idle->wanted_usec, 0) / SCH_USEC);
	uint64_t sum = idle->wanted_gpu_sec + idle->wanted_gpus * sec;

	SCH_SET(idle, wanted_gpu_sec, sum);
	SCH_SET(idle, wanted_usec, 0);
	SCH_SET(idle, wanted_gpus, 0);
}

/* Gives all components of J the first four fields of MARK. */
static void set_mark(struct sch_ev *ev, const struct sch_job *j, Mu__IdleGpus mark)
{
	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		struct sch_job *part = sch__het_part(ev->st, j, k);

		if (!may_change(part) || (!mark.mark_usec && !part->run->idle_gpus.mark_usec))
			continue;
		Mu__IdleGpus *idle = &part->run->idle_gpus;

		if (!idle->base.descriptor)
			mu__idle_gpus__init(idle);
		end_wanted_period(idle, ev->now);
		SCH_SET(idle, mark_usec, mark.mark_usec);
		SCH_SET(idle, idle_sec, mark.idle_sec);
		SCH_SET(idle, report_only, mark.report_only);
		SCH_SET(idle, warning_over, mark.warning_over);
		sch__touch(ev->st, &part->rec);
		sch__wake(ev->st);
	}
}

static void lift_mark(struct sch_ev *ev, const struct sch_job *j)
{
	set_mark(ev, j, (Mu__IdleGpus)MU__IDLE_GPUS__INIT);
}

static void store_report(struct sch_ev *ev, struct sch_job *j, struct sch_alloc *a, uint32_t idle_sec)
{
	if (!a || a->idle_gpu_sec == idle_sec || !may_change(j) || sch__is_left(j, a))
		return;
	a->idle_gpu_sec = idle_sec;
	sch__idle_gpus_index(ev->st, j);
	sch__touch(ev->st, &j->rec);
	if (a->node) /* Its order changes, also if the job is wide. */
		sch__touch(ev->st, &a->node->rec);
	lift_mark(ev, j);
	if (sch__idle_gpus_reported_sec(ev->st, j))
		sch__wake(ev->st);
}

void sch__idle_gpus_reported(struct sch_ev *ev, struct sch_job *j, struct sch_alloc *a,
			     const Mu__IdleGpuReport *report)
{
	if (!report || !sch__since(ev->st, SCH_LEVEL_IDLE_GPUS))
		return;
	store_report(ev, j, a, report->idle_sec);
	Mu__IdleGpus mark = j->run->idle_gpus;
	bool is_about_mark = mark.mark_usec && report->warned_mark_usec == mark.mark_usec;

	if (!is_about_mark || mark.warning_over || a != j->run->alloc || j->het_offset)
		return;
	mark.warning_over = true;
	set_mark(ev, j, mark);
}

void sch__idle_gpus_forget_node(struct sch_ev *ev, const struct sch_node *n)
{
	for (uint32_t i = 0; i < n->hold_count; i++)
		store_report(ev, n->hold[i].job, sch__alloc_on(n->hold[i].job, n->hold[i].attempt, n), 0);
}

void sch__idle_gpus_forget_all(struct sch_ev *ev)
{
	uint64_t id = 0;

	for (struct sch_job *j; (j = mu_map_next_u64(&ev->st->idle_gpus, id + 1, &id));)
		for (uint32_t i = 0; i < j->run->alloc_count; i++)
			store_report(ev, j, &j->run->alloc[i], 0);
}

uint32_t sch__idle_gpus_reported_sec(const struct sch_state *st, const struct sch_job *j)
{
	uint32_t sec = UINT32_MAX;

	for (uint32_t k = 0; sec && k < sch__het_size(j); k++) {
		const struct sch_job *part = sch__het_part(st, j, k);

		if (!part || !sch__lives(part))
			continue;
		if (part->state == JOB_SUSPENDED)
			return 0;
		for (uint32_t i = 0; sec && i < part->run->alloc_count; i++)
			sec = MU_MIN(sec, part->run->alloc[i].idle_gpu_sec);
	}
	return sec;
}

static void store_wanted(struct sch_ev *ev, struct sch_job *j, const Mu__IdleGpuDecision *decision)
{
	Mu__IdleGpus *idle = &j->run->idle_gpus;

	if (!idle->warning_over)
		return;
	end_wanted_period(idle, ev->now);
	sch__touch(ev->st, &j->rec);
	if (decision->action != MU__IDLE_GPU_DECISION__ACTION__WANTED)
		return;
	SCH_SET(idle, wanted_usec, ev->now);
	SCH_SET(idle, wanted_gpus, decision->wanted_gpus);
	if (!idle->first_wanted_usec)
		SCH_SET(idle, first_wanted_usec, ev->now);
}

void sch__idle_gpus_decided(struct sch_ev *ev, const Mu__IdleGpuDecision *decision)
{
	struct sch_job *j = sch__job(ev->st, decision->job);
	Mu__IdleGpus mark = {
	    .mark_usec = ev->now, .idle_sec = decision->idle_sec, .report_only = decision->report_only};

	if (!may_change(j) || j->attempt != decision->attempt)
		return;
	if (decision->action == MU__IDLE_GPU_DECISION__ACTION__LIFT)
		lift_mark(ev, j);
	else if (decision->action != MU__IDLE_GPU_DECISION__ACTION__MARK)
		store_wanted(ev, j, decision);
	else if (sch__idle_gpus_reported_sec(ev->st, j))
		set_mark(ev, j, mark);
}
