/* proto/config/repair_settings.h: the settings of node tests and repairs; see muster-repair(7). Pure. */
#ifndef PROTO_CONFIG_REPAIR_SETTINGS_H
#define PROTO_CONFIG_REPAIR_SETTINGS_H

#include "proto/config/keys.h"

/* The texts are borrowed from the configuration. */
struct mu_repair_settings {
	const char *test;    /* NULL: there is none */
	const char *program; /* the repair; NULL: there is none, or it is a reboot */
	bool reboots;
	uint32_t test_nodes, percent;
	int64_t interval_sec; /* 0: no regular tests */
	int64_t timeout_sec;  /* a configuration with 0 is refused */
};

struct mu_repair_settings mu_repair_settings(const Mu__Config *config);

static inline bool mu_repair_is_configured(const struct mu_repair_settings *settings)
{
	return settings->program || settings->reboots;
}

#endif
