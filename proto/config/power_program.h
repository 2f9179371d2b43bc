/* proto/config/power_program.h: the programs of power saving and reboots. */
#ifndef PROTO_CONFIG_POWER_PROGRAM_H
#define PROTO_CONFIG_POWER_PROGRAM_H

#include "proto/config/keys.h"
#include "proto/value/power.h"

/* The configuration key of one of the MU_POWER_RUN bits. */
static inline enum mu_conf_key mu_power_program_key(uint32_t program)
{
	switch (program) {
	case MU_POWER_RUN_RESUME:
		return MU_KEY_ResumeProgram;
	case MU_POWER_RUN_SUSPEND:
		return MU_KEY_SuspendProgram;
	case MU_POWER_RUN_RESUME_FAIL:
		return MU_KEY_ResumeFailProgram;
	default:
		return MU_KEY_RebootProgram;
	}
}

#endif
