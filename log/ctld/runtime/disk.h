/* log/ctld/runtime/disk.h: interface of disk.c. */
#ifndef LOG_CTLD_RUNTIME_DISK_H
#define LOG_CTLD_RUNTIME_DISK_H

#include <sys/statvfs.h>

#include "log/ctld/runtime/ctld.h"

/* The free bytes below which submissions are refused. */
uint64_t ctl_disk_low_mark(const struct statvfs *fs);
void ctl_disk_housekeeping(struct ctl *c);
void ctl_disk_reserve(struct ctl *c);

#endif
