/* sched/job/hang.c: see hang.h. */
#include "sched/job/hang.h"

#include "proto/value/signals.h"
#include "sched/record/gpu_record.h"
#include "sched/record/intern.h"
#include "sched/record/signals.h"
#include "sched/state/digest.h"
#include "sched/state/het_lookup.h"
#include "sched/state/recovery.h"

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

struct sch_job *sch__hang_respond(struct sch_ev *ev, const struct sch_job *part)
{
	struct sch_job *j = sch__gpus_hang(ev->st, part) ? sch__het_part(ev->st, part, 0) : NULL;
	const Mu__JobSpec *spec = j && sch__lives(j) ? sch__spec_open(j->spec, ev->arena) : NULL;

	if (!spec || !spec->gpu_idle_sec)
		return NULL;
	sch__fault_note(ev->st, j, MU__FAULT_KIND__FAULT_HANG, NULL,
			mu_arena_printf(ev->arena, "GPUs idle for %u s", spec->gpu_idle_sec));
	if (spec->gpu_idle_signal) {
		send_signal(ev, j, spec);
		return NULL;
	}
	return j;
}
