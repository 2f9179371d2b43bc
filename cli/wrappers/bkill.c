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

static bool can_kill(const Mu__JobRow *row, const char *signal)
{
	return !mu_job_state_ended(row->state) && !(signal && row->state == JOB_PENDING);
}

static void add_id(struct mu_buf *ids, const char *id)
{
	mu_buf_printf(ids, "%s%s", ids->len ? "," : "", id);
}

static bool selects_elements(const struct wrapper_filter *filter)
{
	return filter->queue || filter->name;
}

/* Kills what ID names, as far as FILTER has selected it. */
static int kill_id(struct cli *c, const struct cli_job_id *id, const struct wrapper_filter *filter,
		   const struct wrapper_jobs *jobs, const char *signal)
{
	struct mu_buf ids MU_CLEANUP(mu_buf_free) = {0};

	if (!selects_elements(filter))
		return wrapper_cancel(c, cli_job_id_text(&c->arena, id), signal);
	for (size_t i = 0; i < jobs->count; i++) {
		const Mu__JobRow *row = cli_job_named(&c->arena, jobs->row[i], id, 1);

		if (row && can_kill(row, signal))
			add_id(&ids, wrapper_row_id(&c->arena, row));
	}
	return ids.len ? wrapper_cancel(c, (char *)ids.data, signal) : LSF_EXIT_FAILURE;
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
		if (problem || kill_id(c, &filter->id[i], filter, jobs, signal))
			exit_code = LSF_EXIT_FAILURE;
		else
			confirm(c, args->operands[i], signal);
	}
	return exit_code;
}

/* The rows of the job or array that starts at row FIRST. */
static struct wrapper_jobs family_at(const struct wrapper_jobs *jobs, size_t first)
{
	size_t end = first;

	while (end < jobs->count && cli_job_family(jobs->row[end]) == cli_job_family(jobs->row[first]))
		end++;
	return (struct wrapper_jobs){jobs->row + first, end - first};
}

/* Whether FAMILY has all rows that its job has in EVERY. AT is where the search begins, and moves on. */
static bool is_whole(struct cli *c, const struct wrapper_jobs *family, const struct wrapper_jobs *every,
		     size_t *at)
{
	while (*at < every->count && cli_job_family(every->row[*at]) < cli_job_family(family->row[0]))
		(*at)++;
	struct wrapper_jobs whole = family_at(every, *at);

	if (whole.count != family->count)
		return false;
	for (size_t i = 0; i < whole.count; i++)
		if (strcmp(wrapper_row_id(&c->arena, whole.row[i]),
			   wrapper_row_id(&c->arena, family->row[i])) != 0)
			return false;
	return true;
}

/* The job or array that was submitted last among those that can be killed. */
static uint32_t newest_family(const struct wrapper_jobs *jobs, const char *signal)
{
	const Mu__JobRow *newest = NULL;

	for (size_t i = 0; i < jobs->count; i++)
		if (can_kill(jobs->row[i], signal) &&
		    (!newest || jobs->row[i]->submit_usec >= newest->submit_usec))
			newest = jobs->row[i];
	return newest ? cli_job_family(newest) : 0;
}

/* What is to be killed: IDs for scancel, and the same as LSF writes them, each ended by a NUL byte. */
struct targets {
	struct mu_buf ids, names;
};

static void targets_done(struct targets *targets)
{
	mu_buf_free(&targets->ids);
	mu_buf_free(&targets->names);
}

static void add_family(struct cli *c, const struct wrapper_jobs *family, bool whole, const char *signal,
		       struct targets *targets)
{
	for (size_t i = 0; i < family->count; i++) {
		const Mu__JobRow *row = family->row[i];
		uint32_t job = cli_job_family(row);

		if (!can_kill(row, signal))
			continue;
		if (whole || !row->array_job) {
			add_id(&targets->ids, mu_arena_printf(&c->arena, "%u", job));
			mu_buf_printf(&targets->names, "%u%c", job, 0);
			return;
		}
		add_id(&targets->ids, wrapper_row_id(&c->arena, row));
		mu_buf_printf(&targets->names, "%u[%s]%c", job, cli_array_tasks(&c->arena, row)->tasks, 0);
	}
}

/* As in LSF, only the most recently submitted job is killed unless ALL is set. Of an array, only the elements in
 * JOBS are. EVERY has the jobs of the same users, whatever their queues and names. */
static int kill_selected(struct cli *c, const struct wrapper_jobs *jobs, const struct wrapper_jobs *every,
			 bool all, const char *signal)
{
	struct targets targets MU_CLEANUP(targets_done) = {0};
	uint32_t newest = newest_family(jobs, signal);

	if (!newest) {
		cli_message(c, "No unfinished job found\n");
		return LSF_EXIT_FAILURE;
	}
	for (size_t first = 0, at = 0; first < jobs->count;) {
		struct wrapper_jobs family = family_at(jobs, first);

		if (all || cli_job_family(family.row[0]) == newest)
			add_family(c, &family, is_whole(c, &family, every, &at), signal, &targets);
		first += family.count;
	}
	if (wrapper_cancel(c, (char *)targets.ids.data, signal))
		return LSF_EXIT_FAILURE;
	for (size_t at = 0; at < targets.names.len; at += strlen((char *)targets.names.data + at) + 1)
		confirm(c, (char *)targets.names.data + at, signal);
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
	if (rc || wrapper_jobs_load(c, &filter, &jobs, &err)) {
		cli_error(c, "%s", err.text);
		return LSF_EXIT_FAILURE;
	}
	if (number == SIGKILL)
		signal = NULL;
	if (filter.ids)
		return kill_named(c, &args, &filter, &jobs, signal);
	struct wrapper_filter wider = filter;
	struct wrapper_jobs every = jobs;

	wider.queue = wider.name = NULL;
	if (selects_elements(&filter) && wrapper_jobs_load(c, &wider, &every, &err)) {
		cli_error(c, "%s", err.text);
		return LSF_EXIT_FAILURE;
	}
	return kill_selected(c, &jobs, &every, has_zero || filter.name, signal);
}
