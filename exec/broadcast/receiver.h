/* exec/broadcast/receiver.h: the process that stores a broadcast on a node, and forwards it to the node's subtree.
 *
 * The agent starts itself with this option. Standard input is a Mu__BroadcastOrder, and standard output is the sender's
 * connection. The work is done by a child in the job's cgroup, with the job's user, groups and private directories. The
 * parent stays outside the cgroup, to remove the temporary file if the child is killed. Both outlive the agent. */
#ifndef EXEC_BROADCAST_RECEIVER_H
#define EXEC_BROADCAST_RECEIVER_H

#define BROADCAST_RECEIVER_OPTION "receive-broadcast"

_Noreturn void broadcast_receiver_run(void);

#endif
