/* exec/hardware/kernel_xids.c: see kernel_xids.h. */
#include "exec/hardware/kernel_xids.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "exec/hardware/gpu.h"

enum {
	RECORD_MAX = 8192,
	READS_MAX = 1 << 20 /* more records than the kernel's buffer holds */
};

int exe_kernel_xids_open(void)
{
	char path[PATH_MAX];

	snprintf(path, sizeof path, "%s/dev/kmsg", exe_gpu_root());
	return open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
}

void exe_kernel_xids_read(int fd, struct mu_buf *out)
{
	char text[RECORD_MAX];
	struct exe_xid_record record;

	for (int i = 0; i < READS_MAX; i++) {
		ssize_t n = read(fd, text, sizeof text - 1);

		if (n < 0 && errno == EPIPE)
			continue; /* Records were overwritten; the next read gives the oldest that is left. */
		if (n <= 0)
			return;
		text[n] = 0;
		for (char *rest = text; rest;)
			if (exe_xid_parse(strsep(&rest, "\n"), &record))
				mu_buf_add(out, &record, sizeof record);
	}
}
