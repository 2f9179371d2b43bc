/* exec/hardware/kernel_xids.h: reads the Xids in the kernel log. Does not block. */
#ifndef EXEC_HARDWARE_KERNEL_XIDS_H
#define EXEC_HARDWARE_KERNEL_XIDS_H

#include "exec/hardware/xid.h"
#include "proto/base/buf.h"

/* A descriptor at the oldest record that the kernel still has, or -1 with errno set. */
int exe_kernel_xids_open(void);
/* Appends a struct exe_xid_record to OUT for each Xid that waits in FD. */
void exe_kernel_xids_read(int fd, struct mu_buf *out);

#endif
