/* log/os/user_sources.h: where the host's name service gets its users. Any thread; the functions read files in /etc. */
#ifndef LOG_OS_USER_SOURCES_H
#define LOG_OS_USER_SOURCES_H

#include <stdbool.h>
#include <stdint.h>

/* Sets RET_LISTED[i] to whether /etc/passwd has UIDS[i]. False if the file cannot be read, or lacks root. */
bool user_sources_find_local(const uint32_t *uids, unsigned count, bool *ret_listed);

/* Whether nsswitch.conf(5) names no source of users that can have an outage. False if that is not known. */
bool user_sources_are_local(void);

#endif
