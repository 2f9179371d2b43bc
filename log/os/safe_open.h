/* log/os/safe_open.h: opening a path as root where other accounts may own some of its directories.
 *
 * Such an account could redirect root with a link. So a symbolic link that belongs to another account is followed
 * only to an existing file or directory of that same account. Likewise, a file with several hard links is not
 * written through a directory of an account other than root and its owner. Root's own links work as usual. */
#ifndef LOG_OS_SAFE_OPEN_H
#define LOG_OS_SAFE_OPEN_H

#include <sys/types.h>

/* As open(2) with O_CLOEXEC; O_EXCL is not supported. Fails with EXDEV for a link that breaks the rules above.
 * For users other than root it is a plain open. Needs /proc. */
int safe_open(const char *path, int flags, mode_t mode);

/* As strerror, but explains EXDEV. */
const char *safe_open_error(int error);

#endif
