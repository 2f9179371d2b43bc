/* proto/layout/job_env.c: see job_env.h. */
#include "proto/layout/job_env.h"

#include "proto/layout/distribution_name.h"
#include "proto/layout/layout.h"
#include "proto/value/het.h"
#include "proto/value/spec_hints.h"

#define AS_text(value) (value)
#define AS_number(value) mu_arena_printf(arena, "%lld", (long long)(value))

void mu_job_variables(const Mu__AttemptOrder *o, const struct mu_job_env *e, struct mu_arena *arena)
{
	const Mu__JobSpec typed = mu_spec_from_hints(o->spec), *spec = &typed;
	const char *plane_size, *distribution = mu_distribution_name(spec->distribution, arena, &plane_size);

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
	struct variable_list list = {arena, mu_arena_alloc(arena, MU_HET_OPTION_VARIABLES * sizeof(void *)), 0};

	mu_job_variables(&(Mu__AttemptOrder){.spec = (Mu__JobSpec *)spec},
			 &(struct mu_job_env){.of = MU_ENV_BATCH, .put = collect_option, .arg = &list}, arena);
	*ret = list.item;
	return list.count;
}
