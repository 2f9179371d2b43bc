/* log/ctld/policy/release_changes.h: tells an administrator which rows of rules.def concern a cluster. */
#ifndef LOG_CTLD_POLICY_RELEASE_CHANGES_H
#define LOG_CTLD_POLICY_RELEASE_CHANGES_H

#include <stdbool.h>
#include <stdio.h>

#include "proto/base/arena.h"
#include "proto/schema/wire.pb-c.h"

/* What the conditions of the rows read. Those of the immediate changes read only the configuration. */
struct release_facts {
	const Mu__Config *config;
	const Mu__Config *file;	      /* from which CONFIG came, as this release reads it */
	const char *ignored_settings; /* as sch_ignored_settings gives them */
	bool has_delegated_rights;
	bool has_other_host_names, has_wrong_munge_keys, ignores_disabled_cgroups; /* on any node */
};

/* The release that creates clusters with FEATURE_VERSION, such as "0.3.0". */
const char *release_of_feature_version(uint32_t feature_version);

/* Sets the changes of PLAN, in ARENA, to those that adoption brings to a cluster with FEATURE_VERSION. */
void release_changes_list_adopted(const struct release_facts *facts, uint32_t feature_version,
				  struct mu_arena *arena, Mu__Adoption *plan);

/* Reads the feature version from the StateSaveLocation of controller NAME (NULL: the one on this host), which may be
 * running. If it is that of an earlier release, prints to OUT the changes that act as soon as this one is installed.
 * Prints nothing if the host has no cluster's data, and the reason if they cannot be read. Changes no file, and blocks
 * on the disk. */
void release_changes_print_immediate(const Mu__Config *config, const char *name, FILE *out);

#endif
