/* sched/select/gpu_types.h: jobs whose total of GPUs has several types, as in --gpus=a100:3,h100:2.
 *
 * The types may lie on the same nodes or on different ones, and each node gives at least one GPU. A pick of such a
 * job has the sum in GPUS, and a byte for each of the shape's types in GPU_SET. */
#ifndef SCHED_SELECT_GPU_TYPES_H
#define SCHED_SELECT_GPU_TYPES_H

#include "sched/select/divide.h"

uint32_t sch__pick_type_gpus(const struct sch_pick *pick, uint32_t type);
/* Lowers COUNT to what a pick can hold, and returns that. */
uint32_t sch__pick_set_type_gpus(struct sch_pick *pick, uint32_t type, uint64_t count);

/* Whether a node that could give FIT has the tasks and generic resources of PICK. For any job. */
bool sch__pick_fits(const struct sch_need *need, const struct sch_pick *pick, const struct sch_pick *fit);

/* Of COUNT picks, moves those behind the first FIXED that the job needs to the front. Returns how many picks it
 * needs in all, or 0 if a type is missing. Adds its work to *STEPS. */
uint32_t sch__gpu_types_choose(const struct sch_shape *shape, const struct sch_goal *goal,
			       struct sch_pick *pick, uint32_t fixed, uint32_t count, uint64_t *steps);

/* Lowers the GPUs of each pick to those that the job gets there. False if the picks do not hold them. */
bool sch__gpu_types_divide(const struct sch_shape *shape, struct sch_pick *pick, uint32_t count);

#endif
