/* log/ctld/view/backup_room.h: keeps backups from filling the disk of StateSaveLocation. */
#ifndef LOG_CTLD_VIEW_BACKUP_ROOM_H
#define LOG_CTLD_VIEW_BACKUP_ROOM_H

#include "proto/base/err.h"

/* Fails if a backup in the existing directory DIR would take space that the controller needs for STATE_DIR. That is
 * room for one more copy of the state, for repairs and compaction, and the level at which submissions stop. Blocks. */
int ctl_backup_check_room(const char *state_dir, const char *dir, struct mu_err *err);

#endif
