/* proto/config/heartbeat.h: the interval of node heartbeats, on which agents and controllers agree. */
#ifndef PROTO_CONFIG_HEARTBEAT_H
#define PROTO_CONFIG_HEARTBEAT_H

#include "proto/schema/conf.pb-c.h"

/* MusterHeartbeat, or less if a node could not change its controller within SlurmdTimeout. */
static inline unsigned mu_conf_heartbeat_msec(const Mu__Config *config)
{
	unsigned msec = (config->heartbeat_sec ? config->heartbeat_sec : 10) * 1000;
	unsigned share_msec = config->slurmd_timeout_sec * 1000 / 6;

	return share_msec && share_msec < msec ? share_msec : msec;
}

#endif
