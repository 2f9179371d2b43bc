/* proto/config/heartbeat.h: the interval of node heartbeats, on which agents and controllers agree. */
#ifndef PROTO_CONFIG_HEARTBEAT_H
#define PROTO_CONFIG_HEARTBEAT_H

#include "proto/config/keys.h"

/* MusterHeartbeat, or less if a node could not change its controller within SlurmdTimeout. */
static inline unsigned mu_conf_heartbeat_msec(const Mu__Config *config)
{
	unsigned msec =
	    (config->heartbeat_sec ? config->heartbeat_sec : (unsigned)mu_conf_MusterHeartbeat(NULL)) * 1000;
	unsigned share_msec = config->slurmd_timeout_sec * 1000 / 6;

	return share_msec && share_msec < msec ? share_msec : msec;
}

#endif
