/* cli/history/undo_depend.h: carries dependencies over from cancelled jobs to the jobs that muster undo submits for them. */
#ifndef CLI_HISTORY_UNDO_DEPEND_H
#define CLI_HISTORY_UNDO_DEPEND_H

#include "cli/history/undo.h"
#include "proto/value/depend.h"

/* The tasks that an array had in the queue before the cancellation, by their indexes. */
struct undo_array {
	struct mu_bits restored;  /* by this or an earlier run of muster undo */
	struct mu_bits remaining; /* the others: they go on in the old array, or stay cancelled */
};

/* The entry of u->arrays for ID, which is made if there is none. undo_depend_done frees them all. */
struct undo_array *undo_depend_array(struct undo *u, uint32_t id);
void undo_depend_done(struct undo *u);

/* The items of J's dependency that were not fulfilled yet; NULL if it had none, or one alternative was. */
char *undo_depend_open(struct undo *u, const Mu__JobRow *j);
/* The items of DEPENDENCY, which may be NULL. */
struct mu_depends undo_depend_items(struct undo *u, const char *dependency);
/* Whether ITEM names one task of an array, and that task is not restored. */
bool undo_depend_stays(const struct undo *u, const struct mu_depend *item);
/* An array of which J's dependency cannot be expressed with the new job IDs, or 0. J could then start too early. */
uint32_t undo_depend_inexact(struct undo *u, const Mu__JobRow *j);

/* Call before STEP is sent: puts the IDs of the jobs restored so far into its dependency. False if it depends on a
 * job whose restoration has failed. */
bool undo_depend_redirect(struct undo *u, struct undo_step *step);

#endif
