/* proto/schema/require_level.h: the refusal of a request that needs a later feature version. Pure. */
#ifndef PROTO_SCHEMA_REQUIRE_LEVEL_H
#define PROTO_SCHEMA_REQUIRE_LEVEL_H

#include <stdint.h>

#include "proto/base/err.h"

/* Returns 0 if the cluster's feature version CURRENT is at least NEEDED, and otherwise MU_EINVAL with a
 * message that begins with WHAT. The cluster state stores that message with some answers, so its wording is
 * fixed. */
static inline int mu_require_level(uint32_t current, uint32_t needed, const char *what, struct mu_err *err)
{
	if (current >= needed)
		return 0;
	return mu_fail(err, MU_EINVAL, "%s needs feature version %u; upgrade all controllers", what, needed);
}

#endif
