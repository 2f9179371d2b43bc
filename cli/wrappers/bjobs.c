/* bjobs: lists jobs in LSF's formats. */
#include "cli/wrappers/bjobs.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>
#include <time.h>

#include "cli/client/ask.h"
#include "cli/client/message.h"
#include "cli/format/array.h"
#include "cli/format/column.h"
#include "cli/wrappers/jobs.h"
#include "proto/value/hostlist.h"
#include "proto/value/states.h"

#define DEFAULT_FIELDS "jobid:7 user:7 stat:5 queue:10 from_host:11 exec_host:11 job_name:10 submit_time"

enum { HOSTS_MAX = 1 << 20, WIDTH_MAX = 4096 };

enum field {
	JOBID,
	JOBINDEX,
	STAT,
	USER,
	QUEUE,
	JOB_NAME,
	PROJ_NAME,
	FROM_HOST,
	EXEC_HOST,
	FIRST_HOST,
	SLOTS,
	SUBMIT_TIME,
	START_TIME,
	FINISH_TIME,
	RUN_TIME,
	EXIT_CODE,
	PEND_REASON,
	EXEC_CWD,
	FIELD_COUNT
};

/* The heading, and another name that -o accepts. */
static const char *const field_names[FIELD_COUNT][2] = {
    [JOBID] = {"JOBID", "id"},
    [JOBINDEX] = {"JOBINDEX"},
    [STAT] = {"STAT"},
    [USER] = {"USER"},
    [QUEUE] = {"QUEUE"},
    [JOB_NAME] = {"JOB_NAME", "name"},
    [PROJ_NAME] = {"PROJ_NAME", "project"},
    [FROM_HOST] = {"FROM_HOST"},
    [EXEC_HOST] = {"EXEC_HOST"},
    [FIRST_HOST] = {"FIRST_HOST"},
    [SLOTS] = {"SLOTS"},
    [SUBMIT_TIME] = {"SUBMIT_TIME"},
    [START_TIME] = {"START_TIME"},
    [FINISH_TIME] = {"FINISH_TIME"},
    [RUN_TIME] = {"RUN_TIME"},
    [EXIT_CODE] = {"EXIT_CODE"},
    [PEND_REASON] = {"PEND_REASON"},
    [EXEC_CWD] = {"EXEC_CWD"},
};

struct column {
	enum field field;
	int width; /* 0: as wide as the value */
	bool right;
};

struct bjobs {
	struct cli *cli;
	const struct wrapper_args *args;
	struct column *column;
	size_t columns;
	const char *delimiter;
	bool custom, wide;
	size_t listed;
	struct mu_arena scratch; /* for one line */
};

static const struct wrapper_option options[] = {
    {"a", .values = 0},
    {"app", .remedy = "select jobs with -q, -u or -J"},
    {"d", .values = 0},
    {"J", .values = 1},
    {"json", .remedy = "use -o with delimiter=, or squeue --json"},
    {"l", .remedy = "use scontrol show job JOB, or muster why JOB"},
    {"noheader", .values = 0},
    {"o", .values = 1},
    {"p", .values = 0},
    {"q", .values = 1},
    {"r", .values = 0},
    {"s", .values = 0},
    {"u", .values = 1},
    {"uall", .values = 0},
    {"w", .values = 0},
    {0},
};

static const struct wrapper_syntax syntax = {
    .options = options, .operands = "[JOB...]", .manual = "muster-lsf", .remedy = "use squeue or sacct"};

static const char *status_of(const Mu__JobRow *job)
{
	if (mu_job_state_ended(job->state))
		return job->state == JOB_COMPLETED ? "DONE" : "EXIT";
	if (job->state == JOB_PENDING)
		return job->priority ? "PEND" : "PSUSP";
	if (job->state == JOB_SUSPENDED)
		return "SSUSP";
	return cli_job_state(job) == JOB_STOPPED ? "USUSP" : "RUN";
}

static const char *date_text(struct mu_arena *arena, int64_t usec)
{
	time_t sec = (time_t)(usec / 1000000);
	struct tm local;
	char text[32];

	if (!usec || !localtime_r(&sec, &local))
		return NULL;
	strftime(text, sizeof text, "%b %e %H:%M", &local);
	return mu_arena_strdup(arena, text);
}

/* 4*n1:n2. A finished job may have only its node names. */
static const char *hosts_text(struct mu_arena *arena, const Mu__JobRow *job)
{
	struct mu_buf text MU_CLEANUP(mu_buf_free) = {0};
	char **names;
	size_t count;

	if (job->state == JOB_PENDING || !job->node_list ||
	    mu_hostlist_expand(job->node_list, HOSTS_MAX, arena, &names, &count, &(struct mu_err){0}))
		return NULL;
	for (size_t i = 0; i < count; i++) {
		mu_buf_str(&text, i ? ":" : "");
		if (count == job->n_alloc && job->alloc[i]->tasks > 1)
			mu_buf_printf(&text, "%u*", job->alloc[i]->tasks);
		mu_buf_str(&text, count == job->n_alloc ? job->alloc[i]->node : names[i]);
	}
	return mu_arena_strdup(arena, (char *)text.data);
}

static const char *exit_text(struct mu_arena *arena, const Mu__JobRow *job)
{
	int code = job->exit_signal ? 128 + job->exit_signal : job->exit_code;

	return code && mu_job_state_ended(job->state) ? mu_arena_printf(arena, "%d", code) : NULL;
}

/* NULL if the job has no such value. */
static const char *value_of(struct bjobs *b, const Mu__JobRow *job, enum field field)
{
	struct mu_arena *arena = &b->scratch;
	const Mu__JobSpec *spec = cli_job_spec(job);
	bool started = job->state != JOB_PENDING && job->node_list && *job->node_list;

	switch (field) {
	case JOBID:
		return mu_arena_printf(arena, "%u", cli_job_family(job));
	case JOBINDEX:
		return mu_arena_printf(arena, "%u", job->array_task);
	case STAT:
		return status_of(job);
	case USER:
		return job->user;
	case QUEUE:
		return job->partition;
	case JOB_NAME:
		if (job->array_job && spec->name)
			return mu_arena_printf(arena, "%s[%u]", spec->name, job->array_task);
		return spec->name;
	case PROJ_NAME:
		return job->account;
	case FROM_HOST:
		return spec->submit_host;
	case EXEC_HOST:
		return hosts_text(arena, job);
	case FIRST_HOST:
		return started ? job->batch_host : NULL;
	case SLOTS:
		return started ? mu_arena_printf(arena, "%u", MAX(job->ntasks, 1)) : NULL;
	case SUBMIT_TIME:
		return date_text(arena, job->submit_usec);
	case START_TIME:
		return started ? date_text(arena, job->start_usec) : NULL;
	case FINISH_TIME:
		return mu_job_state_ended(job->state) ? date_text(arena, job->end_usec) : NULL;
	case RUN_TIME:
		return mu_arena_printf(arena, "%" PRId64 " second(s)",
				       cli_job_elapsed_sec(job, b->cli->now_usec));
	case EXIT_CODE:
		return exit_text(arena, job);
	case PEND_REASON:
		return job->state == JOB_PENDING ? mu_job_reason_word(job->reason) : NULL;
	case EXEC_CWD:
		if (!started || !spec->work_dir.len)
			return NULL;
		return mu_arena_printf(arena, "%.*s", (int)spec->work_dir.len, (char *)spec->work_dir.data);
	case FIELD_COUNT:
		break;
	}
	return NULL;
}

/* A name keeps its end, which has the array index. An ID is never cut. Neither is a UTF-8 character. */
static const char *shorten(struct mu_arena *arena, const char *text, const struct column *column)
{
	size_t len = strlen(text), width = (size_t)column->width;

	if (!width || len <= width || column->field == JOBID)
		return text;
	if (column->field == JOB_NAME) {
		text += len - width + 1;
		while ((*text & 0xc0) == 0x80)
			text++;
		return mu_arena_printf(arena, "*%s", text);
	}
	while (width && (text[width] & 0xc0) == 0x80)
		width--;
	return mu_arena_printf(arena, "%.*s", (int)width, text);
}

/* Prints the headings if JOB is NULL. */
static void print_line(struct bjobs *b, const Mu__JobRow *job)
{
	bool is_brief = !b->custom && !b->wide;
	char *more_hosts = NULL;
	int printed = 0, hosts_at = 0;

	mu_arena_reset(&b->scratch);
	for (size_t i = 0; i < b->columns; i++) {
		const struct column *column = &b->column[i];
		const char *text = job ? value_of(b, job, column->field) : field_names[column->field][0];

		if (!text || !*text)
			text = is_brief ? "" : "-";
		printed += fprintf(b->cli->out, "%s", i ? b->delimiter : "");
		if (is_brief && column->field == EXEC_HOST) {
			more_hosts = mu_arena_strdup(&b->scratch, text);
			text = strsep(&more_hosts, ":");
			hosts_at = printed;
		}
		if (b->custom || !b->wide)
			text = shorten(&b->scratch, text, column);
		printed += fprintf(b->cli->out, column->right ? "%*s" : "%-*s", column->width, text);
	}
	fputc('\n', b->cli->out);
	for (const char *host; (host = strsep(&more_hosts, ":"));)
		fprintf(b->cli->out, "%*s%s\n", hosts_at, "", host);
}

static bool is_selected(const struct bjobs *b, const Mu__JobRow *job)
{
	bool running = wrapper_value(b->args, "r"), pending = wrapper_value(b->args, "p");
	bool suspended = wrapper_value(b->args, "s"), done = wrapper_value(b->args, "d");

	if (wrapper_value(b->args, "a") || !(running || pending || suspended || done))
		return true;
	if (mu_job_state_ended(job->state))
		return done;
	if (job->state == JOB_PENDING)
		return pending;
	return job->state == JOB_SUSPENDED || cli_job_state(job) == JOB_STOPPED ? suspended : running;
}

static void list_job(void *arg, const Mu__JobRow *job)
{
	struct bjobs *b = arg;

	if (!b->listed++ && !wrapper_value(b->args, "noheader"))
		print_line(b, NULL);
	print_line(b, job);
}

/* NAME[:[-][WIDTH]] */
static int read_column(char *word, struct column *ret, struct mu_err *err)
{
	const char *name = strsep(&word, ":");
	struct column column = {.right = word && *word == '-'};
	int64_t width = 0;

	while (column.field < FIELD_COUNT) {
		const char *const *names = field_names[column.field];

		if (strcasecmp(name, names[0]) == 0 || (names[1] && strcasecmp(name, names[1]) == 0))
			break;
		column.field++;
	}
	if (column.field == FIELD_COUNT)
		return mu_fail(err, MU_EINVAL,
			       "the field \"%.80s\" is not supported; see muster-lsf(1), or use sacct -o",
			       name);
	if (column.right)
		word++;
	if (word && *word && mu_number_parse("field width", word, 0, WIDTH_MAX, &width, err))
		return err->code;
	column.width = (int)width;
	*ret = column;
	return 0;
}

/* FIELD... [delimiter='TEXT'] */
static int read_format(struct bjobs *b, const char *format, struct mu_err *err)
{
	char *fields = mu_arena_strdup(&b->cli->arena, format), *delimiter = strstr(fields, "delimiter=");

	b->column = mu_arena_alloc(&b->cli->arena, (strlen(fields) + 1) * sizeof *b->column);
	if (delimiter) {
		char *quoted = delimiter + strlen("delimiter=");
		char *end = *quoted == '"' || *quoted == '\'' ? strchr(quoted + 1, *quoted) : NULL;

		if (!end || end[1 + strspn(end + 1, " ")])
			return mu_fail(err, MU_EINVAL,
				       "the delimiter must be quoted and last, as in delimiter=','");
		*delimiter = *end = 0;
		b->delimiter = quoted + 1;
	}
	for (char *word; (word = strsep(&fields, " \t"));)
		if (*word && read_column(word, &b->column[b->columns++], err))
			return err->code;
	return b->columns ? 0 : mu_fail(err, MU_EINVAL, "option -o names no field");
}

/* Lists a job that has left the queue: a workflow tool may ask for its result long after the end. */
static int list_from_accounting(struct bjobs *b, const struct cli_job_id *id, bool *ret_found,
				struct mu_err *err)
{
	Mu__Query query = MU__QUERY__INIT;
	uint32_t number = id->job;
	void **rows;
	size_t count;

	query.has_what = query.has_slim = query.slim = 1;
	query.what = MU__WHAT__WHAT_ACCT;
	query.job = &number;
	query.n_job = 1;
	int rc = cli_query_all(b->cli, &query, &mu__hist_row__descriptor, &rows, &count, err);

	for (size_t i = 0; !rc && i < count; i++) {
		Mu__JobRow *job = ((Mu__HistRow *)rows[i])->job;

		job = job ? cli_job_named(&b->cli->arena, job, id, 1) : NULL;
		*ret_found = *ret_found || job;
		if (job && is_selected(b, job))
			cli_job_each(job, list_job, b);
	}
	return rc == MU_EJOBID ? 0 : rc;
}

/* Returns the exit code, or a negative error. */
static int list_jobs(struct bjobs *b, struct mu_err *err)
{
	const struct wrapper_args *args = b->args;
	const char *format = wrapper_value(args, "o");
	struct wrapper_filter filter = {.hosts = true};
	struct wrapper_jobs jobs;
	int exit_code = 0;

	b->custom = format != NULL;
	b->wide = wrapper_value(args, "w") != NULL;
	if (read_format(b, format ? format : DEFAULT_FIELDS, err) ||
	    wrapper_ids_parse(&b->cli->arena, args, &filter, err))
		return err->code;
	wrapper_lsf_filter(args, &filter);
	filter.finished = filter.ids || wrapper_value(args, "a") || wrapper_value(args, "d");
	if (wrapper_jobs_load(b->cli, &filter, &jobs, err))
		return err->code;
	for (size_t i = 0; i < jobs.count; i++)
		if (is_selected(b, jobs.row[i]))
			cli_job_each(jobs.row[i], list_job, b);
	bool only_ids = !filter.name && !filter.queue && !filter.users;

	for (size_t i = 0; i < filter.ids; i++) {
		bool found = wrapper_presence(&jobs, &filter.id[i]) != WRAPPER_UNKNOWN;

		if (!found && only_ids && list_from_accounting(b, &filter.id[i], &found, err))
			return err->code;
		if (!found) {
			cli_message(b->cli, "Job <%s> is not found\n", args->operands[i]);
			exit_code = LSF_EXIT_FAILURE;
		}
	}
	if (!b->listed && !filter.ids)
		cli_message(b->cli, "No %sjob found\n", filter.finished ? "" : "unfinished ");
	return exit_code;
}

int cli_bjobs(struct cli *c, int argc, char **argv)
{
	struct wrapper_args args;
	struct bjobs b = {.cli = c, .args = &args, .delimiter = " "};
	struct mu_err err = {0};
	int rc = wrapper_parse(&syntax, argv, (size_t)argc, &c->arena, &args, &err);

	if (!rc && args.help)
		return wrapper_help(c, &syntax);
	if (!rc)
		rc = list_jobs(&b, &err);
	mu_arena_free(&b.scratch);
	if (rc >= 0)
		return rc;
	cli_error(c, "%s", err.text);
	return LSF_EXIT_FAILURE;
}
