/* exec/agent/launch/pmix_order.c: see pmix_order.h. */
#include "exec/agent/launch/pmix_order.h"

#include <string.h>
#include <unistd.h>

#include "proto/config/conf.h"

#define PREFIX "PMIX_"

static void put_server_env(Mu__StepOrder *step, struct mu_arena *arena)
{
	size_t count = 0;

	while (environ[count])
		count++;
	step->pmix_server_env = mu_arena_alloc(arena, (count + 1) * sizeof *step->pmix_server_env);
	for (size_t i = 0; i < count; i++)
		if (strncmp(environ[i], PREFIX, strlen(PREFIX)) == 0)
			step->pmix_server_env[step->n_pmix_server_env++] = environ[i];
}

void pmix_order_fill(const struct agent *a, Mu__StepOrder *step, struct mu_arena *arena)
{
	if (!step->pmix)
		return;
	const char *tmp = mu_conf_TmpFS(a->live);

	/* These are Slurm's names, which enroot's hook builds from the variables of a task. */
	step->pmix_spool_dir = mu_arena_printf(arena, "%s/pmix.%u.%u", a->spool, step->pmix_job, step->step);
	step->pmix_app_dir =
	    mu_arena_printf(arena, "%s/spmix_appdir_%u_%u.%u", mu_conf_path(tmp, a->node, arena), step->uid,
			    step->pmix_job, step->step);
	put_server_env(step, arena);
}
