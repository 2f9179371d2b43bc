/* Bounds of one JobsImported event. */
#ifndef PROTO_SCHEMA_IMPORT_LIMITS_H
#define PROTO_SCHEMA_IMPORT_LIMITS_H

enum {
	MU_IMPORT_EVENT_BYTES = 192 << 10, /* encoded; well below the size of a log entry */
	MU_IMPORT_EVENT_NODES = 200000,	   /* of all its runs together, each of which becomes an AllocNode */
};

/* The number of Slurm's ".interactive" step, which only imported records have. */
#define MU_IMPORT_STEP_INTERACTIVE 4294967290u

#endif
