/* log/os/file_user.h: lets root access files as another user, where an NFS server with root_squash refuses root. */
#ifndef LOG_OS_FILE_USER_H
#define LOG_OS_FILE_USER_H

#include <sys/types.h>

/* If the caller is root and may not enter the directory PATH, the owner of the directory that stops it. Otherwise 0. */
uid_t file_user_for(const char *path);

/* This thread accesses files as UID, with that user's groups, until file_user_end. Both do nothing for UID 0, and keep
 * errno. The process stays root, so the user can neither signal nor trace it. Calls must not be nested or concurrent. */
void file_user_begin(uid_t uid);
void file_user_end(uid_t uid);

#endif
