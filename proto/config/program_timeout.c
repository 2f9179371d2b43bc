/* proto/config/program_timeout.c: see program_timeout.h. */
#include "proto/config/program_timeout.h"

#include <stdlib.h>

#include "proto/config/extra_keys.h"

enum { NO_LIMIT_SEC = 65534 }; /* what Slurm shows for an unset limit */

static int64_t as_limit(int64_t sec)
{
	return sec > 0 && sec < NO_LIMIT_SEC ? sec : -1;
}

int64_t mu_health_check_timeout_sec(const Mu__Config *config)
{
	const char *text = mu_conf_extra(config, MU_KEY_HealthCheckTimeout);
	int64_t sec = text ? strtoll(text, NULL, 10) : 0;

	return sec > 0 && sec < NO_LIMIT_SEC ? sec : mu_conf_number(NULL, MU_KEY_HealthCheckTimeout);
}

int64_t mu_program_timeout_sec(const Mu__Config *config)
{
	return as_limit(mu_conf_PrologEpilogTimeout(config));
}

static int64_t timeout_sec(const Mu__Config *config, enum mu_conf_key key)
{
	const char *own = mu_conf_extra(config, key);

	return own ? as_limit(strtoll(own, NULL, 10)) : mu_program_timeout_sec(config);
}

static const char *timeout_key(const Mu__Config *config, enum mu_conf_key key)
{
	if (!mu_conf_extra(config, key))
		key = MU_KEY_PrologEpilogTimeout;
	return mu_conf_keys[key].name;
}

int64_t mu_prolog_timeout_sec(const Mu__Config *config)
{
	return timeout_sec(config, MU_KEY_PrologTimeout);
}

int64_t mu_epilog_timeout_sec(const Mu__Config *config)
{
	return timeout_sec(config, MU_KEY_EpilogTimeout);
}

const char *mu_prolog_timeout_key(const Mu__Config *config)
{
	return timeout_key(config, MU_KEY_PrologTimeout);
}

const char *mu_epilog_timeout_key(const Mu__Config *config)
{
	return timeout_key(config, MU_KEY_EpilogTimeout);
}
