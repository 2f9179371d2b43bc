/* Decides what a sync makes of its target. The rules are the same in both directions, but for one:
 *
 * - A record of the source is copied. It is then shared, which a mark in Muster's log says.
 * - A shared record that the source no longer has is removed.
 * - A record that only the target has ever had stays.
 * - A sync to Muster overwrites what has changed there, and is refused if that would restore a right. A return keeps what
 *   has changed in Slurm alone, because a site manages its accounts there during a pilot, and Muster's older copy must not
 *   restore a right either. */
#ifndef CLI_IMPORT_SYNC_PLAN_H
#define CLI_IMPORT_SYNC_PLAN_H

#include "cli/import/sync_records.h"
#include "cli/move/marks.h"

/* The caller sets the first four members, and the rest starts as zeros. */
struct sync_plan {
	struct mu_arena *arena;
	struct marks *marks;
	bool is_return;
	struct mu_map recalled; /* IDs that are shared although they have no mark: see sync_history.h */
	struct sync_set wanted; /* as the target shall have them */
	struct sync_set gone;	/* shared records that the source no longer has */
	struct mu_map
	    needed; /* IDs of what the target's own records need. It stays, and if gone is no longer shared */
	struct mu_map members; /* IDs of the users and accounts that the wanted associations belong to */
	size_t shared;	       /* how many of the target's records are shared */
	bool removes_all_accounts;
};

struct sync_steps {
	struct sync_step *step;
	size_t count;
};

void sync_plan_make(struct sync_plan *p, const struct sync_set *source, const struct sync_set *target);
/* Slurm makes a user only with an association, and deletes the user with the last one. Tells whether the wanted RECORD is
 * of a user whom TARGET therefore cannot get. */
bool sync_plan_leaves_out(const struct sync_plan *p, const struct sync_set *target,
			  const struct sync_record *record);
/* All that TARGET lacks of the plan, in an order in which it can be done. */
struct sync_steps sync_plan_difference(const struct sync_plan *p, const struct sync_set *target);
/* The same without the parts that must wait for others. */
struct sync_steps sync_plan_next_steps(const struct sync_plan *p, const struct sync_set *target);
/* Steps that take the rights from the records that are gone, but that TARGET still has. */
struct sync_steps sync_plan_closing_steps(const struct sync_plan *p, const struct sync_set *target);
/* The right that STEP of a sync to Muster would give back, after it was taken away there; or NULL. */
const char *sync_plan_restored_right(const struct sync_plan *p, struct sync_step step);
/* Notes in the marks what SOURCE and TARGET now agree on. */
void sync_plan_mark(struct sync_plan *p, const struct sync_set *source, const struct sync_set *target);
void sync_plan_done(struct sync_plan *p);

#endif
