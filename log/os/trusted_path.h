/* log/os/trusted_path.h: whether root may run or obey a file. */
#ifndef LOG_OS_TRUSTED_PATH_H
#define LOG_OS_TRUSTED_PATH_H

#include "proto/base/err.h"

/* Checks that only root and the user named ADMIN can change what PATH refers to: the file, and every directory and
 * symbolic link on the way to it. Sticky directories may be passed through. 0, MU_ENOENT, MU_EIO or MU_EPERM. */
int trusted_path_check(const char *path, const char *admin, struct mu_err *err);

#endif
