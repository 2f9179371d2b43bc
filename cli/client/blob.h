/* Fetches a job's stored script or environment. */
#ifndef CLI_CLIENT_BLOB_H
#define CLI_CLIENT_BLOB_H

#include "cli/client/cli.h"

/* HASH is one of the hashes in the specification of JOB. OUT must be empty, and becomes a valid string. */
int cli_blob_fetch(struct cli *c, uint32_t job, ProtobufCBinaryData hash, struct mu_buf *out,
		   struct mu_err *err);

#endif
