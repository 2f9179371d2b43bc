/* cli/format/job_value.c: see job_value.h. */
#include "cli/format/job_value.h"

#include <inttypes.h>
#include <string.h>

#include "cli/args/filter.h"
#include "cli/format/job_request.h"
#include "proto/base/min_max.h"
#include "proto/layout/request.h"
#include "proto/schema/released_text.h"
#include "proto/value/depend.h"
#include "proto/value/sharing.h"
#include "proto/value/states.h"
#include "proto/value/tres.h"
#include "proto/value/spec_hints.h"

enum { USEC_PER_SEC = 1000000 };

const char *job_borrowing(const Mu__JobRow *job)
{
	if (!job->has_borrowing)
		return NULL;
	return job->borrowing ? "yes" : "no";
}

static bool can_report(const Mu__JobRow *job)
{
	return job->state == JOB_RUNNING || job->state == JOB_SUSPENDED;
}

int64_t job_progress_usec(const Mu__JobRow *job)
{
	int64_t latest_usec = 0;

	for (size_t i = 0; can_report(job) && i < job->n_alloc; i++)
		latest_usec = MU_MAX(latest_usec, job->alloc[i]->progress_usec);
	return latest_usec;
}

int64_t job_pause_end_usec(const Mu__JobRow *job, int64_t now_usec)
{
	int64_t latest_usec = 0;

	for (size_t i = 0; can_report(job) && i < job->n_alloc; i++)
		latest_usec = MU_MAX(latest_usec, job->alloc[i]->pause_end_usec);
	return latest_usec > now_usec ? latest_usec : 0;
}

const char *job_idle_gpu_mark(const Mu__JobRow *job)
{
	const Mu__IdleGpus *idle = job->idle_gpus;

	if (idle && idle->preempted)
		return "preempted";
	if (!idle || !idle->mark_usec || job->state != JOB_RUNNING)
		return NULL;
	if (idle->report_only)
		return "reported";
	return idle->warning_over ? "preemptible" : "warned";
}

uint32_t job_priority(const struct cli_cell *cell)
{
	return cell->partition_priority ? cell->partition_priority : cell->job->priority;
}

void job_put_priority_fraction(const struct cli_cell *cell, struct mu_buf *out)
{
	mu_buf_printf(out, "%.14f", (double)job_priority(cell) / UINT32_MAX);
}

/* ---- state ---- */

void job_put_reason_as_word(const Mu__JobRow *job, struct mu_buf *out)
{
	size_t from = out->len;

	cli_job_reason(job, out);
	for (size_t i = from; i < out->len; i++)
		out->data[i] = out->data[i] == ' ' ? '_' : out->data[i];
}

void job_put_nodes_or_reason(const Mu__JobRow *job, struct mu_buf *out)
{
	switch (job->state) {
	case JOB_PENDING:
	case JOB_TIMEOUT:
	case JOB_OUT_OF_MEMORY:
	case JOB_DEADLINE:
	case JOB_FAILED:
		mu_buf_str(out, "(");
		cli_job_reason(job, out);
		mu_buf_str(out, ")");
		break;
	default:
		mu_buf_str(out, cli_job_nodes(job));
		break;
	}
}

void job_put_dependency(const Mu__JobRow *job, struct mu_buf *out)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *text = cli_job_spec(job)->dependency;

	if (text && *text)
		mu_depends_show(text, job->depend_state, job->depend_array, job->n_depend_array, &arena, out);
}

/* Whether a node has yet to confirm a failure, which becomes NODE_FAIL if that node turns out to be lost. */
static bool end_is_provisional(const Mu__JobRow *job)
{
	bool failed = job->end_state == JOB_FAILED ||
		      (job->end_state == JOB_COMPLETED && (job->derived_code || job->derived_signal));

	if (failed && job->resume_phase == MU__RESUME_PHASE__RESUME_CHECKING)
		return true;
	if (!failed || !job->spec || !job->spec->batch || !job->n_alloc || !job->alloc[0]->confirmed)
		return false;
	for (size_t i = 0; i < job->n_alloc; i++)
		if (!job->alloc[i]->confirmed && !job->alloc[i]->released && !job->alloc[i]->lost)
			return true;
	return job->het_count > 0;
}

uint32_t job_accounting_state(const Mu__JobRow *job)
{
	if (job->state != JOB_COMPLETING)
		return job->state;
	if (job->requeue_after && job->end_state != JOB_PREEMPTED && job->end_state != JOB_NODE_FAIL)
		return JOB_REQUEUED;
	return job->end_state && !end_is_provisional(job) ? job->end_state : JOB_RUNNING;
}

void job_put_failed_node(const Mu__JobRow *job, struct mu_buf *out)
{
	if (job->failed_node)
		mu_buf_str(out, job->failed_node);
	else
		mu_released_failed_node(job, out);
}

/* ---- times ---- */

static bool waits_for_dependency(const Mu__JobRow *job)
{
	return job->state == JOB_PENDING &&
	       (job->reason == REASON_Dependency || job->reason == REASON_DependencyNeverSatisfied);
}

static int64_t future_begin_usec(const struct cli_cell *cell)
{
	return cell->job->eligible_usec > cell->now_usec ? cell->job->eligible_usec : 0;
}

int64_t job_eligible_usec(const struct cli_cell *cell)
{
	bool is_held = cell->job->reason == REASON_JobHeldAdmin || cell->job->reason == REASON_JobHeldUser;

	if (is_held && cell->job->state == JOB_RUNNING)
		return 0;
	return waits_for_dependency(cell->job) ? future_begin_usec(cell) : cell->job->eligible_usec;
}

int64_t job_accrue_usec(const struct cli_cell *cell)
{
	return waits_for_dependency(cell->job) || future_begin_usec(cell) ? 0
									  : cli_job_accrue_usec(cell->job);
}

int64_t job_start_usec(const struct cli_cell *cell)
{
	const Mu__JobRow *job = cell->job;

	if (job->state != JOB_PENDING)
		return job->start_usec;
	return job->plan_start_usec ? job->plan_start_usec : future_begin_usec(cell);
}

int64_t job_end_usec(const struct cli_cell *cell)
{
	const Mu__JobRow *job = cell->job;
	int64_t start = job_start_usec(cell);

	if (cli_job_end(job) || !start || job->time_limit_sec <= 0)
		return cli_job_end(job);
	return job->state == JOB_PENDING ? start + job->time_limit_sec * USEC_PER_SEC
					 : cli_job_end_planned(job, cell->now_usec);
}

int64_t job_forecast_usec(const struct cli_cell *cell, bool likely)
{
	if (cell->job->state != JOB_PENDING)
		return cell->job->start_usec;
	if (!cell->job->forecast)
		return 0;
	return likely ? cell->job->forecast->likely_usec : cell->job->forecast->early_usec;
}

int64_t job_preemptable_usec(const Mu__JobRow *job)
{
	if (job->state == JOB_PENDING)
		return 0;
	return job->preempt_eligible_usec || !job->preempt_usec ? job->preempt_eligible_usec
								: job->start_usec;
}

/* Evaluations that change nothing are not logged. Submission and start are evaluations too. */
int64_t job_last_evaluation_usec(const Mu__JobRow *job)
{
	int64_t usec = job->start_usec ? job->start_usec : job->submit_usec;

	return job->last_sched_usec > usec ? job->last_sched_usec : usec;
}

int64_t job_time_left_sec(const struct cli_cell *cell)
{
	int64_t limit = cell->job->time_limit_sec, used = cli_job_elapsed_sec(cell->job, cell->now_usec);

	if (limit <= 0)
		return NONZERO(limit);
	return limit > used ? limit - used : 0;
}

int64_t job_run_before_suspend_sec(const Mu__JobRow *job)
{
	if (job->state == JOB_PENDING || !job->suspend_usec)
		return 0;
	return (job->suspend_usec - job->start_usec - job->suspended_usec) / USEC_PER_SEC;
}

int64_t job_delay_boot_sec(const Mu__JobSpec *spec)
{
	const char *text = mu_spec_hint(spec, "delay-boot");
	int64_t sec;

	return text && !mu_span_parse(text, &sec, NULL) ? sec : 0;
}

/* ---- resources ---- */

void job_put_partitions(const struct cli_cell *cell, struct mu_buf *out)
{
	const Mu__JobSpec *spec = cli_job_spec(cell->job);
	bool waits = cell->job->state == JOB_PENDING ||
		     (cell->job->state == JOB_COMPLETING && cell->job->requeue_after);

	if (cell->partition) {
		mu_buf_str(out, cell->partition);
	} else if (waits && spec->n_partition > 1) {
		for (size_t i = 0; i < spec->n_partition; i++)
			mu_buf_printf(out, "%s%s", i ? "," : "", spec->partition[i]);
	} else if (cell->job->partition) {
		mu_buf_str(out, cell->job->partition);
	}
}

uint32_t job_max_nodes(const Mu__JobRow *job)
{
	uint32_t count = cli_job_node_count(job), asked = cli_job_spec(job)->nodes_max;

	return job->state == JOB_PENDING && asked > count ? asked : count;
}

bool job_shows_node_range(const Mu__JobRow *job)
{
	const Mu__JobSpec *spec = cli_job_spec(job);
	bool estimated = spec->cpus_per_task > 1 || spec->ntasks_per_node || spec->ntasks_per_core;

	return job->state == JOB_PENDING && (spec->nodes_max || !estimated);
}

void job_put_node_range(const Mu__JobRow *job, struct mu_buf *out)
{
	const char *counts = cli_job_spec(job)->node_counts;

	if (counts && job->state == JOB_PENDING)
		mu_buf_str(out, counts);
	else if (job_shows_node_range(job))
		mu_buf_printf(out, "%u-%u", cli_job_node_count(job), job_max_nodes(job));
	else
		mu_buf_printf(out, "%u", cli_job_node_count(job));
}

/* With --gpus-per-task, a task has the CPUs of its GPUs. */
static uint64_t task_cpus(const Mu__JobRow *job, uint32_t cpus_per_gpu)
{
	const Mu__JobSpec *spec = cli_job_spec(job);
	uint64_t for_gpus = mu_gpu_count(spec->gres_task, spec->n_gres_task) * cpus_per_gpu;
	uint64_t own = job->cpus_per_task ? job->cpus_per_task : 1;

	return for_gpus > own ? for_gpus : own;
}

uint64_t job_cpus_per_task(const Mu__JobRow *job)
{
	const Mu__JobSpec *spec = cli_job_spec(job);

	return task_cpus(job, spec->cpus_per_gpu ? spec->cpus_per_gpu : job->default_cpus_per_gpu);
}

uint64_t job_min_cpus(const Mu__JobRow *job)
{
	const Mu__JobSpec *spec = cli_job_spec(job);
	uint64_t for_tasks =
	    task_cpus(job, spec->cpus_per_gpu) * (spec->ntasks_per_node ? spec->ntasks_per_node : 1);
	uint32_t given = spec->total_cpus ? spec->mincpus_given : spec->mincpus;

	if (spec->requested && spec->requested->node_cpus)
		for_tasks = spec->requested->node_cpus;
	return given > for_tasks ? given : for_tasks;
}

/* As in Slurm, this counts the CPUs that MaxMemPerCPU adds only for --mem-per-cpu. */
void job_put_tres_per_task(const Mu__JobRow *job, struct mu_buf *out)
{
	Mu__JobSpec spec = *cli_job_spec(job);

	if (spec.cpus_per_task && spec.mem_cpu_mib && job->cpus_per_task > spec.cpus_per_task)
		spec.cpus_per_task = job->cpus_per_task;
	cli_put_tres_per_task(&spec, out);
}

void job_put_layout(const Mu__JobSpec *spec, struct mu_buf *out)
{
	const uint32_t counts[] = {spec->sockets_per_node, spec->cores_per_socket, spec->threads_per_core};

	for (size_t i = 0; i < sizeof counts / sizeof *counts; i++) {
		mu_buf_str(out, i ? ":" : "");
		if (counts[i])
			cli_put_number(out, counts[i]);
		else
			mu_buf_str(out, "*");
	}
}

void job_put_tracked_allocated(const Mu__JobRow *job, const char *tracked, struct mu_buf *out)
{
	if (job->state != JOB_PENDING && job->start_usec && job->node_count)
		cli_job_tracked_tres(job, true, tracked, out);
}

void job_put_gres_allocated(const Mu__JobRow *job, const char *none, struct mu_buf *out)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct mu_tres sum = {0};

	if (job->state == JOB_PENDING || !job->n_alloc)
		return;
	for (size_t i = 0; i < job->n_alloc; i++) {
		for (size_t k = 0; k < job->alloc[i]->n_gres; k++) {
			const Mu__GresGot *gres = job->alloc[i]->gres[k];
			bool typed = gres->type && *gres->type;

			mu_tres_add(&sum, &arena,
				    typed ? mu_arena_printf(&arena, "%s:%s", gres->name, gres->type)
					  : gres->name,
				    gres->count);
		}
	}
	mu_buf_str(out, sum.count ? "" : none);
	for (size_t i = 0; i < sum.count; i++)
		mu_buf_printf(out, "%s%s:%" PRIu64, i ? "," : "", sum.item[i].name, sum.item[i].count);
}

void job_put_per_gpu(uint64_t count, uint64_t by_default, struct mu_buf *out)
{
	if (count)
		mu_buf_printf(out, "gres/gpu:%" PRIu64, count);
	else if (by_default)
		mu_buf_printf(out, "gpu:%" PRIu64, by_default);
}

const char *job_qos_shown(const Mu__JobRow *job)
{
	const char *asked = cli_job_spec(job)->qos;

	return job->state == JOB_PENDING && asked && strchr(asked, ',') ? asked : job->qos;
}

static bool has_whole_nodes(const Mu__JobRow *job)
{
	const Mu__JobSpec *spec = cli_job_spec(job);

	if (spec->exclusive)
		return true;
	return job->n_alloc ? job->run_whole_nodes : spec->requested && spec->requested->whole_nodes;
}

const char *job_exclusive(const Mu__JobRow *job)
{
	Mu__JobSpec spec = mu_spec_from_hints(cli_job_spec(job));

	return mu_exclusive_name(&spec, has_whole_nodes(job));
}

const char *job_oversubscribe_mode(const Mu__JobRow *job)
{
	if (has_whole_nodes(job))
		return "NO";
	return cli_job_spec(job)->oversubscribe ? "YES" : "OK";
}

const char *job_oversubscribe(const Mu__JobRow *job)
{
	const Mu__JobSpec *spec = cli_job_spec(job);

	for (size_t i = 0; i < job->n_alloc; i++)
		if (job->alloc[i]->share && *job->alloc[i]->share)
			return "YES";
	if (has_whole_nodes(job))
		return "NO";
	if (spec->exclusive_user)
		return "USER";
	if (mu_spec_from_hints(spec).exclusive_topo)
		return "TOPO";
	const char *exclusive = mu_spec_hint(spec, "exclusive");

	if (exclusive && strcasecmp(exclusive, "mcs") == 0)
		return "MCS";
	return spec->oversubscribe ? "YES" : "OK";
}

/* ---- further requests ---- */

int64_t job_cpu_freq_khz(const Mu__JobSpec *spec, bool maximum)
{
	struct cli_cpu_freq freq = cli_cpu_freq_parse(mu_spec_hint(spec, "cpu-freq"));
	int64_t khz;

	return mu_number_parse("frequency", maximum ? freq.max : freq.min, 1, INT32_MAX, &khz, NULL)
		   ? JOB_UNSET
		   : khz;
}

void job_put_profile(const Mu__JobSpec *spec, struct mu_buf *out)
{
	static const char *const kinds[] = {"Energy", "Lustre", "Network", "Task"};
	const char *text = mu_spec_hint(spec, "profile");
	size_t from = out->len;

	for (size_t i = 0; text && i < sizeof kinds / sizeof *kinds; i++)
		if (strcasestr(text, kinds[i]) || strcasecmp(text, "all") == 0)
			mu_buf_printf(out, "%s%s", out->len > from ? "," : "", kinds[i]);
	if (text && out->len == from)
		mu_buf_str(out, "None");
}

void job_put_flags(const Mu__JobSpec *spec, struct mu_buf *out)
{
	const struct {
		const char *key;
		bool given, yes;
	} flags[] = {
	    {"GresEnforceBind", spec->near_gpus || spec->any_cpus, spec->near_gpus},
	    {"KillOInInvalidDependent", spec->has_kill_on_invalid_dep, spec->kill_on_invalid_dep},
	    {"SpreadJob", spec->spread_job, true},
	    {"SpreadSegments", spec->spread_segments, true},
	    {"ConsolidateSegments", spec->consolidate_segments, true},
	};
	size_t from = out->len;

	for (size_t i = 0; i < sizeof flags / sizeof *flags; i++)
		if (flags[i].given)
			mu_buf_printf(out, "%s%s=%s", out->len > from ? " " : "", flags[i].key,
				      flags[i].yes ? "Yes" : "No");
}

static const struct {
	const char *name, *json;
	bool in_all;
} mail_types[] = {
    {"ARRAY_TASKS", "ARRAY_TASKS", false},
    {"INVALID_DEPEND", "INVALID_DEPENDENCY", true},
    {"BEGIN", "BEGIN", true},
    {"END", "END", true},
    {"FAIL", "FAIL", true},
    {"REQUEUE", "REQUEUE", true},
    {"STAGE_OUT", "STAGE_OUT", true},
    {"TIME_LIMIT_50", "TIME=50%", false},
    {"TIME_LIMIT_80", "TIME=80%", false},
    {"TIME_LIMIT_90", "TIME=90%", false},
    {"TIME_LIMIT", "TIME=100%", false},
};

bool job_mails(const Mu__JobSpec *spec)
{
	return spec->mail_type && *spec->mail_type && strcmp(spec->mail_type, "NONE") != 0;
}

const char *job_mail_user(const Mu__JobRow *job)
{
	const char *given = cli_job_spec(job)->mail_user;

	return given && *given ? given : job->user;
}

void job_put_mail_types(const Mu__JobSpec *spec, bool json, struct mu_buf *out)
{
	size_t from = out->len;

	for (size_t i = 0; job_mails(spec) && i < sizeof mail_types / sizeof *mail_types; i++)
		if (cli_in_list(spec->mail_type, mail_types[i].name) ||
		    (mail_types[i].in_all && cli_in_list(spec->mail_type, "ALL")))
			mu_buf_printf(out, "%s%s", out->len > from ? "," : "",
				      json ? mail_types[i].json : mail_types[i].name);
}
