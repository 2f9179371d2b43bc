/* cli/client/gpu_use.c: see gpu_use.h. */
#include "cli/client/gpu_use.h"

#include <sys/param.h>

#include "cli/client/ask.h"
#include "proto/value/gpu_use_limit.h"

static int ask_leader(struct cli *c, Mu__GpuUseAsk *ask, Mu__JobGpuUse ***ret, size_t *ret_count)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__Reply *reply = NULL;
	struct mu_err err = {0};

	*ret = NULL;
	*ret_count = 0;
	if ((!ask->n_job && !ask->n_node) || (c->at && *c->at))
		return 0;
	request.ask_case = MU__REQUEST__ASK_GPU_USE;
	request.gpu_use = ask;
	int rc = cli_ask_done(c, &request, &reply, &err);

	if (rc)
		return rc;
	*ret = reply->gpu_use;
	*ret_count = reply->n_gpu_use;
	return 0;
}

int cli_gpu_use(struct cli *c, const uint32_t *job, size_t count, Mu__JobGpuUse ***ret, size_t *ret_count)
{
	*ret = (Mu__JobGpuUse **)mu_arena_alloc(&c->arena, (count + 1) * sizeof **ret);
	*ret_count = 0;
	for (size_t first = 0; first < count; first += MU_GPU_USE_ASKED_MAX) {
		Mu__GpuUseAsk ask = MU__GPU_USE_ASK__INIT;
		Mu__JobGpuUse **part = NULL;
		size_t part_count = 0;

		ask.job = (uint32_t *)job + first;
		ask.n_job = MIN(count - first, MU_GPU_USE_ASKED_MAX);
		int code = ask_leader(c, &ask, &part, &part_count);

		if (code)
			return code;
		for (size_t i = 0; i < part_count && *ret_count < count; i++)
			(*ret)[(*ret_count)++] = part[i];
	}
	return 0;
}

int cli_node_gpu_use(struct cli *c, char **node, size_t count, Mu__JobGpuUse ***ret, size_t *ret_count)
{
	Mu__GpuUseAsk ask = MU__GPU_USE_ASK__INIT;

	ask.node = node;
	ask.n_node = count;
	return ask_leader(c, &ask, ret, ret_count);
}
