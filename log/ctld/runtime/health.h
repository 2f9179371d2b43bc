/* log/ctld/runtime/health.h: the conditions that this controller reports. The log, ping, muster doctor, /readyz, the
 * web page and the metrics all read this one set. Any thread may call these functions. */
#ifndef LOG_CTLD_RUNTIME_HEALTH_H
#define LOG_CTLD_RUNTIME_HEALTH_H

#include <stdbool.h>

#include "proto/base/arena.h"
#include "proto/schema/wire.pb-c.h"

enum ctl_health {
#define MU_HEALTH(NAME, name, severity, remedy) MU_HEALTH_##NAME,
#include "log/ctld/runtime/health.def"
#undef MU_HEALTH
	MU_HEALTH_COUNT
};

/* Raises a condition, or replaces its text. Only the first call is logged. Anyone can read the text, so it must not
 * contain users' data. It is shown after "controller NAME: ", and has no final period. */
void ctl_health_raise(enum ctl_health condition, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* The same for a fault that every new cluster has at first. It is not logged as an error. */
void ctl_health_raise_expected(enum ctl_health condition, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Cheap if the condition is not raised. */
void ctl_health_clear(enum ctl_health condition);
bool ctl_health_is_raised(enum ctl_health condition);
const char *ctl_health_name(enum ctl_health condition);
/* Whether it is more than a warning. */
bool ctl_health_is_fault(enum ctl_health condition);

/* The core thread calls this on every turn. THREAD_STALLED counts as raised when it has not for a few seconds. */
void ctl_health_core_runs(void);

/* False while a condition of severity UNAVAILABLE is raised. */
bool ctl_health_available(void);
/* The text of the first such condition, or NULL. */
const char *ctl_health_why_unavailable(struct mu_arena *arena);

/* Lists the raised conditions as those of CONTROLLER, and returns their number. */
size_t ctl_health_list(const char *controller, struct mu_arena *arena,
		       Mu__HealthProblem *ret[MU_HEALTH_COUNT]);

#endif
