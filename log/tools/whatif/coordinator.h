/* log/tools/whatif/coordinator.h: what a coordinator, who is no operator, may ask of `muster whatif`. */
#ifndef LOG_TOOLS_WHATIF_COORDINATOR_H
#define LOG_TOOLS_WHATIF_COORDINATOR_H

#include "log/tools/whatif/whatif.h"

/* If the controller runs this process for a coordinator: loads that user's rights, limits the report of RULES to them,
 * and refuses changes to anything but the user's accounts. RIGHTS needs query_rights_done in any case.
 * 0, MU_EPERM or a database error. */
int coordinator_restrict(struct view *v, struct whatif_rules *rules, struct mu_arena *arena,
			 struct query_rights *rights, struct mu_err *err);

#endif
