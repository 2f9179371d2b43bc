/* proto/schema/level.h: the feature version (level) from which each rule or capability holds.
 *
 * History must fold for ever as it did, and controllers of two versions side by side must agree. So whatever
 * changes what an event does to the rows has a name here and is asked for by sch__since. What only decide
 * looks at needs none for that: decisions are recorded, and SCH_PLANNER_VERSION tells them apart.
 *
 * The feature version also says which release a cluster has adopted. So every other change that a site would notice
 * has a name here too: agents ask for it with agent_predates, and commands with cli_predates. */
#ifndef PROTO_SCHEMA_LEVEL_H
#define PROTO_SCHEMA_LEVEL_H

enum sch_level {
	/* No step stays RUNNING after its job has lost or left its batch host, and MaxStepCount never
	 * rejects the report of a job's end. */
	SCH_LEVEL_STEP_RECORDS = 3,
	/* A batch job that finished while its node was given up, and has not started again, is finished. */
	SCH_LEVEL_LATE_END = 3,
	/* A submission may carry a token that makes its repetition harmless. */
	SCH_LEVEL_TOKENS = 3,
	/* If a node's CPUs counts its cores or sockets, each CPU is allocated by itself. */
	SCH_LEVEL_CORES_AS_CPUS = 3,
	/* A node's key is replaced or removed only from a controller's host; refusals are recorded. */
	SCH_LEVEL_ENROLL = 3,
	/* A node that registered with too little hardware cannot be resumed. */
	SCH_LEVEL_INVALID_NODES = 3,
	/* The configuration keeps the files that configless hosts fetch. */
	SCH_LEVEL_CONF_FILES = 3,
	/* A configuration event can add controllers and leave the rest of the configuration as it is. */
	SCH_LEVEL_ADD_CONTROLLERS = 3,
	/* A cluster records that it began encrypted; a node can register as unable to take jobs. */
	SCH_LEVEL_NETWORK = 3,
	/* A drain outlasts a time in which the node had too little hardware, as after a late GPU driver. */
	SCH_LEVEL_KEPT_DRAINS = 3,
	/* The catalog of other clusters, WCKeys and resources; relative QOS lists; inherited priorities;
	 * names with spaces, and in any case; MinPrioThreshold; renaming users. */
	SCH_LEVEL_CATALOG = 3,
	/* Fair-share ranks ignore fractions of a second; a job has a priority in each of its partitions. */
	SCH_LEVEL_PRIORITIES = 3,
	/* Owners may lengthen a pending job; operators may change a running job's QOS and priority; an update
	 * can name the first component alone; scontrol top accepts a job that is not eligible yet. */
	SCH_LEVEL_UPDATES = 3,
	/* Events record what the submit filter changed, which includes fields that are otherwise for operators. */
	SCH_LEVEL_FILTER = 3,
	/* A job that was sent SIGSTOP is marked as stopped until SIGCONT. */
	SCH_LEVEL_STOPPED = 3,
	/* With aftercorr, a task that has no counterpart waits for the whole array. */
	SCH_LEVEL_AFTERCORR = 3,
	/* Reservations follow Slurm 24.05: root may use any, USER_DELETE acts, and updates keep jobs' access. */
	SCH_LEVEL_RESV_RULES = 3,
	/* Memory follows usable threads and all GPUs of an exclusive node; GPUs and tasks follow sockets;
	 * --nodelist may name more nodes than a job needs; a pending job has an estimate of its nodes. */
	SCH_LEVEL_ALLOCATIONS = 3,
	/* Power saving, cloud nodes, reboots, and node addresses that scontrol sets. */
	SCH_LEVEL_POWER = 3,
	/* A job whose Prolog failed is held, unless SchedulerParameters has nohold_on_prolog_fail. */
	SCH_LEVEL_PROLOG_HOLD = 3,
	/* A generic resource without device files can have more than 65,536 units. */
	SCH_LEVEL_LARGE_COUNTS = 3,
	/* Nodes can be created and deleted; FUTURE nodes can enter service; partitions follow node sets. */
	SCH_LEVEL_DYNAMIC_NODES = 3,
	/* With JobCompType, the cluster row has the cursor of job completion records. */
	SCH_LEVEL_JOBCOMP = 3,
	/* Shards and MPS units are shares of particular GPUs. */
	SCH_LEVEL_GPU_SHARES = 3,
	/* BlockSizes, --segment and --exclusive=topo act. */
	SCH_LEVEL_BLOCKS = 3,
	/* scrontab and strigger. */
	SCH_LEVEL_RECURRING = 3,
	/* Job records can be imported from Slurm. */
	SCH_LEVEL_IMPORT = 3,
	/* Every controller resolves host names in the membership. */
	SCH_LEVEL_MEMBER_NAMES = 3,
	/* UsePAM acts; TaskPluginParam=OOMKillStep is off unless it is set. */
	SCH_LEVEL_NODE_DEFAULTS = 3,
	/* PriorityType is priority/multifactor unless it is set. */
	SCH_LEVEL_DEFAULT_PRIORITY = 3,
	/* The leader can extend the time-outs of nodes and jobs after an outage or a clock step. */
	SCH_LEVEL_OUTAGES = 4,
	/* Failures are charged to the job, the node or neither; automatic drains are limited; requeues back off. */
	SCH_LEVEL_BLAME = 4,
	/* A node takes no jobs during its agent's first health check. */
	SCH_LEVEL_FIRST_HEALTH_CHECK = 4,
	/* The cluster key can be replaced. */
	SCH_LEVEL_KEY_ROTATION = 4,
	/* Controllers report the state of their storage to each other. */
	SCH_LEVEL_STORAGE_REPORTS = 4,
	/* A node's row has the kind of its reason, so the text of the reason decides nothing. */
	SCH_LEVEL_REASON_KINDS = 4,
	/* A JobSpec keeps its fields from SCH_SPEC_LEVEL_4_FIELD on; limits and priorities count a request as
	 * placement does. */
	SCH_LEVEL_REQUESTS = 4,
	/* User names may have spaces inside. */
	SCH_LEVEL_DIRECTORY = 4,
	/* The configuration keeps is_current and named topologies. */
	SCH_LEVEL_CURRENT_CONFIG = 4,
	/* MusterSchedulerPolicy acts; a change of it or of PriorityType reaches the pending jobs at once. */
	SCH_LEVEL_RESPONSIVE = 4,
	/* Pending jobs move from Slurm with their IDs; a node reports jobs of Slurm. */
	SCH_LEVEL_MOVES = 4,
	/* Job IDs wrap at MaxJobId. */
	SCH_LEVEL_ID_WRAP = 4,
	/* Running minutes count with UsageFactor; a QOS list may be empty; an account may move below its own child;
	 * billing weights may be negative; the query database keeps deleted accounting records. */
	SCH_LEVEL_ACCOUNTING = 4,
	/* Inactive features and GRES updates of nodes; scontrol top passes no other user; partition limits bind root; a
	 * job may wait for more nodes than exist; an array keeps its own record. */
	SCH_LEVEL_COMMANDS = 4,
	/* Tasks follow the GPUs of --gpus, and cores the sockets of the GPUs; heterogeneous components prefer separate
	 * nodes; MaxMemPerNode does not bound --mem-per-gpu. */
	SCH_LEVEL_TASK_LAYOUT = 4,
	/* An array is mailed about as a whole; site programs and power states follow Slurm 24.11. */
	SCH_LEVEL_SITE_PROGRAMS = 4,
	/* Runs record their faults and steps their first failed task; --requeue=expedite acts. */
	SCH_LEVEL_RESUME = 4,
	/* Runs record the use of their GPUs; --gpu-idle acts. */
	SCH_LEVEL_GPU_USAGE = 4,
	/* A run keeps its recent signals, so a node that lags delivers each. */
	SCH_LEVEL_SIGNAL_QUEUE = 4,
	/* A job may name several QOS. */
	SCH_LEVEL_QOS_CHOICE = 4,
	/* muster why, statistics, GPU use and counts of pending jobs have the form that release 0.3.0 gave them. */
	SCH_LEVEL_OUTPUT_FORMS = 4,
	/* A GPU driver that does not answer is a fault. */
	SCH_LEVEL_GPU_TIMEOUT = 4,
	/* A step does not start if SrunProlog fails. */
	SCH_LEVEL_SRUN_PROLOG = 4,
	/* A step holds the GPUs that it inherits from its job. */
	SCH_LEVEL_INHERITED_GPUS = 4,
	/* An event keeps its fields from SCH_LEVEL_5_FIELD on, in whichever message they are. */
	SCH_LEVEL_NEW_FIELDS = 5,
	/* An array has plans for several tasks, and a plan may be in any partition of its job. The cluster's row says
	 * whether anything but new jobs has come since the last scheduling cycle. */
	SCH_LEVEL_PLANS = 5,
	/* Work that exceeds the budget of a log entry goes on in slices. */
	SCH_LEVEL_SLICES = 5,
	/* A start or end answers only the dependencies that name the job, and a long list keeps its progress in a row
	 * of its own. The search for a circular dependency is bounded. */
	SCH_LEVEL_DEPENDENCY_ROWS = 5,
	/* A large account tree has its fair-share factors in one row, which follows a change after a few seconds. */
	SCH_LEVEL_FAIR_SHARE_ROW = 5,
	/* Coordinators and operators change only the accounting records that Slurm lets them change. */
	SCH_LEVEL_ACCOUNT_RIGHTS = 5,
	/* A job keeps the total length of its earlier runs, and a run the name with which it started. */
	SCH_LEVEL_RUN_TOTALS = 5,
	/* A node remembers its former boots, and is drained when two hosts use its name. */
	SCH_LEVEL_CLONES = 5,
	/* A node or partition that leaves the configuration gets its state back when it returns. */
	SCH_LEVEL_REMOVED_NODES = 5,
	/* A lowered time-out starts again, and elections in quick succession do not restart SlurmdTimeout. */
	SCH_LEVEL_TIMEOUT_STARTS = 5,
	/* SlurmctldParameters=compat_drain_reason acts. */
	SCH_LEVEL_COMPAT_DRAIN_REASON = 5,
	/* A job is requeued if its node reports a preemption that a restore has discarded. */
	SCH_LEVEL_DISCARDED_PREEMPTION = 5,
	/* Any failed launch is the node's if it works elsewhere. Such a node is chosen last, and not by the jobs that
	 * failed there. The drain for a stuck step daemon ends with that daemon. */
	SCH_LEVEL_EVIDENCE = 5,
	/* The end of a run stores its cause; --retries and --time-left act. */
	SCH_LEVEL_END_CAUSE = 5,
	/* A run that shrinks records how long it had been suspended until then. */
	SCH_LEVEL_RESIZE_SUSPENDED = 5,
	/* A FUTURE node does not keep jobs from the nodes that are like it. */
	SCH_LEVEL_FUTURE_ALIKE = 5,
	/* The end of EpilogSlurmctld for a task of an array starts a scheduling cycle. */
	SCH_LEVEL_ARRAY_EPILOG = 5,
	/* The refusals of scontrol top and of a malformed array are reworded. */
	SCH_LEVEL_PLAIN_REFUSALS = 5,
	/* Tasks that are split off an ended record of an array count only once as ended. */
	SCH_LEVEL_ENDED_SPLIT = 5,
	/* --gpus takes several types. */
	SCH_LEVEL_GPU_TYPES = 5,
	/* A job that its active reservation or --batch keeps from ever running is refused, and more refusals have
	 * Slurm's code. --time-min lets a time limit drop to the longest that is allowed. */
	SCH_LEVEL_NEVER_RUNS = 5,
	/* Accounts can have quotas, and borrowing jobs are reclaimed. */
	SCH_LEVEL_ACCOUNT_QUOTAS = 5,
	/* Segments can be spread or consolidated, and have their own IMEX channels. Ranks can follow the topology. */
	SCH_LEVEL_SEGMENTS = 5,
	/* MusterNodeEnrollment=stateless acts. */
	SCH_LEVEL_STATELESS_NODES = 5,
	/* A node that registers can name its switches and blocks. */
	SCH_LEVEL_NODE_TOPOLOGY = 5,
	/* The configuration records the file that it came from, and its predecessors. */
	SCH_LEVEL_CONFIG_ORIGIN = 5,
	/* A run records whether its nodes have the features of --prefer. */
	SCH_LEVEL_PREFERRED = 5,
	/* A --prefer that is met takes the place of --constraint. */
	SCH_LEVEL_PREFER_REPLACES = 5,
	/* A partition's MaxCPUsPerNode and MaxCPUsPerSocket and a node's Weight can be 0. */
	SCH_LEVEL_ZERO_VALUES = 5,
	/* The reason of a job that is held by scontrol requeuehold says so. */
	SCH_LEVEL_REQUEUE_HOLD_DETAIL = 5,
	/* Jobs do not get NVIDIA_VISIBLE_DEVICES. */
	SCH_LEVEL_NO_NVIDIA_VARIABLE = 5,
	/* %N in a file name is the host's name. */
	SCH_LEVEL_HOST_IN_FILE_NAMES = 5,
	/* A node with another MUNGE key takes no jobs. */
	SCH_LEVEL_MUNGE_CHECK = 5,
	/* Only operators may make the job updates that Slurm keeps for them. */
	SCH_LEVEL_UPDATE_RIGHTS = 5,
	/* Only operators may list WCKeys. */
	SCH_LEVEL_PRIVATE_WCKEYS = 5,
	/* Preemption takes the jobs that lose the least work, and preemptible jobs fill gaps before plans. */
	SCH_LEVEL_LEAST_LOST_WORK = 5,
	/* The REST routes for job states and for one job's records answer as Slurm's do. */
	SCH_LEVEL_REST_REPLIES = 5,
	/* Commands read quotes, name jobs and choose exit codes as Slurm's do. */
	SCH_LEVEL_COMMAND_RESULTS = 5,
	/* The settings that earlier releases ignored act without enable_ignored_settings. */
	SCH_LEVEL_ALL_SETTINGS = 6,
	/* Jobs report progress, pauses and checkpoints. Hang limits can be updated, and a hang names the stalled node. */
	SCH_LEVEL_PROGRESS = 6,
	/* PrologFlags=DeferBatch acts. */
	SCH_LEVEL_DEFER_BATCH = 6,
	/* GPUs can be not ready or unobservable, which ends no run. A fault of most GPU nodes is held back. A node without
	 * RealMemory leaves the memory of its GPUs out. */
	SCH_LEVEL_GPU_STATES = 6,
	/* sched/fault/node_rules.def decides which failures make a node suspect, drain it or clear it. */
	SCH_LEVEL_NODE_RULES = 6,
	/* The responsive policy keeps each user's recent run times, for the jobs whose time limits say nothing. */
	SCH_LEVEL_RUN_HISTORY = 6,
	/* The check that a coordinator withholds no more of a quota than its owner is repeated when the event is applied. */
	SCH_LEVEL_WITHHELD_QUOTA = 6,
	/* Jobs' cgroups have the paths that they have under Slurm. */
	SCH_LEVEL_CGROUP_LAYOUT = 6,
	/* A node whose only jobs are suspended shows as MIXED. */
	SCH_LEVEL_SUSPENDED_MIXED = 6,
	/* An event keeps its fields from SCH_LEVEL_6_FIELD on. */
	SCH_LEVEL_FIELDS_OF_6 = 6,
	/* A request also reaches the tasks of an array that its own effects have split off (aftercorr). */
	SCH_LEVEL_FOLLOW_SPLIT_TASKS = 6,
	/* Any job of an account that borrows may be reclaimed, a job is protected longer after each reclaim, and the jobs of
	 * one quota are packed together. PreemptParameters=share_idle acts. */
	SCH_LEVEL_RECLAIM_BY_AMOUNT = 6,
	/* A job tries partitions of equal rank in the order in which it names them, and may preempt in each. */
	SCH_LEVEL_EACH_PARTITION = 6,
	/* A plan that waits for a job without a time limit keeps no job from starting. */
	SCH_LEVEL_OPEN_ENDED_PLANS = 6,
	/* A first plan on shared GPUs is followed by another cycle. */
	SCH_LEVEL_SHARED_GPU_PLANS = 6,
	/* AcctGatherEnergyType=acct_gather_energy/gpu acts. */
	SCH_LEVEL_GPU_ENERGY = 6,
	/* A reservation of all nodes gets those that are added later. */
	SCH_LEVEL_RESV_NEW_NODES = 6,
	/* A reservation repeats by the leader's local time, and no longer by UTC. */
	SCH_LEVEL_RESV_LOCAL_TIME = 6,
	/* The leader holds a scrontab job while its owner's groups do not give access to its partition or reservation. */
	SCH_LEVEL_CRON_ACCESS = 6,
	/* srun exits with 1 after a node failure or an OOM kill, its --no-kill acts on a step, and a step's canceller is kept. */
	SCH_LEVEL_STEP_ENDS = 6,
	/* SLURM_TOPOLOGY_ADDR names switches and blocks, and --open-mode=append reaches a job's steps. */
	SCH_LEVEL_TOPOLOGY_VARIABLES = 6,
	/* A new job is resolved in each of its partitions, and keeps what it requested. The submit filter sees derived
	 * counts. Lists of TRES have billing weights and GPU types. */
	SCH_LEVEL_RESOLVED_REQUESTS = 6,
	/* A job that takes whole nodes gets none with more CPUs than its partition's MaxCPUsPerNode. */
	SCH_LEVEL_EXCLUSIVE_CPU_LIMIT = 6,
	/* An update is checked only for what it changes, as the job's owner, and reports the tasks that refuse it. */
	SCH_LEVEL_UPDATE_CHECKS = 6,
	/* A stateless node of slurmd -Z that enrolls a new key takes the definition of its new agent. */
	SCH_LEVEL_NEW_DEFINITION = 6,
	/* Nodes read a job's output for its owner's web page. */
	SCH_LEVEL_WEB_OUTPUT = 6,
	/* sdiag counts each task of an array as submitted, and a job as failed only if a node has failed it. */
	SCH_LEVEL_JOB_COUNTERS = 6,
	/* sreport has a line for each TRES with a price, and acctasparent leaves out the parent's own jobs. */
	SCH_LEVEL_REPORT_LINES = 6,
	/* Reports charge the idle time of a reservation to those whom it names. */
	SCH_LEVEL_IDLE_RESERVATIONS = 6,
	/* Coordinators get the events and administrative actions of their accounts, and can run whatif for them. */
	SCH_LEVEL_COORDINATOR_HISTORY = 6,
	/* The JSON of muster why explains past periods only as far as that is cheap, unless it is verbose. */
	SCH_LEVEL_BOUNDED_WHY = 6,
};

enum { SCH_SPEC_LEVEL_4_FIELD = 600, SCH_LEVEL_5_FIELD = 1000, SCH_LEVEL_6_FIELD = 2000 };
/* The lowest supported level. Release 0.1.0 reports no version, and is recognized by it. A state that is not founded
 * yet has level 0. */
enum { SCH_LEVEL_OF_FIRST_RELEASE = 2 };

#endif
