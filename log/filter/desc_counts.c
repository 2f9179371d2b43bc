/* log/filter/desc_counts.c: see desc_counts.h. */
#include "log/filter/desc_counts.h"

#include "proto/base/min_max.h"
#include "proto/layout/request.h"

static struct desc_counts given_counts(const Mu__JobSpec *spec)
{
	uint64_t tasks = mu_spec_tasks(spec, spec->nodes_min);

	return (struct desc_counts){.min_nodes = value_optional(spec->has_nodes_min, spec->nodes_min),
				    .max_nodes = value_optional(spec->has_nodes_max, spec->nodes_max),
				    .num_tasks = value_optional(spec->has_ntasks, spec->ntasks),
				    .cpus_per_task =
					value_optional(spec->has_cpus_per_task, spec->cpus_per_task),
				    .min_cpus = spec->overcommit ? MU_MAX(spec->nodes_min, 1)
								 : tasks * MU_MAX(spec->cpus_per_task, 1)};
}

struct desc_counts desc_counts(const struct desc *d)
{
	const Mu__JobSpec *spec = d->spec;
	struct desc_counts result = given_counts(spec);
	struct mu_job_counts counts = {0};

	if (d->update || mu_job_counts(spec, UINT32_MAX, &counts, NULL))
		return result;
	uint32_t named = mu_spec_named_nodes(spec);
	bool nodes_by_gpus =
	    mu_gpu_count(spec->gres_job, spec->n_gres_job) && mu_gpu_count(spec->gres, spec->n_gres);
	bool nodes_by_tasks = spec->ntasks_per_node && spec->has_ntasks;
	/* sbatch and salloc leave the tasks open unless they need their number for the CPUs. */
	bool is_srun = !spec->batch && !spec->by_salloc;
	bool tasks_by_nodes =
	    spec->ntasks_per_node &&
	    (is_srun || (spec->has_nodes_min && (spec->has_cpus_per_task || spec->n_gres_task)));

	mu_job_counts_name_nodes(spec, named, &counts);
	if (!spec->has_nodes_min && (named || nodes_by_gpus || nodes_by_tasks || tasks_by_nodes))
		result.min_nodes = value_number(counts.nodes_min);
	if (nodes_by_gpus && counts.nodes_max)
		result.max_nodes = value_number(counts.nodes_max);
	if (counts.tasks_by_gpus || tasks_by_nodes)
		result.num_tasks = value_number(counts.ntasks);
	uint64_t gpu_cpus = mu_gpu_count(spec->gres_task, spec->n_gres_task) * spec->cpus_per_gpu;

	if (gpu_cpus && !spec->has_cpus_per_task)
		result.cpus_per_task = value_number((double)gpu_cpus);
	/* As in Slurm, nodes and tasks that follow from GPUs add no CPUs here. */
	uint32_t nodes = nodes_by_gpus ? MU_MAX(spec->nodes_min, 1) : counts.nodes_min;
	uint32_t tasks =
	    counts.tasks_by_gpus || nodes_by_gpus ? (uint32_t)mu_spec_tasks(spec, nodes) : counts.ntasks;
	struct mu_request request = mu_spec_request(spec, nodes, tasks);

	if (!spec->overcommit)
		result.min_cpus = mu_request_cpus(&request);
	return result;
}
