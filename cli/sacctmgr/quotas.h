/* What sacctmgr checks when it changes the quotas of accounts. */
#ifndef CLI_SACCTMGR_QUOTAS_H
#define CLI_SACCTMGR_QUOTAS_H

#include "cli/sacctmgr/sacctmgr.h"

/* After the changes are made, if they can bear on quotas: reads the associations again, and warns of quotas that add up
 * to more than their parent or the cluster has, and of limits that have no quota to apply to. */
void mgr_warn_of_quotas(struct mgr *m);

#endif
