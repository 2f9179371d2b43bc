/* log/ctld/site/found_users.h: which users this controller has ever found, and where.
 *
 * This is a fact about one host, so it is in neither the log nor a backup. It is an empty file for each user in the state
 * directory. If one is lost, that user's removal only needs a confirmation, so errors are ignored. Both calls may block. */
#ifndef LOG_CTLD_SITE_FOUND_USERS_H
#define LOG_CTLD_SITE_FOUND_USERS_H

#include <stdint.h>

enum user_source { SOURCE_UNKNOWN, SOURCE_FILE, SOURCE_DIRECTORY };

/* SOURCE_UNKNOWN if the user has never been found. */
enum user_source found_users_source(const char *state_dir, uint32_t uid);
void found_users_note(const char *state_dir, uint32_t uid, enum user_source source);

#endif
