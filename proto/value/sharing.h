/* proto/value/sharing.h: Slurm's words for how a job shares its nodes. Pure.
 * WHOLE_NODES says that its partition allocates only whole nodes. */
#ifndef PROTO_VALUE_SHARING_H
#define PROTO_VALUE_SHARING_H

#include <stdbool.h>

#include "proto/schema/spec.pb-c.h"

/* NO, NODE, USER or TOPO. */
const char *mu_exclusive_name(const Mu__JobSpec *spec, bool whole_nodes);

/* NO, USER, YES or OK. */
const char *mu_oversubscribe_name(const Mu__JobSpec *spec, bool whole_nodes);

#endif
