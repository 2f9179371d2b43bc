/* log/broadcast/tree.h: sends a file to a list of nodes. sbcast and each forwarding node use it in the same way.
 *
 * The list is cut into at most `width` branches of equal size. The first node of a branch gets the file and the rest
 * of the branch, which it treats likewise. If that node fails, the branch starts again with the next one. So a failure
 * costs its sender at most one more copy, and no other node its file.
 *
 * Each branch has a thread, which reads the file from the disk at its own pace. Memory therefore depends only on the
 * width, and encryption uses several CPUs. No node moves its copy into place before all have checked the destination.
 * Otherwise a second try, or a node that shares the directory, would find the file of this same broadcast there. */
#ifndef LOG_BROADCAST_TREE_H
#define LOG_BROADCAST_TREE_H

#include <sys/stat.h>

#include "log/broadcast/offer.h"

struct broadcast_tree;

struct broadcast_status {
	size_t failed_nodes;
	bool is_stored, is_committed; /* on every node that has not failed */
	bool met_unknown_job; /* since the last call, a node did not know the job, which may have ended */
};

/* Starts to send FILE to the nodes of ASK. If ORIGINAL is not NULL, the file must keep its size and modification time.
 * All arguments are borrowed until the tree is freed. The tree is narrower than ASK says if this process lacks
 * descriptors or threads. Returns NULL after an error. */
struct broadcast_tree *broadcast_tree_new(const struct broadcast_sender *sender, const Mu__BroadcastAsk *ask,
					  int file, const struct stat *original, struct mu_err *err);
/* Nodes discard what is not committed. Blocks until the threads have ended, which can take the timeout. Accepts NULL. */
void broadcast_tree_free(struct broadcast_tree *tree);

/* Tells how much of the file is there to be sent, and whether to commit it. Call it at least once in BROADCAST_TICK_MSEC,
 * since the nodes give up on a sender that hangs. Returns 0, or MU_EIO if the file cannot be read or has changed. */
int broadcast_tree_advance(struct broadcast_tree *tree, uint64_t available_bytes, bool commit,
			   struct broadcast_status *ret, struct mu_err *err);
/* Readable when broadcast_tree_advance has news. */
int broadcast_tree_wake_fd(const struct broadcast_tree *tree);

/* Records that NODE has failed, unless that is known. Nodes are numbered as in Mu__BroadcastFailure. */
void broadcast_tree_fail_node(struct broadcast_tree *tree, size_t node, int code, const char *text);
/* NULL unless NODE has failed. Valid until the tree is freed. */
const Mu__BroadcastFailure *broadcast_tree_failure(struct broadcast_tree *tree, size_t node);
/* The failures so far, in the order of the nodes. Valid until the tree is freed. */
Mu__BroadcastReport broadcast_tree_report(struct broadcast_tree *tree);

#endif
