/* cli/drmaa/result.c: see result.h. */
#include "cli/drmaa/result.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <sys/param.h>

#include "cli/client/people.h"
#include "cli/drmaa/errors.h"
#include "proto/value/array.h"
#include "proto/value/states.h"

/* A status has at most one of these flags, and the exit code or the signal in its low byte. */
enum { EXITED = 1 << 8, SIGNALED = 1 << 9, ABORTED = 1 << 10, NUMBER_MASK = 0xff };
enum { SECOND_USEC = 1000000 };

/* ---- IDs: the job's number in the high half, and the task plus 1 in the low half ---- */

dr_id dr_id_of_job(uint32_t job)
{
	return (dr_id)job << 32;
}

dr_id dr_id_of_task(uint32_t array, uint32_t task)
{
	return dr_id_of_job(array) + task + 1;
}

dr_id dr_id_of_row(const Mu__JobRow *row)
{
	return row->array_job ? dr_id_of_task(row->array_job, row->array_task) : dr_id_of_job(row->id);
}

uint32_t dr_id_job(dr_id id)
{
	return (uint32_t)(id >> 32);
}

bool dr_id_has_task(dr_id id)
{
	return (uint32_t)id != 0;
}

uint32_t dr_id_task(dr_id id)
{
	return (uint32_t)id - 1;
}

int dr_id_parse(const char *text, dr_id *ret, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct cli_job_id id = {0};
	int64_t task = 0;

	if (cli_job_id_parse(&arena, text, &id, NULL) || id.has_step || id.has_component ||
	    (id.has_task && mu_number_parse("task", id.tasks, 0, MU_ARRAY_TASKS_MAX, &task, NULL)))
		return mu_fail(err, DRMAA_ERRNO_INVALID_JOB,
			       "Invalid job ID \"%.100s\"; give a job such as 12, or a task such as 12_3",
			       text);
	*ret = id.has_task ? dr_id_of_task(id.job, (uint32_t)task) : dr_id_of_job(id.job);
	return 0;
}

char *dr_id_text(dr_id id, char buffer[DR_ID_BYTES])
{
	if (dr_id_has_task(id))
		(void)snprintf(buffer, DR_ID_BYTES, "%u_%u", dr_id_job(id), dr_id_task(id));
	else
		(void)snprintf(buffer, DR_ID_BYTES, "%u", dr_id_job(id));
	return buffer;
}

/* ---- states and ends ---- */

static int final_state(uint32_t job_state)
{
	return job_state == JOB_COMPLETED ? DRMAA_PS_DONE : DRMAA_PS_FAILED;
}

int dr_state_of_row(const Mu__JobRow *row)
{
	if (mu_job_state_ended(row->state))
		return final_state(row->state);
	if (row->state == JOB_SUSPENDED)
		return DRMAA_PS_SYSTEM_SUSPENDED;
	if (row->state != JOB_PENDING)
		return row->stopped && row->state == JOB_RUNNING ? DRMAA_PS_USER_SUSPENDED : DRMAA_PS_RUNNING;
	if (row->priority)
		return DRMAA_PS_QUEUED_ACTIVE;
	return row->held_by_admin ? DRMAA_PS_SYSTEM_ON_HOLD : DRMAA_PS_USER_ON_HOLD;
}

int dr_result_state(const struct dr_result *result)
{
	return result->has_record ? final_state(result->job_state) : DRMAA_PS_UNDETERMINED;
}

/* muster-ends(7) has the cases. Of a job that the cluster has ended, only the batch step tells the signal. */
static int status_of(const Mu__JobRow *job, const Mu__StepRow *batch)
{
	int exit_code = batch ? batch->exit_code : job->exit_code;
	int exit_signal = batch ? batch->exit_signal : job->exit_signal;

	if (job->state == JOB_COMPLETED)
		return EXITED;
	if (!job->node_count || job->reason == REASON_JobLaunchFailure || job->reason == REASON_Prolog)
		return ABORTED;
	if (job->state == JOB_OUT_OF_MEMORY)
		return SIGNALED | SIGKILL;
	if (exit_signal)
		return SIGNALED | (exit_signal & NUMBER_MASK);
	if (exit_code)
		return EXITED | (exit_code & NUMBER_MASK);
	if (job->state == JOB_NODE_FAIL)
		return 0;
	/* A command that catches SIGTERM and exits with 0 has not done its work. */
	return batch ? SIGNALED | SIGTERM : ABORTED;
}

struct dr_result dr_result_of_record(const Mu__HistRow *record)
{
	const Mu__JobRow *job = record->job;
	const Mu__StepRow *batch = NULL;
	struct dr_result result = {.has_record = true,
				   .job_state = job->state,
				   .submit_usec = job->submit_usec,
				   .end_usec = job->end_usec};

	if (job->node_count && job->start_usec) {
		result.start_usec = job->start_usec;
		result.wall_usec = MAX(job->end_usec - job->start_usec - job->suspended_usec, 0);
	}
	for (size_t i = 0; i < record->n_step; i++) {
		const Mu__Usage *usage = record->step[i]->usage;

		if (record->step[i]->step == MU_STEP_BATCH)
			batch = record->step[i];
		if (!usage)
			continue;
		result.cpu_usec += usage->user_cpu_usec + usage->sys_cpu_usec;
		result.max_rss_kib = MAX(result.max_rss_kib, usage->max_rss_kib);
		result.max_vsize_kib = MAX(result.max_vsize_kib, usage->max_vsize_kib);
	}
	result.status = status_of(job, batch);
	return result;
}

drmaa_attr_values_t *dr_result_usage(const struct dr_result *result)
{
	drmaa_attr_values_t *usage = dr_allocate(sizeof *usage);
	struct dr_list *list = &usage->list;

	if (!result->has_record)
		return usage;
	dr_list_printf(list, "submission_time=%" PRId64, result->submit_usec / SECOND_USEC);
	dr_list_printf(list, "start_time=%" PRId64, result->start_usec / SECOND_USEC);
	dr_list_printf(list, "end_time=%" PRId64, result->end_usec / SECOND_USEC);
	dr_list_printf(list, "walltime=%" PRId64, result->wall_usec / SECOND_USEC);
	/* Not with %f, whose decimal point depends on the program's locale. */
	dr_list_printf(list, "cpu=%" PRId64 ".%03" PRId64, result->cpu_usec / SECOND_USEC,
		       result->cpu_usec % SECOND_USEC / 1000);
	dr_list_printf(list, "mem=%" PRIu64, result->max_rss_kib * 1024);
	dr_list_printf(list, "vmem=%" PRIu64, result->max_vsize_kib * 1024);
	dr_list_printf(list, "state=%s", mu_job_state_long(result->job_state));
	return usage;
}

/* ---- reading a status ---- */

static int store(int *place, int value, char *diagnosis, size_t diagnosis_len)
{
	if (!place)
		return dr_report_null("place for the result", diagnosis, diagnosis_len);
	*place = value;
	return 0;
}

int drmaa_wifexited(int *exited, int status, char *diagnosis, size_t diagnosis_len)
{
	return store(exited, (status & EXITED) != 0, diagnosis, diagnosis_len);
}

int drmaa_wifsignaled(int *signaled, int status, char *diagnosis, size_t diagnosis_len)
{
	return store(signaled, (status & SIGNALED) != 0, diagnosis, diagnosis_len);
}

int drmaa_wifaborted(int *aborted, int status, char *diagnosis, size_t diagnosis_len)
{
	return store(aborted, (status & ABORTED) != 0, diagnosis, diagnosis_len);
}

int drmaa_wcoredump(int *dumped, int status, char *diagnosis, size_t diagnosis_len)
{
	return store(dumped, 0, diagnosis, diagnosis_len);
}

/* Many programs look at nothing else, so only a success gives 0. */
int drmaa_wexitstatus(int *exit_code, int status, char *diagnosis, size_t diagnosis_len)
{
	int number = 1;

	if (status & EXITED)
		number = status & NUMBER_MASK;
	else if (status & SIGNALED)
		number = 128 + (status & NUMBER_MASK);
	return store(exit_code, number, diagnosis, diagnosis_len);
}

int drmaa_wtermsig(char *name, size_t name_len, int status, char *diagnosis, size_t diagnosis_len)
{
	char text[DRMAA_SIGNAL_BUFFER] = "";

	if (!name)
		return dr_report_null("buffer", diagnosis, diagnosis_len);
	if (status & SIGNALED)
		(void)snprintf(text, sizeof text, "SIG%s", cli_signal_name(status & NUMBER_MASK));
	dr_copy_text(name, name_len, text);
	return 0;
}
