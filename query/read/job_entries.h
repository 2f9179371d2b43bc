/* query/read/job_entries.h: rules out, without decoding them, the log entries that have nothing to do with some jobs.
 *
 * An entry stays if it changed the state of one of the jobs, or if one of its events has the ID of one anywhere as a number.
 * An array and a heterogeneous job stand for all of their jobs. */
#ifndef QUERY_READ_JOB_ENTRIES_H
#define QUERY_READ_JOB_ENTRIES_H

#include "query/read/answer.h"
#include "query/store/archive.h"

/* When zeroed, it has every entry. */
struct job_entries {
	struct answer *a;
	uint32_t *id; /* ascending, in the answer's arena */
	size_t id_count;
	struct mu_map positions; /* of the jobs' moments */
	struct mu_buf part;
};

/* For the entries from FIRST to LAST. The keys of JOBS are the IDs. It is left with every entry if there are too many jobs.
 * RET is zeroed, and needs job_entries_done even after an error. */
int job_entries_init(struct answer *a, const struct mu_map *jobs, uint64_t first, uint64_t last,
		     struct job_entries *ret);
int job_entries_has(struct job_entries *entries, const struct view_archived *entry, bool *ret);
void job_entries_done(struct job_entries *entries);

#endif
