/* exec/agent/broadcast_requests.c: see broadcast_requests.h. */
#include "exec/agent/broadcast_requests.h"

#include <stdlib.h>
#include <string.h>

#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/runtime/client.h"
#include "exec/agent/runtime/client_process.h"
#include "exec/broadcast/receiver.h"
#include "proto/value/states.h"

/* Further ones are refused, because broadcasts that waited for each other's nodes could deadlock. */
enum { JOB_RECEIVERS_MAX = 256 };

static struct receiver {
	struct receiver *next;
	pid_t pid;
	uint32_t job;
} * receivers;

static int check_request(const struct agent_attempt *t, const struct agent_client *c,
			 const Mu__BroadcastAsk *ask, struct mu_err *err)
{
	unsigned running = 0;

	if (!ask->path.len || ask->path.data[0] != '/' || c->reader.in.len != c->reader.used)
		return mu_fail(err, MU_EPROTO, "malformed request for a broadcast");
	if (run_is_ending(t->record))
		return mu_fail(err, MU_EALREADYDONE, "%s", mu_strerror(MU_EALREADYDONE));
	if (run_is_starting(t->record))
		return mu_fail(err, MU_ENOTREADY, "%s", mu_strerror(MU_ENOTREADY));
	if (t->order->suspended)
		return mu_fail(err, MU_EINVAL, "job %u is suspended; copy the file when it is resumed",
			       t->order->job);
	for (const struct receiver *r = receivers; r; r = r->next)
		if (r->job == t->order->job)
			running++;
	if (running >= JOB_RECEIVERS_MAX)
		return mu_fail(err, MU_ELIMIT, "job %u is already receiving %d files; send fewer at a time",
			       t->order->job, JOB_RECEIVERS_MAX);
	return 0;
}

static int start_receiver(struct agent *a, const struct agent_attempt *t, struct agent_client *c,
			  Mu__BroadcastAsk *ask, pid_t *ret_pid, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf link = {0};
	const struct exe_cgroup_limits inherited = {.sparse = true};
	Mu__BroadcastOrder order = MU__BROADCAST_ORDER__INIT;

	stream_export(&c->reader, &c->out, c->out_sent, &link);
	order.ask = ask;
	order.step = agent_order_new(a, t, MU_STEP_EXTERN, &arena);
	order.job_key = t->order->job_key;
	order.run_dir = (char *)a->run_dir;
	order.link = (ProtobufCBinaryData){link.len, link.data};
	if (exe_cgroup_make(&a->host, order.step->cgroup, &inherited, err))
		return err->code;
	int rc = client_process_start("--" BROADCAST_RECEIVER_OPTION, &order.base, c->fd, ret_pid);

	return rc ? mu_fail(err, MU_EIO, "cannot start a process: %s", strerror(-rc)) : 0;
}

void broadcast_requests_take(struct agent *a, const struct agent_attempt *t, struct agent_client *c,
			     Mu__BroadcastAsk *ask)
{
	struct mu_err err = {0};
	pid_t pid = 0;

	if (check_request(t, c, ask, &err) || start_receiver(a, t, c, ask, &pid, &err)) {
		agent_refuse(c, err.code, err.code == MU_ENOTREADY, err.text);
		return;
	}
	struct receiver *r = malloc(sizeof *r);

	if (!r)
		abort();
	*r = (struct receiver){receivers, pid, t->order->job};
	receivers = r;
	agent_client_handed_over(c);
}

bool broadcast_requests_reaped(pid_t pid)
{
	for (struct receiver **at = &receivers; *at; at = &(*at)->next) {
		struct receiver *r = *at;

		if (r->pid == pid) {
			*at = r->next;
			free(r);
			return true;
		}
	}
	return false;
}
