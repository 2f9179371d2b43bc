/* proto/value/bare_gres.h: the resources that --gres has named without a count, as in --gres=gpu. They count as one, and
 * are shown as they were written. Pure. */
#ifndef PROTO_VALUE_BARE_GRES_H
#define PROTO_VALUE_BARE_GRES_H

#include <stdbool.h>

#include "proto/base/arena.h"
#include "proto/schema/spec.pb-c.h"

/* Notes which items of LIST, from which spec->gres was just parsed, have no count. NULL stands for none. */
void mu_bare_gres_note(Mu__JobSpec *spec, const char *list, struct mu_arena *arena);

/* Whether GRES, an item of spec->gres, is shown without its count. */
bool mu_gres_is_bare(const Mu__JobSpec *spec, const Mu__GresAsk *gres);

#endif
