/* log/os/user_sources.h: which users are in /etc/passwd. Any thread. */
#ifndef LOG_OS_USER_SOURCES_H
#define LOG_OS_USER_SOURCES_H

#include <stdbool.h>
#include <stdint.h>

/* Sets RET_LISTED[i] to whether /etc/passwd has UIDS[i]. False if the file cannot be read, or lacks root. */
bool user_sources_find_local(const uint32_t *uids, unsigned count, bool *ret_listed);

#endif
