/* sched/apply/keep_partitions.c: see keep_partitions.h. */
#include "sched/apply/keep_partitions.h"

#include "proto/config/keys.h"
#include "proto/config/partition_nodes.h"
#include "proto/schema/pb.h"
#include "proto/value/hostlist.h"
#include "sched/apply/removed.h"

/* A copy of PART without the nodes that NODES lacks. Nodes=ALL and node sets take in new nodes. */
static Mu__PartitionConf *carry_over(struct sch_ev *ev, const struct sch_part *part, const Mu__Config *config,
				     const struct mu_map *nodes)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	size_t kept = 0;

	mu_pb_pack(&part->row->conf->base, &bytes);
	Mu__PartitionConf *copy = (Mu__PartitionConf *)mu_pb_unpack(
	    &mu__partition_conf__descriptor, mu_arena_dup(ev->arena, bytes.data, bytes.len), bytes.len,
	    ev->arena);
	if (!copy)
		return NULL;
	for (size_t i = 0; i < copy->n_node; i++)
		if (mu_map_get_str(nodes, copy->node[i]))
			copy->node[kept++] = copy->node[i];
	bool shrank = kept < copy->n_node;
	copy->n_node = kept;
	mu_partition_extend(config, copy, config->node, config->n_node, ev->arena);
	if (shrank && !mu_list_has(copy->nodes, "ALL") &&
	    !mu_conf_node_set(config, copy->nodes ? copy->nodes : "")) {
		mu_buf_reset(&bytes);
		mu_hostlist_fold((const char *const *)copy->node, copy->n_node, &bytes);
		copy->nodes = mu_arena_strdup(ev->arena, bytes.len ? (const char *)bytes.data : "");
	}
	return copy;
}

static void keep_all(struct sch_ev *ev, Mu__Config *config)
{
	MU_CLEANUP(mu_map_clear) struct mu_map nodes = {0};
	const struct sch_state *st = ev->st;

	for (size_t i = 0; i < config->n_node; i++)
		if (config->node[i]->name)
			mu_map_put_str(&nodes, config->node[i]->name, config);
	for (uint32_t i = 0; i < st->part_count; i++) {
		Mu__PartitionConf *old = carry_over(ev, st->part[i], config, &nodes);
		size_t at = 0;

		if (!old)
			continue;
		for (size_t k = 0; old->is_default && k < config->n_partition; k++)
			config->partition[k]->is_default = false;
		while (at < config->n_partition && !sch__same(config->partition[at]->name, old->name))
			at++;
		config->partition[at] = old;
		config->n_partition += at == config->n_partition;
	}
}

void sch__keep_partitions(struct sch_ev *ev, Mu__Config *config)
{
	bool all = mu_conf_ReconfigFlags_KeepPartInfo(config);

	if (!all && !mu_conf_ReconfigFlags_KeepPartState(config))
		return;
	Mu__PartitionConf **list =
	    mu_arena_alloc(ev->arena, (config->n_partition + ev->st->part_count + 1) * sizeof(void *));
	for (size_t i = 0; i < config->n_partition; i++) {
		const struct sch_part *old = sch__part(ev->st, config->partition[i]->name);

		list[i] = mu_arena_dup(ev->arena, config->partition[i], sizeof(Mu__PartitionConf));
		const char *state = NULL;

		if (old)
			state = old->row->conf->state ? old->row->conf->state : "UP";
		else
			state = sch__removed_partition_state(ev, list[i]->name);
		if (state)
			list[i]->state = mu_arena_strdup(ev->arena, state);
	}
	config->partition = list;
	if (all)
		keep_all(ev, config);
}
