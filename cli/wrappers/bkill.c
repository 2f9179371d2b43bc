/* bkill: cancels or signals jobs, with LSF's messages. */
#include "cli/wrappers/bkill.h"

#include <signal.h>
#include <string.h>

#include "cli/client/message.h"
#include "cli/format/array.h"
#include "cli/wrappers/jobs.h"
#include "proto/value/states.h"

static const struct wrapper_option options[] = {
    {"J", .values = 1}, {"q", .values = 1}, {"s", .values = 1}, {"u", .values = 1}, {0},
};

static const struct wrapper_syntax syntax = {
    .options = options, .operands = "[JOB... | 0]", .manual = "muster-lsf", .remedy = "use scancel"};

static void confirm(const struct cli *c, const char *job, const char *signal)
{
	fprintf(c->out, "Job <%s> is being %s\n", job, signal ? "signaled" : "terminated");
}

static int kill_named(struct cli *c, const struct wrapper_args *args, const struct wrapper_filter *filter,
		      const struct wrapper_jobs *jobs, const char *signal)
{
	int exit_code = 0;

	for (size_t i = 0; i < filter->ids; i++) {
		enum wrapper_presence presence = wrapper_presence(jobs, &filter->id[i]);
		const char *problem = NULL;

		if (presence == WRAPPER_UNKNOWN)
			problem = "No matching job found";
		else if (presence == WRAPPER_FINISHED)
			problem = "Job has already finished";
		else if (presence == WRAPPER_PENDING && signal)
			problem = "Job has not started yet";
		if (problem)
			cli_message(c, "Job <%s>: %s\n", args->operands[i], problem);
		if (problem || wrapper_cancel(c, cli_job_id_text(&c->arena, &filter->id[i]), signal))
			exit_code = LSF_EXIT_FAILURE;
		else
			confirm(c, args->operands[i], signal);
	}
	return exit_code;
}

/* Keeps one row of each job or array that can be killed. */
static void keep_targets(struct wrapper_jobs *jobs, bool only_started)
{
	size_t kept = 0;

	for (size_t i = 0; i < jobs->count; i++) {
		Mu__JobRow *row = jobs->row[i];
		bool repeats = kept && cli_job_family(jobs->row[kept - 1]) == cli_job_family(row);

		if (!repeats && !(only_started && row->state == JOB_PENDING))
			jobs->row[kept++] = row;
	}
	jobs->count = kept;
}

/* As in LSF, only the most recently submitted job is killed unless ALL is set. */
static int kill_selected(struct cli *c, struct wrapper_jobs *jobs, bool all, const char *signal)
{
	struct mu_buf ids MU_CLEANUP(mu_buf_free) = {0};

	keep_targets(jobs, signal != NULL);
	if (!jobs->count) {
		cli_message(c, "No unfinished job found\n");
		return LSF_EXIT_FAILURE;
	}
	for (size_t i = 1; !all && i < jobs->count; i++)
		if (jobs->row[i]->submit_usec >= jobs->row[0]->submit_usec)
			jobs->row[0] = jobs->row[i];
	if (!all)
		jobs->count = 1;
	for (size_t i = 0; i < jobs->count; i++)
		mu_buf_printf(&ids, "%s%u", i ? "," : "", cli_job_family(jobs->row[i]));
	if (wrapper_cancel(c, (char *)ids.data, signal))
		return LSF_EXIT_FAILURE;
	for (size_t i = 0; i < jobs->count; i++)
		confirm(c, mu_arena_printf(&c->arena, "%u", cli_job_family(jobs->row[i])), signal);
	return 0;
}

int cli_bkill(struct cli *c, int argc, char **argv)
{
	struct wrapper_filter filter = {0};
	struct wrapper_args args = {0};
	struct wrapper_jobs jobs;
	struct mu_err err = {0};
	uint32_t number = SIGKILL;
	int rc = wrapper_parse(&syntax, argv, (size_t)argc, &c->arena, &args, &err);

	if (!rc && args.help)
		return wrapper_help(c, &syntax);
	const char *signal = wrapper_value(&args, "s");
	bool has_zero = args.operand_count == 1 && strcmp(args.operands[0], "0") == 0;

	if (!rc && signal)
		rc = cli_signal_parse(signal, &number, &err);
	if (!rc && !has_zero)
		rc = wrapper_ids_parse(&c->arena, &args, &filter, &err);
	wrapper_lsf_filter(&args, &filter);
	filter.finished = filter.ids > 0;
	if (!rc && !args.operand_count && !filter.name && !filter.queue && !wrapper_value(&args, "u"))
		rc = mu_fail(&err, MU_ESYNTAX, "no job is named; give job IDs, or 0 for all your jobs");
	if (!rc && filter.name && strchr(filter.name, '['))
		rc = mu_fail(&err, MU_ESYNTAX,
			     "-J \"%.80s\" names elements of an array; give the job ID instead, as in 123[4]",
			     filter.name);
	if (rc || wrapper_jobs_load(c, &filter, &jobs, &err)) {
		cli_error(c, "%s", err.text);
		return LSF_EXIT_FAILURE;
	}
	if (number == SIGKILL)
		signal = NULL;
	if (filter.ids)
		return kill_named(c, &args, &filter, &jobs, signal);
	return kill_selected(c, &jobs, has_zero || filter.name, signal);
}
