/* cli/args/settings.c: see settings.h. */
#include "cli/args/settings.h"

#include "cli/client/people.h"

#define RULE "-----------------------------\n"

struct setting {
	unsigned command;
	int option;
	const char *label;
	const char *absent, *present; /* PRESENT is NULL to show the option's value */
};

static const struct setting settings[] = {
    {MU_SQUEUE, OPT_all, "all", "false", "true"},
    {MU_SQUEUE, OPT_list_array, "array", "false", "true"},
    {MU_SQUEUE, OPT_federation, "federation", "false", "true"},
    {MU_SQUEUE, OPT_format_letters, "format", "(null)", NULL},
    {MU_SQUEUE, OPT_iterate, "iterate", "0", NULL},
    {MU_SQUEUE, OPT_jobs, "job_flag", "0", "1"},
    {MU_SQUEUE, OPT_jobs, "jobs", "(null)", NULL},
    {MU_SQUEUE, OPT_list_licenses, "licenses", "(null)", NULL},
    {MU_SQUEUE, OPT_local, "local", "false", "true"},
    {MU_SQUEUE, OPT_list_name, "names", "(null)", NULL},
    {MU_SQUEUE, OPT_list_nodelist, "nodes", "", NULL},
    {MU_SQUEUE, OPT_list_partition, "partitions", "(null)", NULL},
    {MU_SQUEUE, OPT_list_priority, "priority", "false", "true"},
    {MU_SQUEUE, OPT_list_reservation, "reservation", "(null)", NULL},
    {MU_SQUEUE, OPT_sibling, "sibling     ", "false", "true"},
    {MU_SQUEUE, OPT_sort, "sort", "(null)", NULL},
    {MU_SQUEUE, OPT_start, "start_flag", "0", "1"},
    {MU_SQUEUE, OPT_list_states, "states", "(null)", NULL},
    {MU_SQUEUE, OPT_steps, "step_flag", "0", "1"},
    {MU_SQUEUE, OPT_steps, "steps", "(null)", NULL},
    {MU_SQUEUE, OPT_list_user, "users", "(null)", NULL},
    {MU_SINFO, OPT_dead, "dead", "false", "true"},
    {MU_SINFO, OPT_exact_list, "exact", "0", "1"},
    {MU_SINFO, OPT_format_letters, "format", "(null)", NULL},
    {MU_SINFO, OPT_iterate, "iterate", "0", NULL},
    {MU_SINFO, OPT_long, "long", "false", "true"},
    {MU_SINFO, OPT_noheader, "no_header", "false", "true"},
    {MU_SINFO, OPT_node_oriented, "node_format", "false", "true"},
    {MU_SINFO, OPT_list_nodes, "nodes", "n/a", NULL},
    {MU_SINFO, OPT_list_partition, "partition", "n/a", NULL},
    {MU_SINFO, OPT_responding, "responding", "false", "true"},
    {MU_SINFO, OPT_list_states, "states", "(null)", NULL},
    {MU_SINFO, OPT_sort, "sort", "(null)", NULL},
    {MU_SINFO, OPT_summarize, "summarize", "false", "true"},
    {MU_SPRIO, OPT_prio_format, "format", "(null)", NULL},
    {MU_SPRIO, OPT_prio_jobs, "job_flag", "0", "1"},
    {MU_SPRIO, OPT_prio_jobs, "jobs", "(null)", NULL},
    {MU_SPRIO, OPT_prio_partition, "partition", "(null)", NULL},
    {MU_SPRIO, OPT_prio_users, "users", "(null)", NULL},
};

/* ARGS is in order, so the last one counts. */
static const struct cli_given *find(const struct cli_args *args, int option)
{
	for (size_t i = args->count; i > 0; i--) {
		if (args->given[i - 1].option->id == option)
			return &args->given[i - 1];
	}
	return NULL;
}

static const char *value_of(const struct setting *s, const struct cli_args *args)
{
	const struct cli_given *given = find(args, s->option);

	if (given && s->present)
		return s->present;
	return given && given->value ? given->value : s->absent;
}

void cli_print_settings(const struct cli *c, const struct cli_args *args)
{
	int width = c->command == MU_SPRIO ? 10 : 11;
	char date[64];

	if (!(c->command & (MU_SQUEUE | MU_SINFO | MU_SPRIO)))
		return;
	fprintf(c->out, RULE);
	for (size_t i = 0; i < sizeof settings / sizeof *settings; i++) {
		if (settings[i].command == c->command)
			fprintf(c->out, "%-*s = %s\n", width, settings[i].label,
				value_of(&settings[i], args));
	}
	fprintf(c->out, "%-*s = %u\n" RULE "%s", width, "verbose", c->verbose,
		c->command == MU_SINFO ? "\n" : "\n\n");
	/* With --long and --iterate, the listing prints the date itself. */
	if (c->command == MU_SPRIO || find(args, OPT_long) || find(args, OPT_iterate))
		return;
	cli_date_line(date, sizeof date);
	fprintf(c->out, "%s\n", date);
}
