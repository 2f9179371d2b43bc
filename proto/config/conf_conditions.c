/* proto/config/conf_conditions.c: see conf_conditions.h. */
#include "proto/config/conf_conditions.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proto/config/keys.h"

/* slurm.conf(5): the partition's value counts only if the cluster's is one of these too. */
bool conf__changes_allocation_unit(const Mu__Config *config, const char *value)
{
	static const char *const units[] = {"CR_Core", "CR_Core_Memory", "CR_Socket", "CR_Socket_Memory"};

	for (size_t i = 0; i < sizeof units / sizeof *units; i++)
		if (mu_list_has(mu_conf_SelectTypeParameters(config), units[i]))
			return !mu_list_has(value, units[i]);
	return false;
}

bool conf__has_node_programs(const Mu__Config *config, const char *value)
{
	return *mu_conf_Prolog(config) || *mu_conf_Epilog(config);
}

bool conf__has_plugins_and_containers(const Mu__Config *config, const char *value)
{
	return mu_conf_MusterSpank(config) && *mu_conf_JobContainerType(config);
}

bool conf__is_above_zero(const Mu__Config *config, const char *value)
{
	return strtol(value, NULL, 10) > 0;
}

bool conf__lowers_frequency(const Mu__Config *config, const char *value)
{
	static const char *const highest[] = {"high", "memory=high", "high,memory=high", "memory=high,high"};

	for (size_t i = 0; i < sizeof highest / sizeof *highest; i++)
		if (strcasecmp(value, highest[i]) == 0)
			return false;
	return true;
}

bool conf__preempts(const Mu__Config *config, const char *value)
{
	return *mu_conf_PreemptType(config);
}

bool conf__reserves_cores(const Mu__Config *config, const char *value)
{
	for (size_t i = 0; i < config->n_node; i++)
		if (config->node[i]->core_spec_count)
			return true;
	return false;
}

bool conf__saves_power(const Mu__Config *config, const char *value)
{
	return *mu_conf_SuspendProgram(config);
}

bool conf__turns_off_backfill(const Mu__Config *config, const char *value)
{
	const char *equals = strchr(value, '=');

	return equals && strcmp(equals + 1, "-1") == 0 &&
	       mu_list_has(mu_conf_SchedulerType(config), "sched/backfill");
}

bool conf__weighs_fair_share(const Mu__Config *config, const char *value)
{
	return mu_list_has(mu_conf_PriorityType(config), "priority/multifactor") &&
	       mu_conf_PriorityWeightFairshare(config) > 0;
}
