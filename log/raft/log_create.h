/* log/raft/log_create.h: writes the files of a new Raft log. The functions block, create DIR, and return 0 or
 * MU_EIO. The files are durable when they return. */
#ifndef LOG_RAFT_LOG_CREATE_H
#define LOG_RAFT_LOG_CREATE_H

#include "log/raft/replica.h"

/* A log with no entries, for a member that fetches them again (log_config.lost_log). */
int log_create_empty(const char *dir, struct mu_err *err);

/* What a new log holds. */
struct log_content {
	struct log_pointer snapshot;
	struct mu_buf batches; /* the entries after the snapshot; the owner frees it */
	uint64_t count, term;
};
void log_content_add(struct log_content *content, const struct log_entry *entry);

/* A log with CONTENT. Its only member has NAME, ADDRESS and an unused ID, so no replica can run on it before
 * log_replica_recover. */
int log_create(const char *dir, const struct log_content *content, const char *name, const char *address,
	       struct mu_err *err);

#endif
