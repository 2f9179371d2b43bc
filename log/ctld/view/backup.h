/* log/ctld/view/backup.h: interface of backup.c. */
#ifndef LOG_CTLD_VIEW_BACKUP_H
#define LOG_CTLD_VIEW_BACKUP_H

#include "log/ctld/runtime/ctld.h"
#include "log/ctld/runtime/req.h"

void ctl_backup(struct ctl *c, struct ctl_req *req); /* backup.c; takes REQ */
/* Records that the command has added the keys to a backup. Takes REQ. */
void ctl_backup_note_keys(struct ctl *c, struct ctl_req *req);

#endif
