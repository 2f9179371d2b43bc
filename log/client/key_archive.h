/* log/client/key_archive.h: the keys and configuration of a controller's host, as a tar file in a backup.
 *
 * The files never pass through a controller. The caller reads them with its own rights, and only its owner can read
 * the archive. Each file keeps its path, owner and mode, and so do the directories above it. All functions block, and
 * need GNU tar and gzip. */
#ifndef LOG_CLIENT_KEY_ARCHIVE_H
#define LOG_CLIENT_KEY_ARCHIVE_H

#include <stdbool.h>
#include <sys/types.h>

#include "proto/base/buf.h"
#include "proto/base/err.h"

/* In MusterKeyDir, but never stored: a restore must not put an older one back. See log/ctld/commit/id_skip.h. */
#define KEY_ARCHIVE_SKIP_MARK "job-ids.skipped"

#define KEY_ARCHIVE_NAME "files.tar.gz"
/* The default key for tokens, in a StateSaveLocation. */
#define KEY_ARCHIVE_JWT_KEY "jwt_hs256.key"

/* Appends to OUT an archive of the configuration at CONF_PATH and of its keys. Fails if one of them cannot be read. */
int key_archive_pack(const char *conf_path, struct mu_buf *out, struct mu_err *err);

/* Stores ARCHIVE durably in the directory BACKUP, which may belong to another account. The file belongs to the
 * caller, or to SLURM_UID if the file system refuses root. */
int key_archive_store(const char *backup, uid_t slurm_uid, struct mu_view archive, struct mu_err *err);

/* Verifies the archive of BACKUP, puts its files back, and appends lines for the user to REPORT. The files that
 * it replaces are first saved in a new archive in /var/tmp. Refuses an archive that an account other than root and the
 * caller could have written; with TRUST_OWNER, other than its owner. */
int key_archive_unpack(const char *backup, bool trust_owner, struct mu_buf *report, struct mu_err *err);

#endif
