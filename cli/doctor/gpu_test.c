/* cli/doctor/gpu_test.c: see gpu_test.h. */
#include "cli/doctor/gpu_test.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>
#include <unistd.h>

#include "cli/doctor/gpu_probe.h"
#include "cli/format/gpu_usage.h"

enum {
	GPUS_MAX = 256,
	TASK_MIB = 1024 /* of the host's memory, for a task with a CUDA or HIP context */
};

struct gpu_test {
	struct test_jobs *jobs;
	struct doctor *d;
	struct doctor_report *report;
	size_t count;
	uint64_t memory_mib;	   /* that jobs can have on the node */
	char *file[GPUS_MAX];	   /* by GPU index */
	const char *pci[GPUS_MAX]; /* NULL without AutoDetect */
	bool has_run;		   /* the job with one GPU */
	bool opens_no_gpu;	   /* the job with one GPU could not open it */
};

/* A line of gpu_probe.h. */
struct probe {
	long job, index, visible, error;
	long reached, listed; /* -1: unknown */
	const char *opened, *bus;
	const char *held; /* NULL: unknown */
};

static bool check_detection(struct gpu_test *t, const Mu__NodeRow *node)
{
	uint64_t configured = 0;

	for (size_t i = 0; i < node->n_gres; i++) {
		const Mu__GresHave *gres = node->gres[i];

		if (strcmp(gres->name, "gpu") != 0)
			continue;
		configured += gres->count;
		for (size_t k = 0; k < gres->n_file && t->count < GPUS_MAX; k++) {
			t->pci[t->count] = k < gres->n_unit ? gres->unit[k]->pci : NULL;
			t->file[t->count++] = gres->file[k];
		}
	}
	if (!configured || t->count != configured) {
		report_fault(t->report, CHECK_GPU_DETECTION,
			     "the node has %llu GPUs and %zu device files for them",
			     (unsigned long long)configured, t->count);
		report_fix(t->report, "set Gres= for the node, and AutoDetect or File in gres.conf");
		return false;
	}
	report_ok(t->report, CHECK_GPU_DETECTION, "each GPU has a device file");
	return true;
}

static bool parse_probe(const struct gpu_test *t, char *line, struct probe *ret)
{
	enum { WORDS = 10 };
	const char *word[WORDS];

	for (size_t i = 0; i < WORDS; i++)
		word[i] = strsep(&line, " ");
	if (!word[WORDS - 1] || strcmp(word[0], GPU_PROBE_WORD) != 0 || strlen(word[3]) != t->count)
		return false;
	*ret = (struct probe){.job = strtol(word[1], NULL, 10),
			      .index = strtol(word[2], NULL, 10),
			      .opened = word[3],
			      .visible = strtol(word[4], NULL, 10),
			      .bus = word[5],
			      .error = strtol(word[6], NULL, 10),
			      .reached = strtol(word[8], NULL, 10),
			      .listed = strtol(word[9], NULL, 10)};
	if (strlen(word[7]) == t->count && *word[7] != '-')
		ret->held = word[7];
	return ret->index < (long)t->count;
}

/* With --overcommit, a job has by default the memory of one CPU for all its tasks. A --mem of the caller comes later
 * and wins. NULL if no option is needed, or one of the caller's would conflict. */
static const char *memory_option(const struct gpu_test *t, size_t gpus)
{
	for (size_t i = 0; i < t->jobs->option_count; i++)
		if (strncmp(t->jobs->options[i], "--mem-per-", strlen("--mem-per-")) == 0)
			return NULL;
	if (!gpus || !t->memory_mib)
		return NULL;
	return mu_arena_printf(t->d->arena, "--mem=%llu",
			       (unsigned long long)MIN(gpus * TASK_MIB, t->memory_mib));
}

/* Runs a task for each of GPUS, or one without any, and fills an element of PROBE for each. */
static bool run_job(struct gpu_test *t, size_t gpus, struct probe *probe)
{
	size_t tasks = gpus ? gpus : 1, count = 0;
	const char *const options[] = {"--overcommit", mu_arena_printf(t->d->arena, "--ntasks=%zu", tasks),
				       gpus ? "--gpus-per-task=1" : "--gres=none", memory_option(t, gpus),
				       NULL};
	const char *words[1 + GPUS_MAX + 1] = {"--" GPU_PROBE_WORD};

	memcpy((void *)(words + 1), (void *)t->file, t->count * sizeof *words);
	struct test_run run = test_job_run(t->jobs, options, words);

	for (char *rest = mu_arena_strdup(t->d->arena, run.output); rest && count < tasks;)
		if (parse_probe(t, strsep(&rest, "\n"), &probe[count]) &&
		    (probe[count].index >= 0) == (gpus > 0))
			count++;
	if (!run.code && count == tasks)
		return true;
	if (!gpus) { /* Many sites keep such jobs off their GPU nodes. */
		report_skip(t->report, CHECK_GPU_ISOLATION, "a job without GPUs did not run: %s",
			    run.message);
		return false;
	}
	const char *what = mu_arena_printf(t->d->arena, "a job with %zu of the GPUs", gpus);

	if (!test_job_report_failure(t->jobs, &run, what) && !t->has_run) {
		report_fault(t->report, CHECK_GPU_DETECTION, "nothing was computed on the GPUs");
		report_fix(t->report, "try again when a GPU is free, or raise --wait");
	}
	return false;
}

static void check_isolation(struct gpu_test *t, const struct probe *p)
{
	for (size_t i = 0; i < t->count; i++) {
		bool own = p->index >= 0 &&
			   strcmp(t->file[i], t->file[p->index]) == 0; /* MIG instances share a file. */

		if (own || p->opened[i] == 'n')
			continue;
		report_fault(t->report, CHECK_GPU_ISOLATION, "a job can open %s, which it was not given",
			     t->file[i]);
		report_fix(t->report,
			   "remove ConstrainDevices=no and CgroupPlugin=disabled from cgroup.conf, "
			   "read the agent's log, and restart slurmd");
		return;
	}
	if (p->reached > (p->index >= 0)) {
		report_fault(t->report, CHECK_GPU_ISOLATION,
			     "a job with %d of the GPUs opens %ld through the driver", p->index >= 0,
			     p->reached);
		report_fix(t->report,
			   "list every GPU of the node in Gres= and gres.conf; others are not constrained");
		return;
	}
	if (p->index >= 0 && p->opened[p->index] == 'n')
		t->opens_no_gpu = true;
	if (t->opens_no_gpu)
		return;
	if (p->visible >= 0 && p->reached < 0)
		report_skip(t->report, CHECK_GPU_ISOLATION,
			    "the attempt to open other GPUs through the driver did not finish");
	report_ok(t->report, CHECK_GPU_ISOLATION, "jobs cannot open GPUs that they were not given");
}

/* A GPU cannot be reset while a process has it open. P is the task of a job with one GPU. */
static void check_monitor(struct gpu_test *t, const struct probe *p)
{
	if (!p->held) {
		report_skip(t->report, CHECK_GPU_MONITOR,
			    "needs AutoDetect, and a job of root that can see the agent's processes");
		return;
	}
	for (size_t i = 0; i < t->count; i++) {
		if (p->held[i] == 'n' || strcmp(t->file[i], t->file[p->index]) == 0)
			continue;
		report_warning(t->report, CHECK_GPU_MONITOR,
			       "the GPU monitor has %s open, which the job was not given", t->file[i]);
		report_fix(t->report, "unless another job used that GPU, drain the node and wait for its "
				      "jobs before you reset a GPU");
		return;
	}
	report_ok(t->report, CHECK_GPU_MONITOR, "the GPU monitor leaves idle GPUs closed");
}

/* What can be checked without a library. */
static void check_variables(struct gpu_test *t, const struct probe *p)
{
	report_skip(t->report, CHECK_GPU_NUMBERING,
		    "no GPU was opened through its driver: tasks cannot load libcuda.so.1 or libamdhip64.so");
	if (p->listed <= 1)
		return;
	report_fault(t->report, CHECK_GPU_NUMBERING, "the variables of a task with one GPU list %ld",
		     p->listed);
	report_fix(t->report, "check that TaskProlog keeps CUDA_VISIBLE_DEVICES and the other GPU variables");
}

/* True if the task has worked on a GPU. */
static bool check_numbering(struct gpu_test *t, const struct probe *p)
{
	const char *pci = t->pci[p->index];

	if (p->opened[p->index] == 'n') {
		report_fault(t->report, CHECK_GPU_DETECTION, "a task cannot open its GPU, %s",
			     t->file[p->index]);
		report_fix(
		    t->report,
		    "check that the file exists, its permissions, and that the GPU's driver is loaded");
	} else if (p->visible < 0) {
		report_fault(t->report, CHECK_GPU_DETECTION,
			     "tasks cannot load libcuda.so.1 or libamdhip64.so");
		report_fix(t->report, "install it on the node, or set LD_LIBRARY_PATH");
		check_variables(t, p);
	} else if (p->error) {
		report_fault(t->report, CHECK_GPU_DETECTION, "GPU %ld cannot be used: CUDA or HIP error %ld",
			     p->index, p->error);
		report_fix(t->report,
			   "check the node's kernel log, its driver modules and the fabric manager");
	} else if (p->visible != 1 || (pci && !gpu_probe_same_card(t->file[p->index], pci, p->bus))) {
		report_fault(t->report, CHECK_GPU_NUMBERING,
			     "the task with GPU %ld (%s) sees %ld GPUs, the first at %s", p->index,
			     pci ? pci : t->file[p->index], p->visible, p->bus);
		report_fix(
		    t->report,
		    "set Flags=env_uuid in gres.conf, and check that TaskProlog keeps the GPU variables");
	} else if (!pci) {
		report_skip(t->report, CHECK_GPU_NUMBERING,
			    "without AutoDetect, the PCI addresses are unknown");
	} else {
		report_ok(t->report, CHECK_GPU_NUMBERING, "each task computes on the GPU that it was given");
	}
	return p->visible > 0 && !p->error;
}

static void check_accounting(struct gpu_test *t, uint32_t id)
{
	const Mu__JobRow *job = test_job_wait_released(t->jobs, id);
	struct cli_gpu *gpu = NULL;
	size_t count = job ? cli_gpus_of(job, NULL, t->d->arena, &gpu) : 0;

	if (count != t->count) {
		report_fault(t->report, CHECK_GPU_ACCOUNTING, "job %u has no final record with its %zu GPUs",
			     id, t->count);
		report_fix(t->report, "see muster why %u", id);
	}
	for (size_t i = 0; i < count; i++) {
		const Mu__GpuUsage *u = gpu[i].usage;

		if (u->mem_peak_mib < GPU_PROBE_MIB) {
			report_fault(t->report, CHECK_GPU_ACCOUNTING,
				     "the %d MiB that a job used on GPU %u were not recorded", GPU_PROBE_MIB,
				     u->index);
			report_fix(
			    t->report,
			    "set AutoDetect=nvml or rsmi, and run muster-agent in the host's PID namespace");
		} else if (!u->percent_sec) {
			report_warning(t->report, CHECK_GPU_ACCOUNTING,
				       "no utilization was recorded for GPU %u", u->index);
			report_fix(t->report, "MIG instances and partitions have none; otherwise try sstat "
					      "--gpus on a real job");
		}
	}
	report_ok(t->report, CHECK_GPU_ACCOUNTING,
		  "a job's record has the memory and utilization of each GPU");
}

void gpu_test_run(struct test_jobs *jobs, const Mu__NodeRow *node)
{
	struct gpu_test t = {.jobs = jobs, .d = jobs->d, .report = &jobs->d->report};
	struct probe probe[GPUS_MAX];

	t.memory_mib = node->real_memory_mib -
		       MIN(node->conf ? node->conf->mem_spec_limit_mib : 0, node->real_memory_mib);
	if (!check_detection(&t, node) || !run_job(&t, 1, probe))
		return;
	t.has_run = true;
	check_isolation(&t, probe);
	if (t.opens_no_gpu)
		report_skip(t.report, CHECK_GPU_ISOLATION,
			    "a job cannot open even its own GPU, so nothing shows that others are hidden");
	check_monitor(&t, probe);
	bool worked = check_numbering(&t, probe);

	if (run_job(&t, 0, probe))
		check_isolation(&t, probe);
	if (!run_job(&t, t.count, probe))
		return;
	for (size_t i = 0; i < t.count; i++)
		worked = check_numbering(&t, &probe[i]) && worked;
	if (worked)
		check_accounting(&t, (uint32_t)probe[0].job);
	else
		report_skip(t.report, CHECK_GPU_ACCOUNTING,
			    "GPU use was not measured, because the tasks could not compute on the GPUs");
}

void doctor_test_gpus(struct doctor *d, const char *node, size_t count, char **options)
{
	struct test_jobs jobs = {.d = d,
				 .name = "gpu-test",
				 .nodes = node,
				 .node_count = 1,
				 .options = options,
				 .option_count = count,
				 .wait_sec = TEST_WAIT_SEC};
	struct mu_err err = {0};

	test_jobs_prepare(d);
	const Mu__NodeRow *row = test_find_node(d, node, &err);

	if (!row) {
		report_fault(&d->report, CHECK_GPU_DETECTION, "node %s: %s", node, err.text);
		report_fix(&d->report, "name one node that sinfo -N lists");
	} else if (row->reason && *row->reason) {
		report_fault(&d->report, CHECK_GPU_DETECTION, "%s is out of service: %s", node, row->reason);
		report_fix(&d->report, "run muster doctor and slurmd -G on it, repair it and resume it");
	} else {
		gpu_test_run(&jobs, row);
	}
}
