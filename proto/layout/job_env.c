/* proto/layout/job_env.c: see job_env.h. */
#include "proto/layout/job_env.h"

#include "proto/base/min_max.h"
#include "proto/config/keys.h"
#include "proto/layout/distribution_name.h"
#include "proto/layout/layout.h"
#include "proto/layout/near.h"
#include "proto/value/het.h"
#include "proto/value/sharing.h"
#include "proto/value/sluid.h"
#include "proto/value/spec_hints.h"

#define AS_text(value) (value)
#define AS_number(value) mu_arena_printf(arena, "%lld", (long long)(value))

/* A job without a time limit reports an end after one year, as in Slurm. */
enum { UNLIMITED_SEC = 365 * 24 * 3600 };

const char *const mu_job_size_variables[] = {"SLURM_JOB_SEGMENT_SIZE",
					     "SLURM_MEM_PER_NODE",
					     "SLURM_MEM_PER_CPU",
					     "SLURM_MEM_PER_GPU",
					     "SLURM_GPUS",
					     "SLURM_GPUS_PER_NODE",
					     "SLURM_CPUS_PER_GPU",
					     NULL};

/* As --tres-per-task would say it, also of what --cpus-per-task and --gpus-per-task said. */
static const char *tres_per_task(struct mu_arena *arena, const Mu__JobSpec *spec)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf b = {0};
	if (spec->has_cpus_per_task)
		mu_buf_printf(&b, "cpu=%u", spec->cpus_per_task);
	for (size_t i = 0; i < spec->n_gres_task; i++) {
		const Mu__GresAsk *g = spec->gres_task[i];
		mu_buf_printf(&b, "%sgres/%s%s%s=%llu", b.len ? "," : "", g->name ? g->name : "",
			      g->type && *g->type ? ":" : "", g->type ? g->type : "",
			      (unsigned long long)g->count);
	}
	return b.len ? mu_arena_strdup(arena, (char *)b.data) : NULL;
}

static const char *tres_bind(struct mu_arena *arena, const Mu__JobSpec *spec)
{
	struct mu_gpu_options options = {
	    .gpu_bind = spec->gpu_bind,
	    .tres_bind = spec->tres_bind,
	    .ntasks_per_gpu = spec->ntasks_per_gpu && spec->gpu_bind ? AS_number(spec->ntasks_per_gpu) : NULL,
	    .gpus_per_task = mu_spec_hint(spec, "gpus-per-task")};

	return mu_tres_bind_of(&options, arena);
}

static const char *binding_verbosity(const char *binding)
{
	return mu_list_has(binding, "verbose") || mu_list_has(binding, "v") ? "verbose" : "quiet";
}

static const char *sluid(struct mu_arena *arena, const Mu__AttemptOrder *o)
{
	return mu_arena_strdup(arena, mu_sluid(o->job, o->run_base + o->restarts).text);
}

/* Only the user's own options become variables, which steps inherit. */
static Mu__JobSpec as_submitted(const Mu__JobSpec *given)
{
	Mu__JobSpec spec = mu_spec_from_hints(given);

	if (spec.requested && spec.requested->cpus_per_task_added)
		spec.has_cpus_per_task = false;
	if (spec.cpus_per_gpu_added)
		spec.has_cpus_per_gpu = false;
	return spec;
}

void mu_job_variables(const Mu__AttemptOrder *o, const struct mu_job_env *e, struct mu_arena *arena)
{
	const Mu__JobSpec typed = as_submitted(o->spec), *spec = &typed;
	Mu__JobSpec granted = typed;
	const char *plane_size, *distribution = mu_distribution_name(spec->distribution, arena, &plane_size);
	/* As in Slurm, only a batch job is told of the default memory. */
	bool shows_memory =
	    e->of == MU_ENV_BATCH || spec->batch || spec->has_mem_cpu_mib || spec->has_mem_node_mib;

	/* MaxMemPerCPU may have added some. Slurm's salloc does not count those. */
	if (o->cpus_per_task > MU_MAX(spec->cpus_per_task, 1) && e->of != MU_ENV_SALLOC)
		granted.cpus_per_task = o->cpus_per_task;
#define MU_ENV(name, kind, condition, value) \
	if (condition)                       \
		e->put(e->arg, #name, AS_##kind(value));
#include "proto/layout/env.def"
#undef MU_ENV
}

struct variable_list {
	struct mu_arena *arena;
	Mu__Hint **item;
	size_t count;
};

static void collect_option(void *arg, const char *name, const char *value)
{
	struct variable_list *list = arg;
	Mu__Hint variable = MU__HINT__INIT;

	if (!value || !*value || !mu_het_option_variable(name) || list->count == MU_HET_OPTION_VARIABLES)
		return;
	variable.name = (char *)name;
	variable.value = (char *)value;
	list->item[list->count++] = mu_arena_dup(list->arena, &variable, sizeof variable);
}

size_t mu_component_variables(const Mu__JobSpec *spec, struct mu_arena *arena, Mu__Hint ***ret)
{
	struct variable_list list = {arena, mu_arena_alloc(arena, MU_HET_OPTION_VARIABLES * sizeof(void *)),
				     0};

	mu_job_variables(&(Mu__AttemptOrder){.spec = (Mu__JobSpec *)spec},
			 &(struct mu_job_env){.of = MU_ENV_BATCH, .put = collect_option, .arg = &list},
			 arena);
	*ret = list.item;
	return list.count;
}
