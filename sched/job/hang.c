/* sched/job/hang.c: see hang.h. */
#include "sched/job/hang.h"

#include "proto/value/hang_limit.h"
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

/* What the nodes of a job have reported. */
struct evidence {
	bool was_busy;
	uint32_t gpu_nodes, idle_nodes, unstarted_nodes;
	uint32_t idlers;	       /* nodes with MU_SIGN_GPU_IDLE */
	uint32_t signs;		       /* of any node */
	const Mu__NodeGpuUsage *idler; /* the first of them */
};

static void add_node(const struct sch_run *run, const struct sch_alloc *a, struct evidence *e)
{
	const Mu__NodeGpuUsage *usage = sch__gpu_record(run, a->name->text);
	bool has_gpus = sch__alloc_has_gpus(a);

	if (has_gpus)
		e->gpu_nodes++;
	if (!usage)
		return;
	e->signs |= usage->signs;
	if (has_gpus && usage->idle_too_long)
		e->idle_nodes++;
	if (has_gpus && usage->signs & MU_SIGN_NO_GPU_WORK)
		e->unstarted_nodes++;
	if (!(usage->signs & MU_SIGN_GPU_IDLE))
		return;
	e->idlers++;
	if (!e->idler)
		e->idler = usage;
}

/* There is none against a job that is suspended, stopped or in its grace time. */
static struct evidence gather(const struct sch_state *st, const struct sch_job *j)
{
	struct evidence e = {0};

	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		const struct sch_job *part = sch__het_part(st, j, k);

		if (!part || !sch__lives(part))
			continue;
		if (part->state != JOB_RUNNING || part->run->stopped || part->run->preempt_end_usec)
			return (struct evidence){0};
		for (uint32_t i = 0; i < part->run->alloc_count; i++)
			add_node(part->run, &part->run->alloc[i], &e);
		e.was_busy = e.was_busy || has_been_busy(part->run);
	}
	if (!sch__since(st, SCH_LEVEL_PROGRESS))
		e.signs &= MU_SIGN_REPORTED - 1;
	return e;
}

static bool shows(const struct evidence *e, enum mu_hang_kind kind)
{
	if (e->signs & MU_SIGN_ALIVE << kind)
		return false;
	switch (kind) {
	case MU_HANG_ALL_GPUS:
		return e->gpu_nodes && e->idle_nodes == e->gpu_nodes && e->was_busy;
	case MU_HANG_ANY_GPU:
		return e->idler && e->signs & MU_SIGN_WORK_BEGAN;
	case MU_HANG_OUTPUT:
		return (e->signs & MU_SIGN_OUTPUT_IDLE) != 0;
	case MU_HANG_PROGRESS:
		return (e->signs & MU_SIGN_REPORTED) != 0;
	default:
		if (e->gpu_nodes)
			return e->unstarted_nodes == e->gpu_nodes && !e->was_busy;
		return (e->signs & MU_SIGN_NO_OUTPUT) != 0;
	}
}

unsigned sch__hang_kinds(const struct sch_state *st, const struct sch_job *j)
{
	struct evidence e = gather(st, j);
	unsigned kinds = 0;

	for (enum mu_hang_kind kind = 0; kind < MU_HANG_KINDS; kind++)
		if (shows(&e, kind))
			kinds |= 1u << kind;
	return kinds;
}

static const char *describe(const struct evidence *e, enum mu_hang_kind kind, uint32_t sec,
			    struct mu_arena *arena)
{
	switch (kind) {
	case MU_HANG_ALL_GPUS:
		return mu_arena_printf(arena, "GPUs idle for %u s", sec);
	case MU_HANG_ANY_GPU:
		return mu_arena_printf(arena, "GPU %u of node %s idle for %u s", e->idler->idle_gpu,
				       e->idler->node, sec);
	case MU_HANG_OUTPUT:
		return mu_arena_printf(arena, "no output for %u s", sec);
	case MU_HANG_PROGRESS:
		return mu_arena_printf(arena, "no progress for %u s", sec);
	default:
		return mu_arena_printf(arena, "no %s in the first %u s", e->gpu_nodes ? "GPU work" : "output",
				       sec);
	}
}

/* If several nodes have an idle GPU, any of them may have stopped the others. */
static const char *stalled_node(const struct sch_state *st, const struct evidence *e)
{
	return sch__since(st, SCH_LEVEL_PROGRESS) && e->idlers == 1 ? e->idler->node : NULL;
}

static void send_signal(struct sch_ev *ev, const struct sch_job *j, const Mu__HangLimit *limit)
{
	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		struct sch_job *part = sch__het_part(ev->st, j, k);

		if (!part || !sch__lives(part))
			continue;
		sch__signal_send(ev, part->run, limit->signal, limit->batch ? MU_SIGNAL_BATCH_ONLY : 0, NULL);
		sch__touch(ev->st, &part->rec);
	}
}

struct sch_job *sch__hang_respond(struct sch_ev *ev, const struct sch_job *part, unsigned known)
{
	struct evidence e = gather(ev->st, part);
	struct sch_job *j = sch__het_part(ev->st, part, 0);

	for (enum mu_hang_kind kind = 0; j && sch__lives(j) && kind < MU_HANG_KINDS; kind++) {
		if (known & 1u << kind || !shows(&e, kind))
			continue;
		Mu__HangLimit limit = mu_hang_limit(sch__spec_open(j->spec, ev->arena), kind);

		if (!limit.sec)
			continue;
		sch__fault_note(ev->st, j, MU__FAULT_KIND__FAULT_HANG, stalled_node(ev->st, &e),
				describe(&e, kind, limit.sec, ev->arena));
		if (!limit.signal)
			return j;
		send_signal(ev, j, &limit);
	}
	return NULL;
}
