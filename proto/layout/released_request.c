/* proto/layout/released_request.c: see released_request.h. */
#include "proto/layout/released_request.h"

#include "proto/base/min_max.h"
#include "proto/layout/request.h"

void mu_released_restore_request(Mu__JobRow *row)
{
	const Mu__JobSpec *spec = row->spec;
	bool is_billed_for_cpus = row->billing == row->cpus_total || (!row->billing && !row->start_pos);

	if (spec->tasks_follow_nodes || (!spec->has_ntasks && !spec->ntasks_per_gpu && !spec->n_gres_task))
		row->ntasks = (uint32_t)mu_spec_tasks(spec, mu_job_nodes(row));
	struct mu_request request = mu_spec_request(spec, row->nodes_min, row->ntasks);

	row->cpus_total = (uint32_t)MU_MIN(mu_request_cpus(&request), UINT32_MAX);
	if (spec->mem_cpu_mib)
		row->mem_cpu_mib = spec->mem_cpu_mib;
	if (spec->mem_gpu_mib)
		row->n_alloc = 0;
	if (is_billed_for_cpus)
		row->billing = row->cpus_total;
}

void mu_released_drop_unused_default(const Mu__JobSpec *spec, uint32_t cpus, uint64_t mem_mib,
				     uint64_t *mem_cpu_mib, uint64_t *mem_node_mib)
{
	if (spec->requested || spec->has_mem_cpu_mib || spec->has_mem_node_mib)
		return;
	if (*mem_node_mib != mem_mib)
		*mem_node_mib = 0;
	if (!*mem_cpu_mib)
		return;
	uint64_t shares = mem_mib / *mem_cpu_mib;
	/* Threads that the job leaves idle bring no memory. */
	bool matches_cpus = spec->threads_per_core ? shares <= cpus : shares == cpus;

	if (mem_mib % *mem_cpu_mib || !matches_cpus)
		*mem_cpu_mib = 0;
}
