/* Reconstructs the request of an imported job, as far as its record tells. No file that a user named is opened. */
#ifndef CLI_IMPORT_JOB_REQUEST_H
#define CLI_IMPORT_JOB_REQUEST_H

#include "proto/base/arena.h"
#include "proto/schema/rows.pb-c.h"

enum job_request_form {
	JOB_REQUEST_AS_TYPED,	/* only the options of SubmitLine */
	JOB_REQUEST_AS_RECORDED /* the recorded account, partition, limits and resources */
};

/* In ARENA, borrowing from JOB. NULL if SubmitLine is needed, and is missing or cannot be read without its quotes. */
Mu__JobSpec *job_request_make(const Mu__JobRow *job, enum job_request_form form, struct mu_arena *arena);

#endif
