/* cli/accounting/seff.c: how well a job used what it held. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cli/accounting/seff.h"
#include "cli/accounting/suggest.h"
#include "cli/client/ask.h"
#include "cli/client/message.h"
#include "cli/format/column.h"
#include "cli/args/filter.h"
#include "cli/format/gpu_usage.h"
#include "cli/history/life.h"
#include "cli/format/model.h"
#include "cli/args/option.h"
#include "cli/client/failure.h"
#include "cli/client/query.h"
#include "cli/history/runs.h"
#include "proto/value/gpu_usage.h"
#include "proto/value/states.h"

static double percent(double part, double whole)
{
	return whole > 0 ? 100.0 * part / whole : 0.0;
}

static void print_memory(const char *what, double mib)
{
	static const char *const units[] = {"MB", "GB", "TB", "PB"};
	int u = 0;

	while (mib >= 1024 && u < 3) {
		mib /= 1024;
		u++;
	}
	printf("%s%.2f %s", what, mib, units[u]);
}

/* Bytes at the peak: of each step the largest task on every task, of the job the largest step. */
static double peak_mib(const Mu__HistRow *h)
{
	double most = 0;

	for (size_t i = 0; i < h->n_step; i++) {
		const Mu__StepRow *s = h->step[i];
		double mib =
		    s->usage ? (double)s->usage->max_rss_kib / 1024.0 * (s->tasks ? s->tasks : 1) : 0;
		most = mib > most ? mib : most;
	}
	return most;
}

static double used_cpu_sec(const Mu__HistRow *h)
{
	double sec = 0;

	for (size_t i = 0; i < h->n_step; i++)
		if (h->step[i]->usage)
			sec += (double)(h->step[i]->usage->user_cpu_usec + h->step[i]->usage->sys_cpu_usec) / 1e6;
	return sec;
}

/* The sums over all runs of a job. The peaks, and the memory held with that peak, are those of one run. */
struct totals {
	const struct job_run *runs;
	size_t run_count;
	int64_t wall_sec, core_sec, gpu_measured_sec, gpu_idle_sec;
	double cpu_sec, gpu_held_sec, gpu_busy_sec;
	double used_mib, held_mib, gpu_peak_mib;
	uint64_t joules;
	bool has_gpu_peak, lacks_energy; /* of one of the GPUs */
};

static uint32_t cpus_of(const Mu__JobRow *job)
{
	uint32_t cpus = 0;

	for (size_t i = 0; i < job->n_alloc; i++)
		cpus += job->alloc[i]->cpus - job->alloc[i]->idle_cpus;
	return cpus ? cpus : job->cpus_total;
}

static void add_gpus(struct cli *c, const Mu__JobRow *job, struct totals *sum)
{
	struct cli_gpu *gpu;
	size_t count = cli_gpus_of(job, NULL, &c->arena, &gpu);

	for (size_t i = 0; i < count; i++) {
		const Mu__GpuUsage *u = gpu[i].usage;

		sum->gpu_measured_sec += u->measured_sec;
		sum->gpu_idle_sec += u->idle_sec;
		sum->gpu_busy_sec += (double)u->percent_sec / 100;
		sum->lacks_energy = sum->lacks_energy || !u->energy_mj;
		sum->has_gpu_peak = sum->has_gpu_peak || u->has_mem_peak_mib;
		if (u->mem_peak_mib > sum->gpu_peak_mib)
			sum->gpu_peak_mib = u->mem_peak_mib;
	}
}

static void add_run(struct cli *c, const struct job_run *run, struct totals *sum)
{
	const Mu__JobRow *job = run->record->job;
	int64_t wall_sec = run->elapsed_sec;

	sum->wall_sec += wall_sec;
	sum->core_sec += job->resize_usec ? (int64_t)run->cpu_sec : wall_sec * cpus_of(job);
	sum->cpu_sec += used_cpu_sec(run->record);
	sum->gpu_held_sec += job->resize_usec ? run->gpu_sec : (double)wall_sec * (double)run_gpu_count(job);
	sum->joules += mu_job_joules(job);
	add_gpus(c, job, sum);
	if (peak_mib(run->record) < sum->used_mib)
		return;
	sum->used_mib = peak_mib(run->record);
	sum->held_mib = 0;
	for (size_t i = 0; i < job->n_alloc; i++)
		sum->held_mib += (double)job->alloc[i]->mem_mib;
}

/* JOB is the last run, or CURRENT if there was none. */
static void print_model(struct cli *c, const Mu__JobRow *current, const Mu__JobRow *job, const struct totals *sum,
			const struct suggestion *suggested)
{
	struct mu_json *j = cli_model_list(c, "jobs");

	json_object(j, NULL);
	json_number(j, "job_id", job->id);
	json_text(j, "user", job->user);
	json_text(j, "state", mu_job_state_long(current->state));
	json_number(j, "exit_code", cli_job_exit_code(current));
	json_number(j, "nodes", job->node_count);
	json_number(j, "cpus", cpus_of(job));
	json_number(j, "wall_sec", sum->wall_sec);
	json_real(j, "cpu_sec", sum->cpu_sec);
	json_real(j, "cpu_percent", percent(sum->cpu_sec, (double)sum->core_sec));
	json_real(j, "memory_held_mib", sum->held_mib);
	json_real(j, "memory_used_mib", sum->used_mib);
	json_real(j, "memory_percent", percent(sum->used_mib, sum->held_mib));
	json_real(j, "gpu_sec", sum->gpu_held_sec);
	cli_energy_json(j, sum->joules);
	cli_gpu_usage_json(j, job, &c->arena);
	json_array(j, "runs");
	for (size_t i = 0; i < sum->run_count; i++) {
		json_object(j, NULL);
		run_json(j, &sum->runs[i]);
		json_object_end(j);
	}
	json_array_end(j);
	suggestion_json(j, suggested);
	json_object_end(j);
}

static void print_gpus(const Mu__JobRow *job, const struct totals *sum)
{
	char span[32];

	if (!job->start_usec || !run_gpu_count(job))
		return;
	printf("GPUs: %" PRIu64 "\n", run_gpu_count(job));
	if (sum->gpu_measured_sec) {
		mu_span_print(sum->gpu_measured_sec, 0, span);
		printf("GPU Efficiency: %.2f%% of %s measured GPU-walltime\n",
		       percent(sum->gpu_busy_sec, (double)sum->gpu_measured_sec), span);
		mu_span_print(sum->gpu_idle_sec, 0, span);
		printf("GPU Idle: %s\n", span);
	} else {
		printf("GPU Efficiency: not measured\n");
	}
	if (sum->has_gpu_peak) {
		print_memory("GPU Peak: ", sum->gpu_peak_mib);
		printf(" on one GPU\n");
	}
	printf("GPU Hours: %.3f\n", sum->gpu_held_sec / 3600);
	if (sum->joules)
		printf("GPU Energy: %.3f kWh%s\n", (double)sum->joules / MU_JOULES_PER_KWH,
		       sum->lacks_energy ? " (some GPUs were not measured)" : "");
}

static void print_runs(const struct totals *sum)
{
	if (sum->run_count == 0)
		return;
	if (sum->run_count > 1)
		printf("Runs: %zu, all of which are counted above\n", sum->run_count);
	else if (!sum->runs->failed_step && !sum->runs->gpu_lag)
		return;
	for (size_t i = 0; i < sum->run_count; i++)
		run_print(&sum->runs[i], stdout);
}

static void print(struct cli *c, const Mu__JobRow *current, const Mu__JobRow *j, const struct totals *sum,
		  const struct suggestion *suggested)
{
	char span[32];

	printf("Job ID: %u\n", j->id);
	if (j->has_array_task)
		printf("Array Job ID: %u_%u\n", j->array_job, j->array_task);
	printf("Cluster: %s\nUser/Group: %s/%s\nState: %s (exit code %d)\n", c->conf.cluster,
	       j->user ? j->user : "?", j->group ? j->group : "?", mu_job_state_long(current->state),
	       cli_job_exit_code(current));
	if (sum->run_count == 1 && !current->start_usec)
		printf("The job was requeued. These figures are of its last run.\n");
	if (j->node_count > 1)
		printf("Nodes: %u\nCores per node: %u\n", j->node_count, cpus_of(j) / j->node_count);
	else
		printf("Cores: %u\n", cpus_of(j));
	if (!mu_job_state_ended(j->state))
		printf("WARNING: Efficiency statistics may be misleading for %s jobs.\n",
		       mu_job_state_long(j->state));
	mu_span_print((int64_t)sum->cpu_sec, 0, span);
	printf("CPU Utilized: %s\n", span);
	mu_span_print(sum->core_sec, 0, span);
	printf("CPU Efficiency: %.2f%% of %s core-walltime\n", percent(sum->cpu_sec, (double)sum->core_sec), span);
	mu_span_print(sum->wall_sec, 0, span);
	printf("Job Wall-clock time: %s\n", span);
	print_memory("Memory Utilized: ", sum->used_mib);
	printf("\nMemory Efficiency: %.2f%% of ", percent(sum->used_mib, sum->held_mib));
	print_memory("", sum->held_mib);
	printf("\n");
	print_gpus(j, sum);
	print_runs(sum);
	suggestion_print(suggested);
}

int cli_seff(struct cli *c, int argc, char **argv)
{
	struct cli_args args = {0};
	Mu__Query ask = cli_query_for(MU__WHAT__WHAT_ACCT);
	uint32_t id;
	struct mu_err err = {0};
	void **rows;
	size_t n;
	int rc;

	if (cli_begin(c, argc, argv, false, &args, &rc))
		return rc;
	if (args.word_count != 1) {
		cli_error(c, "Usage: seff JOBID");
		return 1;
	}
	if (cli_one_cluster(c, &args, &err))
		return cli_failed(c, &err);
	if (life_id(c, args.words[0], true, &id))
		return 1;
	cli_filter_job(c, &ask, id);
	if (cli_query_all(c, &ask, &mu__hist_row__descriptor, &rows, &n, &err) || !n) {
		cli_error(c, "%s", err.code && err.code != MU_EJOBID ? err.text : "Job not found.");
		return 1;
	}
	while (n > 1 &&
	       ((Mu__HistRow *)rows[n - 1])->job->id != id) /* The id of an array brings all its tasks. */
		n--;
	struct suggestion suggested = {0};

	if (suggestion_find(c, ((Mu__HistRow *)rows[n - 1])->job, &suggested, &err))
		cli_say(c, "cannot read similar runs: %s", err.text);
	const Mu__JobRow *current = ((Mu__HistRow *)rows[n - 1])->job;
	struct job_run *runs = NULL;
	size_t count = 0;

	if (runs_fetch(c, current->id, &runs, &count, &err))
		return cli_failed(c, &err);
	struct totals sum = {.runs = runs, .run_count = count};
	const Mu__JobRow *last = count ? runs[count - 1].record->job : current;

	for (size_t i = 0; i < count; i++)
		add_run(c, &runs[i], &sum);
	if (cli_model_wanted(&args))
		print_model(c, current, last, &sum, &suggested);
	else
		print(c, current, last, &sum, &suggested);
	return cli_model_list_end(c, 0);
}
