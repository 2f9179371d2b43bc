/* exec/common/pattern.c: see pattern.h. */
#include "exec/common/pattern.h"

#include <stdio.h>

#include "exec/common/shepherd.h"
#include "proto/value/states.h"

void exe_step_word(uint32_t step, char out[16])
{
	if (mu_step_name(step))
		snprintf(out, 16, "%s", mu_step_name(step));
	else
		snprintf(out, 16, "%u", step);
}

void exe_pattern_path(const Mu__StepOrder *o, uint32_t task, const ProtobufCBinaryData *pattern,
		      char out[4096])
{
	const char *host = o->host_name ? o->host_name : o->node;
	struct mu_pattern_words w = {.job = o->job,
				      .step = o->step,
				      .task = task,
				      .node_index = o->node_index,
				      .restart_count = o->restart_count,
				      .sluid_run = o->sluid_run,
				      .user = o->user ? o->user : "",
				      .job_name = o->job_name ? o->job_name : "",
				      .node = host ? host : "",
				      .has_array = o->has_array,
				      .array_job = o->array_job,
				      .array_task = o->array_task};
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0}, dir = {0}, path = {0};
	mu_buf_add(&text, pattern->data, pattern->len);
	mu_buf_add(&dir, o->work_dir.data, o->work_dir.len);
	mu_pattern_expand((const char *)text.data, dir.len ? (const char *)dir.data : NULL, &w, &path);
	snprintf(out, 4096, "%s", (const char *)path.data);
}
