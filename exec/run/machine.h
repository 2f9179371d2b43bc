/* exec/run/machine.h: the state machine of one run on one node. Pure: no clock, I/O or allocation.
 *
 *   accepted -> [prolog] -> waiting -> running -> stopping -> cleaning -> [epilog] -> [checking] -> removing -> ended
 *
 * A run that is ended early goes to "stopping" from any earlier phase, but waits for a Prolog that has begun.
 *
 * The record holds the phase, the cause of the end and the latest order. It is all that survives the agent. After
 * every event, and at start-up, the caller repeats these steps until nothing changes and no action is asked for:
 *
 *   1. Call run_next.
 *   2. Take the new record. If the phase has changed, clear facts.work.
 *   3. Store the record if it has changed, at the latest before an action.
 *   4. Do the action, and note its effect in the facts.
 *
 * A new agent knows nothing of the actions of the last one, so it is asked for that of the stored phase again. Every
 * action must therefore continue what it has begun before, and never do it twice. The exceptions are RUN_DO_SIGNAL
 * and RUN_DO_WARN: a crash just after one repeats the signal, which does less harm than losing it.
 *
 * All times are on the node's CLOCK_BOOTTIME. */
#ifndef EXEC_RUN_MACHINE_H
#define EXEC_RUN_MACHINE_H

#include <stdbool.h>
#include <stdint.h>

#include "exec/common/shepherd.pb-c.h"

#define RUN_PHASE(name) MU__RUN_PHASE__RUN_##name
#define RUN_NEVER INT64_MAX

enum run_action {
	RUN_DO_NOTHING,
	/* The work of a phase. Each of these sets facts.work. */
	RUN_DO_PROLOG,
	RUN_DO_LAUNCH, /* Make the cgroup and start the script. A failure is reported as facts.request. */
	RUN_DO_ADOPT,  /* Take charge of the processes, which an earlier agent may have started. */
	RUN_DO_CLEAN,  /* Kill what is left in the cgroup, remove it, and let go of the GPUs. */
	RUN_DO_EPILOG, /* These two also report the run's result, without releasing its resources. */
	RUN_DO_CHECK,
	RUN_DO_REMOVE, /* Remove the run's directories, and put the final report into record.ended. */
	/* Other actions. */
	RUN_DO_FOLLOW, /* Apply the order's limit and suspension to the steps. Clears facts.order_is_new. */
	RUN_DO_SIGNAL, /* Send the order's new signals, and then store record.signal_seq. */
	RUN_DO_WARN,   /* Send the signal of --signal, and then store record.warned. */
	RUN_DO_REPORT_LIMIT, /* Send TimeLimitReached. Sets facts.limit_report_usec. */
	RUN_DO_STOP,	     /* Tell the steps to end for record.end_cause. Sets facts.kill_usec. */
	RUN_DO_KILL,	     /* Kill the steps that have not done so. Moves facts.kill_usec on. */
};

/* What this agent has done of the work of the present phase. */
struct run_work {
	enum { RUN_WORK_NOT_BEGUN, RUN_WORK_BUSY, RUN_WORK_DONE, RUN_WORK_FAILED } state;
	int64_t retry_usec; /* while it is busy: when to continue it; 0 if it ends by itself */
};

struct run_cause {
	bool is_set;
	uint32_t cause; /* enum mu_end_cause */
	uint32_t by_uid;
	bool at_once; /* without KillWait */
};

enum run_script {
	RUN_SCRIPT_ABSENT,
	RUN_SCRIPT_RUNNING,
	RUN_SCRIPT_ENDED,
	RUN_SCRIPT_LOST, /* it was started, but the files of its step are damaged */
};

enum {
	RUN_CLAIM_USEC = 60000000,     /* for salloc or srun to claim its new allocation */
	RUN_RECONNECT_USEC = 30000000, /* for it to come back */
};

/* The salloc or srun whose connection holds an interactive run. The run is cancelled if it stays away. */
struct run_holder {
	enum {
		RUN_HOLDER_PRESENT, /* or none is needed */
		RUN_HOLDER_UNCLAIMED,
		RUN_HOLDER_LOST, /* its connection has ended */
		/* This agent is new. The wait runs only while there is no step. If the holder is an srun whose step has
		 * ended, the run gets that result. */
		RUN_HOLDER_ABSENT,
	} state;
	int64_t since_usec, wait_usec;
};

/* What this agent sees and has done. */
struct run_facts {
	bool has_prolog, has_epilog, has_health_check; /* in the configuration */
	bool has_rebooted;			       /* since the run was accepted */
	bool has_live_steps;
	bool step_hit_job_limit; /* some node has ended a step for the time limit of the job */
	enum run_script script;
	const Mu__StepEnd *script_end; /* with RUN_SCRIPT_ENDED */

	struct run_holder holder;
	int64_t live_step_usec; /* when the run last had a step */
	int64_t cut_off_usec;	/* when the agent was last paused or without a controller */

	struct run_cause request; /* a cause that has arisen on this node */
	struct run_work work;
	bool order_is_new;
	int64_t limit_report_usec; /* RUN_DO_REPORT_LIMIT waits until some seconds after this; may be 0 */
	int64_t kill_usec;	   /* 0 before RUN_DO_STOP */
	int64_t hold_usec;	   /* cleaning does not begin before this time */
};

struct run_plan {
	Mu__AttemptRecord record; /* shares its pointers with the one given */
	bool has_changed;
	enum run_action action; /* never together with a change */
	int64_t wake_usec;	/* with neither: when to ask again, or RUN_NEVER */
};

/* Makes RECORD, which has its order, that of a new run that began AGE_USEC ago by the controllers' clock. If RECORD has
 * the cause of an end already, nothing of the run is started. */
void run_accept(Mu__AttemptRecord *record, int64_t age_usec, int64_t now_usec);

/* RECORD comes from run_accept, run_record_upgrade or this function. Its order has a spec. */
void run_next(const Mu__AttemptRecord *record, const struct run_facts *facts, int64_t now_usec,
	      struct run_plan *ret);

/* The time from the start of the run until this node accepted it. */
int64_t run_order_age_usec(const Mu__AttemptRecord *record);

/* When the run is ended: OverTimeLimit after its time limit. RUN_NEVER if it has none, or is suspended. */
int64_t run_deadline_usec(const Mu__AttemptRecord *record);

struct run_exit {
	int32_t code, signal;
};
/* The job's exit status, as far as this node knows it. The first node knows it before the controllers do. */
struct run_exit run_exit_status(const Mu__AttemptRecord *record, const struct run_facts *facts);

static inline bool run_has_script(const Mu__AttemptOrder *order)
{
	return order->batch_host && order->spec->batch;
}

/* Exactly one of these four holds. */
static inline bool run_is_starting(const Mu__AttemptRecord *record)
{
	return record->phase < RUN_PHASE(RUNNING) && !record->ending;
}

static inline bool run_is_running(const Mu__AttemptRecord *record)
{
	return record->phase == RUN_PHASE(RUNNING);
}

static inline bool run_is_ending(const Mu__AttemptRecord *record)
{
	return record->ending && record->phase != RUN_PHASE(ENDED);
}

static inline bool run_has_ended(const Mu__AttemptRecord *record)
{
	return record->phase == RUN_PHASE(ENDED);
}

#endif
