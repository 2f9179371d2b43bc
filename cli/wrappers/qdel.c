/* qdel: cancels jobs. */
#include "cli/wrappers/qdel.h"

#include "cli/client/message.h"
#include "cli/format/array.h"
#include "cli/wrappers/jobs.h"

enum { EXIT_USAGE = 2 };

static const struct wrapper_option options[] = {{0}};

static const struct wrapper_syntax syntax = {
    .options = options, .operands = "JOB...", .manual = "muster-pbs", .remedy = "use scancel"};

int cli_qdel(struct cli *c, int argc, char **argv)
{
	struct wrapper_filter filter = {.finished = true};
	struct wrapper_args args;
	struct wrapper_jobs jobs;
	struct mu_err err = {0};
	int rc = wrapper_parse(&syntax, argv, (size_t)argc, &c->arena, &args, &err);

	if (!rc && args.help)
		return wrapper_help(c, &syntax);
	if (!rc && !args.operand_count)
		rc = mu_fail(&err, MU_ESYNTAX, "no job is named; use qdel JOB...");
	if (rc || wrapper_ids_parse(&c->arena, &args, &filter, &err) ||
	    wrapper_jobs_load(c, &filter, &jobs, &err)) {
		cli_error(c, "%s", err.text);
		return rc ? EXIT_USAGE : 1;
	}
	for (size_t i = 0; i < filter.ids; i++) {
		enum wrapper_presence presence = wrapper_presence(&jobs, &filter.id[i]);

		if (presence == WRAPPER_UNKNOWN)
			cli_say(c, "Unknown Job Id %s", args.operands[i]);
		if (presence == WRAPPER_FINISHED)
			cli_say(c, "Job has finished %s", args.operands[i]);
		if (presence <= WRAPPER_FINISHED ||
		    wrapper_cancel(c, cli_job_id_text(&c->arena, &filter.id[i]), NULL))
			rc = 1;
	}
	return rc;
}
