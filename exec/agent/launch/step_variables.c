/* exec/agent/launch/step_variables.c: see step_variables.h. */
#include "exec/agent/launch/step_variables.h"

#include <string.h>

#include "proto/layout/request.h"
#include "proto/layout/step_memory.h"
#include "proto/value/spec_hints.h"
#include "proto/value/units.h"

/* The value of srun's variable PREFIX ("NAME="). NULL if it is unset, or repeats the job's OPTION. */
static const char *changed_value(const Mu__StepAsk *ask, const char *prefix, const Mu__JobSpec *job,
				 const char *option, struct mu_arena *arena)
{
	const char *of_job = mu_spec_hint(job, option);
	size_t len = strlen(prefix);

	for (size_t i = 0; i < ask->n_env; i++) {
		const ProtobufCBinaryData *entry = &ask->env[i];

		if (entry->len <= len || memcmp(entry->data, prefix, len) != 0)
			continue;
		const char *value =
		    mu_arena_printf(arena, "%.*s", (int)(entry->len - len), (char *)entry->data + len);

		return of_job && strcmp(value, of_job) == 0 ? NULL : value;
	}
	return NULL;
}

/* VALUE is "[TYPE:]COUNT". Returns whether ASK has got these GPUs. */
static bool set_gpus(Mu__StepAsk *ask, const char *value, Mu__GresPer per, struct mu_arena *arena)
{
	Mu__GresAsk **gres = NULL;
	size_t count = 0;

	if (!value || mu_gres_parse(mu_arena_printf(arena, "gpu:%s", value), arena, &gres, &count, NULL) ||
	    count != 1 || !gres[0]->count)
		return false;
	ask->gres = gres;
	ask->gres_per = mu_arena_dup(arena, &per, sizeof per);
	ask->n_gres = ask->n_gres_per = 1;
	return true;
}

/* srun(1): SLURM_GPUS prevails over SLURM_GPUS_PER_NODE. */
static void apply_gpus(Mu__StepAsk *ask, const Mu__JobSpec *job, struct mu_arena *arena)
{
	if (ask->n_gres || set_gpus(ask, changed_value(ask, "SLURM_GPUS=", job, "gpus", arena),
				    MU__GRES_PER__GRES_PER_STEP, arena))
		return;
	set_gpus(ask, changed_value(ask, "SLURM_GPUS_PER_NODE=", job, "gpus-per-node", arena),
		 MU__GRES_PER__GRES_PER_NODE, arena);
}

static void apply_cpus_per_gpu(Mu__StepAsk *ask, const Mu__JobSpec *job, struct mu_arena *arena)
{
	const char *value = changed_value(ask, "SLURM_CPUS_PER_GPU=", job, "cpus-per-gpu", arena);
	int64_t cpus = 0;

	if (!value || ask->has_cpus_per_gpu || ask->has_cpus_per_task ||
	    mu_number_parse("", value, 1, INT32_MAX, &cpus, NULL) || cpus == job->cpus_per_gpu)
		return;
	ask->has_cpus_per_gpu = true;
	ask->cpus_per_gpu = (uint32_t)cpus;
}

/* Inherited memory is cut down to what the job has. An amount that the script has raised is a request, and can fail. */
static void apply_memory(Mu__StepAsk *ask, const Mu__AttemptOrder *job)
{
	if (mu_step_has_own_memory(ask))
		return;
	struct mu_step_memory inherited = mu_step_memory_inherited(ask, job);

	if (job->mem_cpu_mib && inherited.cpu_mib > job->mem_cpu_mib) {
		ask->has_mem_cpu_mib = true;
		ask->mem_cpu_mib = inherited.cpu_mib;
	} else if (job->mem_node_mib && inherited.node_mib > job->mem_node_mib) {
		ask->has_mem_mib = true;
		ask->mem_mib = inherited.node_mib;
	}
}

const Mu__StepAsk *step_variables_apply(const Mu__StepAsk *ask, const Mu__AttemptOrder *job,
					struct mu_arena *arena)
{
	/* An srun that makes its job has no variables of it, and those of a heterogeneous job may be another component's. */
	bool has_variables = (job->spec->batch || job->spec->by_salloc) && !job->n_het && !ask->from_outside;

	if (!has_variables || !ask->inherit_request)
		return ask;
	Mu__StepAsk *changed = mu_arena_dup(arena, ask, sizeof *ask);

	apply_gpus(changed, job->spec, arena);
	apply_cpus_per_gpu(changed, job->spec, arena);
	apply_memory(changed, job);
	return changed;
}
