/* proto/config/conf_topology.c: SwitchName and BlockName lines, of topology.conf or of the main file.
 * A TopologyName line begins a named topology. topology.yaml is read as such lines, and generated files have them. */
#include <string.h>
#include <strings.h>

#include "proto/config/conf_impl.h"
#include "proto/config/conf_yaml.h"
#include "proto/config/line_keys.h"
#include "proto/config/topology.h"
#include "proto/value/hostlist.h"
#include "proto/value/units.h"

static bool is(const char *a, const char *b)
{
	return strcasecmp(a, b) == 0;
}

bool conf__is_topology(const char *key)
{
	return mu_list_has("SwitchName,BlockName,BlockSizes,RingName,TopologyName", key);
}

/* topology.conf(5): each size is a power of two times the one before. */
static int take_block_sizes(struct conf *c, const struct conf__line *line, Mu__TopologyConf *t)
{
	enum { SIZES_MAX = 32 }; /* more would pass the largest size */
	const char *value = line->pair[0].value;
	uint32_t *size = mu_arena_alloc(c->arena, SIZES_MAX * sizeof(*size));
	size_t count = 0;
	if (line->count > 1)
		return conf__fail(c, MU_EINVAL, "%s does not belong on a line that begins with BlockSizes=", line->pair[1].key);
	for (char *rest = mu_arena_strdup(c->arena, value); rest; count++) {
		int64_t n;
		if (mu_number_parse("BlockSizes", strsep(&rest, ","), 1, CONF__MAX_NODES, &n, NULL))
			return conf__fail(c, MU_EINVAL, "BlockSizes is \"%.80s\", but must be node counts such as 18,72", value);
		int64_t factor = count ? n / size[count - 1] : 0;
		if (count && (n % size[count - 1] || factor < 2 || (factor & (factor - 1))))
			return conf__fail(c, MU_EINVAL,
					  "BlockSizes has %lld after %u, but each size must be 2, 4, 8 ... times the one before",
					  (long long)n, size[count - 1]);
		size[count] = (uint32_t)n;
	}
	t->block_size = size;
	t->n_block_size = count;
	return 0;
}

/* Drops BlockSizes if there are no blocks. */
static void check_block_sizes(struct conf *c, Mu__TopologyConf *t)
{
	if (t->n_block_size && (!t->n_unit || !t->unit[0]->block)) {
		conf__note(c, "BlockSizes", "ignored without TopologyPlugin=topology/block and BlockName lines");
		t->n_block_size = 0;
	}
	for (size_t i = 0; t->n_block_size && i < t->n_unit; i++) {
		char **names;
		size_t count;
		const Mu__SwitchConf *s = t->unit[i];
		if (s->nodes && !mu_hostlist_expand(s->nodes, CONF__MAX_NODES, c->arena, &names, &count, NULL) &&
		    count < t->block_size[0])
			conf__note(c, s->name,
				   mu_arena_printf(c->arena, "the block has %zu nodes, fewer than the %u of BlockSizes; "
							     "jobs of that size cannot use it",
						   count, t->block_size[0]));
	}
}

int conf__take_topology(struct conf *c, struct conf__line *line)
{
	const char *first = line->pair[0].key;
	if (is(first, "RingName"))
		conf__differs(c, "RingName", "rings have no effect on node selection");
	else if (conf__is_topology(first))
		conf__append_line(&c->switches, line);
	else
		return conf__fail(
		    c, MU_EINVAL,
		    "unknown topology key %s; lines must begin with SwitchName= or BlockName=", first);
	return 0;
}

static int check_nodes(struct conf *c, const char *who, const char *list)
{
	char **names;
	size_t count;
	struct mu_err inner = {0};
	if (mu_hostlist_expand(list, CONF__MAX_NODES, c->arena, &names, &count, &inner))
		return conf__fail(c, MU_EINVAL, "%s: %s", who, inner.text);
	if (conf__allows_dynamic_nodes(c))
		return 0;
	for (size_t i = 0; i < count; i++)
		if (conf__node_index(c, names[i]) < 0) {
			conf__note(c, who, mu_arena_printf(c->arena, "undefined nodes, such as %s, are ignored", names[i]));
			break;
		}
	return 0;
}

static int take_line(struct conf *c, const struct conf__line *line, const char *name, Mu__SwitchConf *s)
{
	bool block = is(line->pair[0].key, "BlockName");
	mu__switch_conf__init(s);
	s->name = (char *)name;
	s->has_block = block;
	s->block = block;
	for (int i = 1; i < line->count; i++) {
		const struct conf__pair *p = &line->pair[i];
		if (is(p->key, "Nodes"))
			s->nodes = (char *)p->value;
		else if (is(p->key, "Switches") && !block)
			s->switches = (char *)p->value;
		else if (!is(p->key, "LinkSpeed") || block)
			return conf__fail(c, MU_EINVAL,
					  "%s does not belong on a line that begins with %s=", p->key,
					  line->pair[0].key);
	}
	if (!s->nodes && !s->switches)
		conf__note(c, name, "it has no nodes, so no job uses it");
	return s->nodes ? check_nodes(c, name, s->nodes) : 0;
}

/* The switches that lines name below them exist. */
static int check_switches(struct conf *c, const Mu__TopologyConf *t)
{
	for (size_t i = 0; i < t->n_unit; i++) {
		char **names;
		size_t count = 0;
		struct mu_err inner = {0};
		const Mu__SwitchConf *s = t->unit[i];
		if (s->switches &&
		    mu_hostlist_expand(s->switches, CONF__MAX_NODES, c->arena, &names, &count, &inner))
			return conf__fail(c, MU_EINVAL, "SwitchName=%s: %s", s->name, inner.text);
		for (size_t k = 0; k < count; k++)
			if (!mu_map_get_str(&c->switch_at, names[k]))
				return conf__fail(c, MU_EINVAL,
						  "SwitchName=%s refers to switch %s, which is not defined",
						  s->name, names[k]);
	}
	return 0;
}

static int add_line(struct conf *c, const struct conf__line *line, Mu__TopologyConf *t)
{
	char **names;
	size_t count;
	struct mu_err inner = {0};
	if (mu_hostlist_expand(line->pair[0].value, CONF__MAX_SWITCHES, c->arena, &names, &count, &inner))
		return conf__fail(c, MU_EINVAL, "%s: %s", line->pair[0].key, inner.text);
	for (size_t i = 0; i < count; i++) {
		Mu__SwitchConf *s = mu_arena_alloc(c->arena, sizeof(*s));
		int rc = take_line(c, line, names[i], s);
		if (rc)
			return rc;
		if (t->n_unit == CONF__MAX_SWITCHES)
			return conf__fail(c, MU_ELIMIT, "there are more than %d switches",
					  CONF__MAX_SWITCHES);
		if (mu_map_put_str(&c->switch_at, names[i], s))
			return conf__fail(c, MU_EINVAL, "%s=%s is declared twice", line->pair[0].key,
					  names[i]);
		t->unit[t->n_unit++] = s;
	}
	return 0;
}

static bool begins_topology(const struct conf__line *line)
{
	return line && is(line->pair[0].key, "TopologyName");
}

static int take_name(struct conf *c, const struct conf__line *line, Mu__TopologyConf *t, bool *ret_default)
{
	t->name = (char *)line->pair[0].value;
	if (!*t->name || strpbrk(t->name, ",:#\" \t"))
		return conf__fail(c, MU_EINVAL, "the topology name \"%.80s\" must be one word without , : # or \"", t->name);
	if (mu_topology_find(c->config, t->name) >= 0)
		return conf__fail(c, MU_EINVAL, "topology %.80s is declared twice", t->name);
	if (mu_topology_count(c->config) == CONF__MAX_TOPOLOGIES)
		return conf__fail(c, MU_ELIMIT, "there are more than %d topologies", CONF__MAX_TOPOLOGIES);
	for (int i = 1; i < line->count; i++)
		if (!is(line->pair[i].key, "cluster_default") || !conf__yes(line->pair[i].value, ret_default))
			return conf__fail(c, MU_EINVAL, "%s is \"%.80s\", but a topology takes cluster_default with true or false",
					  line->pair[i].key, line->pair[i].value);
	return 0;
}

/* topology.yaml(5): the first one that is marked becomes the default. */
static void store(struct conf *c, const Mu__TopologyConf *t, bool is_default)
{
	Mu__Config *config = c->config;
	if (!is_default || config->topology) {
		config->other_topology[config->n_other_topology++] = mu_arena_dup(c->arena, t, sizeof(*t));
		return;
	}
	config->topology_name = t->name;
	config->topology = t->unit;
	config->n_topology = t->n_unit;
	config->block_size = t->block_size;
	config->n_block_size = t->n_block_size;
	for (size_t i = 0; t->name && t->n_unit && i < config->n_key; i++)
		if (mu_conf_find_key(config->key[i]->key) == MU_KEY_TopologyPlugin)
			config->key[i]->value = (char *)(t->unit[0]->block ? "topology/block" : "topology/tree");
}

/* Takes the lines from *NEXT up to the next topology. Without USED, an unnamed one gets no switches. */
static int add_topology(struct conf *c, const struct conf__line **next, bool used)
{
	const struct conf__line *first = *next, *line = first;
	Mu__TopologyConf t = MU__TOPOLOGY_CONF__INIT;
	bool is_default = !begins_topology(first);
	int rc = 0;
	t.unit = mu_arena_alloc(c->arena, CONF__MAX_SWITCHES * sizeof(t.unit[0]));
	mu_map_clear(&c->switch_at);
	for (; line && !rc && (line == first || !begins_topology(line)); line = line->next) {
		c->file = line->file;
		c->line = line->number;
		if (begins_topology(line))
			rc = take_name(c, line, &t, &is_default);
		else if (is(line->pair[0].key, "BlockSizes"))
			rc = conf__recover(c, take_block_sizes(c, line, &t));
		else if (used || t.name)
			rc = conf__recover(c, add_line(c, line, &t));
		else
			conf__note(c, "SwitchName", "ignored without TopologyPlugin=topology/tree or topology/block");
	}
	*next = line;
	if (!rc)
		rc = conf__recover(c, check_switches(c, &t));
	c->line = 0;
	check_block_sizes(c, &t);
	if (!rc)
		store(c, &t, is_default);
	return rc;
}

/* topology.yaml takes the place of all other definitions. */
static int read_files(struct conf *c, bool has_plugin)
{
	const char *text = NULL;
	int rc = conf__companion_text(c, CONF__TOPOLOGY_YAML, &text);
	if (!rc) {
		c->switches = (struct conf__lines){.end = &c->switches.first};
		return conf__read_topology_yaml(c, text, conf__take_topology);
	}
	if (rc == MU_ENOENT && has_plugin && !begins_topology(c->switches.first))
		rc = conf__companion(c, "topology.conf", conf__take_topology);
	return rc == MU_ENOENT ? 0 : rc;
}

static int check_partition(struct conf *c, const Mu__PartitionConf *part)
{
	const char *name = mu_partition_Topology(part);
	/* A node or login host need not have the file, and below feature version 4 generated files lack the names. */
	if (name && !begins_topology(c->switches.first))
		conf__differs(c, mu_arena_printf(c->arena, "Topology=%.60s", name), "has no effect without " CONF__TOPOLOGY_YAML);
	else if (mu_topology_find(c->config, name) < 0)
		return conf__fail(c, MU_EINVAL, "partition %s has Topology=%.60s, which " CONF__TOPOLOGY_YAML " does not define",
				  part->name, name);
	else if (!name && !c->config->topology && c->config->n_other_topology)
		conf__note(c, CONF__TOPOLOGY_YAML,
			   "no topology has \"cluster_default: true\", so partitions without Topology= ignore topology");
	return 0;
}

int conf__finish_topology(struct conf *c)
{
	const char *plugin = conf__value(c, MU_KEY_TopologyPlugin);
	bool drawn = is(plugin, "topology/tree") || is(plugin, "topology/block");
	int rc = read_files(c, drawn);
	c->config->other_topology = mu_arena_alloc(c->arena, CONF__MAX_TOPOLOGIES * sizeof(void *));
	for (const struct conf__line *line = c->switches.first; line && !rc;)
		rc = add_topology(c, &line, drawn);
	c->file = c->main;
	c->line = 0;
	for (size_t i = 0; i < c->config->n_partition && !rc; i++)
		rc = conf__recover(c, check_partition(c, c->config->partition[i]));
	if (rc || begins_topology(c->switches.first))
		return rc;
	if (!drawn && !is(plugin, "topology/flat"))
		conf__differs(c, "TopologyPlugin",
			      mu_arena_printf(c->arena, "%s has no effect; node selection ignores topology", plugin));
	if (drawn && !c->config->n_topology)
		conf__note(c, "TopologyPlugin",
			   "no SwitchName or BlockName line is defined; node selection ignores topology");
	return 0;
}
