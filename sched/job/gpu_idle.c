/* sched/job/gpu_idle.c: see gpu_idle.h. */
#include "sched/job/gpu_idle.h"

#include "proto/value/gpu_usage.h"
#include "proto/value/hang_limit.h"
#include "sched/job/hang.h"
#include "sched/record/gpu_record.h"
#include "sched/state/digest.h"
#include "sched/state/het_lookup.h"
#include "sched/state/recovery.h"

enum { REPORT_MAX_BYTES = 32768 };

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
	const unsigned all_gpus = 1u << MU_HANG_ALL_GPUS;
	bool was_idle = old && old->idle_too_long;
	bool became_idle = usage->idle_too_long && !was_idle, woke = was_idle && !usage->idle_too_long;
	/* These bits speak for a hang by their absence. */
	uint32_t inverted = sch__since(ev->st, SCH_LEVEL_PROGRESS) ? MU_SIGNS_ALIVE : 0;
	uint32_t old_signs = (old ? old->signs : 0) ^ inverted, signs = usage->signs ^ inverted;
	bool has_new_sign = (signs & ~old_signs) != 0, lost_sign = (old_signs & ~signs) != 0;
	/* A report that only has new figures does not cost a look at all the job's nodes. */
	bool may_hang = j->state == JOB_RUNNING && (became_idle || has_new_sign);
	unsigned known = may_hang ? sch__hang_kinds(ev->st, j) : 0;
	Mu__NodeGpuUsage named = *usage;

	named.node = n->row->name;
	sch__gpu_record_put(ev->st, j->run, &named);
	sch__touch(ev->st, &j->rec);
	/* A node that woke has ended a hang of all GPUs. The other kinds may go on. */
	if ((woke || lost_sign) && !(sch__hang_kinds(ev->st, j) & (woke ? ~all_gpus : ~0u)))
		forget_hang(ev->st, j);
	if (!may_hang && !ends_alone(ev->st, j))
		return;
	struct sch_job *hanging = sch__hang_respond(ev, j, became_idle ? known & ~all_gpus : known);

	if (hanging)
		sch__job_ending(ev, hanging, SCH_END_HANG);
}

void sch__gpu_usage_given_back(struct sch_ev *ev, struct sch_job *j, const struct sch_node *n,
			       const Mu__NodeGpuUsage *usage)
{
	if (!usage || !sch__since(ev->st, SCH_LEVEL_GPU_ENERGY) || !mu_node_joules(usage) ||
	    !(sch__lives(j) || j->state == JOB_COMPLETING) ||
	    mu__node_gpu_usage__get_packed_size(usage) > REPORT_MAX_BYTES)
		return;
	Mu__NodeGpuUsage named = *usage;

	named.node = n->row->name;
	sch__gpu_record_put(ev->st, j->run, &named);
	sch__touch(ev->st, &j->rec);
}
