/* cli/scontrol/update_parts.h: sends the update of an array with many records in several requests.
 *
 * The controllers name the refusals of only as many records as they can check without delaying others. So the array is
 * divided by task numbers, which also covers the tasks that start meanwhile, and the replies are joined. */
#ifndef CLI_SCONTROL_UPDATE_PARTS_H
#define CLI_SCONTROL_UPDATE_PARTS_H

#include "cli/scontrol/job_outcome.h"

/* Like cli_ask for REQUEST, which has an update of the jobs that ID names. If a part cannot be sent, its tasks and all
 * later ones get that error as their verdict. */
int update_parts_ask(const struct job_outcome *outcome, const struct cli_job_id *id, Mu__Request *request,
		     Mu__Reply **ret, struct mu_err *err);

#endif
