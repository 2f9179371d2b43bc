/* query/read/node_billing.c: see node_billing.h. */
#include "query/read/node_billing.h"

#include <stdio.h>
#include <strings.h>

#include "proto/base/min_max.h"
#include "proto/config/line_keys.h"
#include "proto/schema/pb.h"

enum { TRES_NAME_BYTES = 256 };

struct membership {
	const Mu__PartitionConf *partition;
	const struct membership *next;
};

static int add_partition(void *arg, struct mu_view key, struct mu_view bytes, struct mu_err *err)
{
	struct node_billing *billing = arg;
	const Mu__PartitionRow *row = (Mu__PartitionRow *)mu_pb_unpack(&mu__partition_row__descriptor,
								       bytes.data, bytes.len, billing->arena);

	if (!row || !row->conf || !mu_partition_TRESBillingWeights(row->conf))
		return 0;
	for (size_t i = 0; i < row->conf->n_node; i++) {
		const char *name = row->conf->node[i];
		struct membership added = {row->conf, mu_map_get_str(&billing->partitions, name)};

		mu_map_put_str(&billing->partitions, name,
			       mu_arena_dup(billing->arena, &added, sizeof added));
	}
	return 0;
}

static int read_mode(void *arg, struct mu_view key, struct mu_view bytes, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct node_billing *billing = arg;
	const Mu__ConfigRow *row =
	    (Mu__ConfigRow *)mu_pb_unpack(&mu__config_row__descriptor, bytes.data, bytes.len, &arena);

	if (row && row->config)
		billing->mode = mu_billing_mode(row->config);
	return 0;
}

int node_billing_load(struct node_billing *billing, struct answer *a)
{
	const struct mu_view all = {0};

	billing->arena = a->arena;
	int code = source_each(&a->source, SCH_ROW_PARTITION, all, all, add_partition, billing, a->err);

	if (code || !billing->partitions.count)
		return code;
	return source_each(&a->source, SCH_ROW_CONFIG, all, all, read_mode, billing, a->err);
}

void node_billing_done(struct node_billing *billing)
{
	mu_map_clear(&billing->partitions);
}

static bool is_named(const Mu__GresHave *gres, const char *tres)
{
	char name[TRES_NAME_BYTES];

	if (!gres->name)
		return false;
	if (gres->type && strchr(tres, ':'))
		(void)snprintf(name, sizeof name, "gres/%s:%s", gres->name, gres->type);
	else
		(void)snprintf(name, sizeof name, "gres/%s", gres->name);
	return strcasecmp(name, tres) == 0;
}

static uint64_t amount_on_node(const void *arg, const char *tres)
{
	const Mu__NodeRow *node = arg;
	uint64_t count = 0;

	if (strcmp(tres, "cpu") == 0)
		return node->cpus;
	if (strcmp(tres, "mem") == 0)
		return node->real_memory_mib;
	for (size_t i = 0; i < node->n_gres; i++)
		if (is_named(node->gres[i], tres))
			count += node->gres[i]->count;
	return count;
}

int64_t node_billing_of(const struct node_billing *billing, const char *name, const Mu__NodeRow *size)
{
	const struct mu_billed billed = {
	    .mode = billing->mode, .discounts = true, .amount = amount_on_node, .arg = size};
	const struct membership *member = mu_map_get_str(&billing->partitions, name);
	uint64_t highest = 0;

	if (!member)
		return size->cpus;
	for (; member; member = member->next) {
		uint64_t amount = mu_billing(member->partition, &billed);

		highest = MU_MAX(highest, amount);
	}
	return (int64_t)MU_MIN(highest, UINT32_MAX);
}
