/* cli/history/runs.c: see runs.h. */
#include "cli/history/runs.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "cli/args/filter.h"
#include "cli/client/ask.h"
#include "cli/client/people.h"
#include "cli/format/gpu_lag.h"
#include "cli/format/job_value.h"
#include "proto/value/run_xids.h"
#include "proto/value/states.h"
#include "proto/value/why_obstacle.h"

Mu__Query runs_query_ended(int64_t from_usec, struct mu_arena *arena)
{
	Mu__Query query = MU__QUERY__INIT;

	query.has_what = query.has_from_usec = true;
	query.has_slim = query.slim = query.has_duplicates = query.duplicates = true;
	query.what = MU__WHAT__WHAT_ACCT;
	query.from_usec = from_usec;
	query.state = mu_arena_alloc(arena, (JOB_STAGE_OUT + 1) * sizeof *query.state);
	for (uint32_t state = 0; state <= JOB_STAGE_OUT; state++)
		if (state != JOB_PENDING && state != JOB_RUNNING && state != JOB_SUSPENDED)
			query.state[query.n_state++] = state;
	return query;
}

/* Tasks that were killed because the run had ended are no cause. Only steps that began from SINCE_USEC on count. */
static const Mu__StepRow *first_failed_step(const Mu__HistRow *record, int64_t since_usec)
{
	const Mu__StepRow *first = NULL;

	for (size_t i = 0; i < record->n_step; i++) {
		const Mu__StepRow *step = record->step[i];
		int signal_number = step->first_failure ? step->first_failure->exit_signal : 0;
		/* The two ends come from different clocks, and a killed step ends within milliseconds. */
		bool early = signal_number != SIGTERM && signal_number != SIGKILL &&
			     (step->state == JOB_FAILED || step->end_usec < record->job->end_usec);
		bool by_itself = early || step->state == JOB_OUT_OF_MEMORY ||
				 record->job->state == JOB_FAILED || record->job->state == JOB_COMPLETED;

		if (step->first_failure && by_itself && step->start_usec >= since_usec &&
		    (!first || step->end_usec < first->end_usec))
			first = step;
	}
	return first;
}

static void put_exit(int code, int signal_number, struct mu_buf *out)
{
	if (signal_number)
		mu_buf_printf(out, "signal %d", signal_number);
	else
		mu_buf_printf(out, "exit code %d", code);
}

/* The job's fault, unless the run survived it and then lost another node. */
static const Mu__RunFault *last_fault(const Mu__JobRow *job)
{
	if (job->fault && job->fault->node && job->failed_node &&
	    strcmp(job->fault->node, job->failed_node) != 0)
		return NULL;
	return job->fault;
}

/* A run that is stuck after a fault is cancelled or times out. One that is preempted may save its work and exit. */
static enum mu_run_cause root_cause(enum mu_run_cause cause, const Mu__JobRow *job)
{
	if (job->fault &&
	    (cause == MU_RUN_CANCELLED || cause == MU_RUN_TIME_LIMIT || cause == MU_RUN_DEADLINE))
		return mu_run_cause(JOB_FAILED, job->fault);
	return cause == MU_RUN_COMPLETED && job->preempt_end_usec ? MU_RUN_PREEMPTION : cause;
}

/* Other things than the job's own limit end a run as TIMEOUT. */
static void put_timeout(const Mu__JobRow *job, struct mu_buf *out)
{
	enum { LAUNCH_SEC = 30 }; /* by which the clocks of the controller and the node may differ */
	int64_t limit_end_usec = job->start_usec + job->suspended_usec + job->time_limit_sec * 1000000;
	bool is_early =
	    job->time_limit_sec < 0 || job->end_usec + LAUNCH_SEC * INT64_C(1000000) < limit_end_usec;
	char limit[32];

	mu_span_print(job->time_limit_sec, 0, limit);
	if (job->resv_end_usec && job->resv_end_usec <= job->end_usec &&
	    (job->time_limit_sec < 0 || job->resv_end_usec < limit_end_usec))
		mu_buf_printf(out, "was stopped before its time limit, because its reservation %s ended",
			      job->reservation ? job->reservation : "?");
	else if (is_early && !job->resize_usec && !job->imported && !job->end_detail && job->spec &&
		 job->spec->batch)
		mu_buf_str(out, "was stopped before its time limit, as happens when an account or QOS has "
				"used up its minutes");
	else if (job->limit_granted)
		mu_buf_printf(out, "reached its time limit, which an operator had set to %s", limit);
	else
		mu_buf_printf(out, "reached its time limit of %s", limit);
}

static void put_memory_limit(const Mu__JobRow *job, struct mu_buf *out)
{
	char limit[24];

	if (!job->n_alloc || !job->alloc[0]->mem_mib)
		return;
	mu_mem_print(job->alloc[0]->mem_mib, 0, limit);
	mu_buf_printf(out, ", with a limit of %s on %s", limit, job->alloc[0]->node);
}

static bool ran_on(const Mu__JobRow *job, const char *node)
{
	for (size_t i = 0; i < job->n_alloc; i++)
		if (job->alloc[i]->node && strcmp(job->alloc[i]->node, node) == 0)
			return true;
	return false;
}

/* A job's record names only the failed node, so its steps have to tell. */
static bool was_shut_down(const struct job_run *run)
{
	for (size_t i = 0; run->cause == MU_RUN_NODE_FAULT && run->node && i < run->record->n_step; i++)
		if (run->record->step[i]->node_shut_down)
			return true;
	return false;
}

static void put_cause(struct job_run *run, struct mu_arena *arena, struct mu_buf *out)
{
	const Mu__JobRow *job = run->record->job;

	if (job->unlaunched || job->reason == REASON_JobLaunchFailure || job->reason == REASON_Prolog) {
		mu_buf_printf(out, "failed to launch%s%s: %s", run->node ? " on " : "",
			      run->node ? run->node : "",
			      job->end_detail ? job->end_detail : "see the agent's log on its node");
		return;
	}
	if (run->cause == MU_RUN_TIME_LIMIT)
		put_timeout(job, out);
	else if (was_shut_down(run))
		mu_buf_printf(out, "node %s shut down", run->node);
	else if (run->cause == MU_RUN_REQUEUED) /* See runs_name_author for a request. */
		mu_buf_str(out, "requeued");
	else
		mu_buf_str(out, mu_run_cause_text(mu_run_end_state(run->state, job->preempt_end_usec),
						  last_fault(job), run->node, arena));
	run->cause_len = out->len;
	if (job->het_count && run->node && job->n_alloc && !ran_on(job, run->node))
		mu_buf_str(out, ", under another component of the job");
	if (run->cause == MU_RUN_PREEMPTION) {
		if (job->preempted_by)
			mu_buf_printf(out, " by job %u", job->preempted_by);
		if (job->idle_gpus && job->idle_gpus->preempted)
			mu_buf_str(out, ", because its GPUs were idle");
	} else if (run->cause == MU_RUN_CANCELLED && job->has_canceller) {
		if (job->cancelled_by == job->uid)
			mu_buf_str(out, " by its owner");
		else
			mu_buf_printf(out, " by %s", cli_user_name(arena, job->cancelled_by));
	} else if (run->root_cause == MU_RUN_PREEMPTION) {
		mu_buf_str(out, " in its grace time");
	} else if (run->state == JOB_OUT_OF_MEMORY) {
		put_memory_limit(job, out);
	} else if (run->cause == MU_RUN_FAILED) {
		mu_buf_str(out, " with ");
		put_exit(job->exit_code, job->exit_signal, out);
	}
	if (job->end_detail && run->cause >= MU_RUN_INTERRUPTIONS)
		mu_buf_printf(out, " (%s)", job->end_detail);
	if (job->fault && !mu_run_cause_is_fault(run->cause))
		mu_buf_printf(out, "; during the run: %s", mu_run_fault_text(job->fault, arena));
}

/* A task on a healthy node often exits before the one that a fault on BAD_NODE has struck. */
static void put_failed_task(const Mu__StepRow *step, const char *when, const char *bad_node,
			    struct mu_buf *out)
{
	const Mu__TaskFailure *task = step->first_failure;
	bool is_bystander = bad_node && task->node && strcmp(bad_node, task->node) != 0;

	mu_buf_printf(out, "; task %u of step %u %s %s, on %s with ", task->task, step->step,
		      is_bystander ? "exited" : "failed", when, task->node ? task->node : "?");
	put_exit(task->exit_code, task->exit_signal, out);
	if (step->state == JOB_OUT_OF_MEMORY)
		mu_buf_str(out, " (the step ran out of memory)");
}

/* A script may go on after a failed step, so the last one that failed can be the real cause. */
static void put_failed_tasks(const struct job_run *run, struct mu_buf *out)
{
	const Mu__HistRow *record = run->record;
	const Mu__StepRow *first = run->failed_step;
	int64_t latest_usec = 0;

	for (size_t i = 0; i < record->n_step; i++)
		if (record->step[i]->first_failure && record->step[i]->start_usec > latest_usec)
			latest_usec = record->step[i]->start_usec;
	const Mu__StepRow *last =
	    latest_usec > first->start_usec ? first_failed_step(record, latest_usec) : NULL;

	put_failed_task(first, "first", run->node, out);
	if (last)
		put_failed_task(last, "later", run->node, out);
}

struct job_run run_describe(const Mu__HistRow *record, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf node = {0}, text = {0};
	const Mu__JobRow *job = record->job;
	struct job_run run = {.record = record,
			      .number = job->restarts + 1,
			      .state = job_accounting_state(job),
			      .failed_step = first_failed_step(record, 0)};

	run.cause = mu_run_cause(mu_run_end_state(run.state, job->preempt_end_usec), last_fault(job));
	run.root_cause = root_cause(run.cause, job);
	job_put_failed_node(job, &node);
	if (job->fault && mu_run_cause_is_fault(run.root_cause))
		run.node = job->fault->node;
	else if (node.len)
		run.node = mu_arena_strdup(arena, (char *)node.data);
	put_cause(&run, arena, &text);
	mu_buf_str(&text, mu_run_xids_text(job->xids, arena));
	if (run.failed_step)
		put_failed_tasks(&run, &text);
	run.gpu_lag = cli_gpu_lag(job, arena);
	if (run.gpu_lag)
		mu_buf_printf(&text, "; %s", run.gpu_lag);
	if (job->resize_usec && job->node_list)
		mu_buf_printf(&text, "; shrank to %s", job->node_list);
	run.text = mu_arena_strdup(arena, (char *)text.data);
	return run;
}

static int oldest_first(const void *a, const void *b)
{
	const struct job_run *x = a, *y = b;
	int64_t start_x = x->record->job->start_usec, start_y = y->record->job->start_usec;

	if (x->number != y->number)
		return x->number < y->number ? -1 : 1;
	return (start_x > start_y) - (start_x < start_y);
}

static int fetch_records(struct cli *c, uint32_t job_id, void ***ret, size_t *ret_count, struct mu_err *err)
{
	Mu__Query query = MU__QUERY__INIT;

	query.has_what = query.has_duplicates = query.duplicates = true;
	query.what = MU__WHAT__WHAT_ACCT;
	cli_filter_job(c, &query, job_id);
	return cli_query_all(c, &query, &mu__hist_row__descriptor, ret, ret_count, err);
}

uint64_t run_gpu_count(const Mu__JobRow *job)
{
	uint64_t count = 0;

	for (size_t i = 0; i < job->n_alloc; i++)
		for (size_t k = 0; k < job->alloc[i]->n_gres; k++) {
			const Mu__GresGot *got = job->alloc[i]->gres[k];

			count += got->name && strcmp(got->name, "gpu") == 0 ? got->count : 0;
		}
	return count;
}

static const Mu__JobRow *previous_size(const Mu__JobRow *job, void *const *rows, size_t count)
{
	const Mu__JobRow *found = NULL;

	for (size_t i = 0; job->resize_usec && i < count; i++) {
		const Mu__JobRow *other = ((const Mu__HistRow *)rows[i])->job;

		if (other && other->state == JOB_RESIZING && other->id == job->id &&
		    other->id_cycle == job->id_cycle && other->restarts == job->restarts &&
		    other->resizes < job->resizes && (!found || other->resizes > found->resizes))
			found = other;
	}
	return found;
}

/* How long the run ran at this SIZE. PREVIOUS may be NULL. */
static double seconds_at_size(const Mu__JobRow *size, const Mu__JobRow *previous, int64_t until_usec)
{
	/* Each record counts the suspensions since the start of the run. */
	int64_t suspended_usec = size->suspended_usec - (previous ? previous->suspended_usec : 0);
	int64_t usec = (size->end_usec ? size->end_usec : until_usec) - size->start_usec - suspended_usec;

	return usec > 0 ? (double)usec / 1e6 : 0;
}

static struct whole_run join_sizes(const Mu__JobRow *last, void *const *rows, size_t count, int64_t now_usec)
{
	struct whole_run whole = {.job = *last};
	int64_t until_usec = last->state == JOB_SUSPENDED ? last->suspend_usec : now_usec;
	double ran_sec = 0;

	for (const Mu__JobRow *size = last, *previous; size && size->start_usec; size = previous) {
		previous = previous_size(size, rows, count);
		double sec = seconds_at_size(size, previous, until_usec);

		ran_sec += sec;
		whole.cpu_sec += sec * size->cpus_total;
		whole.gpu_sec += sec * (double)run_gpu_count(size);
		whole.job.start_usec = size->start_usec;
		whole.job.node_list = size->node_list;
		whole.job.node_count = size->node_count;
		whole.job.cpus_total = size->cpus_total;
		whole.job.alloc = size->alloc;
		whole.job.n_alloc = size->n_alloc;
	}
	double left_sec = whole.unsaved_sec = MAX(ran_sec - last->checkpoint_sec, 0);

	for (const Mu__JobRow *size = last, *previous; size && size->start_usec; size = previous) {
		previous = previous_size(size, rows, count);
		double sec = MIN(seconds_at_size(size, previous, until_usec), left_sec);

		whole.unsaved_gpu_sec += sec * (double)run_gpu_count(size);
		left_sec -= sec;
	}
	return whole;
}

int run_fetch_whole(struct cli *c, const Mu__JobRow *last, struct whole_run *ret, struct mu_err *err)
{
	void **rows = NULL;
	size_t count = 0;
	int rc = last->resize_usec ? fetch_records(c, last->id, &rows, &count, err) : 0;

	*ret = join_sizes(last, rows, rc ? 0 : count, c->now_usec);
	return rc;
}

/* The task that ends a heterogeneous job can belong to any component. */
static struct job_run describe_with_components(const Mu__HistRow *record, void *const *rows, size_t count,
					       struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf steps = {0};
	const Mu__JobRow *job = record->job;
	Mu__HistRow all = *record;

	if (!job->het_job)
		return run_describe(record, arena);
	for (size_t i = 0; i < count; i++) {
		const Mu__HistRow *other = rows[i];

		if (other->job && other->job->het_job == job->het_job &&
		    other->job->id_cycle == job->id_cycle && other->job->restarts == job->restarts &&
		    other->n_step)
			mu_buf_add(&steps, (const void *)other->step, other->n_step * sizeof(Mu__StepRow *));
	}
	all.step = (Mu__StepRow **)steps.data;
	all.n_step = steps.len / sizeof(Mu__StepRow *);
	struct job_run run = run_describe(&all, arena);

	run.record = record;
	return run;
}

/* A run that has completed, or has asked for its requeue, is taken to have saved its work. */
static bool has_lost_work(const struct job_run *run)
{
	if (run->root_cause < MU_RUN_INTERRUPTIONS)
		return true;
	return run->cause != MU_RUN_ACTIVE && run->cause != MU_RUN_COMPLETED && run->cause != MU_RUN_REQUEUED;
}

static void add_checkpoint(struct job_run *run, const struct whole_run *whole, struct mu_arena *arena)
{
	char unsaved[32];

	if (has_lost_work(run))
		run->lost_sec = (int64_t)whole->unsaved_sec;
	if (!whole->job.checkpoint_sec)
		return;
	mu_span_print((int64_t)whole->unsaved_sec, 0, unsaved);
	if (has_lost_work(run))
		run->text = mu_arena_printf(arena, "%s; lost %s of work since its last checkpoint", run->text,
					    unsaved);
	else if (run->cause == MU_RUN_ACTIVE)
		run->text = mu_arena_printf(arena, "%s; has run for %s since its last checkpoint", run->text,
					    unsaved);
}

int runs_fetch(struct cli *c, uint32_t job_id, struct job_run **ret, size_t *ret_count, struct mu_err *err)
{
	uint32_t id_cycle = 0;
	size_t row_count, count = 0;
	void **rows;
	int rc = fetch_records(c, job_id, &rows, &row_count, err);

	if (rc)
		return rc;
	struct job_run *runs = mu_arena_alloc(&c->arena, (row_count + 1) * sizeof *runs);

	for (size_t i = 0; i < row_count; i++) {
		Mu__JobRow *job = ((Mu__HistRow *)rows[i])->job;

		if (!job || job->id != job_id || job->id_cycle < id_cycle)
			continue;
		if (job->id_cycle > id_cycle) /* Those so far belong to an earlier job with this ID. */
			count = 0;
		id_cycle = job->id_cycle;
		if (!job->start_usec || job->state == JOB_RESIZING)
			continue;
		struct whole_run whole = join_sizes(job, rows, row_count, c->now_usec);

		runs[count] = describe_with_components(rows[i], rows, row_count, &c->arena);
		add_checkpoint(&runs[count], &whole, &c->arena);
		runs[count].elapsed_sec = cli_job_elapsed_sec(&whole.job, c->now_usec);
		runs[count].cpu_sec = whole.cpu_sec;
		runs[count++].gpu_sec = whole.gpu_sec;
		*job = whole.job;
	}
	qsort(runs, count, sizeof *runs, oldest_first);
	*ret = runs;
	*ret_count = count;
	return 0;
}

void runs_name_author(struct job_run *runs, size_t count, const Mu__Moment *end, struct mu_arena *arena)
{
	const char *who = end->user ? end->user : "another user";

	for (struct job_run *run = runs; end->job && mu_why_is_request(end) && run < runs + count; run++) {
		const char *rest = run->text + run->cause_len;

		if (run->number != end->job->restarts + 1)
			continue;
		if (end->event == MU__EVENT__KIND_NODE_UPDATE && run->cause == MU_RUN_NODE_FAULT && run->node)
			run->text =
			    mu_arena_printf(arena, "node %s was taken down by %s%s", run->node, who, rest);
		if (end->event == MU__EVENT__KIND_JOB_REQUEUE && run->cause == MU_RUN_REQUEUED)
			run->text = mu_arena_printf(arena, "requeued on request by %s%s", who, rest);
	}
}

void run_print(const struct job_run *run, FILE *out)
{
	const Mu__JobRow *job = run->record->job;
	char start[32], length[32] = "";

	mu_date_print(job->start_usec, &cli_zone, start);
	if (job->end_usec >= job->start_usec)
		mu_span_print(cli_job_elapsed_sec(job, job->end_usec), 0, length);
	(void)fprintf(out, "Run %u, %s%s%s on %s: %s.\n", run->number, start, *length ? " for " : "", length,
		      job->node_list ? job->node_list : "?", run->text);
}

static void put_task(struct mu_json *json, const char *name, const Mu__StepRow *step)
{
	if (!step) {
		json_null(json, name);
		return;
	}
	json_object(json, name);
	json_number(json, "step", step->step);
	json_number(json, "task", step->first_failure->task);
	json_text(json, "node", step->first_failure->node);
	json_number(json, "exit_code", step->first_failure->exit_code);
	json_number(json, "signal", step->first_failure->exit_signal);
	json_object_end(json);
}

void run_json(struct mu_json *json, const struct job_run *run)
{
	const Mu__JobRow *job = run->record->job;

	json_number(json, "run", run->number);
	json_text(json, "state", mu_job_state_long(run->state));
	json_number(json, "start_usec", job->start_usec);
	if (job->end_usec)
		json_number(json, "end_usec", job->end_usec);
	else
		json_null(json, "end_usec");
	json_number(json, "elapsed_sec", run->elapsed_sec);
	if (job->checkpoint_sec)
		json_number(json, "checkpoint_sec", job->checkpoint_sec);
	else
		json_null(json, "checkpoint_sec");
	json_number(json, "lost_sec", run->lost_sec);
	json_text(json, "nodes", job->node_list);
	json_text(json, "cause", mu_run_cause_name(run->cause));
	if (run->node)
		json_text(json, "node", run->node);
	else
		json_null(json, "node");
	if (run->root_cause == MU_RUN_GPU_FAULT)
		json_number(json, "gpu", job->fault->gpu);
	else
		json_null(json, "gpu");
	put_task(json, "first_failed_task", run->failed_step);
	json_text(json, "text", run->text);
}
