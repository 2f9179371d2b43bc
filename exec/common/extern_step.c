/* exec/common/extern_step.c: see extern_step.h. */
#include "exec/common/extern_step.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "exec/common/spool.h"

void *exe_job_file_read(const char *job_dir, const char *name, const ProtobufCMessageDescriptor *type,
			struct mu_arena *arena)
{
	ProtobufCMessage *message = NULL;

	return exe_spool_read_pb(AT_FDCWD, mu_arena_printf(arena, "%s/%s", job_dir, name), type, arena,
				 &message, NULL)
		   ? NULL
		   : message;
}

const Mu__X11Tunnel *exe_x11_find(const char *job_dir, struct mu_arena *arena)
{
	int fd = open(mu_arena_printf(arena, "%s/" EXE_X11_FILE, job_dir), O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return NULL;
	bool locked = flock(fd, LOCK_SH | LOCK_NB) && errno == EWOULDBLOCK;

	close(fd);
	return locked ? exe_job_file_read(job_dir, EXE_X11_FILE, &mu__x11_tunnel__descriptor, arena) : NULL;
}
