/* proto/value/limit_fields.h: the rows of limits.def as fields of Mu__Limits, and their values as sacctmgr reads them. */
#ifndef PROTO_VALUE_LIMIT_FIELDS_H
#define PROTO_VALUE_LIMIT_FIELDS_H

#include "proto/base/arena.h"
#include "proto/base/err.h"
#include "proto/schema/account.pb-c.h"

enum { MU_LIMIT_OF_A = 1, MU_LIMIT_OF_Q = 2, MU_LIMIT_OF_AQ = 3 }; /* association, QOS, both */
enum { MU_LIMIT_IS_COUNT, MU_LIMIT_IS_WALL, MU_LIMIT_IS_TRES };

struct mu_limit_field {
	const char *names; /* separated by spaces */
	unsigned owners, kind;
	size_t value, has; /* offsets of the field, and of its flag or count */
};
extern const struct mu_limit_field mu_limit_fields[]; /* in the order of limits.def */

#define MU_LIMIT_AT(Type, limits, offset) (*(Type *)((char *)(limits) + (offset)))

/* The limit of one of OWNERS with that name, in any case, or else the first that NAME abbreviates, as in sacctmgr.
 * NULL if there is none. */
const struct mu_limit_field *mu_limit_field_find(const char *name, unsigned owners);
/* Sets FIELD of LIMITS to TEXT; resources are added to those that it has. "-1" means no limit. */
int mu_limit_field_parse(const struct mu_limit_field *field, const char *text, struct mu_arena *arena,
			 Mu__Limits *limits, struct mu_err *err);

#endif
