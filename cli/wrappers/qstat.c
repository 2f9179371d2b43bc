/* qstat: lists jobs and queues in the formats of Slurm's qstat, which tests/compat/cases/pbs.txt records. */
#include "cli/wrappers/qstat.h"

#include <ctype.h>
#include <inttypes.h>
#include <limits.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "cli/client/message.h"
#include "cli/format/column.h"
#include "cli/wrappers/jobs.h"
#include "cli/wrappers/qstat_queues.h"
#include "proto/value/states.h"

enum { EXIT_USAGE = 2, EXIT_UNKNOWN_JOB = 153 };

static const struct wrapper_option options[] = {
    {"1", .values = 0},
    {"a", .values = 0},
    {"f", .values = 0},
    {"F", .remedy = "use squeue --json"},
    {"G", .values = 0},
    {"i", .values = 0},
    {"M", .values = 0},
    {"n", .values = 0},
    {"q", .values = 0},
    {"Q", .values = 0},
    {"r", .values = 0},
    {"t", .remedy = "use squeue --array"},
    {"u", .values = 1},
    {"x", .remedy = "use sacct for finished jobs"},
    {0},
};

static const struct wrapper_syntax syntax = {.options = options,
					     .operands = "[JOB... | QUEUE...]",
					     .manual = "muster-pbs",
					     .remedy = "use squeue or sinfo",
					     .attaches_letters = true};

static const char *text_of(const char *text)
{
	return text ? text : "";
}

static char state_of(const Mu__JobRow *job)
{
	if (mu_job_state_ended(job->state))
		return 'C';
	if (job->state == JOB_COMPLETING)
		return 'E';
	if (job->state == JOB_SUSPENDED)
		return 'S';
	if (job->state != JOB_PENDING)
		return 'R';
	if (!job->priority)
		return 'H';
	return job->reason == REASON_BeginTime ? 'W' : 'Q';
}

/* HH:MM or HH:MM:SS, and -- for a span without limit. */
static const char *span_text(struct cli *c, int64_t sec, bool with_seconds)
{
	if (sec < 0)
		return "--";
	const char *text = mu_arena_printf(&c->arena, "%02" PRId64 ":%02" PRId64, sec / 3600, sec / 60 % 60);

	return with_seconds ? mu_arena_printf(&c->arena, "%s:%02" PRId64, text, sec % 60) : text;
}

/* The bytes of at most WIDTH that end with a whole UTF-8 character. */
static int fitting(const char *text, int width)
{
	int len = (int)strnlen(text, (size_t)width);

	while (len && (text[len] & 0xc0) == 0x80)
		len--;
	return len;
}

/* n1/0+n1/1+n2/0: each CPU of the job. */
static void print_hosts(struct cli *c, const Mu__JobRow *job)
{
	const char *separator = "";

	for (size_t i = 0; i < job->n_alloc; i++) {
		for (uint32_t cpu = 0; cpu < job->alloc[i]->cpus; cpu++) {
			fprintf(c->out, "%s%s/%u", separator, job->alloc[i]->node, cpu);
			separator = "+";
		}
	}
	fputs(*separator ? "\n" : "--\n", c->out);
}

static void print_brief(struct cli *c, const Mu__JobRow *job, bool first)
{
	const char *name = text_of(cli_job_spec(job)->name);

	if (first)
		fputs("Job id              Name             Username        Time Use S Queue          \n"
		      "------------------- ---------------- --------------- -------- - ---------------\n",
		      c->out);
	fprintf(c->out, "%-19u %-16.*s %-15.15s %-8s %c %-15.15s\n", job->id, fitting(name, 16), name,
		text_of(job->user), span_text(c, cli_job_elapsed_sec(job, c->now_usec), true), state_of(job),
		text_of(job->partition));
}

static void print_wide(struct cli *c, const struct wrapper_args *args, const Mu__JobRow *job, bool first)
{
	const char *name = text_of(cli_job_spec(job)->name);
	char host[HOST_NAME_MAX + 1] = "";

	if (first) {
		gethostname(host, sizeof host - 1);
		fprintf(c->out, "\n%s:\n%79sReq'd  Req'd   Elap \n", host, "");
		fputs("Job id               Username Queue    Name                 SessID NDS   TSK   Memory "
		      "Time Use S Time \n"
		      "-------------------- -------- -------- -------------------- ------ ----- ----- ------ "
		      "----- - -----\n",
		      c->out);
	}
	fprintf(c->out, "%-20u %-8.8s %-8.8s %-20.*s --     %5u %5u     -- %5s %c %s", job->id,
		text_of(job->user), text_of(job->partition), fitting(name, 20), name, cli_job_node_count(job),
		job->cpus_total, span_text(c, job->time_limit_sec, false), state_of(job),
		span_text(c, cli_job_elapsed_sec(job, c->now_usec), false));
	if (!wrapper_value(args, "n")) {
		fputc('\n', c->out);
		return;
	}
	fputs(wrapper_value(args, "1") ? "   " : "\n   ", c->out);
	print_hosts(c, job);
}

static void print_date(struct cli *c, const char *name, int64_t usec)
{
	time_t sec = (time_t)(usec / 1000000);
	struct tm local;
	char text[64];

	if (usec && localtime_r(&sec, &local) && strftime(text, sizeof text, "%a %b %e %H:%M:%S %Y", &local))
		fprintf(c->out, "\t%s = %s\n", name, text);
}

static void print_full(struct cli *c, const Mu__JobRow *job)
{
	const Mu__JobSpec *spec = cli_job_spec(job);
	bool has_run = job->state != JOB_PENDING && job->node_list && *job->node_list;
	int64_t end_usec = job->end_usec;

	if (!end_usec && job->time_limit_sec > 0)
		end_usec = job->start_usec + job->time_limit_sec * 1000000;
	fprintf(c->out, "Job Id:\t%u\n\tJob_Name = %s\n\tJob_Owner = %s@%s\n\tjob_state = %c\n\tqueue = %s\n",
		job->id, text_of(spec->name), text_of(job->user), text_of(spec->submit_host), state_of(job),
		text_of(job->partition));
	print_date(c, "qtime", job->submit_usec);
	if (job->state != JOB_PENDING) {
		print_date(c, "mtime", job->start_usec ? job->start_usec : end_usec);
		print_date(c, "ctime", end_usec);
	}
	if (job->account && *job->account)
		fprintf(c->out, "\tAccount_Name = %s\n", job->account);
	if (job->n_alloc) {
		fputs("\texec_host = ", c->out);
		print_hosts(c, job);
	}
	fprintf(c->out, "\tPriority = %u\n\teuser = %s(%u)\n\tegroup = %s(%u)\n", job->priority,
		text_of(job->user), job->uid, text_of(job->group), job->gid);
	if (job->time_limit_sec >= 0)
		fprintf(c->out, "\tResource_List.walltime = %s\n", span_text(c, job->time_limit_sec, true));
	fprintf(c->out, "\tResource_List.nodect = %u\n\tResource_List.ncpus = %u\n", cli_job_node_count(job),
		job->cpus_total);
	if (has_run)
		fprintf(c->out, "\tresources_used.walltime = %s\n",
			span_text(c, cli_job_elapsed_sec(job, c->now_usec), true));
	if (has_run && mu_job_state_ended(job->state))
		fprintf(c->out, "\texit_status = %d\n",
			job->exit_signal ? 256 + job->exit_signal : job->exit_code);
	fputc('\n', c->out);
}

static bool is_selected(const struct wrapper_args *args, const Mu__JobRow *job)
{
	bool idle = wrapper_value(args, "i"), running = wrapper_value(args, "r");

	if (!idle && !running)
		return true;
	if (job->state == JOB_PENDING)
		return idle;
	return running && !mu_job_state_ended(job->state);
}

/* Returns the exit code, or a negative error. */
static int list_jobs(struct cli *c, const struct wrapper_args *args, struct mu_err *err)
{
	bool full = wrapper_value(args, "f"), wide = false, first = true;
	struct wrapper_filter filter = {
	    .users = wrapper_value(args, "u"), .finished = true, .hosts = full || wrapper_value(args, "n")};
	struct wrapper_jobs jobs;

	for (const struct wrapper_given *given = args->first; given; given = given->next)
		wide = wide || strchr("airunGM", given->option->flag[0]);
	if (args->operand_count == 1 && isalpha((unsigned char)args->operands[0][0]) &&
	    qstat_is_queue(c, args->operands[0])) {
		filter.queue = args->operands[0];
	} else if (wrapper_ids_parse(&c->arena, args, &filter, err)) {
		cli_error(c, "%s", err->text);
		return EXIT_UNKNOWN_JOB;
	}
	if (wrapper_jobs_load(c, &filter, &jobs, err))
		return err->code;
	for (size_t i = 0; i < jobs.count; i++) {
		if (!is_selected(args, jobs.row[i]))
			continue;
		if (full)
			print_full(c, jobs.row[i]);
		else if (wide)
			print_wide(c, args, jobs.row[i], first);
		else
			print_brief(c, jobs.row[i], first);
		first = false;
	}
	for (size_t i = 0; i < filter.ids; i++)
		if (wrapper_presence(&jobs, &filter.id[i]) == WRAPPER_UNKNOWN)
			cli_say(c, "Unknown Job Id %s", args->operands[i]);
	return filter.ids && !jobs.count ? EXIT_UNKNOWN_JOB : 0;
}

int cli_qstat(struct cli *c, int argc, char **argv)
{
	struct wrapper_args args;
	struct mu_err err = {0};

	if (wrapper_parse(&syntax, argv, (size_t)argc, &c->arena, &args, &err)) {
		cli_error(c, "%s", err.text);
		return EXIT_USAGE;
	}
	if (args.help)
		return wrapper_help(c, &syntax);
	bool of_queues = wrapper_value(&args, "q") || wrapper_value(&args, "Q");
	int rc = of_queues ? qstat_list_queues(c, &args, &err) : list_jobs(c, &args, &err);

	if (rc >= 0)
		return rc;
	cli_error(c, "%s", err.text);
	return 1;
}
