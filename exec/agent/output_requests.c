/* exec/agent/output_requests.c: see output_requests.h. */
#include "exec/agent/output_requests.h"

#include <string.h>

#include "exec/agent/output_reader.h"
#include "exec/agent/runtime/agent_clock.h"
#include "exec/agent/runtime/client.h"
#include "exec/agent/runtime/client_process.h"
#include "log/client/output_ticket.h"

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
	int rc = client_process_start("--" OUTPUT_READER_OPTION, &order->base, c->fd, &pid);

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
