/* cli/format/node_tres.c: see node_tres.h. */
#include "cli/format/node_tres.h"

#include <string.h>
#include <strings.h>

#include "cli/client/active_config.h"
#include "cli/format/column.h"
#include "proto/base/map.h"
#include "proto/base/min_max.h"
#include "proto/config/billing.h"
#include "proto/config/conf.h"
#include "proto/config/line_keys.h"
#include "proto/value/tres.h"

struct cli_tres_settings cli_tres_settings(struct cli *c)
{
	const Mu__ConfigRow *row;
	int64_t now_usec = c->now_usec;
	bool applies = !muster_held_config(c, &row, &(struct mu_err){0});

	c->now_usec = now_usec;
	return (struct cli_tres_settings){applies ? row->config : NULL};
}

static uint64_t amount_in(const void *arg, const char *name)
{
	const struct mu_tres *tres = arg;

	for (size_t i = 0; i < tres->count; i++)
		if (strcasecmp(tres->item[i].name, name) == 0)
			return tres->item[i].count;
	return 0;
}

static uint64_t billing_of(struct cli_tres_settings settings, const Mu__PartitionConf *partition,
			   const struct mu_tres *tres)
{
	struct mu_billed billed = {.discounts = true, .amount = amount_in, .arg = tres};

	if (!settings.config)
		return amount_in(tres, "cpu");
	billed.mode = mu_billing_mode(settings.config);
	return mu_billing(partition, &billed);
}

/* Adds what NODE has or, with USED, has given out, apart from its CPUs. */
static void add_memory_and_gres(const Mu__NodeRow *node, bool used, struct mu_arena *arena,
				struct mu_tres *sum)
{
	mu_tres_add(sum, arena, "mem", used ? node->alloc_mem_mib : cli_node_memory(node));
	for (size_t i = 0; i < node->n_gres; i++) {
		const Mu__GresHave *gres = node->gres[i];
		const char *name = mu_arena_printf(arena, "gres/%s", gres->name ? gres->name : "");
		uint64_t count = used ? gres->used : gres->count;

		mu_tres_add(sum, arena, name, count);
		if (gres->type && *gres->type)
			mu_tres_add(sum, arena, mu_arena_printf(arena, "%s:%s", name, gres->type), count);
	}
}

/* A type is listed only if the site tracks it. */
static char *tres_text(struct cli *c, struct cli_tres_settings settings, struct mu_tres *tres)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	const char *tracked = settings.config ? mu_conf_AccountingStorageTRES(settings.config) : "";
	size_t kept = 0;

	for (size_t i = 0; i < tres->count; i++)
		if (!strchr(tres->item[i].name, ':') || mu_list_has(tracked, tres->item[i].name))
			tres->item[kept++] = tres->item[i];
	tres->count = kept;
	mu_tres_print(tres, MU_TRES_BY_ID, false, &text);
	return mu_arena_strdup(&c->arena, text.len ? (char *)text.data : "");
}

static uint32_t effective_cpus(const Mu__NodeRow *node)
{
	return cli_node_cpus(node) - (node->spreads_core_spec ? cli_node_specialized_cpus(node, NULL) : 0);
}

struct node_sum {
	struct mu_tres tres;
	uint64_t billing;
	bool has_weights;
};

static void bill_members(struct cli_tres_settings settings, const Mu__PartitionConf *partition,
			 const struct mu_map *sums)
{
	if (!partition || !mu_partition_TRESBillingWeights(partition))
		return;
	for (size_t i = 0; i < partition->n_node; i++) {
		struct node_sum *sum = mu_map_get_str(sums, partition->node[i]);

		if (!sum)
			continue;
		uint64_t billing = billing_of(settings, partition, &sum->tres);

		sum->billing = MU_MAX(sum->billing, billing);
		sum->has_weights = true;
	}
}

void cli_nodes_set_tres(struct cli *c, Mu__NodeRow **nodes, size_t count, Mu__PartitionRow *const *partitions,
			size_t partition_count)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_map_clear) struct mu_map by_name = {0};
	struct cli_tres_settings settings = cli_tres_settings(c);

	for (size_t i = 0; i < count; i++) {
		struct node_sum *sum = mu_arena_alloc(&arena, sizeof *sum);

		mu_tres_add(&sum->tres, &arena, "cpu", effective_cpus(nodes[i]));
		add_memory_and_gres(nodes[i], false, &arena, &sum->tres);
		mu_map_put_str(&by_name, nodes[i]->name, sum);
	}
	for (size_t i = 0; i < partition_count; i++)
		bill_members(settings, partitions[i]->conf, &by_name);
	for (size_t i = 0; i < count; i++) {
		const struct node_sum *sum = mu_map_get_str(&by_name, nodes[i]->name);
		struct mu_tres all = {0};
		struct mu_tres used = {0};

		mu_tres_add(&all, &arena, "cpu", effective_cpus(nodes[i]));
		mu_tres_add(&all, &arena, "billing",
			    sum->has_weights ? sum->billing : effective_cpus(nodes[i]));
		add_memory_and_gres(nodes[i], false, &arena, &all);
		nodes[i]->tres = tres_text(c, settings, &all);
		mu_tres_add(&used, &arena, "cpu", nodes[i]->alloc_cpus);
		if (nodes[i]->alloc_cpus)
			add_memory_and_gres(nodes[i], true, &arena, &used);
		nodes[i]->tres_used = tres_text(c, settings, &used);
	}
}

const char *cli_partition_tres(struct cli *c, struct cli_tres_settings settings,
			       const Mu__PartitionRow *partition, Mu__NodeRow *const *nodes, size_t count)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_map_clear) struct mu_map members = {0};
	const Mu__PartitionConf *conf = partition->conf;
	struct mu_tres sum = {0};
	uint32_t cpus = partition->total_cpus;

	for (size_t i = 0; i < conf->n_node; i++)
		mu_map_put_str(&members, conf->node[i], conf->node[i]);
	for (size_t i = 0; i < count; i++) {
		if (!mu_map_get_str(&members, nodes[i]->name))
			continue;
		add_memory_and_gres(nodes[i], false, &arena, &sum);
		cpus -= MU_MIN(cpus, cli_node_cpus(nodes[i]) - effective_cpus(nodes[i]));
	}
	mu_tres_add(&sum, &arena, "cpu", cpus);
	mu_tres_add(&sum, &arena, "node", partition->total_nodes);
	mu_tres_add(&sum, &arena, "billing", billing_of(settings, conf, &sum));
	return tres_text(c, settings, &sum);
}
