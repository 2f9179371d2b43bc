/* sched/record/job_transitions.h: the changes of state that a job can go through. */
#ifndef SCHED_RECORD_JOB_TRANSITIONS_H
#define SCHED_RECORD_JOB_TRANSITIONS_H

#include "proto/value/states.h"

static inline bool sch__job_transition_allowed(uint32_t from, uint32_t to)
{
	enum { ENDED = UINT8_MAX }; /* stands for every final state */
	static const struct {
		uint8_t from, to;
	} allowed[] = {
	    {JOB_PENDING, JOB_RUNNING},
	    {JOB_PENDING,
	     ENDED}, /* a cancellation, a deadline, or a late report that the last run had finished */
	    {JOB_RUNNING, JOB_SUSPENDED},
	    {JOB_RUNNING, JOB_COMPLETING},
	    {JOB_SUSPENDED, JOB_RUNNING},
	    {JOB_SUSPENDED, JOB_COMPLETING},
	    {JOB_COMPLETING, ENDED},
	    {JOB_COMPLETING, JOB_PENDING}, /* a requeue */
	    {ENDED, JOB_PENDING},	   /* scontrol requeue */
	    {JOB_NODE_FAIL, ENDED},	   /* a late report */
	};

	for (size_t i = 0; i < sizeof allowed / sizeof *allowed; i++) {
		bool leaves = allowed[i].from == ENDED ? mu_job_state_ended(from) : allowed[i].from == from;
		bool enters = allowed[i].to == ENDED ? mu_job_state_ended(to) : allowed[i].to == to;

		if (leaves && enters)
			return true;
	}
	return false;
}

#endif
