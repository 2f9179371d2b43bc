/* proto/layout/job_env.c: see job_env.h. */
#include "proto/layout/job_env.h"

#include "proto/layout/distribution_name.h"
#include "proto/layout/layout.h"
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
