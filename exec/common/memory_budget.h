/* exec/common/memory_budget.h: how much memory a job can make a daemon of its node keep. Pure.
 *
 * The daemons are outside the job's cgroup, so its memory limit does not bind them. They allow as much again. */
#ifndef EXEC_COMMON_MEMORY_BUDGET_H
#define EXEC_COMMON_MEMORY_BUDGET_H

#include <stddef.h>
#include <stdint.h>
#include <sys/param.h>

/* The maximum holds the largest PMI fence, both as it arrives and as it is stored. */
enum { EXE_BUDGET_MIN_MIB = 64, EXE_BUDGET_MAX_MIB = 1024 };

/* ALLOCATED_MIB is the memory of the job or step on this node; 0 if memory is not allocated. */
static inline size_t exe_budget_mib(uint64_t allocated_mib)
{
	if (allocated_mib == 0)
		return EXE_BUDGET_MAX_MIB;
	return MIN(MAX(allocated_mib, EXE_BUDGET_MIN_MIB), EXE_BUDGET_MAX_MIB);
}

#endif
