/* cli/history/why_array.h: the overview of an array's tasks in muster why. */
#ifndef CLI_HISTORY_WHY_ARRAY_H
#define CLI_HISTORY_WHY_ARRAY_H

#include "cli/client/cli.h"

/* Prints the tasks of JOB's array by state, those that were restarted, and that the rest is about JOB alone. Blocks. */
/* RET_ID gets the task to explain: the first that has failed, else JOB. */
int why_print_array(struct cli *c, const Mu__JobRow *job, uint32_t *ret_id, struct mu_err *err);

#endif
