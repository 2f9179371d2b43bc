/* proto/config/conf_yaml.c: see conf_yaml.h. The attributes are those of topology.yaml(5). */
#include "proto/config/conf_yaml.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <yaml.h>

enum { LINE_PAIRS = 3, VALUE_BYTES_MAX = 1 << 20 };

struct reader {
	struct conf *c;
	int (*take)(struct conf *, struct conf__line *);
	yaml_document_t document;
};

static void locate(struct reader *r, const yaml_node_t *node)
{
	r->c->line = (int)node->start_mark.line + 1;
}

static const char *scalar(const yaml_node_t *node)
{
	return node->type == YAML_SCALAR_NODE ? (const char *)node->data.scalar.value : "";
}

static bool is_null(const yaml_node_t *node)
{
	return !node ||
	       (node->type == YAML_SCALAR_NODE && node->data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
		(!*scalar(node) || mu_list_has("~,null", scalar(node))));
}

/* NULL if MAP lacks KEY, or its value is null. */
static yaml_node_t *attribute(struct reader *r, const yaml_node_t *map, const char *key)
{
	for (yaml_node_pair_t *p = map->data.mapping.pairs.start; p < map->data.mapping.pairs.top; p++) {
		yaml_node_t *value = yaml_document_get_node(&r->document, p->value);

		if (!is_null(value) &&
		    strcasecmp(scalar(yaml_document_get_node(&r->document, p->key)), key) == 0)
			return value;
	}
	return NULL;
}

/* MAP, which is WHAT, may have each of the comma-separated KEYS once. */
static int check_map(struct reader *r, const yaml_node_t *map, const char *what, const char *keys)
{
	const char *seen = "";

	locate(r, map);
	if (map->type != YAML_MAPPING_NODE)
		return conf__fail(r->c, MU_EINVAL, "%s must consist of \"KEY: VALUE\" lines with the keys %s",
				  what, keys);
	for (yaml_node_pair_t *p = map->data.mapping.pairs.start; p < map->data.mapping.pairs.top; p++) {
		const yaml_node_t *key = yaml_document_get_node(&r->document, p->key);

		locate(r, key);
		if (!mu_list_has(keys, scalar(key)))
			return conf__fail(
			    r->c, MU_EINVAL,
			    "%s has no attribute \"%.60s\", only %s; check the spelling and the "
			    "indentation",
			    what, scalar(key), keys);
		if (mu_list_has(seen, scalar(key)))
			return conf__fail(r->c, MU_EINVAL,
					  "%s has \"%s\" twice; begin each list item with \"- \"", what,
					  scalar(key));
		seen = mu_arena_printf(r->c->arena, "%s,%s", scalar(key), seen);
	}
	locate(r, map);
	return 0;
}

/* One value, or a list of values joined by commas. */
static int read_text(struct reader *r, const yaml_node_t *node, const char *key, const char **ret)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	bool is_list = node->type == YAML_SEQUENCE_NODE;
	ptrdiff_t count = is_list ? node->data.sequence.items.top - node->data.sequence.items.start : 1;

	mu_buf_str(&text, "");
	for (ptrdiff_t i = 0; i < count; i++) {
		const yaml_node_t *item =
		    is_list ? yaml_document_get_node(&r->document, node->data.sequence.items.start[i]) : node;

		locate(r, item);
		if (item->type != YAML_SCALAR_NODE || text.len > VALUE_BYTES_MAX)
			return conf__fail(r->c, MU_EINVAL, "%s must be one value or a list of values", key);
		/* Writers of YAML fold long values at blanks. */
		char *rest = mu_arena_strdup(r->c->arena, scalar(item));
		for (const char *word; (word = strsep(&rest, " \t\n,"));)
			if (*word)
				mu_buf_printf(&text, "%s%s", text.len ? "," : "", word);
	}
	*ret = mu_arena_strdup(r->c->arena, (const char *)text.data);
	return 0;
}

/* KEYS maps attributes of MAP to the keys of one line. The first is required. */
static int add_line(struct reader *r, const yaml_node_t *map, const struct conf__pair keys[LINE_PAIRS])
{
	struct conf *c = r->c;
	struct conf__line *line = mu_arena_alloc(c->arena, sizeof *line);

	locate(r, map);
	if (++c->lines > CONF__MAX_LINES)
		return conf__fail(c, MU_ELIMIT, "the configuration has more than %d lines", CONF__MAX_LINES);
	line->file = c->file;
	line->pair = mu_arena_alloc(c->arena, LINE_PAIRS * sizeof *line->pair);
	for (int i = 0; i < LINE_PAIRS && keys[i].key; i++) {
		const yaml_node_t *node = attribute(r, map, keys[i].key);
		const char *text = "";
		int rc = node ? read_text(r, node, keys[i].key, &text) : 0;

		if (rc)
			return rc;
		if (i == 0 && !*text)
			return conf__fail(c, MU_EINVAL, "the name is missing; add \"%s: NAME\"", keys[i].key);
		if (i == 0)
			line->number = c->line;
		if (*text)
			line->pair[line->count++] = (struct conf__pair){keys[i].value, text};
	}
	return r->take(c, line);
}

static int read_list(struct reader *r, const yaml_node_t *list, const char *what,
		     int (*read_item)(struct reader *, const yaml_node_t *))
{
	int rc = 0;

	if (is_null(list))
		return 0;
	locate(r, list);
	if (list->type != YAML_SEQUENCE_NODE)
		return conf__fail(r->c, MU_EINVAL, "%s must be a list; begin each item with \"- \"", what);
	for (yaml_node_item_t *i = list->data.sequence.items.start; i < list->data.sequence.items.top && !rc;
	     i++)
		rc = read_item(r, yaml_document_get_node(&r->document, *i));
	return rc;
}

static int read_switch(struct reader *r, const yaml_node_t *map)
{
	static const struct conf__pair keys[LINE_PAIRS] = {
	    {"switch", "SwitchName"}, {"nodes", "Nodes"}, {"children", "Switches"}};
	int rc = check_map(r, map, "a switch", "switch,nodes,children");

	return rc ? rc : add_line(r, map, keys);
}

static int read_block(struct reader *r, const yaml_node_t *map)
{
	static const struct conf__pair keys[LINE_PAIRS] = {{"block", "BlockName"}, {"nodes", "Nodes"}};
	int rc = check_map(r, map, "a block", "block,nodes");

	return rc ? rc : add_line(r, map, keys);
}

static int read_tree(struct reader *r, const yaml_node_t *map)
{
	int rc = check_map(r, map, "a tree topology", "switches");

	return rc ? rc : read_list(r, attribute(r, map, "switches"), "switches", read_switch);
}

static int read_blocks(struct reader *r, const yaml_node_t *map)
{
	static const struct conf__pair keys[LINE_PAIRS] = {{"block_sizes", "BlockSizes"}};
	const char *text = "";
	int rc = check_map(r, map, "a block topology", "blocks,block_sizes");
	const yaml_node_t *sizes = rc ? NULL : attribute(r, map, keys[0].key);

	if (sizes)
		rc = read_text(r, sizes, keys[0].key, &text);
	if (!rc && *text)
		rc = add_line(r, map, keys);
	return rc ? rc : read_list(r, attribute(r, map, "blocks"), "blocks", read_block);
}

static int read_flat(struct reader *r, const yaml_node_t *node)
{
	return 0;
}

static int report_unsupported(struct reader *r, const yaml_node_t *node)
{
	locate(r, node);
	conf__differs(r->c, "ring and torus3d",
		      "these types have no effect; their partitions ignore topology");
	return 0;
}

static int read_topology(struct reader *r, const yaml_node_t *map)
{
	static const struct conf__pair keys[LINE_PAIRS] = {{"topology", "TopologyName"},
							   {"cluster_default", "cluster_default"}};
	static const struct {
		const char *key;
		int (*read)(struct reader *, const yaml_node_t *);
	} types[] = {{"tree", read_tree},
		     {"block", read_blocks},
		     {"flat", read_flat},
		     {"ring", report_unsupported},
		     {"torus3d", report_unsupported}};
	int rc = check_map(r, map, "a topology", "topology,cluster_default,tree,block,flat,ring,torus3d");
	int given = 0;

	if (!rc)
		rc = add_line(r, map, keys);
	for (size_t i = 0; i < sizeof types / sizeof *types && !rc; i++) {
		const yaml_node_t *node = attribute(r, map, types[i].key);

		if (!node || mu_list_has("false,no,off", scalar(node)))
			continue;
		given++;
		rc = types[i].read(r, node);
	}
	if (rc || given == 1)
		return rc;
	locate(r, map);
	return conf__fail(r->c, MU_EINVAL,
			  "topology %.60s must have exactly one of tree, block and \"flat: true\"",
			  scalar(attribute(r, map, keys[0].key)));
}

static int syntax_error(struct conf *c, const yaml_parser_t *parser)
{
	c->line = parser->error == YAML_READER_ERROR ? 0 : (int)parser->problem_mark.line + 1;
	return conf__fail(c, MU_ESYNTAX,
			  "invalid YAML: %s; indent with spaces, and put quotes around a value with brackets",
			  parser->problem ? parser->problem : "out of memory");
}

int conf__read_topology_yaml(struct conf *c, const char *text,
			     int (*take)(struct conf *, struct conf__line *))
{
	struct reader r = {.c = c, .take = take};
	yaml_parser_t parser;
	int rc = 0;

	if (!yaml_parser_initialize(&parser))
		abort();
	yaml_parser_set_input_string(&parser, (const unsigned char *)text, strlen(text));
	for (bool more = true; more && !rc;) {
		if (!yaml_parser_load(&parser, &r.document)) {
			rc = syntax_error(c, &parser);
			break;
		}
		const yaml_node_t *root = yaml_document_get_root_node(&r.document);

		more = root;
		rc = read_list(&r, root, "the file", read_topology);
		yaml_document_delete(&r.document);
	}
	yaml_parser_delete(&parser);
	return rc;
}
