/* proto/config/imex.h: the settings of SwitchType=switch/nvidia_imex. */
#ifndef PROTO_CONFIG_IMEX_H
#define PROTO_CONFIG_IMEX_H

#include <string.h>

#include "proto/config/conf.h"

enum { MU_IMEX_CHANNELS_MAX = 65536 };

/* 0 if channels are not managed. */
static inline uint32_t mu_imex_channel_count(const Mu__Config *config)
{
	if (!mu_conf_is_current(config) || strcmp(mu_conf_SwitchType(config), "switch/nvidia_imex") != 0)
		return 0;
	int64_t count = mu_conf_SwitchParameters_imex_channel_count(config);

	return count >= 0 && count < MU_IMEX_CHANNELS_MAX ? (uint32_t)count : MU_IMEX_CHANNELS_MAX;
}

#endif
