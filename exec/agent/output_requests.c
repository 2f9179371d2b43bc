/* exec/agent/output_requests.c: see output_requests.h. */
#include "exec/agent/output_requests.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "exec/agent/output_reader.h"
#include "exec/agent/runtime/agent_clock.h"
#include "exec/agent/runtime/client.h"
#include "log/client/output_ticket.h"
#include "log/os/files.h"
#include "log/os/spawn.h"
#include "proto/schema/pb.h"

enum { READERS_MAX = 64, USER_READERS_MAX = 4, TICKET_BYTES_MAX = 128 << 10 };

static struct reader {
	pid_t pid; /* 0: the place is free */
	uint32_t uid;
} readers[READERS_MAX];

static struct reader *find_place(uint32_t uid)
{
	struct reader *place = NULL;
	unsigned own = 0;

	for (size_t i = 0; i < READERS_MAX; i++) {
		if (!readers[i].pid)
			place = &readers[i];
		else if (readers[i].uid == uid)
			own++;
	}
	return own < USER_READERS_MAX ? place : NULL;
}

/* 0 or a negated errno value. */
static int start_reader(const Mu__OutputOrder *order, int connection, pid_t *ret_pid)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};
	char *argv[] = {"muster-agent", "--" OUTPUT_READER_OPTION, NULL};
	char *env[] = {NULL};
	int input = memfd_create("order", MFD_CLOEXEC);

	if (input < 0)
		return -errno;
	mu_pb_pack(&order->base, &packed);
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

void output_requests_take(const struct agent *a, struct agent_client *c)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__OutputOrder *order = NULL;

	if (c->ask.len <= TICKET_BYTES_MAX && !c->reader.cipher && !c->out.len)
		order = output_ticket_open(&a->keys, (struct mu_view){c->ask.data, c->ask.len}, &arena);
	if (!order || agent_clock_usec() > order->expires_usec) {
		agent_refuse(c, MU_EPERM, false, "the ticket has expired, or is not for this node");
		return;
	}
	struct reader *place = find_place(order->uid);

	if (!place) {
		agent_refuse(c, MU_EBUSY, true, "earlier reads have not finished; the file system may hang");
		return;
	}
	pid_t pid = 0;
	int rc = start_reader(order, c->fd, &pid);

	if (rc) {
		agent_refuse(c, MU_EBUSY, true,
			     mu_arena_printf(&arena, "cannot start a process: %s", strerror(-rc)));
		return;
	}
	*place = (struct reader){pid, order->uid};
	agent_client_handed_over(c);
}

bool output_requests_reaped(pid_t pid)
{
	for (size_t i = 0; i < READERS_MAX; i++) {
		if (readers[i].pid == pid) {
			readers[i].pid = 0;
			return true;
		}
	}
	return false;
}
