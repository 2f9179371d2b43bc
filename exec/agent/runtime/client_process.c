/* exec/agent/runtime/client_process.c: see client_process.h. */
#include "exec/agent/runtime/client_process.h"

#include <errno.h>
#include <sys/mman.h>
#include <unistd.h>

#include "log/os/files.h"
#include "log/os/spawn.h"

int client_process_start(const char *option, const ProtobufCMessage *order, int connection, pid_t *ret_pid)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};
	char *argv[] = {"muster-agent", (char *)option, NULL};
	char *env[] = {NULL};
	int input = memfd_create("order", MFD_CLOEXEC);

	if (input < 0)
		return -errno;
	mu_pb_pack(order, &packed);
	struct spawn s = {.argv = argv,
			  .program = "/proc/self/exe",
			  .env = env,
			  .dir = "/",
			  .fd = {SPAWN_FD(input), SPAWN_FD(connection), SPAWN_NULL},
			  .isolation = SPAWN_SESSION};
	int rc = files_write_fd(input, packed.data, packed.len);

	if (!rc)
		rc = lseek(input, 0, SEEK_SET) ? -errno : spawn_start(&s, ret_pid);
	close(input);
	return rc;
}
