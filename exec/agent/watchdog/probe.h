/* exec/agent/watchdog/probe.h: one round of questions to the controllers and the witnesses. For one thread. */
#ifndef EXEC_AGENT_WATCHDOG_PROBE_H
#define EXEC_AGENT_WATCHDOG_PROBE_H

#include <stdbool.h>

#include "proto/schema/wire.pb-c.h"

struct probe_targets {
	const char *node; /* this one */
	const Mu__Witnesses *witnesses;
};

enum probe_names { PROBE_ALL_NAMES, PROBE_MISSING_NAMES };

/* Looks up the addresses, and keeps the former one of a name that fails. The name service may fail with the
 * controllers, so call this ahead. It may block for long. Returns whether all names have an address. */
bool probe_look_up(const struct probe_targets *targets, enum probe_names names);

/* Whether the answers show an outage (proto/value/freeze_rule.h). Waits for them until DEADLINE_USEC on
 * CLOCK_MONOTONIC. It never asks the name service. */
bool probe_finds_outage(const struct probe_targets *targets, int64_t deadline_usec);

#endif
