/* log/ctld/rpc/blobs.h: puts the script and the environment of a submission into the log, large ones in pieces. */
#ifndef LOG_CTLD_RPC_BLOBS_H
#define LOG_CTLD_RPC_BLOBS_H

#include "log/ctld/runtime/req.h"

/* fills REQ->hashed; any thread but the core's, where it is large */
void ctl_req_hash(struct ctl_req *req);
/* need not be proposed again, for a while */
void ctl_blob_committed(struct ctl *c, struct mu_view blob);
/* Whether the submission has pieces that must be in the log before it. */
bool ctl_blobs_have_pieces(const struct ctl_req *req);
/* Proposes the next CTL_BLOB_SLICE pieces. True after the last. */
bool ctl_blobs_send_slice(struct ctl *c, struct ctl_req *req);
/* If HAS is set, checks the blob that HASH names and proposes it unless the log has it. WHAT names it in errors. */
int ctl_blobs_take(struct ctl *c, struct ctl_req *req, Mu__SubmitAsk *ask, protobuf_c_boolean has,
		   ProtobufCBinaryData *hash, const char *what, struct mu_err *err);

/* A script with values of --export is purged with the environment. The result is the copy without them that is kept
 * instead, or NULL if SCRIPT has none. Sets or clears kept_script_hash of SPEC, whatever the client has sent. */
Mu__Blob *ctl_blob_kept_script(ProtobufCBinaryData script, Mu__JobSpec *spec, struct mu_arena *arena);
/* Does that for REQ if it is a submission. True if it has added a blob. */
bool ctl_blobs_add_kept_script(struct ctl_req *req);

#endif
