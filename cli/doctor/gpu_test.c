/* cli/doctor/gpu_test.c: see gpu_test.h. */
#include "cli/doctor/gpu_test.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "cli/client/ask.h"
#include "cli/doctor/child.h"
#include "cli/doctor/gpu_probe.h"
#include "cli/format/gpu_usage.h"
#include "log/os/spawn.h"
#include "proto/config/keys.h"
#include "proto/value/states.h"

enum { GPUS_MAX = 256, JOB_MSEC = 180000, RECORD_TRIES = 300, RECORD_PAUSE_USEC = 200000 };

struct gpu_test {
	struct doctor *d;
	struct doctor_report *report;
	const char *node;
	char **options;
	size_t option_count, count;
	char *file[GPUS_MAX];	   /* by GPU index */
	const char *pci[GPUS_MAX]; /* NULL without AutoDetect */
};

/* A line of gpu_probe.h. */
struct probe {
	long job, index, visible, error;
	const char *opened, *bus;
	const char *held; /* NULL: unknown */
};

static const Mu__NodeRow *find_node(struct gpu_test *t)
{
	Mu__Query query = MU__QUERY__INIT;
	struct mu_err err = {0};
	void **rows = NULL;
	size_t count = 0;

	query.has_what = true;
	query.what = MU__WHAT__WHAT_NODES;
	int code = cli_query_all(t->d->cli, &query, &mu__node_row__descriptor, &rows, &count, &err);

	for (size_t i = 0; !code && i < count; i++)
		if (strcmp(((Mu__NodeRow *)rows[i])->name, t->node) == 0)
			return rows[i];
	report_fault(t->report, CHECK_GPU_DETECTION, "node %s: %s", t->node,
		     code ? err.text : "no such node");
	report_fix(t->report, "name one node that sinfo -N lists");
	return NULL;
}

static bool check_detection(struct gpu_test *t, const Mu__NodeRow *node)
{
	uint64_t configured = 0;

	if (node->reason && *node->reason) {
		report_fault(t->report, CHECK_GPU_DETECTION, "%s is out of service: %s", t->node,
			     node->reason);
		report_fix(t->report, "run muster doctor and slurmd -G on it, repair it and resume it");
		return false;
	}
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
		report_fault(t->report, CHECK_GPU_DETECTION, "%s has %llu GPUs and %zu device files for them",
			     t->node, (unsigned long long)configured, t->count);
		report_fix(t->report, "set Gres= for the node, and AutoDetect or File in gres.conf");
		return false;
	}
	report_ok(t->report, CHECK_GPU_DETECTION, "%s has its %zu GPUs", t->node, t->count);
	return true;
}

static bool parse_probe(const struct gpu_test *t, char *line, struct probe *ret)
{
	enum { WORDS = 7 };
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
			      .error = strtol(word[6], NULL, 10)};
	if (line && strlen(line) == t->count && *line != '-') /* Older releases do not print it. */
		ret->held = line;
	return ret->index < (long)t->count;
}

static char **job_command(const struct gpu_test *t, size_t gpus)
{
	struct mu_arena *arena = t->d->arena;
	const char *srun = spawn_find("srun", ":", arena), *muster = spawn_find("muster", ":", arena);
	const char *const head[] = {srun ? srun : "srun",
				    "--job-name=gpu-test",
				    "--immediate=60",
				    "--time=2",
				    "--input=none",
				    "--chdir=/",
				    "--quiet",
				    "--overcommit",
				    "--nodes=1",
				    "--nodelist",
				    t->node,
				    mu_arena_printf(arena, "--ntasks=%zu", gpus ? gpus : 1),
				    gpus ? "--gpus-per-task=1" : "--gres=none"};
	const char *const probe[] = {muster ? muster : "muster", "doctor", "--" GPU_PROBE_WORD}, *const end =
												     NULL;
	MU_CLEANUP(mu_buf_free) struct mu_buf argv = {0};

	mu_buf_add(&argv, (const void *)head, sizeof head);
	mu_buf_add(&argv, (const void *)t->options, t->option_count * sizeof(char *));
	mu_buf_add(&argv, (const void *)probe, sizeof probe);
	mu_buf_add(&argv, (const void *)t->file, t->count * sizeof(char *));
	mu_buf_add(&argv, (const void *)&end, sizeof end);
	return (char **)mu_arena_dup(arena, argv.data, argv.len);
}

/* Runs a task for each of GPUS, or one without any, and fills an element of PROBE for each. */
static bool run_job(struct gpu_test *t, size_t gpus, struct probe *probe)
{
	size_t tasks = gpus ? gpus : 1, count = 0;
	char *output;
	int code = child_run_program(job_command(t, gpus), JOB_MSEC, t->d->arena, &output);

	for (char *rest = mu_arena_strdup(t->d->arena, output); rest && count < tasks;)
		if (parse_probe(t, strsep(&rest, "\n"), &probe[count]) &&
		    (probe[count].index >= 0) == (gpus > 0))
			count++;
	if (!code && count == tasks)
		return true;
	output[strcspn(output, "\n")] = 0;
	if (!gpus) { /* Many sites keep such jobs off their GPU nodes. */
		report_skip(t->report, CHECK_GPU_ISOLATION, "a job without GPUs did not run: %s", output);
		return false;
	}
	report_fault(t->report, CHECK_GPU_JOBS, "a job with %zu of the GPUs did not run: %s", gpus,
		     code < 0 ? "timed out" : output);
	report_fix(t->report, "wait until the node is idle, and give the options that srun needs after its "
			      "name, such as -p PARTITION");
	return false;
}

static void check_isolation(struct gpu_test *t, const struct probe *p)
{
	for (size_t i = 0; i < t->count; i++) {
		bool own = p->index >= 0 &&
			   strcmp(t->file[i], t->file[p->index]) == 0; /* MIG instances share a file. */

		if (own || p->opened[i] == 'n')
			continue;
		report_fault(t->report, CHECK_GPU_ISOLATION, "job %ld can open %s, which it was not given",
			     p->job, t->file[i]);
		report_fix(t->report, "set ConstrainDevices=yes in cgroup.conf, and restart muster-agent");
		return;
	}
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
			       "the GPU monitor has %s open, which job %ld was not given", t->file[i],
			       p->job);
		report_fix(t->report, "unless another job used that GPU, drain the node and wait for its "
				      "jobs before you reset a GPU");
		return;
	}
	report_ok(t->report, CHECK_GPU_MONITOR, "the GPU monitor leaves idle GPUs closed");
}

/* True if the task has worked on a GPU. */
static bool check_numbering(struct gpu_test *t, const struct probe *p)
{
	const char *pci = t->pci[p->index];

	if (p->opened[p->index] == 'n') {
		report_fault(t->report, CHECK_GPU_DETECTION, "a task cannot open its GPU, %s",
			     t->file[p->index]);
		report_fix(t->report, "check that the file exists, and its permissions");
	} else if (p->visible < 0) {
		report_fault(t->report, CHECK_GPU_DETECTION,
			     "tasks cannot load libcuda.so.1 or libamdhip64.so");
		report_fix(t->report, "install it on the node, or set LD_LIBRARY_PATH");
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

/* Waits until the node has released job ID, since its last report has the figures. */
static const Mu__JobRow *fetch_record(struct gpu_test *t, uint32_t id)
{
	for (int i = 0; i < RECORD_TRIES; i++) {
		Mu__Query query = MU__QUERY__INIT;
		struct mu_err err = {0};
		void **rows = NULL;
		size_t count = 0;

		query.has_what = true;
		query.what = MU__WHAT__WHAT_ACCT;
		query.job = &id;
		query.n_job = 1;
		if (cli_query_all(t->d->cli, &query, &mu__hist_row__descriptor, &rows, &count, &err) ||
		    !count)
			return NULL;
		const Mu__JobRow *job = ((Mu__HistRow *)rows[count - 1])->job;

		if (mu_job_state_ended(job->state) && job->end_pos)
			return job;
		usleep(RECORD_PAUSE_USEC);
	}
	return NULL;
}

static void check_accounting(struct gpu_test *t, uint32_t id)
{
	const Mu__JobRow *job = fetch_record(t, id);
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
				     "the %d MiB that job %u used on GPU %u were not recorded", GPU_PROBE_MIB,
				     id, u->index);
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
	report_ok(t->report, CHECK_GPU_ACCOUNTING, "job %u has the memory and utilization of each GPU", id);
}

/* srun takes options from its environment, and within a job it would start steps. */
static void forget_job_options(struct mu_arena *arena)
{
	for (size_t i = 0; environ[i];) {
		const char *entry = environ[i];
		const char *name = mu_arena_printf(arena, "%.*s", (int)strcspn(entry, "="), entry);

		if ((strncmp(name, "SLURM_", 6) == 0 || strncmp(name, "SRUN_", 5) == 0) &&
		    !mu_list_has(
			"SLURM_CONF,SLURM_CONF_SERVER,SLURM_JWT,SLURM_ACCOUNT,SLURM_QOS,SLURM_RESERVATION",
			name))
			(void)unsetenv(name);
		i += environ[i] == entry;
	}
}

void doctor_test_gpus(struct doctor *d, const char *node, size_t count, char **options)
{
	struct gpu_test t = {
	    .d = d, .report = &d->report, .node = node, .options = options, .option_count = count};
	struct probe probe[GPUS_MAX];

	d->cli->pin = false; /* Later queries must see the jobs. */
	forget_job_options(d->arena);
	const Mu__NodeRow *row = find_node(&t);

	if (!row || !check_detection(&t, row) || !run_job(&t, 1, probe))
		return;
	check_isolation(&t, probe);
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
		report_skip(t.report, CHECK_GPU_ACCOUNTING, "needs working GPUs");
}
