/* cli/step/srun_het.c: one step over components of a heterogeneous job. Each component has a step manager of its
 * own, which places and grants that component's share under a number that all have in common. Then srun
 * starts every share as parts of one step: tasks are numbered through, in the order of the components, and
 * one process manager serves them all. In an ordinary job, its one step manager grants all shares at once. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>
#include <unistd.h>

#include "cli/client/conf.h"
#include "cli/client/message.h"
#include "cli/step/srun_site.h"
#include "cli/submit/filter.h"
#include "cli/submit/cluster_choice.h"
#include "cli/submit/het.h"
#include "cli/submit/option_check.h"
#include "cli/submit/nearest_request.h"
#include "cli/submit/refusal.h"
#include "cli/submit/spec.h"
#include "cli/submit/step_request.h"
#include "cli/step/srun.h"
#include "cli/step/srun_result.h"
#include "proto/value/hostlist.h"

enum { TRIES = 300, PAUSE_MSEC = 100, NUMBER_TRIES = 20, HOSTS_MAX = 65536, ALL_TASKS_MAX = 65535 };

/* One component's share. */
struct share {
	struct cli_args args, all_args; /* as in struct srun */
	const Mu__JobSpec *own_job;
	Mu__JobSpec spec;
	Mu__StepAsk ask;
	uint32_t group;
};
struct het {
	struct srun *s;
	struct share *v;
	size_t count;
};

static void pause_a_little(void)
{
	nanosleep(&(struct timespec){.tv_nsec = PAUSE_MSEC * 1000000L}, NULL);
}

/* Asks a component's step manager, which may not have heard of the job yet. */
static int ask_manager(struct srun *part, const Mu__StepAsk *ask, int *ret_fd,
		       struct stream_reader *ret_reader, Mu__StepGranted **ret, struct mu_err *err)
{
	int rc = cli_job_door(part->cli, &part->job, err);

	for (int tries = 0; rc == 0 && tries < TRIES; tries++) {
		rc = srun_ask_first_node(part, ask, ret_fd, ret_reader, ret, err);
		if (rc != MU_EJOBID || part->job.row) /* With a row, it has waited for the job already. */
			return rc;
		pause_a_little();
		rc = 0;
	}
	return rc ? rc : mu_fail(err, MU_EJOBID, "%s", mu_strerror(MU_EJOBID));
}

/* ---- granting ---- */

/* Waits until the step manager of S grants ASK. */
static int await_grant(struct het *h, struct srun *s, const Mu__StepAsk *ask, struct mu_err *err)
{
	struct srun_patience patience = {0};
	struct stream_reader reader = {0};
	int fd = -1, rc;

	while ((rc = ask_manager(s, ask, &fd, &reader, &s->granted, err)) > 0)
		if (!srun_wait(h->s, ask, &patience))
			return mu_fail(err, MU_ENODEBUSY, "%s", mu_strerror(MU_ENODEBUSY));
	if (rc == 0)
		srun_keep_manager(s, fd, reader);
	return rc;
}

static void give_back(struct het *h)
{
	for (size_t k = 0; k < h->count; k++) {
		struct srun *part = &h->s->part[k];

		cli_session_free(part->manager);
		part->manager = NULL;
	}
}

/* A number that is free in all of the components. */
static int find_number(struct het *h, uint32_t *ret, struct mu_err *err)
{
	*ret = 0;
	for (size_t k = 0; k < h->count; k++) {
		Mu__StepAsk ask = MU__STEP_ASK__INIT;
		struct srun *part = &h->s->part[k];
		struct srun_patience patience = {0};
		struct stream_reader reader = {0};
		Mu__StepGranted *granted;
		int fd = -1, rc;

		ask.has_job = ask.has_number_only = ask.number_only = 1;
		ask.job = part->job.job;
		while ((rc = ask_manager(part, &ask, &fd, &reader, &granted, err)) > 0)
			if (!srun_wait(h->s, &h->v[k].ask, &patience))
				return mu_fail(err, MU_ENODEBUSY, "%s", mu_strerror(MU_ENODEBUSY));
		if (rc)
			return rc;
		close(fd);
		stream_reader_free(&reader);
		*ret = granted->step > *ret ? granted->step : *ret;
	}
	return 0;
}

/* Every step over several components takes them in the same order, so that none holds what another waits for
 * while it waits for what that one holds. MU_EBUSY: the number has been given meanwhile. */
static int grant_all(struct het *h, uint32_t step, struct mu_err *err)
{
	for (size_t k = 0; k < h->count; k++) {
		struct srun *part = &h->s->part[k];
		Mu__StepAsk *ask = &h->v[k].ask;
		int rc;

		ask->has_step = ask->has_as_parts = ask->as_parts = 1;
		ask->step = step;
		rc = await_grant(h, part, ask, err);
		if (rc)
			return rc;
		if (!part->granted->whole)
			return mu_fail(
			    err, MU_EPROTO,
			    "the step manager of component %u returned no layout for the heterogeneous step",
			    part->group);
	}
	return 0;
}

/* In an ordinary job. The manager needs no environments to place the shares. */
static int grant_in_one_job(struct het *h, struct mu_err *err)
{
	struct srun *s = h->s;
	Mu__StepAsk ask = h->v[0].ask;
	int rc;

	ask.has_as_parts = ask.as_parts = 1;
	ask.component = mu_arena_alloc(&s->cli->arena, h->count * sizeof *ask.component);
	for (size_t k = 0; k < h->count; k++) {
		h->v[k].ask.has_as_parts = h->v[k].ask.as_parts = 1;
		ask.component[ask.n_component] = mu_arena_dup(&s->cli->arena, &h->v[k].ask, sizeof ask);
		ask.component[ask.n_component++]->n_env = 0;
	}
	rc = await_grant(h, s, &ask, err);
	for (size_t k = 0; !rc && k < h->count; k++) {
		if (k >= s->granted->n_component || !s->granted->component[k]->whole)
			return mu_fail(err, MU_EPROTO, "the agent on %s did not grant component %zu of the step",
				       s->job.first.node, k);
		s->part[k].granted = s->granted->component[k];
		s->part[k].job = s->job;
	}
	return rc;
}

/* ---- one step of many shares ---- */

/* "(vector,(0,2,4))" with its nodes moved by FIRST, without the word and the outer brackets. */
static void add_mapping(struct mu_buf *out, const char *mapping, uint32_t first)
{
	for (const char *p = strchr(mapping, ','); p && *p == ',';) {
		unsigned from, nodes, tasks;
		int len = 0;

		if (sscanf(p, ",(%u,%u,%u)%n", &from, &nodes, &tasks, &len) != 3 || !len)
			return;
		mu_buf_printf(out, ",(%u,%u,%u)", from + first, nodes, tasks);
		p += len;
	}
}

static void add_lists(Mu__StepGranted *all, const Mu__StepGranted *g)
{
	for (size_t i = 0; i < g->n_node; i++) {
		all->node[all->n_node++] = g->node[i];
		all->tasks[all->n_tasks++] = g->tasks[i];
		all->cpus[all->n_cpus++] = g->cpus[i];
	}
	all->has_kill_on_bad_exit = all->has_wait_sec = 1;
	all->kill_on_bad_exit = all->kill_on_bad_exit || g->kill_on_bad_exit;
	all->wait_sec = g->wait_sec > all->wait_sec ? g->wait_sec : all->wait_sec;
}

static Mu__StepGranted *new_granted(struct het *h, uint32_t step)
{
	struct mu_arena *a = &h->s->cli->arena;
	Mu__StepGranted *all = mu_arena_alloc(a, sizeof *all);
	size_t nodes = 0;

	for (size_t k = 0; k < h->count; k++)
		nodes += h->s->part[k].granted->n_node;
	mu__step_granted__init(all);
	all->node = mu_arena_alloc(a, (nodes + 1) * sizeof *all->node);
	all->tasks = mu_arena_alloc(a, (nodes + 1) * sizeof *all->tasks);
	all->cpus = mu_arena_alloc(a, (nodes + 1) * sizeof *all->cpus);
	all->whole = mu_arena_alloc(a, sizeof *all->whole);
	mu__step_whole__init(all->whole);
	all->has_job = all->has_step = 1;
	all->job = h->s->job.job;
	all->step = step;
	all->attempt = h->s->one_job ? h->s->granted->attempt : 0;
	return all;
}

/* What the nodes of all components say of the step alike. Tasks are numbered through. */
static int join(struct het *h, uint32_t step, struct mu_err *err)
{
	struct srun *s = h->s;
	struct mu_arena *a = &s->cli->arena;
	Mu__StepGranted *all = new_granted(h, step);
	Mu__StepWhole *whole = all->whole;
	MU_CLEANUP(mu_buf_free) struct mu_buf tasks = {0}, mapping = {0}, nodes = {0};
	bool mapped = true;

	mu_buf_str(&mapping, "(vector");
	for (size_t k = 0; k < h->count; k++) {
		const Mu__StepGranted *g = s->part[k].granted;

		for (size_t i = 0; i < g->n_part; i++)
			for (size_t t = 0; t < g->part[i]->n_task; t++)
				g->part[i]->task[t] += whole->ntasks;
		mapped = mapped && g->whole->mapping;
		if (mapped)
			add_mapping(&mapping, g->whole->mapping, whole->nodes);
		mu_buf_printf(&tasks, "%s%s", k ? "," : "", g->whole->tasks_per_node);
		whole->nodes += g->whole->nodes;
		whole->ntasks += g->whole->ntasks;
		s->part[k].last_task = g->whole->ntasks - 1;
		add_lists(all, g);
	}
	if (whole->ntasks > ALL_TASKS_MAX)
		return mu_fail(err, MU_ELIMIT, "%u tasks exceed the maximum of %d per step", whole->ntasks,
			       ALL_TASKS_MAX);
	mu_buf_str(&mapping, ")");
	mu_hostlist_fold((const char *const *)all->node, all->n_node, &nodes);
	whole->has_step = whole->has_nodes = whole->has_ntasks = 1;
	whole->step = step;
	whole->node_list = mu_arena_strdup(a, (char *)nodes.data);
	whole->tasks_per_node = mu_het_fold_counts((char *)tasks.data, a);
	whole->mapping = mapped ? mu_arena_strdup(a, (char *)mapping.data) : NULL;
	s->granted = all;
	return 0;
}

/* All components have the same ports. The first requests as many as all need together. */
static void pool_ports(struct het *h)
{
	Mu__StepAsk *first = &h->v[0].ask;
	uint64_t named = 0, by_default = 0;

	if (h->count == 1)
		return;
	for (size_t k = 0; k < h->count; k++) {
		const Mu__StepAsk *ask = &h->v[k].ask;
		uint32_t nodes = ask->nodes ? ask->nodes : 1, tasks = ask->ntasks ? ask->ntasks : 1;

		named += ask->resv_ports;
		by_default += ask->default_ports ? (tasks - 1) / nodes + 2 : 0;
		h->v[k].ask.resv_ports = h->v[k].ask.default_ports = 0;
	}
	first->has_resv_ports = first->has_default_ports = 1;
	first->resv_ports = named + by_default < UINT32_MAX ? (uint32_t)(named + by_default) : UINT32_MAX;
	first->default_ports = !named && by_default;
}

static void share_ports(struct het *h, const Mu__StepPart *first)
{
	for (size_t k = 0; first->port_count && k < h->count; k++) {
		const Mu__StepGranted *g = h->s->part[k].granted;

		for (size_t i = 0; i < g->n_part; i++) {
			g->part[i]->has_first_port = g->part[i]->has_port_count = 1;
			g->part[i]->first_port = first->first_port;
			g->part[i]->port_count = first->port_count;
		}
	}
}

/* Returns 1 if no task has started because the step's ports are in use on a node. */
static int start_all(struct het *h, struct mu_err *err)
{
	struct srun *s = h->s;
	uint32_t node = 0;
	int rc = 0;

	s->conn = mu_arena_alloc(&s->cli->arena, (s->granted->n_node + 1) * sizeof *s->conn);
	for (size_t k = 0; k < h->count; k++) {
		const Mu__StepGranted *g = s->part[k].granted;

		for (size_t i = k || h->v[0].ask.resv_ports ? 0 : 1; i < g->n_part && rc == 0; i++)
			rc = srun_await_part(&s->part[k], s, &h->v[k].ask, g->part[i], s->granted->whole, err);
	}
	if (rc == MU_EBUSY)
		return 1;
	if (!rc)
		rc = srun_site_prolog(s, err);
	for (size_t k = 0; k < h->count && !rc; k++)
		rc = srun_site_plugins(s, &s->part[k], &h->v[k].ask, err);
	for (size_t k = 0; k < h->count; k++) {
		const Mu__StepGranted *g = s->part[k].granted;

		for (size_t i = 0; i < g->n_part && rc == 0; i++)
			rc = srun_start_part(&s->part[k], s, &h->v[k].ask, g->part[i], s->granted->whole,
					     node++, err);
	}
	return rc;
}

static int try_start(struct het *h, struct mu_err *err)
{
	int rc = h->s->one_job ? grant_in_one_job(h, err) : MU_EBUSY;
	uint32_t step = rc ? 0 : h->s->granted->step;

	for (int tries = 0; !h->s->one_job && rc == MU_EBUSY && tries < NUMBER_TRIES; tries++) {
		rc = find_number(h, &step, err);
		if (!rc)
			rc = grant_all(h, step, err);
		if (rc)
			give_back(h);
	}
	const Mu__StepGranted *first = h->s->one_job ? h->s->granted : h->s->part[0].granted;

	if (!rc && first->n_part)
		share_ports(h, first->part[0]);
	if (!rc)
		rc = join(h, step, err);
	if (!rc)
		rc = start_all(h, err);
	if (rc) {
		srun_hang_up(h->s);
		give_back(h);
	}
	return rc;
}

static int start(void *arg, struct mu_err *err)
{
	struct het *h = arg;
	struct srun_patience patience = {0};
	int rc;

	pool_ports(h);
	while ((rc = try_start(h, err)) > 0)
		if (!srun_wait(h->s, &h->v[0].ask, &patience))
			return MU_EBUSY;
	return rc;
}

static void close_parts(struct het *h)
{
	if (h->s->part)
		give_back(h);
	for (size_t k = 0; k < h->s->parts; k++)
		mu_buf_free(&h->s->part[k].environment);
}

/* Runs the step of all shares and gives srun's exit code. */
static int run_step(struct het *h)
{
	int rc = srun_run(h->s, start, h);

	close_parts(h);
	return rc;
}

/* ---- which components ---- */

/* Removes the variables that only repeat the options of the job's first component. */
static void drop_first_options(struct mu_arena *arena)
{
	for (size_t i = 0; environ[i];) {
		const char *name = mu_arena_printf(arena, "%.*s", (int)strcspn(environ[i], "="), environ[i]);
		bool is_option = mu_het_option_variable(name) || strcmp(name, "SLURM_CPUS_PER_TASK") == 0;
		const char *value = is_option ? getenv(name) : NULL;
		const char *first = value ? getenv(mu_arena_printf(arena, "%s_HET_GROUP_0", name)) : NULL;

		if (first && strcmp(first, value) == 0)
			unsetenv(name);
		else
			i++;
	}
}

/* Makes the srun of each share: FIRST is the job's first component. */
static int open_parts(struct het *h, uint32_t first, int argc, char **argv, struct mu_err *err)
{
	struct srun *s = h->s;
	uint32_t *groups = mu_arena_alloc(&s->cli->arena, h->count * sizeof *groups);
	int rc = 0;

	if (h->v[0].group)
		drop_first_options(&s->cli->arena);
	s->port = srun_reserve_port();
	s->part = mu_arena_alloc(&s->cli->arena, h->count * sizeof *s->part);
	for (size_t k = 0; k < h->count; k++)
		s->part[k] = (struct srun){0};
	s->parts = h->count;
	for (size_t k = 0; k < h->count && !rc; k++) {
		struct share *share = &h->v[k];
		const char *list =
		    getenv(mu_arena_printf(&s->cli->arena, "SLURM_JOB_NODELIST_HET_GROUP_%u", share->group));
		struct srun *part = &s->part[k];
		char **names;
		size_t count = 0;

		*part = (struct srun){.cli = s->cli,
				      .args = &share->args,
				      .all_args = share->all_args,
				      .own_job = share->own_job,
				      .job = {.job = first + share->group},
				      .group = share->group,
				      .port = s->port,
				      .usage = MU__USAGE__INIT};
		if (list && *list &&
		    mu_hostlist_expand(list, HOSTS_MAX, &s->cli->arena, &names, &count, NULL) == 0 && count)
			part->job.first.node = names[0];
		if (s->one_job)
			part->job = s->job;
		/* Components may write to one file. */
		if (h->count > 1 && !share->spec.has_open_append)
			share->spec.has_open_append = share->spec.open_append = 1;
		mu__step_ask__init(&share->ask);
		groups[k] = share->group;
		share->ask.het_group = groups;
		share->ask.n_het_group = s->one_job ? 0 : h->count;
		rc = srun_fill_ask(part, &share->ask, &share->spec, argc, argv, err);
	}
	s->job = s->part[0].job;
	return rc;
}

static int by_group(const void *a, const void *b)
{
	const struct share *x = a, *y = b;

	return (x->group > y->group) - (x->group < y->group);
}

static int add_share(struct het *h, const struct cli_args *args, uint32_t group, struct mu_err *err)
{
	for (size_t k = 0; k < h->count; k++)
		if (h->v[k].group == group)
			return mu_fail(err, MU_EEXIST, "Duplicate het groups in single srun not supported");
	struct share *share = &h->v[h->count++];

	share->group = group;
	mu__job_spec__init(&share->spec);
	return srun_read_group(h->s->cli, args, group, &share->all_args, &share->args, &share->spec, err);
}

static int add_local_shares(struct het *h, struct cli_part *parts, size_t count, struct mu_err *err)
{
	int rc = 0;

	h->s->one_job = true;
	for (; h->count < count && !rc; h->count++) {
		struct share *share = &h->v[h->count];

		mu__job_spec__init(&share->spec);
		rc = srun_read_group(h->s->cli, &parts[h->count].args, SRUN_NO_GROUP, &share->all_args,
				     &share->args, &share->spec, err);
	}
	return rc;
}

/* How many components the job has. With --jobid, the environment may be that of another job, or of none. */
static int job_size(struct srun *s, uint32_t *ret, struct mu_err *err)
{
	const char *size = getenv("SLURM_HET_SIZE"), *inside = getenv("SLURM_JOB_ID");

	if (inside && strtoul(inside, NULL, 10) == s->job.job) {
		*ret = size && *size ? (uint32_t)strtoul(size, NULL, 10) : 1;
		return 0;
	}
	int rc = cli_job_fetch(s->cli, &s->job, err);

	if (!rc)
		*ret = s->job.row->het_job == s->job.job ? s->job.row->het_count : 1;
	return rc;
}

/* Inside a job: --het-group of each component of the line, else the component of the same place. */
static int find_shares(struct het *h, struct cli_part *parts, size_t count, struct mu_err *err)
{
	uint32_t size = 1;
	bool named = false;
	int rc = job_size(h->s, &size, err);

	cli_parts_inherit(h->s->cli, parts, count);
	for (size_t i = 0; i < count; i++)
		named = named || cli_args_has(&parts[i].args, OPT_het_group);
	if (!rc && size <= 1 && !named)
		return add_local_shares(h, parts, count, err);
	for (size_t i = 0; i < count && !rc; i++) {
		const char *list = cli_args_value(&parts[i].args, OPT_het_group);
		uint32_t group[MU_HET_MAX], groups = 0;

		if (!list && i >= size)
			return mu_fail(err, MU_EINVAL,
				       "Attempt to run a job step with het group value of %zu, but the job "
				       "allocation has maximum value of %u",
				       i, size - 1);
		rc = mu_het_groups_parse(list ? list : mu_arena_printf(&h->s->cli->arena, "%zu", i),
					 size ? size : 1, group, &groups, err);
		for (uint32_t g = 0; g < groups && !rc; g++)
			rc = add_share(h, &parts[i].args, group[g], err);
	}
	qsort(h->v, h->count, sizeof *h->v, by_group);
	return rc;
}

/* ---- an allocation of its own ---- */

static int make_specs(struct srun *s, struct cli_part *parts, size_t count, int argc, char **argv,
		      Mu__JobSpec *job, struct mu_err *err)
{
	int rc = cli_parts_specs(s->cli, parts, count, err);

	for (size_t i = 0; i < count && !rc; i++) {
		const char *program = parts[i].args.words[0], *slash = strrchr(program, '/');

		if (i == 0 && !parts[i].spec.name)
			parts[i].spec.name = (char *)(slash ? slash + 1 : program);
		if (i == 0)
			cli_parts_carry(parts, count);
		job[i] = parts[i].spec;
		job[i].has_std_in = job[i].has_std_out = job[i].has_std_err = 0;
		rc = cli_spec_surroundings(s->cli, "srun", argc, argv, &job[i], err);
	}
	return rc;
}

static int shares_of_rows(struct het *h, struct cli_part *parts, size_t count, uint32_t first,
			  struct mu_err *err)
{
	for (size_t i = 0; i < count; i++) {
		struct cli_job j = {.job = first + (uint32_t)i};
		struct share *share = &h->v[h->count++];
		int rc = cli_job_fetch(h->s->cli, &j, err);

		if (rc)
			return rc;
		share->group = (uint32_t)i;
		share->args = share->all_args = parts[i].args;
		share->own_job = &parts[i].spec;
		share->spec = parts[i].spec;
		cli_step_of_allocation(&share->spec, j.row);
	}
	return 0;
}

static int run_alone(struct het *h, struct cli_part *parts, size_t count, int argc, char **argv)
{
	struct srun *s = h->s;
	struct cli *c = s->cli;
	struct cli_allocation a;
	struct mu_err err = {0};
	Mu__JobSpec *job = mu_arena_alloc(&c->arena, count * sizeof *job);
	Mu__JobSpec **others = mu_arena_alloc(&c->arena, count * sizeof *others);
	int rc = make_specs(s, parts, count, argc, argv, job, &err);

	if (rc) {
		cli_error(c, "Unable to allocate resources: %s", err.text);
		return 1;
	}
	for (size_t i = 1; i < count; i++)
		others[i - 1] = &job[i];
	if (!cli_choose_cluster(c, &(Mu__SubmitAsk){.spec = job, .component = others, .n_component = count - 1}))
		return cli_error_exit_code();
	if (cli_args_has(s->args, OPT_test_only)) {
		for (size_t i = 0; i < count && !rc; i++)
			rc = cli_allocate_test(c, &job[i], (uint32_t)i);
		if (rc)
			cli_print_nearest_request(c, parts, count, NULL);
		return rc;
	}
	if (cli_allocate(c, s->args, &job[0], others, count - 1, true, &a, &rc) == 0) {
		if (shares_of_rows(h, parts, count, a.job.job, &err) ||
		    open_parts(h, a.job.job, argc, argv, &err)) {
			cli_error(c, "%s", err.text);
			close_parts(h);
			rc = 1;
		} else {
			rc = run_step(h);
		}
		srun_result_end_job(s, &a, rc);
	}
	if (!a.job.job)
		cli_print_nearest_request(c, parts, count, NULL);
	cli_allocation_done(c, &a);
	return rc;
}

/* ---- the way in ---- */

static int check_component_count(const struct cli *c, size_t count, struct mu_err *err)
{
	const char *option = mu_conf_words[MU_WORD_SchedulerParameters_disable_hetjob_steps].name;

	if (count < 2 || !mu_list_has(c->conf.scheduler_params, option))
		return 0;
	return mu_fail_cause(err, MU_EDISABLED, MU_CAUSE_OPTION_CONFLICT,
			     "Job steps that span multiple components of a heterogeneous job are not currently supported");
}

static int run(struct het *h, struct cli_part *parts, size_t count, int argc, char **argv)
{
	struct cli *c = h->s->cli;
	struct mu_err err = {0};
	uint32_t first = h->s->job.job;
	int rc = cli_conf_load(c, &err);

	if (!rc && cli_args_has(h->s->args, OPT_bcast))
		rc = mu_fail(&err, MU_EDISABLED,
			     "--bcast is not supported for heterogeneous steps: copy the program to each "
			     "component with sbcast");
	if (!rc)
		rc = check_component_count(c, count, &err);
	if (!rc && !first)
		return run_alone(h, parts, count, argc, argv);
	if (!rc)
		rc = find_shares(h, parts, count, &err);
	if (!rc)
		rc = check_component_count(c, h->count, &err);
	if (!rc)
		rc = open_parts(h, first, argc, argv, &err);
	if (rc == MU_EEXIST || err.cause == MU_CAUSE_OPTION_CONFLICT)
		cli_fatal(c, "%s", err.text);
	else if (rc)
		cli_error(c, "%s", err.text);
	if (rc) {
		close_parts(h);
		return 1;
	}
	return run_step(h);
}

/* The cluster is selected before the components are split. */
static int check_same_cluster(const struct cli_part *parts, size_t count, struct mu_err *err)
{
	const char *first = cli_args_value(&parts[0].args, OPT_clusters);

	for (size_t i = 1; i < count; i++) {
		const char *list = cli_args_value(&parts[i].args, OPT_clusters);

		if (cli_args_on_line(&parts[i].args, OPT_clusters) && (!first || strcasecmp(first, list) != 0))
			return mu_fail(err, MU_EINVAL, "--clusters=%.100s applies to all components: give it for the first", list);
	}
	return 0;
}

static bool has_colon(const struct cli_args *args)
{
	for (size_t i = 0; i < args->word_count; i++)
		if (strcmp(args->words[i], ":") == 0)
			return true;
	return false;
}

bool srun_het(struct srun *s, struct cli_args *args, int argc, char **argv, int *ret_exit)
{
	const char *group = cli_args_value(args, OPT_het_group);
	struct het h = {.s = s};
	struct cli_part *parts;
	struct mu_err err = {0};
	size_t count;

	*ret_exit = 0;
	/* Nearly always: room for all components would cost such a step more than the rest of its request. */
	if (!group && !has_colon(args))
		return false;
	if (cli_parts_split(s->cli, args, true, &parts, &count, &err)) {
		cli_error(s->cli, "%s", err.text);
		*ret_exit = 1;
		return true;
	}
	/* Outside a job the groups are those of its own allocation. */
	if (count == 1 && (!group || !s->job.job || strcmp(group, "0") == 0))
		return false;
	if (cli_filter_later_parts(s->cli, parts, count, &err) || check_same_cluster(parts, count, &err) ||
	    cli_check_later_parts(s->cli, parts, count, &err)) {
		*ret_exit = cli_report_bad_options(s->cli, &err);
		return true;
	}
	h.v = mu_arena_alloc(&s->cli->arena, MU_HET_MAX * sizeof *h.v);
	if (!parts[count - 1].args.word_count) {
		cli_fatal(s->cli, "No command given to execute.");
		*ret_exit = 1;
		return true;
	}
	/* A component without a command runs that of the next. */
	for (size_t i = count - 1; i-- > 0;)
		if (!parts[i].args.word_count) {
			parts[i].args.words = parts[i + 1].args.words;
			parts[i].args.word_count = parts[i + 1].args.word_count;
		}
	*args = parts[0].args;
	*ret_exit = run(&h, parts, count, argc, argv);
	return true;
}
