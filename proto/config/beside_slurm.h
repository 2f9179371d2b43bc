/* proto/config/beside_slurm.h: MusterBesideSlurm. Pure. */
#ifndef PROTO_CONFIG_BESIDE_SLURM_H
#define PROTO_CONFIG_BESIDE_SLURM_H

#include <string.h>

#include "proto/config/extra_keys.h"

static inline bool mu_conf_is_beside_slurm(const Mu__Config *config)
{
	const char *value = mu_conf_extra(config, MU_KEY_MusterBesideSlurm);

	return value && strcmp(value, "yes") == 0;
}

/* Whether ID, if the cluster has no unfinished job with it, may be that of a job in a Slurm beside the cluster. */
static inline bool mu_conf_is_slurm_job_id(const Mu__Config *config, uint32_t id)
{
	return mu_conf_is_beside_slurm(config) && id < config->first_job_id;
}

#endif
