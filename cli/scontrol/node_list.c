/* cli/scontrol/node_list.c: see node_list.h. */
#include "cli/scontrol/node_list.h"

#include "cli/client/active_config.h"
#include "cli/client/ask.h"
#include "cli/client/event_request.h"
#include "cli/client/message.h"
#include "cli/client/query.h"
#include "proto/base/map.h"
#include "proto/config/keys.h"
#include "proto/config/partition_nodes.h"
#include "proto/value/hostlist.h"

static int ask(struct cli *c, Mu__NodeUpdate *u, struct mu_err *err)
{
	Mu__Event event = MU__EVENT__INIT;

	event.kind_case = MU__EVENT__KIND_NODE_UPDATE;
	event.node_update = u;
	return cli_ask_done(c, cli_event_request(c, &event), NULL, err);
}

/* A copy of CONFIG that also has a node set for each feature{NAME} of U. */
static Mu__Config with_feature_sets(const Mu__Config *config, const Mu__NodeUpdate *u, struct mu_arena *arena)
{
	Mu__Config copy = *config;

	copy.node_set = (Mu__NodeSetConf **)mu_arena_alloc(arena, (config->n_node_set + u->n_node + 1) *
								      sizeof(Mu__NodeSetConf *));
	for (size_t i = 0; i < config->n_node_set; i++)
		copy.node_set[i] = config->node_set[i];
	for (size_t i = 0; i < u->n_node; i++) {
		Mu__NodeSetConf set = MU__NODE_SET_CONF__INIT;

		set.name = u->node[i];
		set.feature = mu_feature_of_function(set.name, arena);
		if (set.feature)
			copy.node_set[copy.n_node_set++] = mu_arena_dup(arena, &set, sizeof set);
	}
	return copy;
}

/* Replaces the node sets of U by their nodes, and removes the unknown names. Returns how many those were, or -1. */
static int resolve_names(struct cli *c, Mu__NodeUpdate *u)
{
	MU_CLEANUP(mu_map_clear) struct mu_map known = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	Mu__PartitionConf named = MU__PARTITION_CONF__INIT;
	const Mu__ConfigRow *held;
	struct mu_err err = {0};
	void **rows;
	size_t count;

	if (muster_held_config(c, &held, &err) ||
	    cli_query_rows(c, MU__WHAT__WHAT_NODES, &mu__node_row__descriptor, &rows, &count, &err))
		return -1;
	Mu__NodeConf **nodes = mu_arena_alloc(&c->arena, (count + 1) * sizeof(Mu__NodeConf *));

	for (size_t i = 0; i < count; i++) {
		nodes[i] = ((Mu__NodeRow *)rows[i])->conf;
		if (!nodes[i])
			return -1;
		mu_map_put_str(&known, nodes[i]->name, nodes[i]);
	}
	mu_hostlist_fold((const char *const *)u->node, u->n_node, &list);
	named.nodes = (char *)list.data;
	named.node = u->node;
	named.n_node = u->n_node;
	Mu__Config config = with_feature_sets(held->config, u, &c->arena);

	mu_partition_extend(&config, &named, nodes, count, &c->arena);
	u->node = named.node;
	u->n_node = 0;
	for (size_t i = 0; i < named.n_node; i++)
		if (mu_map_get_str(&known, named.node[i]))
			u->node[u->n_node++] = named.node[i];
	return (int)(named.n_node - u->n_node);
}

/* Reports REFUSAL of U. A node can be unfit to return to service, so halving the list finds the others.
 * A bad value is refused for every node, so PRINTED has the messages that are not to be repeated. */
static void send_halves(struct cli *c, const Mu__NodeUpdate *u, const struct mu_err *refusal,
			const char *what, struct mu_map *printed)
{
	bool returns = u->state && mu_list_has("RESUME,UNDRAIN,IDLE", u->state);

	if (!returns || refusal->code != MU_EINVAL || u->n_node < 2) {
		const char *message = scontrol_refusal(refusal);

		if (!mu_map_put_str(printed, message, c))
			cli_message(c, "%s: %s\n", what, message);
		return;
	}
	Mu__NodeUpdate half[] = {*u, *u};

	half[0].n_node /= 2;
	half[1].n_node -= half[0].n_node;
	half[1].node += half[0].n_node;
	for (size_t i = 0; i < 2; i++) {
		struct mu_err err = {0};

		if (ask(c, &half[i], &err))
			send_halves(c, &half[i], &err, what, printed);
	}
}

int scontrol_send_to_nodes(struct scontrol *s, const Mu__NodeUpdate *given, const char *what)
{
	MU_CLEANUP(mu_map_clear) struct mu_map printed = {0};
	Mu__NodeUpdate u = *given;
	struct mu_err err = {0};
	int unknown = 0, rc = ask(s->cli, &u, &err);
	bool has_values_by_position = u.n_addr || u.n_hostname || u.n_instance_ids || u.n_instance_types;

	if (rc == MU_ENODENAME && !has_values_by_position)
		unknown = resolve_names(s->cli, &u);
	if (rc && (has_values_by_position || unknown || !u.n_node))
		cli_message(s->cli, "%s: %s\n", what, scontrol_refusal(&err));
	if (has_values_by_position || unknown < 0 || !u.n_node)
		return rc != 0;
	if (rc == MU_ENODENAME)
		rc = ask(s->cli, &u, &err);
	if (rc)
		send_halves(s->cli, &u, &err, what, &printed);
	return rc || unknown;
}
