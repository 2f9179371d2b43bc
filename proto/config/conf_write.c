/* proto/config/conf_write.c: a configuration as files that are known to give it back: see conf_print.h. */
#include <string.h>

#include "proto/config/conf.h"
#include "proto/config/conf_fields.h"
#include "proto/config/conf_fold.h"
#include "proto/config/conf_print.h"
#include "proto/config/conf_shares.h"
#include "proto/schema/pb.h"

static const char *shown_value(const Mu__Config *config, const char *name)
{
	const char *value = mu_conf_stored_by_name(config, name);

	return value ? value : "(null)";
}

struct written {
	struct mu_buf *gres, *cgroup;
};

static int read_written(void *arg, const char *name, struct mu_arena *arena, const char **ret_text,
			struct mu_err *err)
{
	const struct written *w = arg;
	const struct mu_buf *text = !strcmp(name, "gres.conf")	   ? w->gres
				    : !strcmp(name, "cgroup.conf") ? w->cgroup
								   : NULL;

	if (!text || !text->len)
		return mu_fail(err, MU_ENOENT, "%s not found", name);
	*ret_text = mu_arena_strdup(arena, (const char *)text->data);
	return 0;
}

/* CONFIG folded, each partition with its nodes as text. Where node sets are not kept, a set's name has become what it
 * stood for. */
static Mu__Config *in_text(const Mu__Config *config, struct mu_arena *arena)
{
	Mu__Config *ret = mu_conf_fold(config, arena);

	for (size_t i = 0; i < ret->n_partition; i++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
		Mu__PartitionConf *p = mu_arena_dup(arena, ret->partition[i], sizeof *p);

		for (size_t k = 0; k < p->n_node; k++)
			mu_buf_printf(&list, "%s%s", k ? "," : "", p->node[k]);
		if (p->n_node && !(config->n_node_set && p->nodes))
			p->nodes = mu_arena_strdup(arena, (const char *)list.data);
		else if (p->nodes && !*p->nodes)
			p->nodes = NULL;
		p->n_node = 0;
		ret->partition[i] = p;
	}
	return ret;
}

/* A configuration that an older program read has shares that are not divided among the GPUs yet. */
static Mu__NodeConf *without_shares(const Mu__NodeConf *node, struct mu_arena *arena)
{
	Mu__NodeConf *ret = mu_arena_dup(arena, node, sizeof *node);

	ret->gres = mu_arena_alloc(arena, (node->n_gres + 1) * sizeof(void *));
	ret->n_gres = 0;
	for (size_t i = 0; i < node->n_gres; i++)
		if (!mu_gres_is_share(node->gres[i]->name))
			ret->gres[ret->n_gres++] = node->gres[i];
	return ret;
}

/* The lines of a configuration as bytes; its keys are compared by name. */
static void pack_lines(const Mu__Config *config, struct mu_buf *out)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__Config lines = MU__CONFIG__INIT;

	lines.cluster_name = config->cluster_name;
	lines.controller = config->controller;
	lines.n_controller = config->n_controller;
	lines.node = mu_arena_alloc(&arena, (config->n_node + 1) * sizeof(void *));
	for (; lines.n_node < config->n_node; lines.n_node++)
		lines.node[lines.n_node] = without_shares(config->node[lines.n_node], &arena);
	lines.partition = config->partition;
	lines.n_partition = config->n_partition;
	lines.topology = config->topology;
	lines.n_topology = config->n_topology;
	lines.topology_name = config->topology_name;
	lines.other_topology = config->other_topology;
	lines.n_other_topology = config->n_other_topology;
	mu_pb_pack(&lines.base, out);
}

static int compare(const Mu__Config *config, const Mu__Config *back, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf a = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf b = {0};

	for (size_t i = 0; i < config->n_key; i++) {
		const char *key = config->key[i]->key, *value = shown_value(config, key);

		if (strcmp(shown_value(back, key), value))
			return mu_fail(err, MU_EINVAL,
				       "The active setting %s=%s cannot be expressed in a configuration file",
				       key, value);
	}
	pack_lines(config, &a);
	pack_lines(back, &b);
	return a.len == b.len && !memcmp(a.data, b.data, a.len)
		   ? 0
		   : mu_fail(err, MU_EINVAL,
			     "An active node, partition or switch definition cannot be expressed in a "
			     "configuration file");
}

int mu_conf_write(const Mu__Config *config, struct mu_buf *out, struct mu_buf *gres, struct mu_buf *cgroup,
		  struct mu_err *err)
{
	struct mu_arena arena = {0};
	struct written written = {gres, cgroup};
	Mu__Config *text = in_text(mu_config_without_removed_keys(config, &arena), &arena), *back;
	int rc;

	mu_conf_print(text, out, gres, cgroup);
	rc = mu_conf_parse("muster.conf", (const char *)out->data, read_written, NULL, &written, &arena,
			   &back, err);
	if (!rc)
		rc = compare(text, in_text(back, &arena), err);
	mu_arena_free(&arena);
	return rc;
}
