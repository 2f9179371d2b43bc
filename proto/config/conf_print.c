/* proto/config/conf_print.c: a configuration as files again: see conf_print.h. Which words a line has, and how each
 * is written, is in the tables of conf_key.c and conf_node.c; here is what stands in no table. */
#include <stdio.h>
#include <string.h>

#include "proto/config/conf_gres.h"
#include "proto/config/conf_impl.h"
#include "proto/config/conf_net.h"
#include "proto/config/conf_print.h"
#include "proto/config/conf_shares.h"
#include "proto/config/topology.h"

static void print_extra(Mu__KeyValue *const *extra, size_t count, struct mu_buf *out)
{
	for (size_t i = 0; i < count; i++)
		if (extra[i]->key && extra[i]->value && *extra[i]->value &&
		    strcmp(extra[i]->key, MU_GRES_NO_CONSUME) != 0)
			conf__print_pair(out, extra[i]->key, extra[i]->value);
}

static void join(char *const *list, size_t count, struct mu_buf *out)
{
	mu_buf_str(out, "");
	for (size_t i = 0; i < count; i++)
		mu_buf_printf(out, "%s%s", i ? "," : "", list[i]);
}

static bool same(const char *a, const char *b)
{
	return !strcmp(a ? a : "", b ? b : "");
}

/* "gpu:a100:4,gpu:h100:2": devices that several lines of gres.conf give are one word here. */
static void print_gres(const Mu__NodeConf *node, struct mu_buf *out)
{
	bool any = false;
	for (size_t i = 0; i < node->n_gres; i++) {
		const Mu__GresConf *g = node->gres[i];
		uint64_t count = 0;
		bool told = false;
		for (size_t k = 0; k < node->n_gres; k++)
			if (same(node->gres[k]->name, g->name) && same(node->gres[k]->type, g->type)) {
				count += node->gres[k]->count;
				told |= k < i;
			}
		if (told || !count)
			continue;
		mu_buf_printf(out, "%s%s%s%s%s:%llu", any ? "," : " Gres=", g->name, g->type ? ":" : "",
			      g->type ? g->type : "", mu_gres_is_no_consume(node, g->name) ? ":no_consume" : "",
			      (unsigned long long)count);
		any = true;
	}
}

static void print_flags(uint32_t env, struct mu_buf *out)
{
	static const struct {
		uint32_t bit;
		const char *word;
	} row[] = {{MU_GPU_ENV_NVIDIA, "nvidia_gpu_env"},
		   {MU_GPU_ENV_AMD, "amd_gpu_env"},
		   {MU_GPU_ENV_INTEL, "intel_gpu_env"},
		   {MU_GPU_ENV_OPENCL, "opencl_env"},
		   {MU_GPU_ENV_UUID, "env_uuid"}};
	mu_buf_str(out, env & MU_GPU_ENV_ALL ? " Flags=" : " Flags=no_gpu_env");
	for (size_t i = 0, told = !(env & MU_GPU_ENV_ALL); i < sizeof(row) / sizeof(row[0]); i++)
		if (env & row[i].bit)
			mu_buf_printf(out, "%s%s", told++ ? "," : "", row[i].word);
}

/* The lines of gres.conf for one NodeName line. */
static void print_devices(const Mu__NodeConf *node, struct mu_buf *out)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf files = {0};
	if (node->gpu_detect)
		mu_buf_printf(out, "NodeName=%s AutoDetect=%s\n", node->name, node->gpu_detect);
	for (size_t i = 0; i < node->n_gres; i++) {
		const Mu__GresConf *g = node->gres[i];
		if (g->n_gpu_shares)
			conf__print_shares(node, g, out);
		if (!g->n_file && !g->cores && (!g->has_env || (node->gpu_detect && !(g->env & MU_GPU_ENV_UUID))))
			continue; /* The count in the main file says all. */
		mu_buf_printf(out, "NodeName=%s Name=%s", node->name, g->name);
		if (g->type)
			conf__print_pair(out, "Type", g->type);
		mu_buf_reset(&files);
		join(g->file, g->n_file, &files);
		if (g->n_file)
			conf__print_pair(out, strchr(g->file[0], ',') ? "MultipleFiles" : "File",
					 (const char *)files.data);
		else
			mu_buf_printf(out, " Count=%llu", (unsigned long long)g->count);
		if (g->cores)
			conf__print_pair(out, "Cores", g->cores);
		if (g->n_links)
			conf__print_pair(out, "Links", g->links[0]);
		if (g->has_env)
			print_flags(g->env, out);
		mu_buf_str(out, "\n");
	}
}

static void print_node(const Mu__NodeConf *node, struct mu_buf *out)
{
	mu_buf_printf(out, "NodeName=%s", node->name);
	if (node->hostname && !same(node->hostname, node->name))
		conf__print_pair(out, "NodeHostName", node->hostname);
	if (node->addr && !same(node->addr, node->hostname ? node->hostname : node->name))
		conf__print_pair(out, "NodeAddr", node->addr);
	if (node->has_port)
		mu_buf_printf(out, " Port=%u", node->port);
	conf__print_node(node, out);
	print_gres(node, out);
	print_extra(node->extra, node->n_extra, out);
	mu_buf_str(out, "\n");
}

static void print_partition(const Mu__PartitionConf *part, struct mu_buf *out)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf nodes = {0};
	Mu__PartitionConf plain = *part;
	join(part->node, part->n_node, &nodes);
	if (part->n_node) /* What a node set stood for. */
		plain.nodes = (char *)nodes.data;
	mu_buf_printf(out, "PartitionName=%s", part->name);
	conf__print_partition(&plain, out);
	if (part->oversubscribe)
		conf__print_pair(out, "OverSubscribe", part->oversubscribe);
	if (part->has_over_time_limit_sec && part->over_time_limit_sec == UINT32_MAX)
		mu_buf_str(out, " OverTimeLimit=UNLIMITED");
	else if (part->has_over_time_limit_sec)
		mu_buf_printf(out, " OverTimeLimit=%u", part->over_time_limit_sec / 60);
	print_extra(part->extra, part->n_extra, out);
	mu_buf_str(out, "\n");
}

static void print_node_set(const Mu__NodeSetConf *set, struct mu_buf *out)
{
	if (!set->name)
		return;
	mu_buf_printf(out, "NodeSet=%s", set->name);
	if (set->nodes)
		conf__print_pair(out, "Nodes", set->nodes);
	if (set->feature)
		conf__print_pair(out, "Feature", set->feature);
	mu_buf_str(out, "\n");
}

static void print_switch(const Mu__SwitchConf *s, struct mu_buf *out)
{
	mu_buf_printf(out, "%s=%s", s->block ? "BlockName" : "SwitchName", s->name);
	if (s->nodes && *s->nodes)
		conf__print_pair(out, "Nodes", s->nodes);
	if (s->switches && *s->switches)
		conf__print_pair(out, "Switches", s->switches);
	mu_buf_str(out, "\n");
}

static void print_topology(const Mu__Config *config, size_t index, struct mu_buf *out)
{
	Mu__TopologyConf t = mu_topology_at(config, index);
	if (t.name)
		mu_buf_printf(out, "TopologyName=%s%s\n", t.name, index ? "" : " cluster_default=true");
	for (size_t i = 0; i < t.n_unit; i++)
		print_switch(t.unit[i], out);
	for (size_t i = 0; i < t.n_block_size; i++)
		mu_buf_printf(out, "%s%u%s", i ? "," : "BlockSizes=", t.block_size[i], i + 1 == t.n_block_size ? "\n" : "");
}

void mu_conf_print(const Mu__Config *config, struct mu_buf *main, struct mu_buf *gres, struct mu_buf *cgroup)
{
	mu_buf_str(gres, "");
	mu_buf_str(cgroup, "");
	mu_buf_str(main, "");
	for (size_t i = 0; i < config->n_controller; i++)
		mu_controller_line(config->controller[i], main);
	conf__print_keys(config, false, main);
	conf__print_keys(config, true, cgroup);
	for (size_t i = 0; i < config->n_node; i++) {
		print_node(config->node[i], main);
		print_devices(config->node[i], gres);
	}
	for (size_t i = 0; i < config->n_node_set; i++)
		print_node_set(config->node_set[i], main);
	for (size_t i = 0; i < config->n_partition; i++)
		print_partition(config->partition[i], main);
	for (size_t i = 0; i < mu_topology_count(config); i++)
		print_topology(config, i, main);
}
