/* sched/policy/ignored_settings.c: see sched/ignored_settings.h. */
#include "sched/ignored_settings.h"

#include <string.h>

#include "proto/config/cpu_bind.h"
#include "proto/config/imex.h"
#include "proto/config/keys.h"
#include "proto/config/line_keys.h"
#include "proto/schema/pb.h"
#include "sched/config_source.h"
#include "sched/record/state.h"
#include "sched/state/account.h"

static bool has_cpu_bind(const Mu__Config *config)
{
	for (size_t i = 0; i < config->n_node; i++)
		if (mu_node_cpu_bind(config->node[i]).name)
			return true;
	for (size_t i = 0; i < config->n_partition; i++)
		if (mu_partition_cpu_bind(config->partition[i]).name)
			return true;
	return false;
}

static bool is_set(const Mu__Config *config, enum mu_conf_key key)
{
	return strcmp(mu_conf_text(config, key), mu_conf_text(NULL, key)) != 0;
}

static bool has_consumed_licenses(const struct sch_state *st)
{
	for (const struct sch_catalog *c = sch__catalog_next(st, "r/", NULL); c;
	     c = sch__catalog_next(st, "r/", c))
		if (c->row->resource && c->row->resource->last_consumed)
			return true;
	return false;
}

static void add_name(struct mu_buf *list, const char *name)
{
	mu_buf_printf(list, "%s%s", list->len ? ", " : "", name);
}

/* A setting that only NEXT has was added on purpose, and is not listed. */
static void list_kept_settings(const struct sch_state *st, const Mu__Config *next, struct mu_buf *list)
{
	static const enum mu_conf_key keys[] = {MU_KEY_ResvEpilog, MU_KEY_ResvProlog, MU_KEY_SrunPortRange};
	Mu__Config before = *sch_config(st);
	Mu__Config after = *next;

	/* The getters then tell what would act. */
	before.is_current = true;
	after.is_current = true;
	for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
		if (is_set(&before, keys[i]) && is_set(&after, keys[i]))
			add_name(list, mu_conf_keys[keys[i]].name);
	for (int word = 0; word < MU_CONF_WORDS; word++) {
		bool was_ignored =
		    mu_conf_words[word].kind == CONF_NEW_FLAG || word == MU_WORD_MpiParams_ports;

		if (was_ignored && mu_conf_word_given(&before, word) && mu_conf_word_given(&after, word))
			add_name(list, mu_conf_words[word].name);
	}
	if (mu_imex_channel_count(&before) && mu_imex_channel_count(&after))
		add_name(list, "SwitchType");
	if (has_cpu_bind(&before) && has_cpu_bind(&after))
		add_name(list, "CpuBind");
	if (has_consumed_licenses(st))
		add_name(list, "LastConsumed");
}

static bool has_named_topology(const Mu__Config *config)
{
	return config->topology_name || config->n_other_topology;
}

static bool has_same_switches(const Mu__Config *a, const Mu__Config *b)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf first = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf second = {0};

	for (size_t i = 0; i < a->n_topology; i++)
		mu_pb_pack(&a->topology[i]->base, &first);
	for (size_t i = 0; i < b->n_topology; i++)
		mu_pb_pack(&b->topology[i]->base, &second);
	return first.len == second.len && (!first.len || memcmp(first.data, second.data, first.len) == 0);
}

/* Below feature version 4, version 0.3.0 took the switches from topology.yaml and stored them without their name. */
static bool yaml_acts_already(const Mu__Config *active, const Mu__Config *next,
			      const Mu__Config *without_yaml)
{
	if (has_named_topology(active))
		return true;
	bool has_no_other_source = without_yaml && !without_yaml->n_topology;

	return active->n_topology && (has_no_other_source || has_same_switches(active, next));
}

static void take_topology(Mu__Config *config, const Mu__Config *from, struct mu_arena *arena)
{
	config->topology = from->topology;
	config->n_topology = from->n_topology;
	config->block_size = from->block_size;
	config->n_block_size = from->n_block_size;
	config->topology_name = NULL;
	config->n_other_topology = 0;
	/* topology.yaml has also replaced TopologyPlugin. */
	config->key = mu_arena_dup(arena, config->key, config->n_key * sizeof(Mu__KeyValue *));
	for (size_t i = 0; i < config->n_key; i++) {
		if (mu_conf_find_key(config->key[i]->key) != MU_KEY_TopologyPlugin)
			continue;
		config->key[i] = mu_arena_dup(arena, config->key[i], sizeof(Mu__KeyValue));
		config->key[i]->value = mu_arena_strdup(arena, mu_conf_text(from, MU_KEY_TopologyPlugin));
	}
}

static void keep_settings_of_0_2(const struct sch_state *st, Mu__Config *config,
				 const Mu__Config *without_yaml, struct mu_arena *arena, struct mu_buf *list)
{
	const Mu__Config *active = sch_config(st);

	list_kept_settings(st, config, list);
	if (has_named_topology(config) && !yaml_acts_already(active, config, without_yaml)) {
		add_name(list, "topology.yaml");
		take_topology(config, without_yaml ? without_yaml : active, arena);
	}
	if (list->len)
		SCH_SET(config, is_current, false);
}

/* Version 0.3.0 ignored these two as well. They act only in a configuration that has plan_options. */
static void keep_plan_options(const Mu__Config *active, Mu__Config *config, bool enabled, struct mu_buf *list)
{
	static const enum mu_conf_word words[] = {MU_WORD_SchedulerParameters_assoc_limit_stop,
						  MU_WORD_SchedulerParameters_bf_min_age_reserve};
	size_t listed = list->len;

	if (active->plan_options || enabled) {
		/* Commands of earlier versions do not know the field. */
		for (size_t i = 0; i < sizeof words / sizeof *words; i++)
			if (mu_conf_word_given(config, words[i]))
				SCH_SET(config, plan_options, true);
		return;
	}
	for (size_t i = 0; i < sizeof words / sizeof *words; i++)
		if (mu_conf_word_given(active, words[i]) && mu_conf_word_given(config, words[i]))
			add_name(list, mu_conf_words[words[i]].name);
	if (list->len > listed)
		SCH_SET(config, plan_options, false);
}

/* Version 0.3.0 ignored DisableRootJobs outside PartitionName lines. */
static void keep_root_jobs(const Mu__Config *active, Mu__Config *config, bool enabled, struct mu_buf *list)
{
	if (!mu_conf_DisableRootJobs(config))
		return;
	bool was_ignored = mu_conf_DisableRootJobs(active) && !active->disable_root_jobs;
	bool acts = !was_ignored || enabled;

	if (!acts)
		add_name(list, "DisableRootJobs");
	SCH_SET(config, disable_root_jobs, acts);
}

static bool names_rank_order(const Mu__Config *config)
{
	return mu_conf_TopologyParam_BlockAsNodeRank(config) ||
	       mu_conf_TopologyParam_SwitchAsNodeRank(config);
}

/* Version 0.3.0 ignored TopologyParam. */
static void keep_rank_order(const Mu__Config *active, Mu__Config *config, bool enabled, struct mu_buf *list)
{
	if (!names_rank_order(config))
		return;
	bool was_ignored = names_rank_order(active) && !active->ranks_by_topology;
	bool acts = !was_ignored || enabled;

	if (!acts)
		add_name(list, "TopologyParam");
	SCH_SET(config, ranks_by_topology, acts);
}

static bool has_dynamic_node_with_topology(const struct sch_state *st)
{
	for (uint32_t i = 0; i < st->node_count; i++) {
		const Mu__NodeRow *row = st->node[i]->row;

		if (row->flags & NODE_FLAG_DYNAMIC_NORM && mu_node_extra(row->conf, MU_NODE_EXTRA_Topology))
			return true;
	}
	return false;
}

/* Version 0.3.0 ignored Topology= in slurmd -Z --conf. */
static void keep_node_topology(const struct sch_state *st, Mu__Config *config, bool enabled,
			       struct mu_buf *list)
{
	if (!mu_conf_MaxNodeCount(config))
		return;
	bool was_ignored = !sch_config(st)->node_topology && has_dynamic_node_with_topology(st);
	bool acts = !was_ignored || enabled;

	if (!acts)
		add_name(list, "Topology of dynamic nodes");
	SCH_SET(config, node_topology, acts);
}

static void keep_restart_option(const struct sch_state *st, Mu__Config *config, bool enabled,
				struct mu_buf *list)
{
	if (!mu_conf_SlurmctldParameters_reconfig_on_restart(config))
		return;
	bool acts = enabled || sch_config_restart_option_acts(st, config);

	if (!acts)
		add_name(list, "reconfig_on_restart");
	SCH_SET(config, reconfig_on_restart, acts);
}

/* Version 0.3.0 read a partition's CPU limit of 0 as 1. */
static void keep_cpu_limits(Mu__Config *config, struct mu_arena *arena)
{
	config->partition = (Mu__PartitionConf **)mu_arena_dup(
	    arena, (const void *)config->partition, config->n_partition * sizeof(Mu__PartitionConf *));
	for (size_t i = 0; i < config->n_partition; i++) {
		Mu__PartitionConf *partition = mu_arena_dup(arena, config->partition[i], sizeof *partition);

		if (partition->has_max_cpus_node && !partition->max_cpus_node)
			partition->max_cpus_node = 1;
		if (partition->has_max_cpus_socket && !partition->max_cpus_socket)
			partition->max_cpus_socket = 1;
		config->partition[i] = partition;
	}
}

/* The default of version 0.1.0 was priority/basic, and a configuration does not tell a default from a choice. */
static void keep_basic_priority(const Mu__Config *active, Mu__Config *config, struct mu_buf *list)
{
	if (!sch__same(active->priority_type, "priority/basic") ||
	    sch__same(config->priority_type, "priority/basic"))
		return;
	config->priority_type = (char *)"priority/basic";
	add_name(list, "PriorityType=priority/multifactor (the default)");
}

const char *sch_keep_ignored_settings(const struct sch_state *st, uint32_t level, Mu__Config *config,
				      const Mu__Config *without_yaml, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	const Mu__Config *active = sch_config(st);

	if (!sch_founded(st))
		return NULL;
	bool enabled =
	    level >= SCH_LEVEL_ALL_SETTINGS || mu_conf_SlurmctldParameters_enable_ignored_settings(config);

	if (!config->extra) /* Commands before 0.6.0 do not send these keys, and must not remove them. */
		config->extra = active->extra;
	if (level < SCH_LEVEL_ZERO_VALUES)
		keep_cpu_limits(config, arena);
	if (mu_conf_is_current(active) || enabled) {
		/* Commands of 0.2.0 do not know the field, and must not turn the settings off. */
		if (!config->has_is_current)
			SCH_SET(config, is_current, true);
	} else {
		keep_settings_of_0_2(st, config, without_yaml, arena, &list);
	}
	if (level < SCH_LEVEL_DEFAULT_PRIORITY && !enabled)
		keep_basic_priority(active, config, &list);
	keep_plan_options(active, config, enabled, &list);
	keep_root_jobs(active, config, enabled, &list);
	keep_rank_order(active, config, enabled, &list);
	keep_node_topology(st, config, enabled, &list);
	keep_restart_option(st, config, enabled, &list);
	return list.len ? mu_arena_strdup(arena, (const char *)list.data) : NULL;
}

const char *sch_ignored_settings(const struct sch_state *st, struct mu_arena *arena)
{
	Mu__Config same = *sch_config(st);

	return sch_keep_ignored_settings(st, sch_level(st), &same, NULL, arena);
}
