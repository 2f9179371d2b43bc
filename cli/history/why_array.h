/* cli/history/why_array.h: the overview of an array's tasks in muster why. */
#ifndef CLI_HISTORY_WHY_ARRAY_H
#define CLI_HISTORY_WHY_ARRAY_H

#include "cli/client/cli.h"
#include "proto/schema/why.pb-c.h"

/* Prints the tasks of JOB's array by state, those that were restarted, and that the rest is about JOB alone. Blocks. */
/* RET_ID gets the task to explain: the first that has failed, else JOB. */
int why_print_array(struct cli *c, const Mu__JobRow *job, uint32_t *ret_id, struct mu_err *err);

/* For each dependency of JOB on an array that can never be satisfied, names the task at fault in WAIT, which may be NULL. The
 * controller knows only the tasks that it has not yet purged. Blocks. After an error, WAIT stays as it is. */
void why_name_failed_tasks(struct cli *c, const Mu__JobRow *job, const Mu__WaitRow *wait);

#endif
