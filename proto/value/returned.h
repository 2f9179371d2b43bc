/* proto/value/returned.h: the record that a job leaves when it returns to Slurm. Pure.
 *
 * Root has cancelled it, and its AdminComment is MU_RETURNED_NOTE and then its ID in Slurm. */
#ifndef PROTO_VALUE_RETURNED_H
#define PROTO_VALUE_RETURNED_H

#include <stdlib.h>
#include <string.h>

#include "proto/schema/pb.h"
#include "proto/value/states.h"

#define MU_RETURNED_NOTE "Returned to Slurm as job "

/* The ID in Slurm of the job of ROW, or 0 if it has not returned. */
static inline uint32_t mu_job_returned_as(const Mu__JobRow *row)
{
	const char *note = row->spec ? row->spec->admin_comment : NULL;
	size_t len = strlen(MU_RETURNED_NOTE);

	if (row->state != JOB_CANCELLED || row->cancelled_by || !note ||
	    strncmp(note, MU_RETURNED_NOTE, len) != 0)
		return 0;
	return (uint32_t)strtoul(note + len, NULL, 10);
}

#endif
