/* log/shared/analysis_child.c: see analysis_child.h. */
#include "log/shared/analysis_child.h"

#include <fcntl.h>
#include <linux/ioprio.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "log/os/files.h"
#include "proto/schema/pb.h"

enum { OUTPUT_BYTES_MAX = 512 << 20 };

bool analysis_is_child(void)
{
	return getenv(ANALYSIS_PARENT_VARIABLE) != NULL;
}

/* Each step is a precaution that a container may forbid, so failures are ignored. */
void analysis_child_begin(void)
{
	const char *parent = getenv(ANALYSIS_PARENT_VARIABLE);

	if (!parent)
		return;
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (kill((pid_t)strtol(parent, NULL, 10), 0)) /* It died before that took effect. */
		_exit(1);
	(void)setpriority(PRIO_PROCESS, 0, 19);
	(void)syscall(SYS_ioprio_set, IOPRIO_WHO_PROCESS, 0, IOPRIO_PRIO_VALUE(IOPRIO_CLASS_IDLE, 0));
	(void)setrlimit(RLIMIT_FSIZE, &(struct rlimit){OUTPUT_BYTES_MAX, OUTPUT_BYTES_MAX});
	(void)files_write(AT_FDCWD, "/proc/self/oom_score_adj", 0, 0, "1000", 4);
}

int analysis_child_config(struct mu_arena *arena, Mu__Config **ret, struct mu_err *err)
{
	struct stat st;
	size_t len = fstat(STDIN_FILENO, &st) ? 0 : (size_t)st.st_size;
	uint8_t *bytes = mu_arena_alloc(arena, len + 1);
	bool whole = len && pread(STDIN_FILENO, bytes, len, 0) == (ssize_t)len;

	*ret = whole ? (Mu__Config *)mu_pb_unpack(&mu__config__descriptor, bytes, len, arena) : NULL;
	return *ret ? 0 : mu_fail(err, MU_EPROTO, "the request has no configuration for --conf");
}
