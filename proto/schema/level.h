/* proto/schema/level.h: the feature version (level) from which each rule holds.
 *
 * The names come from proto/schema/rules.def. Only code that applies events or reads stored data tests one, usually with
 * sch__since. */
#ifndef PROTO_SCHEMA_LEVEL_H
#define PROTO_SCHEMA_LEVEL_H

#include <stdint.h>

/* Each name has the feature version of its release, because the enumerator before it is one less than that. */
enum sch_level {
#define MU_RELEASE(version, ...) SCH__BEFORE_VERSION_##version = (version)-1,
#define MU_REPLAY(name, rule) name, name##__PREVIOUS = (name)-1,
#include "proto/schema/rules.def"
};

/* The lowest field number that the release with feature version LEVEL does not know, or UINT32_MAX. */
static inline uint32_t mu_first_unknown_field(uint32_t level)
{
	uint32_t first = UINT32_MAX;

#define MU_RELEASE(version, release, first_field)    \
	if (level < (version) && (first_field) != 0) \
		first = (first_field);
#include "proto/schema/rules.def"
	return first;
}

/* Feature version 4 has a range of fields only in JobSpec. */
enum { SCH_SPEC_LEVEL_4_FIELD = 600 };
/* The lowest supported level. A state that is not founded yet has level 0. */
enum { SCH_LEVEL_OF_FIRST_RELEASE = 2 };

#endif
