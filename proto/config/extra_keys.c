/* proto/config/extra_keys.c: see extra_keys.h. */
#include "proto/config/extra_keys.h"

#include <string.h>

static const char *stored_extra(const Mu__Config *config, enum mu_conf_key key)
{
	if (!config || !config->extra)
		return NULL;
	Mu__Config extra = {.key = config->extra->key, .n_key = config->extra->n_key};

	return mu_conf_stored(&extra, key);
}

const char *mu_conf_extra(const Mu__Config *config, enum mu_conf_key key)
{
	return mu_conf_keys[key].is_extra ? stored_extra(config, key) : NULL;
}

bool mu_conf_presence_matters(enum mu_conf_key key)
{
	return key == MU_KEY_MusterDrainPercent || key == MU_KEY_MusterDrainUserPercent ||
	       key == MU_KEY_TaskPlugin || key == MU_KEY_AccountingStoreFlags ||
	       key == MU_KEY_MusterKeepEnvironments;
}

/* Also with a value that reads as unset, such as task/none. */
static bool has_extra(const Mu__Config *config, enum mu_conf_key key)
{
	for (size_t i = 0; config && config->extra && i < config->extra->n_key; i++)
		if (mu_list_has(config->extra->key[i]->key, mu_conf_keys[key].name))
			return true;
	return false;
}

bool mu_conf_is_given(const Mu__Config *config, enum mu_conf_key key)
{
	return has_extra(config, key) || strcmp(mu_conf_text(config, key), mu_conf_text(NULL, key)) != 0;
}

bool mu_conf_purges_environments(const Mu__Config *config)
{
	return !mu_list_has(mu_conf_text(config, MU_KEY_AccountingStoreFlags), "job_env") &&
	       !mu_conf_is_given(config, MU_KEY_MusterKeepEnvironments);
}
