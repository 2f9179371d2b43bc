/* cli/recurring/crontab_edit.h: scrontab -e. */
#ifndef CLI_RECURRING_CRONTAB_EDIT_H
#define CLI_RECURRING_CRONTAB_EDIT_H

#include "cli/client/cli.h"

/* Opens TEXT, or an example if it is NULL, in the user's editor, and installs the result as the table of UID.
 * An edit that is refused can be retried, and otherwise stays in a file. Prints errors; returns the exit code. */
int crontab_edit(struct cli *c, uint32_t uid, const char *text);

#endif
