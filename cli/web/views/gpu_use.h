/* cli/web/views/gpu_use.h: the current use of GPUs in the page's lists. A list is shown without it if the leader does
 * not tell it. */
#ifndef CLI_WEB_VIEWS_GPU_USE_H
#define CLI_WEB_VIEWS_GPU_USE_H

#include "cli/web/core/request.h"
#include "proto/value/json.h"

/* In the request's arena, and in the order in which the jobs or nodes were given. */
struct view_gpu_use {
	Mu__JobGpuUse **item;
	size_t count;
};

struct view_gpu_use view_gpu_use_of_jobs(struct web_request *r, const uint32_t *job, size_t count);
struct view_gpu_use view_gpu_use_of_nodes(struct web_request *r, Mu__NodeRow *const *node, size_t count);

/* Writes the member gpu_use, if USE has JOB or, when that is 0, NODE. */
void view_gpu_use_json(struct mu_json *j, const struct view_gpu_use *use, uint32_t job, const char *node);

#endif
