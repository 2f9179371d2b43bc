/* cli/format/clusters.c: runs a listing once for each cluster that --clusters names. */
#include "cli/args/option.h"

#include <string.h>

#include "cli/client/ask.h"
#include "cli/client/cli.h"
#include "cli/client/conf.h"
#include "cli/client/message.h"
#include "cli/format/clusters.h"
#include "cli/format/model.h"

int cli_each_cluster(struct cli *c, const struct cli_args *args, cli_cluster_fn run)
{
	bool all = cli_args_has(args, OPT_allclusters) || cli_args_has(args, OPT_report_all_clusters);
	const char *list = all ? "all" : cli_args_value(args, OPT_clusters);
	struct mu_err err = {0};
	struct cli_conf own;
	char **names;
	size_t count;
	int worst = 0;

	if (!list)
		return cli_model_list_end(c, run(c, args, true));
	if (cli_conf_read(&c->arena, &own, &err) || cli_cluster_names(c, list, &names, &count, &err)) {
		cli_error(c, "%s", err.text);
		return 1;
	}
	if (count == 1 && strcasecmp(names[0], own.cluster) == 0) {
		if ((c->command & (MU_SQUEUE | MU_SINFO)) && !cli_model_wanted(args) &&
		    !cli_args_has(args, OPT_noheader))
			fprintf(c->out, "CLUSTER: %s\n", own.cluster);
		return cli_model_list_end(c, run(c, args, true));
	}
	if (count > 1 && cli_model_wanted(args) && !(c->command & (MU_SACCT | MU_SREPORT))) {
		cli_error(c, "--json and --yaml show one cluster at a time");
		return 1;
	}
	c->many = true;
	for (size_t i = 0; i < count; i++) {
		int rc = 1;
		if (cli_turn_to(c, names[i], &err))
			cli_error(c, "%s", err.text);
		else
			rc = run(c, args, i == 0);
		worst = rc > worst ? rc : worst;
	}
	if (count > 1)
		c->pos = 0; /* No one position is that of all. */
	return cli_model_list_end(c, worst);
}
