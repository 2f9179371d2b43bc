/* cli/scontrol/released_nodes.c: see released_nodes.h. */
#include "cli/scontrol/released_nodes.h"

#include "cli/client/query.h"
#include "proto/schema/level.h"
#include "proto/schema/require_level.h"

int scontrol_released_node_update(struct cli *c, Mu__NodeUpdate *u, struct mu_err *err)
{
	void **rows;
	size_t count;

	int rc = cli_query_rows(c, MU__WHAT__WHAT_CLUSTER, &mu__cluster_row__descriptor, &rows, &count, err);

	if (rc)
		return rc;
	uint32_t level = count ? ((Mu__ClusterRow *)rows[0])->level : 0;
	if (level >= SCH_LEVEL_COMMANDS)
		return 0;
	if (u->set_gres || u->cpu_bind)
		return mu_require_level(level, SCH_LEVEL_COMMANDS, u->set_gres ? "Gres=" : "CpuBind=", err);
	u->feature = u->active_feature;
	u->n_feature = u->n_active_feature;
	u->has_set_feature = u->set_feature = 1;
	u->has_set_active = u->set_active = 0;
	u->n_active_feature = 0;
	return 0;
}
