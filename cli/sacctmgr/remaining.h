/* cli/sacctmgr/remaining.h: tells the user what is left of a command whose changes take several requests. */
#ifndef CLI_SACCTMGR_REMAINING_H
#define CLI_SACCTMGR_REMAINING_H

#include "cli/sacctmgr/sacctmgr.h"

/* The first DONE changes were made, and the request with the next COUNT has failed with CODE. Prints each change that
 * was not made, and each whose outcome is unknown. */
void mgr_print_remaining(struct mgr *m, size_t done, size_t count, int code);

#endif
