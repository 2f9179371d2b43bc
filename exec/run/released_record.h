/* exec/run/released_record.h: derives a run's phase from the flags that agents up to 0.5.0 keep instead. Pure.
 *
 * Such an agent ignores the phase, but writes it back unchanged. After going back and upgrading again, a record can
 * therefore have flags that are ahead of its phase. */
#ifndef EXEC_RUN_RELEASED_RECORD_H
#define EXEC_RUN_RELEASED_RECORD_H

#include <stdbool.h>

#include "exec/common/shepherd.pb-c.h"

/* Makes any RECORD with an order and a spec fit for run_next. One that this release has written stays as it is.
 * HAS_STEPS and HAS_CGROUP say what exists of the run. */
void run_record_upgrade(Mu__AttemptRecord *record, bool has_steps, bool has_cgroup);

#endif
