/* log/os/files.h: creating directories, and writing small files so that a crash leaves all or nothing.
 * The functions return 0 or a negated errno value, and ignore the umask. Directories are reached with safe_open. */
#ifndef LOG_OS_FILES_H
#define LOG_OS_FILES_H

#include <sys/types.h>

#include "proto/base/buf.h"

/* Creates directory PATH with MODE and its missing parents with mode 0755. Existing ones are not changed. */
int files_make_dirs(const char *path, mode_t mode);

/* Creates the missing directories above PATH with mode 0755. */
int files_make_parents(const char *path);

/* Creates PATH with CONTENT, durably. Returns -EEXIST, and changes nothing, if the name is taken. */
int files_create(const char *path, mode_t mode, struct mu_view content);

/* Creates or replaces PATH, durably. A reader sees either the old content or the new. */
int files_replace(const char *path, mode_t mode, struct mu_view content);

#endif
