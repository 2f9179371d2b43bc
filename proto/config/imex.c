/* proto/config/imex.c: see imex.h. */
#include "proto/config/imex.h"

#include <string.h>

uint32_t mu_imex_channel_count(const Mu__Config *config)
{
	if (!mu_conf_is_current(config) || strcmp(mu_conf_SwitchType(config), "switch/nvidia_imex") != 0)
		return 0;
	int64_t count = mu_conf_SwitchParameters_imex_channel_count(config);

	return count >= 0 && count < MU_IMEX_CHANNELS_MAX ? (uint32_t)count : MU_IMEX_CHANNELS_MAX;
}
