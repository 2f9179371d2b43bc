/* proto/config/conf_fields.c: see conf_fields.h. */
#include "proto/config/conf_fields.h"

#include "proto/config/keys.h"

uint32_t mu_config_slurmd_timeout_sec(const Mu__Config *config)
{
	return config->has_slurmd_timeout_sec ? config->slurmd_timeout_sec
					      : (uint32_t)mu_conf_SlurmdTimeout(NULL);
}

uint32_t mu_config_min_job_age_sec(const Mu__Config *config)
{
	return config->has_min_job_age_sec ? config->min_job_age_sec : (uint32_t)mu_conf_MinJobAge(NULL);
}

uint32_t mu_config_kill_wait_sec(const Mu__Config *config)
{
	return config->has_kill_wait_sec ? config->kill_wait_sec : (uint32_t)mu_conf_KillWait(NULL);
}

uint32_t mu_config_max_array_size(const Mu__Config *config)
{
	return config->has_max_array_size ? config->max_array_size : (uint32_t)mu_conf_MaxArraySize(NULL);
}

uint32_t mu_config_max_batch_requeue(const Mu__Config *config)
{
	return config->has_max_batch_requeue ? config->max_batch_requeue
					     : (uint32_t)mu_conf_MaxBatchRequeue(NULL);
}

uint32_t mu_config_max_step_count(const Mu__Config *config)
{
	return config->max_step_count ? config->max_step_count : (uint32_t)mu_conf_MaxStepCount(NULL);
}

uint32_t mu_config_unkillable_timeout_sec(const Mu__Config *config)
{
	return config->unkillable_timeout_sec ? config->unkillable_timeout_sec
					      : (uint32_t)mu_conf_UnkillableStepTimeout(NULL);
}

uint32_t mu_config_heartbeat_sec(const Mu__Config *config)
{
	return config->heartbeat_sec ? config->heartbeat_sec : (uint32_t)mu_conf_MusterHeartbeat(NULL);
}

unsigned mu_conf_heartbeat_msec(const Mu__Config *config)
{
	unsigned msec = mu_config_heartbeat_sec(config) * 1000;
	unsigned share_msec = config->slurmd_timeout_sec * 1000 / 6;

	return share_msec && share_msec < msec ? share_msec : msec;
}

static bool set_mark(protobuf_c_boolean *has, protobuf_c_boolean *mark, bool is_needed)
{
	if (!is_needed || *mark)
		return false;
	*has = true;
	*mark = true;
	return true;
}

#define SET_MARK(name, is_needed) set_mark(&config->has_##name, &config->name, is_needed)

bool mu_config_enable_all_settings(Mu__Config *config)
{
	bool plans = mu_conf_SchedulerParameters_assoc_limit_stop(config) ||
		     mu_conf_SchedulerParameters_bf_min_age_reserve(config);
	bool ranks =
	    mu_conf_TopologyParam_BlockAsNodeRank(config) || mu_conf_TopologyParam_SwitchAsNodeRank(config);
	bool changed = SET_MARK(is_current, true);

	changed |= SET_MARK(plan_options, plans);
	changed |= SET_MARK(ranks_by_topology, ranks);
	changed |= SET_MARK(node_topology, mu_conf_MaxNodeCount(config));
	changed |= SET_MARK(reconfig_on_restart, mu_conf_SlurmctldParameters_reconfig_on_restart(config));
	changed |= SET_MARK(disable_root_jobs, mu_conf_DisableRootJobs(config));
	return changed;
}

Mu__Config *mu_config_without_removed_keys(const Mu__Config *config, struct mu_arena *arena)
{
	Mu__Config *copy = mu_arena_dup(arena, config, sizeof *config);

	copy->key = (Mu__KeyValue **)mu_arena_alloc(arena, (config->n_key + 1) * sizeof(Mu__KeyValue *));
	copy->n_key = 0;
	for (size_t i = 0; i < config->n_key; i++) {
		const char *name = config->key[i]->key;
		int row = name ? mu_conf_find_key(name) : -1;

		if (row < 0 || mu_conf_keys[row].use != CONF_GONE)
			copy->key[copy->n_key++] = config->key[i];
	}
	return copy;
}

void mu_config_complete(Mu__Config *config, const Mu__Config *active)
{
	(void)mu_config_enable_all_settings(config);
	if (!config->extra && active)
		config->extra = active->extra;
}
