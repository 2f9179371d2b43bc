/* exec/agent/runtime/agent.h: inside muster-agent: the state of one node's agent and how its files share it.
 *   agent.c          options, configuration, start, the loop
 *   agent_link.c     threads that ask controllers
 *   agent_cluster.c  registering, polling, reports, configuration: what is said to controllers
 *   run_driver.c     runs the state machine of each run (exec/run/machine.h); the other run_*.c are its actions
 *   agent_launch.c   limits, script and order of a step; its shepherd
 *   agent_spare.c    shepherds that wait for another step
 *   agent_suspend.c  attempts that stand still
 *   agent_limit.c    time limits of steps that run
 *   agent_resize.c   attempts that gave nodes back
 *   agent_recover.c  what an earlier agent left in the spool and in control groups
 *   agent_step.c     srun and salloc: connections, requests, grants: the step manager
 *   agent_bind.c     CPUs, memory nodes and GPUs of each task
 *   agent_attach.c   sattach: the connection goes to the step's shepherd
 *   agent_place.c    where a step's tasks go inside the allocation
 *   agent_prog.c     prolog, epilog, health check: the site's programs
 *   agent_look.c     what the steps here use now, for sstat
 *   agent_errand.c   programs for jobs that need not be here: PrologSlurmctld, EpilogSlurmctld
 *   agent_lost.c     FenceProgram, for other nodes
 *   agent_mail.c     what a job's owner is told by mail
 *   agent_container.c  containers of steps: oci.conf, what is left of them
 *   agent_private.c  folders of a job's own in place of /tmp
 *   agent_shm.c      shared memory that jobs leave behind
 *   agent_gpu.c      the watcher of GPUs: faults, use
 *   agent_hold.c     allocations and steps on several nodes that live as long as a client's connection
 * One thread holds all of it; the link threads know only bytes. */
#ifndef EXEC_AGENT_H
#define EXEC_AGENT_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "exec/cgroup/cgroup.h"
#include "exec/agent/runtime/env.h"
#include "exec/agent/runtime/job_scope.h"
#include "exec/hardware/inventory.h"
#include "exec/agent/runtime/orders.h"
#include "exec/common/shepherd.pb-c.h"
#include "exec/run/step.h"
#include "log/auth/auth.h"
#include "log/client/job_container.h"
#include "log/net/stream.h"
#include "proto/value/failure.h"
#include "proto/base/arena.h"
#include "proto/base/hash.h"
#include "proto/base/map.h"
#include "proto/schema/conf.pb-c.h"
#include "proto/schema/wire.pb-c.h"

enum {
	AGENT_ATTEMPTS_MAX = 4096, /* held at a time: two per CPU of the largest node */
	AGENT_STEPS_MAX = 4096,	   /* running steps of one attempt */
	AGENT_CLIENTS_MAX = 256,   /* sruns whose request is being read */
	AGENT_HOLDERS_MAX = 4096,  /* connections that hold an allocation or a step: one for each attempt */
	AGENT_CLIENT_USEC = 10000000, /* a request is there within this time, or its connection is cut */
	AGENT_ASKS_MAX = 64 << 20,    /* bytes of requests not yet complete, all together */
	AGENT_REPORT_BATCH = 128,     /* events in one report: controllers take no more, CTL_BATCH_EVENTS / 2 */
	AGENT_BLOB_MAX = 64 << 20,    /* a script or an environment */
	AGENT_BLOBS_KEPT = 64,	      /* of at most so many bytes each: 4 MiB */
	AGENT_BLOB_KEPT_MAX = 64 << 10,
	AGENT_POLL_SLACK_MSEC = 15000, /* beyond the long poll's own wait */
	AGENT_ASK_MSEC = 20000,
	AGENT_REPORT_SLOW_USEC =
	    1000000, /* from here on a power cut must not take an end that nobody has taken yet */
	AGENT_STEP_REPORT_USEC = 1000000, /* steps are reported at most this often */
	AGENT_RETRY_USEC = 500000
};

/* One thread with one connection: a request at a time. */
struct agent_link;

enum step_row { STEP_ROW_NONE, STEP_ROW_STARTED, STEP_ROW_ENDED };

struct agent_step {
	struct agent_step *next;
	struct mu_arena arena;
	Mu__StepOrder *order;
	pid_t pid; /* -1: the child of an earlier agent; 0: waited for */
	int control;
	struct stream_reader reader;
	struct mu_buf out;    /* frames for the shepherd */
	enum { DAEMON_EXITS, DAEMON_STAYS, DAEMON_WAITS } daemon; /* for another step: it was asked to, or does */
	int64_t daemon_boot_usec; /* when its step daemon was started, perhaps for an earlier step */
	size_t daemon_name_max;	  /* see struct agent_daemon */
	struct mu_bits *cpus; /* abstract CPUs it holds alone; NULL: it shares */
	/* Of a step with a daemon, only what the agent has seen of the phase. KILLING: it has killed the daemon. */
	Mu__StepRecord record;
	bool lead_here; /* its part on this node was started and counts by itself */
	Mu__StepPart **part; /* of a lead (exec/agent/step_lead.h), in ARENA */
	size_t n_part;
	int64_t srun_awaited_usec; /* of a lead, as in struct step_facts */
	bool looked_at;	     /* its shepherd was asked what it uses */
	Mu__StepState *look; /* its answer, in LOOK_ARENA */
	struct mu_arena look_arena;
	enum step_row logged, sent; /* what a controller has, and what is on its way */
	Mu__StepEnd *end; /* in ARENA */
};

static inline bool agent_step_is_lead(const struct agent_step *s)
{
	return s->n_part > 0;
}

static inline bool agent_step_has_daemon(const struct agent_step *s)
{
	return !agent_step_is_lead(s) && !step_has_ended(&s->record);
}

/* How a job ended: its script or its salloc, and the worst of its steps. */
struct agent_codes {
	int32_t exit_code, exit_signal, derived;
};

enum agent_delivery { AGENT_UNSENT, AGENT_SENT, AGENT_CONFIRMED }; /* of a report to the controllers */

struct agent_attempt {
	struct agent_attempt *next;
	struct mu_arena arena;
	Mu__AttemptRecord *record;
	const Mu__AttemptOrder *order; /* record->order */
	struct run_facts facts;
	char name[32];	/* job_<id>_<attempt> */
	char dir[4096]; /* of the spool */
	char cgroup[EXE_CGROUP_PATH]; /* see job_cgroup.h */
	bool wants_script, wants_env;
	struct mu_buf script, env; /* blobs so far */
	struct agent_step *step;
	int64_t step_retry_boot_usec; /* when a new step asks the user cache or a file server again; 0: none waits */
	int64_t site_deadline_boot_usec; /* see site_files.c; 0: it has not had to wait */
	struct agent_spare *spare; /* shepherds that wait for another step */
	struct agent_waiting *waiting; /* see agent_waiting.h; in ARENA */
	size_t steps_live;
	uint32_t saved_step;	      /* next_step as the record on disk has it */
	int64_t replace_boot_usec;    /* until then the record is overwritten in place; 0: it is replaced */
	int64_t freeze_boot_usec;     /* when the time to handle SIGTSTP ends; 0: it does not run */
	int64_t unkillable_boot_usec; /* what lives past this moment survives SIGKILL; 0: not ending */
	char early_notices[1024];     /* lines of scontrol notify for a holder that has yet to connect */
	int64_t blob_since_usec;
	int64_t limit_sent_usec; /* the last facts.limit_report_usec that has gone into a report */
	int64_t gpu_check_boot_usec; /* when to check that --gpu-idle can work; 0: not set yet */
	int64_t spool_full_since_usec, spool_refused_usec; /* see spool_wait.h */
	size_t parts_unreported, parts_sent; /* counted from the end of record->part; see launch/part_report.h */
	struct phase_report *phase_report; /* launch/phase_report.c */
	struct run_progress *progress; /* see run_progress.h; in ARENA, or NULL */
	struct replica_watch *replica; /* see replica_watch.h; likewise */
	struct idle_watch *idle_watch; /* see idle_watch.h; likewise */
	bool hang_watched;	     /* by this agent process */
	const char *failed_task;     /* names the first one, for the mail; in ARENA, or NULL */
	const char *failed_later;    /* likewise, the first one of the last step that failed */
	int64_t failure_noted_usec;  /* the end of that step */
	uint32_t blob_failures;
	struct agent_codes codes; /* as far as this node knows them */
	bool steps_changed, report_sent, extern_told;
	bool reuses;	  /* see burst_allows_reuse */
	enum { TURN_NOT_ASKED, TURN_AWAITED, TURN_GIVEN } turn; /* see burst_awaits_turn */
	uint32_t checked_failure; /* self_check.h has seen this failure of the record */
	bool reuses_dir;  /* these two: see spool_pool.h */
	int64_t script_ctime_nsec;
	bool script_is_written;
	bool keeps_cgroups; /* these two: see cgroup_pool.h */
	struct mu_hash cgroup_kind;
	bool discarded;   /* a restored log does not have it: see resync.h */
	bool end_on_disk; /* forced there, for nobody else had it */
	enum { PRIVATE_UNMADE, PRIVATE_MAKING, PRIVATE_MADE, PRIVATE_REMOVED } private_dirs;
	bool images_removed;
	bool forced; /* the agent itself has sent SIGKILL to its processes */
	int64_t gpu_start_boot_usec; /* since when its start has waited for its GPUs; 0: it has not */
	uint64_t link_request;	     /* the scan of the links that its end waits for; 0: none */
	int64_t link_wait_boot_usec; /* until when */
	bool awaits_gpus;	     /* one of them is known not to be healthy */
	bool waits_for_gpus;	     /* its epilog starts when the agent has let go of them */
	bool gpus_checked;	     /* a monitor has had its GPUs at its end, or none can */
	bool gpu_usage_sent;	     /* a report with the present signs of a hang is on its way */
	unsigned cleaners;	     /* programs that remove its directories, or what its containers left */
	Mu__AttemptEnded *early;     /* its end, while something of it is still there; in ARENA */
	size_t ended_rows_sent;	     /* step rows of its final report that are on their way ahead of it */
	enum agent_delivery early_delivery;
	enum agent_delivery ready_delivery; /* that this node is ready, where the job waits for all */
	struct agent_errand *errand; /* not an attempt: only how an errand's program is shown its job */
};

struct agent_client;
struct agent_prog;
struct agent_errand;
struct agent_lost;

/* A script or environment that was fetched lately: jobs of one array, or one loop, have the same. */
struct agent_blob {
	uint8_t hash[MU_HASH_BYTES];
	struct mu_buf bytes; /* empty: none */
	uint64_t used;	     /* turn at which it was last wanted */
};

/* The node's GRES devices, while they are watched. */
struct agent_gpu {
	int fd;		  /* readable when a watcher or the kernel log has news; -1: none */
	bool changed;	  /* the inventory is newer than the last registration */
	bool registering; /* one is on its way on the blob link */
	bool suspect;	  /* something hung, perhaps in the driver: a scan is to find out */
	struct agent_gpu_state *state;
};

struct agent {
	/* What it was started with. */
	char node[256], cluster[256], conf_path[4096], spool[3072], run_dir[2048], shepherd[4096],
	    program[4096];
	char *controllers; /* their addresses, as client_open_servers takes them */
	char *host_name; /* NodeRow.host_name. An emulated node stands for a host of its own name. */
	bool emulate, foreground, clean, print_node, print_gres;
	int verbose;
	struct job_container private; /* for new runs */
	uint32_t pids_max; /* of a job; 0: no limit */
	const char *conf_option, *conf_servers, *log_file;
	bool configless, change_dir, lock_memory;
	enum { AGENT_STATIC, AGENT_DYNAMIC_NORMAL, AGENT_DYNAMIC_FUTURE } dynamic; /* -Z, -F */
	const char *dynamic_conf, *future_feature;
	char *topology; /* from --conf, or NULL */
	char *cgroup_fault; /* why no job can start here, or NULL */
	bool confines_devices; /* of new runs: see device_check.h */
	struct mu_arena conf_arena;
	Mu__Config *config;
	const Mu__NodeConf *conf;
	const Mu__Config *live; /* as the log has it now: what concerns jobs is read here */
	struct mu_arena live_arena;
	struct auth_keys keys;
	struct exe_inventory inventory;
	struct agent_gpu gpu;
	struct exe_cgroup_host host;
	struct job_scope scope;
	uint32_t kill_wait_sec, heartbeat_sec;
	int64_t start_usec;
	/* What it holds. */
	bool reports_boot; /* -b */
	char *extra, *instance_id, *instance_type; /* from the command line; may be NULL */
	int spool_dir, lock_fd;
	struct agent_attempt *attempt;
	size_t attempt_count;
	struct agent_client *client;
	size_t client_count, holder_count;
	struct agent_prog *prog;
	/* Called when one of these programs has exited. */
	void (*prog_finished)(struct agent *a, struct agent_prog *p, bool good, int status, const char *detail);
	struct agent_errand *errand;
	struct agent_lost *lost;
	size_t prog_count;
	struct agent_shm *shm; /* one for each user whose leavings wait */
	int64_t shm_boot_usec;
	bool health_running, health_done;
	bool health_passed, health_failed; /* some periodic check has exited with 0; with another code */
	/* No job starts until the first health check has run and a registration has said so. */
	enum { FIRST_CHECK_OVER, FIRST_CHECK_PENDING, FIRST_CHECK_ENDED, FIRST_CHECK_SENT } first_check;
	bool register_early;	    /* OrderSet.register_early */
	int64_t answered_boot_usec; /* when a controller last answered on the poll link */
	int64_t suspect_since_usec; /* as in the last orders */
	bool health_wanted;	    /* the node has become suspect since its last check */
	int64_t health_boot_usec; /* when the next check is due */
	int listener, tcp_listener, signal_fd, wake_fd;
	char listen_fault[MU_ERR_TEXT]; /* why the TCP port is closed; "": it is open */
	bool listen_fault_sent;		/* with the last registration */
	char address[64];		/* this node's, numeric; "": not known yet */
	int64_t listen_again_usec, address_again_usec;
	/* What it has with the controllers. */
	struct agent_link *poll_link, *report_link, *blob_link;
	enum { AGENT_ASKED_NOTHING, AGENT_ASKED_POLL, AGENT_ASKED_REGISTER, AGENT_ASKED_CONFIG } asked;
	bool register_ordered; /* by the controllers, which may have given this node up */
	bool registered, register_wanted, config_wanted, looked;
	bool config_differs; /* the active configuration is not the node's file, and is yet to be compared */
	uint64_t seen_pos; /* position of the orders last received: a registration says what it rests on */
	uint64_t base_pos, register_pos; /* position of the last set; starts wait for register */
	bool has_recovered;
	bool has_strays; /* cgroups without a record may be left */
	uint8_t base_digest[64];
	size_t base_digest_len;
	uint8_t config_hash[64];
	size_t config_hash_len;
	int last_code; /* of the orders' link: said once */
	int64_t poll_again_usec, report_again_usec, blob_again_usec, steps_told_usec;
	int64_t report_asked_usec; /* when the report went out that is on its way */
	struct agent_attempt *blob_for;
	bool blob_is_env;
	struct agent_blob blob[AGENT_BLOBS_KEPT];
	uint64_t blob_turn;
	bool stop, hangup;
};
struct pollfd;

enum agent_client_kind { AGENT_ASKS, AGENT_HOLDS /* an allocation */, AGENT_LEADS /* a step */ };
struct agent_client {
	struct agent_client *next;
	int fd;
	bool remote, dead; /* dead: dropped once OUT is sent */
	enum agent_client_kind kind;
	int64_t since_usec, sent_usec; /* when it connected; when it last took output */
	struct stream_reader reader;
	struct mu_buf ask, out;
	size_t out_sent;
	struct stream_handshake *handshake; /* NULL: none is in progress */
	uint32_t keyed_job;		    /* whose key the encryption is based on */
	bool is_operator;		    /* it has only that job's stream_operator_key */
	bool waits_for_user; /* ASK is taken up again when the user directory has answered */
	uint32_t job, attempt, step; /* what it holds, or looks at */
	int64_t look_until_usec;     /* 0: it does not look */
};

/* What each task of the step uses of what the node gives it, into O, whose tasks, CPUs and devices are
 * known. 0, or MU_EINVAL. */
struct agent_placing;

#endif
