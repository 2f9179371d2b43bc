/* log/ctld/site/triggers.h: the leader's part of strigger. Core thread.
 *
 * A run is logged first and started when the entry is committed, by the leader that proposed it. So a program never
 * runs twice for an event, and does not run at all if that leader fails between the two steps. */
#ifndef LOG_CTLD_SITE_TRIGGERS_H
#define LOG_CTLD_SITE_TRIGGERS_H

#include "log/ctld/runtime/ctld.h"

/* Before a TriggerSet or TriggerClear is admitted: checks that its author may do that, and fills in privileged. */
int ctl_triggers_authorize(struct ctl *c, Mu__Event *event, struct mu_err *err);
/* Logs the triggers that are due, and the state of the controllers if a trigger waits for that. */
void ctl_triggers_housekeeping(struct ctl *c);
/* Starts the programs of the entry at POS, whose changes are in C->changes. */
void ctl_triggers_committed(struct ctl *c, uint64_t pos);

#endif
