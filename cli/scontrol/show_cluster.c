/* cli/scontrol/show_cluster.c: scontrol show topology, daemons and slurmd: the cluster as the controllers
 * have it, and this host's place in it. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/format/column.h"
#include "cli/format/dump.h"
#include "cli/args/filter.h"
#include "cli/client/active_config.h"
#include "cli/client/query.h"
#include "cli/format/model.h"
#include "cli/scontrol/show.h"
#include "proto/base/map.h"
#include "proto/config/conf.h"
#include "proto/base/map.h"
#include "proto/config/node_topology.h"
#include "proto/config/topology.h"
#include "proto/value/hostlist.h"
#include "proto/value/states.h"
#include "proto/schema/version.h"

/* ---- topology ---- */

enum { LEVELS_MAX = 16 };

static const Mu__SwitchConf *switch_named(const Mu__TopologyConf *c, const char *name)
{
	for (size_t i = 0; i < c->n_unit; i++) {
		if (c->unit[i]->name && strcmp(c->unit[i]->name, name) == 0)
			return c->unit[i];
	}
	return NULL;
}

/* The level of SW, and the nodes below it added to NODES, comma-divided. */
static unsigned gather(struct mu_arena *a, const Mu__TopologyConf *c, const Mu__SwitchConf *sw, unsigned depth,
		       struct mu_buf *nodes)
{
	char **names = NULL;
	size_t n = 0;
	unsigned level = 0;

	if (sw->nodes && *sw->nodes)
		mu_buf_printf(nodes, "%s%s", nodes->len ? "," : "", sw->nodes);
	if (!sw->switches || !*sw->switches || depth >= LEVELS_MAX ||
	    mu_hostlist_expand(sw->switches, 65536, a, &names, &n, NULL))
		return 0;
	for (size_t i = 0; i < n; i++) {
		const Mu__SwitchConf *below = switch_named(c, names[i]);
		unsigned under = below ? gather(a, c, below, depth + 1, nodes) + 1 : 1;

		level = under > level ? under : level;
	}
	return level;
}

static bool among(struct mu_arena *a, const char *list, const char *name)
{
	char **names;
	size_t n;

	if (mu_hostlist_expand(list, 65536, a, &names, &n, NULL))
		return false;
	for (size_t i = 0; i < n; i++) {
		if (strcmp(names[i], name) == 0)
			return true;
	}
	return false;
}

static bool has_all(const char *list, const char *wanted)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_map_clear) struct mu_map members = {0};
	char **names;
	size_t count;

	if (mu_hostlist_expand(list, 65536, &arena, &names, &count, NULL))
		return false;
	for (size_t i = 0; i < count; i++)
		mu_map_put_str(&members, names[i], names[i]);
	if (mu_hostlist_expand(wanted, 65536, &arena, &names, &count, NULL))
		return false;
	for (size_t i = 0; i < count; i++)
		if (!mu_map_get_str(&members, names[i]))
			return false;
	return count > 0;
}

/* The configured nodes of UNIT that are not in MOVED, and the COUNT nodes of ROWS that MOVED puts there. */
static char *nodes_of(struct mu_arena *a, const Mu__SwitchConf *unit, const struct mu_map *moved,
		      Mu__NodeRow *const *rows, size_t count)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	char **configured = NULL;
	size_t listed = 0, kept = 0;

	if (unit->nodes && mu_hostlist_expand(unit->nodes, 65536, a, &configured, &listed, NULL))
		return unit->nodes;
	const char **names = (const char **)mu_arena_alloc(a, (listed + moved->count) * sizeof *names);

	for (size_t i = 0; i < listed; i++)
		if (!mu_map_get_str(moved, configured[i]))
			names[kept++] = configured[i];
	for (size_t i = 0; i < count; i++)
		if (mu_map_get_str(moved, rows[i]->name) == unit)
			names[kept++] = rows[i]->name;
	mu_hostlist_fold_sorted(names, kept, &list);
	return list.len ? mu_arena_strdup(a, (char *)list.data) : NULL;
}

/* Moves the nodes that have named their own switch or block in the topology of CONFIG with this index. */
static int add_named_nodes(struct scontrol *s, const Mu__Config *config, size_t index, struct mu_err *err)
{
	MU_CLEANUP(mu_map_clear) struct mu_map moved = {0};
	struct mu_arena *a = &s->cli->arena;
	const Mu__TopologyConf topology = mu_topology_at(config, index);
	void **rows = NULL;
	size_t count = 0;
	int rc = topology.n_unit ? cli_query_rows(s->cli, MU__WHAT__WHAT_NODES, &mu__node_row__descriptor,
						  &rows, &count, err)
				 : 0;

	for (size_t i = 0; i < count && !rc; i++) {
		const Mu__NodeRow *row = rows[i];
		const char *name = mu_node_topology_unit(config, row->topology, index, a);
		const Mu__SwitchConf *unit = name ? switch_named(&topology, name) : NULL;

		if (unit && mu_topology_is_leaf(unit))
			mu_map_put_str(&moved, row->name, (void *)unit);
	}
	for (size_t i = 0; i < topology.n_unit && moved.count; i++)
		topology.unit[i]->nodes = nodes_of(a, topology.unit[i], &moved, (Mu__NodeRow **)rows, count);
	return rc;
}

int scontrol_show_topology(struct scontrol *s, char **words, size_t count)
{
	struct mu_arena *a = &s->cli->arena;
	const Mu__Config *config;
	struct mu_err err = {0};
	unsigned shown = 0, block = 0;

	if (cli_config_in_force(s->cli, &config, &err))
		return show_load_error(s, "topo", &err);
	/* [TOPOLOGY] [[switch=|block=|unit=|node=]NAME] */
	int at = count ? mu_node_place_topology(config, &(struct mu_node_place){.topology = words[0]}) : -1;
	const char *only = count > (at >= 0) ? words[at >= 0] : NULL;
	if (add_named_nodes(s, config, at < 0 ? 0 : (size_t)at, &err))
		return show_load_error(s, "topo", &err);
	const Mu__TopologyConf topology = mu_topology_at(config, at < 0 ? 0 : (size_t)at), *c = &topology;
	if (only && strchr(only, '='))
		only = strchr(only, '=') + 1;
	if (!c->n_unit) {
		cli_error(s->cli, "No topology information available");
		return 0;
	}
	for (size_t i = 0; i < c->n_unit; i++) {
		const Mu__SwitchConf *sw = c->unit[i];
		struct mu_buf all MU_CLEANUP(mu_buf_free) = {0}, folded MU_CLEANUP(mu_buf_free) = {0};
		char **names = NULL;
		size_t n = 0;
		unsigned level, index = block;

		block += sw->block;
		mu_buf_str(&all, "");
		level = gather(a, c, sw, 0, &all);
		if (only && strcmp(only, sw->name) != 0 && !has_all((char *)all.data, only))
			continue;
		shown++;
		if (all.len && !mu_hostlist_expand((char *)all.data, 65536, a, &names, &n, NULL))
			mu_hostlist_fold((const char *const *)names, n, &folded);
		if (sw->block) {
			fprintf(s->cli->out, "BlockName=%s BlockIndex=%u Nodes=%s BlockSize=%zu\n", sw->name, index,
			       folded.len ? (char *)folded.data : "", c->n_block_size ? (size_t)c->block_size[0] : n);
			continue;
		}
		fprintf(s->cli->out, "SwitchName=%s Level=%u LinkSpeed=1", sw->name, level);
		if (folded.len)
			fprintf(s->cli->out, " Nodes=%s", (char *)folded.data);
		if (sw->switches && *sw->switches)
			fprintf(s->cli->out, " Switches=%s", sw->switches);
		fprintf(s->cli->out, "\n");
	}
	if (!shown) {
		fprintf(s->cli->out, "Topology information contains no switch or node named %s\n", only);
		return 1;
	}
	return 0;
}

static void put_units(struct mu_json *j, const Mu__TopologyConf *topology)
{
	bool blocks = topology->unit[0]->block;

	json_object(j, blocks ? "block" : "tree");
	if (topology->n_block_size) {
		json_array(j, "block_sizes");
		for (size_t i = 0; i < topology->n_block_size; i++)
			json_number(j, NULL, topology->block_size[i]);
		json_array_end(j);
	}
	json_array(j, blocks ? "blocks" : "switches");
	for (size_t i = 0; i < topology->n_unit; i++) {
		const Mu__SwitchConf *unit = topology->unit[i];

		json_object(j, NULL);
		json_text(j, blocks ? "block" : "switch", unit->name);
		if (unit->switches && *unit->switches)
			json_text(j, "children", unit->switches);
		if (unit->nodes && *unit->nodes)
			json_text(j, "nodes", unit->nodes);
		json_object_end(j);
	}
	json_array_end(j);
	json_object_end(j);
}

/* All topologies, with the nodes where they are now, in the form of topology.yaml. */
int scontrol_show_topoconf(struct scontrol *s, char **words, size_t count)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	struct mu_json j = {.out = &out, .yaml = true};
	const Mu__Config *config;
	struct mu_err err = {0};

	if (count)
		return scontrol_show_topology(s, words, count);
	if (cli_config_in_force(s->cli, &config, &err))
		return show_load_error(s, "topo", &err);
	json_array(&j, NULL);
	for (size_t i = 0; i <= config->n_other_topology; i++) {
		const Mu__TopologyConf topology = mu_topology_at(config, i);

		if (add_named_nodes(s, config, i, &err))
			return show_load_error(s, "topo", &err);
		json_object(&j, NULL);
		json_text(&j, "topology", topology.name ? topology.name : MU_DEFAULT_TOPOLOGY);
		json_bool(&j, "cluster_default", i == 0);
		if (topology.n_unit)
			put_units(&j, &topology);
		else
			json_bool(&j, "flat", true);
		json_object_end(&j);
	}
	json_array_end(&j);
	fwrite(out.data, 1, out.len, s->cli->out);
	return 0;
}

/* ---- this host ---- */

static bool is_here(const char *host, const char *name)
{
	size_t len = strcspn(host, ".");

	return name && strncasecmp(host, name, len) == 0 && (!name[len] || name[len] == '.');
}

/* "slurmctld slurmd": those that this host should run. */
int scontrol_show_daemons(struct scontrol *s, char **words, size_t count)
{
	const Mu__Config *c;
	struct mu_err err = {0};
	char host[256] = "";
	bool leads = false, works = false;

	if (cli_config_in_force(s->cli, &c, &err))
		return show_load_error(s, "ctl_conf", &err);
	gethostname(host, sizeof host - 1);
	for (size_t i = 0; i < c->n_controller; i++)
		leads = leads || is_here(host, c->controller[i]->name);
	for (size_t i = 0; i < c->n_node; i++)
		works =
		    works || is_here(host, c->node[i]->hostname ? c->node[i]->hostname : c->node[i]->name);
	fprintf(s->cli->out, "%s%s%s\n", leads ? "slurmctld" : "", leads && works ? " " : "", works ? "slurmd" : "");
	return 0;
}

static const Mu__NodeRow *node_here(Mu__NodeRow *const *rows, size_t count)
{
	const char *named = getenv("SLURMD_NODENAME");
	char host[256] = "";

	gethostname(host, sizeof host - 1);
	for (size_t i = 0; i < count; i++) {
		const Mu__NodeConf *c = rows[i]->conf;

		if (named ? strcmp(named, rows[i]->name) == 0
			  : is_here(host, c && c->hostname ? c->hostname : rows[i]->name))
			return rows[i];
	}
	return NULL;
}

/* What the controllers know of the agent of this host. */
int scontrol_show_slurmd(struct scontrol *s, char **words, size_t count)
{
	struct mu_arena *a = &s->cli->arena;
	struct mu_err err = {0};
	void **nodes, **steps;
	size_t n, n_steps, active = 0;

	if (cli_query_rows(s->cli, MU__WHAT__WHAT_NODES, &mu__node_row__descriptor, &nodes, &n, &err) ||
	    cli_query_rows(s->cli, MU__WHAT__WHAT_STEPS, &mu__step_row__descriptor, &steps, &n_steps, &err))
		return show_load_error(s, "node", &err);
	const Mu__NodeRow *row = node_here((Mu__NodeRow **)nodes, n);
	if (!row) {
		cli_error(s->cli, "this host is not a node of the cluster");
		return 1;
	}
	fprintf(s->cli->out, "%-24s = ", "Active Steps");
	for (size_t i = 0; i < n_steps; i++) {
		const Mu__StepRow *step = steps[i];

		if (step->state != JOB_RUNNING || !step->node_list || !among(a, step->node_list, row->name))
			continue;
		if (step->step < 0xfffffff0)
			fprintf(s->cli->out, "%s%u.%u", active++ ? "," : "", step->job, step->step);
		else
			fprintf(s->cli->out, "%s%u.%s", active++ ? "," : "", step->job, step->name ? step->name : "batch");
	}
	fprintf(s->cli->out, "%s\n", active ? "" : "NONE");
	fprintf(s->cli->out, "%-24s = %u\n", "Actual CPUs", row->cpus);
	fprintf(s->cli->out, "%-24s = %u\n", "Actual Boards", 1u);
	fprintf(s->cli->out, "%-24s = %u\n", "Actual sockets", row->sockets);
	fprintf(s->cli->out, "%-24s = %u\n", "Actual cores", row->cores_per_socket);
	fprintf(s->cli->out, "%-24s = %u\n", "Actual threads per core", row->threads_per_core);
	fprintf(s->cli->out, "%-24s = %" PRIu64 " MB\n", "Actual real memory", row->real_memory_mib);
	fprintf(s->cli->out, "%-24s = %" PRIu64 " MB\n", "Actual temp disk space", row->tmp_disk_mib);
	fprintf(s->cli->out, "%-24s = %s\n", "Boot time", date_of(a, row->agent_start_usec, "NONE"));
	fprintf(s->cli->out, "%-24s = %s\n", "Hostname", row->name);
	fprintf(s->cli->out, "%-24s = %s\n", "Last slurmctld msg time",
	       date_of(a, row->heard_usec ? row->heard_usec : s->cli->now_usec, "NONE"));
	fprintf(s->cli->out, "%-24s = %s\n", "Version", row->version ? row->version : MU_VERSION);
	return 0;
}
