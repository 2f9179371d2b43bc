/* log/os/files.h: reading and writing whole files, and creating directories.
 * The functions block, resume after a signal, and return 0 or a negated errno value. Those that
 * write or sync in place also leave it in errno. */
#ifndef LOG_OS_FILES_H
#define LOG_OS_FILES_H

#include <errno.h>
#include <fcntl.h>
#include <sys/types.h>

#include "proto/base/buf.h"

/* Appends the rest of FD to OUT, which is a valid string even on failure. -EFBIG if there are more than MAX bytes. */
int files_read_fd(int fd, size_t max, struct mu_buf *out);

/* The same for a file. DIR, PATH and the additional FLAGS are as in openat(2). */
int files_read(int dir, const char *path, int flags, size_t max, struct mu_buf *out);

/* Reads up to SIZE - 1 bytes as a string, which is empty on failure, and returns its length. Allocates nothing. */
ssize_t files_read_start(const char *path, char *out, size_t size);

int files_write_fd(int fd, const void *data, size_t len);

/* Writes in place. DIR, PATH, MODE and the additional FLAGS are as in openat(2), but O_SYNC and O_DSYNC sync
 * only once, at the end. */
int files_write(int dir, const char *path, int flags, mode_t mode, const void *data, size_t len);

/* Makes the names in directory PATH durable. */
int files_sync_dir(const char *path);

/* The functions below ignore the umask, and a crash leaves all or nothing. Directories are reached with safe_open. */

/* Creates directory PATH with MODE and its missing parents with mode 0755. Existing ones are not changed. */
int files_make_dirs(const char *path, mode_t mode);

/* Creates the missing directories above PATH with mode 0755. */
int files_make_parents(const char *path);

/* Creates PATH with CONTENT, durably. Returns -EEXIST, and changes nothing, if the name is taken. */
int files_create(const char *path, mode_t mode, struct mu_view content);

/* Creates or replaces PATH, durably. A reader sees either the old content or the new. */
int files_replace(const char *path, mode_t mode, struct mu_view content);

#endif
