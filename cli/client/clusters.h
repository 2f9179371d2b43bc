/* cli/client/clusters.h: points a command at a cluster by its name.
 *
 * A name is this host's own cluster, or else one whose configuration file MusterClusters lists, or else one of the
 * history server. Only commands that read can use the history server, and muster-web reaches only its own cluster. */
#ifndef CLI_CLIENT_CLUSTERS_H
#define CLI_CLIENT_CLUSTERS_H

#include "cli/client/cli.h"

/* Sets c->clusters to the distinct names in LIST, which is "a,b" or "all". Names are checked when they are used. If
 * only a part of "all" can be found, that part is selected and the error is returned too. */
int cli_select_clusters(struct cli *c, const char *list, struct mu_err *err);

/* Sends C's further requests to the cluster NAME; NULL is this host's own. Contacts nobody. It also selects that
 * cluster's MUNGE socket, for the whole process. */
int cli_turn_to(struct cli *c, const char *name, struct mu_err *err);

/* The same, and checks that another cluster's controllers answer under that name. If they do not answer, a command
 * that reads turns to the history server; otherwise the result is MU_ECONNECT. */
int cli_reach(struct cli *c, const char *name, struct mu_err *err);

/* Selects LIST, which must mean one cluster, and reaches it. */
int cli_reach_one(struct cli *c, const char *list, struct mu_err *err);

/* This host's own configuration, once one of the functions above has succeeded. */
const struct cli_conf *cli_home_conf(const struct cli *c);

#endif
