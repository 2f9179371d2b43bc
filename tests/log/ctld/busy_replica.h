/* Stands in for the replica in tests of the mailbox: the loop has always been busy for too long. */
#ifndef TESTS_LOG_CTLD_BUSY_REPLICA_H
#define TESTS_LOG_CTLD_BUSY_REPLICA_H

void busy_replica_next_iteration(void);

#endif
