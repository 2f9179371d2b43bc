/* cli/doctor/acceptance.c: see acceptance.h. Each node is tested by itself, and then the network between those that
 * run jobs. However the test ends, its jobs and its directory are removed. */
#include "cli/doctor/acceptance.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/client/ask.h"
#include "cli/client/message.h"
#include "cli/client/query.h"
#include "cli/doctor/child.h"
#include "cli/doctor/cluster.h"
#include "cli/doctor/test_workers.h"
#include "log/client/progress.h"
#include "log/os/clock.h"
#include "log/os/nss.h"
#include "log/os/rmtree.h"
#include "log/os/spawn.h"
#include "proto/value/hostlist.h"
#include "proto/value/power.h"

enum {
	EXIT_USAGE = 2,
	EXIT_SIGNAL = 128,
	WAIT_SEC_MAX = 86400,
	RING_NODES = 32,
	CANCEL_SEC = 20,
	PAUSE_MSEC = 200
};

struct acceptance {
	struct doctor *d;
	struct test_jobs jobs;
	const char *node_list, *user;
	bool json;
	Mu__PartitionRow **partition;
	size_t partitions;
	struct test_part *node; /* one for each */
	size_t nodes;
};

/* The value of option NAME at *INDEX, which then points to its last word; NULL if another option is there. */
static const char *take_value(const char *name, size_t count, char **words, size_t *index)
{
	const char *word = words[*index];
	size_t len = strlen(name);

	if (strncmp(word, name, len) != 0)
		return NULL;
	if (word[len] == '=')
		return word + len + 1;
	if (word[len])
		return NULL;
	return *index + 1 < count && *words[*index + 1] != '-' ? words[++*index] : "";
}

static bool parse_options(struct acceptance *a, size_t count, char **words)
{
	const char *wait = NULL, *value;
	char *end = "";

	a->jobs.options = words;
	for (size_t i = 0; i < count; i++) {
		if (strcmp(words[i], "--json") == 0)
			a->json = true;
		else if ((value = take_value("--acceptance", count, words, &i)) ||
			 (value = take_value("--nodes", count, words, &i)))
			a->node_list = *value ? value : a->node_list;
		else if ((value = take_value("--user", count, words, &i)))
			a->user = value;
		else if ((value = take_value("--wait", count, words, &i)))
			wait = value;
		else if (!a->node_list && !a->jobs.option_count && *words[i] != '-')
			a->node_list = words[i];
		else
			words[a->jobs.option_count++] = words[i];
	}
	unsigned long seconds = wait ? strtoul(wait, &end, 10) : TEST_WAIT_SEC;

	a->jobs.wait_sec = (unsigned)seconds;
	if (*end || !seconds || seconds > WAIT_SEC_MAX)
		cli_error(a->d->cli, "invalid --wait \"%s\"; give seconds from 1 to %d", wait, WAIT_SEC_MAX);
	else if (a->jobs.option_count && *words[0] != '-')
		cli_error(a->d->cli, "invalid argument \"%s\"; usage: muster doctor " ACCEPTANCE_USAGE,
			  words[0]);
	else
		return true;
	return false;
}

/* The jobs get the environment, and their user could read root's secrets in it. */
static void keep_public_variables(struct mu_arena *arena)
{
	static const char *const names[] = {"PATH",	  "LD_LIBRARY_PATH",   "LANG",	     "TZ",
					    "SLURM_CONF", "SLURM_CONF_SERVER", "MUSTER_CONF"};
	const char *value[sizeof names / sizeof *names];

	for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
		const char *old = getenv(names[i]);

		value[i] = old ? mu_arena_strdup(arena, old) : NULL;
	}
	(void)clearenv();
	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if (value[i])
			(void)setenv(names[i], value[i], 1);
}

static bool switch_user(struct acceptance *a)
{
	const struct passwd *user = nss_user(a->user, a->d->arena);

	if (!user) {
		cli_error(a->d->cli, "invalid --user \"%s\": no such user", a->user);
		return false;
	}
	if (user->pw_uid == getuid())
		return true;
	if (getuid() || !child_become_user(user->pw_uid)) {
		cli_error(a->d->cli, "only root can run the test as %s; leave out --user", user->pw_name);
		return false;
	}
	keep_public_variables(a->d->arena);
	(void)setenv("HOME", user->pw_dir, 1);
	(void)setenv("USER", user->pw_name, 1);
	(void)setenv("LOGNAME", user->pw_name, 1);
	return true;
}

static int rank_partition(const Mu__PartitionConf *p)
{
	if (p->state && strcmp(p->state, "UP") != 0)
		return 0;
	if (p->is_default)
		return 3;
	return p->hidden || p->root_only || p->req_resv ? 1 : 2;
}

/* Maps the name of each node to the partition that an ordinary user is most likely to be allowed. */
static void choose_partitions(const struct acceptance *a, struct mu_map *ret)
{
	for (size_t i = 0; i < a->partitions; i++) {
		Mu__PartitionConf *p = a->partition[i]->conf;

		for (size_t k = 0; p && k < p->n_node; k++) {
			const Mu__PartitionConf *chosen = mu_map_get_str(ret, p->node[k]);

			if (!chosen || rank_partition(p) > rank_partition(chosen))
				mu_map_put_str(ret, p->node[k], p);
		}
	}
}

/* Without a list, it leaves alone the nodes that it would have to power up. */
static char **list_all_nodes(struct doctor *d, size_t *ret_count)
{
	char **names = (char **)mu_arena_alloc(d->arena, (d->nodes + 1) * sizeof *names);
	const char **off = (const char **)mu_arena_alloc(d->arena, (d->nodes + 1) * sizeof *off);
	size_t count = 0, off_count = 0;

	for (size_t i = 0; i < d->nodes; i++) {
		if (d->node[i]->flags & (NODE_FLAG_POWERED_DOWN | NODE_FLAG_POWERING_DOWN))
			off[off_count++] = d->node[i]->name;
		else if (d->node[i]->base_state != NODE_FUTURE && !doctor_node_is_withheld(d->node[i]))
			names[count++] = d->node[i]->name;
	}
	if (off_count)
		report_skip(&d->report, CHECK_TEST_JOBS,
			    "on %s: powered down; name them to have them powered up and tested",
			    doctor_fold_names(d, off, off_count));
	*ret_count = count;
	return names;
}

static int choose_nodes(struct acceptance *a, struct mu_err *err)
{
	MU_CLEANUP(mu_map_clear) struct mu_map partition_by_node = {0};
	MU_CLEANUP(mu_map_clear) struct mu_map untested = {0};
	MU_CLEANUP(mu_map_clear) struct mu_map known = {0};
	struct doctor *d = a->d;
	char **names = NULL;
	size_t count = 0;

	if (cli_query_rows(d->cli, MU__WHAT__WHAT_NODES, &mu__node_row__descriptor, (void ***)&d->node,
			   &d->nodes, err) ||
	    cli_query_rows(d->cli, MU__WHAT__WHAT_PARTITIONS, &mu__partition_row__descriptor,
			   (void ***)&a->partition, &a->partitions, err))
		return err->code;
	if (!a->node_list)
		names = list_all_nodes(d, &count);
	else if (mu_hostlist_expand(a->node_list, DOCTOR_NODES_MAX, d->arena, &names, &count, err))
		return err->code;
	for (size_t i = 0; i < d->nodes; i++) {
		mu_map_put_str(&known, d->node[i]->name, a);
		mu_map_put_str(&untested, d->node[i]->name, a);
	}
	choose_partitions(a, &partition_by_node);
	a->node = mu_arena_alloc(d->arena, (count + 1) * sizeof *a->node);
	for (size_t i = 0; i < count; i++) {
		const Mu__PartitionConf *partition = mu_map_get_str(&partition_by_node, names[i]);

		if (!mu_map_get_str(&known, names[i]))
			return mu_fail(err, MU_ENOENT, "the cluster shows this user no node %s", names[i]);
		if (mu_map_del_str(&untested, names[i]))
			a->node[a->nodes++] =
			    (struct test_part){.node = (const char *const *)&names[i],
					       .node_count = 1,
					       .partition = partition ? partition->name : NULL};
	}
	return 0;
}

/* Returns its path, or "-". */
static const char *make_directory(struct acceptance *a)
{
	char here[PATH_MAX] = ".";
	const char *dir =
	    getcwd(here, sizeof here) ? mu_arena_printf(a->d->arena, "%s/.%s", here, a->jobs.name) : NULL;

	if (dir && mkdir(dir, 0700) == 0)
		return dir;
	report_skip(&a->d->report, CHECK_WORK_DIR,
		    "cannot write to %s: %s; run the test in a shared directory of the user", here,
		    strerror(errno));
	return "-";
}

/* A job cannot span partitions, so each has its own rings of nodes. */
static void test_network(struct acceptance *a, struct node_findings *findings)
{
	struct mu_arena *arena = a->d->arena;
	const char **names = (const char **)mu_arena_alloc(arena, (a->nodes + 1) * sizeof *names);
	struct test_part *ring = mu_arena_alloc(arena, (a->nodes + 1) * sizeof *ring);
	Mu__NodeFinding alone = {
	    .check = "network", .status = "skipped", .text = "needs two tested nodes in one partition"};
	size_t rings = 0;

	for (size_t p = 0; p < a->partitions; p++) {
		const char *partition = a->partition[p]->conf ? a->partition[p]->conf->name : NULL;
		size_t count = 0;

		for (size_t i = 0; partition && i < a->nodes; i++)
			if (a->node[i].runs_jobs && a->node[i].partition == partition)
				names[count++] = a->node[i].node[0];
		if (count == 1)
			node_findings_add(findings, names[0], &alone);
		while (count > 1) {
			size_t size = count <= RING_NODES + 1 ? count : RING_NODES;

			ring[rings++] =
			    (struct test_part){.node = names, .node_count = size, .partition = partition};
			names += size;
			count -= size;
		}
	}
	test_workers_run(&a->jobs, "-", ring, rings, findings);
}

/* Appends the IDs of the test's jobs that have not ended. Returns false if that is unknown. */
static bool list_own_jobs(struct acceptance *a, struct mu_buf *ids)
{
	uint32_t uid = getuid(), states[] = {JOB_PENDING, JOB_RUNNING, JOB_SUSPENDED};
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_JOBS);
	struct mu_err err = {0};
	Mu__JobRow **job = NULL;
	size_t count = 0;

	query.uid = &uid;
	query.n_uid = 1;
	query.state = states;
	query.n_state = sizeof states / sizeof *states;
	if (cli_query_all(a->d->cli, &query, &mu__job_row__descriptor, (void ***)&job, &count, &err))
		return false;
	for (size_t i = 0; i < count; i++)
		if (job[i]->spec && job[i]->spec->name &&
		    strncmp(job[i]->spec->name, a->jobs.name, strlen(a->jobs.name)) == 0)
			mu_buf_printf(ids, "%s%u", ids->len ? "," : "", job[i]->id);
	return true;
}

/* For those whose srun had to be killed. */
static void cancel_own_jobs(struct acceptance *a)
{
	char *scancel = spawn_find("scancel", ":", a->d->arena), *output;
	int64_t deadline_usec = clock_mono_usec() + CANCEL_SEC * INT64_C(1000000);

	while (clock_mono_usec() < deadline_usec) {
		MU_CLEANUP(mu_buf_free) struct mu_buf ids = {0};

		if (!list_own_jobs(a, &ids))
			break;
		if (!ids.len)
			return;
		(void)child_run_program((char *[]){scancel ? scancel : "scancel", (char *)ids.data, NULL},
					CANCEL_SEC * 1000, a->d->arena, &output);
		clock_sleep_msec(PAUSE_MSEC);
	}
	cli_warning(a->d->cli, "jobs whose names begin with %s may remain; see squeue", a->jobs.name);
}

static void run_tests(struct acceptance *a)
{
	struct doctor *d = a->d;
	struct node_findings findings = {.arena = d->arena};
	bool has_tested = false;

	test_workers_catch_signals();
	const char *dir = make_directory(a);

	progress_begin("Running the test jobs");
	test_workers_run(&a->jobs, dir, a->node, a->nodes, &findings);
	test_network(a, &findings);
	progress_end();
	cancel_own_jobs(a);
	if (*dir == '/' && rmtree(dir))
		cli_warning(d->cli, "cannot remove %s: %s", dir, strerror(errno));
	node_findings_report(&findings, &d->report);
	for (size_t i = 0; i < a->nodes; i++)
		has_tested |= a->node[i].runs_jobs;
	if (!has_tested && !report_has_fault(&d->report)) {
		report_fault(&d->report, CHECK_TEST_JOBS, "no node completed the test");
		report_fix(&d->report, "see the reasons in the lines that say skipped");
	}
	if (getuid() == 0)
		report_skip(&d->report, CHECK_USERS,
			    "the jobs ran as root; add --user NAME to test with a user's rights");
}

int doctor_acceptance(struct doctor *d, size_t count, char **words)
{
	struct acceptance a = {.d = d, .jobs = {.d = d}};
	struct mu_err err = {0};
	uint32_t id = (uint32_t)getpid();

	if (!parse_options(&a, count, words) || (a.user && !switch_user(&a)))
		return EXIT_USAGE;
	if (getrandom(&id, sizeof id, 0) < 0)
		id ^= (uint32_t)clock_wall_usec();
	a.jobs.name = mu_arena_printf(d->arena, "acceptance-%08x", id);
	test_jobs_prepare(d);
	if (choose_nodes(&a, &err)) {
		report_fault(&d->report, CHECK_TEST_JOBS, "no job was run: %s", err.text);
		report_fix(&d->report, "name nodes that sinfo -N lists; if that fails, run muster doctor");
	} else {
		run_tests(&a);
	}
	if (!test_workers_signal())
		return report_print(&d->report, d->cli, a.json);
	cli_error(d->cli, "the test was interrupted, and its jobs are cancelled");
	return EXIT_SIGNAL + test_workers_signal();
}
