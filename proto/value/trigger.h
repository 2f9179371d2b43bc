/* proto/value/trigger.h: the events for which strigger can set a trigger. The bits are stored in the log. */
#ifndef PROTO_VALUE_TRIGGER_H
#define PROTO_VALUE_TRIGGER_H

#include <stdint.h>

/* The identifier, its bit, and the name that is both the option and the TYPE column. */
#define MU_TRIGGER_TYPES(X)                                         \
	X(DOWN, 0, down)                                            \
	X(UP, 1, up)                                                \
	X(DRAINED, 2, drained)                                      \
	X(DRAINING, 3, draining)                                    \
	X(FAIL, 4, fail)                                            \
	X(RESUME, 5, resume)                                        \
	X(IDLE, 6, idle)                                            \
	X(RECONFIG, 7, reconfig)                                    \
	X(TIME, 8, time)                                            \
	X(FINI, 9, fini)                                            \
	X(PRIMARY_FAILURE, 10, primary_slurmctld_failure)           \
	X(PRIMARY_RESUMED, 11, primary_slurmctld_resumed_operation) \
	X(PRIMARY_CONTROL, 12, primary_slurmctld_resumed_control)   \
	X(BACKUP_FAILURE, 13, backup_slurmctld_failure)             \
	X(BACKUP_RESUMED, 14, backup_slurmctld_resumed_operation)   \
	X(BACKUP_CONTROL, 15, backup_slurmctld_assumed_control)

enum mu_trigger_type {
#define MU_TRIGGER_BIT(NAME, bit, name) MU_TRIGGER_##NAME = 1 << (bit),
	MU_TRIGGER_TYPES(MU_TRIGGER_BIT)
#undef MU_TRIGGER_BIT
	    MU_TRIGGERS_OF_NODES = MU_TRIGGER_DOWN | MU_TRIGGER_UP | MU_TRIGGER_DRAINED |
				   MU_TRIGGER_DRAINING | MU_TRIGGER_FAIL | MU_TRIGGER_RESUME,
	MU_TRIGGERS_OF_JOBS = MU_TRIGGER_TIME | MU_TRIGGER_FINI,
	MU_TRIGGERS_OF_CONTROLLERS = MU_TRIGGER_PRIMARY_FAILURE | MU_TRIGGER_PRIMARY_RESUMED |
				     MU_TRIGGER_PRIMARY_CONTROL | MU_TRIGGER_BACKUP_FAILURE |
				     MU_TRIGGER_BACKUP_RESUMED | MU_TRIGGER_BACKUP_CONTROL,
	MU_TRIGGERS_ALL = MU_TRIGGERS_OF_NODES | MU_TRIGGER_IDLE | MU_TRIGGER_RECONFIG | MU_TRIGGERS_OF_JOBS |
			  MU_TRIGGERS_OF_CONTROLLERS
};

enum { MU_TRIGGER_OFFSET_MAX_SEC = 32000 };

/* The name of a single type. As in Slurm, a combination is "unknown". */
static inline const char *mu_trigger_name(uint32_t type)
{
	switch (type) {
#define MU_TRIGGER_NAME(NAME, bit, name) \
	case MU_TRIGGER_##NAME:          \
		return #name;
		MU_TRIGGER_TYPES(MU_TRIGGER_NAME)
#undef MU_TRIGGER_NAME
	default:
		return "unknown";
	}
}

#endif
