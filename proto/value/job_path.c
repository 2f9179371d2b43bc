/* proto/value/job_path.c: see job_path.h. */
#include "proto/value/job_path.h"

#include "proto/value/pattern.h"
#include "proto/value/states.h"

/* STEP is NULL for the batch script. */
static void expand(const Mu__JobRow *job, const Mu__StepRow *step, ProtobufCBinaryData pattern,
		   const char *fallback, bool several_tasks, struct mu_buf *out)
{
	static const Mu__JobSpec no_spec = MU__JOB_SPEC__INIT;
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0}, dir = {0};
	const Mu__JobSpec *spec = job->spec ? job->spec : &no_spec;
	/* A requeued job still has the host and the name of its last run. */
	bool has_run = job->state != JOB_PENDING && job->start_usec;
	const char *name = has_run && job->name_at_start ? job->name_at_start : spec->name;
	const char *host = job->batch_host_name ? job->batch_host_name : job->batch_host;
	struct mu_pattern_words words = {.job = job->id,
					 .step = MU_STEP_BATCH,
					 .restart_count = job->restarts + spec->slurm_restarts,
					 .sluid_run = job->run_base + job->restarts,
					 .user = job->user ? job->user : "",
					 .job_name = name ? name : "",
					 .node = has_run ? host : NULL,
					 .has_array = true,
					 .array_job = job->array_job ? job->array_job : job->id,
					 .array_task = job->has_array_task ? job->array_task : UINT32_MAX - 1,
					 .several_tasks = several_tasks};

	ProtobufCBinaryData work_dir = spec->work_dir;

	if (step) {
		words.step = step->step;
		words.node = NULL;
		work_dir = step->request->work_dir;
	}
	if (pattern.len)
		mu_buf_add(&text, pattern.data, pattern.len);
	else
		mu_buf_str(&text, fallback);
	if (work_dir.len)
		mu_buf_add(&dir, work_dir.data, work_dir.len);
	if (text.len)
		mu_pattern_expand((char *)text.data, (char *)dir.data, &words, out);
}

void mu_job_path(const Mu__JobRow *job, ProtobufCBinaryData pattern, const char *fallback, bool several_tasks,
		 struct mu_buf *out)
{
	expand(job, NULL, pattern, fallback, several_tasks, out);
}

void mu_step_path(const Mu__JobRow *job, const Mu__StepRow *step, ProtobufCBinaryData pattern,
		  struct mu_buf *out)
{
	expand(job, step, pattern, "", false, out);
}
