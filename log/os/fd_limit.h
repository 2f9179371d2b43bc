/* log/os/fd_limit.h: the limit on open files. */
#ifndef LOG_OS_FD_LIMIT_H
#define LOG_OS_FD_LIMIT_H

#include <stddef.h>

/* How many more descriptors this process can open under its soft limit. Counting stops at ENOUGH. */
size_t fd_limit_count_free(size_t enough);

#endif
