/* proto/config/imex.h: the settings of SwitchType=switch/nvidia_imex. */
#ifndef PROTO_CONFIG_IMEX_H
#define PROTO_CONFIG_IMEX_H

#include "proto/config/conf.h"

enum { MU_IMEX_CHANNELS_MAX = 65536 };

/* 0 if channels are not managed. */
uint32_t mu_imex_channel_count(const Mu__Config *config);

#endif
