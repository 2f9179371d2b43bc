/* Bounds of one JobsImported event. */
#ifndef PROTO_SCHEMA_IMPORT_LIMITS_H
#define PROTO_SCHEMA_IMPORT_LIMITS_H

#include <stdint.h>

enum {
	MU_IMPORT_EVENT_BYTES = 192 << 10, /* encoded; well below the size of a log entry */
	MU_IMPORT_EVENT_NODES = 200000,	   /* of all its runs together, each of which becomes an AllocNode */
};

/* When an imported run began; 0 if it never did. After a resize, Slurm makes a new record whose submit time is that of
 * the resize, but whose start is still that of the job. Records of earlier releases have that start. */
static inline int64_t mu_import_run_start_usec(int64_t submit_usec, int64_t start_usec)
{
	return start_usec && start_usec < submit_usec ? submit_usec : start_usec;
}

#endif
