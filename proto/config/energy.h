/* proto/config/energy.h: the setting that turns on energy accounting. */
#ifndef PROTO_CONFIG_ENERGY_H
#define PROTO_CONFIG_ENERGY_H

#include "proto/config/keys.h"

static inline bool mu_conf_gathers_energy(const Mu__Config *config)
{
	return mu_list_has(mu_conf_AcctGatherEnergyType(config), "acct_gather_energy/gpu");
}

#endif
