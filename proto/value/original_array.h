/* proto/value/original_array.h: the array to which a task belonged before it was submitted again. Pure.
 *
 * Scripts divide their work by the size of their array, and name files after its ID. So a task that muster rerun or
 * muster undo puts into a new array must see the old values. */
#ifndef PROTO_VALUE_ORIGINAL_ARRAY_H
#define PROTO_VALUE_ORIGINAL_ARRAY_H

#include "proto/base/arena.h"
#include "proto/schema/spec.pb-c.h"

/* The array ID that the script of a task of ARRAY sees. A user can forge it, so it must not reach a privileged program. */
uint32_t mu_original_array(const Mu__JobSpec *spec, uint32_t array);

/* Notes the ID and the indexes of ARRAY in SPEC, which is a copy of its spec, and expands %A in the file names. If ARRAY
 * has an original itself, that one stays. New values are in ARENA. */
void mu_original_array_keep(Mu__JobSpec *spec, uint32_t array, struct mu_arena *arena);

#endif
