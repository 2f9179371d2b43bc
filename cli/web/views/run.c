/* cli/web/views/run.c: see run.h. */
#include "cli/web/views/run.h"

#include <stdlib.h>

#include "cli/client/ask.h"
#include "cli/format/array.h"
#include "cli/format/column.h"
#include "cli/format/gpu_usage.h"
#include "cli/format/model_parts.h"
#include "cli/history/runs.h"
#include "cli/web/views/common.h"
#include "proto/value/states.h"

enum { STEPS_MAX = 100, SCRIPT_MAX = 256 << 10 };

static void write_path(struct mu_json *j, const char *name, const Mu__JobRow *job, ProtobufCBinaryData given)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf path = {0};

	if (cli_job_spec(job)->batch && cli_job_spec(job)->work_dir.len)
		cli_job_path_known(job, given, &path);
	json_text(j, name, (const char *)path.data);
}

static int latest_first(const void *left, const void *right)
{
	const Mu__StepRow *a = *(Mu__StepRow *const *)left;
	const Mu__StepRow *b = *(Mu__StepRow *const *)right;

	if (a->start_usec != b->start_usec)
		return a->start_usec > b->start_usec ? -1 : 1;
	return (a->step < b->step) - (a->step > b->step);
}

static int64_t peak_kib(const Mu__StepRow *step)
{
	return step->usage ? (int64_t)step->usage->max_rss_kib : 0;
}

static void write_step(struct mu_json *j, const Mu__JobRow *job, const Mu__StepRow *step)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf id = {0};

	cli_job_name(job, &id);
	cli_put_step_suffix(step->step, &id);
	json_object(j, NULL);
	cli_model_step_name(j, step);
	json_text(j, "label", (const char *)id.data);
	json_text(j, "state", mu_job_state_long(cli_step_accounting_state(job, step)));
	json_text(j, "nodes", step->node_list);
	json_number(j, "tasks", step->tasks);
	json_number(j, "start_usec", step->start_usec);
	view_json_time(j, "end_usec", step->end_usec);
	json_number(j, "exit_code", step->exit_code);
	json_number(j, "signal", cli_step_exit_signal(step));
	view_json_time(j, "max_rss_kib", peak_kib(step));
	json_object_end(j);
}

static void write_steps(struct mu_json *j, const Mu__HistRow *record)
{
	int64_t peak = 0;

	if (record->n_step)
		qsort(record->step, record->n_step, sizeof *record->step, latest_first);
	json_array(j, "steps");
	for (size_t i = 0; i < record->n_step; i++) {
		if (i < STEPS_MAX)
			write_step(j, record->job, record->step[i]);
		if (peak_kib(record->step[i]) > peak)
			peak = peak_kib(record->step[i]);
	}
	json_array_end(j);
	json_unsigned(j, "step_count", record->n_step);
	view_json_time(j, "max_rss_kib", peak);
}

int view_run(struct web_request *r)
{
	const Mu__JobRow *job = view_find_job(r, false);
	const struct job_run *run = NULL;
	struct job_run *runs = NULL;
	size_t count = 0;
	int64_t number = 0;

	if (!job || view_number(r, "run", 1, UINT32_MAX, &number) ||
	    runs_fetch(&r->cli, job->id, &runs, &count, &r->err))
		return r->err.code;
	for (size_t i = 0; i < count; i++)
		if (!number || runs[i].number == number)
			run = &runs[i];
	if (number && !run)
		return mu_fail(&r->err, MU_ENOENT, "Job %u has no run %u", job->id, (uint32_t)number);
	if (run)
		job = run->record->job;
	const Mu__JobSpec *spec = cli_job_spec(job);
	struct mu_json j = view_reply(r);
	write_path(&j, "stdout", job, spec->std_out);
	write_path(&j, "stderr", job, spec->std_err.len ? spec->std_err : spec->std_out);
	json_bool(&j, "has_script", spec->has_script_hash);
	if (!run) {
		json_null(&j, "run");
		return 0;
	}
	json_object(&j, "run");
	json_number(&j, "number", run->number);
	json_number(&j, "start_usec", job->start_usec);
	json_number(&j, "elapsed_sec", cli_job_elapsed_sec(job, r->cli.now_usec));
	json_unsigned(&j, "memory_mib", cli_job_memory(job, true));
	view_json_messages(&j, "allocations", (void **)job->alloc, job->n_alloc);
	write_steps(&j, run->record);
	cli_gpu_usage_json(&j, job, &r->arena);
	json_object_end(&j);
	return 0;
}

int view_script(struct web_request *r)
{
	const Mu__JobRow *job = view_find_job(r, false);
	Mu__Request request = MU__REQUEST__INIT;
	Mu__BlobAsk ask = MU__BLOB_ASK__INIT;
	Mu__Reply *reply = NULL;

	if (!job)
		return r->err.code;
	if (!cli_job_spec(job)->has_script_hash)
		return mu_fail(&r->err, MU_ENOENT, "Job %u has no batch script that you may read", job->id);
	ask.has_hash = ask.has_job = true;
	ask.hash = job->spec->script_hash;
	ask.job = job->id;
	request.ask_case = MU__REQUEST__ASK_BLOB;
	request.blob = &ask;
	if (cli_ask_done(&r->cli, &request, &reply, &r->err))
		return r->err.code;
	if (reply->answer_case != MU__REPLY__ANSWER_BLOB)
		return mu_fail(&r->err, MU_EPROTO, "The controller's reply has no script");
	size_t len = reply->blob->data.len < SCRIPT_MAX ? reply->blob->data.len : SCRIPT_MAX;
	struct mu_json j = view_reply(r);
	json_bytes(&j, "script", reply->blob->data.data, len);
	json_bool(&j, "truncated", len < reply->blob->total);
	return 0;
}
