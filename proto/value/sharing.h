/* proto/value/sharing.h: Slurm's words for how a job asks to share its nodes. Pure. */
#ifndef PROTO_VALUE_SHARING_H
#define PROTO_VALUE_SHARING_H

#include "proto/schema/spec.pb-c.h"

/* NO, NODE, USER or TOPO. */
const char *mu_exclusive_name(const Mu__JobSpec *spec);

/* NO, USER, YES or OK. */
const char *mu_oversubscribe_name(const Mu__JobSpec *spec);

#endif
