/* sched/needs/features.h: interface of features.c. */
#ifndef SCHED_NEEDS_FEATURES_H
#define SCHED_NEEDS_FEATURES_H

#include "sched/record/state.h"

/* features.c: --constraint. CHOICE: which of those that must be the same on all nodes. */
#define SCH_ANY_CHOICE UINT32_MAX
#define SCH_NO_GROUP UINT32_MAX
int sch__features_check(const struct sch_state *st, const char *expr, struct mu_err *err);
void sch__features_kind(const char *expr, struct sch_features *ret); /* EXPR passed the check once */
bool sch__features_match(const char *expr, const struct sch_node *n, uint32_t choice);
/* Whether N is of the counted kind GROUP, and how many of it are wanted. */
bool sch__features_group(const char *expr, uint32_t group, const struct sch_node *n, uint32_t *ret_count);
bool sch__node_has_feature(const struct sch_node *n, const char *name, size_t len);

/* Whether each feature in EXPR also occurs in OTHER, which may be NULL. */
bool sch__features_are_named(const char *expr, const char *other);

/* Whether EXPR names a feature that N has, but that is not active. */
bool sch__features_name_inactive(const char *expr, const struct sch_node *n);

#endif
