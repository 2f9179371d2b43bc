/* proto/config/job_defaults.c: see job_defaults.h. */
#include "proto/config/job_defaults.h"

#include <string.h>
#include <strings.h>

static const char *value_of(Mu__KeyValue *const *list, size_t count, const char *key)
{
	for (size_t i = 0; i < count; i++)
		if (list[i]->key && strcasecmp(list[i]->key, key) == 0)
			return list[i]->value;
	return NULL;
}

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

uint64_t mu_job_default(const Mu__Config *g, const Mu__PartitionConf *c, const char *name)
{
	const char *own = value_of(c->extra, c->n_extra, name);
	uint64_t n = own ? digits(own) : in_list(value_of(c->extra, c->n_extra, "JobDefaults"), name);
	if (n)
		return n;
	own = value_of(g->key, g->n_key, name);
	return own && digits(own) ? digits(own) : in_list(value_of(g->key, g->n_key, "JobDefaults"), name);
}
