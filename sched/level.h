/* sched/level.h: rules of evolve that hold from some level of State on. Room-internal.
 *
 * History must fold for ever as it did, and controllers of two versions side by side must agree. So whatever
 * changes what an event does to the rows has a name here and is asked for by sch__since. What only decide
 * looks at needs none: decisions are recorded, and SCH_PLANNER_VERSION tells them apart. */
#ifndef SCHED_LEVEL_H
#define SCHED_LEVEL_H

enum sch_level {
	/* Of limits the first in the order of limit.c holds, of groups too; a partition's QOS counts
	 * submissions; flags and factors of a QOS act; an update is judged as a submission is. */
	SCH_LEVEL_LIMITS = 2,
	/* A job that names several partitions keeps those that are open to it; coordinators act on the jobs
	 * of their accounts. */
	SCH_LEVEL_ACCESS = 2,
	/* Billing by the largest resource and by fine weights; licences as resources; accounts that share
	 * with their parent; factors that follow usage while nobody waits. */
	SCH_LEVEL_SHARES = 2,
	/* --no-kill, FenceProgram and RequeueExit act; a job that a node has failed goes first. */
	SCH_LEVEL_FAULTS = 2,
};

#endif
