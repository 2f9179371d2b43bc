/* proto/config/conf_node.c: NodeName, NodeSet, DownNodes and PartitionName lines. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proto/base/min_max.h"
#include "proto/config/conf_effect.h"
#include "proto/config/conf_impl.h"
#include "proto/config/conf_power.h"
#include "proto/config/cpu_bind.h"
#include "proto/config/line_keys.h"
#include "proto/config/partition_nodes.h"
#include "proto/value/hostlist.h"
#include "proto/value/units.h"

/* How the text of one word of a line becomes a member of NodeConf or PartitionConf. */
/* KEEP: whoever uses the word finds it among the extra ones; IDLE: nobody does, and the administrator is
 * told. */
enum kind { NUMBER, LIMIT, MEMORY, TEXT, WORD, YESNO, SPAN, LIST, KEEP, IDLE, MODE, OWN };

struct word {
	const char *name;
	enum kind kind;
	size_t at, has; /* offsets of the member and of has_member, or of the list and n_list */
	int64_t low, high;
	const char *words; /* of WORD */
};

/* X>Y is read as Y. */
#define NODE_STATES                                                                                     \
	"UNKNOWN CLOUD DOWN DRAIN FAIL FUTURE IDLE FAILING>FAIL DRAINED>DRAIN DRAINING>DRAIN MIXED>UNKNOWN " \
	"ALLOCATED>UNKNOWN EXTERNAL>FUTURE"
#define NODE(member) offsetof(Mu__NodeConf, member)
#define PART(member) offsetof(Mu__PartitionConf, member)

#define AT_NUMBER(message, member) offsetof(message, member), offsetof(message, has_##member)
#define AT_LIMIT AT_NUMBER
#define AT_MEMORY AT_NUMBER
#define AT_SPAN AT_NUMBER
#define AT_YESNO AT_NUMBER
#define AT_TEXT(message, member) offsetof(message, member), 0
#define AT_WORD AT_TEXT
#define AT_MODE AT_TEXT
#define AT_LIST(message, member) offsetof(message, member), offsetof(message, n_##member)
#define AT_OWN(message, member) 0, 0
#define EXTRA_TEXT KEEP
#define EXTRA_YESNO KEEP
#define EXTRA_IGNORED IDLE

static const struct word node_words[] = {
#define MU_NODE_KEY(name, kind, member, ...) {#name, kind, AT_##kind(Mu__NodeConf, member), __VA_ARGS__},
#define MU_NODE_EXTRA(name, type, ...) {#name, EXTRA_##type, 0, 0, 0, 0, NULL},
#include "proto/config/line_keys.def"
};

static const struct word part_words[] = {
#define MU_PARTITION_KEY(name, kind, member, low, high, words, ...) {#name, kind, AT_##kind(Mu__PartitionConf, member), low, high, words},
#define MU_PARTITION_EXTRA(name, type, ...) {#name, EXTRA_##type, 0, 0, 0, 0, NULL},
#include "proto/config/line_keys.def"
};

/* The indexes of both tables. */
enum {
#define MU_NODE_KEY(name, ...) NODE_KEY_##name,
#define MU_NODE_EXTRA MU_NODE_KEY
#include "proto/config/line_keys.def"
	NODE_WORDS
};
enum {
#define MU_PARTITION_KEY(name, ...) PART_KEY_##name,
#define MU_PARTITION_EXTRA MU_PARTITION_KEY
#include "proto/config/line_keys.def"
	PART_WORDS
};
#define IS_NODE_KEY(w, name) ((w) == &node_words[NODE_KEY_##name])
#define IS_PART_KEY(w, name) ((w) == &part_words[PART_KEY_##name])

static void stand_at(struct conf *c, const struct conf__line *line)
{
	c->file = line->file;
	c->line = line->number;
}

static const struct word *find_word(struct conf *c, const struct word *words, size_t count, const char *key,
				    const char *line_name)
{
	const char *names[PART_WORDS + NODE_WORDS];
	for (size_t i = 0; i < count; i++) {
		if (!strcasecmp(words[i].name, key))
			return &words[i];
		names[i] = words[i].name;
	}
	const char *near = conf__nearest(key, names, count);
	if (near)
		conf__fail(c, MU_EINVAL, "unknown %s parameter %s; did you mean %s?", line_name, key, near);
	else
		conf__fail(c, MU_EINVAL, "unknown %s parameter %s", line_name, key);
	return NULL;
}

/* A comma list into a repeated string; ALL leaves it empty. */
static int set_list(struct conf *c, const struct word *w, const char *value, uint8_t *message)
{
	size_t count = 0, cap = 1;
	for (const char *p = value; *p; p++)
		cap += *p == ',';
	char **list = mu_arena_alloc(c->arena, cap * sizeof(*list));
	for (const char *p = value; *p;) {
		size_t len = strcspn(p, ",");
		if (len)
			list[count++] = memcpy(mu_arena_alloc(c->arena, len + 1), p, len);
		p += len + (p[len] == ',');
	}
	if (count == 1 && !strcasecmp(list[0], "ALL"))
		count = 0;
	memcpy(message + w->at, &list, sizeof(list));
	memcpy(message + w->has, &count, sizeof(count));
	return 0;
}

static void without_effect(struct conf *c, const char *name, const char *value)
{
	if (c->file)
		conf__report_ignored(c, name, strcasecmp(value, "NO") ? value : "", "");
	else
		conf__note(c, name, mu_arena_printf(c->arena, "accepted, but without effect: %s", name));
}

static int keep(struct conf *c, const struct word *w, const char *value, size_t *n, Mu__KeyValue ***list)
{
	mu_extra_replace(list, n, w->name, value, c->arena);
	if (w->kind == IDLE)
		without_effect(c, w->name, value);
	if (!(IS_NODE_KEY(w, CpuBind) || IS_PART_KEY(w, CpuBind)) || mu_cpu_bind_parse(value).word)
		return 0;
	if (!c->file)
		return conf__fail(c, MU_EINVAL, "CpuBind=%s: use " MU_CPU_BIND_VALUES, value);
	/* Earlier releases started with any value. */
	conf__note(c, w->name, mu_arena_printf(c->arena, "\"%s\" is ignored; use " MU_CPU_BIND_VALUES, value));
	return 0;
}

static int set_number(struct conf *c, const struct word *w, const char *value, uint8_t *message)
{
	int64_t n;
	protobuf_c_boolean has = 1;
	struct mu_err inner = {0};
	if (w->kind == LIMIT && (!strcasecmp(value, "UNLIMITED") || !strcasecmp(value, "INFINITE"))) {
		has = 0;
		n = 0;
	} else if (mu_number_parse(w->name, value, w->low, w->high, &n, &inner)) {
		if (!c->file || conf__number(c, w->name, value, w->high, &n))
			return conf__fail(c, MU_EINVAL, "%s%s", inner.text, w->kind == LIMIT ? ", or UNLIMITED" : "");
		if (n < w->low) {
			conf__note(c, w->name, mu_arena_printf(c->arena, "%s is out of range; %lld is used", value, (long long)w->low));
			n = w->low;
		}
	}
	uint32_t small = (uint32_t)n;
	memcpy(message + w->at, &small, sizeof(small));
	memcpy(message + w->has, &has, sizeof(has));
	return 0;
}

static int set_memory(struct conf *c, const struct word *w, const char *value, uint8_t *message)
{
	uint64_t mib = 0;
	protobuf_c_boolean has = 1;
	struct mu_err inner = {0};
	if (!w->low && !strcasecmp(value, "UNLIMITED"))
		has = 0;
	else if (mu_mem_parse(value, &mib, &inner))
		return conf__fail(c, MU_EINVAL, "%s: %s", w->name, inner.text);
	else if (mib < (uint64_t)w->low)
		conf__note(c, w->name, "0 is ignored; the node has the memory that it reports");
	if (!mib && (w->low || !strncmp(w->name, "Max", 3)))
		has = 0;
	memcpy(message + w->at, &mib, sizeof(mib));
	memcpy(message + w->has, &has, sizeof(has));
	return 0;
}

static int set_word(struct conf *c, const struct word *w, const char *value, uint8_t *message)
{
	size_t n;
	for (const char *p = w->words; *p; p += n + (p[n] == ' ')) {
		n = strcspn(p, " ");
		size_t from = strcspn(p, "> "), skip = from < n ? from + 1 : 0;
		if (from != strlen(value) || strncasecmp(p, value, from))
			continue;
		if (!strcasecmp(value, "EXTERNAL"))
			conf__differs(c, "State=EXTERNAL", "read as FUTURE: a node without an agent gets no jobs");
		char *copy = memcpy(mu_arena_alloc(c->arena, n - skip + 1), p + skip, n - skip);
		memcpy(message + w->at, &copy, sizeof(copy));
		return 0;
	}
	for (n = strcspn(w->words, ">"); w->words[n] && w->words[n] != ' ';)
		n--;
	return conf__fail(c, MU_EINVAL, "%s is \"%.80s\", but must be one of %.*s", w->name, value, (int)n, w->words);
}

static int set_value(struct conf *c, const struct word *w, const char *value, uint8_t *message)
{
	protobuf_c_boolean has = 1, on;
	struct mu_err inner = {0};
	int64_t sec;
	bool yes;
	switch (w->kind) {
	case NUMBER:
	case LIMIT:
		return set_number(c, w, value, message);
	case MEMORY:
		return set_memory(c, w, value, message);
	case MODE:
		if (!c->file && mu_preempt_mode_check(value, &inner))
			return conf__fail(c, MU_EINVAL, "%s", inner.text);
		if (c->file && conf__preempt_mode(c, value, &value))
			return MU_EINVAL;
		if (*value)
			memcpy(message + w->at, &value, sizeof(value));
		return 0;
	case TEXT:
		memcpy(message + w->at, &value, sizeof(value));
		return 0;
	case WORD:
		return set_word(c, w, value, message);
	case LIST:
		return set_list(c, w, value, message);
	case YESNO:
		if (!conf__yes(value, &yes))
			return conf__fail(c, MU_EINVAL, "%s is \"%.80s\", but must be YES or NO", w->name,
					  value);
		on = yes;
		memcpy(message + w->at, &on, sizeof(on));
		memcpy(message + w->has, &has, sizeof(has));
		return 0;
	case SPAN:
		if (mu_span_parse(strcmp(value, "-1") ? value : "UNLIMITED", &sec, &inner))
			return conf__fail(c, MU_EINVAL, "%s: %s", w->name, inner.text);
		memcpy(message + w->at, &sec, sizeof(sec));
		memcpy(message + w->has, &has, sizeof(has));
		return 0;
	case KEEP:
	case IDLE:
	case OWN:
		break;
	}
	return MU_EINTERNAL;
}

static void note_twice(struct conf *c, const struct conf__line *line, int at)
{
	for (int i = 0; i < at; i++)
		if (!strcasecmp(line->pair[i].key, line->pair[at].key))
			conf__note(c, line->pair[at].key,
				   mu_arena_printf(c->arena, "given twice for %s; the last value is used", line->pair[0].value));
}

static const char *line_value(const struct conf__line *line, const char *key)
{
	for (int i = 0; i < line->count; i++)
		if (!strcasecmp(line->pair[i].key, key))
			return line->pair[i].value;
	return NULL;
}

/* Whether another key gives the value of the key at AT, and counts instead of it in Slurm, in whichever order they stand.
 * CPUS is the value of CPUs on the DEFAULT lines, or NULL. */
static bool is_overruled(struct conf *c, const struct conf__line *line, int at, const char *cpus)
{
	static const struct {
		const char *weaker, *stronger;
	} synonyms[] = {{"Procs", "CPUs"},	    {"Sockets", "SocketsPerBoard"}, {"Features", "Feature"},
			{"Shared", "OverSubscribe"}, {"PriorityTier", "Priority"},   {"PriorityJobFactor", "Priority"}};
	const struct conf__pair *pair = &line->pair[at];
	for (size_t i = 0; i < sizeof(synonyms) / sizeof(synonyms[0]); i++) {
		if (strcasecmp(pair->key, synonyms[i].weaker))
			continue;
		const char *value = line_value(line, synonyms[i].stronger);
		if (!value && !strcasecmp(pair->key, "Procs"))
			value = cpus;
		if (!value)
			return false;
		if (strcasecmp(value, pair->value))
			conf__note(c, synonyms[i].weaker,
				   mu_arena_printf(c->arena, "%s is ignored, because %s is set", pair->value, synonyms[i].stronger));
		return true;
	}
	return false;
}

/* ---- nodes ---- */

/* Lists that go with the names of one line, one value each or one for all. */
struct names {
	char **name, **addr, **host, **port;
	size_t names, addrs, hosts, ports;
};

static int take_list(struct conf *c, const char *what, const char *value, size_t names, char ***ret,
		     size_t *ret_count)
{
	int rc = conf__expand(c, what, value, CONF__MAX_NODES, ret, ret_count);
	if (!rc && *ret_count != names && *ret_count != 1)
		rc = conf__fail(c, MU_EINVAL, "%s gives %zu values for %zu nodes; give one for each, or one for all",
				what, *ret_count, names);
	if (rc)
		*ret_count = 0;
	return rc;
}

/* What the DEFAULT lines so far and a node's own line say. */
struct node_keys {
	Mu__NodeConf conf;
	const char *cpus;	/* the value of CPUs; NULL: none */
	bool sockets_per_board; /* CONF has its sockets from that key */
};

/* NodeConf has the sockets of one board, but Sockets and CPUs count those of the node. */
static void divide_sockets(struct conf *c, const char *names, Mu__NodeConf *node)
{
	uint64_t socket_cpus = (uint64_t)MU_MAX(node->cores_per_socket, 1) * MU_MAX(node->threads_per_core, 1);
	uint32_t sockets = node->sockets;
	if (!node->has_sockets && node->cpus % socket_cpus == 0)
		sockets = (uint32_t)(node->cpus / socket_cpus);
	if (node->boards <= 1 || !sockets)
		return;
	if (sockets % node->boards) {
		conf__note(c, names, mu_arena_printf(c->arena, "Boards is ignored, because it does not divide %u sockets", sockets));
		node->boards = 1;
	}
	node->has_sockets = true;
	node->sockets = sockets / node->boards;
}

static int check_cpus(struct conf *c, const char *names, Mu__NodeConf *node)
{
	uint64_t sockets = node->has_sockets ? node->sockets : 1,
		 boards = node->has_boards ? node->boards : 1;
	uint64_t cores = node->has_cores_per_socket ? node->cores_per_socket : 1;
	uint64_t threads = node->has_threads_per_core ? node->threads_per_core : 1;
	bool shaped = node->has_sockets || node->has_cores_per_socket || node->has_threads_per_core;
	if (node->has_cpus && !node->has_sockets && node->cpus % (cores * threads) == 0) {
		sockets = node->cpus / (cores * threads); /* As many as the CPUs need. */
		boards = 1;
	}
	uint64_t all = boards * sockets * cores * threads;
	if (all > 65535)
		return conf__fail(c, MU_EINVAL,
				  "the node's boards, sockets, cores and threads multiply to %llu CPUs, but "
				  "the maximum is 65535",
				  (unsigned long long)all);
	if (shaped && node->has_cpus && node->cpus != all && node->cpus != all / threads &&
	    node->cpus != sockets) {
		conf__note(c, names,
			   mu_arena_printf(c->arena, "CPUs is %u, but sockets, cores and threads multiply to %llu, which is used",
					   node->cpus, (unsigned long long)all));
		node->cpus = 0;
	}
	if (node->has_real_memory_mib && node->mem_spec_limit_mib >= node->real_memory_mib) {
		conf__note(c, names, "MemSpecLimit is ignored, because it is not below RealMemory");
		node->has_mem_spec_limit_mib = 0;
		node->mem_spec_limit_mib = 0;
	}
	if (!node->has_cpus && !shaped)
		return 0; /* Whatever registers. */
	node->has_cpus = node->has_sockets = node->has_cores_per_socket = node->has_threads_per_core = 1;
	node->cpus = node->cpus ? node->cpus : (uint32_t)all;
	node->sockets = (uint32_t)sockets;
	node->cores_per_socket = (uint32_t)cores;
	node->threads_per_core = (uint32_t)threads;
	return 0;
}

static const char *pick(char **list, size_t count, size_t i, const char *fallback)
{
	return !count ? fallback : count == 1 ? list[0] : list[i];
}

static int add_node(struct conf *c, const Mu__NodeConf *base, const struct names *n, size_t i)
{
	Mu__Config *config = c->config;
	if (config->n_node == CONF__MAX_NODES)
		return conf__fail(c, MU_ELIMIT, "there are more than %d nodes", CONF__MAX_NODES);
	const char *name = n->name[i];
	if (strlen(name) > 64)
		return conf__fail(c, MU_EINVAL, "the node name \"%.70s...\" is longer than 64 characters",
				  name);
	if (conf__node_index(c, name) >= 0)
		return conf__fail(c, MU_EINVAL, "the node %s is declared twice", name);
	Mu__NodeConf *node = mu_arena_dup(c->arena, base, sizeof(*base));
	node->name = (char *)name;
	node->hostname = (char *)pick(n->host, n->hosts, i, name);
	node->addr = (char *)pick(n->addr, n->addrs, i, node->hostname);
	int64_t port;
	const char *text = pick(n->port, n->ports, i, NULL);
	if (!text)
		text = base->has_port ? mu_arena_printf(c->arena, "%u", base->port) : conf__value(c, MU_KEY_SlurmdPort);
	struct mu_err inner = {0};
	if (mu_number_parse("Port", text, 1, 65535, &port, &inner))
		return conf__fail(c, MU_EINVAL, "%s", inner.text);
	node->has_port = 1;
	node->port = (uint32_t)port;
	if ((config->n_node & (config->n_node - 1)) == 0) { /* Room doubles at powers of two. */
		Mu__NodeConf **grown =
		    mu_arena_alloc(c->arena, (config->n_node ? config->n_node * 2 : 1) * sizeof(*grown));
		if (config->n_node)
			memcpy(grown, config->node, config->n_node * sizeof(*grown));
		config->node = grown;
	}
	config->node[config->n_node++] = node;
	mu_map_put_str(&c->node_at, name, (void *)(uintptr_t)config->n_node);
	return 0;
}

static int node_word(struct conf *c, const struct conf__pair *pair, Mu__NodeConf *node, struct names *n)
{
	const struct word *w = find_word(c, node_words, NODE_WORDS, pair->key, "NodeName");
	if (!w)
		return MU_EINVAL;
	if (w->kind == KEEP || w->kind == IDLE)
		return keep(c, w, pair->value, &node->n_extra, &node->extra);
	if (w->kind != OWN)
		return set_value(c, w, pair->value, (uint8_t *)node);
	if (IS_NODE_KEY(w, Gres))
		return conf__node_gres(c, pair->value, node);
	if (!n->names && IS_NODE_KEY(w, Port)) {
		static const struct word port = {"Port", NUMBER, NODE(port), NODE(has_port), 1, 65535, NULL};
		return set_number(c, &port, pair->value, (uint8_t *)node);
	}
	if (!n->names)
		return conf__fail(c, MU_EINVAL, "NodeName=DEFAULT cannot set %s", w->name);
	if (IS_NODE_KEY(w, NodeAddr))
		return take_list(c, w->name, pair->value, n->names, &n->addr, &n->addrs);
	if (IS_NODE_KEY(w, NodeHostName))
		return take_list(c, w->name, pair->value, n->names, &n->host, &n->hosts);
	return take_list(c, w->name, pair->value, n->names, &n->port, &n->ports);
}

static int node_line(struct conf *c, const struct conf__line *line, struct node_keys *base)
{
	struct node_keys keys = *base;
	Mu__NodeConf node = base->conf;
	struct names n = {0};
	bool is_base = !strcasecmp(line->pair[0].value, "DEFAULT");
	int rc = is_base ? 0 : conf__expand(c, "NodeName", line->pair[0].value, CONF__MAX_NODES, &n.name, &n.names);
	if (!rc && !is_base && !n.names)
		rc = conf__fail(c, MU_EINVAL, "NodeName is \"%s\", but must list at least one node",
				line->pair[0].value);
	for (int i = 1; i < line->count && !rc; i++) {
		note_twice(c, line, i);
		if (!is_overruled(c, line, i, base->cpus))
			rc = conf__recover(c, node_word(c, &line->pair[i], &node, &n));
	}
	if (rc)
		return rc;
	if (line_value(line, "CPUs"))
		keys.cpus = line_value(line, "CPUs");
	if (line_value(line, "Sockets") || line_value(line, "SocketsPerBoard"))
		keys.sockets_per_board = line_value(line, "SocketsPerBoard") != NULL;
	if (is_base) {
		keys.conf = node;
		*base = keys;
		return 0;
	}
	if (!keys.sockets_per_board)
		divide_sockets(c, line->pair[0].value, &node);
	rc = conf__recover(c, check_cpus(c, line->pair[0].value, &node));
	for (size_t i = 0; i < n.names && !rc; i++)
		rc = add_node(c, &node, &n, i);
	return rc;
}

static int unknown_node(struct conf *c, const char *who, const char *name)
{
	const char *near = NULL;
	size_t count = c->config->n_node < 2000 ? c->config->n_node : 2000; /* A hint is not worth more. */
	const char **names = mu_arena_alloc(c->arena, (count + 1) * sizeof(*names));
	for (size_t i = 0; i < count; i++)
		names[i] = c->config->node[i]->name;
	near = conf__nearest(name, names, count);
	if (near)
		return conf__fail(
		    c, MU_EINVAL,
		    "%s refers to node %s, which is not defined by any NodeName line; did you mean %s?", who,
		    name, near);
	return conf__fail(c, MU_EINVAL, "%s refers to node %s, which is not defined by any NodeName line",
			  who, name);
}

static int down_line(struct conf *c, const struct conf__line *line)
{
	char **names, *state = NULL;
	const char *reason = NULL;
	size_t count;
	int rc = conf__expand(c, "DownNodes", line->pair[0].value, CONF__MAX_NODES, &names, &count);
	static const struct word state_word = {"State", WORD, 0, 0, 0, 0, NODE_STATES};
	for (int i = 1; i < line->count && !rc; i++) {
		if (!strcasecmp(line->pair[i].key, "Reason"))
			reason = line->pair[i].value;
		else if (!strcasecmp(line->pair[i].key, "State"))
			rc = set_word(c, &state_word, line->pair[i].value, (uint8_t *)&state);
		else
			rc = conf__fail(c, MU_EINVAL, "unknown DownNodes parameter %s; use Reason or State",
					line->pair[i].key);
	}
	for (size_t i = 0; i < count && !rc; i++) {
		int at = conf__node_index(c, names[i]);
		if (at < 0) {
			conf__note(c, "DownNodes", mu_arena_printf(c->arena, "node %s is not defined and is ignored", names[i]));
			continue;
		}
		Mu__NodeConf *node = c->config->node[at];
		node->state = state ? state : (char *)"DOWN";
		if (reason)
			node->reason = (char *)reason;
	}
	return rc;
}

int conf__finish_nodes(struct conf *c)
{
	struct node_keys base = {.conf = MU__NODE_CONF__INIT};
	int rc = 0;
	base.conf.has_weight = 1;
	base.conf.weight = 1;
	base.conf.state = (char *)"UNKNOWN";
	for (struct conf__line *line = c->nodes.first; line && !rc; line = line->next) {
		stand_at(c, line);
		rc = conf__recover(c, node_line(c, line, &base));
	}
	for (struct conf__line *line = c->downs.first; line && !rc; line = line->next) {
		stand_at(c, line);
		rc = conf__recover(c, down_line(c, line));
	}
	return rc;
}

/* ---- node sets and partitions ---- */

static void keep_set(struct conf *c, struct conf__line *line)
{
	Mu__Config *config = c->config;
	Mu__NodeSetConf *set = mu_arena_alloc(c->arena, sizeof(*set));
	mu__node_set_conf__init(set);
	set->name = (char *)line->pair[0].value;
	set->nodes = (char *)line_value(line, "Nodes");
	set->feature = (char *)line_value(line, "Feature");
	size_t count = config->n_node_set;
	if (!(count & (count - 1))) { /* The list doubles. */
		Mu__NodeSetConf **more = mu_arena_alloc(c->arena, (2 * count + 1) * sizeof(*more));
		for (size_t i = 0; i < count; i++)
			more[i] = config->node_set[i];
		config->node_set = more;
	}
	config->node_set[config->n_node_set++] = set;
	mu_map_put_str(&c->set_at, set->name, line);
}

static int set_line(struct conf *c, struct conf__line *line)
{
	for (int i = 1; i < line->count; i++)
		if (strcasecmp(line->pair[i].key, "Nodes") && strcasecmp(line->pair[i].key, "Feature"))
			return conf__fail(c, MU_EINVAL, "unknown NodeSet parameter %s; use Nodes or Feature",
					  line->pair[i].key);
	const char *name = line->pair[0].value;
	if (line->count < 2)
		conf__note(c, name, "the node set is empty; give it Nodes= or Feature=");
	if (conf__node_index(c, name) >= 0)
		conf__note(c, name, "the node set is ignored, because a node has the same name");
	else if (mu_map_get_str(&c->set_at, name))
		conf__note(c, name, "the node set is declared twice; the first one is used");
	else
		keep_set(c, line);
	return 0;
}

/* NULL if there is no such set. The first use of feature{NAME} declares a set of that name. */
static const struct conf__line *find_set(struct conf *c, const char *name)
{
	const char *feature = mu_feature_of_function(name, c->arena);
	if (feature && !mu_map_get_str(&c->set_at, name)) {
		struct conf__pair pairs[] = {{"NodeSet", name}, {"Feature", feature}};
		struct conf__line line = {.pair = mu_arena_dup(c->arena, pairs, sizeof pairs), .count = 2};
		keep_set(c, mu_arena_dup(c->arena, &line, sizeof line));
	}
	return mu_map_get_str(&c->set_at, name);
}

/* Marks in CHOSEN (by the node's place in the configuration) what NAME stands for. */
static int mark_names(struct conf *c, const char *who, const char *list, int depth, struct mu_bits *chosen);

static int mark_set(struct conf *c, const char *who, const struct conf__line *set, struct mu_bits *chosen)
{
	const char *nodes = line_value(set, "Nodes"), *feature = line_value(set, "Feature");
	for (size_t i = 0; feature && i < c->config->n_node; i++)
		for (size_t k = 0; k < c->config->node[i]->n_feature; k++)
			if (!strcmp(c->config->node[i]->feature[k], feature))
				mu_bits_set(chosen, (uint32_t)i);
	return nodes ? mark_names(c, who, nodes, 1, chosen) : 0;
}

static int mark_names(struct conf *c, const char *who, const char *list, int depth, struct mu_bits *chosen)
{
	char **names;
	size_t count;
	if (!strcasecmp(list, "ALL")) {
		for (size_t i = 0; i < c->config->n_node; i++)
			mu_bits_set(chosen, (uint32_t)i);
		return 0;
	}
	int rc = conf__expand(c, who, list, CONF__MAX_NODES, &names, &count);
	for (size_t i = 0; i < count && !rc; i++) {
		int at = conf__node_index(c, names[i]);
		const struct conf__line *set = depth ? NULL : find_set(c, names[i]);
		if (at >= 0)
			mu_bits_set(chosen, (uint32_t)at);
		else if (set)
			rc = mark_set(c, who, set, chosen);
		else
			rc = unknown_node(c, who, names[i]);
	}
	return rc;
}

static int fill_nodes(struct conf *c, Mu__PartitionConf *part)
{
	struct mu_bits chosen = {0};
	if (part->nodes && strpbrk(part->nodes, " \t")) { /* Blanks separate names too. */
		char *rest = mu_arena_strdup(c->arena, part->nodes);
		part->nodes = (char *)"";
		for (const char *word; (word = strsep(&rest, " \t,"));)
			if (*word)
				part->nodes = mu_arena_printf(c->arena, "%s%s%s", part->nodes, *part->nodes ? "," : "", word);
	}
	if (!part->nodes || !*part->nodes || !strcmp(part->nodes, "\"\""))
		return 0;
	const char *who = mu_arena_printf(c->arena, "the partition %s", part->name);
	int rc = mark_names(c, who, part->nodes, 0, &chosen);
	if (!rc) {
		part->node = mu_arena_alloc(c->arena, (mu_bits_count(&chosen) + 1) * sizeof(*part->node));
		for (uint32_t i = mu_bits_next(&chosen, 0); i != UINT32_MAX; i = mu_bits_next(&chosen, i + 1))
			part->node[part->n_node++] = c->config->node[i]->name;
	}
	mu_bits_free(&chosen);
	return rc;
}

/* NO, EXCLUSIVE, YES[:N], FORCE[:N] */
static int oversubscribe(struct conf *c, const char *value, Mu__PartitionConf *part)
{
	size_t len = strcspn(value, ":");
	int64_t n = 4;
	bool counted =
	    (len == 3 && !strncasecmp(value, "YES", 3)) || (len == 5 && !strncasecmp(value, "FORCE", 5));
	if (!strcasecmp(value, "NO") || !strcasecmp(value, "EXCLUSIVE")) {
		part->oversubscribe = (char *)(strcasecmp(value, "NO") ? "EXCLUSIVE" : "NO");
		return 0;
	}
	if (counted && c->file && !strcmp(value + len, ":0")) {
		conf__note(c, "OverSubscribe", "a count of 0 is read as NO");
		part->oversubscribe = (char *)"NO";
		return 0;
	}
	if (!counted || (value[len] && mu_number_parse("", value + len + 1, 1, 65533, &n, NULL)))
		return conf__fail(
		    c, MU_EINVAL,
		    "OverSubscribe is \"%.80s\", but must be NO, EXCLUSIVE, YES[:COUNT] or FORCE[:COUNT]",
		    value);
	part->oversubscribe = mu_arena_printf(c->arena, "%s:%lld", len == 3 ? "YES" : "FORCE", (long long)n);
	return 0;
}

/* Minutes, or UNLIMITED. */
static int over_time(struct conf *c, const char *value, Mu__PartitionConf *part)
{
	struct mu_err inner = {0};
	int64_t n = 0;
	bool endless = !strcasecmp(value, "UNLIMITED") || !strcasecmp(value, "INFINITE");
	if (!endless && mu_number_parse("OverTimeLimit", value, 0, 65533, &n, &inner))
		return conf__fail(c, MU_EINVAL, "%s, or UNLIMITED", inner.text);
	part->has_over_time_limit_sec = 1;
	part->over_time_limit_sec = endless ? UINT32_MAX : (uint32_t)n * 60;
	return 0;
}

/* Kept as a word, as older programs keep it, but always spelled YES or NO. */
static int keep_yes_no(struct conf *c, const struct word *w, const char *value, Mu__PartitionConf *part)
{
	const struct word flag = {w->name, YESNO, PART(hidden), PART(has_hidden), 0, 0, NULL};
	Mu__PartitionConf parsed = MU__PARTITION_CONF__INIT;
	int rc = *value ? set_value(c, &flag, value, (uint8_t *)&parsed) : 0;
	return rc ? rc : keep(c, w, parsed.hidden ? "YES" : "NO", &part->n_extra, &part->extra);
}

static int keep_time(struct conf *c, const struct word *w, const char *value, Mu__PartitionConf *part)
{
	struct mu_err inner = {0};
	int64_t sec;
	char text[32];
	if (mu_pause_parse(value, &sec, &inner))
		return conf__fail(c, MU_EINVAL, "%s: %s", w->name, inner.text);
	mu_span_print(sec ? sec : MU_UNLIMITED_SEC, 0, text);
	return keep(c, w, mu_arena_strdup(c->arena, text), &part->n_extra, &part->extra);
}

/* Slurm 26.05 has this key in place of OverSubscribe=EXCLUSIVE, ExclusiveUser and ExclusiveTopo. */
static int exclusive(struct conf *c, const char *value, Mu__PartitionConf *part)
{
	const struct word *topo = &part_words[PART_KEY_ExclusiveTopo];
	if (!mu_list_has("NO,NODE,USER,TOPO", value))
		return conf__fail(c, MU_EINVAL, "Exclusive is \"%.80s\", but must be NO, NODE, USER or TOPO", value);
	if (mu_list_has("NODE,TOPO", value))
		part->oversubscribe = (char *)"EXCLUSIVE";
	else if (!part->oversubscribe || !strcmp(part->oversubscribe, "EXCLUSIVE"))
		part->oversubscribe = (char *)"NO";
	part->has_exclusive_user = 1;
	part->exclusive_user = !strcasecmp(value, "USER");
	return keep(c, topo, strcasecmp(value, "TOPO") ? "NO" : "YES", &part->n_extra, &part->extra);
}

static int part_word(struct conf *c, const struct conf__pair *pair, Mu__PartitionConf *part)
{
	const struct word *w = find_word(c, part_words, PART_WORDS, pair->key, "PartitionName");
	const char *value = pair->value;
	int64_t n;
	if (!w)
		return MU_EINVAL;
	if (IS_PART_KEY(w, Exclusive))
		return exclusive(c, value, part);
	if (IS_PART_KEY(w, ExclusiveTopo) || IS_PART_KEY(w, ExpeditedRequeue) || IS_PART_KEY(w, AllowServices))
		return keep_yes_no(c, w, pair->value, part);
	if (IS_PART_KEY(w, IdleGpuTime))
		return keep_time(c, w, value, part);
	if (w->kind == KEEP || w->kind == IDLE)
		return conf__power_word(c, w->name, &value) ? MU_EINVAL : keep(c, w, value, &part->n_extra, &part->extra);
	if (w->kind != OWN)
		return set_value(c, w, pair->value, (uint8_t *)part);
	if (IS_PART_KEY(w, OverTimeLimit))
		return over_time(c, pair->value, part);
	if (!IS_PART_KEY(w, Priority))
		return oversubscribe(c, pair->value, part);
	if (conf__number(c, w->name, pair->value, w->high, &n))
		return MU_EINVAL;
	part->has_priority_job_factor = part->has_priority_tier = 1;
	part->priority_job_factor = part->priority_tier = (uint32_t)n;
	conf__note(c, "Priority",
		   "this parameter is obsolete; it sets both PriorityTier and PriorityJobFactor");
	return 0;
}

/* Contradictions are resolved as Slurm resolves them. */
static void settle_partition(struct conf *c, Mu__PartitionConf *part)
{
	if (part->has_def_mem_cpu_mib && part->has_def_mem_node_mib) {
		conf__note(c, part->name, "DefMemPerCPU is ignored, because DefMemPerNode is set");
		part->has_def_mem_cpu_mib = 0;
		part->def_mem_cpu_mib = 0;
	}
	if (part->has_max_mem_cpu_mib && part->has_max_mem_node_mib) {
		conf__note(c, part->name, "MaxMemPerCPU is ignored, because MaxMemPerNode is set");
		part->has_max_mem_cpu_mib = 0;
		part->max_mem_cpu_mib = 0;
	}
	if (part->has_max_nodes && part->min_nodes > part->max_nodes)
		conf__note(c, part->name, "MinNodes is above MaxNodes, so no job can run");
	if (part->has_default_time_sec && part->max_time_sec >= 0 &&
	    (part->default_time_sec < 0 || part->default_time_sec > part->max_time_sec)) {
		conf__note(c, part->name, "DefaultTime is ignored, because it is above MaxTime");
		part->has_default_time_sec = 0;
		part->default_time_sec = 0;
	}
	if (part->n_allow_accounts && part->n_deny_accounts)
		conf__note(c, "DenyAccounts", "DenyAccounts is ignored because AllowAccounts is set");
	if (part->n_allow_qos && part->n_deny_qos)
		conf__note(c, "DenyQos", "DenyQos is ignored because AllowQos is set");
}

static int part_line(struct conf *c, const struct conf__line *line, Mu__PartitionConf *base)
{
	Mu__PartitionConf part = *base;
	Mu__Config *config = c->config;
	bool is_base = !strcasecmp(line->pair[0].value, "DEFAULT");
	int rc = 0;
	for (int i = 1; i < line->count && !rc; i++) {
		note_twice(c, line, i);
		if (!is_overruled(c, line, i, NULL))
			rc = conf__recover(c, part_word(c, &line->pair[i], &part));
	}
	for (int i = 1; i < line->count; i++) /* These outrank an OverSubscribe that follows them. */
		if (!strcasecmp(line->pair[i].key, "Exclusive") && mu_list_has("NODE,TOPO", line->pair[i].value))
			part.oversubscribe = (char *)"EXCLUSIVE";
	if (rc)
		return rc;
	if (is_base) {
		*base = part;
		return 0;
	}
	part.name = (char *)line->pair[0].value;
	size_t len = strlen(part.name);
	if (len > 64 || strcspn(part.name, ",[]()*\"'/ \t") < len)
		return conf__fail(c, MU_EINVAL,
				  "PartitionName is \"%.80s\", but must be one name of at most 64 characters "
				  "without commas, brackets, slashes or asterisks",
				  part.name);
	for (size_t i = 0; i < config->n_partition; i++) {
		if (!strcmp(config->partition[i]->name, part.name))
			return conf__fail(c, MU_EINVAL, "the partition %s is declared twice", part.name);
		if (part.is_default && config->partition[i]->is_default) {
			config->partition[i]->is_default = 0;
			conf__note(c, "Default",
				   "more than one partition is the default; the last one is used");
		}
	}
	settle_partition(c, &part);
	rc = fill_nodes(c, &part);
	if (!rc)
		config->partition[config->n_partition++] = mu_arena_dup(c->arena, &part, sizeof(part));
	return rc;
}

int conf__finish_partitions(struct conf *c)
{
	Mu__PartitionConf base;
	int rc = 0;
	mu__partition_conf__init(&base);
	base.has_max_time_sec = 1;
	base.max_time_sec = MU_UNLIMITED_SEC;
	base.has_priority_job_factor = base.has_priority_tier = 1;
	base.priority_job_factor = base.priority_tier = 1;
	base.state = (char *)"UP";
	base.oversubscribe = (char *)"NO";
	if (strcasecmp(conf__value(c, MU_KEY_PreemptMode), "OFF"))
		base.preempt_mode = (char *)conf__value(c, MU_KEY_PreemptMode);
	for (struct conf__line *line = c->sets.first; line && !rc; line = line->next) {
		stand_at(c, line);
		rc = conf__recover(c, set_line(c, line));
	}
	if (rc)
		return rc;
	if (c->partitions.count > CONF__MAX_PARTITIONS) {
		stand_at(c, c->partitions.first);
		return conf__fail(c, MU_ELIMIT, "there are more than %d partitions", CONF__MAX_PARTITIONS);
	}
	c->config->partition =
	    mu_arena_alloc(c->arena, (c->partitions.count + 1) * sizeof(*c->config->partition));
	for (struct conf__line *line = c->partitions.first; line && !rc; line = line->next) {
		stand_at(c, line);
		rc = conf__recover(c, part_line(c, line, &base));
	}
	return rc;
}

/* ---- printing ---- */

static void print_list(const struct word *w, const uint8_t *message, struct mu_buf *out)
{
	char *const *list;
	size_t count;
	memcpy(&list, message + w->at, sizeof(list));
	memcpy(&count, message + w->has, sizeof(count));
	for (size_t i = 0; i < count; i++)
		mu_buf_printf(out, "%s%s", i ? "," : "", list[i]);
}

/* The text of one member; nothing where it is absent. */
static void print_value(const struct word *w, const uint8_t *message, struct mu_buf *out)
{
	protobuf_c_boolean has = 0, on;
	const char *text;
	uint32_t small;
	uint64_t large;
	char span[32];
	if (w->has && w->kind != LIST)
		memcpy(&has, message + w->has, sizeof(has));
	if (w->kind == LIST) {
		print_list(w, message, out);
	} else if (w->kind == TEXT || w->kind == WORD || w->kind == MODE) {
		memcpy(&text, message + w->at, sizeof(text));
		mu_buf_str(out, text ? text : "");
	} else if (has && (w->kind == NUMBER || w->kind == LIMIT)) {
		memcpy(&small, message + w->at, sizeof(small));
		mu_buf_printf(out, "%u", small);
	} else if (has && w->kind == YESNO) {
		memcpy(&on, message + w->at, sizeof(on));
		mu_buf_str(out, on ? "YES" : "NO");
	} else if (has && (w->kind == MEMORY || w->kind == SPAN)) {
		memcpy(&large, message + w->at, sizeof(large));
		if (w->kind == SPAN)
			mu_span_print((int64_t)large, 0, span);
		else
			snprintf(span, sizeof(span), "%llu", (unsigned long long)large);
		mu_buf_str(out, span);
	}
}

static void print_words(const struct word *words, size_t count, const void *message, struct mu_buf *out)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf value = {0};
	for (size_t i = 0; i < count; i++) {
		bool again = words[i].kind == OWN || words[i].kind == KEEP || words[i].kind == IDLE;
		for (size_t k = 0; k < i && !again; k++) /* An older name of the same member. */
			again = words[k].kind == words[i].kind && words[k].at == words[i].at;
		mu_buf_reset(&value);
		mu_buf_str(&value, "");
		if (!again)
			print_value(&words[i], message, &value);
		if (value.len)
			conf__print_pair(out, words[i].name, (const char *)value.data);
	}
}

void conf__print_node(const Mu__NodeConf *node, struct mu_buf *out)
{
	Mu__NodeConf shown = *node;
	bool by_board = node->has_sockets && node->boards > 1;
	shown.has_sockets = node->has_sockets && !by_board;
	print_words(node_words, NODE_WORDS, &shown, out);
	if (by_board)
		mu_buf_printf(out, " SocketsPerBoard=%u", node->sockets);
}

void conf__print_partition(const Mu__PartitionConf *part, struct mu_buf *out)
{
	print_words(part_words, PART_WORDS, part, out);
}

/* ---- one word at a time ---- */

static void note_clear(Mu__PartitionUpdate *u, uint32_t field, struct mu_arena *arena)
{
	uint32_t *grown = mu_arena_alloc(arena, (u->n_clear + 1) * sizeof(*grown));
	if (u->n_clear)
		memcpy(grown, u->clear, u->n_clear * sizeof(*grown));
	grown[u->n_clear++] = field;
	u->clear = grown;
}

static const ProtobufCFieldDescriptor *field_at(const Mu__PartitionConf *part, size_t offset)
{
	const ProtobufCMessageDescriptor *d = part->base.descriptor;
	for (unsigned i = 0; i < d->n_fields; i++)
		if (d->fields[i].offset == offset)
			return &d->fields[i];
	return NULL;
}

/* Whether the word, as it was just read, says nothing. */
static bool says_nothing(const struct word *w, const Mu__PartitionConf *part)
{
	const uint8_t *at = (const uint8_t *)part;
	if (w->kind == LIST)
		return *(const size_t *)(at + w->has) == 0;
	if (w->kind == TEXT || w->kind == WORD)
		return !**(char *const *)(at + w->at);
	return !*(const protobuf_c_boolean *)(at + w->has);
}

/* Of two words that exclude each other the one that is given last stands. */
static const struct word *rival(const struct word *w)
{
	static const int pairs[][2] = {{PART_KEY_DefMemPerCPU, PART_KEY_DefMemPerNode},
				       {PART_KEY_MaxMemPerCPU, PART_KEY_MaxMemPerNode}};
	for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++)
		for (int k = 0; k < 2; k++)
			if (w == &part_words[pairs[i][k]])
				return &part_words[pairs[i][!k]];
	return NULL;
}

static int partition_word(struct conf *c, const char *key, const char *value, Mu__PartitionUpdate *u)
{
	struct conf__pair pair = {key, value};
	const struct word *w = find_word(c, part_words, PART_WORDS, key, "PartitionName");
	Mu__PartitionConf *part = u->conf;
	if (!w)
		return MU_EINVAL;
	if (!*value && w->kind != KEEP && w->kind != IDLE) {
		const ProtobufCFieldDescriptor *f = w->kind == OWN ? NULL : field_at(part, w->at);
		if (!f)
			return conf__fail(c, MU_EINVAL, "%s has no value", w->name);
		note_clear(u, f->id, c->arena);
		return 0;
	}
	int rc = part_word(c, &pair, part);
	if (rc || w->kind == KEEP || w->kind == IDLE || w->kind == OWN)
		return rc;
	if (says_nothing(w, part))
		note_clear(u, field_at(part, w->at)->id, c->arena);
	if (rival(w))
		note_clear(u, field_at(part, rival(w)->at)->id, c->arena);
	return 0;
}

int mu_conf_partition_word(const char *key, const char *value, mu_conf_note note, void *arg,
			   struct mu_arena *arena, Mu__PartitionUpdate *update, struct mu_err *err)
{
	struct conf c = {.note = note, .arg = arg, .arena = arena, .err = err};
	int rc = partition_word(&c, key, value, update);
	mu_map_clear(&c.notes);
	return rc;
}
