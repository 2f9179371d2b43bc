/* cli/submit/step_request.h: the tasks, nodes and GRES that a step asks for, from its options and from its job. */
#ifndef CLI_SUBMIT_STEP_REQUEST_H
#define CLI_SUBMIT_STEP_REQUEST_H

#include "cli/args/option.h"
#include "cli/client/cli.h"
#include "proto/schema/rows.pb-c.h"
#include "proto/schema/wire.pb-c.h"

/* For a step in a job that exists: completes and corrects the counts in SPEC, with Slurm's warnings. IN_OWN_JOB: the
 * environment describes the step's job. 0, or MU_ENODECOUNT with a sentence. */
int cli_step_counts(const struct cli *c, const struct cli_args *args, bool in_own_job, struct mu_arena *arena,
		    Mu__JobSpec *spec, struct mu_err *err);

/* Puts SPEC's GRES, and its CPUs and memory per GPU, into ASK. The lists lie in the arena A. */
void cli_step_gres(const struct cli_args *args, const Mu__JobSpec *spec, struct mu_arena *a,
		   Mu__StepAsk *ask);

/* Turns the SPEC with which srun was allocated the job ROW into that of the step that fills the job. */
void cli_step_of_allocation(Mu__JobSpec *spec, const Mu__JobRow *row);

/* With --threads-per-core, adds the nodes' threads per core to the allocation in ROW, for mu_usable_cpus. Asks the
 * controller; leaves ROW as it is if that fails. */
void cli_allocation_threads(struct cli *c, const Mu__JobSpec *spec, Mu__JobRow *row);
/* Whether the step fills one node after the other, and so need not use all nodes of its job. */
bool cli_step_is_packed(const struct cli *c, const struct cli_args *args);

#endif
