/* cli/history/why_phases.c: see why_phases.h. */
#include "cli/history/why_phases.h"

#include <string.h>

#include "cli/format/job_value.h"
#include "cli/history/life.h"
#include "proto/value/states.h"
#include "proto/value/why_phrases.h"
#include "proto/value/why_stall.h"

static void describe_phase(const Mu__PhaseNodes *group, struct mu_buf *out)
{
	const struct mu_stall_text *text = mu_why_stall_text(group);

	mu_buf_printf(out, "Phase on %s: %s since ", group->node_list ? group->node_list : "?", text->name);
	why_print_date(group->since_usec, &cli_zone, out);
	if (group->node_count > 1 && group->longest_node)
		mu_buf_printf(out, " (first on %s)", group->longest_node);
	mu_buf_printf(out, "; %s.", text->meaning);
	mu_why_stall_limit(group, &cli_zone, out);
}

void why_print_phases(const struct cli *c, const Mu__WhyRow *why)
{
	for (size_t i = 0; i < why->n_run_phase; i++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

		describe_phase(why->run_phase[i], &text);
		fprintf(c->out, "%s\n", (char *)text.data);
	}
}

static void print_idle_gpus(const struct cli *c, const Mu__JobRow *job)
{
	const Mu__IdleGpus *idle = job->idle_gpus;
	char when[32], span[32];

	if (!job_idle_gpu_mark(job) || idle->preempted)
		return;
	mu_date_print(idle->mark_usec, &cli_zone, when);
	mu_span_print(idle->idle_sec, 0, span);
	fprintf(c->out, "Its GPUs are idle, and reached IdleGpuTime=%s by %s. ", span, when);
	if (idle->report_only)
		fprintf(c->out, "That is only reported (MusterIdleGpuMode=report, or most jobs are idle).\n");
	else
		fprintf(c->out,
			"%s waiting job can preempt it, unless it uses a GPU again. Such preemptions pause "
			"in a stall, and "
			"after several in a row; see muster-gpus(7).\n",
			idle->warning_over ? "Another user's" : "After its warning time another user's");
}

static void print_launch_delay(const struct cli *c, int64_t usec, const char *cause)
{
	enum { SMALLEST_SEC = 3, SECOND_USEC = 1000000 };
	char span[32];

	mu_span_print(usec / SECOND_USEC, 0, span);
	if (usec / SECOND_USEC >= SMALLEST_SEC)
		fprintf(c->out, "Once it had its nodes, it waited %s for %s.\n", span, cause);
}

void why_print_slow_launch(const struct cli *c, const Mu__WhyRow *why, const struct job_run *run)
{
	if (!why->start || !why->job->start_usec)
		return;
	print_launch_delay(c, why->job->start_usec - why->job->start_moved_usec - why->start->time_usec,
			   "a boot, PrologSlurmctld or --wait-all-nodes");
	const Mu__JobRow *job = run->record->job;
	bool ended_by_script = run->cause == MU_RUN_COMPLETED || run->cause == MU_RUN_FAILED;

	/* The batch step counts from the job's start, but span_usec from that of the script. */
	if (ended_by_script && job->span_usec && !job->resize_usec && !job->suspended_usec)
		print_launch_delay(c, job->end_usec - job->start_usec - job->span_usec,
				   "the Prolog and the launch of its script");
}

static uint64_t step_gpus(const Mu__StepRow *step)
{
	uint64_t count = 0;

	for (size_t i = 0; i < step->n_gres; i++)
		if (step->gres[i]->name && strcmp(step->gres[i]->name, "gpu") == 0)
			count += step->gres[i]->count;
	return count;
}

static uint64_t step_cpus(const Mu__StepRow *step)
{
	return step->cpus;
}

/* False unless the running steps of RECORD have the job's TOTAL of that RESOURCE. */
static bool print_if_used_up(const struct cli *c, const Mu__HistRow *record, const char *resource,
			     uint64_t total, uint64_t (*amount_of)(const Mu__StepRow *step))
{
	enum { NAMED_MAX = 3 };
	MU_CLEANUP(mu_buf_free) struct mu_buf names = {0};
	uint64_t used = 0, count = 0;

	for (size_t i = 0; i < record->n_step; i++) {
		const Mu__StepRow *step = record->step[i];

		if (step->state != JOB_RUNNING || step->step >= MU_STEP_INTERACTIVE || !amount_of(step))
			continue;
		used += amount_of(step);
		if (count++ < NAMED_MAX)
			mu_buf_printf(&names, "%s%u.%u", names.len ? ", " : "", record->job->id, step->step);
	}
	if (!total || used < total)
		return false;
	fprintf(c->out,
		"Step%s %s%s %s as many %s as the job has, so without --overlap a further step that needs "
		"one waits.\n",
		why_plural(count), (char *)names.data, count > NAMED_MAX ? " and others" : "",
		count == 1 ? "uses" : "use", resource);
	return true;
}

void why_print_busy_steps(const struct cli *c, const Mu__JobRow *job, const struct job_run *run)
{
	if (job->state == JOB_RUNNING &&
	    !print_if_used_up(c, run->record, "GPUs", run_gpu_count(job), step_gpus))
		print_if_used_up(c, run->record, "CPUs", job->cpus_total, step_cpus);
}

void why_print_progress(const struct cli *c, const Mu__JobRow *job)
{
	int64_t progress_usec = job_progress_usec(job), pause_end_usec = job_pause_end_usec(job, c->now_usec);
	char when[32];

	print_idle_gpus(c, job);
	if (progress_usec) {
		mu_date_print(progress_usec, &cli_zone, when);
		fprintf(c->out, "Its last known progress was at %s.\n", when);
	}
	if (pause_end_usec) {
		mu_date_print(pause_end_usec, &cli_zone, when);
		fprintf(c->out, "It has announced a pause, so no hang limit applies until %s.\n", when);
	}
}

void why_put_progress(struct mu_json *json, const Mu__JobRow *job, int64_t now_usec)
{
	int64_t progress_usec = job_progress_usec(job), pause_end_usec = job_pause_end_usec(job, now_usec);

	if (progress_usec)
		json_number(json, "last_progress_usec", progress_usec);
	if (pause_end_usec)
		json_number(json, "paused_until_usec", pause_end_usec);
	if (job_idle_gpu_mark(job))
		json_text(json, "idle_gpus", job_idle_gpu_mark(job));
}

static void put_group(struct mu_json *json, const Mu__PhaseNodes *group, bool is_own)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	if (is_own)
		describe_phase(group, &text);
	else
		mu_why_stall(group, &cli_zone, &text);
	json_object(json, NULL);
	json_text(json, "phase", mu_why_stall_text(group)->name);
	why_put_text(json, "nodes", group->node_list);
	json_number(json, "node_count", group->node_count);
	json_number(json, "since_usec", group->since_usec);
	why_put_text(json, "first_node", group->longest_node);
	why_put_number(json, "until_usec", group->has_until_usec, group->until_usec);
	why_put_number(json, "job_id", group->job, group->job ? group->job->job : 0);
	json_text(json, "text", (char *)text.data);
	json_object_end(json);
}

void why_put_phases(struct mu_json *json, const Mu__WhyRow *why)
{
	json_array(json, "phases");
	for (size_t i = 0; i < why->n_run_phase; i++)
		put_group(json, why->run_phase[i], true);
	json_array_end(json);
	json_array(json, "stalls");
	for (size_t i = 0; why->wait && i < why->wait->n_stall; i++)
		put_group(json, why->wait->stall[i], false);
	json_array_end(json);
}
