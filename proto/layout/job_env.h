/* proto/layout/job_env.h: the variables of env.def. Pure. */
#ifndef PROTO_LAYOUT_JOB_ENV_H
#define PROTO_LAYOUT_JOB_ENV_H

#include <stdbool.h>

#include "proto/base/arena.h"
#include "proto/schema/orders.pb-c.h"

struct mu_job_env {
	enum { MU_ENV_SALLOC, MU_ENV_BATCH, MU_ENV_STEP } of;
	const char *cluster, *conf_path, *submit_dir;
	bool pack;						     /* CR_Pack_Nodes */
	void (*put)(void *arg, const char *name, const char *value); /* must ignore a NULL or empty value */
	void *arg;
};

/* Calls E->put for each variable of the job O. Values lie in O, E or ARENA. */
void mu_job_variables(const Mu__AttemptOrder *o, const struct mu_job_env *e, struct mu_arena *arena);

/* A new job drops these, so that the request of the job that submits it does not size its steps. Ends with NULL. */
extern const char *const mu_job_size_variables[];

/* For a job without a PATH of its own, this variable names a directory to put first in the one that it gets. */
#define MU_COMMAND_DIR "MUSTER_COMMAND_DIR"

/* Lists the variables that repeat the options of a heterogeneous job's component, and returns their number. They lie
 * in ARENA and SPEC. */
size_t mu_component_variables(const Mu__JobSpec *spec, struct mu_arena *arena, Mu__Hint ***ret);

#endif
