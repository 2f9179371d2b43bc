/* cli/web/views/job_json.c: see job_json.h. */
#include "cli/web/views/job_json.h"

#include <stdlib.h>
#include <string.h>

#include "cli/format/array.h"
#include "cli/format/column.h"
#include "cli/format/job_value.h"
#include "cli/web/views/common.h"
#include "proto/value/array.h"
#include "proto/value/service.h"
#include "proto/value/states.h"

enum { FAILED_LISTED = 5 };

const char view_job_label_fields[] =
    "user account special_exit stopped nodes_min node_count ntasks spec.name spec.gres spec.gres_job "
    "spec.gres_task spec.ntasks_per_gpu resume_phase";
const char view_job_summary_fields[] =
    "partition reason reason_detail priority cpus_total node_list submit_usec start_usec end_usec "
    "plan_start_usec time_limit_sec suspend_usec suspended_usec restarts held_by_admin idle_gpus "
    "checkpoint_sec resv_end_usec preempt_end_usec reclaimed_for reclaim_usec reclaim_grace_sec service "
    "replica spec.replicas spec.replicas_max";

uint64_t view_job_gpus(const Mu__JobRow *job)
{
	static const char key[] = ",gres/gpu=";
	MU_CLEANUP(mu_buf_free) struct mu_buf tres = {0};

	cli_job_tres(job, job->state != JOB_PENDING, NULL, &tres);
	const char *found = strstr((const char *)tres.data, key);
	return found ? strtoull(found + strlen(key), NULL, 10) : 0;
}

static void count_task(void *count, const Mu__JobRow *task)
{
	++*(uint64_t *)count;
}

uint64_t view_job_tasks(const Mu__JobRow *job)
{
	uint64_t count = 0;

	cli_job_each(job, count_task, &count);
	return count;
}

uint64_t view_array_size(const Mu__JobRow *job)
{
	struct mu_tasks tasks;

	if (!cli_job_spec(job)->array || mu_tasks_parse(job->spec->array, UINT32_MAX, &tasks, NULL))
		return 0;
	uint64_t size = tasks.total;

	mu_tasks_free(&tasks);
	return size;
}

void view_job_group(struct mu_json *j, const struct job_group *group, uint64_t gpus, const Mu__JobRow *job)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf failed = {0};
	const Mu__JobSpec *spec = cli_job_spec(job);
	struct mu_service_terms terms = mu_service_terms(spec);
	uint32_t task = mu_bits_next(&group->failed_tasks, 0);

	for (int listed = 0; listed < FAILED_LISTED && task != UINT32_MAX; listed++) {
		mu_buf_printf(&failed, "%u ", task);
		task = mu_bits_next(&group->failed_tasks, task + 1);
	}
	json_object(j, "group");
	json_text(j, "tasks", spec->array);
	json_unsigned(j, "size", job_group_size(group));
	json_unsigned(j, "replicas", job->service ? mu_service_wanted(&terms, job->service) : 0);
	json_unsigned(j, "running", group->running);
	json_unsigned(j, "pending", group->pending);
	json_unsigned(j, "held", group->held);
	json_unsigned(j, "ready", group->ready);
	json_unsigned(j, "completed", group->completed);
	json_unsigned(j, "failed", group->failed);
	json_unsigned(j, "cancelled", group->cancelled);
	json_unsigned(j, "gpus", gpus);
	json_text(j, "failed_tasks", (const char *)failed.data);
	json_object_end(j);
}

void view_job_label(struct mu_json *j, const Mu__JobRow *job)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf id = {0};

	cli_job_name(job, &id);
	json_number(j, "job_id", job->id);
	json_text(j, "id", (const char *)id.data);
	json_text(j, "name", cli_job_spec(job)->name);
	json_text(j, "user", job->user);
	json_text(j, "account", job->account);
	json_text(j, "state", mu_job_state_long(cli_job_state(job)));
}

void view_job_deadline(struct mu_json *j, const Mu__JobRow *job, int64_t now_usec)
{
	const struct {
		const char *cause;
		int64_t usec;
	} ends[] = {
	    {"time_limit", job->time_limit_sec > 0 ? cli_job_end_planned(job, now_usec) : 0},
	    {"reservation", job->resv_end_usec},
	    {job->reclaimed_for ? "reclaim" : "preemption", job->preempt_end_usec},
	    {"reclaim",
	     job->reclaim_usec ? job->reclaim_usec + job->reclaim_grace_sec * INT64_C(1000000) : 0},
	};
	size_t first = 0;

	for (size_t i = 1; i < sizeof ends / sizeof *ends; i++)
		if (ends[i].usec && (!ends[first].usec || ends[i].usec < ends[first].usec))
			first = i;
	if (!ends[first].usec)
		return;
	json_object(j, "deadline");
	json_number(j, "usec", ends[first].usec);
	json_text(j, "cause", ends[first].cause);
	json_object_end(j);
}

void view_job_summary(struct mu_json *j, const Mu__JobRow *job, int64_t now_usec)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf reason = {0};
	bool pending = job->state == JOB_PENDING;

	view_job_label(j, job);
	if (pending)
		cli_job_reason(job, &reason);
	json_text(j, "reason", (const char *)reason.data);
	json_text(j, "partition", job->partition);
	json_number(j, "priority", job->priority);
	json_bool(j, "waiting", pending);
	json_bool(j, "held_by_admin", job->held_by_admin);
	if (job->has_borrowing)
		json_bool(j, "borrowing", job->borrowing);
	if (job_idle_gpu_mark(job))
		json_text(j, "idle_gpus", job_idle_gpu_mark(job));
	if (job->checkpoint_sec)
		json_number(j, "checkpoint_sec", job->checkpoint_sec);
	if (job->service || job->replica)
		json_number(j, "service", job->replica ? job->replica->service : job->id);
	if (job->service && job->service->condition_usec && pending)
		json_text(j, "condition", mu_service_condition_word(job->service->condition));
	if (job->replica)
		json_bool(j, "ready", mu_replica_is_ready(job));
	json_number(j, "restarts", job->restarts);
	json_number(j, "node_count", cli_job_node_count(job));
	json_number(j, "cpus", job->cpus_total);
	json_unsigned(j, "gpus", view_job_gpus(job));
	json_text(j, "nodes", pending ? NULL : job->node_list);
	json_number(j, "submit_usec", job->submit_usec);
	view_json_time(j, "start_usec", job->start_usec);
	view_json_time(j, "end_usec", mu_job_state_ended(job->state) ? job->end_usec : 0);
	view_json_time(j, "planned_start_usec", pending ? job->plan_start_usec : 0);
	if (job->forecast && job->forecast->rough)
		json_bool(j, "start_is_rough", true);
	json_number(j, "elapsed_sec", cli_job_elapsed_sec(job, now_usec));
	view_json_time(j, "limit_sec", job->time_limit_sec > 0 ? job->time_limit_sec : 0);
}
