/* proto/layout/step_memory.c: see step_memory.h. */
#include "proto/layout/step_memory.h"

#include <stdbool.h>
#include <string.h>

#include "proto/value/units.h"

/* The amount in the variable that begins with PREFIX ("NAME="); 0 if that is unset or malformed. */
static uint64_t variable_mib(const Mu__StepAsk *ask, const char *prefix)
{
	size_t len = strlen(prefix);

	for (size_t i = 0; i < ask->n_env; i++) {
		const ProtobufCBinaryData *entry = &ask->env[i];
		char text[32] = "";
		uint64_t mib = 0;

		if (entry->len <= len || entry->len - len >= sizeof text ||
		    memcmp(entry->data, prefix, len) != 0)
			continue;
		memcpy(text, entry->data + len, entry->len - len);
		return mu_mem_parse(text, &mib, NULL) ? 0 : mib;
	}
	return 0;
}

/* As in Slurm, only a batch job passes a default on to its steps. */
static struct mu_step_memory memory_of_job(const Mu__AttemptOrder *job)
{
	const Mu__JobSpec *spec = job->spec;

	if (spec->has_mem_gpu_mib)
		return (struct mu_step_memory){.gpu_mib = spec->mem_gpu_mib};
	if (!spec->batch && !spec->has_mem_cpu_mib && !spec->has_mem_node_mib)
		return (struct mu_step_memory){0};
	if (job->mem_cpu_mib)
		return (struct mu_step_memory){.cpu_mib = job->mem_cpu_mib};
	return (struct mu_step_memory){.node_mib = job->mem_node_mib};
}

/* In a job with all memory, SLURM_MEM_PER_NODE only reports what a node has given. */
static bool reports_whole_node(const Mu__AttemptOrder *job, uint64_t mib)
{
	bool asks_for_all = job->spec->has_mem_node_mib && !job->spec->mem_node_mib;
	bool has_amount = job->mem_node_mib || job->mem_cpu_mib || job->spec->mem_gpu_mib;

	if (!asks_for_all && has_amount)
		return false;
	for (size_t i = 0; i < job->n_alloc; i++)
		if (job->alloc[i]->mem_mib == mib)
			return true;
	return false;
}

struct mu_step_memory mu_step_memory_inherited(const Mu__StepAsk *ask, const Mu__AttemptOrder *job)
{
	struct mu_step_memory own = memory_of_job(job);

	/* An srun that makes its job has no variables of it, and those of a heterogeneous job may be another component's. */
	if ((!job->spec->batch && !job->spec->by_salloc) || job->n_het)
		return own;
	if (ask->from_outside)
		return (struct mu_step_memory){0};
	uint64_t node_mib = variable_mib(ask, "SLURM_MEM_PER_NODE=");
	uint64_t cpu_mib = variable_mib(ask, "SLURM_MEM_PER_CPU=");
	uint64_t gpu_mib = variable_mib(ask, "SLURM_MEM_PER_GPU=");

	if (reports_whole_node(job, node_mib))
		node_mib = 0;
	/* Of several variables, the one that the job has set counts. */
	if (node_mib && own.node_mib)
		return (struct mu_step_memory){.node_mib = node_mib};
	if (gpu_mib && !(cpu_mib && own.cpu_mib))
		return (struct mu_step_memory){.gpu_mib = gpu_mib};
	if (cpu_mib)
		return (struct mu_step_memory){.cpu_mib = cpu_mib};
	return (struct mu_step_memory){.node_mib = node_mib};
}
