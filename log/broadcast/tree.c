/* log/broadcast/tree.c: see tree.h. */
#include "log/broadcast/tree.h"

#include <assert.h>
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <unistd.h>

#include "log/os/clock.h"
#include "log/os/fd_limit.h"
#include "proto/base/alloc.h"
#include "proto/schema/pb.h"

enum {
	STACK_BYTES = 1 << 20,
	FDS_PER_BRANCH = 2, /* looking up an address takes some too */
	PROBE_WIDTH_MAX = 64,
	RETRY_MSEC = 100,
	RETRY_MAX_MSEC = 1000,
	RESTARTS_MAX = 8, /* of one node, after pauses of this sender */
	/* The children of a silent node give up at about the time at which its sender does, and then free their disk space. */
	ORPHANS_MSEC = 4 * BROADCAST_TICK_MSEC,
};

struct branch {
	struct broadcast_tree *tree;
	pthread_t thread;
	size_t head, end; /* its nodes, numbered as in Mu__BroadcastFailure */
	bool is_stored;
};

/* What the tree's owner has last told the branches. */
struct progress {
	uint64_t calls, available_bytes;
	bool commit, stop;
};

struct broadcast_tree {
	const struct broadcast_sender *sender;
	const Mu__BroadcastAsk *ask;
	const struct stat *original;
	int file, wake_fd;
	int64_t start_usec;
	struct branch *branch;
	size_t branches;
	uint32_t probe_width; /* what each branch has descriptors for */

	pthread_mutex_t lock; /* guards all that follows */
	pthread_cond_t advanced;
	struct progress progress;
	size_t branches_stored, branches_ended, failed_nodes;
	bool met_unknown_job;
	struct mu_err read_error;
	Mu__BroadcastFailure **failure; /* by node */
	struct mu_arena arena;
};

/* One try to send the file to the head of a branch. */
struct transfer {
	struct branch *branch;
	struct mu_arena arena;
	Mu__BroadcastAsk ask;
	size_t *own_number; /* of each node that the head may report */
	struct broadcast_link link;
	uint64_t sent_bytes;
	enum { SENDING, STORED, COMMITTING, COMMITTED } phase;
};

/* ---- shared state ---- */

/* Waits until the owner has made more calls than SEEN_CALLS. */
static struct progress await_progress(struct broadcast_tree *tree, uint64_t seen_calls)
{
	pthread_mutex_lock(&tree->lock);
	while (tree->progress.calls <= seen_calls && !tree->progress.stop)
		pthread_cond_wait(&tree->advanced, &tree->lock);
	struct progress progress = tree->progress;

	pthread_mutex_unlock(&tree->lock);
	return progress;
}

static struct progress current_progress(struct broadcast_tree *tree)
{
	return await_progress(tree, 0);
}

const Mu__BroadcastFailure *broadcast_tree_failure(struct broadcast_tree *tree, size_t node)
{
	assert(node <= tree->ask->n_node);
	pthread_mutex_lock(&tree->lock);
	const Mu__BroadcastFailure *failure = tree->failure[node];

	pthread_mutex_unlock(&tree->lock);
	return failure;
}

static void note_unknown_job(struct broadcast_tree *tree)
{
	pthread_mutex_lock(&tree->lock);
	tree->met_unknown_job = true;
	pthread_mutex_unlock(&tree->lock);
}

void broadcast_tree_fail_node(struct broadcast_tree *tree, size_t node, int code, const char *text)
{
	Mu__BroadcastFailure failure = MU__BROADCAST_FAILURE__INIT;

	assert(node <= tree->ask->n_node);
	failure.node = (uint32_t)node;
	failure.code = code;
	pthread_mutex_lock(&tree->lock);
	if (!tree->failure[node]) {
		failure.text = mu_arena_strdup(&tree->arena, text);
		tree->failure[node] = mu_arena_dup(&tree->arena, &failure, sizeof failure);
		tree->failed_nodes++;
	}
	pthread_mutex_unlock(&tree->lock);
}

static void count_branch(struct broadcast_tree *tree, size_t *counter)
{
	pthread_mutex_lock(&tree->lock);
	assert(*counter < tree->branches);
	++*counter;
	pthread_mutex_unlock(&tree->lock);
	(void)eventfd_write(tree->wake_fd, 1);
}

static void mark_stored(struct branch *branch)
{
	if (!branch->is_stored)
		count_branch(branch->tree, &branch->tree->branches_stored);
	branch->is_stored = true;
}

static void stop_branches(struct broadcast_tree *tree, const char *read_error)
{
	pthread_mutex_lock(&tree->lock);
	if (read_error)
		mu_fail(&tree->read_error, MU_EIO, "%s", read_error);
	tree->progress.stop = true;
	pthread_cond_broadcast(&tree->advanced);
	pthread_mutex_unlock(&tree->lock);
}

/* ---- one transfer ---- */

static struct transfer transfer_init(struct branch *branch)
{
	struct broadcast_tree *tree = branch->tree;
	size_t nodes = branch->end - branch->head;
	struct transfer t = {.branch = branch, .ask = *tree->ask, .link.fd = -1};

	/* Its nodes have checked the destination, and some may have committed since. */
	if (branch->is_stored)
		t.ask.replace = true;
	t.ask.node = (Mu__BroadcastNode **)mu_arena_alloc(&t.arena, nodes * sizeof(Mu__BroadcastNode *));
	t.ask.n_node = 0;
	t.own_number = mu_arena_alloc(&t.arena, nodes * sizeof *t.own_number);
	t.own_number[0] = branch->head;
	for (size_t node = branch->head + 1; node < branch->end; node++) {
		if (broadcast_tree_failure(tree, node))
			continue;
		t.ask.node[t.ask.n_node++] = tree->ask->node[node - 1];
		t.own_number[t.ask.n_node] = node;
	}
	return t;
}

static void transfer_done(struct transfer *t)
{
	broadcast_link_close(&t->link);
	mu_arena_free(&t->arena);
}

/* An agent may be restarting, may not have heard of the job yet, or may be running its Prolog, which has its own limit. */
static bool should_offer_again(struct broadcast_tree *tree, int code, int64_t answered_usec)
{
	if (code == MU_ECONNECT)
		return clock_mono_usec() - answered_usec < BROADCAST_CONNECT_MSEC * INT64_C(1000);
	if (code != MU_EJOBID)
		return code == MU_EBUSY;
	note_unknown_job(tree);
	return clock_mono_usec() - tree->start_usec < tree->ask->timeout_sec * INT64_C(1000000);
}

static int connect_to_head(struct transfer *t, struct mu_err *err)
{
	struct broadcast_tree *tree = t->branch->tree;
	int64_t answered_usec = clock_mono_usec();

	for (unsigned tries = 1;; tries++) {
		t->link = (struct broadcast_link){.fd = -1, .wake_fd = -1, .timeout_sec = t->ask.timeout_sec};
		int rc = broadcast_offer(tree->sender, tree->ask->node[t->branch->head - 1], &t->ask,
					 &t->link, err);

		/* The first try does not count, because an agent also hangs up if this process was paused. */
		if (tries == 1 || rc != MU_ECONNECT)
			answered_usec = clock_mono_usec();
		if (!should_offer_again(tree, rc, answered_usec) || current_progress(tree).stop)
			return rc;
		broadcast_link_close(&t->link);
		clock_sleep_msec(MIN(tries * RETRY_MSEC, RETRY_MAX_MSEC));
	}
}

static bool file_has_changed(const struct broadcast_tree *tree)
{
	const struct stat *before = tree->original;
	struct stat now;

	if (!before || fstat(tree->file, &now))
		return false;
	return now.st_size != before->st_size || now.st_mtim.tv_sec != before->st_mtim.tv_sec ||
	       now.st_mtim.tv_nsec != before->st_mtim.tv_nsec;
}

static void queue_block(struct transfer *t, uint64_t available_bytes)
{
	struct broadcast_tree *tree = t->branch->tree;
	uint8_t block[BROADCAST_BLOCK_MAX];
	size_t block_bytes = MIN(MAX(t->ask.block_bytes, BROADCAST_BLOCK_MIN), sizeof block);
	ssize_t len =
	    pread(tree->file, block, MIN(available_bytes - t->sent_bytes, block_bytes), (off_t)t->sent_bytes);

	if (len < 0) {
		stop_branches(tree, strerror(errno));
		return;
	}
	t->sent_bytes += (uint64_t)len;
	if (len == 0 || (t->sent_bytes == t->ask.size_bytes && file_has_changed(tree)))
		stop_branches(tree, "the file changed during the copy; send it when it is complete");
	else
		broadcast_link_put_block(&t->link, (struct mu_view){block, (size_t)len}, t->ask.compress);
}

static int take_report(struct transfer *t, const struct stream_frame *message, struct mu_err *err)
{
	bool is_stored = t->phase == SENDING && broadcast_message_is(message, BROADCAST_STORED);
	bool is_committed = t->phase == COMMITTING && broadcast_message_is(message, BROADCAST_COMMITTED);
	bool is_interim = broadcast_message_is(message, BROADCAST_FAILURES);
	const Mu__BroadcastReport *report = NULL;

	if (is_stored || is_committed || is_interim)
		report = (Mu__BroadcastReport *)mu_pb_unpack(&mu__broadcast_report__descriptor,
							     message->payload.data, message->payload.len,
							     &t->arena);
	if (!report)
		return broadcast_refusal(message, err);
	for (size_t i = 0; i < report->n_failure; i++) {
		const Mu__BroadcastFailure *failure = report->failure[i];

		if (failure->node > t->ask.n_node)
			return broadcast_refusal(message, err);
		broadcast_tree_fail_node(t->branch->tree, t->own_number[failure->node], failure->code,
					 failure->text);
	}
	if (is_interim)
		return 0;
	t->phase = is_stored ? STORED : COMMITTED;
	mark_stored(t->branch);
	return 0;
}

static bool waits_for_owner(const struct transfer *t)
{
	return !t->link.out.len && (t->phase == STORED || t->sent_bytes < t->ask.size_bytes);
}

/* Returns 0 when the head has committed or the tree is stopped. */
static int send_to_head(struct branch *branch, struct mu_err *err)
{
	MU_CLEANUP(transfer_done) struct transfer t = transfer_init(branch);
	int rc = connect_to_head(&t, err);

	while (!rc && t.phase != COMMITTED) {
		struct progress progress = current_progress(branch->tree);
		int wait_msec = BROADCAST_TICK_MSEC;
		struct stream_frame message;

		if (progress.stop)
			break;
		if (!t.link.out.len && t.sent_bytes < progress.available_bytes) {
			queue_block(&t, progress.available_bytes);
		} else if (t.phase == STORED && progress.commit) {
			broadcast_link_put(&t.link, STREAM_BROADCAST, BROADCAST_COMMIT, NULL);
			t.phase = COMMITTING;
		} else if (waits_for_owner(&t)) {
			(void)await_progress(branch->tree, progress.calls);
			wait_msec = 0;
		}
		rc = broadcast_link_poll(&t.link, wait_msec, &message, err);
		if (!rc && message.kind)
			rc = take_report(&t, &message, err);
		broadcast_link_ping(&t.link);
	}
	return rc;
}

/* ---- branches ---- */

/* Neighbors often fail together, and trying them in turn would take a timeout for each. So the nodes behind a failed
 * head are tested at the same time, with a wide broadcast of no bytes that is never committed. */
static void probe_remaining_nodes(struct branch *branch)
{
	MU_CLEANUP(transfer_done) struct transfer t = transfer_init(branch);
	struct broadcast_tree *tree = branch->tree, *probe = NULL;
	struct broadcast_status status;
	struct mu_err err = {0};

	t.ask.size_bytes = 0;
	t.ask.width = tree->probe_width;
	if (t.ask.width > 1 && t.ask.n_node > 1)
		probe = broadcast_tree_new(tree->sender, &t.ask, -1, NULL, &err);
	if (!probe)
		return;
	probe->probe_width = 0;
	while (!current_progress(tree).stop && !broadcast_tree_advance(probe, 0, false, &status, &err) &&
	       !status.is_stored) {
		if (status.met_unknown_job)
			note_unknown_job(tree);
		(void)poll(&(struct pollfd){probe->wake_fd, POLLIN, 0}, 1, BROADCAST_TICK_MSEC);
	}
	for (size_t node = 1; node <= t.ask.n_node; node++) {
		const Mu__BroadcastFailure *failure = broadcast_tree_failure(probe, node);

		if (failure)
			broadcast_tree_fail_node(tree, t.own_number[node], failure->code, failure->text);
	}
	broadcast_tree_free(probe);
}

static void *run_branch(void *arg)
{
	struct branch *branch = arg;
	struct broadcast_tree *tree = branch->tree;
	unsigned restarts = 0;

	while (!current_progress(tree).stop && branch->head < branch->end) {
		struct mu_err err = {0};

		if (broadcast_tree_failure(tree, branch->head)) {
			branch->head++;
			restarts = 0;
			continue;
		}
		int rc = send_to_head(branch, &err);

		if (!rc || current_progress(tree).stop)
			break;
		if (rc != MU_EBUSY || ++restarts > RESTARTS_MAX)
			broadcast_tree_fail_node(tree, branch->head, rc, err.text);
		if (rc == MU_ETIMEOUT)
			clock_sleep_msec(ORPHANS_MSEC);
		if (rc == MU_ETIMEOUT || rc == MU_ECONNECT)
			probe_remaining_nodes(branch);
	}
	mark_stored(branch);
	count_branch(tree, &tree->branches_ended);
	return NULL;
}

/* The threads wait for the owner's first call, so the nodes can be divided among those that could be started. */
static int start_branches(struct broadcast_tree *tree, struct mu_err *err)
{
	size_t nodes = tree->ask->n_node;
	size_t wanted = MIN(tree->ask->width, nodes);
	size_t affordable = fd_limit_count_free((nodes + wanted) * FDS_PER_BRANCH) / FDS_PER_BRANCH;
	size_t width = MAX(MIN(wanted, affordable), 1);
	pthread_attr_t attributes;
	int error = 0;

	if (!nodes)
		return 0;
	if (affordable > width)
		tree->probe_width = (uint32_t)MIN(affordable / width - 1, PROBE_WIDTH_MAX);
	tree->branch = mu_arena_alloc(&tree->arena, width * sizeof *tree->branch);
	pthread_attr_init(&attributes);
	pthread_attr_setstacksize(&attributes, STACK_BYTES);
	for (; tree->branches < width; tree->branches++) {
		struct branch *branch = &tree->branch[tree->branches];

		branch->tree = tree;
		error = pthread_create(&branch->thread, &attributes, run_branch, branch);
		if (error)
			break;
	}
	pthread_attr_destroy(&attributes);
	if (error && !tree->branches)
		return mu_fail(err, MU_ELIMIT, "cannot start a thread: %s; check ulimit -u", strerror(error));
	for (size_t i = 0; i < tree->branches; i++) {
		tree->branch[i].head = 1 + howmany(nodes * i, tree->branches);
		tree->branch[i].end = 1 + howmany(nodes * (i + 1), tree->branches);
	}
	return 0;
}

/* ---- the owner ---- */

struct broadcast_tree *broadcast_tree_new(const struct broadcast_sender *sender, const Mu__BroadcastAsk *ask,
					  int file, const struct stat *original, struct mu_err *err)
{
	int wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);

	if (wake_fd < 0) {
		mu_fail(err, MU_ELIMIT, "%s; check ulimit -n", strerror(errno));
		return NULL;
	}
	struct broadcast_tree *tree = mu_malloc(sizeof *tree);

	*tree = (struct broadcast_tree){.sender = sender,
					.ask = ask,
					.original = original,
					.file = file,
					.wake_fd = wake_fd,
					.start_usec = clock_mono_usec(),
					.lock = PTHREAD_MUTEX_INITIALIZER,
					.advanced = PTHREAD_COND_INITIALIZER};
	tree->failure = (Mu__BroadcastFailure **)mu_arena_alloc(
	    &tree->arena, (ask->n_node + 1) * sizeof(Mu__BroadcastFailure *));
	if (start_branches(tree, err)) {
		broadcast_tree_free(tree);
		return NULL;
	}
	return tree;
}

void broadcast_tree_free(struct broadcast_tree *tree)
{
	if (!tree)
		return;
	stop_branches(tree, NULL);
	for (size_t i = 0; i < tree->branches; i++)
		pthread_join(tree->branch[i].thread, NULL);
	close(tree->wake_fd);
	mu_arena_free(&tree->arena);
	free(tree);
}

int broadcast_tree_advance(struct broadcast_tree *tree, uint64_t available_bytes, bool commit,
			   struct broadcast_status *ret, struct mu_err *err)
{
	eventfd_t news;

	assert(available_bytes <= tree->ask->size_bytes);
	(void)eventfd_read(tree->wake_fd, &news);
	pthread_mutex_lock(&tree->lock);
	tree->progress.calls++;
	tree->progress.available_bytes = available_bytes;
	tree->progress.commit = commit;
	int rc = tree->read_error.code;

	if (rc)
		*err = tree->read_error;
	else
		*ret = (struct broadcast_status){.failed_nodes = tree->failed_nodes,
						 .is_stored = tree->branches_stored == tree->branches,
						 .is_committed =
						     commit && tree->branches_ended == tree->branches,
						 .met_unknown_job = tree->met_unknown_job};
	tree->met_unknown_job = false;
	pthread_mutex_unlock(&tree->lock);
	pthread_cond_broadcast(&tree->advanced);
	return rc;
}

int broadcast_tree_wake_fd(const struct broadcast_tree *tree)
{
	return tree->wake_fd;
}

Mu__BroadcastReport broadcast_tree_report(struct broadcast_tree *tree)
{
	Mu__BroadcastReport report = MU__BROADCAST_REPORT__INIT;
	size_t nodes = tree->ask->n_node + 1;

	pthread_mutex_lock(&tree->lock);
	report.failure =
	    (Mu__BroadcastFailure **)mu_arena_alloc(&tree->arena, nodes * sizeof(Mu__BroadcastFailure *));
	for (size_t node = 0; node < nodes; node++)
		if (tree->failure[node])
			report.failure[report.n_failure++] = tree->failure[node];
	pthread_mutex_unlock(&tree->lock);
	return report;
}
