/* sched/apply/gpu_update.c: see gpu_update.h. */
#include "sched/apply/gpu_update.h"

#include "proto/value/gpu_drain.h"
#include "sched/apply/gpu_identity.h"
#include "sched/node/transition.h"
#include "sched/state/gpu_drain.h"

enum { GPU_INDEX_MAX = SCH_SHARED_GPUS_MAX - 1 };

static int check_node(struct sch_ev *ev, const struct sch_node *n, const struct mu_bits *gpus, bool drains)
{
	if (!n)
		return sch__refuse(&ev->err, MU_ENODENAME);
	for (uint32_t gpu = mu_bits_next(gpus, 0); gpu != UINT32_MAX; gpu = mu_bits_next(gpus, gpu + 1)) {
		const Mu__GresHave *have = mu_gpu_entry_of(n->row, gpu);

		if ((have && n->gpus <= SCH_CPUS_PER_NODE) || (!drains && mu_gpu_drain_of(n->row, gpu)))
			continue;
		return mu_fail(
		    &ev->err, MU_EINVAL,
		    "Node %s has no GPU %u: it has %u, counted from 0; see scontrol -d show node %s",
		    n->row->name, gpu, n->gpus, n->row->name);
	}
	return 0;
}

/* Each of GPUS gets a drain like MODEL, or none if that is NULL. */
static void update_node(struct sch_ev *ev, struct sch_node *n, const struct mu_bits *gpus,
			const Mu__GpuDrain *model)
{
	Mu__GpuDrain drain[GPU_INDEX_MAX + 1], *list[GPU_INDEX_MAX + 1];
	size_t count = 0;

	for (uint32_t gpu = 0; gpu <= GPU_INDEX_MAX; gpu++) {
		const Mu__GpuDrain *from = mu_bits_test(gpus, gpu) ? model : mu_gpu_drain_of(n->row, gpu);

		if (!from)
			continue;
		drain[gpu] = *from;
		SCH_SET(&drain[gpu], index, gpu);
		list[count++] = &drain[gpu];
	}
	sch__gpu_drains_set(n, list, count);
	sch__node_changed(ev->st, n);
	sch__gpu_drains_follow(ev, n);
}

int sch__evolve_gpu_update(struct sch_ev *ev)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits gpus = {0};
	const Mu__NodeUpdate *u = ev->event->node_update;
	bool drains = sch__same(u->state, MU_DRAIN_GPUS);
	Mu__GpuDrain model = MU__GPU_DRAIN__INIT;

	if (!ev->author->operator_)
		return sch__refuse(&ev->err, MU_EUSER);
	if (!drains && !sch__same(u->state, MU_RESUME_GPUS))
		return mu_fail(&ev->err, MU_EINVAL, "GPUs= needs State=DRAIN or State=RESUME");
	if (mu_bits_parse(&gpus, u->gpus, GPU_INDEX_MAX) || !mu_bits_count(&gpus))
		return mu_fail(&ev->err, MU_EINVAL,
			       "GPUs is \"%.64s\", but must list indexes up to %d, such as 0,5-6", u->gpus,
			       GPU_INDEX_MAX);
	if (drains && (!u->reason || !*u->reason))
		return mu_fail(&ev->err, MU_EINVAL, "You must specify a Reason when draining a GPU");
	for (size_t i = 0; i < u->n_node; i++)
		if (check_node(ev, sch__node(ev->st, u->node[i]), &gpus, drains))
			return ev->err.code;
	model.reason = u->reason;
	model.user = u->has_reason_uid ? u->reason_user : ev->author->user;
	SCH_SET(&model, uid, u->has_reason_uid ? u->reason_uid : ev->author->uid);
	SCH_SET(&model, usec, ev->now);
	for (size_t i = 0; i < u->n_node; i++)
		update_node(ev, sch__node(ev->st, u->node[i]), &gpus, drains ? &model : NULL);
	sch__wake(ev->st);
	return 0;
}
