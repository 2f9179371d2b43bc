/* cli/recurring/crontab_install.h: makes jobs of a table's entries and sends them with its text. */
#ifndef CLI_RECURRING_CRONTAB_INSTALL_H
#define CLI_RECURRING_CRONTAB_INSTALL_H

#include "cli/client/cli.h"

/* *RET_TEXT is NULL if the user has no table. */
int crontab_fetch(struct cli *c, uint32_t uid, char **ret_text, struct mu_err *err);
/* So that nobody writes a table only to have it refused. */
int crontab_check_enabled(struct cli *c, struct mu_err *err);

/* Replaces the table of UID by TEXT, which came from the file NAME. After an error other than MU_ETIMEOUT and
 * MU_EUNKNOWN, the old table and its jobs are unchanged. */
int crontab_install(struct cli *c, uint32_t uid, const char *name, struct mu_view text, struct mu_err *err);
int crontab_remove(struct cli *c, uint32_t uid, struct mu_err *err);

#endif
