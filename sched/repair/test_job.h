/* sched/repair/test_job.h: the job that tests a node, and its partner. */
#ifndef SCHED_REPAIR_TEST_JOB_H
#define SCHED_REPAIR_TEST_JOB_H

#include "proto/config/repair_settings.h"
#include "sched/record/state.h"

/* The first partition that has N, or NULL. */
const struct sch_part *sch__test_partition(const struct sch_state *st, const struct sch_node *n);

/* The partner for N in PART, or NULL: a spare node with the same CPU count and GPUs that has passed its last test, and is
 * not in TAKEN. It is the next such node in the order of the configuration, but not N's last partner if there is another. */
const struct sch_node *sch__test_partner(const struct sch_state *st, const struct sch_node *n,
					 const struct sch_part *part, const struct mu_bits *taken);

/* The job for N, whose next record is NEXT. */
Mu__Submitted *sch__test_job(const struct sch_state *st, const struct mu_repair_settings *settings,
			     const struct sch_node *n, const Mu__NodeRepair *next, struct mu_arena *arena);

#endif
