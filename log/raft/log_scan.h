/* log/raft/log_scan.h: checks the files of a Raft log without changing them.
 *
 * libraft takes any bad batch in an open segment for a torn write and cuts the file there, so this check must
 * come before it loads the log. */
#ifndef LOG_RAFT_LOG_SCAN_H
#define LOG_RAFT_LOG_SCAN_H

#include "log/raft/replica.h"

struct log_scan {
	/* Set by the caller; may be NULL. Gets every readable entry in order, also after damage. POS is 0 where it
	 * is unknown. ENTRY is borrowed, and NULL where entries are missing. */
	void (*visit)(void *arg, uint64_t pos, const struct log_entry *entry);
	void *arg;

	struct mu_err damage;	     /* the first that was found; code 0: none */
	struct log_pointer snapshot; /* position 0: there is none */
	uint64_t last_pos;
	uint64_t term;	  /* the highest of any readable entry or snapshot */
	unsigned members; /* in the last readable configuration */
	bool empty;	  /* neither entries nor a snapshot */
	bool from_start;  /* it has every entry since position 1, so it does not need its snapshot */
	bool unowned;	  /* made by log_create, and not recovered yet */
};

/* Reads the log in DIR, which may be missing. Returns 0, also for a damaged log, or MU_EIO if a file cannot be
 * read for another reason, such as its permissions. Blocks. Beside a running replica, a write in progress can
 * look like damage. */
int log_scan(const char *dir, struct log_scan *scan, struct mu_err *err);

#endif
