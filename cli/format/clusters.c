/* cli/format/clusters.c: see clusters.h. */
#include "cli/format/clusters.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "cli/client/clusters.h"
#include "cli/client/message.h"
#include "cli/format/model.h"
#include "proto/base/min_max.h"

enum { ACCOUNTING_COMMANDS = MU_SACCT | MU_SREPORT };

/* Scripts at a site that has only a history server expect a heading even with --noheader, and no empty line. */
static bool uses_history_layout(const struct cli *c)
{
	return c->many && !cli_home_conf(c)->clusters;
}

static bool has_headings(const struct cli *c, const struct cli_args *args)
{
	if (!c->cluster_count || cli_model_wanted(args))
		return false;
	if (c->command == MU_SSHARE)
		return c->cluster_count > 1 || cli_args_on_line(args, OPT_clusters);
	return !cli_args_has(args, OPT_noheader) || uses_history_layout(c);
}

void cli_cluster_heading(struct cli *c, const struct cli_args *args, bool first)
{
	if (has_headings(c, args))
		(void)fprintf(c->out, "%sCLUSTER: %s\n", first || uses_history_layout(c) ? "" : "\n",
			      c->conf.cluster);
}

void cli_cluster_prefix(struct cli *c, const struct cli_args *args, int width, struct cli_format *format)
{
	bool is_default = !cli_args_has(args, OPT_format_letters) && !cli_args_has(args, OPT_format_names);

	if (is_default && c->cluster_count > 1 && !has_headings(c, args))
		format->before = mu_arena_printf(&c->arena, "%-*s ", width - 1, c->conf.cluster);
}

/* Returns how many clusters succeeded, and raises WORST to each exit code. */
static size_t run_round(struct cli *c, const struct cli_args *args, cli_cluster_fn run,
			bool skips_unreachable, int *worst)
{
	size_t reached = 0, succeeded = 0;

	for (size_t i = 0; i < c->cluster_count; i++) {
		struct mu_err err = {0};
		int rc = cli_reach(c, c->clusters[i], &err), exit_code = 1;

		if (rc == MU_ECONNECT && skips_unreachable) {
			cli_warning(c, "%s", err.text);
			continue;
		}
		if (rc)
			cli_error(c, "%s", err.text);
		else
			exit_code = run(c, args, reached++ == 0);
		succeeded += exit_code == 0;
		*worst = MU_MAX(*worst, exit_code);
	}
	return succeeded;
}

int cli_each_cluster(struct cli *c, const struct cli_args *args, cli_cluster_fn run)
{
	bool all = cli_args_has(args, OPT_allclusters) || cli_args_has(args, OPT_report_all_clusters);
	const char *list = all ? "all" : cli_args_value(args, OPT_clusters);
	const char *iterate = cli_args_value(args, OPT_iterate);
	struct mu_err err = {0};
	int worst = 0;

	if (!list)
		return cli_model_list_end(c, run(c, args, true));
	if (cli_select_clusters(c, list, &err)) {
		cli_error(c, "%s", err.text);
		worst = 1;
	}
	if (!c->cluster_count)
		return 1;
	bool several = c->cluster_count > 1;
	/* As in Slurm, "all" means those that are up. Accounting must not look complete without one. */
	bool skips_unreachable = strcasecmp(list, "all") == 0 && !(c->command & ACCOUNTING_COMMANDS);

	if (several && cli_model_wanted(args) && !(c->command & ACCOUNTING_COMMANDS)) {
		cli_error(c, "--json and --yaml show one cluster at a time");
		return 1;
	}
	c->many = several || strcasecmp(c->clusters[0], cli_home_conf(c)->cluster) != 0;
	/* RUN checks the value of --iterate, and repeats a single cluster by itself. */
	while (run_round(c, args, run, skips_unreachable, &worst) && several && iterate) {
		(void)fputc('\n', c->out);
		(void)fflush(c->out);
		nanosleep(&(struct timespec){.tv_sec = strtol(iterate, NULL, 10)}, NULL);
	}
	if (several)
		c->pos = 0; /* Each cluster has its own log. */
	return cli_model_list_end(c, worst);
}
