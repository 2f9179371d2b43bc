/* cli/doctor/test_workers.c: see test_workers.h. */
#include "cli/doctor/test_workers.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "cli/doctor/node_test.h"
#include "cli/doctor/peer_test.h"
#include "log/os/clock.h"
#include "log/os/files.h"
#include "log/os/spawn.h"
#include "proto/schema/pb.h"
#include "proto/value/hostlist.h"

enum { WORKERS_MAX = 64, PAUSE_MSEC = 50, EXIT_PAUSES = 100, EXIT_NO_JOBS = 3 };
enum { ARG_NAME, ARG_WAIT, ARG_DIR, ARG_NODES, ARG_OPTIONS };

struct worker {
	struct test_part *part; /* NULL: the slot is free */
	pid_t pid;
	int output;
};

static volatile sig_atomic_t caught;

static void on_signal(int number)
{
	caught = number;
}

void test_workers_catch_signals(void)
{
	static const int signals[] = {SIGINT, SIGTERM, SIGHUP};
	struct sigaction old;

	for (size_t i = 0; i < sizeof signals / sizeof *signals; i++)
		if (!sigaction(signals[i], NULL, &old) && (signals[i] != SIGHUP || old.sa_handler != SIG_IGN))
			(void)sigaction(signals[i],
					&(struct sigaction){.sa_handler = on_signal, .sa_flags = SA_RESTART},
					NULL);
	(void)sigaction(SIGCHLD, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
	/* So that the srun of a worker that has ended can be waited for. */
	(void)prctl(PR_SET_CHILD_SUBREAPER, 1);
}

int test_workers_signal(void)
{
	return caught;
}

static void add_to_nodes(const struct test_part *part, const Mu__NodeFinding *finding,
			 struct node_findings *findings)
{
	for (size_t i = 0; i < part->node_count; i++)
		node_findings_add(findings, part->node[i], finding);
}

static void add_failure(const struct test_part *part, const char *cause, struct node_findings *findings)
{
	Mu__NodeFinding finding = {.check = "test-jobs",
				   .status = "fault",
				   .text =
				       mu_arena_printf(findings->arena, "the test gave no result: %s", cause),
				   .fix = "check this host's limits on processes and memory, and try again"};

	add_to_nodes(part, &finding, findings);
}

/* Returns 0 or a negated errno value. */
static int start_worker(const struct test_jobs *settings, const char *dir, struct worker *w)
{
	struct mu_arena *arena = settings->d->arena;
	MU_CLEANUP(mu_buf_free) struct mu_buf nodes = {0};
	char **argv =
	    (char **)mu_arena_alloc(arena, (3 + ARG_OPTIONS + 1 + settings->option_count + 1) * sizeof *argv);
	char **word = argv + 3, **option = word + ARG_OPTIONS;

	mu_hostlist_fold(w->part->node, w->part->node_count, &nodes);
	argv[0] = "muster";
	argv[1] = "doctor";
	argv[2] = "--" TEST_WORKER_WORD;
	word[ARG_NAME] = mu_arena_printf(arena, "%s-%s%s", settings->name, w->part->node[0],
					 w->part->node_count > 1 ? "-network" : "");
	word[ARG_WAIT] = mu_arena_printf(arena, "%u", settings->wait_sec);
	word[ARG_DIR] = (char *)dir;
	word[ARG_NODES] = (char *)nodes.data;
	if (w->part->partition) /* The user's -p comes later, and wins. */
		*option++ = mu_arena_printf(arena, "--partition=%s", w->part->partition);
	for (size_t i = 0; i < settings->option_count; i++)
		option[i] = settings->options[i];
	w->output = memfd_create("findings", MFD_CLOEXEC);
	if (w->output < 0)
		return -errno;
	struct spawn worker = {.argv = argv,
			       .program = "/proc/self/exe",
			       .fd = {SPAWN_NULL, SPAWN_FD(w->output)},
			       .isolation = SPAWN_SESSION};
	int rc = spawn_start(&worker, &w->pid);

	if (rc)
		close(w->output);
	return rc;
}

static void take_result(const struct worker *w, int status, struct node_findings *findings)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	const Mu__NodeCheck *check = NULL;
	bool has_finished =
	    WIFEXITED(status) && (!WEXITSTATUS(status) || WEXITSTATUS(status) == EXIT_NO_JOBS);

	if (has_finished && !lseek(w->output, 0, SEEK_SET) &&
	    !files_read_fd(w->output, SPAWN_OUTPUT_MAX, &bytes))
		check = (Mu__NodeCheck *)mu_pb_unpack(&mu__node_check__descriptor, bytes.data, bytes.len,
						      findings->arena);
	if (!check) {
		add_failure(w->part, "its process failed", findings);
		return;
	}
	w->part->runs_jobs = status == 0;
	for (size_t i = 0; i < check->n_finding; i++)
		add_to_nodes(w->part, check->finding[i], findings);
}

/* srun cancels its job on SIGTERM. */
static void end_workers(const struct worker *worker)
{
	for (size_t i = 0; i < WORKERS_MAX; i++)
		if (worker[i].part)
			(void)kill(-worker[i].pid, SIGTERM);
	for (size_t i = 0, pauses = 0; i < WORKERS_MAX; i++) {
		if (!worker[i].part)
			continue;
		pid_t ended;

		while ((ended = waitpid(-worker[i].pid, NULL, WNOHANG)) >= 0 && pauses < EXIT_PAUSES) {
			if (!ended) {
				clock_sleep_msec(PAUSE_MSEC);
				pauses++;
			}
		}
		if (ended == 0)
			(void)kill(-worker[i].pid, SIGKILL);
		close(worker[i].output);
	}
}

void test_workers_run(const struct test_jobs *settings, const char *dir, struct test_part *parts,
		      size_t count, struct node_findings *findings)
{
	struct worker worker[WORKERS_MAX] = {0};
	size_t started = 0, ended = 0;

	while (ended < count && !caught) {
		for (struct worker *w = worker; w < worker + WORKERS_MAX; w++) {
			int status = 0, rc = 0;

			if (!w->part && started < count) {
				w->part = &parts[started++];
				rc = start_worker(settings, dir, w);
			}
			if (rc) {
				add_failure(w->part, strerror(-rc), findings);
			} else if (w->part && waitpid(w->pid, &status, WNOHANG) > 0) {
				take_result(w, status, findings);
				close(w->output);
			} else {
				continue;
			}
			w->part = NULL;
			ended++;
		}
		clock_sleep_msec(PAUSE_MSEC);
	}
	end_workers(worker);
}

int test_worker_main(struct doctor *d, size_t count, char **words)
{
	struct test_jobs jobs = {.d = d, .is_acceptance = true};
	char **names = NULL;
	bool runs_jobs = true;

	if (count < ARG_OPTIONS ||
	    mu_hostlist_expand(words[ARG_NODES], DOCTOR_NODES_MAX, d->arena, &names, &jobs.node_count, NULL))
		return 1;
	jobs.name = words[ARG_NAME];
	jobs.nodes = words[ARG_NODES];
	jobs.wait_sec = (unsigned)strtoul(words[ARG_WAIT], NULL, 10);
	jobs.options = words + ARG_OPTIONS;
	jobs.option_count = count - ARG_OPTIONS;
	test_jobs_prepare(d);
	if (jobs.node_count > 1)
		peer_test_run(&jobs, names);
	else
		runs_jobs = node_test_run(&jobs, words[ARG_DIR]);
	if (report_write_all(&d->report, jobs.nodes))
		return 1;
	return runs_jobs ? 0 : EXIT_NO_JOBS;
}
