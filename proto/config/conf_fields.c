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
