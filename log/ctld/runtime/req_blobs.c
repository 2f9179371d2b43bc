/* log/ctld/runtime/req_blobs.c: see req_blobs.h. */
#include "log/ctld/runtime/req_blobs.h"

#include "proto/base/hash.h"

Mu__Blob *ctl_blob_make(ProtobufCBinaryData data, struct mu_arena *arena)
{
	struct mu_hash *hash = mu_arena_alloc(arena, sizeof *hash);
	Mu__Blob blob = MU__BLOB__INIT;

	blob.has_hash = blob.has_data = true;
	blob.hash = (ProtobufCBinaryData){sizeof hash->b, hash->b};
	blob.data = (ProtobufCBinaryData){data.len, data.len ? data.data : hash->b};
	mu_hash_bytes(blob.data.data, blob.data.len, hash);
	return mu_arena_dup(arena, &blob, sizeof blob);
}

void ctl_blobs_add(struct ctl_req *req, Mu__Blob *blob)
{
	Mu__SubmitAsk *ask = req->request->submit;
	Mu__Blob **list = mu_arena_alloc(&req->arena, (ask->n_blob + 1) * sizeof(void *));

	list[0] = blob;
	for (size_t i = 0; i < ask->n_blob; i++)
		list[i + 1] = ask->blob[i];
	ask->blob = list;
	ask->n_blob++;
}
