/* sched/config_source.h: whether a controller's own file may replace the active configuration. Pure.
 *
 * Configuration management changes the files of the controllers one after another, and reloads or restarts each. So a
 * controller may offer a file that is older than the active configuration, and must not bring that file back.
 *
 * A file is out of date for a restart if it was written before the active configuration was applied. It is also out
 * of date if its content was active earlier, as in a container that is created again from an old template. The
 * exception is the very file from which the active configuration came: someone has changed it back.
 *
 * A reload is an explicit request, so it refuses only a file that is both unchanged and was active earlier. */
#ifndef SCHED_CONFIG_SOURCE_H
#define SCHED_CONFIG_SOURCE_H

#include "proto/schema/wire.pb-c.h"
#include "sched/sched.h"

enum sch_config_verdict { SCH_CONFIG_APPLY, SCH_CONFIG_UNCHANGED, SCH_CONFIG_OUT_OF_DATE };

/* Judges SET, the event that was made from the request ASK. */
enum sch_config_verdict sch_config_judge(const struct sch_state *st, const Mu__ReconfigureAsk *ask,
					 const Mu__ConfigSet *set);

#endif
