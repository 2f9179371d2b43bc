/* cli/format/column_acct.c: the columns of sacct. A cell is a job (step NULL) or one of its steps. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <strings.h>
#include <unistd.h>

#include "cli/client/people.h"
#include "cli/format/array.h"
#include "cli/format/column.h"
#include "cli/format/imported.h"
#include "cli/format/job_field.h"
#include "cli/format/job_request.h"
#include "cli/format/job_value.h"
#include "cli/format/sluid.h"
#include "cli/format/step_files.h"
#include "proto/base/map.h"
#include "proto/layout/layout.h"
#include "proto/schema/import_limits.h"
#include "proto/value/gpu_usage.h"
#include "proto/value/spec_hints.h"
#include "proto/value/prolog_status.h"
#include "proto/value/states.h"
#include "proto/value/submit_time.h"
#include "proto/value/usage.h"

#define GET(column) static void get_##column(const struct cli_cell *c, struct mu_buf *out)
#define SPEC cli_job_spec(c->job)

static void text(struct mu_buf *out, const char *s)
{
	mu_buf_str(out, s ? s : "");
}

static void put_span(struct mu_buf *out, int64_t sec)
{
	char span[32];

	mu_span_print(sec < 0 ? 0 : sec, 0, span);
	mu_buf_str(out, span);
}

static void put_date(struct mu_buf *out, int64_t usec)
{
	char date[CLI_DATE_MAX];

	cli_date_print(usec, date); /* "Unknown" for 0 */
	mu_buf_str(out, date);
}

/* Slurm's CPU times: "00:00.123" under an hour, then HH:MM:SS, then days. */
static void put_cpu(struct mu_buf *out, int64_t usec)
{
	int64_t sec = usec / 1000000;

	if (sec < 3600)
		mu_buf_printf(out, "%02d:%02d.%03d", (int)(sec / 60), (int)(sec % 60),
			      (int)(usec % 1000000 / 1000));
	else
		put_span(out, sec);
}

static bool is_step(const struct cli_cell *c)
{
	return c->step != NULL;
}

/* Batch and extern rows belong to the job as a whole: no partition, no asked-for values. */
static int64_t start_of(const struct cli_cell *c)
{
	int64_t t = is_step(c) ? c->step->start_usec : c->job->start_usec;

	if (!is_step(c) && c->job->state == JOB_PENDING)
		return 0;
	return t && c->from_usec && t < c->from_usec ? c->from_usec : t;
}

static int64_t end_of(const struct cli_cell *c)
{
	int64_t t = is_step(c) ? c->step->end_usec : cli_job_end(c->job);

	if (c->to_usec && (t ? t > c->to_usec : start_of(c) && c->to_usec < c->now_usec))
		return c->to_usec;
	return t;
}

static int64_t elapsed(const struct cli_cell *c)
{
	int64_t start = start_of(c), end = end_of(c);

	if (!start)
		return 0;
	if (!end)
		end = c->to_usec && c->to_usec < c->now_usec ? c->to_usec : c->now_usec;
	if (!is_step(c) && !c->from_usec && !c->to_usec)
		return cli_job_elapsed_sec(c->job, c->now_usec);
	int64_t sec = end > start ? cli_between_sec(start, end) : 0;

	return is_step(c) && !c->from_usec && !c->to_usec ? MAX(sec - c->step->suspended_sec, 0) : sec;
}

static bool started(const struct cli_cell *c)
{
	return c->job->start_usec || c->job->node_count;
}

static uint32_t held_cpus(const struct cli_cell *c)
{
	return is_step(c) ? c->step->cpus : started(c) ? c->job->cpus_total : 0;
}

static const Mu__Usage *usage(const struct cli_cell *c)
{
	return is_step(c) ? c->step->usage : NULL;
}

GET(empty)
{
	text(out, "");
}
GET(assoc_id)
{
	mu_buf_printf(out, "%u", c->job->assoc);
}
GET(account)
{
	text(out, c->job->account);
}
GET(container)
{
	text(out, is_step(c) ? c->step->container : SPEC->container);
}
GET(extra)
{
	text(out, is_step(c) ? "" : mu_spec_hint(SPEC, "extra"));
}
GET(cluster)
{
	text(out, c->cluster);
}
GET(reservation)
{
	text(out, is_step(c) ? "" : c->job->reservation ? c->job->reservation : SPEC->reservation);
}
GET(partition)
{
	if (!is_step(c))
		job_put_partitions(c, out);
}
GET(qos)
{
	text(out, is_step(c) ? "" : c->job->qos);
}
GET(qos_raw)
{
	const Mu__QosRow *q = c->qos_ids && c->job->qos ? mu_map_get_str(c->qos_ids, c->job->qos) : NULL;

	if (!is_step(c))
		mu_buf_printf(out, "%u", q ? q->id : 0);
}
GET(qos_asked)
{
	text(out, is_step(c) ? "" : SPEC->qos);
}
GET(submit_line)
{
	text(out, is_step(c) ? c->step->submit_line : SPEC->submit_line);
}
GET(step_zero)
{
	text(out, is_step(c) ? "0" : "");
}
GET(job_zero)
{
	text(out, "0");
}
GET(flags)
{
	text(out, is_step(c) || !started(c) ? "" : c->job->backfilled ? "SchedBackfill" : "SchedMain");
	if (!is_step(c) && c->job->imported)
		text(out, started(c) ? ",Imported" : "Imported");
}
GET(layout)
{
	static const char *const word[] = {[MU_SPREAD_DEFAULT] = "Block",
					   [MU_SPREAD_BLOCK] = "Block",
					   [MU_SPREAD_CYCLIC] = "Cyclic",
					   [MU_SPREAD_PLANE] = "Plane",
					   [MU_SPREAD_ARBITRARY] = "Arbitrary"};

	if (is_step(c))
		text(out, c->step->step < MU_STEP_BATCH && c->step->spread < sizeof word / sizeof *word
			      ? word[c->step->spread]
			      : "Unknown");
}
static struct cli_cpu_freq requested_freq(const struct cli_cell *c)
{
	return cli_cpu_freq_parse(is_step(c) ? cli_step_request(c->step)->cpu_freq : NULL);
}

/* PART is a word, a number of kilohertz or empty. */
static void put_freq(const struct cli_cell *c, const char *part, struct mu_buf *out)
{
	unsigned long khz = strtoul(part, NULL, 10);
	double value = (double)khz;
	const char *unit = "KMGT";

	if (!*part) {
		text(out, is_step(c) && c->step->step >= MU_STEP_BATCH ? "0" : "Unknown");
		return;
	}
	if (!khz) {
		text(out, part);
		return;
	}
	for (; value >= 1000 && unit[1]; unit++)
		value /= 1000;
	mu_buf_printf(out, "%.*f%c", value == (double)(unsigned long)value ? 0 : 2, value, *unit);
}
GET(req_freq_min)
{
	struct cli_cpu_freq freq = requested_freq(c);

	put_freq(c, freq.min, out);
}
GET(req_freq_max)
{
	struct cli_cpu_freq freq = requested_freq(c);

	put_freq(c, freq.max, out);
}
GET(req_freq_governor)
{
	struct cli_cpu_freq freq = requested_freq(c);

	put_freq(c, freq.governor, out);
}
GET(failed_node)
{
	if (!is_step(c))
		job_put_failed_node(c->job, out);
}
GET(alloc_cpus)
{
	mu_buf_printf(out, "%u", held_cpus(c));
}
GET(elapsed)
{
	put_span(out, elapsed(c));
}
GET(elapsed_raw)
{
	mu_buf_printf(out, "%" PRId64, elapsed(c));
}
GET(cpu_time)
{
	put_span(out, elapsed(c) * held_cpus(c));
}
GET(cpu_time_raw)
{
	mu_buf_printf(out, "%" PRId64, elapsed(c) * held_cpus(c));
}
GET(start)
{
	if (!is_step(c) && !c->job->start_usec && mu_job_state_ended(c->job->state))
		text(out, "None");
	else
		put_date(out, start_of(c));
}
GET(end)
{
	put_date(out, end_of(c));
}
GET(submit)
{
	put_date(out, is_step(c) ? c->step->start_usec : mu_job_submit_usec(c->job));
}
GET(eligible)
{
	put_date(out, is_step(c) ? c->step->start_usec : job_eligible_usec(c));
}
GET(suspended)
{
	put_span(out, is_step(c) ? c->step->suspended_sec : cli_job_suspended_sec(c->job, c->now_usec));
}
GET(db_index)
{
	mu_buf_printf(out, "%" PRIu64, c->job->submit_pos);
}

GET(sluid)
{
	text(out, cli_job_sluid(c->job).text);
}

static void put_job_only(const struct cli_cell *c, struct mu_buf *out, uint64_t value)
{
	if (!is_step(c))
		mu_buf_printf(out, "%" PRIu64, value);
}

GET(segment)
{
	put_job_only(c, out, SPEC->segment);
}

GET(exclusive)
{
	text(out, is_step(c) ? "" : job_exclusive(c->job));
}

GET(oversubscribe)
{
	text(out, is_step(c) ? "" : job_oversubscribe_mode(c->job));
}

GET(requested_reservation)
{
	text(out, is_step(c) ? "" : SPEC->reservation);
}

static void put_file(const struct cli_cell *c, enum cli_job_field field, int fd, struct mu_buf *out)
{
	if (is_step(c))
		cli_step_file_path(c->job, c->step, fd, out);
	else
		cli_job_field_print(field, c, out);
}

GET(std_in)
{
	put_file(c, JOB_FIELD_std_in, STDIN_FILENO, out);
}

GET(std_out)
{
	put_file(c, JOB_FIELD_std_out, STDOUT_FILENO, out);
}

GET(std_err)
{
	put_file(c, JOB_FIELD_std_err, STDERR_FILENO, out);
}

GET(priority)
{
	put_job_only(c, out, c->job->priority);
}

static void put_step(const struct cli_cell *c, struct mu_buf *out)
{
	if (is_step(c))
		cli_put_step_suffix(c->step->step, out);
}

GET(job_id)
{
	cli_job_name(c->job, out);
	put_step(c, out);
}

GET(job_id_raw)
{
	mu_buf_printf(out, "%u", c->job->id);
	put_step(c, out);
}

GET(job_name)
{
	if (is_step(c) && c->step->step == MU_STEP_BATCH)
		mu_buf_str(out, "batch");
	else
		text(out, is_step(c) ? c->step->name : SPEC->name);
}

/* Its srun gives up at the end of the job, so a first node that was away meanwhile never learns the cause from it. */
static bool was_lost_with_job(const Mu__JobRow *job, const Mu__StepRow *step)
{
	uint32_t state = job->state == JOB_COMPLETING ? job->end_state : job->state;

	return step->srun_lost && (state == JOB_CANCELLED || state == JOB_TIMEOUT || state == JOB_PREEMPTED ||
				   state == JOB_REQUEUED || state == JOB_DEADLINE);
}

/* As in Slurm, the state of a step follows from its exit status, whatever has ended its job. */
uint32_t cli_step_accounting_state(const Mu__JobRow *job, const Mu__StepRow *step)
{
	bool has_own_timeout = step->state == JOB_TIMEOUT && step->has_time_limit_sec && job->state != JOB_TIMEOUT;

	if (step->state == JOB_RUNNING && job->state == JOB_SUSPENDED)
		return JOB_SUSPENDED;
	if (job->imported || !mu_job_state_ended(step->state) || step->state == JOB_COMPLETED ||
	    step->state == JOB_OUT_OF_MEMORY || has_own_timeout)
		return step->state;
	if (cli_step_exit_signal(step) || step->interrupted || was_lost_with_job(job, step))
		return JOB_CANCELLED;
	if (step->exit_code || step->state == JOB_FAILED)
		return JOB_FAILED;
	return step->usage ? JOB_COMPLETED : JOB_CANCELLED; /* Without usage, no node has reported a status. */
}

GET(state)
{
	uint32_t state = is_step(c) ? cli_step_accounting_state(c->job, c->step) : job_accounting_state(c->job);

	mu_buf_str(out, mu_job_state_long(state));
	if (state != JOB_CANCELLED)
		return;
	if (!is_step(c) && c->job->has_canceller)
		mu_buf_printf(out, " by %u", c->job->cancelled_by);
	if (is_step(c) && c->step->has_canceller && !c->job->has_canceller && c->job->state != JOB_CANCELLED)
		mu_buf_printf(out, " by %u", c->step->cancelled_by);
}

int32_t cli_step_exit_signal(const Mu__StepRow *step)
{
	return step->exit_code ? 0 : step->exit_signal;
}

static uint32_t final_state(const Mu__JobRow *j)
{
	return j->state == JOB_COMPLETING ? j->end_state : j->state;
}

/* Slurm closes the record of such a job before its script ends. The batch step has the script's status. */
static bool was_ended_by_cluster(const Mu__JobRow *j)
{
	uint32_t state = final_state(j);

	return state == JOB_CANCELLED || state == JOB_TIMEOUT || state == JOB_PREEMPTED || state == JOB_DEADLINE;
}

int32_t cli_job_exit_code(const Mu__JobRow *j)
{
	return !j->imported && was_ended_by_cluster(j) ? 0 : j->exit_code;
}

int32_t cli_job_exit_signal(const Mu__JobRow *j)
{
	if (mu_job_failed_in_prolog(j))
		return j->exit_signal;
	return !j->imported && (was_ended_by_cluster(j) || final_state(j) == JOB_NODE_FAIL) ? 0 : j->exit_signal;
}

const char *cli_job_accounting_reason(const Mu__JobRow *j)
{
	bool was_cancelled = !j->imported && j->state == JOB_CANCELLED && j->has_canceller;

	return mu_job_reason_word(was_cancelled ? REASON_None : j->reason);
}

GET(exit_code)
{
	int32_t code = is_step(c) ? c->step->exit_code : cli_job_exit_code(c->job);
	int32_t signal = is_step(c) ? cli_step_exit_signal(c->step) : cli_job_exit_signal(c->job);

	mu_buf_printf(out, "%d:%d", code, signal);
}

GET(alloc_nodes)
{
	mu_buf_printf(out, "%u", is_step(c) ? c->step->node_count : started(c) ? c->job->node_count : 0);
}
GET(nnodes)
{
	mu_buf_printf(out, "%u",
		      is_step(c)	   ? c->step->node_count
		      : c->job->node_count ? c->job->node_count
		      : c->job->nodes_min  ? c->job->nodes_min
					   : 1);
}
GET(req_nodes)
{
	mu_buf_printf(out, "%u",
		      is_step(c)	  ? c->step->node_count
		      : c->job->nodes_min ? c->job->nodes_min
					  : 1);
}
GET(req_cpus)
{
	mu_buf_printf(out, "%" PRIu64, is_step(c) ? c->step->cpus : cli_job_requested_cpus(c->job));
}

GET(ntasks)
{
	if (is_step(c))
		mu_buf_printf(out, "%u", c->step->tasks ? c->step->tasks : 1);
}

GET(node_list)
{
	const char *list = is_step(c) ? c->step->node_list : cli_job_nodes(c->job);

	text(out, list && *list ? list : is_step(c) ? "" : "None assigned");
}

GET(reason)
{
	if (!is_step(c))
		mu_buf_str(out, cli_job_accounting_reason(c->job));
}

GET(planned)
{
	if (!is_step(c))
		put_span(out, ((c->job->start_usec    ? c->job->start_usec
				: cli_job_end(c->job) ? cli_job_end(c->job)
						      : c->now_usec) -
			       (c->job->eligible_usec ? c->job->eligible_usec : c->job->submit_usec)) /
				  1000000);
}

static int64_t planned_cpu_sec(const struct cli_cell *c)
{
	int64_t until = c->job->start_usec    ? c->job->start_usec
			: cli_job_end(c->job) ? cli_job_end(c->job)
					      : c->now_usec;
	int64_t from = c->job->eligible_usec ? c->job->eligible_usec : c->job->submit_usec;

	return until > from ? (until - from) / 1000000 * c->job->cpus_total : 0;
}

GET(planned_cpu)
{
	if (!is_step(c))
		put_span(out, planned_cpu_sec(c));
}

GET(planned_cpu_raw)
{
	if (!is_step(c))
		mu_buf_printf(out, "%" PRId64, planned_cpu_sec(c));
}

/* Kilobytes of use: "1234K" as long as that is short, in the unit asked for otherwise. */
static void put_kib(const struct cli_cell *c, struct mu_buf *out, uint64_t kib)
{
	static const char units[] = "KMGTP";
	const char *u = c->unit ? strchr(units, c->unit) : units;

	if (!kib) {
		mu_buf_str(out, "0");
		return;
	}
	if (c->flags & CELL_NOCONVERT) {
		mu_buf_printf(out, "%" PRIu64, kib * 1024);
		return;
	}
	if (!c->unit && kib >= 1024 * 1024 && kib % 1024 == 0)
		u = units + 1;
	cli_put_in_unit(out, kib, UINT64_C(1) << (10 * (u - units)), *u);
}

GET(req_mem)
{
	if (!is_step(c))
		cli_put_mem(c, out, cli_job_memory(c->job, false));
}

GET(req_tres)
{
	if (!is_step(c))
		cli_job_tres(c->job, false, c, out);
}

GET(alloc_tres)
{
	if (is_step(c))
		cli_step_tres(c, out);
	else if (started(c))
		cli_job_tres(c->job, true, c, out);
}

static void put_megabytes(struct mu_buf *out, uint64_t bytes)
{
	uint64_t hundredths = bytes * 100 / (1024 * 1024);

	mu_buf_printf(out, "%" PRIu64 ".%02" PRIu64 "M", hundredths / 100, hundredths % 100);
}

/* ---- what steps used, measure by measure ---- */

enum pick { AVE, MAX, MAX_NODE, MAX_TASK, MIN, MIN_NODE, MIN_TASK, TOT };

/* Records from before measures were kept have peaks and bytes alone. */
static bool find_measure(const struct cli_cell *c, uint32_t kind, Mu__UsageMeasure *ret)
{
	const Mu__Usage *u = usage(c);
	const Mu__UsageMeasure *m = mu_usage_measure(u, kind);

	if (m)
		*ret = *m;
	else
		mu__usage_measure__init(ret);
	if (m || !u || (c->job && c->job->imported))
		return m != NULL;
	switch (kind) {
	case MU_MEASURE_CPU:
		ret->total = (uint64_t)(u->user_cpu_usec + u->sys_cpu_usec);
		break;
	case MU_MEASURE_MEM:
		ret->max = u->max_rss_kib * 1024;
		ret->total = (u->ave_rss_kib ? u->ave_rss_kib : u->max_rss_kib) * 1024 *
			     (c->step->tasks ? c->step->tasks : 1);
		ret->max_node = u->max_rss_node;
		ret->max_task = u->max_rss_task;
		return true;
	case MU_MEASURE_VMEM:
		ret->total = u->max_vsize_kib * 1024;
		break;
	case MU_MEASURE_READ:
		ret->total = u->read_bytes;
		break;
	case MU_MEASURE_WRITE:
		ret->total = u->write_bytes;
		break;
	default:
		break;
	}
	ret->max = ret->min = ret->total;
	return true;
}

static void put_place(const struct cli_cell *c, struct mu_buf *out, const Mu__UsageMeasure *m, enum pick p)
{
	const char *node = p == MAX_NODE ? m->max_node : m->min_node;

	if (p == MAX_TASK || p == MIN_TASK)
		mu_buf_printf(out, "%u", p == MAX_TASK ? m->max_task : m->min_task);
	else
		text(out, node && *node ? node : c->step->node_list);
}

static uint64_t picked(const struct cli_cell *c, const Mu__UsageMeasure *m, enum pick p)
{
	return p == AVE	  ? m->total / (c->step->tasks ? c->step->tasks : 1)
	       : p == MAX ? m->max
	       : p == MIN ? m->min
			  : m->total;
}

static bool is_minimum(enum pick p)
{
	return p == MIN || p == MIN_NODE || p == MIN_TASK;
}

static bool is_place(enum pick p)
{
	return p == MAX_NODE || p == MAX_TASK || p == MIN_NODE || p == MIN_TASK;
}

static void put_measure(const struct cli_cell *c, struct mu_buf *out, uint32_t kind, enum pick p)
{
	Mu__UsageMeasure m;

	if (!find_measure(c, kind, &m) || (is_minimum(p) && c->job && c->job->imported && c->step->tasks > 1))
		return;
	uint64_t value = picked(c, &m, p);

	if (is_place(p))
		put_place(c, out, &m, p);
	else if (kind == MU_MEASURE_CPU)
		put_span(out, (int64_t)(value / 1000000));
	else if (kind == MU_MEASURE_MEM || kind == MU_MEASURE_VMEM)
		put_kib(c, out, value / 1024);
	else if (kind == MU_MEASURE_PAGES || c->flags & CELL_NOCONVERT)
		mu_buf_printf(out, "%" PRIu64, value);
	else
		put_megabytes(out, value);
}

static bool is_gpu(uint32_t kind)
{
	return kind == MU_MEASURE_GPU_UTIL || kind == MU_MEASURE_GPU_MEM;
}

/* "cpu=00:00:01,energy=0,fs/disk=2012,mem=5188K,pages=0,vmem=148528K", or nodes, or tasks, in their place. */
static void put_usage(const struct cli_cell *c, struct mu_buf *out, bool in, enum pick p)
{
	static const struct {
		const char *name;
		uint32_t in, out; /* measures; 0: none */
	} row[] = {{"cpu", MU_MEASURE_CPU, 0},
		   {"energy", MU_MEASURE_ENERGY, UINT32_MAX},
		   {"fs/disk", MU_MEASURE_READ, MU_MEASURE_WRITE},
		   {"gres/gpumem", MU_MEASURE_GPU_MEM, 0},
		   {"gres/gpuutil", MU_MEASURE_GPU_UTIL, 0},
		   {"mem", MU_MEASURE_MEM, 0},
		   {"pages", MU_MEASURE_PAGES, 0},
		   {"vmem", MU_MEASURE_VMEM, 0}};
	bool first = true;

	if (c->job && c->job->imported && is_minimum(p))
		return; /* An export has no minima. */
	for (size_t i = 0; usage(c) && i < sizeof row / sizeof *row; i++) {
		uint32_t kind = in ? row[i].in : row[i].out;
		Mu__UsageMeasure m = MU__USAGE_MEASURE__INIT;
		bool is_energy = row[i].in == MU_MEASURE_ENERGY;

		if (!kind || (!find_measure(c, kind, &m) && !is_energy))
			continue;
		if (is_energy && !m.total && (c->flags & CELL_GATHERS_ENERGY))
			continue;
		if (is_gpu(kind) && !mu_usage_measure(usage(c), kind))
			continue;
		mu_buf_printf(out, "%s%s=", first ? "" : ",", row[i].name);
		first = false;
		if (is_place(p))
			put_place(c, out, &m, p);
		else if (kind == MU_MEASURE_CPU)
			put_span(out, (int64_t)(picked(c, &m, p) / 1000000));
		else if ((kind == MU_MEASURE_MEM || kind == MU_MEASURE_VMEM || kind == MU_MEASURE_GPU_MEM) &&
			 !(c->flags & CELL_NOCONVERT))
			mu_buf_printf(out, "%" PRIu64 "K", picked(c, &m, p) / 1024);
		else
			mu_buf_printf(out, "%" PRIu64, picked(c, &m, p));
	}
}

#define MEASURE(name, kind, pick)                             \
	GET(name)                                             \
	{                                                     \
		put_measure(c, out, MU_MEASURE_##kind, pick); \
	}
#define USAGE(name, in, pick)                \
	GET(name)                            \
	{                                    \
		put_usage(c, out, in, pick); \
	}
MEASURE(ave_diskread, READ, AVE)
MEASURE(max_diskread, READ, MAX)
MEASURE(max_diskread_node, READ, MAX_NODE)
MEASURE(max_diskread_task, READ, MAX_TASK)
MEASURE(ave_diskwrite, WRITE, AVE)
MEASURE(max_diskwrite, WRITE, MAX)
MEASURE(max_diskwrite_node, WRITE, MAX_NODE)
MEASURE(max_diskwrite_task, WRITE, MAX_TASK)
MEASURE(ave_pages, PAGES, AVE)
MEASURE(max_pages, PAGES, MAX)
MEASURE(max_pages_node, PAGES, MAX_NODE)
MEASURE(max_pages_task, PAGES, MAX_TASK)
MEASURE(ave_rss, MEM, AVE)
MEASURE(max_rss, MEM, MAX)
MEASURE(max_rss_node, MEM, MAX_NODE)
MEASURE(max_rss_task, MEM, MAX_TASK)
MEASURE(ave_vmsize, VMEM, AVE)
MEASURE(max_vmsize, VMEM, MAX)
MEASURE(max_vmsize_node, VMEM, MAX_NODE)
MEASURE(max_vmsize_task, VMEM, MAX_TASK)
MEASURE(ave_cpu, CPU, AVE)
MEASURE(min_cpu, CPU, MIN)
MEASURE(min_cpu_node, CPU, MIN_NODE)
MEASURE(min_cpu_task, CPU, MIN_TASK)
USAGE(usage_in_ave, true, AVE)
USAGE(usage_in_max, true, MAX)
USAGE(usage_in_max_node, true, MAX_NODE)
USAGE(usage_in_max_task, true, MAX_TASK)
USAGE(usage_in_min, true, MIN)
USAGE(usage_in_min_node, true, MIN_NODE)
USAGE(usage_in_min_task, true, MIN_TASK)
USAGE(usage_in_tot, true, TOT)
USAGE(usage_out_ave, false, AVE)
USAGE(usage_out_max, false, MAX)
USAGE(usage_out_max_node, false, MAX_NODE)
USAGE(usage_out_max_task, false, MAX_TASK)
USAGE(usage_out_min, false, MIN)
USAGE(usage_out_min_node, false, MIN_NODE)
USAGE(usage_out_min_task, false, MIN_TASK)
USAGE(usage_out_tot, false, TOT)

/* "999", "1K", "1.50M": the prefixes are decimal. WANTED is one of them, or 0. */
static void put_joules(struct mu_buf *out, uint64_t joules, char wanted)
{
	const char *prefix = "KMGTP";
	uint64_t unit = 1000;

	if (!joules || (!wanted && joules < unit)) {
		cli_put_number(out, joules);
		return;
	}
	for (; prefix[1] && (wanted ? *prefix != wanted : joules / unit >= 1000); prefix++)
		unit *= 1000;
	cli_put_in_unit(out, joules, unit, *prefix);
}

/* A job has the energy of all its GPUs, whether or not steps had them. */
static void put_energy(const struct cli_cell *c, struct mu_buf *out, bool raw)
{
	uint64_t joules = is_step(c) ? mu_usage_joules(usage(c)) : mu_job_joules(c->job);

	if (!joules && (c->flags & CELL_GATHERS_ENERGY))
		return;
	if (raw || (c->flags & CELL_NOCONVERT))
		mu_buf_printf(out, "%" PRIu64, joules);
	else
		put_joules(out, joules, c->unit);
}

GET(energy)
{
	put_energy(c, out, false);
}
GET(energy_raw)
{
	put_energy(c, out, true);
}

bool cli_acct_shows_energy(const struct cli_format *format)
{
	for (size_t i = 0; i < format->count; i++) {
		const char *name = format->item[i].column->name;

		if (strstr(name, "ConsumedEnergy") || strstr(name, "TRESUsage"))
			return true;
	}
	return false;
}

/* A job's CPU time is that of its steps together. */
static const Mu__Usage *sum(const struct cli_cell *c)
{
	static const Mu__Usage none = MU__USAGE__INIT;
	const Mu__Usage *u = is_step(c) ? c->step->usage : c->usage;

	return u ? u : &none;
}

GET(user_cpu)
{
	put_cpu(out, sum(c)->user_cpu_usec);
}
GET(system_cpu)
{
	put_cpu(out, sum(c)->sys_cpu_usec);
}
GET(total_cpu)
{
	put_cpu(out, sum(c)->user_cpu_usec + sum(c)->sys_cpu_usec);
}

/* A job that names no limit gets its partition's when it starts. */
static void put_time_limit(const struct cli_cell *c, struct mu_buf *out, bool minutes)
{
	int64_t sec = c->job->time_limit_sec ? c->job->time_limit_sec : SPEC->time_limit_sec;

	if (is_step(c)) {
		sec = c->step->time_limit_sec;
		if (sec <= 0)
			return;
	}
	bool has_limit = is_step(c) || SPEC->has_time_limit_sec || (SPEC->requested && SPEC->requested->default_time);

	if (!has_limit && (!c->job->start_usec || c->job->imported))
		mu_buf_str(out, "Partition_Limit");
	else if (sec <= 0)
		mu_buf_str(out, "UNLIMITED");
	else if (minutes)
		mu_buf_printf(out, "%" PRId64, sec / 60);
	else
		put_span(out, sec);
}

GET(time_limit)
{
	put_time_limit(c, out, false);
}

GET(time_limit_raw)
{
	put_time_limit(c, out, true);
}

#define MU_JOB_ACCT(id, ...)                                         \
	GET(field_##id)                                              \
	{                                                            \
		if (!is_step(c))                                     \
			cli_job_field_print(JOB_FIELD_##id, c, out); \
	}
#include "proto/value/job_outputs.def"

static const struct cli_column acct_columns[] = {
#define MU_JOB_ACCT(id, description, name, width) {0, name, name, width, 0, get_field_##id},
#include "proto/value/job_outputs.def"
#define MU_COLUMN_ACCT(name, width, flags, getter, ...) {0, name, name, width, flags, get_##getter},
#include "proto/value/columns.def"
};
const struct cli_columns cli_acct_columns = {acct_columns, sizeof acct_columns / sizeof *acct_columns};

/* Slurm 24.11's columns have rank 0, and are sorted by name. The others follow in this order. Append a new column here,
 * so that all earlier ones keep their positions and abbreviations. */
static size_t column_rank(const struct cli_column *column)
{
	static const char *const added[] = {"IdleGpus",	     "Exclusive",      "OriginalSLUID",
					    "OverSubscribe", "ReqReservation", "SegmentSize", "Service"};

	for (size_t i = 0; i < sizeof added / sizeof *added; i++)
		if (strcmp(column->name, added[i]) == 0)
			return i + 1;
	return 0;
}

static int by_rank_and_name(const void *a, const void *b)
{
	const struct cli_column *x = a, *y = b;
	size_t x_rank = column_rank(x), y_rank = column_rank(y);

	if (x_rank != y_rank)
		return x_rank < y_rank ? -1 : 1;
	return strcasecmp(x->name, y->name);
}

struct cli_columns cli_acct_columns_sorted(struct mu_arena *arena)
{
	struct cli_column *sorted = mu_arena_dup(arena, acct_columns, sizeof acct_columns);

	qsort(sorted, cli_acct_columns.count, sizeof *sorted, by_rank_and_name);
	return (struct cli_columns){sorted, cli_acct_columns.count};
}
