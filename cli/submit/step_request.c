/* cli/submit/step_request.c: see step_request.h. */
#include "cli/submit/step_request.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/client/ask.h"
#include "cli/client/message.h"
#include "cli/client/query.h"
#include "cli/submit/spec.h"
#include "proto/base/map.h"
#include "proto/base/min_max.h"
#include "proto/layout/layout.h"
#include "proto/layout/request.h"
#include "proto/value/hostlist.h"

enum { NODES_MAX = 65536 };

static uint32_t variable(const char *name)
{
	const char *text = getenv(name), *colon = text ? strrchr(text, ':') : NULL;

	return text ? (uint32_t)strtoul(colon ? colon + 1 : text, NULL, 10) : 0;
}

static void set_tasks(Mu__JobSpec *spec, uint64_t tasks)
{
	if (!tasks || tasks > UINT32_MAX)
		return;
	spec->has_ntasks = 1;
	spec->ntasks = (uint32_t)tasks;
}

/* A step that names no GPUs has those of its job. */
static void count_tasks_by_gpus(Mu__JobSpec *spec)
{
	uint64_t nodes = spec->nodes_min ? spec->nodes_min : 1,
		 gpus = mu_gpu_count(spec->gres_job, spec->n_gres_job);

	if (!gpus)
		gpus = nodes * mu_gpu_count(spec->gres, spec->n_gres);
	if (!gpus)
		gpus = variable("SLURM_GPUS");
	if (!gpus)
		gpus = nodes * (uint16_t)variable("SLURM_GPUS_ON_NODE");
	if (gpus <= UINT32_MAX)
		set_tasks(spec, gpus * spec->ntasks_per_gpu);
}

/* With --cpus-per-task and no count of tasks there are as many as fit the job's CPUs on the step's nodes. Those are
 * the first ones, unless the step names nodes; then it has one task on each. */
static void count_tasks_by_cpus(const struct cli_args *args, struct mu_arena *arena, Mu__JobSpec *spec)
{
	const char *text = getenv("SLURM_JOB_CPUS_PER_NODE");
	uint32_t *cpus;
	uint64_t tasks = 0;
	size_t count;

	if (!text || spec->nodes_required || spec->nodes_excluded || cli_args_has(args, OPT_relative) ||
	    mu_counts_parse(text, NODES_MAX, arena, &cpus, &count))
		return;
	for (size_t i = 0; i < count && (!spec->has_nodes_min || i < spec->nodes_min); i++)
		tasks += cpus[i] > spec->cpus_per_task ? cpus[i] / spec->cpus_per_task : 1;
	set_tasks(spec, tasks);
}

/* The number of tasks prevails over an --ntasks-per-node that is too low for it, or that is only the job's. */
static void check_ntasks_per_node(const struct cli *c, const struct cli_args *args, Mu__JobSpec *spec)
{
	if (!spec->has_ntasks || !spec->ntasks_per_node || !spec->nodes_min)
		return;
	if (spec->ntasks > (uint64_t)spec->nodes_min * spec->ntasks_per_node)
		cli_spec_drop_ntasks_per_node(c, spec);
	else if (spec->ntasks / spec->nodes_min != spec->ntasks_per_node &&
		 !cli_args_on_line(args, OPT_ntasks_per_node))
		cli_spec_drop_ntasks_per_node(NULL, spec);
}

/* How many of the job's nodes --exclude names. */
static uint32_t count_excluded(const Mu__JobSpec *spec, struct mu_arena *arena)
{
	MU_CLEANUP(mu_map_clear) struct mu_map excluded = {0};
	const char *of_job = getenv("SLURM_JOB_NODELIST");
	char **names;
	size_t count;
	uint32_t found = 0;

	if (!spec->nodes_excluded || !of_job ||
	    mu_hostlist_expand(spec->nodes_excluded, NODES_MAX, arena, &names, &count, NULL))
		return 0;
	for (size_t i = 0; i < count; i++)
		mu_map_put_str(&excluded, names[i], names[i]);
	if (mu_hostlist_expand(of_job, NODES_MAX, arena, &names, &count, NULL))
		return 0;
	for (size_t i = 0; i < count; i++)
		if (mu_map_get_str(&excluded, names[i]))
			found++;
	return found;
}

/* Of a range in --nodes, a step takes as many as the job has left for it, and as it has tasks for.
 * As in Slurm, a list is only a range here. */
static void take_most_nodes(const struct cli_args *args, uint32_t job_nodes, struct mu_arena *arena,
			    Mu__JobSpec *spec)
{
	if (!cli_args_on_line(args, OPT_nodes) || cli_args_has(args, OPT_relative))
		return;
	uint32_t excluded = count_excluded(spec, arena);
	uint32_t most = MU_MIN(spec->nodes_max, job_nodes - MU_MIN(excluded, job_nodes));

	if (spec->has_ntasks)
		most = MU_MIN(most, spec->ntasks);
	spec->nodes_min = MU_MAX(spec->nodes_min, most);
}

bool cli_step_is_packed(const struct cli *c, const struct cli_args *args)
{
	const char *text = cli_args_value(args, OPT_distribution);
	struct mu_distribution how = {0};

	if (cli_args_on_line(args, OPT_nodes) || (text && mu_distribution_parse(text, &how, NULL)))
		return false;
	bool is_block = how.nodes == MU_SPREAD_DEFAULT || how.nodes == MU_SPREAD_BLOCK;

	return how.pack || (is_block && !how.nopack && mu_layout_packs(c->conf.select));
}

int cli_step_counts(const struct cli *c, const struct cli_args *args, bool in_own_job, struct mu_arena *arena,
		    Mu__JobSpec *spec, struct mu_err *err)
{
	uint32_t job_nodes = in_own_job ? variable("SLURM_JOB_NUM_NODES") : 0,
		 job_cpus = in_own_job ? variable("SLURM_CPUS_PER_TASK") : 0;
	bool launcher = cli_args_has(args, OPT_external_launcher) || cli_args_has(args, OPT_interactive_step);

	take_most_nodes(args, job_nodes, arena, spec);
	if (!launcher)
		cli_spec_count_threads(MU_SRUN, args, spec);
	if (spec->ntasks_per_gpu && !spec->has_ntasks)
		count_tasks_by_gpus(spec);
	if (job_cpus && spec->cpus_per_task > job_cpus)
		cli_say(
		    c,
		    "Job step's --cpus-per-task value exceeds that of job (%u > %u). Job step may never run.",
		    spec->cpus_per_task, job_cpus);
	if (!launcher && !cli_step_is_packed(c, args) &&
	    (cli_args_on_line(args, OPT_nodes) || cli_args_on_line(args, OPT_ntasks)))
		cli_spec_fit_nodes(c, spec);
	check_ntasks_per_node(launcher ? NULL : c, args, spec);
	if (job_nodes && cli_args_on_line(args, OPT_nodes) && spec->nodes_min > job_nodes)
		return mu_fail(err, MU_ENODECOUNT, "Only allocated %u nodes asked for %u", job_nodes,
			       spec->nodes_min);
	if (in_own_job && !launcher && spec->cpus_per_task && !spec->has_ntasks && !spec->ntasks_per_node &&
	    !mu_gpu_count(spec->gres_task, spec->n_gres_task))
		count_tasks_by_cpus(args, arena, spec);
	return 0;
}

/* Of several counts of one resource that for each node holds, then that for each task. */
static void add_devices(Mu__StepAsk *ask, Mu__GresAsk **list, size_t count, Mu__GresPer per)
{
	size_t before = ask->n_gres;

	for (size_t i = 0; i < count; i++) {
		bool known = false;

		for (size_t k = 0; k < before; k++)
			known = known || strcmp(ask->gres[k]->name, list[i]->name) == 0;
		if (known)
			continue;
		ask->gres[ask->n_gres++] = list[i];
		ask->gres_per[ask->n_gres_per++] = per;
	}
}

static bool asks_for_no_gpus(const struct cli_args *args)
{
	static const int options[] = {OPT_gpus, OPT_gpus_per_socket};

	for (size_t i = 0; i < sizeof options / sizeof *options; i++) {
		const char *value =
		    cli_args_on_line(args, options[i]) ? cli_args_value(args, options[i]) : NULL;
		const char *count = value;

		while (count && strpbrk(count, ":="))
			count = strpbrk(count, ":=") + 1;
		if (count && !count[strspn(count, "0")])
			return true;
	}
	return false;
}

void cli_step_gres(const struct cli_args *args, const Mu__JobSpec *spec, struct mu_arena *a, Mu__StepAsk *ask)
{
	size_t most = spec->n_gres + spec->n_gres_task + spec->n_gres_job + 1;
	const char *word = cli_args_value(args, OPT_gres);

	ask->gres = mu_arena_alloc(a, most * sizeof *ask->gres);
	ask->gres_per = mu_arena_alloc(a, most * sizeof *ask->gres_per);
	add_devices(ask, spec->gres, spec->n_gres, MU__GRES_PER__GRES_PER_NODE);
	add_devices(ask, spec->gres_task, spec->n_gres_task, MU__GRES_PER__GRES_PER_TASK);
	add_devices(ask, spec->gres_job, spec->n_gres_job, MU__GRES_PER__GRES_PER_STEP);
	ask->has_mem_gpu_mib = spec->has_mem_gpu_mib;
	ask->mem_gpu_mib = spec->mem_gpu_mib;
	ask->has_cpus_per_gpu = spec->has_cpus_per_gpu;
	ask->cpus_per_gpu = spec->cpus_per_gpu;
	if (ask->n_gres || !((word && strcasecmp(word, "none") == 0) || asks_for_no_gpus(args)))
		return;
	/* An empty list would mean the job's GRES. */
	Mu__GresAsk *none = ask->gres[ask->n_gres++] = mu_arena_alloc(a, sizeof *none);

	mu__gres_ask__init(none);
	none->name = (char *)"gpu";
	none->has_count = 1;
}

void cli_step_of_allocation(Mu__JobSpec *spec, const Mu__JobRow *row)
{
	uint64_t tasks = row->ntasks > row->node_count ? row->ntasks : row->node_count, fit = 0;
	bool counted = mu_spec_counts_tasks(spec);

	for (size_t i = 0; spec->cpus_per_task && !counted && i < row->n_alloc; i++)
		fit += mu_usable_cpus(row->alloc[i], spec->threads_per_core) / spec->cpus_per_task;
	set_tasks(spec, fit > tasks ? fit : tasks);
	spec->has_nodes_min = 1;
	spec->has_nodes_max = 0;
	spec->nodes_min = row->node_count;
	spec->nodes_required = spec->nodes_excluded = NULL;
	spec->has_time_limit_sec = 0; /* A copy of the job's limit would not follow scontrol update. */
	spec->time_limit_sec = 0;
	spec->has_mem_node_mib = spec->has_mem_cpu_mib = spec->has_mem_gpu_mib = spec->has_cpus_per_gpu = 0;
	spec->mem_node_mib = spec->mem_cpu_mib = spec->mem_gpu_mib = spec->cpus_per_gpu = 0;
	if (mu_gpu_count(spec->gres, spec->n_gres))
		spec->n_gres_task = 0;
	spec->n_gres = spec->n_gres_job = 0;
	/* --exclusive was meant for the job; it makes the step exact only where that knows its size. */
	spec->exclusive = spec->exclusive && counted;
}

void cli_allocation_threads(struct cli *c, const Mu__JobSpec *spec, Mu__JobRow *row)
{
	Mu__Query ask = cli_query_for(MU__WHAT__WHAT_NODES);
	Mu__NodeRow **nodes;
	size_t count;

	if (!spec->threads_per_core || (c->conf.select && strcasestr(c->conf.select, "CR_Socket")))
		return;
	if (c->conf.select && strcasestr(c->conf.select, "CR_CPU") && !(row->spec && row->spec->requested))
		return; /* Earlier feature versions give such a job single threads. */
	if (mu_hostlist_expand(row->node_list, NODES_MAX, &c->arena, &ask.node, &ask.n_node, NULL) ||
	    cli_query_all(c, &ask, &mu__node_row__descriptor, (void ***)&nodes, &count, &(struct mu_err){0}))
		return;
	for (size_t i = 0; i < row->n_alloc; i++)
		for (size_t k = 0; k < count; k++)
			if (strcmp(nodes[k]->name, row->alloc[i]->node) == 0)
				row->alloc[i]->threads_per_core = nodes[k]->threads_per_core;
}
