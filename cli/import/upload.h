/* Sends spooled records to the cluster as JobsImported events, leaving out those that it has.
 *
 * Each event is applied whole or not at all, so repeating an interrupted upload completes it. */
#ifndef CLI_IMPORT_UPLOAD_H
#define CLI_IMPORT_UPLOAD_H

#include "cli/import/spool.h"

struct upload_result {
	uint64_t added;		/* runs; also set after a failure */
	uint64_t expired;	/* runs that are left out, because retention has purged their period */
	const char *expired_by; /* the key that has purged their period */
	uint32_t next_job_id;	/* of the cluster afterwards */
	uint32_t max_job_id;
	bool ids_continue; /* false: the export's IDs do not fit below MaxJobId */
};

int upload_spool(struct cli *c, struct spool *s, struct upload_result *ret, struct mu_err *err);

#endif
