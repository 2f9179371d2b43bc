/* cli/client/active_config.h: interface of active_config.c. */
#ifndef CLI_CLIENT_ACTIVE_CONFIG_H
#define CLI_CLIENT_ACTIVE_CONFIG_H

#include "cli/client/cli.h"

/* The configuration in force as a muster.conf at PATH, its companions beside it; PATH NULL: to standard output. */
int muster_config_write(struct cli *c, const char *path);
int muster_held_config(struct cli *c, const Mu__ConfigRow **ret, struct mu_err *err);
int cli_config_in_force(struct cli *c, const Mu__Config **ret, struct mu_err *err);

/* Asks whether the cluster measures energy. If so, what was not measured is shown as no value, and otherwise as 0. */
bool cli_gathers_energy(struct cli *c);

/* Whether the configuration, which C has read, is that of a sandbox. */
bool cli_is_sandbox(const struct cli *c);
/* NULL after an error. */
const Mu__ClusterRow *cli_cluster_row(struct cli *c, struct mu_err *err);

#endif
