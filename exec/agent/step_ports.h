/* exec/agent/step_ports.h: srun --resv-ports. A step has the same consecutive ports of MpiParams=ports on all its
 * nodes, and no other step on one of them has any of these. The job's first node chooses, and each node checks. */
#ifndef EXEC_AGENT_STEP_PORTS_H
#define EXEC_AGENT_STEP_PORTS_H

#include "exec/agent/launch/agent_place.h"

/* Gives the parts of a placed step their ports, if it requests any. Sets P->busy if waiting may help. */
int step_ports_choose(const struct agent *a, struct agent_placing *p, struct mu_err *err);
/* MU_EBUSY if another step on this node has a port of ASK's part. */
int step_ports_check(const struct agent *a, const Mu__StepAsk *ask, struct mu_err *err);

#endif
