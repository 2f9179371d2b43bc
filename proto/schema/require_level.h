/* proto/schema/require_level.h: the refusal of stored data whose feature version no release had. Pure. */
#ifndef PROTO_SCHEMA_REQUIRE_LEVEL_H
#define PROTO_SCHEMA_REQUIRE_LEVEL_H

#include <stdint.h>

#include "proto/base/err.h"
#include "proto/schema/level.h"

/* Returns MU_EVERSION for a feature version that no release had, whose rules this program lacks, and otherwise 0.
 * Level 0 passes: it is that of a state before its founding event. */
static inline int mu_refuse_unreleased_level(uint32_t level, struct mu_err *err)
{
	if (level == 0 || level >= SCH_LEVEL_OF_FIRST_RELEASE)
		return 0;
	return mu_fail(err, MU_EVERSION,
		       "the cluster was created with feature version %u by a development build from before "
		       "Muster 0.1.0; "
		       "read its data with Muster 0.4.0, or create a new cluster",
		       level);
}

#endif
