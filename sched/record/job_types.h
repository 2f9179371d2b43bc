/* sched/record/job_types.h: jobs, their resource requests and their allocations. */
#ifndef SCHED_RECORD_JOB_TYPES_H
#define SCHED_RECORD_JOB_TYPES_H

#include "proto/base/bits.h"
#include "proto/schema/rows.pb-c.h"
#include "sched/bounds.h"
#include "sched/record/record_types.h"

struct mu_service_terms;
struct sch_array;
struct sch_node;
struct sch_part;
struct sch_waits;

struct sch_ask {
	struct sch_str *name, *type; /* type NULL: any */
	uint64_t count;
};
enum sch_mem_kind { SCH_MEM_NONE, SCH_MEM_NODE, SCH_MEM_CPU, SCH_MEM_GPU };
/* What a --constraint asks beyond a yes or no of each node. */
struct sch_features {
	uint32_t choices; /* of [a|b]: one for all nodes; 0: none */
	uint32_t groups;  /* kinds that are counted */
	uint32_t nodes;	  /* the sum of their counts */
	bool only;	  /* no other nodes than those */
};
/* What a job needs of nodes, apart from time: jobs of one shape fit or fail together. Derived from spec and
 * resolved numbers. */
struct sch_shape {
	uint32_t refs, id; /* id: dense, for per-pass tables */
	struct mu_hash key;
	uint64_t family[2];    /* the same for shapes that differ only in CPUS_PER_TASK and MEM_MIB */
	struct sch_str **part; /* in the order asked */
	uint32_t part_count;
	struct sch_part *first; /* of those, the first that exists; NULL: none */
	uint32_t nodes_min, nodes_max, ntasks, cpus_per_task, tasks_per_node, tasks_per_socket,
	    tasks_per_core;
	uint32_t mincpus, sockets, cores, threads;
	uint64_t mem_mib, tmp_mib;
	uint64_t node_gpus, task_gpus; /* the GPUs in ASK and in TASK_ASK */
	enum sch_mem_kind mem_kind;
	uint32_t tasks_per_gpu;
	bool exclusive, overcommit, contiguous, spread;
	bool by_partition;    /* CPUs and memory are as asked, and each partition resolves them */
	bool fewest;	      /* of a range of nodes the least, not the most */
	bool grows;	      /* tasks follow from the number of nodes */
	bool cpus_given;      /* the job names its CPUs per task */
	bool mincpus_selects; /* MINCPUS must be free on each node, but the tasks decide how many it gets */
	bool gpus_without_tasks; /* --gpus, and no option that implies a number of tasks */
	bool user_only;		 /* shares nodes with jobs of its user only */
	bool arbitrary;		 /* REQUIRED may name a node once for each of its tasks */
	bool shares;		 /* asks to share CPUs */
	struct sch_ask *ask;	 /* of each node */
	uint32_t ask_count;
	struct sch_ask *task_ask; /* of each task */
	uint32_t task_ask_count;
	uint32_t job_gpus; /* of the whole job; 0 where they follow from nodes or tasks */
	struct sch_str *gpu_name, *job_gpu_type;
	struct sch_ask *gpu_type; /* JOB_GPUS by type, if they are of several; JOB_GPU_TYPE is NULL then */
	uint32_t gpu_type_count;
	struct sch_ask *total; /* of the whole job, other than GPUs: see sched/select/gres_totals.h */
	uint32_t total_count;
	uint32_t cpus_per_gpu;
	struct sch_features feature_kind;
	uint32_t switches; /* leaf switches at most; 0: any */
	int64_t switches_wait_sec;
	struct sch_str *features, *prefer, *batch, *required, *excluded;
	struct sch_str *node_counts; /* as in JobSpec; NULL: any from NODES_MIN to NODES_MAX */
	bool near, anywhere;	     /* only CPUs near its devices; whichever CPUs */
	bool own_spec;		     /* leaves these to the system, instead of what the node keeps */
	uint32_t spec_cores, spec_threads;
	uint32_t socket_gpus;  /* --gpus-per-socket; ASK has the count for SOCKETS of them */
	uint8_t socket_spread; /* enum mu_spread: the second level of --distribution */
	uint32_t segment;      /* --segment; 0: none */
	bool spread_segments, consolidate_segments;
	bool own_blocks; /* --exclusive=topo */
	bool one_task_per_gpu,
	    many_tasks_per_gpu; /* --gres-flags=one-task-per-sharing, multiple-tasks-per-sharing */
};

struct sch_gpu_share { /* as GpuShare in rows.proto */
	uint32_t gpu, count, total;
};
struct sch_got {
	struct sch_str *name, *type;
	struct mu_bits index; /* device indexes on the node, counted through all entries of the name */
	uint64_t count;
	uint32_t entry; /* which of the node's gres entries; valid while held */
	uint32_t share_count;
	struct sch_gpu_share *share; /* by ascending GPU */
};
/* What one attempt holds on one node. */
struct sch_alloc {
	struct sch_str *name;
	struct sch_node *node; /* NULL once released */
	struct mu_bits cpu;
	uint64_t mem_mib;
	uint32_t cpus, tasks, attempt, got_count;
	struct sch_got *got;
	uint8_t parked;	   /* 1: its CPUs are free for others; 2: and it had the node to itself */
	const char *share; /* the partition with whose jobs it shares its CPUs, of SHARE_NAME; NULL: it has
			      them alone */
	struct sch_str *share_name;
	uint16_t imex_channel; /* of its segment; 0: that of the job */
	uint16_t idle_cpus;    /* as in AllocNode */
	bool released, lost;
	bool confirmed; /* the node has reported the end of the run */
	bool ready;	/* of a job that waits for all its nodes */

	bool killed_tasks; /* the node has reported that a fault of its own killed tasks */
	bool waived;	   /* these two as in AllocNode */
	bool overlaps;

	uint32_t idle_gpu_sec; /* as in AllocNode */

	int64_t progress_usec, pause_end_usec; /* as in AllocNode */
};
/* What a job has from its first start on. */
/* InterruptedRun of rows.proto. START_USEC is 0 where there is none. */
struct sch_interrupted {
	int64_t start_usec, eligible_usec, time_limit_sec;
	struct sch_str *partition, *reservation;
};

/* As in JobRow; see sched/state/recovery.h. */
struct sch_recovery {
	Mu__RunFault *fault;
	Mu__RunXids *xids; /* may be NULL */
	Mu__ResumePhase phase;
	int64_t keep_until_usec;
	uint32_t expedited_requeues, hang_requeues, retries_used, step_requeues;
	uint32_t reclaims, forgiven_failures;
	Mu__NodeTrials *trials; /* may be NULL */
	int64_t verdict_usec;
	bool unlaunched;
	struct sch_str *restart_cause;
	struct sch_str *batch_host_name;
	struct sch_str *name_at_start; /* these two as in JobRow */
	int64_t earlier_run_usec;
	int64_t requeue_usec, silent_usec;
};

/* What a job adds to the load of its user; see sched/state/user_load.h. */
enum { SCH_LOAD_CPUS, SCH_LOAD_GPUS, SCH_LOAD_NODES, SCH_LOAD_KINDS };
struct sch_job_load {
	uint32_t low[SCH_LOAD_KINDS]; /* an amount has 40 bits */
	uint8_t high[SCH_LOAD_KINDS];
	bool counted : 1, running : 1;
	uint32_t limit_sec;
};

/* As in JobRow; see sched/job/preempt.h. */
struct sch_reclaim {
	struct sch_str *account;
	int64_t due_usec; /* 0: none is waiting */
	uint32_t by, grace_sec;
	bool for_amount, beyond_borrowed;
};
/* What a job's spec says about borrowing; see sched/state/account_quota.h. */
enum sch_borrow_choice { SCH_BORROW_IF_REQUEUED, SCH_BORROW_YES, SCH_BORROW_NO };

struct sch_run {
	struct sch_job *next;  /* may be NULL; see sched/job/next_run.h */
	bool licenses_changed; /* these two as in JobRow */
	struct sch_str *licenses_at_start;
	struct sch_recovery recovery;
	struct sch_reclaim reclaim;
	Mu__IdleGpus idle_gpus;	      /* all zeros, without a descriptor, until it is first marked */
	Mu__NodeGpuUsage **gpu_usage; /* these three: as in JobRow */
	uint32_t gpu_usage_count, imex_channel;
	uint32_t checkpoint_sec; /* as in JobRow; see sched/state/checkpoint.h */
	struct sch_interrupted interrupted;
	bool finished_late;
	uint32_t quick_requeues, requeue_cause; /* as in JobRow */
	uint32_t end_cause;			/* as in JobRow */
	int64_t lost_run_usec;			/* as in JobRow */
	struct sch_str *failed_node;
	Mu__RunHomes *homes;	     /* as in JobRow; may be NULL */
	struct sch_holding *holding; /* see sched/state/account_quota.h; may be NULL */
	struct sch_alloc *alloc;     /* first: the batch host */
	uint32_t alloc_count, open;  /* open: neither released nor lost */
	uint32_t ready;		     /* nodes of them that said so */
	struct sch_alloc *left;	     /* held by earlier attempts on lost nodes, and what it has given back */
	uint32_t left_count;
	struct sch_str *node_list, *batch_host, *end_detail, *note; /* note: JobRow.system_comment */
	int32_t exit_code, exit_signal, derived_code, derived_signal;
	uint32_t pending_signal, signal_flags, signal_step, signal_uid;
	bool signal_has_step, backfilled;
	bool preferred;	   /* as in JobRow */
	bool above_quota;  /* as in JobRow */
	bool whole_nodes;  /* JobRow.run_whole_nodes */
	bool never_frozen; /* JobRow.run_never_frozen */
	bool stopped;	   /* the whole job was sent SIGSTOP, and no SIGCONT since */
	uint64_t signal_seq, signal_pos;
	Mu__RunSignal **earlier_signal; /* as in JobRow */
	uint32_t earlier_signal_count;
	int64_t span_usec, kill_usec, preempt_usec;
	int64_t suspend_usec, suspended_usec; /* last suspended or resumed; how long up to then */
	int64_t preempt_eligible_usec;	      /* exempt from preemption until then; 0: never was */
	int64_t preempt_end_usec;	      /* it gives way, and ends then */
	int64_t resize_usec;		      /* when it last gave nodes back; 0: never */
	int64_t resize_suspended_usec;	      /* suspended_usec at that time */
	uint32_t resizes;		      /* how often, in all its runs */
	uint32_t system_requeues;	      /* JobRow.system_requeues */
	uint32_t usage_factor_milli;	      /* with part_qos and billing: as it was at the start */
	struct sch_str *part_qos;
	uint64_t billing;
	uint64_t mem_gpu_mib; /* JobRow.run_mem_gpu_mib */
	uint64_t start_pos;
	int64_t start_late_usec;
	int64_t start_moved_usec;
	int64_t resv_end_usec; /* when its reservation ends it; 0: never */
	int64_t exempt_key;    /* where it lies among those that are exempt from preemption; 0: nowhere */
	uint32_t preempted_by, preempt_how; /* of its last run; enum sch_preempt_how */
};
/* The fields that most queued jobs do not need; see sched/record/job_rare.h. */
struct sch_job_rare {
	struct sch_str *resv_want; /* --reservation: names, the first that can will have it */
	struct sch_str *resv;	   /* the one it runs or ran in */
	struct sch_str *licenses;  /* as asked */
	int64_t time_min_sec, deadline_usec;
	struct sch_str *errand_node; /* who does its errands, or did the last; NULL: nobody can */
	char *depend;		     /* a letter per item of the dependency: depend.c */
	struct sch_waits *waits;     /* while its items are indexed: sched/state/depend_index.h */
	int64_t depend_due_usec;
	uint32_t depend_count;
	uint32_t plan_task_count, plan_gpu_count, plan_gpu_set_count;
	struct sch_str *plan_nodes;
	uint32_t *plan_tasks;	     /* by node of plan_nodes; one element: the same on each */
	uint32_t *plan_gpus;	     /* likewise, of a job that asks for GPUs as a whole */
	uint32_t *plan_gpu_set;	     /* by node: sch_pick.gpu_set */
	Mu__PlanDetail *plan_detail; /* as in JobRow; may be NULL */
	int64_t switch_key;	     /* where it lies among the switch waits; 0: nowhere */
	uint64_t changed_pos;	     /* as in JobRow */
	Mu__ServiceState *service;   /* these two as in JobRow; see sched/state/service.h */
	Mu__Replica *replica;
	struct mu_service_terms *service_terms; /* of either, from its spec */
};

/* There may be millions. A field that is zero in most pending jobs belongs in sch_job_rare or sch_run. */
struct sch_job {
	struct sch_rec rec;
	uint32_t id;
	uint32_t het_first; /* of a heterogeneous job: its first component's id; 0: none */
	uint16_t het_offset, het_count;
	uint32_t cpus_total;
	uint32_t reason_of;	 /* its reason is that of this component; 0: its own */
	uint32_t task;		 /* of ARRAY, where it is one task */
	struct sch_array *array; /* NULL: no task of an array */
	struct mu_runs *tasks;	 /* several tasks of it; NULL: one */
	uint8_t state, reason, end_state, launch_failures, job_key_len;
	bool held_by_admin : 1, has_canceller : 1, requeue_after : 1, hold_after : 1;
	bool held_after_restore : 1, was_restored : 1;
	bool queued : 1;	/* in the queues of its partitions */
	bool exclusive : 1;	/* holds its nodes whole */
	bool limit_given : 1;	/* the spec names a time limit */
	bool limit_granted : 1; /* as in JobRow */
	bool several_qos : 1;	/* the spec has a list of QOS; see sched/policy/qos_choice.h */
	bool qos_granted : 1;	/* as in JobSpec */
	bool wait_nodes : 1;	/* --wait-all-nodes */
	bool depend_any : 1;	/* one dependency is enough */
	bool plan_claim : 1;	/* jobs give way to its plan: nobody may push it */
	bool special_exit : 1;
	bool is_node_test : 1;	    /* see sched/state/node_test.h */
	bool is_array_retry : 1;    /* it is counted in its array's retries */
	unsigned borrow_choice : 2; /* enum sch_borrow_choice */
	bool
	    outlives_tasks : 1; /* counted in tomb_tasks, but not among the tombs until its array's other records go */
	bool priority_fixed : 1, tallied : 1; /* tallied: what it holds is counted */
	uint32_t errands;		      /* errand.h */
	uint32_t assoc;
	struct sch_spec *spec;
	struct sch_person *who;
	struct sch_shape *shape;
	struct sch_job_rare *rare; /* NULL: all of them are zero. Read them with sch__rare. */
	struct sch_str *partition, *account, *qos, *reason_detail;
	uint64_t name_key; /* of its name: first bytes of the hash */
	uint32_t priority, attempt, restarts, cancelled_by;
	uint32_t nodes_min, nodes_max, ntasks, cpus_per_task;
	uint32_t nodes_estimate; /* as in JobRow */
	struct sch_job_load load;
	uint64_t mem_node_mib, mem_cpu_mib;
	int64_t time_limit_sec;
	int64_t submit_usec, eligible_usec, start_usec, end_usec, last_sched_usec, plan_start_usec;
	int64_t accrue_usec; /* as in JobRow */
	uint64_t submit_pos, end_pos;
	uint64_t id_pos; /* this and the next three as in JobRow */
	uint32_t id_cycle, id_offset, run_base;
	uint32_t array_throttle; /* as in JobRow; it follows the array's in slices */
	uint64_t queue_key;	 /* while queued */
	int64_t due_key;	 /* where it lies in the due map; 0: nowhere */
	uint8_t job_key[32];
	struct sch_run *run;
};
_Static_assert(sizeof(struct sch_job) <= 400, "most of the memory of a queued job");

static inline const struct sch_job_rare *sch__rare(const struct sch_job *j)
{
	static const struct sch_job_rare none;

	return j->rare ? j->rare : &none;
}

struct sch_step {
	struct sch_rec rec;
	uint32_t job, attempt, step, len;
	bool ended;
	uint8_t bytes[]; /* packed Mu__StepRow */
};
/* Above every number that is computed or set: of a job that a node has failed, until it starts again. */
#define SCH_PRIORITY_FIRST (UINT32_MAX - 1)

/* From a spec to what a job needs, with every refusal */
struct sch_want {
	struct sch_part *part[SCH_PARTS_PER_JOB];
	uint32_t part_count;
	int64_t time_limit_sec;
	uint32_t nodes_min, nodes_max, ntasks, cpus_per_task, cpus_total;
	uint32_t node_cpus;	    /* as in AdmittedRequest */
	uint32_t row_cpus_per_task; /* these three as the first partition makes them, for rows */
	uint64_t mem_node_mib, mem_cpu_mib;
	enum sch_mem_kind mem_kind; /* as asked */
	uint64_t mem_mib;
	bool exclusive, own_spec;
	bool by_partition; /* as in sch_shape */
	bool qos_granted;  /* as in JobSpec */
	bool limit_cut; /* it names no time, and has what its QOS or account allows as if it had named that */
	const char *qos, *account, *wckey;
	uint32_t assoc;
	uint32_t job_gpus;
	bool tasks_by_gpus;	 /* the number of tasks follows from them */
	bool tasks_follow_nodes; /* as in JobSpec */
	uint32_t nodes_estimate; /* as in JobRow */
	uint32_t tasks;		 /* of an array; else 1 */
	bool is_node_test;
	bool replaces; /* it takes the place of a pending job, so limits on their number do not apply */
};

enum sch_preempt_how { /* numbers in events and rows */
		       SCH_PREEMPT_OFF = 0,
		       SCH_PREEMPT_SUSPEND = 1,
		       SCH_PREEMPT_REQUEUE = 2,
		       SCH_PREEMPT_CANCEL = 3
};

#define SCH_ERRAND(name) (1u << MU__ERRAND__ERRAND_##name)
/* While one of these is open the job is being configured. */
#define SCH_ERRANDS_BEFORE (SCH_ERRAND(READY) | SCH_ERRAND(PROLOG) | SCH_ERRAND(BOOT))

#endif
