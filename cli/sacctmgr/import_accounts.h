/* The accounts of muster import slurm. */
#ifndef CLI_SACCTMGR_IMPORT_ACCOUNTS_H
#define CLI_SACCTMGR_IMPORT_ACCOUNTS_H

#include "cli/client/cli.h"

#define MGR_IMPORT_LINE "muster import slurm" /* names these changes in the list of transactions */

/* Loads DUMP, written by sacctmgr dump, and QOS_TABLE, the output of sacctmgr -P show qos; either may be NULL. Unlike
 * sacctmgr load, it applies them to this cluster whichever they name, and creates the QOS that they only refer to.
 * Both are checked before the first change; with CHECK_ONLY nothing changes. Prints a summary. */
int mgr_import_accounts(struct cli *c, const char *dump, const char *qos_table, bool check_only,
			struct mu_err *err);

#endif
