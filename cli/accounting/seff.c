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
#include "cli/history/runs.h"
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

static void print_model(struct cli *c, const Mu__JobRow *current, const Mu__HistRow *h, uint32_t cpus,
			int64_t core_sec, double cpu_sec, double held_mib, const struct suggestion *suggested)
{
	struct mu_json *j = cli_model_list(c, "jobs");
	int64_t wall = cli_job_elapsed_sec(h->job, c->now_usec);

	json_object(j, NULL);
	json_number(j, "job_id", h->job->id);
	json_text(j, "user", h->job->user);
	json_text(j, "state", mu_job_state_long(current->state));
	json_number(j, "exit_code", current->exit_code);
	json_number(j, "nodes", h->job->node_count);
	json_number(j, "cpus", cpus);
	json_number(j, "wall_sec", wall);
	json_real(j, "cpu_sec", cpu_sec);
	json_real(j, "cpu_percent", percent(cpu_sec, (double)core_sec));
	json_real(j, "memory_held_mib", held_mib);
	json_real(j, "memory_used_mib", peak_mib(h));
	json_real(j, "memory_percent", percent(peak_mib(h), held_mib));
	cli_gpu_usage_json(j, h->job, &c->arena);
	suggestion_json(j, suggested);
	json_object_end(j);
}

static void print_gpus(struct cli *c, const Mu__JobRow *job)
{
	struct cli_gpu *gpu;
	size_t count = cli_gpus_of(job, NULL, &c->arena, &gpu);
	int64_t measured_sec = 0, idle_sec = 0;
	double busy_sec = 0, peak = -1;
	char span[32];

	if (!count)
		return;
	for (size_t i = 0; i < count; i++) {
		const Mu__GpuUsage *u = gpu[i].usage;

		measured_sec += u->measured_sec;
		idle_sec += u->idle_sec;
		busy_sec += (double)u->percent_sec / 100;
		if (u->has_mem_peak_mib && u->mem_peak_mib > peak)
			peak = u->mem_peak_mib;
	}
	printf("GPUs: %zu\n", count);
	if (measured_sec) {
		mu_span_print(measured_sec, 0, span);
		printf("GPU Efficiency: %.2f%% of %s measured GPU-walltime\n", percent(busy_sec, (double)measured_sec), span);
		mu_span_print(idle_sec, 0, span);
		printf("GPU Idle: %s\n", span);
	} else {
		printf("GPU Efficiency: not measured\n");
	}
	if (peak >= 0) {
		print_memory("GPU Peak: ", peak);
		printf(" on one GPU\n");
	}
}

static void print(struct cli *c, const Mu__JobRow *current, const Mu__HistRow *h, double held_cpu_sec,
		  const struct suggestion *suggested, bool model)
{
	const Mu__JobRow *j = h->job;
	char span[32];
	double cpu_sec = 0, held_mib = 0;
	uint32_t cpus = 0;
	int64_t wall = cli_job_elapsed_sec(j, c->now_usec);

	for (size_t i = 0; i < h->n_step; i++)
		if (h->step[i]->usage)
			cpu_sec +=
			    (double)(h->step[i]->usage->user_cpu_usec + h->step[i]->usage->sys_cpu_usec) /
			    1e6;
	for (size_t i = 0; i < j->n_alloc; i++) {
		cpus += j->alloc[i]->cpus;
		held_mib += (double)j->alloc[i]->mem_mib;
	}
	cpus = cpus ? cpus : j->cpus_total;
	int64_t core_sec = j->resize_usec ? (int64_t)held_cpu_sec : wall * cpus;

	if (model) {
		print_model(c, current, h, cpus, core_sec, cpu_sec, held_mib, suggested);
		return;
	}
	printf("Job ID: %u\n", j->id);
	if (j->has_array_task)
		printf("Array Job ID: %u_%u\n", j->array_job, j->array_task);
	printf("Cluster: %s\nUser/Group: %s/%s\nState: %s (exit code %d)\n", c->conf.cluster,
	       j->user ? j->user : "?", j->group ? j->group : "?", mu_job_state_long(current->state),
	       current->exit_code);
	if (j->start_usec && !current->start_usec)
		printf("The job was requeued. These figures are of its last run.\n");
	if (j->node_count > 1)
		printf("Nodes: %u\nCores per node: %u\n", j->node_count, cpus / j->node_count);
	else
		printf("Cores: %u\n", cpus);
	if (!mu_job_state_ended(j->state))
		printf("WARNING: Efficiency statistics may be misleading for %s jobs.\n",
		       mu_job_state_long(j->state));
	mu_span_print((int64_t)cpu_sec, 0, span);
	printf("CPU Utilized: %s\n", span);
	mu_span_print(core_sec, 0, span);
	printf("CPU Efficiency: %.2f%% of %s core-walltime\n", percent(cpu_sec, (double)core_sec), span);
	mu_span_print(wall, 0, span);
	printf("Job Wall-clock time: %s\n", span);
	print_memory("Memory Utilized: ", peak_mib(h));
	printf("\nMemory Efficiency: %.2f%% of ", percent(peak_mib(h), held_mib));
	print_memory("", held_mib);
	printf("\n");
	print_gpus(c, j);
	suggestion_print(suggested);
}

/* A requeued job that has not started again gets the figures of its last run. */
static int use_last_run(struct cli *c, Mu__Query query, Mu__HistRow *record, struct mu_err *err)
{
	const Mu__JobRow *job = record->job;
	const Mu__HistRow *last = NULL;
	void **rows;
	size_t count;

	if (!job->restarts || job->start_usec)
		return 0;
	query.has_duplicates = query.duplicates = true;
	int rc = cli_query_all(c, &query, &mu__hist_row__descriptor, &rows, &count, err);

	for (size_t i = 0; !rc && i < count; i++) {
		const Mu__JobRow *run = ((const Mu__HistRow *)rows[i])->job;

		if (run->id == job->id && run->id_cycle == job->id_cycle && run->start_usec &&
		    (!last || run->start_usec > last->job->start_usec))
			last = rows[i];
	}
	if (last)
		*record = *last;
	return rc;
}

int cli_seff(struct cli *c, int argc, char **argv)
{
	struct cli_args args = {0};
	Mu__Query ask = MU__QUERY__INIT;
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
	if (life_id(c, args.words[0], true, &id))
		return 1;
	ask.has_what = 1;
	ask.what = MU__WHAT__WHAT_ACCT;
	cli_filter_job(c, &ask, id);
	const Mu__Query fresh = ask;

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
	Mu__HistRow record = *(Mu__HistRow *)rows[n - 1];
	struct whole_run whole;
	const Mu__JobRow *current = record.job;

	if (use_last_run(c, fresh, &record, &err) || run_fetch_whole(c, record.job, &whole, &err)) {
		cli_error(c, "%s", err.text);
		return 1;
	}
	record.job = &whole.job;
	print(c, current, &record, whole.cpu_sec, &suggested, cli_model_wanted(&args));
	return cli_model_list_end(c, 0);
}
