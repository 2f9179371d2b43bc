/* proto/value/spec_hints.h: the options that a JobSpec keeps as they were written, to be shown or exported. Pure.
 *
 * Some hints also have a field that controllers and agents act on. Specs that were stored by releases up to 0.2.0 lack
 * those fields, so each spec passes through mu_spec_from_hints before they are read. */
#ifndef PROTO_VALUE_SPEC_HINTS_H
#define PROTO_VALUE_SPEC_HINTS_H

#include <stdbool.h>

#include "proto/base/arena.h"
#include "proto/schema/spec.pb-c.h"

enum { MU_SEGMENT_MAX = 65534 };

/* The value of the option NAME; NULL if it was not given. */
const char *mu_spec_hint(const Mu__JobSpec *spec, const char *name);

/* Sets the hint and its field, if it has one; a NULL VALUE removes both. NAME and VALUE are borrowed. */
void mu_spec_hint_set(Mu__JobSpec *spec, const char *name, const char *value, struct mu_arena *arena);

/* A shallow copy of SPEC, with the fields that its hints stand for. Do not store it in the cluster state. */
Mu__JobSpec mu_spec_from_hints(const Mu__JobSpec *spec);

#endif
