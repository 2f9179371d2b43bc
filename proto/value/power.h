/* proto/value/power.h: the power state of a node, for all readers of NodeRow. */
#ifndef PROTO_VALUE_POWER_H
#define PROTO_VALUE_POWER_H

#include "proto/value/states.h"

enum {
	/* NodeRow.flags with which a node is not expected to answer. At most one is set. */
	MU_NODE_OFF = NODE_FLAG_POWERED_DOWN | NODE_FLAG_POWERING_UP | NODE_FLAG_POWERING_DOWN |
		      NODE_FLAG_REBOOT_ISSUED,
	/* Requests that wait for the node to become idle, or for a rate limit. */
	MU_NODE_POWER_REQUESTS = NODE_FLAG_POWER_UP | NODE_FLAG_POWER_DOWN | NODE_FLAG_REBOOT,
};

#define MU_SUSPEND_EXC_STATES                                                                       \
	"CLOUD,DOWN,DRAIN,DYNAMIC_FUTURE,DYNAMIC_NORM,FAIL,INVALID_REG,MAINTENANCE,NOT_RESPONDING," \
	"PERFCTRS,PLANNED,RESERVED"

/* Bits of NodeRow.power_marks. The numbers are stored. */
enum mu_power_mark {
	/* The leader is to run this program for the node. */
	MU_POWER_RUN_RESUME = 1 << 0,
	MU_POWER_RUN_SUSPEND = 1 << 1,
	MU_POWER_RUN_RESUME_FAIL = 1 << 2,
	MU_POWER_RUN_REBOOT = 1 << 3,
	MU_POWER_RUN_ANY = (1 << 4) - 1,

	MU_POWER_DRAINED = 1 << 4,	  /* the drain is that of an ASAP request, and ends with it */
	MU_POWER_FORCED = 1 << 5,	  /* POWER_DOWN_FORCE has ended its jobs */
	MU_POWER_SUSPEND_FAILED = 1 << 6, /* so it may still be running */
	MU_POWER_JOB_REBOOT = 1 << 7,	  /* a job with --reboot waits for a reboot that is not issued yet */
	MU_POWER_REBOOTING = 1 << 8,	  /* a reboot was issued, for an operator or for a job */
	MU_POWER_AGENT_REBOOTS = 1 << 9,  /* the node's agent runs RebootProgram */
	MU_POWER_STAYS_DOWN = 1 << 10,	  /* it is down for another reason than its reboot */
	MU_POWER_DOWN_ON_IDLE = 1 << 11,  /* only PowerDownOnIdle asks for POWER_DOWN */
};

#endif
