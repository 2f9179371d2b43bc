/* proto/layout/step_gres.h: the generic resources of a step that requests none itself. Pure. */
#ifndef PROTO_LAYOUT_STEP_GRES_H
#define PROTO_LAYOUT_STEP_GRES_H

#include "proto/base/arena.h"
#include "proto/schema/orders.pb-c.h"
#include "proto/schema/wire.pb-c.h"

/* Divides COUNT devices among NODES, each of which has at MOST so many. Each first gets what SHARE says on entry; then
 * the first nodes are filled. Returns how many are left over. */
uint64_t mu_step_gres_divide(uint64_t count, const uint32_t *most, size_t nodes, uint32_t *share);
/* The same for the job's --gpus, if it has that option, in a step with so many TASKS on each of the job's nodes.
 * If the step's nodes have fewer GPUs, it gets those. */
void mu_step_gres_divide_inherited(const Mu__AttemptOrder *job, const uint32_t *tasks, struct mu_arena *arena,
				   uint32_t *ret_share);

/* Gives PART those of the job's resources on its NODE-th node that the job requested. That leaves out what it holds
 * only because it has the whole node (srun(1), --gres). Of the job's --gpus it gets SHARE. The lists lie in ARENA or in JOB. */
void mu_step_gres_inherit(const Mu__AttemptOrder *job, uint32_t node, uint32_t share, struct mu_arena *arena,
			  Mu__StepPart *part);

/* Makes PART's shards and MPS units say which GPUs they are on, from what the job holds on NODE. Whatever PART said of
 * that is discarded. PART gets new lists in ARENA. */
void mu_step_gres_locate(const Mu__AllocNode *node, struct mu_arena *arena, Mu__StepPart *part);

/* Lists the indexes of at most MAX GPUs that COUNT generic resources give access to, whole or by shares, and returns
 * their number. */
uint32_t mu_step_gres_gpu_indexes(Mu__GresGot *const *gres, size_t count, uint32_t *ret, uint32_t max);

/* The units of NAME, shard or mps, that are on GPUs; *RET_PERCENT is their part of the first GPU. */
uint32_t mu_step_gres_shares(Mu__GresGot *const *gres, size_t count, const char *name, uint32_t *ret_percent);

/* The GPUs among COUNT generic resources. */
uint64_t mu_step_gres_gpus(Mu__GresGot *const *gres, size_t count);

#endif
