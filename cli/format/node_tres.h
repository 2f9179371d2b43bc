/* cli/format/node_tres.h: the TRES of nodes and partitions, such as "cpu=4,mem=2G,billing=4,gres/gpu=2". Texts are
 * allocated in C's arena. */
#ifndef CLI_FORMAT_NODE_TRES_H
#define CLI_FORMAT_NODE_TRES_H

#include "cli/client/cli.h"

/* The settings that these lists follow. */
struct cli_tres_settings {
	const Mu__Config *config; /* NULL: no weights and no types apply */
};
struct cli_tres_settings cli_tres_settings(struct cli *c);

/* Sets NodeRow.tres and NodeRow.tres_used. A node is billed as in the most expensive of PARTITIONS that have it. */
void cli_nodes_set_tres(struct cli *c, Mu__NodeRow **nodes, size_t count, Mu__PartitionRow *const *partitions,
			size_t partition_count);
/* NODES may include those of other partitions. */
const char *cli_partition_tres(struct cli *c, struct cli_tres_settings settings,
			       const Mu__PartitionRow *partition, Mu__NodeRow *const *nodes, size_t count);

#endif
