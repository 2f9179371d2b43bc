/* log/ctld/storage/open.h: checks the log and the view at start, and sets aside what is damaged. */
#ifndef LOG_CTLD_STORAGE_OPEN_H
#define LOG_CTLD_STORAGE_OPEN_H

#include "log/ctld/runtime/ctld.h"

/* Opens C->view, loads C->st, and fills C->repair with what repair.h must finish. Waits while the disk is full.
 * If there is no other controller to repair the damage from, it names the procedure and exits with EX_DATAERR. */
void ctl_storage_open(struct ctl *c);

#endif
