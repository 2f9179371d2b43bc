/* exec/common/shepherd.h: how an agent talks to the shepherd of a running step, and what a shepherd is started with.
 *
 * Start: muster-shepherd ATTEMPT_DIR STEP (the word of exe_step_word), with descriptors
 *   3 control (one end of a socket pair; the other end is the agent's)    4 the locked step_<s>.order    5
 * srun's connection, if any. Control, over descriptor 3 and over the Unix socket step_<s>.sock alike: frames
 * of log/net/stream.h with the kinds below. An agent that was restarted connects to the socket and goes on;
 * losing an agent changes nothing for the step. The shepherd's end shows as end of file on the control
 * connection; step_<s>.end tells how the step ended.
 *
 * A shepherd that was told to STAY waits for another step of the same attempt when its own is over, which
 * saves the start of a process. It says so, and NEXT brings the step with the descriptors of srun's
 * connection and of the locked order. It ends with the connection that told it to stay: an agent that is gone
 * leaves none waiting.
 *
 * On the channel EXE_NEXT_JOB, these three frames concern the batch script of another run instead. NEXT then has the
 * name of that run's directory, and the descriptors of the directory and the lock. The daemon shows that name in its
 * command line, where further slashes before the first name give room for a longer one. */
#ifndef EXEC_SHEPHERD_H
#define EXEC_SHEPHERD_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/value/states.h"

enum { EXE_FD_CONTROL = 3, EXE_FD_LOCK = 4, EXE_FD_STREAM = 5, EXE_FD_PMIX = 3 /* of muster-pmix */ };

enum exe_shepherd_kind {
	EXE_SHEPHERD_SIGNAL =
	    64, /* u32 signal, u32 1: the tasks alone (batch shell), 0: every process of the step;
		 * optionally u32 cause and u32 uid as for END */
	EXE_SHEPHERD_END = 65,	  /* u32 cause, u32 uid, u32 1: KILL at once: TERM, KillWait, KILL */
	EXE_SHEPHERD_LIMIT = 66,  /* u64 seconds from the step's start, 0: no limit */
	EXE_SHEPHERD_ASK = 67,	  /* answered with */
	EXE_SHEPHERD_STATE = 68,  /* Mu__StepState with usage */
	EXE_SHEPHERD_ENDED = 70,  /* shepherd -> agent: step_<s>.end is there; said before srun hears of it */
	EXE_SHEPHERD_FREEZE = 69, /* u32 1: stop, 0: go on */
	EXE_SHEPHERD_ATTACH = 71, /* a sattach's connection (SCM_RIGHTS) and its state (stream_export) */
	EXE_SHEPHERD_SAY = 72,	  /* a line for the job's error output; on channel 1, the one to write if the step fails */
	EXE_SHEPHERD_GPUS = 73,	  /* Mu__GpuSample: what processes use of the job's GPUs now */
	EXE_SHEPHERD_STAY = 74,	  /* to it: stay when the step is over; from it: here it waits */
	EXE_SHEPHERD_NEXT = 75,	  /* u32 step; srun's connection and the lock come with it */
	/* shepherd -> agent, instead of ENDED: the Mu__StepEnd that the spool does not take. */
	EXE_SHEPHERD_UNSAVED_END = EXE_SHEPHERD_END,
	/* To a batch step's: empty. The answer: u64, which rises from EXE_OUTPUT_UNCHANGED whenever the script's output
	 * files have changed in size. */
	EXE_SHEPHERD_OUTPUT = 76,
	/* shepherd -> agent, empty: the tasks are past TaskProlog and the plugins, and run their program. A short step
	 * does not send it. */
	EXE_SHEPHERD_STARTED = 77,
	EXE_SHEPHERD_NODE_FAILED = 78, /* the name of a node of the job, for srun. */
	/* u64 resident bytes, u64 virtual bytes or 0, u32 seconds between samples */
	EXE_SHEPHERD_MEMORY_LIMIT = 79,
	EXE_PMIX_ENV = 76,	  /* muster-pmix and the shepherd: see exec/stepd/pmix.c */
	EXE_PMIX_FENCE = 77,
	EXE_PMIX_ABORT = 78,
	EXE_PMIX_FAIL = 79
};

enum exe_next { EXE_NEXT_STEP, EXE_NEXT_JOB }; /* channels of STAY and NEXT */

enum { EXE_OUTPUT_UNKNOWN /* no regular file is open */, EXE_OUTPUT_UNCHANGED };

/* "batch", "extern" or the number. OUT has 16 bytes. */
void exe_step_word(uint32_t step, char out[16]);

enum {
	EXE_OOM_SIGNAL = 125,	      /* shown as 0:125, Slurm's exit for a step that ran out of memory */
	EXE_LAST_WORDS_USEC = 2000000 /* beyond KillWait, for an srun to hear and tell how its step ended */
};
/* Do all nodes of a job end its steps for CAUSE by themselves? Only then is it worth waiting for that. */
static inline bool exe_cause_is_everywhere(uint32_t cause)
{
	return cause == END_CANCEL || cause == END_TIME_LIMIT || cause == END_PREEMPT ||
	       cause == END_REQUEUE || cause == END_DEADLINE;
}

/* muster-agent --report-end SPOOL RUN NODE KEY_DIR CONTROLLERS: see exec/agent/end_reporter.h. */
#define EXE_END_REPORTER_OPTION "report-end"

/* Limits travel as variables of this prefix; the shepherd sets them and takes them out (proto/value/rlimits.def).
 */
#define EXE_RLIMIT_PREFIX "SLURM_RLIMIT_"

#endif
