/* log/ctld/site/jobcomp_file.h: appends lines to a file so that repeating an interrupted attempt is harmless. */
#ifndef LOG_CTLD_SITE_JOBCOMP_FILE_H
#define LOG_CTLD_SITE_JOBCOMP_FILE_H

#include <sys/types.h>

#include "proto/base/buf.h"
#include "proto/base/err.h"

/* Opens PATH, creating it with MODE, appends LINES, syncs and closes it. If the file already ends with the
 * beginning of LINES, only the rest is added. Blocks on the disk. Returns 0 or MU_EIO. */
int jobcomp_append(const char *path, mode_t mode, struct mu_view lines, struct mu_err *err);

#endif
