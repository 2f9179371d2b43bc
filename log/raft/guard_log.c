/* log/raft/guard_log.c: reads libraft's log in memory. */
#include "log/raft/guard_int.h"

const struct raft_entry *log_guard_entry(const struct raft *r, raft_index index)
{
	const struct raft_log *l = &r->log;
	size_t n = l->front <= l->back ? l->back - l->front : l->size - l->front + l->back;
	if (index <= l->offset || index > l->offset + n)
		return NULL;
	return &l->entries[(l->front + (size_t)(index - 1 - l->offset)) % l->size];
}

raft_term guard_term_of(const struct raft *r, raft_index index)
{
	if (index == r->log.snapshot.last_index)
		return r->log.snapshot.last_term;
	const struct raft_entry *e = log_guard_entry(r, index);
	return e ? e->term : 0;
}
