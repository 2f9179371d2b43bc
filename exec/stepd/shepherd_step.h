/* exec/stepd/shepherd_step.h: the one step that a shepherd looks after. Inside the shepherd only; one thread.
 * shepherd.c: life (start, loop, limits, end); shepherd_spawn.c: files and processes; shepherd_flow.c: srun's
 * connection; shepherd_control.c: the agent's connections. */
#ifndef EXEC_SHEPHERD_STEP_H
#define EXEC_SHEPHERD_STEP_H

#include <poll.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/resource.h>
#include <sys/types.h>

#include "exec/cgroup/cgroup.h"
#include "exec/common/gpu.pb-c.h"
#include "exec/common/shepherd.pb-c.h"
#include "exec/run/step.h"
#include "log/net/pmi_stream.h"
#include "log/net/stream.h"
#include "proto/base/arena.h"
#include "proto/value/multiprog.h"
#include "proto/value/usage.h"

enum {
	SHEP_TASKS_MAX = 4096, /* a node's tasks of one step */
	SHEP_CONTROLS =
	    4,		 /* the agent that started us, the one after it, and two that are on their way out */
	SHEP_PASSED = 2, /* descriptors that come with one frame */
	SHEP_WATCHERS = 8,	    /* sattachs at a time */
	SHEP_STALL_USEC = 10000000, /* a sattach that takes nothing for so long is cut off: it may slow the
				       step, not stop it */
	SHEP_OUT_MAX = 256 * 1024,  /* bytes waiting for srun before its tasks' pipes are left alone */
	SHEP_LINE_MAX =
	    1024 *
	    1024, /* a line held back for being whole; longer ones are cut into frames that belong together */
	SHEP_PARTIAL_USEC = 200000 /* an unfinished line goes out after this when nothing is labelled */
};

/* One direction from a task to srun. */
struct shep_flow {
	int fd; /* our end of the task's pipe; -1: at its end, or a file */
	struct mu_buf held;
	int64_t held_since_usec;
	size_t due; /* bytes of HELD that wait for credit only */
	bool to_file, mid_line; /* with labels into FILE, not to srun; the last line there is unfinished */
	int file;
};

struct shep_use {
	uint64_t cpu_usec, rss_kib, vm_kib, pages, read_bytes, write_bytes;
	uint64_t gpu_percent, gpu_bytes;
};

struct shep_pmi;
struct shep_pmi_step;
struct shep_task {
	uint32_t number;
	pid_t pid; /* 0: not started */
	bool exited; /* PID has been reaped, and may be another process's now */
	bool ended;  /* later than EXITED only with --wait-for-children */
	bool has_processes; /* see shepherd_children.h */
	int status;	  /* wait status */
	pid_t epilog_pid; /* 0: none runs */
	int epilog_report_fd; /* while one runs: the pipe with its error messages */
	bool oom;
	pid_t largest; /* of all its processes that were looked at */
	uint64_t largest_pages;
	struct shep_pmi *pmi; /* NULL: none */
	char **pmix_env;      /* what muster-pmix wants it to be started with */
	size_t pmix_env_count;
	struct shep_use done, now,
	    peak;      /* ended processes; living ones when last looked at; peaks of memory */
	int launch_fd; /* the child's word on its launch: end of file means that exec succeeded */
	uint64_t owed; /* signals (bit N-1) that came before that */
	int in_fd;     /* -1: no pipe, or closed */
	bool in_eof;
	struct mu_buf in;
	struct shep_flow out, err;
};

struct shep_peer {
	int fd;			 /* -1: free */
	int passed[SHEP_PASSED]; /* control only, counted from 1: descriptors that came and whose frame has
				    not; 0: none */
	bool stays;		 /* control only: it wants us to wait for another step */
	uint16_t next;		 /* with STAYS: enum exe_next */
	struct stream_reader reader;
	struct mu_buf out;
	size_t out_used;
};

/* A sattach: output goes to it as to srun, what it sends joins srun's input, its end changes nothing. */
struct shep_watch {
	struct shep_peer peer;
	struct stream_credit out, in;
	uint32_t in_owed;	/* input got and not granted again */
	int64_t full_boot_usec; /* since when nothing more could be sent; 0: something can */
};

enum { SHEP_LIMITS = 24 };
/* What every task is started with. */
struct shep_plan {
	int launch_fd; /* in a task's process: its end of shep_task.launch_fd */
	char **argv, **env;
	size_t env_count;
	bool limited[SHEP_LIMITS], is_hard[SHEP_LIMITS];
	rlim_t limit[SHEP_LIMITS];
	struct mu_multiprog prog; /* of a step with several programs */
	char **more;		  /* words behind its file: every task gets them */
	size_t more_count;
	char *work_dir;
	bool root;
	bool oom_score_set; /* it was reset before the plugins, which may have changed it */
};

enum { SHEP_LIMITS_TEXT = 512 };
/* The group of the step before, for this one. */
struct shep_kept {
	char path[EXE_CGROUP_PATH]; /* "": none */
	struct exe_cgroup_host host; /* where it has a group; of kind 0: not known yet */
	char limits[SHEP_LIMITS_TEXT];
	uint32_t oom_kills; /* before this step; its time is counted anew */
};

/* The regular output files of a batch script; see shepherd_output.h. */
struct shep_output {
	int fd[2];
	int64_t size[2];
	size_t count;
	uint64_t changes; /* the answer to EXE_SHEPHERD_OUTPUT */
};

/* See shepherd_budget.h. */
struct shep_budget {
	size_t stored_bytes; /* outside buffers */
	size_t used_bytes;   /* in all */
	bool has_refused, has_told_refusal;
	bool is_exceeded, has_killed;
};

/* See shepherd_memory_limit.h. */
struct shep_memory_limit {
	uint64_t resident_bytes, virtual_bytes;
	int64_t interval_usec; /* 0: there is no limit */
	int64_t due_boot_usec;
	bool has_killed;
};

struct shep_step {
	struct mu_arena arena;
	Mu__StepOrder *order;
	Mu__TaskFailure *first_failure;
	char word[16]; /* "batch", "0" */
	int dir, lock, listener, child_signal;
	struct exe_cgroup_host host;
	struct exe_cgroup_door door, later; /* LATER: into the same group, for the next step */
	struct shep_kept kept;
	struct shep_plan *plan; /* NULL: nothing was started */
	const struct rlimit *pam_limits; /* UsePAM: one for each resource; NULL without */
	struct shep_pmi_step *pmi;
	struct shep_budget budget;
	struct shep_memory_limit memory_limit;
	bool cleared;	 /* what its containers leave is, or was, taken away */
	pid_t clear_pid; /* by this process; 0: none */
	int64_t clear_boot_usec;
	struct shep_task *task;
	size_t task_count, tasks_live;
	int say_fd; /* the job's stderr file, for our own lines; -1: srun's connection */
	const char *failure_line; /* written at the end if the step has failed; may be NULL */
	struct shep_output output;
	struct shep_peer control[SHEP_CONTROLS];
	struct shep_peer srun;
	struct shep_peer pmix;		      /* muster-pmix */
	pid_t pmix_pid;
	struct mu_buf pmix_whole[PMI_CHANNELS], pmix_fresh[PMI_CHANNELS]; /* partial messages: from srun, from it */
	struct shep_watch watch[SHEP_WATCHERS];
	struct mu_buf recent; /* the last output, for a sattach that comes later: shepherd_watch.c */
	bool srun_there;
	bool has_lost_srun; /* before its tasks had ended */
	struct stream_credit out_credit, in_credit;
	uint64_t in_received,
	    in_consumed;       /* stdin bytes got from srun, and those that the slowest task took */
	struct shep_flow *cut; /* its line went out in part: nothing else may go before the rest */
	Mu__StepRecord record;
	bool has_stored_record, has_slow_reader;
	struct step_facts facts;
	int64_t wake_usec; /* of the last plan */
	int stop_signal;   /* with which srun has cancelled the step; 0: it has not */
	bool in_daemon_cgroup; /* this process has moved there, for this step or an earlier one */
	bool frozen; /* its group was, by the agent's wish */
	int64_t start_usec, start_boot_usec;
	uint32_t clear_rounds;
	bool aborted; /* by a task, through PMI or PMIx */
	int32_t abort_code;
	bool files_failed; /* the step ends with the status 0:53 */
	uint32_t failure;  /* enum mu_failure; see shepherd_blame.h */
	const char *failure_path;
	bool signalled;	     /* its tasks have been sent a signal */
	bool killed;	     /* they have been sent SIGKILL */
	bool interrupted;    /* as in StepEnd */
	bool has_said_end;   /* the line "*** ... CANCELLED AT" */
	bool task_started;   /* one of them executed its program before that */
	int64_t start_check_boot_usec; /* when to find out whether facts.runs_program holds; 0: not due */
	int64_t forward_boot_usec; /* until then, the sruns of a script may be passing on a signal */
	bool tasks_released; /* SPANK plugins have let the tasks run */
	int64_t sigterm_boot_usec; /* when this process was last sent SIGTERM; 0: never */
	int64_t checked_sigterm_usec;
	bool may_answer_shutdown;  /* a task then had a handler for it, or had just exited */
	char detail[MU_ERR_TEXT];
	int64_t user_usec, sys_usec; /* of everything that was waited for */
	int64_t sample_boot_usec, sample_pause_usec;
	Mu__UsageMeasure measure[MU_MEASURES], *measure_list[MU_MEASURES];
	uint32_t oom_seen;
	int64_t oom_check_boot_usec; /* OOMKillStep: when the count of OOM kills is next read */
	uint64_t joules; /* of its GPUs, as last told; 0: not measured */
	struct mu_arena gpu_arena;
	const Mu__GpuSample *gpu; /* what processes use of GPUs, as last told; NULL: nothing was told */
};

#endif
