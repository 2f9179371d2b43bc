/* proto/value/spec_hints.h: the options that a JobSpec keeps as text, in its list of hints. Pure. */
#ifndef PROTO_VALUE_SPEC_HINTS_H
#define PROTO_VALUE_SPEC_HINTS_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/schema/spec.pb-c.h"

enum { MU_SEGMENT_MAX = 65534 };

/* The value of the option NAME; NULL if it was not given. */
const char *mu_spec_hint(const Mu__JobSpec *spec, const char *name);

/* Whether that value is a comma-separated list with WORD in it, in any letter case. */
bool mu_spec_hint_has(const Mu__JobSpec *spec, const char *name, const char *word);

/* The value of --segment; 0 if there is none, or it is not a number from 1 to MU_SEGMENT_MAX. */
uint32_t mu_spec_segment(const Mu__JobSpec *spec);

#endif
