/* cli/web/views/gpu_use.c: see gpu_use.h. */
#include "cli/web/views/gpu_use.h"

#include <string.h>

#include "cli/client/gpu_use.h"
#include "cli/web/views/chart.h"

struct view_gpu_use view_gpu_use_of_jobs(struct web_request *r, const uint32_t *job, size_t count)
{
	struct view_gpu_use use = {0};

	(void)cli_gpu_use(&r->cli, job, count, &use.item, &use.count);
	return use;
}

struct view_gpu_use view_gpu_use_of_nodes(struct web_request *r, Mu__NodeRow *const *node, size_t count)
{
	char **names = (char **)mu_arena_alloc(&r->arena, (count + 1) * sizeof *names);
	struct view_gpu_use use = {0};
	size_t asked = 0;

	for (size_t i = 0; i < count; i++)
		if (node[i]->alloc_cpus && chart_node_gpus(node[i]))
			names[asked++] = node[i]->name;
	(void)cli_node_gpu_use(&r->cli, names, asked, &use.item, &use.count);
	return use;
}

void view_gpu_use_json(struct mu_json *j, const struct view_gpu_use *use, uint32_t job, const char *node)
{
	for (size_t i = 0; i < use->count; i++) {
		const Mu__JobGpuUse *item = use->item[i];

		if (job ? item->job != job : !item->node || strcmp(item->node, node) != 0)
			continue;
		json_object(j, "gpu_use");
		json_number(j, "measured", item->measured);
		json_number(j, "percent", item->percent);
		json_number(j, "idle", item->idle);
		json_number(j, "idle_sec", item->idle_sec);
		json_object_end(j);
		return;
	}
}
