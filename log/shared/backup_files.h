/* log/shared/backup_files.h: copying and hashing the files of a backup. The functions block. */
#ifndef LOG_SHARED_BACKUP_FILES_H
#define LOG_SHARED_BACKUP_FILES_H

#include "proto/base/buf.h"
#include "proto/base/err.h"

/* Replaces the hard links in BACKUP by copies, and adds a line "file HASH PATH" to MANIFEST for each file. */
int backup_files_seal(const char *backup, struct mu_buf *manifest, struct mu_err *err);
/* Copies the files of BACKUP durably into the empty directory TO. MU_ECORRUPT if one that MANIFEST lists is missing
 * or has another hash. */
int backup_files_restore(const char *backup, const char *to, const char *manifest, struct mu_err *err);

#endif
