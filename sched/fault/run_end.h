/* sched/fault/run_end.h: what becomes of a job whose run ends. The policy is the table run_ends.def.
 * This file reads no state; end_record.h applies it to a job. */
#ifndef SCHED_FAULT_RUN_END_H
#define SCHED_FAULT_RUN_END_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/value/failure.h"

enum sch_end_cause {
	SCH_END_UNKNOWN, /* the run ended below SCH_LEVEL_END_CAUSE */
#define SCH_RUN_END(name, number, ...) SCH_END_##name = (number),
#include "sched/fault/run_ends.def"
#undef SCH_RUN_END
};

enum sch_end_delay {
	SCH_DELAY_FULL,	   /* the owner can bring this end about at will */
	SCH_DELAY_BACKOFF, /* an interruption: none at first, and longer after each short run */
	SCH_DELAY_LAUNCH,  /* likewise, and the run counts as one of no length */
	SCH_DELAY_NONE,	   /* a further try of a launch (sched/state/launch_retry.h) */
};

enum sch_end_hold {
	SCH_HOLD_NONE,
	SCH_HOLD_USER,	      /* the owner can release it */
	SCH_HOLD_PROLOG,      /* up to feature version 6, only an operator can */
	SCH_HOLD_LAUNCH,      /* likewise, and nohold_on_prolog_fail does not waive it */
	SCH_HOLD_AFTER_HANGS, /* only an operator can; after more than MaxBatchRequeue such ends */
};

/* What the policy needs to know of the job and the configuration. */
struct sch_end_facts {
	bool batch;
	bool allowed;	    /* it may be requeued, by its options or by JobRequeue */
	bool forbidden;	    /* it has --no-requeue */
	bool runs_once;	    /* it is a node test */
	bool unstarted;	    /* its script cannot have started */
	bool has_partition; /* one of its partitions still exists */
	bool has_retries;   /* --retries is not used up */
	bool resumes;	    /* --requeue=expedite applies, and it is not being preempted */
	bool prolog_holds;  /* nohold_on_prolog_fail is not set */
};

struct sch_run_end {
	enum sch_end_cause cause;
	uint32_t state; /* of the run, and of the job unless it is requeued */
	bool requeue;
	enum mu_blame blame;
	/* These apply if the job is requeued. */
	enum sch_end_delay delay;
	enum sch_end_hold hold;
	bool goes_first; /* it gets the highest priority until it starts */
	bool expedited;	 /* see resume.h */
};

/* False for SCH_END_UNKNOWN, and for any other number without a row. */
bool sch__end_cause_known(uint32_t cause);

/* The policy. CAUSE must have a row. Pure. */
struct sch_run_end sch__run_end(enum sch_end_cause cause, const struct sch_end_facts *facts);

#endif
