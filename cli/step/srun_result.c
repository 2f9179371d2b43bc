/* cli/step/srun_result.c: see srun_result.h. */
#include "cli/step/srun_result.h"

#include <sys/param.h>

#include "cli/client/ask.h"
#include "proto/schema/pb.h"
#include "proto/value/step_state.h"
#include "proto/value/usage.h"

static bool has_lost_part(const struct srun *s)
{
	for (size_t i = 0; i < s->conns; i++)
		if (s->conn[i].lost)
			return true;
	return false;
}

static void await_record(struct srun *s, const Mu__StepEnded *result, int stop_fd)
{
	Mu__ResultReported report = cli_session_result(s->job.job, s->granted->attempt, result->exit_code,
						       result->exit_signal, result->cause);
	uint32_t tasks = 0;

	for (size_t i = 0; i < s->granted->n_tasks; i++)
		tasks += s->granted->tasks[i];
	report.has_step = report.has_span_usec = true;
	report.step = s->granted->step;
	report.span_usec = result->span_usec;
	report.first_failure = result->first_failure;
	report.usage = &s->usage;
	mu_usage_sum_up(report.usage, tasks);
	(void)cli_session_await(s->cli, s->manager, &report, stop_fd);
}

/* That can be long ago, if the output had to wait for its reader. */
static int64_t last_task_end_msec(const struct srun *s)
{
	int64_t now_msec = cli_mono_msec(), end_msec = 0;

	for (size_t i = 0; i < s->conns; i++) {
		if (!s->conn[i].ended_msec)
			return now_msec;
		end_msec = MAX(end_msec, s->conn[i].ended_msec);
	}
	return end_msec ? MIN(end_msec, now_msec) : now_msec;
}

/* Whether all tasks in the record of PART have succeeded. A component without a manager is in the record of S. */
static bool has_succeeded(const struct srun *s, const struct srun *part)
{
	for (size_t i = 0; i < s->conns; i++) {
		const struct srun *record = s->conn[i].of->manager ? s->conn[i].of : s;

		if (record == part && !s->conn[i].has_succeeded)
			return false;
	}
	return true;
}

void srun_result_send(struct srun *s, Mu__StepEnded whole, int stop_fd)
{
	int64_t end_msec = last_task_end_msec(s);
	/* A task's failure belongs to its own component, and a cause such as a cancellation to all. */
	bool has_own_results = s->parts && whole.cause == END_NONE && whole.first_failure;

	whole.has_node_shut_down = whole.node_shut_down = s->node_shut_down;
	for (size_t k = 0; k <= s->parts; k++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf body = {0};
		struct srun *part = k ? &s->part[k - 1] : s;

		if (!part->manager)
			continue;
		Mu__StepEnded result = whole;

		if (has_own_results && has_succeeded(s, part)) {
			result.exit_code = result.exit_signal = 0;
			result.first_failure = NULL;
		}
		result.usage = &part->usage;
		result.has_span_usec = true;
		result.span_usec = (end_msec - part->granted_msec) * 1000;
		mu_pb_pack(&result.base, &body);
		if (!cli_session_finish(part->manager, STREAM_STEP_DONE,
					(struct mu_view){body.data, body.len}) &&
		    !has_lost_part(s))
			await_record(part, &result, stop_fd);
	}
}

void srun_result_end_job(struct srun *s, struct cli_allocation *allocation, int exit_code)
{
	if (s->was_interrupted)
		cli_allocation_cancel(s->cli, allocation);
	else
		cli_allocation_release(s->cli, allocation, s->signal ? s->signal << 8 : exit_code);
}
