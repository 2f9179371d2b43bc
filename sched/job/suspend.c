/* sched/job/suspend.c: jobs that stand still. A suspended job keeps its memory, its devices and its licences, and
 * counts for limits as before; its CPUs, and a node that it had to itself, are free for others. Its time
 * limit does not run and no usage grows of it. The scheduler resumes it when all its CPUs are free again.
 * An operator can do so earlier; see sched/state/room.h. */
#include "proto/config/conf.h"
#include "sched/job/evolve_attempt.h"
#include "sched/job/suspend.h"
#include "sched/record/released_options.h"
#include "sched/state/cluster.h"
#include "sched/state/digest.h"
#include "sched/state/queue.h"
#include "sched/state/room.h"
#include "sched/record/state.h"

#include <assert.h>

void sch__job_suspend(struct sch_ev *ev, struct sch_job *j)
{
	struct sch_state *st = ev->st;
	assert(j->state == JOB_RUNNING);
	j->run->stopped = false;
	sch__due_clear(st, j);
	for (uint32_t i = 0; i < j->run->alloc_count; i++) {
		struct sch_alloc *a = &j->run->alloc[i];
		if (a->released)
			continue;
		if (!a->overlaps) {
			sch__room_park(&a->node->room, a->node, a, j->exclusive);
			a->parked = j->exclusive ? 2 : 1;
		}
		a->overlaps = false;
		sch__overlaps_settle(st, a->node);
		sch__touch(st, &a->node->rec);
		sch__node_index(st, a->node);
	}
	j->run->suspend_usec = ev->now;
	sch__job_set_state(ev, j, JOB_SUSPENDED);
	sch__due_set(st, j);
	sch__wake(st);
}

bool sch__job_can_resume(const struct sch_state *st, const struct sch_job *j,
			 const struct sch_alloc **ret_busy)
{
	for (uint32_t i = 0; i < j->run->alloc_count; i++) {
		*ret_busy = &j->run->alloc[i];
		if (!(*ret_busy)->released && !sch__room_parks(st, &(*ret_busy)->node->room, *ret_busy))
			return false;
	}
	return true;
}

bool sch__resumes_on_busy_cpus(const struct sch_state *st)
{
	return sch__since(st, SCH_LEVEL_RESUME_ON_BUSY_CPUS) &&
	       !sch__released_option_acts(st, SCH_COMPAT_RESUME_BUSY);
}

void sch__job_resume(struct sch_ev *ev, struct sch_job *j)
{
	struct sch_state *st = ev->st;
	bool may_overlap = sch__resumes_on_busy_cpus(st);
	assert(j->state == JOB_SUSPENDED);
	sch__due_clear(st, j);
	j->run->preempted_by = j->run->preempt_how = 0;
	for (uint32_t i = 0; i < j->run->alloc_count; i++) {
		struct sch_alloc *a = &j->run->alloc[i];
		if (a->released) {
			a->parked = 0;
			continue;
		}
		j->exclusive = a->parked == 2;
		if (may_overlap && !sch__room_parks(st, &a->node->room, a)) {
			a->overlaps = a->node->has_overlaps = true;
			sch__overlaps_settle(st, a->node);
		} else {
			a->parked = 0;
			sch__room_unpark(&a->node->room, a->node, a, j->exclusive);
		}
		sch__touch(st, &a->node->rec);
		sch__node_index(st, a->node);
	}
	j->run->suspended_usec += ev->now - j->run->suspend_usec;
	j->run->suspend_usec = ev->now;
	sch__job_set_state(ev, j, JOB_RUNNING);
	sch__due_set(st, j);
	sch__wake(st);
}
