/* proto/value/inherit.h: limits that an association has from above where it sets none: those whose names begin with
 * Max. Limits of a group are not handed down: they hold where they stand. Pure. */
#ifndef PROTO_INHERIT_H
#define PROTO_INHERIT_H

#include <stdbool.h>

#include "proto/schema/account.pb-c.h"
#include "proto/base/arena.h"

/* OWN (may be NULL) with what it has from ABOVE. In the arena; parts of both are borrowed. */
Mu__Limits *mu_limits_inherit(const Mu__Limits *own, const Mu__Limits *above, struct mu_arena *arena);
/* Does OWN allow more than it would have from ABOVE? */
bool mu_limits_exceed(const Mu__Limits *own, const Mu__Limits *above);
/* Whether CHANGE gives a higher value to a Max or Grp limit that OLD has. */
bool mu_limits_raise(const Mu__Limits *change, const Mu__Limits *old);
/* Whether CHANGE clears such a limit. */
bool mu_limits_remove(const Mu__Limits *change, const Mu__Limits *old);
/* Whether LIMITS have a Max or Grp limit. */
bool mu_limits_restrict(const Mu__Limits *limits);
/* The QOS list BASE after the additions ("+name") and removals ("-name") of DELTA. In the arena; names are borrowed. */
char **mu_qos_list_apply(char *const *base, size_t base_count, char *const *delta, size_t delta_count,
			 struct mu_arena *arena, size_t *ret_count);
/* How many licenses CLUSTER gets of the resource R; false if it has no share. */
bool mu_resource_total(const Mu__ResourceRecord *r, const char *cluster, uint32_t *ret_count);

#endif
