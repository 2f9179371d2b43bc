/* sched/job/gpu_idle.c: see gpu_idle.h. */
#include "sched/job/gpu_idle.h"

#include "proto/value/signals.h"
#include "sched/job/evolve_job.h"
#include "sched/record/gpu_record.h"
#include "sched/record/intern.h"
#include "sched/record/signals.h"
#include "sched/state/digest.h"
#include "sched/state/het_lookup.h"
#include "sched/state/recovery.h"

enum { REPORT_MAX_BYTES = 32768 };

/* Nodes that the run has given back count too. */
static bool has_been_busy(const struct sch_run *run)
{
	for (uint32_t i = 0; i < run->gpu_usage_count; i++)
		for (size_t g = 0; g < run->gpu_usage[i]->n_gpu; g++)
			if (run->gpu_usage[i]->gpu[g]->percent_sec)
				return true;
	return false;
}

bool sch__gpus_hang(const struct sch_state *st, const struct sch_job *j)
{
	bool was_busy = false, has_gpus = false;

	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		const struct sch_job *part = sch__het_part(st, j, k);

		if (!part || !sch__lives(part))
			continue;
		if (part->state != JOB_RUNNING || part->run->stopped || part->run->preempt_end_usec)
			return false;
		for (uint32_t i = 0; i < part->run->alloc_count; i++) {
			const struct sch_alloc *a = &part->run->alloc[i];
			const Mu__NodeGpuUsage *usage = sch__gpu_record(part->run, a->name->text);

			if (!sch__alloc_has_gpus(a))
				continue;
			if (!usage || !usage->idle_too_long)
				return false;
			has_gpus = true;
		}
		was_busy = was_busy || has_been_busy(part->run);
	}
	return has_gpus && was_busy;
}

static void send_signal(struct sch_ev *ev, const struct sch_job *j, const Mu__JobSpec *spec)
{
	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		struct sch_job *part = sch__het_part(ev->st, j, k);

		if (!part || !sch__lives(part))
			continue;
		sch__signal_send(ev, part->run, spec->gpu_idle_signal,
				 spec->gpu_idle_batch ? MU_SIGNAL_BATCH_ONLY : 0, NULL);
		sch__touch(ev->st, &part->rec);
	}
}

static void act_on_hang(struct sch_ev *ev, struct sch_job *j)
{
	const Mu__JobSpec *spec = j && sch__lives(j) ? sch__spec_open(j->spec, ev->arena) : NULL;

	if (!spec || !spec->gpu_idle_sec)
		return;
	sch__fault_note(ev->st, j, MU__FAULT_KIND__FAULT_HANG, NULL,
			mu_arena_printf(ev->arena, "GPUs idle for %u s", spec->gpu_idle_sec));
	if (spec->gpu_idle_signal) {
		send_signal(ev, j, spec);
		return;
	}
	/* The option asks for a requeue even under JobRequeue=0, but scontrol may have forbidden it since. */
	j->requeue_after = !spec->has_requeue || spec->requeue;
	sch__job_ending(ev, j, j->requeue_after ? JOB_REQUEUED : JOB_FAILED);
}

void sch__gpu_idle_act(struct sch_ev *ev, const struct sch_job *j)
{
	if (sch__gpus_hang(ev->st, j))
		act_on_hang(ev, sch__het_part(ev->st, j, 0));
}

/* Whether J is a component that ends alone. It may have had the last busy GPUs. */
static bool ends_alone(const struct sch_state *st, const struct sch_job *j)
{
	const struct sch_job *first = sch__het_part(st, j, 0);

	return j->state == JOB_COMPLETING && first && sch__lives(first) && !first->run->recovery.fault;
}

static void forget_hang(struct sch_state *st, const struct sch_job *j)
{
	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		struct sch_job *part = sch__het_part(st, j, k);

		if (part && part->state == JOB_RUNNING && sch__fault_is(part, MU__FAULT_KIND__FAULT_HANG)) {
			sch__fault_forget(&part->run->recovery);
			sch__touch(st, &part->rec);
		}
	}
}

void sch__gpu_usage_reported(struct sch_ev *ev, struct sch_job *j, const struct sch_node *n,
			     const Mu__NodeGpuUsage *usage)
{
	if (!usage || !sch__since(ev->st, SCH_LEVEL_GPU_USAGE) ||
	    !(sch__lives(j) || j->state == JOB_COMPLETING))
		return;
	const Mu__NodeGpuUsage *old = sch__gpu_record(j->run, n->row->name);

	if ((old && old->elapsed_sec > usage->elapsed_sec) ||
	    mu__node_gpu_usage__get_packed_size(usage) > REPORT_MAX_BYTES)
		return;
	bool became_idle = usage->idle_too_long && !(old && old->idle_too_long);
	Mu__NodeGpuUsage named = *usage;

	if (old && old->idle_too_long && !usage->idle_too_long)
		forget_hang(ev->st, j);
	named.node = n->row->name;
	sch__gpu_record_put(ev->st, j->run, &named);
	sch__touch(ev->st, &j->rec);
	if ((became_idle && j->state == JOB_RUNNING) || ends_alone(ev->st, j))
		sch__gpu_idle_act(ev, j);
}
