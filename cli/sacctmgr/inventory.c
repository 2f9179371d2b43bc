/* cli/sacctmgr/inventory.c: the TRES and nodes that the local cluster has. */
#include <stdlib.h>
#include <string.h>

#include "cli/client/people.h"
#include "cli/client/query.h"
#include "cli/format/column.h"
#include "cli/sacctmgr/sacctmgr.h"
#include "proto/config/keys.h"

static void count_tres(struct mgr *m, struct mgr_inventory *v, const char *name, uint64_t count, bool create)
{
	size_t i = 0;

	while (i < v->tres_count && strcmp(v->tres[i]->name, name) != 0)
		i++;
	if (i == v->tres_count && !create)
		return;
	if (i == v->tres_count) {
		MGR_PUSH(m, v->tres, v->tres_count, MGR_NEW(m, Mu__TresCount, MU__TRES_COUNT__INIT));
		v->tres[i]->name = (char *)name;
	}
	v->tres[i]->count += (int64_t)count;
}

static void count_node(struct mgr *m, struct mgr_inventory *v, const Mu__NodeRow *n)
{
	MGR_PUSH(m, v->node, v->nodes, n->name);
	count_tres(m, v, "cpu", cli_node_cpus(n), false);
	count_tres(m, v, "billing", cli_node_cpus(n), false);
	count_tres(m, v, "mem", cli_node_memory(n), false);
	count_tres(m, v, "node", 1, false);
	for (size_t i = 0; i < n->n_gres; i++) {
		const Mu__GresHave *g = n->gres[i];

		if (g->name)
			count_tres(m, v, mu_arena_printf(&m->cli->arena, "gres/%s", g->name), g->count, true);
		if (g->name && g->type)
			count_tres(m, v, mu_arena_printf(&m->cli->arena, "gres/%s:%s", g->name, g->type),
				   g->count, false);
	}
}

/* Slurm's fixed TRES, those of AccountingStorageTRES, then the nodes' other GRES. */
int mgr_inventory(struct mgr *m, struct mgr_inventory *v, struct mu_err *err)
{
	struct mu_arena *arena = &m->cli->arena;
	void **rows;
	size_t n;
	char **name = cli_split(arena,
				mu_arena_printf(arena, "cpu,mem,energy,node,billing,fs/disk,vmem,pages,%s",
						mu_conf_AccountingStorageTRES(mgr_config(m))),
				&n);

	for (size_t i = 0; i < n; i++) {
		count_tres(m, v, name[i], 0, true);
		if (strcmp(name[i], "gres/gpu") == 0) {
			count_tres(m, v, "gres/gpumem", 0, true);
			count_tres(m, v, "gres/gpuutil", 0, true);
		}
	}
	name = cli_split(arena, mu_conf_Licenses(mgr_config(m)), &n);
	for (size_t i = 0; i < n; i++) {
		int len = (int)strcspn(name[i], ":=");

		count_tres(m, v, mu_arena_printf(arena, "license/%.*s", len, name[i]),
			   name[i][len] ? strtoull(name[i] + len + 1, NULL, 10) : 1, false);
	}
	int rc = cli_query_rows(m->cli, MU__WHAT__WHAT_NODES, &mu__node_row__descriptor, &rows, &n, err);

	for (size_t i = 0; !rc && i < n; i++)
		count_node(m, v, rows[i]);
	return rc;
}
