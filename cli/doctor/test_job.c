/* cli/doctor/test_job.c: see test_job.h. */
#include "cli/doctor/test_job.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/ask.h"
#include "cli/client/node_muster.h"
#include "cli/client/query.h"
#include "cli/doctor/child.h"
#include "cli/doctor/gpu_probe.h"
#include "cli/doctor/node_probe.h"
#include "cli/doctor/peer_probe.h"
#include "log/os/clock.h"
#include "log/os/spawn.h"
#include "proto/config/keys.h"
#include "proto/value/states.h"

enum { RUN_SEC = 120, PAUSE_MSEC = 200, CLOCK_SLACK_SEC = 600 };

/* A task that cannot be started counts against its node. So the task is a shell, and its directory is the root. */
static const char LAUNCH[] = "m=$0; " CLI_NODE_MUSTER_SCRIPT("--version", "exec \"$m\" doctor \"$@\"");

void test_jobs_prepare(struct doctor *d)
{
	d->cli->pin = false; /* Later queries must see the jobs. */
	for (size_t i = 0; environ[i];) {
		const char *entry = environ[i];
		const char *name = mu_arena_printf(d->arena, "%.*s", (int)strcspn(entry, "="), entry);

		if ((strncmp(name, "SLURM_", 6) == 0 || strncmp(name, "SRUN_", 5) == 0) &&
		    !mu_list_has(
			"SLURM_CONF,SLURM_CONF_SERVER,SLURM_JWT,SLURM_ACCOUNT,SLURM_QOS,SLURM_RESERVATION",
			name))
			(void)unsetenv(name);
		i += environ[i] == entry;
	}
}

const Mu__NodeRow *test_find_node(struct doctor *d, const char *name, struct mu_err *err)
{
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_NODES);
	Mu__NodeRow **rows = NULL;
	size_t count = 0;

	query.node = (char **)&name;
	query.n_node = 1;
	if (cli_query_all(d->cli, &query, &mu__node_row__descriptor, (void ***)&rows, &count, err))
		return NULL;
	for (size_t i = 0; i < count; i++)
		if (strcmp(rows[i]->name, name) == 0)
			return rows[i];
	(void)mu_fail(err, MU_ENOENT, "no such node");
	return NULL;
}

bool test_node_has_gpus(const Mu__NodeRow *node)
{
	for (size_t i = 0; i < node->n_gres; i++)
		if (strcmp(node->gres[i]->name, "gpu") == 0 && node->gres[i]->count)
			return true;
	return false;
}

static char *last_name(const struct test_jobs *jobs)
{
	return mu_arena_printf(jobs->d->arena, "%s.%u", jobs->name, jobs->started);
}

static void add_words(struct mu_buf *argv, const char *const *words)
{
	for (; *words; words++)
		mu_buf_add(argv, (const void *)words, sizeof *words);
}

static const char *first_message(const char *output, struct mu_arena *arena)
{
	char *rest = mu_arena_strdup(arena, output);

	for (const char *line; (line = strsep(&rest, "\n"));)
		if (*line && !strstr(line, GPU_PROBE_WORD " ") && !strstr(line, NODE_PROBE_WORD " ") &&
		    !strstr(line, PEER_PROBE_WORD " "))
			return line;
	return "srun gave no reason";
}

struct test_run test_job_run(struct test_jobs *jobs, const char *const *options, const char *const *words)
{
	struct mu_arena *arena = jobs->d->arena;
	const char *srun = spawn_find("srun", ":", arena), *muster = spawn_find("muster", ":", arena);
	MU_CLEANUP(mu_buf_free) struct mu_buf argv = {0};
	char *output = NULL;

	jobs->started++;
	add_words(&argv, (const char *const[]){srun ? srun : "srun",
					       mu_arena_printf(arena, "--immediate=%u", jobs->wait_sec),
					       "--time=2", "--input=none", "--chdir=/", "--quiet",
					       mu_arena_printf(arena, "--nodes=%zu", jobs->node_count),
					       "--nodelist", jobs->nodes, NULL});
	add_words(&argv, options);
	mu_buf_add(&argv, (const void *)jobs->options, jobs->option_count * sizeof(char *));
	add_words(&argv, (const char *const[]){"--job-name", last_name(jobs), "/bin/sh", "-c", LAUNCH,
					       muster ? muster : "muster", NULL});
	add_words(&argv, words);
	mu_buf_add(&argv, (const void *)&output, sizeof output);
	int code = child_run_program((char **)argv.data, (jobs->wait_sec + RUN_SEC) * 1000, arena, &output);

	return (struct test_run){code, output, code < 0 ? "timed out" : first_message(output, arena)};
}

const char *test_run_value(struct test_jobs *jobs, const struct test_run *run, const char *probe,
			   const char *key)
{
	const char *start = mu_arena_printf(jobs->d->arena, "%s %s ", probe, key);
	const char *value = strstr(run->output, start);

	if (!value)
		return NULL;
	value += strlen(start);
	return mu_arena_printf(jobs->d->arena, "%.*s", (int)strcspn(value, "\n"), value);
}

static const Mu__JobRow *find_record(struct test_jobs *jobs, Mu__Query *query)
{
	struct mu_err err = {0};
	Mu__HistRow **rows = NULL;
	size_t count = 0;

	query->has_what = true;
	query->what = MU__WHAT__WHAT_ACCT;
	if (cli_query_all(jobs->d->cli, query, &mu__hist_row__descriptor, (void ***)&rows, &count, &err) ||
	    !count)
		return NULL;
	return rows[count - 1]->job;
}

bool test_job_report_failure(struct test_jobs *jobs, const struct test_run *run, const char *what)
{
	struct doctor_report *report = &jobs->d->report;
	Mu__Query query = MU__QUERY__INIT;
	char *name = last_name(jobs);

	query.name = &name;
	query.n_name = 1;
	query.has_from_usec = true;
	query.from_usec = clock_wall_usec() - (jobs->wait_sec + RUN_SEC + CLOCK_SLACK_SEC) * INT64_C(1000000);
	const Mu__JobRow *job = find_record(jobs, &query);

	if (job && !job->attempt && jobs->is_acceptance) {
		report_skip(report, CHECK_TEST_JOBS,
			    "%s did not start within %u s, so its checks are missing; see muster why %u, "
			    "and then try again or raise --wait",
			    what, jobs->wait_sec, job->id);
		return false;
	}
	report_fault(report, CHECK_TEST_JOBS, "%s did not run: %s", what, run->message);
	if (job && job->state == JOB_OUT_OF_MEMORY)
		report_fix(report, "it ran out of memory; give it more with --mem");
	else if (job && job->attempt)
		report_fix(
		    report,
		    "see muster why %u, and run muster doctor on the node; muster must be installed there",
		    job->id);
	else if (job)
		report_fix(report, "see muster why %u for what the job waited for, and then try again",
			   job->id);
	else
		report_fix(report,
			   "the job was not accepted; correct the options for srun, such as -p PARTITION or "
			   "-A ACCOUNT, or run muster doctor if the message is about the controllers");
	return true;
}

const Mu__JobRow *test_job_wait_released(struct test_jobs *jobs, uint32_t id)
{
	int64_t deadline_usec = clock_mono_usec() + jobs->wait_sec * INT64_C(1000000);

	do {
		Mu__Query query = MU__QUERY__INIT;

		query.job = &id;
		query.n_job = 1;
		const Mu__JobRow *job = find_record(jobs, &query);

		if (job && mu_job_state_ended(job->state) && job->end_pos)
			return job;
		clock_sleep_msec(PAUSE_MSEC);
	} while (clock_mono_usec() < deadline_usec);
	return NULL;
}
