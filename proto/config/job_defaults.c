/* proto/config/job_defaults.c: see job_defaults.h. */
#include "proto/config/job_defaults.h"

#include <string.h>
#include <strings.h>

#include "proto/config/keys.h"

static uint64_t digits(const char *p)
{
	uint64_t n = 0;
	for (; *p >= '0' && *p <= '9' && n < UINT32_MAX; p++)
		n = n * 10 + (uint64_t)(*p - '0');
	return n < UINT32_MAX ? n : UINT32_MAX;
}

/* NAME=N of a list such as DefCpuPerGPU=4,DefMemPerGPU=1024. */
static uint64_t in_list(const char *list, const char *name)
{
	size_t len = strlen(name);
	for (const char *p = list; p && *p; p += strcspn(p, ","), p += *p == ',')
		if (strncasecmp(p, name, len) == 0 && p[len] == '=')
			return digits(p + len + 1);
	return 0;
}

uint64_t mu_job_default(const Mu__PartitionConf *c, enum mu_partition_extra key, uint64_t cluster_default)
{
	const char *own = mu_partition_extra(c, key);
	uint64_t n = own ? digits(own) : in_list(mu_partition_JobDefaults(c), mu_partition_extra_name(key));

	return n ? n : cluster_default;
}

uint64_t mu_cluster_job_default(const Mu__Config *g, enum mu_partition_extra key)
{
	const char *name = mu_partition_extra_name(key), *own = mu_conf_stored_by_name(g, name);

	return own && digits(own) ? digits(own) : in_list(mu_conf_stored(g, MU_KEY_JobDefaults), name);
}
