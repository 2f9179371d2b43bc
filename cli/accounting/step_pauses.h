/* cli/accounting/step_pauses.h: for how long the steps of a job were suspended.
 *
 * Only the job's suspensions are recorded, so a step's are those of its job while it ran. */
#ifndef CLI_ACCOUNTING_STEP_PAUSES_H
#define CLI_ACCOUNTING_STEP_PAUSES_H

#include "cli/client/cli.h"

/* Sets suspended_sec in the steps of ROW. Costs a request if the job was ever suspended. 0 or an error. */
int step_pauses_fill(struct cli *c, const Mu__HistRow *row, struct mu_err *err);

#endif
