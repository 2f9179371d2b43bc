/* cli/doctor/node_test.c: see node_test.h. node_probe.h describes the two jobs. */
#include "cli/doctor/node_test.h"

#include <errno.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "cli/client/active_config.h"
#include "cli/doctor/cluster.h"
#include "cli/doctor/gpu_test.h"
#include "cli/doctor/node_probe.h"
#include "log/os/nss.h"
#include "proto/config/keys.h"
#include "proto/value/states.h"

enum { JOB_MIB = 256, FILL_MIB_MAX = 4096 };
/* Containers get a /dev/shm of 64 MiB by default. That is enough for small jobs, but not for data loaders or NCCL. */
enum { SCRATCH_FAULT_MIB = 32, SCRATCH_WARNING_MIB = 256 };

static const char PROBE_OPTION[] = "--" NODE_PROBE_WORD;

struct node_test {
	struct test_jobs *jobs;
	struct doctor_report *report;
	struct mu_arena *arena;
	const Mu__NodeRow *node;
};

static const char *value(struct node_test *t, const struct test_run *run, const char *key)
{
	return test_run_value(t->jobs, run, NODE_PROBE_WORD, key);
}

static uint32_t job_id(struct node_test *t, const struct test_run *run)
{
	return (uint32_t)strtoul(value(t, run, "job"), NULL, 10);
}

/* Returns false, and reports it, unless the probe has printed LAST_KEY. */
static bool run_probe(struct node_test *t, const char *const *words, const char *last_key,
		      struct test_run *ret)
{
	/* Many sites keep jobs without GPUs off their GPU nodes. */
	const char *const options[] = {
	    "--ntasks=1",
	    mu_arena_printf(t->arena, "--mem=%u", (unsigned)MIN(JOB_MIB, t->node->real_memory_mib)),
	    test_node_has_gpus(t->node) ? "--gpus-per-task=1" : NULL, NULL};

	*ret = test_job_run(t->jobs, options, words);
	if (value(t, ret, "job") && value(t, ret, last_key))
		return true;
	test_job_report_failure(t->jobs, ret, "a job with one task");
	return false;
}

static void check_cpus(struct node_test *t, const char *numbers)
{
	char *rest = (char *)(numbers ? numbers : "");
	long allocated = strtol(rest, &rest, 10), of_step = strtol(rest, &rest, 10);
	long threads = strtol(rest, &rest, 10), cores = strtol(rest, &rest, 10);
	long host_threads = strtol(rest, &rest, 10), host_cores = strtol(rest, &rest, 10);
	/* A CPU may then be a core, and a job has all threads of it. */
	bool counts_cores = t->node->cpus <= host_cores;
	long usable = counts_cores ? cores : threads;

	if (!allocated || allocated >= (counts_cores ? host_cores : host_threads)) {
		report_skip(t->report, CHECK_CPUS,
			    "the job has all CPUs of the host, so no limit can be seen");
	} else if (usable > allocated) {
		report_fault(t->report, CHECK_CPUS, "a job with %ld of the CPUs can run on %ld", allocated,
			     usable);
		report_fix(t->report, "set ConstrainCores=yes in cgroup.conf and task/cgroup in TaskPlugin, "
				      "and restart muster-agent; the node needs "
				      "writable cgroups");
	} else if (threads < MIN(allocated, of_step)) {
		report_fault(t->report, CHECK_CPUS, "a job with %ld of the CPUs can run on only %ld",
			     allocated, threads);
		report_fix(t->report,
			   "make the NodeName line match slurmd -C, and let muster-agent use all CPUs");
	} else {
		report_ok(t->report, CHECK_CPUS, "a job can run on its own CPUs and on no others");
	}
}

static void check_directory(struct node_test *t, const char *dir, const char *result)
{
	if (!result)
		return;
	const char *parent = dirname(mu_arena_strdup(t->arena, dir));
	int error = (int)strtol(result, NULL, 10);

	if (!error && access(mu_arena_printf(t->arena, "%s/%s", dir, t->node->name), F_OK) == 0) {
		report_ok(t->report, CHECK_WORK_DIR, "jobs can write to %s, and this host sees their files",
			  parent);
	} else if (!error || error == ENOENT) {
		report_fault(t->report, CHECK_WORK_DIR, "%s is not shared with this host", parent);
		report_fix(t->report,
			   "mount it on the node at the same path, or run the test in a shared directory");
	} else {
		report_fault(t->report, CHECK_WORK_DIR, "a job cannot write below %s: %s", parent,
			     strerror(error));
		report_fix(
		    t->report,
		    "check the node's mount and its file server, and that the user has the same ID there");
	}
}

/* KIND is "user" or "group". OWN_NAME is that of ID on this host. */
static void check_name(struct node_test *t, const struct test_run *run, const char *kind, unsigned id,
		       const char *own_name)
{
	const char *name = value(t, run, kind);

	if (!name) /* The job has not printed it. */
		return;
	if (strcmp(name, own_name) == 0) {
		report_ok(t->report, CHECK_USERS,
			  "a job's user and group have the same names as on this host");
		return;
	}
	if (strcmp(name, "-") == 0)
		report_fault(t->report, CHECK_USERS, "a job cannot resolve its %s %s (ID %u)", kind, own_name,
			     id);
	else
		report_fault(t->report, CHECK_USERS, "the %s with ID %u is %s, but %s on this host", kind, id,
			     name, own_name);
	report_fix(t->report, "give all hosts the same accounts; check /etc/nsswitch.conf and the directory "
			      "service, such as SSSD, on the node");
}

static void check_names(struct node_test *t, const struct test_run *run)
{
	if (getuid() == 0) /* Every host knows root. */
		return;
	const struct passwd *user = nss_user_by_id(getuid(), t->arena);
	const char *group = nss_group_name(getgid(), t->arena);

	if (user)
		check_name(t, run, "user", user->pw_uid, user->pw_name);
	if (group)
		check_name(t, run, "group", getgid(), group);
}

static void check_scratch(struct node_test *t, const char *result)
{
	char *dir = NULL;

	if (!result)
		return;
	int error = (int)strtol(result, &dir, 10);
	unsigned long long free_mib = strtoull(dir, &dir, 10);

	dir += strspn(dir, " ");
	if (error) {
		report_fault(t->report, CHECK_SCRATCH, "a job cannot create a file in %s: %s", dir,
			     strerror(error));
		report_fix(t->report, "make it a writable directory with mode 1777 and free space");
	} else if (free_mib < SCRATCH_WARNING_MIB) {
		(free_mib < SCRATCH_FAULT_MIB ? report_fault : report_warning)(
		    t->report, CHECK_SCRATCH, "%s has only %llu MiB free", dir, free_mib);
		report_fix(
		    t->report,
		    "remove old files there, or enlarge it; for a tmpfs: mount -o remount,size=50%% %s", dir);
	} else {
		report_ok(t->report, CHECK_SCRATCH, "jobs have room in /dev/shm and for temporary files");
	}
}

static const Mu__JobRow *wait_released(struct node_test *t, const struct test_run *run)
{
	const Mu__JobRow *job = test_job_wait_released(t->jobs, job_id(t, run));

	if (job)
		return job;
	report_fault(t->report, CHECK_CLEANUP,
		     "a job still holds the node %u s after its task ended, so no more were run",
		     t->jobs->wait_sec);
	report_fix(t->report,
		   "look for an Epilog or a process that hangs; see scontrol completing, or raise --wait");
	return NULL;
}

static bool is_left(const char *result)
{
	return result && strcmp(result, "left") == 0;
}

static void check_leftovers(struct node_test *t, const struct test_run *first, const struct test_run *second)
{
	const char *cgroup = value(t, first, "cgroup");

	if (is_left(value(t, second, "process"))) {
		report_fault(t->report, CHECK_CLEANUP, "a background process outlived its job");
		report_fix(
		    t->report,
		    "give the node cgroups, and let no site program or PAM module move tasks out of them");
	} else if (is_left(value(t, second, "cgroup"))) {
		report_fault(t->report, CHECK_CLEANUP, "the cgroup %s outlived its job", cgroup);
		report_fix(t->report, "see the log file of the node's agent, and what else uses that cgroup");
	} else if (strcmp(value(t, first, "process"), "0") == 0) {
		report_skip(t->report, CHECK_CLEANUP,
			    "the job could not start sleep as a background process");
	} else if (!cgroup || *cgroup != '/') {
		report_skip(t->report, CHECK_CLEANUP,
			    "the job left no process, but its cgroup was not found");
	} else {
		report_ok(t->report, CHECK_CLEANUP,
			  "a job that ends leaves no process or cgroup, and frees its node");
	}
}

/* How much a job must fill to be well over the limit that cgroup.conf sets. 0 if the node cannot spare that. */
static unsigned memory_to_fill(struct node_test *t)
{
	const Mu__ConfigRow *row = NULL;
	struct mu_err err = {0};
	const Mu__Config *config = muster_held_config(t->jobs->d->cli, &row, &err) ? NULL : row->config;
	double percent =
	    strtod(mu_conf_AllowedRAMSpace(config), NULL) + strtod(mu_conf_AllowedSwapSpace(config), NULL);
	double limit_mib = MAX(JOB_MIB * MAX(percent, 100) / 100, strtod(mu_conf_MinRAMSpace(config), NULL));
	double mib = limit_mib * 1.5;

	return mib <= FILL_MIB_MAX && mib <= (double)t->node->real_memory_mib ? (unsigned)mib : 0;
}

static void check_memory(struct node_test *t, const struct test_run *run, const Mu__JobRow *job,
			 unsigned fill_mib)
{
	if (!fill_mib) {
		report_skip(t->report, CHECK_MEMORY,
			    "the node's RealMemory is too small to exceed a job's limit safely");
	} else if (job->mem_node_mib != JOB_MIB) {
		report_skip(t->report, CHECK_MEMORY, "the job was not given the %d MiB that it asked for",
			    JOB_MIB);
	} else if (value(t, run, "beyond")) {
		report_fault(t->report, CHECK_MEMORY, "a job with %d MiB filled %u MiB and was not stopped",
			     JOB_MIB, fill_mib);
		report_fix(t->report, "set ConstrainRAMSpace=yes and ConstrainSwapSpace=yes in cgroup.conf "
				      "and task/cgroup in TaskPlugin, "
				      "and restart "
				      "muster-agent; the node needs writable cgroups");
	} else if (!value(t, run, "within")) {
		report_fault(t->report, CHECK_MEMORY, "a job with %d MiB could not fill a quarter of it",
			     JOB_MIB);
		report_fix(
		    t->report,
		    "check AllowedRAMSpace and MaxRAMPercent in cgroup.conf, and the node's free memory");
	} else if (job->state != JOB_OUT_OF_MEMORY) {
		report_warning(t->report, CHECK_MEMORY,
			       "a job was stopped at its limit, but not recorded as OUT_OF_MEMORY");
		report_fix(t->report, "see muster why %u, and ulimit -v in a job", job->id);
	} else {
		report_ok(t->report, CHECK_MEMORY, "a job that exceeds its memory ends as OUT_OF_MEMORY");
	}
}

static bool run_jobs(struct node_test *t, const char *dir)
{
	struct test_run first, second;

	if (!run_probe(t, (const char *const[]){PROBE_OPTION, "first", dir, NULL}, "process", &first))
		return false;
	report_ok(t->report, CHECK_TEST_JOBS, "jobs run");
	check_cpus(t, value(t, &first, "cpus"));
	check_names(t, &first);
	check_scratch(t, value(t, &first, "shm"));
	check_scratch(t, value(t, &first, "tmp"));
	check_directory(t, dir, value(t, &first, "directory"));
	if (!wait_released(t, &first))
		return false;
	unsigned fill_mib = memory_to_fill(t);
	const char *cgroup = value(t, &first, "cgroup");
	const char *const words[] = {PROBE_OPTION,
				     "second",
				     value(t, &first, "process"),
				     cgroup ? cgroup : "-",
				     mu_arena_printf(t->arena, "%d", JOB_MIB / 4),
				     mu_arena_printf(t->arena, "%u", fill_mib),
				     NULL};

	if (!run_probe(t, words, "cgroup", &second))
		return false;
	check_leftovers(t, &first, &second);
	const Mu__JobRow *job = wait_released(t, &second);

	if (!job)
		return false;
	check_memory(t, &second, job, fill_mib);
	if (test_node_has_gpus(t->node))
		gpu_test_run(t->jobs, t->node);
	else
		report_skip(t->report, CHECK_GPU_DETECTION, "no GPUs are configured");
	return true;
}

bool node_test_run(struct test_jobs *jobs, const char *dir)
{
	struct doctor *d = jobs->d;
	struct mu_err err = {0};
	struct node_test t = {jobs, &d->report, d->arena, test_find_node(d, jobs->nodes, &err)};
	const char *state = t.node ? doctor_describe_state(d, t.node) : err.text;

	if (!t.node || state) {
		report_fault(t.report, CHECK_TEST_JOBS, "not tested: %s", state);
		report_fix(t.report, "run muster doctor on the node, repair it and resume it");
		return false;
	}
	bool runs_jobs = run_jobs(&t, dir);
	const Mu__NodeRow *after = test_find_node(d, jobs->nodes, &err);

	state = after ? doctor_describe_state(d, after) : NULL;
	if (!state)
		return runs_jobs;
	report_fault(t.report, CHECK_TEST_JOBS, "the node went out of service during the test: %s", state);
	report_fix(t.report, "see the log file of its agent, repair it and resume it");
	return false;
}
