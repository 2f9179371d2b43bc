/* Edits of the rows of associations and QOS. Lists and their names are allocated with malloc and belong to the row;
 * all arguments are copied. Callers mark the row as changed. */
#ifndef SCHED_POLICY_ACCOUNT_ROWS_H
#define SCHED_POLICY_ACCOUNT_ROWS_H

#include "sched/record/state.h"

void sch__names_set(char ***list, size_t *count, char *const *from, size_t n);
/* Keeps the list sorted and free of duplicates. */
void sch__names_add(char ***list, size_t *count, const char *name);
/* Returns whether the list had NAME. */
bool sch__names_drop(char **list, size_t *count, const char *name);

/* Sets the limits that FROM (may be NULL) has; -1 clears one. *TO is NULL if no limit is left. */
void sch__limits_merge(const struct sch_state *st, Mu__Limits **to, const Mu__Limits *from);
/* Sets the fields that P has, except usage. */
void sch__assoc_row_put(const struct sch_state *st, Mu__AssocRow *r, const Mu__AssocPut *p);
/* Removes each mention of the QOS NAME; returns whether there was one. */
bool sch__assoc_row_drop_qos(Mu__AssocRow *r, const char *name);
/* Recomputes the QOS lists from TOP down that are relative to the list above, and marks those that change. Needs a
 * current tree. */
void sch__qos_lists_follow(struct sch_state *st, struct sch_assoc *top, struct mu_arena *arena);

/* A, or the nearest association above it, that has a QOS list; a relative list may be empty. NULL if none has. */
const struct sch_assoc *sch__qos_list_owner(const struct sch_state *st, const struct sch_assoc *a);

#endif
