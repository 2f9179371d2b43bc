/* cli/format/column.h: what a getter of proto/value/columns.def sees, and the sets of columns made from its rows. */
#ifndef CLI_COLUMN_H
#define CLI_COLUMN_H

#include "cli/client/cli.h"
#include "cli/format/table.h"
#include "proto/schema/account.pb-c.h"
#include "proto/schema/rows.pb-c.h"

struct cli_report;

/* Nodes of one partition that a line of sinfo shows together. */
struct cli_group {
	const Mu__PartitionRow *partition;
	const Mu__NodeRow **node;
	size_t count;
};

/* Added to RET: allocated, idle, other, all of them. */
void cli_group_nodes(const struct cli_group *g, size_t ret[4]);
const char *cli_partition_exclusive(const Mu__PartitionConf *p); /* NO, NODE, USER or TOPO */
void cli_partition_node_sets(const Mu__PartitionConf *p, struct mu_buf *out); /* the words of Nodes= that are no nodes */
void cli_group_cpus(const struct cli_group *g, size_t ret[4]);

enum cli_cell_flags {
	CELL_NOCONVERT = 1,
	CELL_EXACT = 2,
	CELL_GATHERS_ENERGY = 4,
};
/* A line. Which members are set depends on the set of columns. All borrowed. */
struct cli_cell {
	const Mu__JobRow *job;
	const Mu__StepRow *step;
	const Mu__Usage *usage; /* sacct: what the steps of the job used together */
	const struct cli_group *group;
	const char *partition; /* squeue -P: instead of the job's own */
	uint32_t partition_priority; /* squeue -P: the job's priority there; 0: its own */
	const char *cluster;
	int64_t now_usec;
	int64_t from_usec, to_usec; /* sacct -T: times are cut to it; 0: no limit */
	unsigned flags;
	const struct mu_map *qos_ids; /* sacct: name -> Mu__QosRow; NULL: not asked for */
	const char *tracked_tres;     /* cli_tracked_tres; NULL: all types of GRES are listed */
	char unit;		      /* sacct --units: 0, or one of K M G T P */
	/* sacctmgr, sshare, sprio */
	const struct cli_mgr_cell *mgr;
	const Mu__ShareRow *share;
	const Mu__PriorityRow *prio;
	const struct cli_report *report; /* sreport */
	struct mu_arena *arena;
	const char *pids; /* sstat */
	const struct cli_column *column; /* set by cli_acct_row and cli_model_columns, for getters of several columns */
};

extern const struct cli_columns cli_job_columns;  /* squeue */
extern const struct cli_columns cli_step_columns; /* squeue -s */
extern const struct cli_columns cli_node_columns; /* sinfo */
extern const struct cli_columns cli_acct_columns; /* sacct */

/* Whether FORMAT has one of sacct's columns that show energy. */
bool cli_acct_shows_energy(const struct cli_format *format);

/* ---- shared by getters and by scontrol ---- */
const Mu__JobSpec *cli_job_spec(const Mu__JobRow *job); /* never NULL */
/* Seconds between two moments as both are shown, in whole seconds: what tables and reports add up. */
int64_t cli_between_sec(int64_t from_usec, int64_t to_usec);
uint32_t cli_job_state(const Mu__JobRow *job); /* as people know it: SPECIAL_EXIT is a way of waiting, CONFIGURING one of running */
const char *cli_job_counted_licenses(const Mu__JobRow *j); /* among its TRES: those with which it started; may be NULL */
int64_t cli_job_accrue_usec(const Mu__JobRow *j); /* since when its age counts; 0: it does not */
int64_t cli_job_elapsed_sec(const Mu__JobRow *job,
			    int64_t now_usec); /* without the time that it was suspended */
int64_t cli_job_suspended_sec(const Mu__JobRow *job, int64_t now_usec);
int64_t cli_job_end_planned(const Mu__JobRow *job,
			    int64_t now_usec); /* at its limit; it has one, and has started */
/* Nodes and end of the job as it is now: one that waits again, or ended while it waited, has neither nodes
 * nor (waiting) an end, whatever its last run had. "" and 0 then. */
const char *cli_job_nodes(const Mu__JobRow *job);
int64_t cli_job_end(const Mu__JobRow *job);
/* The signal of JOB's exit code as accounts have it: 0 for a job that the cluster ended, whose steps tell
 * what they were sent. */
int32_t cli_job_exit_signal(const Mu__JobRow *job);
/* In accounting, 0 for a job that was cancelled, timed out or was preempted. */
int32_t cli_job_exit_code(const Mu__JobRow *job);
/* In accounting, a job that was cancelled has not kept its last reason. */
const char *cli_job_accounting_reason(const Mu__JobRow *job);
/* 0 if some task has an exit code: as in Slurm, a status is a code or a signal, and the code ranks higher. */
int32_t cli_step_exit_signal(const Mu__StepRow *step);
/* A step that a signal or its job's time limit has ended counts as cancelled. */
uint32_t cli_step_accounting_state(const Mu__JobRow *job, const Mu__StepRow *step);
/* "Resources", or "ReqNodeNotAvail, UnavailableNodes:n1". */
void cli_job_reason(const Mu__JobRow *job, struct mu_buf *out);
/* The full reason if that is more than its word, or else the job's detail, if any. */
void cli_job_state_description(const Mu__JobRow *job, struct mu_buf *out);
/* The reason as one word, as Slurm's JSON and accounting have it. */
const char *cli_job_reason_word(const Mu__JobRow *job);
/* The job's detail, unless cli_job_reason includes it; otherwise NULL. */
const char *cli_job_state_note(const Mu__JobRow *job);
/* The features of --prefer if the job has got them, and otherwise those of --constraint. May be NULL. */
const char *cli_job_features(const Mu__JobRow *job);
uint32_t cli_job_node_count(const Mu__JobRow *job);	   /* that it has, else the least that it asks for */
uint64_t cli_job_requested_cpus(const Mu__JobRow *job);	   /* as submitted, whatever it was allocated */
uint64_t cli_job_memory(const Mu__JobRow *job, bool held); /* MiB on all nodes together */
/* "cpu=1,mem=100M,node=1,billing=1,gres/gpu=2": id order, or with the cell ACCT of accounting by name and in
 * its unit. HELD: what is allocated. */
void cli_job_tres(const Mu__JobRow *job, bool held, const struct cli_cell *acct, struct mu_buf *out);
/* In id order, with only those types of GRES that TRACKED (cli_tracked_tres) lists. */
void cli_job_tracked_tres(const Mu__JobRow *job, bool held, const char *tracked, struct mu_buf *out);
void cli_step_tres(const struct cli_cell *acct, struct mu_buf *out);
struct cli;
/* Asks the controllers for AccountingStorageTRES. NULL if that fails. */
const char *cli_tracked_tres(struct cli *c);
/* Megabytes as "100M", "4G"; in the unit that C asks for with --units or --noconvert. */
void cli_put_mem(const struct cli_cell *c, struct mu_buf *out, uint64_t mib);
/* The reservations that it asks for, else the one that took it in; may be NULL. */
const char *cli_job_reservation(const Mu__JobRow *job);
const Mu__StepRequest *cli_step_request(const Mu__StepRow *step); /* never NULL */
void cli_put_step_suffix(uint32_t step, struct mu_buf *out);	  /* ".0", ".batch" */
void cli_put_step_ports(const Mu__StepRow *step, const char *none, struct mu_buf *out);
const char *cli_step_distribution(const Mu__StepRow *step);	  /* "Block" */
bool cli_gres_has_devices(const Mu__GresHave *entry); /* false for a mere counter */
/* "gpu:a100:2(S:0-1)" of a node; "" when there is none. */
void cli_node_gres(const Mu__NodeRow *n, struct mu_buf *out);
void cli_node_gres_used(const Mu__NodeRow *n, struct mu_buf *out);
void cli_node_gres_drain(const Mu__NodeRow *n, struct mu_buf *out); /* devices at fault, or N/A */
void cli_node_gres_given(const Mu__AllocNode *n, struct mu_buf *out); /* to one job: gpu:a100:2(IDX:0-1) */
/* GresIdx= and what is known of unit K of G. */
void cli_node_device(const Mu__GresHave *g, size_t k, struct mu_buf *out);
/* "DefCpuPerGPU=4,DefMemPerGPU=100", however they were written. */
void cli_partition_job_defaults(const Mu__PartitionConf *p, struct mu_buf *out);
/* How many CPUs the node keeps for the system. LIST, unless NULL, gets their IDs. */
uint32_t cli_node_specialized_cpus(const Mu__NodeRow *n, struct mu_buf *list);
const char *cli_node_address(const Mu__NodeRow *n);
const char *cli_node_hostname(const Mu__NodeRow *n);
const char *cli_node_next_state(const Mu__NodeRow *n); /* after its reboot; NULL: none */
uint32_t cli_node_boards(const Mu__NodeRow *n);
uint64_t cli_node_disk(const Mu__NodeRow *n);
void cli_node_state_flags(const Mu__NodeRow *n, char out[128]); /* "IDLE+DRAIN" */
uint32_t cli_node_cpus(const Mu__NodeRow *n);
uint64_t cli_node_memory(const Mu__NodeRow *n);
uint32_t cli_node_sockets(const Mu__NodeRow *n);
uint32_t cli_node_cores(const Mu__NodeRow *n);
uint32_t cli_node_threads(const Mu__NodeRow *n);
/* Number by which sinfo sorts states: flags above the base. */
uint32_t cli_node_state_rank(const Mu__NodeRow *n);
uint32_t
cli_node_shown_base(const Mu__NodeRow *n); /* enum mu_node_base with ALLOCATED and MIXED told apart */
void cli_put_bytes(struct mu_buf *out, ProtobufCBinaryData bytes, const char *none);
/* A pattern such as "slurm-%j.out" with what is known of the job filled in, made absolute by the work
 * directory. */
void cli_job_path(const Mu__JobRow *job, ProtobufCBinaryData pattern, const char *none, struct mu_buf *out);
/* The same for an output file, but the letters that differ between an array's pending tasks stay. */
void cli_job_path_known(const Mu__JobRow *job, ProtobufCBinaryData pattern, struct mu_buf *out);

void cli_put_in_unit(struct mu_buf *out, uint64_t amount, uint64_t unit, char letter);

#endif
