/* cli/format/clusters.h: runs a command once for each cluster that --clusters names. */
#ifndef CLI_FORMAT_CLUSTERS_H
#define CLI_FORMAT_CLUSTERS_H

#include "cli/args/option.h"
#include "cli/client/cli.h"
#include "cli/format/table.h"

/* Returns an exit code. FIRST is true for the first cluster that is reached. */
typedef int (*cli_cluster_fn)(struct cli *c, const struct cli_args *args, bool first);

/* Calls RUN with C turned to each cluster, or to this host's own without the option. Returns the worst exit code. */
int cli_each_cluster(struct cli *c, const struct cli_args *args, cli_cluster_fn run);

/* Prints the line "CLUSTER: NAME" of squeue, sinfo and sshare, if it is due. */
void cli_cluster_heading(struct cli *c, const struct cli_args *args, bool first);

/* Without those lines, a default FORMAT begins with the cluster's name in WIDTH columns, if there are several. */
void cli_cluster_prefix(struct cli *c, const struct cli_args *args, int width, struct cli_format *format);

#endif
