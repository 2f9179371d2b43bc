/* exec/stepd/shepherd_budget.h: one budget for all memory that the step daemon keeps on behalf of its step.
 *
 * This file only counts. Once in each turn of the loop, shepherd_overrun.h measures the buffers and acts on the
 * count. Code that can add much more than it has just read also charges for that at once. */
#ifndef EXEC_STEPD_SHEPHERD_BUDGET_H
#define EXEC_STEPD_SHEPHERD_BUDGET_H

#include "exec/stepd/shepherd_step.h"

size_t shep_budget_limit_bytes(const struct shep_step *s);
/* Whether a request to store BYTES can be granted, which leaves room for the step's streams. Notes a refusal. */
bool shep_budget_allows(struct shep_step *s, size_t bytes);
/* For BYTES that were added to a buffer. False if the budget is or was exceeded. */
bool shep_budget_charge(struct shep_step *s, size_t bytes);
/* The same for memory that is no buffer, and that replaces OLD_BYTES of such memory. */
bool shep_budget_store(struct shep_step *s, size_t bytes, size_t old_bytes);
/* The same for a measurement of all buffers, which replaces the charges for them. */
bool shep_budget_recount(struct shep_step *s, size_t buffered_bytes);
/* Whether so much is in use that nothing should be held back without need. */
bool shep_budget_is_tight(const struct shep_step *s);

#endif
