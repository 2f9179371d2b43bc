/* exec/broadcast/receiver.c: see receiver.h. */
#include "exec/broadcast/receiver.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "exec/broadcast/copy.h"
#include "exec/cgroup/affinity.h"
#include "exec/cgroup/cgroup.h"
#include "exec/common/oom_score.h"
#include "exec/common/private_mounts.h"
#include "log/broadcast/tree.h"
#include "log/os/clock.h"
#include "log/os/files.h"
#include "proto/schema/pb.h"

enum { ORDER_BYTES_MAX = 2 * STREAM_JOINED_MAX, LINGER_MSEC = 5000, REPORT_INTERVAL_USEC = 1000000 };

struct receiver {
	struct broadcast_link link; /* to the node's sender */
	struct broadcast_copy copy;
	struct broadcast_sender self;
	struct broadcast_tree *tree;
	size_t reported_failures;
	int64_t next_report_usec;
	enum { RECEIVING, STORED, COMMITTING } phase;
};

static int become_user(const Mu__StepOrder *step, struct mu_err *err)
{
	if (getuid() == 0 &&
	    (setgroups(step->n_groups, step->groups) || setresgid(step->gid, step->gid, step->gid) ||
	     setresuid(step->uid, step->uid, step->uid)))
		return mu_fail(err, MU_EPERM, "cannot switch to uid %u: %s", step->uid, strerror(errno));
	return 0;
}

_Noreturn static void clean_up_after(pid_t child, const Mu__StepOrder *step,
				     const struct broadcast_copy *copy)
{
	while (waitpid(child, NULL, 0) < 0 && errno == EINTR)
		;
	if (become_user(step, NULL) == 0)
		broadcast_copy_discard(copy);
	_exit(0);
}

/* Returns in the child, or after an error. */
static int fork_into_job(const Mu__StepOrder *step, const struct broadcast_copy *copy, struct mu_err *err)
{
	struct exe_cgroup_host host;
	struct exe_cgroup_door cgroup;
	int error = 0;

	if (exe_cgroup_probe_for(step->cgroup, &host, err) || exe_private_mounts_enter(step, err) ||
	    exe_cgroup_open(&host, step->cgroup, &cgroup, err))
		return err->code;
	pid_t child = exe_cgroup_libc_fork(&cgroup, &error);

	if (child < 0)
		error = errno;
	exe_cgroup_close(&cgroup);
	if (child > 0)
		clean_up_after(child, step, copy);
	if (error)
		return mu_fail(err, MU_EIO, "cannot start a process in cgroup %s: %s", step->cgroup,
			       strerror(error));
	exe_affinity_reset();
	exe_oom_score_reset();
	return become_user(step, err);
}

static int accept_file(struct receiver *r, struct mu_err *err)
{
	if (broadcast_copy_open(&r->copy, err))
		return err->code;
	while (r->copy.reserved_bytes < r->copy.ask->size_bytes) {
		if (broadcast_copy_reserve(&r->copy, err))
			return err->code;
		broadcast_link_ping(&r->link);
	}
	r->tree = broadcast_tree_new(&r->self, r->copy.ask, r->copy.fd, NULL, err);
	if (!r->tree)
		return err->code;
	r->link.wake_fd = broadcast_tree_wake_fd(r->tree);
	broadcast_link_put(&r->link, STREAM_BROADCAST, BROADCAST_ACCEPTED, NULL);
	return 0;
}

static int take_message(struct receiver *r, const struct stream_frame *message, struct mu_err *err)
{
	uint8_t scratch[BROADCAST_BLOCK_MAX];

	if (r->phase == STORED && broadcast_message_is(message, BROADCAST_COMMIT)) {
		r->phase = COMMITTING;
		return 0;
	}
	struct mu_view block = broadcast_block_decode(message, scratch);

	if (!block.len || block.len > r->copy.ask->size_bytes - r->copy.written_bytes)
		return mu_fail(err, MU_EPROTO, "received a malformed block");
	return broadcast_copy_append(&r->copy, block, err);
}

static void put_report(struct receiver *r, enum broadcast_channel channel)
{
	Mu__BroadcastReport report = broadcast_tree_report(r->tree);

	broadcast_link_put(&r->link, STREAM_BROADCAST, channel, &report.base);
}

/* The user learns of a failed node even if the copy never finishes, as when the job ends with that node. */
static void report_new_failures(struct receiver *r, size_t failed_nodes)
{
	if (failed_nodes == r->reported_failures || clock_mono_usec() < r->next_report_usec)
		return;
	put_report(r, BROADCAST_FAILURES);
	r->reported_failures = failed_nodes;
	r->next_report_usec = clock_mono_usec() + REPORT_INTERVAL_USEC;
}

/* This node commits after its subtree, for which it may have to read the file again. */
static int receive_file(struct receiver *r, struct mu_err *err)
{
	struct broadcast_status subtree;
	struct stream_frame message;

	for (;;) {
		if (broadcast_tree_advance(r->tree, r->copy.written_bytes, r->phase == COMMITTING, &subtree,
					   err))
			return err->code;
		if (subtree.is_committed)
			break;
		report_new_failures(r, subtree.failed_nodes);
		if (r->phase == RECEIVING && subtree.is_stored &&
		    r->copy.written_bytes == r->copy.ask->size_bytes) {
			put_report(r, BROADCAST_STORED);
			r->phase = STORED;
		}
		broadcast_link_ping(&r->link);
		if (broadcast_link_poll(&r->link, BROADCAST_TICK_MSEC, &message, err) ||
		    (message.kind && take_message(r, &message, err)))
			return err->code;
	}
	if (broadcast_copy_commit(&r->copy, err))
		broadcast_tree_fail_node(r->tree, 0, err->code, err->text);
	put_report(r, BROADCAST_COMMITTED);
	return 0;
}

static void put_refusal(struct receiver *r, const struct mu_err *err)
{
	Mu__StepRefused refused = MU__STEP_REFUSED__INIT;

	refused.has_code = refused.has_busy = true;
	refused.code = err->code;
	refused.busy = err->code == MU_ETIMEOUT;
	refused.text = (char *)err->text;
	broadcast_link_put(&r->link, STREAM_REFUSED, 0, &refused.base);
}

static void send_last_message(struct broadcast_link *link)
{
	struct stream_frame ignored;
	int rc = 0;

	link->wake_fd = -1;
	while (!rc && link->out.len)
		rc = broadcast_link_poll(link, BROADCAST_TICK_MSEC, &ignored, NULL);
	if (!rc)
		stream_linger(link->fd, LINGER_MSEC);
}

/* Exiting closes the connections of the subtree at once, whatever its threads are waiting for. */
void broadcast_receiver_run(void)
{
	struct receiver r = {.link = {.fd = STDOUT_FILENO, .wake_fd = -1}};
	struct mu_arena arena = {0};
	struct mu_buf packed = {0};
	struct mu_err err = {0};

	if (files_read_fd(STDIN_FILENO, ORDER_BYTES_MAX, &packed))
		_exit(1);
	const Mu__BroadcastOrder *order = (Mu__BroadcastOrder *)mu_pb_unpack(&mu__broadcast_order__descriptor,
									     packed.data, packed.len, &arena);

	if (!order || order->job_key.len != STREAM_KEY ||
	    stream_import(&r.link.reader, &r.link.out, (struct mu_view){order->link.data, order->link.len}))
		_exit(1);
	r.link.timeout_sec = order->ask->timeout_sec;
	r.self = (struct broadcast_sender){order->step->job, order->job_key.data, order->run_dir,
					   order->step->node};
	broadcast_copy_init(&r.copy, order->ask, &arena);
	(void)prctl(PR_SET_NAME, "muster-bcast");
	(void)sigaction(SIGXFSZ, &(struct sigaction){.sa_handler = SIG_IGN}, NULL);
	if (fork_into_job(order->step, &r.copy, &err) || accept_file(&r, &err) || receive_file(&r, &err))
		put_refusal(&r, &err);
	if (r.copy.fd >= 0)
		broadcast_copy_discard(&r.copy);
	send_last_message(&r.link);
	_exit(0);
}
