/* exec/agent/config_changes.c: see config_changes.h. It reads only members of the agent that never change. */
#include "exec/agent/config_changes.h"

#include <string.h>

#include "exec/agent/launch/agent_private.h"
#include "exec/hardware/gres.h"
#include "log/client/conf_files.h"
#include "proto/config/extra_keys.h"
#include "proto/schema/pb.h"

/* A default that is written out can mean something else; see mu_cgroup_conf_is_on. */
static bool is_written(const Mu__Config *config, enum mu_conf_key key)
{
	return mu_conf_keys[key].use == CONF_CGROUP ? mu_conf_stored(config, key) != NULL
						    : mu_conf_is_given(config, key);
}

/* Returns a changed key that needs a restart by the administrator, or NULL. */
static const char *compare_keys(const Mu__Config *old, const Mu__Config *new, struct mu_buf *out)
{
	const char *obstacle = strcmp(old->cluster_name, new->cluster_name) != 0 ? "ClusterName" : NULL;

	for (int key = 0; key < MU_CONF_KEYS; key++) {
		const struct mu_conf_key_row *row = &mu_conf_keys[key];

		if (!(row->traits & CONF_AGENT))
			continue;
		bool differs = strcmp(mu_conf_text(old, key), mu_conf_text(new, key)) != 0;

		if (row->traits & CONF_RESTART)
			obstacle = differs ? row->name : obstacle;
		else if (differs || is_written(old, key) != is_written(new, key))
			mu_buf_printf(out, " %s", row->name);
	}
	return obstacle;
}

static const Mu__NodeConf *find_node(const Mu__Config *config, const char *name)
{
	for (size_t i = 0; i < config->n_node; i++)
		if (strcmp(config->node[i]->name, name) == 0)
			return config->node[i];
	return NULL;
}

static void pack_gres(const Mu__NodeConf *node, struct mu_buf *out)
{
	mu_buf_str(out, node->gpu_detect ? node->gpu_detect : "");
	for (size_t i = 0; i < node->n_gres; i++)
		mu_pb_pack(&node->gres[i]->base, out);
}

static int compare_gres(const Mu__NodeConf *old, const Mu__NodeConf *new, struct mu_buf *out,
			struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf before = {0}, after = {0};
	MU_CLEANUP(exe_inventory_free) struct exe_inventory trial = {0};

	pack_gres(old, &before);
	pack_gres(new, &after);
	if (before.len == after.len && memcmp(before.data, after.data, after.len) == 0)
		return 0;
	mu_buf_str(out, " GRES");
	return exe_gres_take(&trial, new, NULL, NULL, err);
}

static bool is_same_container(const struct job_container *a, const struct job_container *b)
{
	return strcmp(a->base, b->base) == 0 && strcmp(a->dirs, b->dirs) == 0 && a->shared == b->shared &&
	       a->size_mib == b->size_mib;
}

int config_changes_find(const char *path, const void *agent, struct mu_buf *out, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const struct agent *a = agent;
	struct job_container container;
	Mu__Config *config = NULL;

	if (conf_files_parse(path, NULL, NULL, &arena, &config, err) ||
	    agent_private_read(a, config, &container, err))
		return err->code;
	const Mu__NodeConf *old = find_node(a->config, a->node), *new = find_node(config, a->node);
	const char *obstacle = compare_keys(a->config, config, out);

	if (old && (!new || old->port != new->port))
		obstacle = "NodeName line";
	if (old && new &&compare_gres(old, new, out, err))
		return err->code;
	if (!is_same_container(&a->private, &container))
		mu_buf_str(out, " " JOB_CONTAINER_FILE);
	if (!out->len)
		return 0;
	if (config->local_error)
		return mu_fail(err, MU_EINVAL, "%s", config->local_error);
	if (obstacle)
		return mu_fail(err, MU_EINVAL,
			       "%s has a new %s too; restart slurmd to apply it and the new%s", path,
			       obstacle, (char *)out->data);
	return agent_private_share(&container, err);
}
