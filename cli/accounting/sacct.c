/* cli/accounting/sacct.c: lists jobs and steps, finished ones too. */
#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>
#include <unistd.h>

#include "cli/accounting/sacct.h"
#include "cli/accounting/step_pauses.h"
#include "cli/client/active_config.h"
#include "cli/client/ask.h"
#include "cli/client/blob.h"
#include "cli/client/caller.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/format/array.h"
#include "cli/format/clusters.h"
#include "cli/format/column.h"
#include "cli/args/filter.h"
#include "cli/format/job_field.h"
#include "cli/format/job_value.h"
#include "cli/format/model.h"
#include "cli/format/sluid.h"
#include "cli/format/sorted_jobs.h"
#include "cli/args/option.h"
#include "cli/client/safe_text.h"
#include "cli/submit/spec.h"
#include "proto/base/map.h"
#include "proto/value/states.h"
#include "cli/accounting/completion_log.h"
#include "cli/client/failure.h"
#include "cli/client/query.h"

#define FORMAT_DEFAULT "jobid,jobname,partition,account,alloccpus,state,exitcode"
#define FORMAT_BRIEF "jobid,state,exitcode"
#define COMPLETION_DEFAULT "jobid,uid,jobname,partition,nnodes,nodelist,state,end"
#define COMPLETION_BRIEF "jobid,uid,state"
#define COMPLETION_LONG "jobid,uid,jobname,partition,nnodes,nodelist,state,start,end,timelimit"
#define FORMAT_LONG                                                                                          \
	"jobid,jobidraw,jobname,partition,maxvmsize,maxvmsizenode,maxvmsizetask,avevmsize,maxrss,"           \
	"maxrssnode,"                                                                                        \
	"maxrsstask,averss,maxpages,maxpagesnode,maxpagestask,avepages,mincpu,mincpunode,mincputask,avecpu," \
	"ntasks,"                                                                                            \
	"alloccpus,elapsed,state,exitcode,avecpufreq,reqcpufreqmin,reqcpufreqmax,reqcpufreqgov,reqmem,"      \
	"consumedenergy,"                                                                                    \
	"maxdiskread,maxdiskreadnode,maxdiskreadtask,avediskread,maxdiskwrite,maxdiskwritenode,"             \
	"maxdiskwritetask,"                                                                                  \
	"avediskwrite,reqtres,alloctres,tresusageinave,tresusageinmax,tresusageinmaxnode,"                   \
	"tresusageinmaxtask,"                                                                                \
	"tresusageinmin,tresusageinminnode,tresusageinmintask,tresusageintot,tresusageoutmax,"               \
	"tresusageoutmaxnode,"                                                                               \
	"tresusageoutmaxtask,tresusageoutave,tresusageouttot"

struct sacct {
	struct cli *cli;
	const struct cli_args *args;
	struct cli_format format;
	struct cli_acct_style style;
	Mu__Query query;
	struct cli_job_id *id;
	size_t ids;
	uint32_t nodes[2], cpus[2];
	int64_t limit[2];
	unsigned cell_flags;
	const char *tracked_tres;
	struct mu_map qos; /* by name, where their numbers are shown */
	struct wanted_groups {
		char **names;
		uint32_t *gids; /* UINT32_MAX: this host does not know the name */
		size_t count;
	} groups;
	char unit;
	bool completion; /* the jobs come from the file of jobcomp/filetxt */
	bool jobs_only, duplicates, more; /* more: of another cluster, under the same heading */
};

/* ---- filters that the query does not have ---- */

static bool in_range(const uint32_t range[2], uint32_t value)
{
	return !range[0] || (value >= range[0] && value <= range[1]);
}

static struct wanted_groups resolve_groups(struct cli *c, const char *list)
{
	struct wanted_groups groups = {0};

	if (!list)
		return groups;
	groups.names = cli_split(&c->arena, list, &groups.count);
	groups.gids = mu_arena_alloc(&c->arena, groups.count * sizeof *groups.gids);
	for (size_t i = 0; i < groups.count; i++)
		if (cli_group_id(groups.names[i], &groups.gids[i], NULL))
			groups.gids[i] = UINT32_MAX;
	return groups;
}

static bool group_wanted(const struct sacct *s, const Mu__JobRow *j)
{
	for (size_t i = 0; i < s->groups.count; i++)
		if ((j->group && strcmp(j->group, s->groups.names[i]) == 0) || s->groups.gids[i] == j->gid)
			return true;
	return !s->groups.names;
}

/* sacct(1), --starttime: a job belongs to a window from the time it is eligible. That does not limit jobs named with
 * --jobs, nor states other than PENDING. The controllers go by the time of submission. */
static bool eligible_in_window(const struct sacct *s, const Mu__JobRow *j)
{
	const Mu__Query *q = &s->query;
	int64_t eligible = job_eligible_usec(&(struct cli_cell){.job = j, .now_usec = s->cli->now_usec});

	if (cli_args_has(s->args, OPT_starttime) && q->from_usec < 86400 * 1000000LL && !q->n_state && !q->to_usec)
		return true; /* From 1970-01-01 on: every record. */
	if (j->start_usec && (!eligible || eligible > j->start_usec))
		eligible = j->start_usec;
	if (eligible && eligible <= (q->to_usec ? q->to_usec : s->cli->now_usec))
		return true;
	for (size_t i = 0; i < q->n_state; i++)
		if (q->state[i] != JOB_PENDING && (q->state[i] == j->state || j->start_usec))
			return true;
	return !q->n_state && s->ids;
}

static bool names_wckey(const char *list, const char *wckey)
{
	for (size_t n; wckey && *list; list += n + (list[n] == ','))
		if ((n = strcspn(list, ",")) == strlen(wckey) && strncasecmp(list, wckey, n) == 0)
			return true;
	return false;
}

static int64_t comparable_limit(int64_t sec)
{
	return sec == MU_UNLIMITED_SEC ? INT64_MAX : sec;
}

/* sacct(1): --timelimit-min alone selects exactly that limit. */
static bool time_limit_wanted(const struct sacct *s, int64_t sec)
{
	if (!s->limit[1])
		return !s->limit[0] || sec == s->limit[0];
	return comparable_limit(sec) >= comparable_limit(s->limit[0]) && comparable_limit(sec) <= comparable_limit(s->limit[1]);
}

/* Replicas have the name of their service. */
static bool is_of_service(const char *services, const Mu__JobRow *j)
{
	char id[16];

	if (!j->replica)
		return false;
	(void)snprintf(id, sizeof id, "%u", j->replica->service);
	return cli_in_list(services, id) || cli_in_list(services, cli_job_spec(j)->name);
}

static bool job_wanted(const struct sacct *s, const Mu__JobRow *j)
{
	const Mu__JobSpec *spec = cli_job_spec(j);
	const char *wckeys = cli_args_value(s->args, OPT_wckeys),
		   *features = cli_args_value(s->args, OPT_constraints),
		   *assocs = cli_args_value(s->args, OPT_associations),
		   *flags = cli_args_value(s->args, OPT_acct_flags),
		   *reasons = cli_args_value(s->args, OPT_acct_reason);
	char assoc[16];

	if (!in_range(s->nodes, j->node_count) || !in_range(s->cpus, j->node_count ? j->cpus_total : 0))
		return false;
	if (!time_limit_wanted(s, j->time_limit_sec))
		return false;
	if (j->service && s->query.n_state && !s->ids)
		return false;
	if (cli_args_has(s->args, OPT_acct_service) && !is_of_service(cli_args_value(s->args, OPT_acct_service), j))
		return false;
	if (wckeys && !names_wckey(wckeys, spec->wckey))
		return false;
	if (features && (!cli_job_features(j) || !cli_in_list(features, cli_job_features(j))))
		return false;
	snprintf(assoc, sizeof assoc, "%u", j->assoc);
	if (assocs && !cli_in_list(assocs, assoc))
		return false;
	if (flags && j->imported && cli_in_list(flags, "Imported"))
		flags = NULL;
	if (flags && (!j->start_usec || !cli_in_list(flags, j->backfilled ? "SchedBackfill" : "SchedMain")))
		return false;
	if (reasons && !cli_in_list(reasons, mu_job_reason_word(j->reason)))
		return false;
	return eligible_in_window(s, j) && group_wanted(s, j);
}

/* Was the row of JOB (step NULL) or STEP asked for by -j? */
static bool row_wanted(const struct sacct *s, const Mu__JobRow *job, const Mu__StepRow *step)
{
	if (s->jobs_only && step)
		return false;
	if (!s->ids)
		return true;
	for (size_t i = 0; i < s->ids; i++) {
		const struct cli_job_id *id = &s->id[i];

		if (cli_id_names(id, job) && (!id->has_step || (step && step->step == id->step)))
			return true;
	}
	return false;
}

static bool is_named_by_sluid(const struct sacct *s, const Mu__JobRow *job)
{
	for (size_t i = 0; i < s->ids; i++)
		if (s->id[i].has_run && cli_id_names(&s->id[i], job))
			return true;
	return false;
}

/* ---- printing ---- */

static void print_cell(const struct sacct *s, const Mu__HistRow *row, const Mu__StepRow *step,
		       const Mu__Usage *sum, struct mu_buf *out)
{
	struct cli_cell cell = {.job = row->job,
				.step = step,
				.usage = sum,
				.now_usec = s->cli->now_usec,
				.flags = s->cell_flags | (s->cli->gathers_energy ? CELL_GATHERS_ENERGY : 0),
				.unit = s->unit};

	cell.cluster = s->cli->conf.cluster;
	cell.arena = &s->cli->arena;
	cell.qos_ids = &s->qos;
	cell.tracked_tres = s->tracked_tres;
	if (cli_args_has(s->args, OPT_truncate)) {
		cell.from_usec = s->query.from_usec;
		cell.to_usec = s->query.to_usec - s->query.to_usec % 1000000;
	}
	cli_acct_row(&s->format, &s->style, &cell, out);
}

/* The steps with names come first, as Slurm lists them. */
static int step_order(const Mu__StepRow *s)
{
	return mu_step_name(s->step) ? 0 : 1;
}

static int compare_steps(const void *a, const void *b)
{
	const Mu__StepRow *x = *(Mu__StepRow *const *)a, *y = *(Mu__StepRow *const *)b;

	if (step_order(x) != step_order(y))
		return step_order(x) - step_order(y);
	return (x->step > y->step) - (x->step < y->step);
}

static void print_row(const struct sacct *s, const Mu__HistRow *row, struct mu_buf *out)
{
	Mu__Usage sum = MU__USAGE__INIT;

	if (row->n_step)
		qsort(row->step, row->n_step, sizeof *row->step, compare_steps);
	for (size_t i = 0; i < row->n_step; i++) {
		if (row->step[i]->usage) {
			sum.user_cpu_usec += row->step[i]->usage->user_cpu_usec;
			sum.sys_cpu_usec += row->step[i]->usage->sys_cpu_usec;
		}
	}
	if (row_wanted(s, row->job, NULL))
		print_cell(s, row, NULL, &sum, out);
	for (size_t i = 0; i < row->n_step; i++) {
		if (row_wanted(s, row->job, row->step[i]))
			print_cell(s, row, row->step[i], NULL, out);
	}
}

static void put_model(const struct sacct *s, Mu__HistRow *row, struct mu_json *model)
{
	size_t kept = 0;

	for (size_t i = 0; i < row->n_step; i++)
		if (row_wanted(s, row->job, row->step[i]))
			row->step[kept++] = row->step[i];
	row->n_step = kept;
	if (kept)
		qsort(row->step, kept, sizeof *row->step, compare_steps);
	cli_model_history(model, s->cli, row);
}

struct task_of {
	const struct sacct *s;
	const Mu__HistRow *row;
	struct mu_buf *out;
};

static void print_task(void *arg, const Mu__JobRow *task)
{
	const struct task_of *t = arg;
	Mu__HistRow row = *t->row;

	row.job = (Mu__JobRow *)task;
	print_row(t->s, &row, t->out);
}

/* The script, or (ENVIRONMENT) what the job was submitted with, NAME=VALUE on each line. */
static int print_blob(const struct sacct *s, const Mu__HistRow *row, bool environment)
{
	const Mu__JobSpec *spec = cli_job_spec(row->job);
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	struct mu_err err = {0};

	fprintf(s->cli->out, 
	    "%s for %u%s\n--------------------------------------------------------------------------------\n",
	    environment ? "Environment used" : "Batch Script", row->job->id,
	    environment ? " (must be batch to display)" : "");
	if (!(environment ? spec->has_env_hash : spec->has_script_hash)) {
		fprintf(s->cli->out, "NONE\n");
		return 0;
	}
	if (cli_blob_fetch(s->cli, row->job->id, environment ? spec->env_hash : spec->script_hash, &text, &err))
		return cli_failed(s->cli, &err);
	for (size_t i = 0; environment && i < text.len; i++)
		if (!text.data[i])
			text.data[i] = '\n';
	cli_print_verbatim(s->cli, text.data, text.len);
	return 0;
}

/* --whole-hetjob: 1 yes, -1 no, 0 as the id says. */
static int whole_hetjob(const struct sacct *s)
{
	const char *value = cli_args_value(s->args, OPT_whole_hetjob);

	if (!cli_args_has(s->args, OPT_whole_hetjob))
		return 0;
	return value && strcasecmp(value, "no") == 0 ? -1 : 1;
}

/* Names all components of which one is named. */
static int widen(struct sacct *s, struct mu_err *err)
{
	Mu__Query query = s->query;
	void **rows;
	size_t count;
	int rc = cli_query_all(s->cli, &query, &mu__hist_row__descriptor, &rows, &count, err);

	if (rc)
		return rc == MU_EJOBID ? 0 : rc;
	struct cli_job_id *more = mu_arena_alloc(&s->cli->arena, (s->ids + count + 1) * sizeof *more);

	memcpy(more, s->id, s->ids * sizeof *more);
	for (size_t i = 0, ids = s->ids; i < count; i++) {
		const Mu__JobRow *j = ((Mu__HistRow *)rows[i])->job;

		if (!j || !j->het_job || !cli_job_named(&s->cli->arena, (Mu__JobRow *)j, s->id, ids))
			continue;
		more[s->ids++] = (struct cli_job_id){.job = j->het_job};
		cli_filter_job(s->cli, &s->query, j->het_job);
	}
	s->id = more;
	return 0;
}

/* Is J one of those that --whole-hetjob=no leaves out: named by its first component alone? */
static bool beside_named(const struct sacct *s, const Mu__JobRow *j)
{
	bool named = !j->het_job || !s->ids || whole_hetjob(s) >= 0;

	for (size_t i = 0; i < s->ids && !named; i++)
		named = s->id[i].has_component || s->id[i].job == j->id;
	return !named;
}

static bool shows(const struct sacct *s, const char *column)
{
	for (size_t i = 0; i < s->format.count; i++)
		if (strcmp(s->format.item[i].column->name, column) == 0)
			return true;
	return false;
}

static bool shows_run_time(const struct sacct *s)
{
	static const char *const columns[] = {"Elapsed", "ElapsedRaw", "Suspended", "CPUTime", "CPUTimeRAW"};

	for (size_t i = 0; i < sizeof columns / sizeof *columns; i++)
		if (shows(s, columns[i]))
			return true;
	return false;
}

static int list(struct sacct *s)
{
	struct mu_buf out MU_CLEANUP(mu_buf_free) = {0};
	struct mu_json *model = NULL;
	struct mu_err err = {0};
	MU_CLEANUP(cli_sorted_jobs_done) struct cli_sorted_jobs jobs = {0};
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	bool json = cli_model_wanted(s->args), env = cli_args_has(s->args, OPT_env_vars),
	     scripts = env || cli_args_has(s->args, OPT_batch_script);
	bool needs_pauses = !s->jobs_only && !scripts && (json || shows_run_time(s));
	int rc = s->ids && whole_hetjob(s) > 0 ? widen(s, &err) : 0;

	if (rc)
		return cli_failed(s->cli, &err);
	/* An id that nobody knows is an empty list here. */
	if (cli_sorted_jobs_load(s->cli, &s->query, &jobs, &err) && err.code != MU_EJOBID)
		return cli_failed(s->cli, &err);
	size_t count = jobs.count;

	if (count && (shows(s, "AllocTRES") || shows(s, "ReqTRES")))
		s->tracked_tres = cli_tracked_tres(s->cli);
	s->cli->gathers_energy = count && (json || cli_acct_shows_energy(&s->format)) && cli_gathers_energy(s->cli);
	if (json) {
		model = cli_model_list_as(s->cli, "jobs", "job_records_reply");
	} else if (!scripts && !s->more && !cli_args_has(s->args, OPT_noheader_acct)) {
		cli_acct_heading(&s->format, &s->style, &out);
	}
	for (size_t i = 0; i < count; i++) {
		const struct cli_sorted_job *next = i + 1 < count ? &jobs.job[i + 1] : NULL;

		mu_arena_reset(&scratch);
		Mu__HistRow *row = cli_unpack(s->cli, &mu__hist_row__descriptor, jobs.job[i].row, &scratch);

		if (!job_wanted(s, row->job))
			continue;
		/* Without -D a job's last attempt is shown. */
		if (!s->duplicates && next && next->id == row->job->id && next->run_base == row->job->run_base &&
		    (s->query.duplicates || next->attempt > row->job->attempt) &&
		    !is_named_by_sluid(s, row->job))
			continue;
		row->job = cli_job_named(&scratch, row->job, s->id, s->ids);
		if (!row->job || beside_named(s, row->job))
			continue;
		if (needs_pauses && step_pauses_fill(s->cli, row, &err))
			cli_warning(s->cli, "The steps of job %u include their suspended time: %s", row->job->id, err.text);
		if (json)
			put_model(s, row, model);
		else if (scripts)
			rc |= print_blob(s, row, env && !cli_args_has(s->args, OPT_batch_script));
		else if (cli_args_has(s->args, OPT_acct_array))
			cli_job_each(row->job, print_task, &(struct task_of){s, row, &out});
		else
			print_row(s, row, &out);
		if (!json && out.len > 60000) {
			fwrite(out.data, 1, out.len, s->cli->out);
			mu_buf_reset(&out);
		}
	}
	fwrite(out.data ? (char *)out.data : "", 1, out.len, s->cli->out);
	return rc;
}

/* ---- --completion ---- */

static void print_completion(void *arg, Mu__JobRow *job)
{
	struct mu_buf out MU_CLEANUP(mu_buf_free) = {0};
	const struct sacct *s = arg;
	Mu__HistRow row = MU__HIST_ROW__INIT;

	row.job = job;
	if (group_wanted(s, job) && in_range(s->nodes, job->node_count) && in_range(s->cpus, job->cpus_total))
		print_row(s, &row, &out);
	fwrite(out.data ? (char *)out.data : "", 1, out.len, s->cli->out);
}

static int check_completion(const struct sacct *s, struct mu_err *err)
{
	static const int refused[] = {OPT_at, OPT_batch_script, OPT_env_vars, OPT_list_nodelist_acct, OPT_wckeys,
				      OPT_constraints, OPT_associations, OPT_acct_flags, OPT_acct_reason,
				      OPT_timelimit_min, OPT_timelimit_max, OPT_acct_service};

	for (size_t i = 0; i < sizeof refused / sizeof *refused; i++)
		if (cli_args_has(s->args, refused[i]))
			return mu_fail(err, MU_EINVAL, "--%s cannot be used with --completion", mu_options[refused[i]].name);
	if (cli_model_wanted(s->args) || s->cli->many)
		return mu_fail(err, MU_EINVAL, "--json, --yaml and --clusters cannot be used with --completion");
	for (size_t i = 0; i < s->format.count; i++)
		if (!cli_in_list(COMPLETION_LOG_FIELDS, s->format.item[i].column->name))
			return mu_fail(err, MU_EINVAL, "A job completion file has no field %s; see --format=ALL",
				       s->format.item[i].column->name);
	return 0;
}

/* The whole file is listed unless a time is given. */
static int list_completions(struct sacct *s)
{
	struct mu_buf out MU_CLEANUP(mu_buf_free) = {0};
	struct mu_err err = {0};
	int rc = check_completion(s, &err);

	s->query.from_usec = cli_args_has(s->args, OPT_starttime) ? s->query.from_usec : 0;
	s->query.to_usec = cli_args_has(s->args, OPT_endtime) ? s->query.to_usec : 0;
	if (!rc && !cli_args_has(s->args, OPT_noheader_acct)) {
		cli_acct_heading(&s->format, &s->style, &out);
		fwrite(out.data, 1, out.len, s->cli->out);
	}
	if (!rc)
		rc = completion_log_read(s->cli, cli_args_value(s->args, OPT_file), &s->query, print_completion, s, &err);
	if (rc)
		cli_error(s->cli, "%s", err.text);
	return rc != 0;
}

/* ---- options ---- */

static int read_ids(struct sacct *s, const char *text, struct mu_err *err)
{
	size_t count;
	char **words = cli_split_ids(&s->cli->arena, text, &count);
	struct cli_job_id *more = mu_arena_alloc(&s->cli->arena, (s->ids + count + 1) * sizeof *more);

	if (s->ids)
		memcpy(more, s->id, s->ids * sizeof *more);
	s->id = more;
	for (size_t i = 0; i < count; i++) {
		if (cli_job_id_or_sluid(&s->cli->arena, words[i], &s->id[s->ids], NULL))
			return mu_fail(err, MU_EINVAL, "Invalid job id specified: %s", words[i]);
		if (s->id[s->ids].has_run)
			s->query.has_duplicates = s->query.duplicates = 1;
		cli_filter_id(s->cli, &s->query, &s->id[s->ids++]);
	}
	return 0;
}

static int read_time(const struct sacct *s, int option, int64_t *ret_usec, struct mu_err *err)
{
	const char *text = cli_args_value(s->args, option);

	if (!text)
		return 0;
	if (mu_date_parse(text, cli_now_usec(), 0, &cli_zone, ret_usec, NULL))
		return mu_fail(err, MU_EINVAL,
			       "Invalid time specification: \"%s\" for --%s (such as 2026-10-01T15:00, "
			       "now-2days, 15:00)",
			       text, mu_options[option].name);
	return 0;
}

/* The present of the answer: with --at that moment. */
static int present(struct sacct *s, int64_t *ret, struct mu_err *err)
{
	void **rows;
	size_t n;

	*ret = cli_now_usec();
	if (!cli_args_has(s->args, OPT_at) && !s->cli->pin)
		return 0;
	int rc = cli_args_has(s->args, OPT_at) ? cli_set_at(s->cli, cli_args_value(s->args, OPT_at), err) : 0;
	if (!rc)
		rc = cli_query_rows(s->cli, MU__WHAT__WHAT_CLUSTER, &mu__cluster_row__descriptor, &rows, &n, err);
	if (!rc)
		*ret = s->cli->now_usec;
	return rc;
}

/* Slurm's default window: from midnight until now; of jobs by their number from the beginning; of states this
 * moment, or that of --starttime. */
static void say_window(const struct sacct *s, int64_t from_usec, int64_t to_usec)
{
	const char *states = cli_args_value(s->args, OPT_list_state);
	char text[2][64] = {"Epoch 0", ""};

	for (int i = !from_usec; i < 2; i++) {
		time_t sec = (time_t)((i ? to_usec : from_usec) / 1000000);
		struct tm tm;

		strftime(text[i], sizeof text[i], "%a %b %d %H:%M:%S %Y", localtime_r(&sec, &tm));
	}
	cli_say(s->cli, "Jobs %s in the time window from %s to %s", states ? states : "Eligible", text[0], text[1]);
}

static int read_window(struct sacct *s, struct mu_err *err)
{
	Mu__Query *q = &s->query;
	int64_t now = 0;
	bool named = s->ids > 0, states = cli_args_has(s->args, OPT_list_state);
	int rc = present(s, &now, err);

	if (!rc && !named && !states)
		mu_date_parse("midnight", now, 0, &cli_zone, &q->from_usec, NULL);
	if (!rc)
		rc = read_time(s, OPT_starttime, &q->from_usec, err);
	if (!rc)
		rc = read_time(s, OPT_endtime, &q->to_usec, err);
	if (rc)
		return rc;
	if (states && !q->to_usec)
		q->to_usec = q->from_usec ? q->from_usec : now;
	if (states && !named && !cli_args_has(s->args, OPT_starttime))
		q->from_usec = q->to_usec / 1000000 == now / 1000000 ? q->to_usec : now;
	q->has_from_usec = q->from_usec != 0;
	q->has_to_usec = q->to_usec != 0;
	if (q->from_usec > (q->to_usec ? q->to_usec : now)) {
		char from[32], to[32];

		mu_date_print(q->from_usec, &cli_zone, from);
		mu_date_print(q->to_usec ? q->to_usec : now, &cli_zone, to);
		return mu_fail(err, MU_EINVAL, "Start time (%s) requested is after end time (%s).", from, to);
	}
	if (q->to_usec && q->to_usec % 1000000 == 0)
		q->to_usec += 999999; /* The window includes its last second. */
	if (s->cli->verbose)
		say_window(s, q->from_usec, q->to_usec ? q->to_usec : now);
	return 0;
}

static int read_format(struct sacct *s, struct mu_err *err)
{
	const struct cli_columns columns = cli_acct_columns_sorted(&s->cli->arena);
	const struct cli_given *given = cli_args_last(s->args, OPT_format_acct);
	const char *text = s->completion ? COMPLETION_DEFAULT : FORMAT_DEFAULT;
	struct mu_buf all MU_CLEANUP(mu_buf_free) = {0};

	if (given && (given->level == CLI_LINE ||
		      !(cli_args_has(s->args, OPT_brief) || cli_args_has(s->args, OPT_long)))) {
		/* Several -o add up. */
		for (size_t i = 0; i < s->args->count; i++) {
			const struct cli_given *g = &s->args->given[i];

			if (g->option->id == OPT_format_acct && g->level == given->level)
				mu_buf_printf(&all, "%s%s", all.len ? "," : "", g->value);
		}
		text = (char *)all.data;
		if (strcasecmp(text, "all") == 0 && s->completion) {
			text = COMPLETION_LOG_FIELDS;
		} else if (strcasecmp(text, "all") == 0) {
			mu_buf_reset(&all);
			for (size_t i = 0; i < columns.count; i++)
				mu_buf_printf(&all, "%s%s", i ? "," : "", columns.column[i].name);
			text = (char *)all.data;
		}
	} else if (cli_args_has(s->args, OPT_brief)) {
		text = s->completion ? COMPLETION_BRIEF : FORMAT_BRIEF;
	} else if (cli_args_has(s->args, OPT_long)) {
		text = s->completion ? COMPLETION_LONG : FORMAT_LONG;
	}
	return cli_format_acct(&columns, text, &s->cli->arena, &s->format, err);
}

/* The numbers of QOSs, where a column shows them. */
static int read_qos(struct sacct *s, struct mu_err *err)
{
	void **rows;
	size_t n;

	if (!shows(s, "QOSRAW"))
		return 0;
	int rc = cli_query_rows(s->cli, MU__WHAT__WHAT_QOS, &mu__qos_row__descriptor, &rows, &n, err);
	for (size_t i = 0; !rc && i < n; i++)
		if (((Mu__QosRow *)rows[i])->name)
			mu_map_put_str(&s->qos, ((Mu__QosRow *)rows[i])->name, rows[i]);
	return rc;
}

static int read_ranges(struct sacct *s, struct mu_err *err)
{
	const char *nodes = cli_args_value(s->args, OPT_nnodes), *cpus = cli_args_value(s->args, OPT_ncpus);
	const char *least = cli_args_value(s->args, OPT_timelimit_min),
		   *most = cli_args_value(s->args, OPT_timelimit_max);
	int rc = 0;

	if (nodes)
		rc = cli_spec_range("--nnodes", nodes, &s->nodes[0], &s->nodes[1], err);
	if (!rc && cpus)
		rc = cli_spec_range("--ncpus", cpus, &s->cpus[0], &s->cpus[1], err);
	if (!rc && least && mu_span_parse(least, &s->limit[0], NULL))
		rc = mu_fail(err, MU_EINVAL, "Invalid --timelimit-min specification: \"%s\"", least);
	if (!rc && most && mu_span_parse(most, &s->limit[1], NULL))
		rc = mu_fail(err, MU_EINVAL, "Invalid --timelimit-max specification: \"%s\"", most);
	return rc;
}

static int read_units(struct sacct *s, struct mu_err *err)
{
	const char *units = cli_args_value(s->args, OPT_units);

	if (cli_args_has(s->args, OPT_noconvert))
		s->cell_flags |= CELL_NOCONVERT;
	if (!units)
		return 0;
	if (!units[0] || units[1] || !strchr("KMGTPkmgtp", units[0]))
		return mu_fail(err, MU_EINVAL, "Invalid --units specification: \"%s\" (one of K, M, G, T, P)",
			       units);
	s->unit = (char)toupper((unsigned char)units[0]);
	return 0;
}

static int read_people(struct sacct *s, struct mu_err *err)
{
	int rc = cli_filter_query(s->cli, s->args, &s->query, err);
	bool all = cli_args_has(s->args, OPT_allusers) || s->ids ||
		   cli_args_has(s->args, OPT_list_nodelist_acct) || cli_uid() == 0;

	if (rc || s->query.n_uid || all)
		return rc;
	s->query.uid = mu_arena_alloc(&s->cli->arena, sizeof *s->query.uid);
	s->query.uid[0] = cli_uid();
	s->query.n_uid = 1;
	return 0;
}

static int prepare(struct sacct *s, struct mu_err *err)
{
	const struct cli_args *args = s->args;
	int rc = 0;

	s->query = (Mu__Query)MU__QUERY__INIT;
	s->query.has_what = 1;
	s->query.what = MU__WHAT__WHAT_ACCT;
	s->jobs_only = cli_args_has(args, OPT_allocations);
	s->duplicates = cli_args_has(args, OPT_duplicates);
	s->completion = cli_args_has(args, OPT_completion) || cli_args_has(args, OPT_file);
	if (args->word_count)
		return mu_fail(err, MU_EINVAL, "Unrecognized argument: %s", args->words[0]);
	if (cli_args_has(args, OPT_parsable_acct) || cli_args_has(args, OPT_parsable2)) {
		s->style.delimiter =
		    cli_args_value(args, OPT_delimiter) ? cli_args_value(args, OPT_delimiter) : "|";
		s->style.trail = !cli_args_has(args, OPT_parsable2);
	}
	for (size_t i = 0; i < args->count && !rc; i++) {
		if (args->given[i].option->id == OPT_jobs_acct)
			rc = read_ids(s, args->given[i].value, err);
		else if (args->given[i].option->id == OPT_list_state)
			rc = cli_filter_states(s->cli, args->given[i].value, &s->query, err);
	}
	if (!rc)
		rc = read_window(s, err);
	if (!rc)
		rc = read_format(s, err);
	if (!rc)
		rc = read_qos(s, err);
	if (!rc)
		rc = read_ranges(s, err);
	if (!rc)
		rc = read_units(s, err);
	if (!rc)
		rc = read_people(s, err);
	/* Who ran or waited then may have been requeued since: the last run that fits is shown. */
	for (size_t i = 0; i < s->query.n_state && cli_args_has(args, OPT_starttime); i++)
		if (s->query.state[i] == JOB_RUNNING || s->query.state[i] == JOB_PENDING)
			s->query.has_duplicates = s->query.duplicates = 1;
	if (!rc && cli_args_has(args, OPT_list_nodelist_acct))
		rc = cli_filter_nodes(s->cli, cli_args_value(args, OPT_list_nodelist_acct), false, &s->query,
				      err);
	return rc;
}

static int run(struct cli *c, const struct cli_args *args, bool first)
{
	struct sacct s = {.cli = c, .args = args, .more = !first,
			  .groups = resolve_groups(c, cli_args_value(args, OPT_list_gid))};
	struct mu_err err = {0};

	if (prepare(&s, &err)) {
		char *rest = err.text, *line;

		while ((line = strsep(&rest, "\n")))
			cli_error(c, "%s", line);
		mu_map_clear(&s.qos);
		return 1;
	}
	int rc = s.completion ? list_completions(&s) : list(&s);

	mu_map_clear(&s.qos);
	return rc;
}

int cli_sacct(struct cli *c, int argc, char **argv)
{
	struct cli_args args = {0};
	int rc;

	if (cli_begin(c, argc, argv, false, &args, &rc))
		return rc;
	if (cli_args_has(&args, OPT_helpformat)) {
		const struct cli_columns columns = cli_acct_columns_sorted(&c->arena);

		cli_table_names(&columns, c->out);
		return 0;
	}
	if (cli_args_has(&args, OPT_helpstate)) {
#define MU_JOB_STATE(name, number, compact, word, ...) fputs(word "\n", c->out);
#include "proto/value/states.def"
#undef MU_JOB_STATE
		return 0;
	}
	if (cli_args_has(&args, OPT_helpreason)) {
#define MU_JOB_REASON(name, number, word) fputs(word "\n", c->out);
#include "proto/value/states.def"
#undef MU_JOB_REASON
		return 0;
	}
	return cli_each_cluster(c, &args, run);
}
