/* cli/format/names.c: see names.h. The controllers apply PrivateData to every query. */
#include "cli/format/names.h"

#include <stdlib.h>
#include <string.h>

#include "cli/client/active_config.h"
#include "cli/client/ask.h"
#include "cli/client/caller.h"
#include "cli/client/people.h"
#include "cli/format/array.h"
#include "cli/format/visible.h"
#include "proto/base/compare.h"
#include "proto/base/map.h"
#include "proto/config/conf.h"
#include "proto/value/states.h"

struct collector {
	struct cli *cli;
	enum cli_name_kind kind;
	struct mu_map names; /* name to name */
	size_t count;
};

struct rows {
	void **row;
	size_t count;
};

static void add(struct collector *to, const char *name)
{
	if (name && *name && !mu_map_put_str(&to->names, name, (char *)name))
		to->count++;
}

static struct rows ask(struct cli *c, Mu__Query *query, Mu__What what, const ProtobufCMessageDescriptor *type)
{
	struct mu_err err = {0};
	struct rows rows = {0};

	query->has_what = true;
	query->what = what;
	return cli_query_all(c, query, type, &rows.row, &rows.count, &err) ? (struct rows){0} : rows;
}

static struct rows ask_all(struct cli *c, Mu__What what, const ProtobufCMessageDescriptor *type)
{
	Mu__Query query = MU__QUERY__INIT;

	return ask(c, &query, what, type);
}

static void add_partitions(struct collector *to)
{
	struct rows partitions = ask_all(to->cli, MU__WHAT__WHAT_PARTITIONS, &mu__partition_row__descriptor);

	for (size_t i = 0; i < partitions.count; i++) {
		const Mu__PartitionConf *partition = ((Mu__PartitionRow *)partitions.row[i])->conf;

		if (partition && cli_partition_visible(to->cli, partition))
			add(to, partition->name);
	}
}

static void add_of_node(struct collector *to, const Mu__NodeRow *node)
{
	if (to->kind == CLI_NAMES_NODES)
		add(to, node->name);
	for (size_t i = 0; to->kind == CLI_NAMES_FEATURES && node->conf && i < node->conf->n_feature; i++)
		add(to, node->conf->feature[i]);
	for (size_t i = 0; i < node->n_gres; i++) {
		const Mu__GresHave *gres = node->gres[i];

		if (to->kind == CLI_NAMES_GPU_TYPES && gres->name && strcmp(gres->name, "gpu") == 0)
			add(to, gres->type);
		if (to->kind != CLI_NAMES_GRES || !gres->name)
			continue;
		add(to, gres->name);
		if (gres->type && *gres->type)
			add(to, mu_arena_printf(&to->cli->arena, "%s:%s", gres->name, gres->type));
	}
}

/* As in sinfo, a node is hidden if all its partitions are. */
static void add_of_nodes(struct collector *to)
{
	MU_CLEANUP(mu_map_clear) struct mu_map shown = {0}, hidden = {0};
	struct rows partitions = ask_all(to->cli, MU__WHAT__WHAT_PARTITIONS, &mu__partition_row__descriptor);
	struct rows nodes = ask_all(to->cli, MU__WHAT__WHAT_NODES, &mu__node_row__descriptor);

	for (size_t i = 0; i < partitions.count; i++) {
		const Mu__PartitionConf *partition = ((Mu__PartitionRow *)partitions.row[i])->conf;
		struct mu_map *set =
		    partition && cli_partition_visible(to->cli, partition) ? &shown : &hidden;

		for (size_t k = 0; partition && k < partition->n_node; k++)
			mu_map_put_str(set, partition->node[k], to);
	}
	for (size_t i = 0; i < nodes.count; i++) {
		const Mu__NodeRow *node = nodes.row[i];

		if (mu_map_get_str(&shown, node->name) || !mu_map_get_str(&hidden, node->name))
			add_of_node(to, node);
	}
}

static void add_licenses(struct collector *to)
{
	struct mu_arena *arena = &to->cli->arena;
	struct rows catalog = ask_all(to->cli, MU__WHAT__WHAT_CATALOG, &mu__catalog_row__descriptor);
	const Mu__ConfigRow *active = NULL;
	struct mu_err err = {0};
	size_t count = 0;

	if (muster_held_config(to->cli, &active, &err))
		return;
	char **local = cli_split(arena, mu_conf_Licenses(active->config), &count);

	for (size_t i = 0; i < count; i++)
		add(to, strsep(&local[i], ":="));
	for (size_t i = 0; i < catalog.count; i++) {
		const Mu__ResourceRecord *remote = ((Mu__CatalogRow *)catalog.row[i])->resource;

		if (remote && remote->name && remote->server)
			add(to, mu_arena_printf(arena, "%s@%s", remote->name, remote->server));
	}
}

static void add_reservations(struct collector *to)
{
	struct rows rows = ask_all(to->cli, MU__WHAT__WHAT_RESERVATIONS, &mu__reservation_row__descriptor);

	for (size_t i = 0; i < rows.count; i++)
		add(to, ((Mu__ReservationRow *)rows.row[i])->name);
}

static void add_all_qos(struct collector *to)
{
	struct rows rows = ask_all(to->cli, MU__WHAT__WHAT_QOS, &mu__qos_row__descriptor);

	for (size_t i = 0; i < rows.count; i++)
		add(to, ((Mu__QosRow *)rows.row[i])->name);
}

/* ASSOC has its own list, or that of the nearest account above. ACCOUNTS maps names to their associations. */
static void add_qos_of(struct collector *to, const Mu__AssocRow *assoc, const struct mu_map *accounts)
{
	enum { DEPTH_MAX = 1000 };

	for (int depth = 0; assoc && !assoc->n_qos && depth < DEPTH_MAX; depth++) {
		const char *above = assoc->user && *assoc->user ? assoc->account : assoc->parent;

		assoc = mu_map_get_str(accounts, above && *above ? above : "root");
	}
	if (!assoc) /* The caller may not see it. */
		add_all_qos(to);
	else if (!assoc->n_qos)
		add(to, "normal");
	for (size_t i = 0; assoc && i < assoc->n_qos; i++)
		add(to, assoc->qos[i]);
}

static void add_of_associations(struct collector *to)
{
	MU_CLEANUP(mu_map_clear) struct mu_map accounts = {0};
	struct rows rows = ask_all(to->cli, MU__WHAT__WHAT_ASSOCS, &mu__assoc_row__descriptor);
	const char *user = cli_user_name(&to->cli->arena, cli_uid());

	for (size_t i = 0; i < rows.count; i++) {
		Mu__AssocRow *assoc = rows.row[i];

		if (assoc->account && (!assoc->user || !*assoc->user))
			mu_map_put_str(&accounts, assoc->account, assoc);
	}
	for (size_t i = 0; i < rows.count; i++) {
		const Mu__AssocRow *assoc = rows.row[i];
		bool is_own = assoc->user && strcmp(assoc->user, user) == 0;

		if (to->kind == CLI_NAMES_OWN_QOS && is_own)
			add_qos_of(to, assoc, &accounts);
		else if (to->kind == CLI_NAMES_ACCOUNTS || is_own)
			add(to, assoc->account);
	}
	if (to->kind == CLI_NAMES_OWN_QOS && !to->count)
		add_all_qos(to);
}

static void add_job(struct collector *to, const Mu__JobRow *job)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf id = {0};

	if (to->kind == CLI_NAMES_JOB_NAMES) {
		add(to, job->spec ? job->spec->name : NULL);
		return;
	}
	if (job->array_job)
		add(to, mu_arena_printf(&to->cli->arena, "%u", job->array_job));
	if (job->n_array_run)
		return;
	cli_job_name(job, &id);
	add(to, mu_arena_strdup(&to->cli->arena, (char *)id.data));
}

static void add_jobs(struct collector *to)
{
	uint32_t uid = cli_uid(), active[] = {JOB_PENDING, JOB_RUNNING, JOB_SUSPENDED};
	Mu__Query query = MU__QUERY__INIT;

	query.has_slim = query.slim = true;
	query.uid = &uid;
	query.n_uid = uid ? 1 : 0;
	query.state = active;
	query.n_state = to->kind == CLI_NAMES_JOBS ? 0 : sizeof active / sizeof *active;
	struct rows rows = ask(to->cli, &query, MU__WHAT__WHAT_JOBS, &mu__job_row__descriptor);

	for (size_t i = 0; i < rows.count; i++)
		add_job(to, rows.row[i]);
}

struct cli_names cli_names_get(struct cli *c, enum cli_name_kind kind)
{
	static void (*const collect[])(struct collector * to) = {
	    [CLI_NAMES_PARTITIONS] = add_partitions,
	    [CLI_NAMES_NODES] = add_of_nodes,
	    [CLI_NAMES_FEATURES] = add_of_nodes,
	    [CLI_NAMES_GPU_TYPES] = add_of_nodes,
	    [CLI_NAMES_GRES] = add_of_nodes,
	    [CLI_NAMES_LICENSES] = add_licenses,
	    [CLI_NAMES_RESERVATIONS] = add_reservations,
	    [CLI_NAMES_ACCOUNTS] = add_of_associations,
	    [CLI_NAMES_OWN_ACCOUNTS] = add_of_associations,
	    [CLI_NAMES_QOS] = add_all_qos,
	    [CLI_NAMES_OWN_QOS] = add_of_associations,
	    [CLI_NAMES_ACTIVE_JOBS] = add_jobs,
	    [CLI_NAMES_JOBS] = add_jobs,
	    [CLI_NAMES_JOB_NAMES] = add_jobs,
	};
	struct collector found = {.cli = c, .kind = kind};
	const uint8_t *key = NULL;
	size_t key_len = 0;

	if (collect[kind])
		collect[kind](&found);
	struct cli_names names = {mu_arena_alloc(&c->arena, (found.count + 1) * sizeof *names.name),
				  found.count};

	for (size_t i = 0; i < names.count; i++)
		names.name[i] = mu_map_seek(&found.names, key, key_len, key != NULL, &key, &key_len);
	mu_map_clear(&found.names);
	return names;
}

bool cli_names_have(const struct cli_names *names, const char *name)
{
	return names->count &&
	       bsearch(&name, names->name, names->count, sizeof *names->name, mu_compare_texts);
}
