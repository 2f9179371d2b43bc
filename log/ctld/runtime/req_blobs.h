/* log/ctld/runtime/req_blobs.h: adds a script or environment to a submission. */
#ifndef LOG_CTLD_RUNTIME_REQ_BLOBS_H
#define LOG_CTLD_RUNTIME_REQ_BLOBS_H

#include "log/ctld/runtime/req.h"

/* A blob in ARENA that borrows DATA. */
Mu__Blob *ctl_blob_make(ProtobufCBinaryData data, struct mu_arena *arena);
/* Puts BLOB before those of the submission, which are ignored unless the job still names them. REQ must be hashed again. */
void ctl_blobs_add(struct ctl_req *req, Mu__Blob *blob);

#endif
