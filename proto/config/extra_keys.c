/* proto/config/extra_keys.c: see extra_keys.h. */
#include "proto/config/extra_keys.h"

const char *mu_conf_extra(const Mu__Config *config, enum mu_conf_key key, uint32_t feature_version)
{
	uint32_t since = mu_conf_keys[key].since;

	if (!config || !config->extra || !since || feature_version < since)
		return NULL;
	Mu__Config extra = {.key = config->extra->key, .n_key = config->extra->n_key};

	return mu_conf_stored(&extra, key);
}

const char *mu_conf_extra_shown(const Mu__Config *config, enum mu_conf_key key)
{
	return mu_conf_extra(config, key, mu_conf_keys[key].since);
}
