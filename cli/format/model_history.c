/* cli/format/model_history.c: accounting records of jobs and steps as JSON or YAML. */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "cli/format/array.h"
#include "cli/format/column.h"
#include "cli/format/job_field.h"
#include "cli/format/job_request.h"
#include "cli/format/job_value.h"
#include "cli/format/model.h"
#include "cli/format/model_parts.h"
#include "cli/format/sluid.h"
#include "cli/format/step_files.h"
#include "proto/value/gpu_usage.h"
#include "proto/value/hostlist.h"
#include "proto/value/spec_hints.h"
#include "proto/value/submit_time.h"
#include "proto/value/usage.h"

enum { USEC_PER_SEC = 1000000, HOSTS_MAX = 1 << 20 };

/* ---- trackable resources ---- */

static void put_tres(struct mu_json *j, struct cli *c, const char *name, int64_t count)
{
	json_object(j, NULL);
	cli_model_tres(j, c, name, count);
	json_object_end(j);
}

/* TEXT is "cpu=4,mem=2G", and is modified. Memory counts in MiB. */
static void put_tres_list(struct mu_json *j, struct cli *c, const char *name, struct mu_buf *text)
{
	char *rest = text->len ? (char *)text->data : NULL;

	json_array(j, name);
	for (char *value; (value = strsep(&rest, ","));) {
		const char *resource = strsep(&value, "=");
		uint64_t count;

		if (!value)
			continue;
		if (!value[strspn(value, "0123456789")] || mu_mem_parse(value, &count, NULL))
			count = strtoull(value, NULL, 10);
		put_tres(j, c, resource, (int64_t)count);
	}
	json_array_end(j);
}

enum statistic { MAX, MIN, AVERAGE, TOTAL };

static void put_measure(struct mu_json *j, const char *name, const Mu__StepRow *step,
			const Mu__UsageMeasure *m, enum statistic which)
{
	const uint64_t values[] = {m->max, m->min, m->total / (step->tasks ? step->tasks : 1), m->total};
	const char *node = which == MAX ? m->max_node : m->min_node;

	json_object(j, NULL);
	cli_model_tres(j, NULL, name,
		       (int64_t)(m->kind == MU_MEASURE_CPU ? values[which] / 1000 : values[which]));
	if (which == MAX || which == MIN) {
		json_text(j, "node",
			  node && *node ? node : step->node_list); /* left out if there is only one */
		json_number(j, "task", which == MAX ? m->max_task : m->min_task);
	}
	json_object_end(j);
}

/* The schema calls what tasks took in "requested", and what they wrote "consumed". */
static void put_usage(struct mu_json *j, const Mu__StepRow *step, bool written)
{
	static const char *const statistics[] = {"max", "min", "average", "total"};
	static const struct {
		uint32_t kind;
		bool written;
		const char *name;
	} measures[] = {{MU_MEASURE_CPU, false, "cpu"},	     {MU_MEASURE_MEM, false, "mem"},
			{MU_MEASURE_READ, false, "fs/disk"}, {MU_MEASURE_VMEM, false, "vmem"},
			{MU_MEASURE_PAGES, false, "pages"},  {MU_MEASURE_WRITE, true, "fs/disk"},
			{MU_MEASURE_ENERGY, false, "energy"}};

	json_object(j, written ? "consumed" : "requested");
	for (enum statistic which = MAX; which <= TOTAL; which++) {
		json_array(j, statistics[which]);
		for (size_t i = 0; step->usage && i < sizeof measures / sizeof *measures; i++) {
			const Mu__UsageMeasure *m = mu_usage_measure(step->usage, measures[i].kind);

			if (m && measures[i].written == written)
				put_measure(j, measures[i].name, step, m, which);
		}
		json_array_end(j);
	}
	json_object_end(j);
}

/* ---- steps ---- */

static void put_cpu_time(struct mu_json *j, int64_t user_usec, int64_t system_usec)
{
	const struct {
		const char *name;
		int64_t usec;
	} times[] = {{"system", system_usec}, {"total", user_usec + system_usec}, {"user", user_usec}};

	for (size_t i = 0; i < sizeof times / sizeof *times; i++) {
		json_object(j, times[i].name);
		json_number(j, "seconds", times[i].usec / USEC_PER_SEC);
		json_number(j, "microseconds", times[i].usec % USEC_PER_SEC);
		json_object_end(j);
	}
}

static void put_step_nodes(struct mu_json *j, const Mu__StepRow *step, struct mu_arena *arena)
{
	char **names = NULL;
	size_t count;

	if (!step->node_list || mu_hostlist_expand(step->node_list, HOSTS_MAX, arena, &names, &count, NULL))
		count = 0;
	json_object(j, "nodes");
	json_number(j, "count", step->node_count);
	json_text(j, "range", step->node_list);
	texts(j, "list", names, count);
	json_object_end(j);
}

void cli_model_step_name(struct mu_json *j, const Mu__StepRow *step)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	cli_put_number(&text, step->job);
	cli_put_step_suffix(step->step, &text);
	with(j, "id", &text);
	json_text(j, "name", step->step == MU_STEP_BATCH ? "batch" : step->name);
}

void cli_model_step_times(struct mu_json *j, const Mu__StepRow *step, int64_t now_usec)
{
	const Mu__Usage *usage = step->usage;

	json_number(j, "elapsed",
		    cli_between_sec(step->start_usec, step->end_usec ? step->end_usec : now_usec) -
			step->suspended_sec);
	when(j, "start", step->start_usec);
	when(j, "end", step->end_usec);
	put_cpu_time(j, usage ? usage->user_cpu_usec : 0, usage ? usage->sys_cpu_usec : 0);
}

void cli_model_step_frequency(struct mu_json *j, const Mu__StepRow *step)
{
	struct cli_cpu_freq freq = cli_cpu_freq_parse(cli_step_request(step)->cpu_freq);

	some(j, "min", strtoll(freq.min, NULL, 10));
	some(j, "max", strtoll(freq.max, NULL, 10));
}

void cli_model_step_state(struct mu_json *j, const Mu__StepRow *step)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	exit_code(j, "exit_code", step->exit_code, cli_step_exit_signal(step));
	state(j, "state", step->state);
	json_text(j, "kill_request_user",
		  step->has_canceller ? cli_user_name(&arena, step->cancelled_by) : "");
	json_object(j, "tasks");
	json_number(j, "count", step->tasks);
	json_object_end(j);
	json_object(j, "task");
	json_text(j, "distribution", cli_step_distribution(step));
	json_object_end(j);
}

void cli_model_step_tres(struct mu_json *j, struct cli *c, const Mu__StepRow *step)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	put_usage(j, step, false);
	put_usage(j, step, true);
	json_array(j, "allocated");
	put_tres(j, c, "cpu", step->cpus);
	put_tres(j, c, "mem", (int64_t)step->mem_mib);
	put_tres(j, c, "node", step->node_count);
	for (size_t i = 0; i < step->n_gres; i++)
		put_tres(j, c, mu_arena_printf(&arena, "gres/%s", step->gres[i]->name),
			 (int64_t)step->gres[i]->count);
	json_array_end(j);
}

/* UNSET is the default pattern; "" for standard error, which then goes with standard output. */
static void put_file(struct mu_json *j, const char *name, const char *expanded_name, const Mu__JobRow *job,
		     ProtobufCBinaryData pattern, const char *unset)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf path = {0};
	const Mu__JobSpec *spec = cli_job_spec(job);
	const char *first = pattern.len ? (const char *)pattern.data : unset;
	bool batch = spec->batch || job->het_offset; /* only the first component says so */

	if (batch && *first && *first != '/')
		mu_buf_printf(&path, "%.*s/", (int)spec->work_dir.len, (const char *)spec->work_dir.data);
	cli_put_bytes(&path, pattern, batch ? unset : "");
	with(j, name, &path);
	mu_buf_reset(&path);
	if (batch)
		cli_job_path(job, *first ? pattern : spec->std_out, *unset ? unset : cli_job_output(job),
			     &path);
	with(j, expanded_name, &path);
}

static void put_files(struct mu_json *j, const Mu__JobRow *job)
{
	const Mu__JobSpec *spec = cli_job_spec(job);

	put_file(j, "stdin", "stdin_expanded", job, spec->std_in, "/dev/null");
	put_file(j, "stdout", "stdout_expanded", job, spec->std_out, cli_job_output(job));
	put_file(j, "stderr", "stderr_expanded", job, spec->std_err, "");
}

static void put_step_files(struct mu_json *j, const Mu__JobRow *job, const Mu__StepRow *step)
{
	static const char *const names[][2] = {
	    {"stdin", "stdin_expanded"}, {"stdout", "stdout_expanded"}, {"stderr", "stderr_expanded"}};

	if (step->step == MU_STEP_BATCH) {
		put_files(j, job);
		return;
	}
	for (int fd = 0; fd < 3; fd++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf pattern = {0}, path = {0};

		cli_step_file_pattern(step, fd, &pattern);
		cli_step_file_path(job, step, fd, &path);
		with(j, names[fd][0], &pattern);
		with(j, names[fd][1], &path);
	}
}

/* C may be NULL. Frequency is not measured. */
static void put_step(struct mu_json *j, struct cli *c, const Mu__JobRow *job, const Mu__StepRow *step,
		     int64_t suspended_sec, bool gathers_energy)
{
	int64_t joules = (int64_t)mu_usage_joules(step->usage);
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct cli_cpu_freq freq = cli_cpu_freq_parse(cli_step_request(step)->cpu_freq);
	struct model_path p = {.json = j};

	json_object(j, NULL);
	json_number(j, cli_model_path(&p, "time.suspended"), suspended_sec);
	cli_model_step_times(j, step, c ? c->now_usec : cli_now_usec());
	json_triple(j, "limit", step->time_limit_sec > 0, step->time_limit_sec <= 0,
		    MAX(step->time_limit_sec, 0) / 60);
	json_text(j, cli_model_path(&p, "CPU.governor"), *freq.governor ? freq.governor : "Unknown");
	cli_model_path(&p, "CPU.requested_frequency.");
	cli_model_step_frequency(j, step);
	json_number(j, cli_model_path(&p, "statistics.CPU.actual_frequency"), 0);
	json_triple(j, cli_model_path(&p, "statistics.energy.consumed"), joules || !gathers_energy, false,
		    joules);
	cli_model_path(&p, "tres.");
	cli_model_step_tres(j, c, step);
	json_text(j, cli_model_path(&p, "pid"), "");
	cli_model_step_state(j, step);
	json_object(j, "step");
	cli_model_step_name(j, step);
	if (!json_is_omitted(j, "stdout"))
		put_step_files(j, job, step);
	json_object_end(j);
	json_text(j, "submit_line", step->submit_line);
	put_step_nodes(j, step, &arena);
	json_object_end(j);
}

void cli_model_step(struct mu_json *j, const Mu__JobRow *job, const Mu__StepRow *step, bool gathers_energy)
{
	put_step(j, NULL, job, step, 0, gathers_energy);
}

/* ---- jobs ---- */

static void put_array(struct mu_json *j, const Mu__JobRow *job)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf tasks = {0};

	json_object(j, "array");
	json_number(j, "job_id", job->array_job);
	json_object(j, "limits");
	json_object(j, "max");
	json_object(j, "running");
	json_number(j, "tasks", job->array_throttle);
	json_object_end(j);
	json_object_end(j);
	json_object_end(j);
	json_triple(j, "task_id", job->has_array_task, false, job->array_task);
	if (!job->has_array_task)
		cli_job_tasks(job, &tasks);
	with(j, "task", &tasks);
	json_object_end(j);
}

static void put_owner(struct mu_json *j, const struct cli *c, const Mu__JobRow *job)
{
	const Mu__JobSpec *spec = cli_job_spec(job);

	json_object(j, "association");
	json_text(j, "account", job->account);
	json_text(j, "cluster", c->conf.cluster);
	json_text(j, "user", job->user);
	json_number(j, "id", job->assoc);
	json_text(j, "partition", "");
	json_object_end(j);
	json_text(j, "qos", job->qos);
	json_text(j, "qosreq", spec->qos);
	json_object(j, "wckey");
	json_text(j, "wckey", spec->wckey);
	cli_model_words(j, "flags", "");
	json_object_end(j);
	json_object(j, "mcs");
	json_text(j, "label", mu_spec_hint(spec, "mcs-label"));
	json_object_end(j);
}

static void put_outcome(struct mu_json *j, const Mu__JobRow *job)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	json_object(j, "state");
	if (job_accounting_state(job) == JOB_REQUEUED) /* In Slurm, that is a flag of a pending job. */
		cli_model_words(j, "current", "PENDING,REQUEUED");
	else
		state(j, "current", job_accounting_state(job));
	json_text(j, "reason", cli_job_accounting_reason(job));
	json_object_end(j);
	exit_code(j, "exit_code", cli_job_exit_code(job), cli_job_exit_signal(job));
	json_text(j, "kill_request_user", job->has_canceller ? cli_user_name(&arena, job->cancelled_by) : "");
	if (job->imported)
		json_bool(j, "imported", true);
	cli_model_words(j, "flags",
			!job->start_usec  ? ""
			: job->backfilled ? "STARTED_ON_BACKFILL,START_RECEIVED"
					  : "STARTED_ON_SCHEDULE,START_RECEIVED");
}

static void put_times(struct mu_json *j, const Mu__HistRow *row, int64_t now_usec)
{
	const Mu__JobRow *job = row->job;
	int64_t limit_sec = job->time_limit_sec, user_usec = 0, system_usec = 0;
	int64_t waited_until = job->start_usec ? job->start_usec : cli_job_end(job);

	for (size_t i = 0; i < row->n_step; i++) {
		user_usec += row->step[i]->usage ? row->step[i]->usage->user_cpu_usec : 0;
		system_usec += row->step[i]->usage ? row->step[i]->usage->sys_cpu_usec : 0;
	}
	json_object(j, "time");
	json_number(j, "elapsed", cli_job_elapsed_sec(job, now_usec));
	json_number(j, "eligible", job->eligible_usec / USEC_PER_SEC);
	json_number(j, "submission", mu_job_submit_usec(job) / USEC_PER_SEC);
	json_number(j, "start", job->start_usec / USEC_PER_SEC);
	json_number(j, "end", cli_job_end(job) / USEC_PER_SEC);
	json_number(j, "suspended", cli_job_suspended_sec(job, now_usec));
	json_triple(j, "planned", job->eligible_usec != 0, false,
		    job->eligible_usec
			? cli_between_sec(job->eligible_usec, waited_until ? waited_until : now_usec)
			: 0);
	json_triple(j, "limit", limit_sec > 0, (limit_sec < 0), limit_sec > 0 ? limit_sec / 60 : 0);
	put_cpu_time(j, user_usec, system_usec);
	json_object_end(j);
}

static void put_resources(struct mu_json *j, struct cli *c, const Mu__JobRow *job)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	json_object(j, "reservation");
	const char *reservation =
	    job->reservation && *job->reservation ? job->reservation : cli_job_spec(job)->reservation;

	json_text(j, "name", reservation);
	json_text(j, "requested", cli_job_spec(job)->reservation);
	if (!reservation || !*reservation) /* Otherwise only the name is recorded. */
		json_number(j, "id", 0);
	json_object_end(j);
	job_put_partitions(&(struct cli_cell){.job = job}, &text);
	with(j, "partition", &text);
	mu_buf_reset(&text);
	json_text(j, "nodes", job->start_usec ? cli_job_nodes(job) : "None assigned");
	json_number(j, "allocation_nodes", job->node_count);
	json_object(j, "required");
	json_number(j, "CPUs", (int64_t)cli_job_requested_cpus(job));
	some(j, "memory_per_cpu", (int64_t)job->mem_cpu_mib);
	some(j, "memory_per_node", (int64_t)job->mem_node_mib);
	json_object_end(j);
	json_object(j, "tres");
	job_put_tracked_allocated(job, cli_model_tracked_tres(c), &text);
	if (mu_job_joules(job))
		mu_buf_printf(&text, ",energy=%llu", (unsigned long long)mu_job_joules(job));
	put_tres_list(j, c, "allocated", &text);
	mu_buf_reset(&text);
	cli_job_tracked_tres(job, false, cli_model_tracked_tres(c), &text);
	put_tres_list(j, c, "requested", &text);
	json_object_end(j);
	mu_buf_reset(&text);
	job_put_gres_allocated(job, "", &text);
	with(j, "used_gres", &text);
}

static void put_submission(struct mu_json *j, const Mu__JobRow *job)
{
	const Mu__JobSpec *spec = cli_job_spec(job);

	json_object(j, "comment");
	json_text(j, "job", spec->comment);
	json_text(j, "administrator", spec->admin_comment);
	json_text(j, "system", job->system_comment);
	json_object_end(j);
	put_files(j, job);
	json_text(j, "exclusive", job_exclusive(job));
	json_text(j, "oversubscribe", job_oversubscribe_mode(job));
	json_text(j, "sluid", cli_job_sluid(job).text);
	json_text(j, "original_sluid", cli_job_sluid(job).text);
}

void cli_model_history(struct mu_json *j, struct cli *c, const Mu__HistRow *row)
{
	const Mu__JobRow *job = row->job;
	const char *script = "";

	if (c->result && c->result->select_job && !c->result->select_job(c->result->select_arg, job, &script))
		return;
	json_object(j, NULL);
	cli_model_record_fields(j, c, job);
	put_array(j, job);
	json_object(j, "het");
	json_number(j, "job_id", job->het_job);
	json_triple(j, "job_offset", job->het_job, false, job->het_offset);
	json_object_end(j);
	put_owner(j, c, job);
	json_triple(j, "priority", true, false, job->priority);
	put_outcome(j, job);
	put_times(j, row, c->now_usec);
	put_resources(j, c, job);
	put_submission(j, job);
	json_text(j, "script", script);
	json_text(j, "block", "");
	json_array(j, "steps");
	/* Of an imported job, suspensions are known only for the steps that last as long as it does. */
	for (size_t i = 0; i < row->n_step; i++) {
		Mu__StepRow step = *row->step[i];

		step.state = cli_step_accounting_state(job, &step);
		put_step(j, c, job, &step,
			 step.step >= MU_STEP_BATCH ? cli_job_suspended_sec(job, c->now_usec)
						    : step.suspended_sec,
			 c->gathers_energy);
	}
	json_array_end(j);
	json_object_end(j);
}
