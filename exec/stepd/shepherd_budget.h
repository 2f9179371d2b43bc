/* exec/stepd/shepherd_budget.h: one budget for all memory that the step daemon keeps on behalf of its step.
 *
 * Buffers are measured once in each turn of the loop. Code that can add much more than it has just read also
 * charges for that at once. A step that exceeds the budget is killed with a message. */
#ifndef EXEC_STEPD_SHEPHERD_BUDGET_H
#define EXEC_STEPD_SHEPHERD_BUDGET_H

#include "exec/stepd/shepherd_step.h"

/* Whether a request to store BYTES can be granted, which leaves room for the step's streams. The first refusal
 * is explained to the user. */
bool shep_budget_allows(struct shep_step *s, size_t bytes);
/* For BYTES that were added to a buffer. False if the budget is exceeded. */
bool shep_budget_charge(struct shep_step *s, size_t bytes);
/* The same for memory that is no buffer, and that replaces OLD_BYTES of such memory. */
bool shep_budget_store(struct shep_step *s, size_t bytes, size_t old_bytes);
/* Whether so much is in use that nothing should be held back without need. */
bool shep_budget_is_tight(const struct shep_step *s);
/* Measures the buffers; those of PMI hold PMI_BYTES. False if the budget is or was exceeded: the caller must
 * then free all PMI and PMIx data. Disconnects srun and sattach if the buffers still grow after that. */
bool shep_budget_check(struct shep_step *s, size_t pmi_bytes);

#endif
