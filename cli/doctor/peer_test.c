/* cli/doctor/peer_test.c: see peer_test.h. peer_probe.h describes the job. */
#include "cli/doctor/peer_test.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "cli/doctor/peer_probe.h"

/* The ports lie below those that the kernel gives to clients. */
enum { FIRST_PORT = 20000, PORTS = 9000, GREETING_SEC = 30, JOB_MIB = 256 };

struct peer_test {
	struct test_jobs *jobs;
	struct doctor_report *report;
	char *const *names;
	unsigned port;
	bool is_emulated; /* such nodes share a host, and their names are not those of hosts */
	struct test_run run;
};

static const char *value(struct peer_test *t, size_t node, const char *key)
{
	return test_run_value(t->jobs, &t->run, PEER_PROBE_WORD,
			      mu_arena_printf(t->jobs->d->arena, "%s %s", t->names[node], key));
}

static int number(struct peer_test *t, size_t node, const char *key)
{
	const char *text = value(t, node, key);

	return text ? (int)strtol(text, NULL, 10) : 0;
}

static bool run_job(struct peer_test *t)
{
	struct mu_arena *arena = t->jobs->d->arena;
	size_t count = t->jobs->node_count;
	const char **words = (const char **)mu_arena_alloc(arena, (3 + count + 1) * sizeof *words);
	uint64_t mib = JOB_MIB;
	bool all_have_gpus = true;

	words[0] = "--" PEER_PROBE_WORD;
	words[1] = mu_arena_printf(arena, "%u", t->port);
	words[2] = mu_arena_printf(arena, "%u", MIN(t->jobs->wait_sec, GREETING_SEC));
	for (size_t i = 0; i < count; i++) {
		struct mu_err err = {0};
		const Mu__NodeRow *node = test_find_node(t->jobs->d, t->names[i], &err);
		bool by_address = node && node->emulated && node->addr;

		words[3 + i] =
		    mu_arena_printf(arena, "%s=%s", t->names[i], by_address ? node->addr : t->names[i]);
		t->is_emulated |= by_address;
		all_have_gpus &= node && test_node_has_gpus(node);
		if (node)
			mib = MIN(mib, node->real_memory_mib);
	}
	const char *const options[] = {"--ntasks-per-node=1",
				       mu_arena_printf(arena, "--mem=%u", (unsigned)mib),
				       all_have_gpus ? "--gpus-per-node=1" : NULL, NULL};

	t->run = test_job_run(t->jobs, options, words);
	for (size_t i = 0; i < count; i++)
		if (!value(t, i, "heard"))
			return false;
	return true;
}

static void check_node(struct peer_test *t, size_t from)
{
	size_t to = (from + 1) % t->jobs->node_count;
	const char *unresolved = value(t, from, "unresolved");
	const char *loopback = t->is_emulated ? NULL : value(t, from, "loopback");
	int error = number(t, from, "connect");

	if (unresolved) {
		report_fault(t->report, CHECK_PEERS, "%s cannot resolve %s", t->names[from], unresolved);
		report_fix(t->report,
			   "put each NodeName into DNS or /etc/hosts, because jobs take MASTER_ADDR from it");
	} else if (number(t, to, "listen")) {
		report_skip(t->report, CHECK_PEERS, "%s cannot listen on port %zu: %s; try again",
			    t->names[to], t->port + to, strerror(number(t, to, "listen")));
	} else if (!number(t, to, "heard")) {
		report_fault(t->report, CHECK_PEERS, "%s cannot reach %s by name on port %zu: %s",
			     t->names[from], t->names[to], t->port + to,
			     error ? strerror(error) : "another program answered");
		report_fix(t->report,
			   "on %s, check getent hosts %s; let the firewalls pass all ports between nodes",
			   t->names[from], t->names[to]);
	} else if (loopback) {
		report_warning(t->report, CHECK_PEERS, "%s resolves %s to a loopback address", t->names[from],
			       loopback);
		report_fix(t->report,
			   "give the name its real address in /etc/hosts; a library that listens on the "
			   "address of its host's name cannot be reached otherwise");
	} else if (t->is_emulated) {
		report_skip(t->report, CHECK_PEERS,
			    "tasks reach each other by address; emulated nodes have no host names");
	} else {
		report_ok(t->report, CHECK_PEERS,
			  "the tasks of a job reach each other by their nodes' names");
	}
}

void peer_test_run(struct test_jobs *jobs, char *const *names)
{
	struct peer_test t = {.jobs = jobs,
			      .report = &jobs->d->report,
			      .names = names,
			      .port = FIRST_PORT + (unsigned)getpid() % PORTS};

	if (!run_job(&t)) {
		test_job_report_failure(jobs, &t.run, "a job on several nodes");
		return;
	}
	for (size_t i = 0; i < jobs->node_count; i++)
		check_node(&t, i);
}
