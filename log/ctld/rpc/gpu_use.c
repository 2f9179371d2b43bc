/* log/ctld/rpc/gpu_use.c: see gpu_use.h. */
#include "log/ctld/rpc/gpu_use.h"

#include <sys/param.h>

#include "log/ctld/metrics/samples.h"
#include "proto/config/keys.h"
#include "proto/value/gpu_use_limit.h"
#include "sched/access.h"

enum { NODES_MAX = 10000, LOOK_UPS_MAX = 3 * MU_GPU_USE_ASKED_MAX, IDLE_AFTER_SEC = 60 };

/* JOB 0 stands for all jobs. NULL if none of its GPUs on NODES is measured. */
static Mu__JobGpuUse *sum_up(uint32_t job, const char **nodes, size_t node_count, struct mu_arena *scratch,
			     struct mu_arena *arena)
{
	Mu__JobGpuUse use = MU__JOB_GPU_USE__INIT;
	uint64_t percent_sum = 0;

	for (size_t i = 0; i < node_count; i++) {
		Mu__NodeBeat beat = MU__NODE_BEAT__INIT;

		mu_arena_reset(scratch);
		ctl_samples_get_gpus(nodes[i], scratch, &beat);
		for (size_t k = 0; k < beat.n_gpu; k++) {
			const Mu__GpuUse *gpu = beat.gpu[k];

			if (!gpu->job || (job && gpu->job != job) || !gpu->has_percent)
				continue;
			use.measured++;
			percent_sum += MIN(gpu->percent, 100);
			if (gpu->percent || gpu->idle_sec < IDLE_AFTER_SEC)
				continue;
			use.idle_sec = use.idle ? MIN(use.idle_sec, gpu->idle_sec) : gpu->idle_sec;
			use.idle++;
		}
	}
	if (!use.measured)
		return NULL;
	use.has_job = use.has_measured = use.has_percent = use.has_idle = use.has_idle_sec = true;
	use.job = job;
	use.percent = (uint32_t)((percent_sum + use.measured - 1) / use.measured);
	return mu_arena_dup(arena, &use, sizeof use);
}

static bool is_owner(const struct ctl *c, uint32_t id, uint32_t uid)
{
	uint32_t found = 0, owner = 0;

	return sch_next_job_owner(c->st, id, &found, &owner) && found == id && owner == uid;
}

void ctl_gpu_use(struct ctl *c, struct ctl_req *req)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	static const char *nodes[NODES_MAX];
	const Mu__GpuUseAsk *ask = req->request->gpu_use;
	size_t job_count = MIN(ask->n_job, MU_GPU_USE_ASKED_MAX), nodes_left = LOOK_UPS_MAX;
	bool is_operator = sch_is_operator(c->st, req->author);
	bool sees_all = is_operator || !mu_conf_PrivateData_jobs(sch_config(c->st));
	bool sees_nodes = is_operator || (sees_all && !mu_conf_PrivateData_nodes(sch_config(c->st)));
	size_t asked_nodes = sees_nodes ? MIN(ask->n_node, MU_GPU_USE_ASKED_MAX) : 0;
	Mu__Reply reply = MU__REPLY__INIT;

	reply.gpu_use = (Mu__JobGpuUse **)mu_arena_alloc(&req->arena, (job_count + asked_nodes + 1) *
									  sizeof(Mu__JobGpuUse *));
	for (size_t i = 0; i < job_count && nodes_left; i++) {
		if (!ask->job[i] || !(sees_all || is_owner(c, ask->job[i], req->author->uid)))
			continue;
		size_t node_count = sch_job_nodes(c->st, ask->job[i], nodes, MIN(nodes_left, NODES_MAX));
		Mu__JobGpuUse *use = sum_up(ask->job[i], nodes, node_count, &scratch, &req->arena);

		nodes_left -= node_count;
		if (use)
			reply.gpu_use[reply.n_gpu_use++] = use;
	}
	for (size_t i = 0; i < asked_nodes; i++) {
		const char *name = ask->node[i];
		Mu__JobGpuUse *use = sum_up(0, &name, 1, &scratch, &req->arena);

		if (!use)
			continue;
		use->node = ask->node[i];
		reply.gpu_use[reply.n_gpu_use++] = use;
	}
	ctl_req_answer(c, req, &reply);
}
