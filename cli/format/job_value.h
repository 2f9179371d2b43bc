/* cli/format/job_value.h: the values in proto/value/job_fields.def that take more than an expression. Pure.
 *
 * A function that writes to OUT writes nothing if the value is unset. Times are microseconds since 1970; 0 is unset. */
#ifndef CLI_FORMAT_JOB_VALUE_H
#define CLI_FORMAT_JOB_VALUE_H

#include "proto/layout/request.h"
#include "cli/format/column.h"
#include "proto/value/quota_use.h"
#include "proto/value/spec_hints.h"

#define JOB_UNSET INT64_MIN
#define IF(condition, number) ((condition) ? (int64_t)(number) : JOB_UNSET)
#define NONZERO(number) job_nonzero((int64_t)(number))
#define CODE_AND_SIGNAL(code, signal) (256 * (int64_t)(code) + (255 & (signal)))
#define EXIT_CODE_OF(number) ((int32_t)((number) >> 8))
#define EXIT_SIGNAL_OF(number) ((int32_t)(255 & (number)))

/* What groups of rows read. */
#define JOB_READS_TASK_CPUS "cpus_per_task spec.cpus_per_gpu spec.gres_task spec.requested"
#define JOB_READS_ELAPSED "start_usec end_usec suspend_usec suspended_usec resize_usec resize_suspended_usec"
#define JOB_READS_GRES "spec.gres spec.hint"
#define JOB_READS_MEMORY "mem_cpu_mib mem_node_mib run_mem_gpu_mib spec.mem_gpu_mib"
#define JOB_READS_NODES "node_count nodes_min nodes_estimate"
#define JOB_READS_PATH "batch_host batch_host_name name_at_start start_usec user spec.name spec.work_dir"
#define JOB_READS_FEATURES "spec.features spec.prefer preferred start_usec"
#define JOB_READS_REASON "reason reason_detail exit_signal"
#define JOB_READS_SHARING                                                                              \
	"spec.requested run_whole_nodes alloc spec.exclusive spec.exclusive_user spec.exclusive_topo " \
	"spec.oversubscribe spec.hint"
#define JOB_READS_START "start_usec plan_start_usec plan_detail eligible_usec"
#define JOB_READS_STATE "errands resume_phase special_exit stopped"

static inline int64_t job_nonzero(int64_t number)
{
	return number ? number : JOB_UNSET;
}

/* With squeue -P, the priority in the line's partition. */
uint32_t job_priority(const struct cli_cell *cell);
void job_put_priority_fraction(const struct cli_cell *cell, struct mu_buf *out);

void job_put_reason_as_word(const Mu__JobRow *job, struct mu_buf *out); /* with "_" for blanks */
void job_put_nodes_or_reason(const Mu__JobRow *job, struct mu_buf *out);
void job_put_dependency(const Mu__JobRow *job, struct mu_buf *out); /* the part that is not fulfilled */
/* Accounting has no COMPLETING: such a job is shown in the state that it will have, once that is certain. */
uint32_t job_accounting_state(const Mu__JobRow *job);
void job_put_failed_node(const Mu__JobRow *job, struct mu_buf *out);

int64_t job_eligible_usec(const struct cli_cell *cell);
int64_t job_accrue_usec(const struct cli_cell *cell);
int64_t job_start_usec(const struct cli_cell *cell); /* actual or expected */
int64_t job_end_usec(const struct cli_cell *cell);   /* actual or expected */
int64_t job_forecast_usec(const struct cli_cell *cell, bool likely);
int64_t job_preemptable_usec(const Mu__JobRow *job);
int64_t job_last_evaluation_usec(const Mu__JobRow *job);
int64_t job_time_left_sec(const struct cli_cell *cell); /* -1: unlimited */
int64_t job_run_before_suspend_sec(const Mu__JobRow *job);
int64_t job_delay_boot_sec(const Mu__JobSpec *spec);
/* Of a running or suspended job, over all its nodes: its last report to $MUSTER_PROGRESS, and the end of a current pause. */
int64_t job_progress_usec(const Mu__JobRow *job);
int64_t job_pause_end_usec(const Mu__JobRow *job, int64_t now_usec);

void job_put_partitions(const struct cli_cell *cell, struct mu_buf *out);
uint32_t job_max_nodes(const Mu__JobRow *job);
uint64_t job_cpus_per_task(const Mu__JobRow *job);
uint64_t job_min_cpus(const Mu__JobRow *job);
void job_put_tres_per_task(const Mu__JobRow *job, struct mu_buf *out);
void job_put_layout(const Mu__JobSpec *spec, struct mu_buf *out); /* "2:*:*" */
/* "gpu:a100:4" over all nodes; NONE if the job has nodes but no GRES. */
void job_put_gres_allocated(const Mu__JobRow *job, const char *none, struct mu_buf *out);
void job_put_per_gpu(uint64_t count, uint64_t by_default, struct mu_buf *out);
const char *job_qos_shown(const Mu__JobRow *job); /* of a pending job, its whole list */
const char *job_oversubscribe(const Mu__JobRow *job);
/* Slurm 26.05 splits that into NO, NODE, USER or TOPO, and YES, NO or OK. */
const char *job_exclusive(const Mu__JobRow *job);
const char *job_oversubscribe_mode(const Mu__JobRow *job);
const char *job_borrowing(const Mu__JobRow *job); /* "yes", "no", or NULL if quotas do not apply */
/* Under IdleGpuTime: "warned", "preemptible", "preempted", "reported", or NULL without a mark. */
const char *job_idle_gpu_mark(const Mu__JobRow *job);

int64_t job_cpu_freq_khz(const Mu__JobSpec *spec, bool maximum);
void job_put_profile(const Mu__JobSpec *spec, struct mu_buf *out); /* "Energy,Task" */
void job_put_flags(const Mu__JobSpec *spec, struct mu_buf *out);   /* "GresEnforceBind=Yes SpreadJob=Yes" */

bool job_mails(const Mu__JobSpec *spec);
const char *job_mail_user(const Mu__JobRow *job);
/* "BEGIN,END", with ALL spelt out. JSON has other names for some types. */
void job_put_mail_types(const Mu__JobSpec *spec, bool json, struct mu_buf *out);

/* Whether scontrol prints NumNodes as MIN-MAX. */
bool job_shows_node_range(const Mu__JobRow *job);
/* The count of its nodes or, while it is pending, the range or list of counts that it may have. */
void job_put_node_range(const Mu__JobRow *job, struct mu_buf *out);
/* The allocated TRES. Unless TRACKED (cli_tracked_tres) is NULL, only with the types of GRES in it. */
void job_put_tracked_allocated(const Mu__JobRow *job, const char *tracked, struct mu_buf *out);

#endif
