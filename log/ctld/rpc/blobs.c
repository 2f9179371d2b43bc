/* log/ctld/rpc/blobs.c: see blobs.h. */
#include "log/ctld/rpc/blobs.h"

#include <string.h>

#include "log/ctld/commit/propose.h"
#include "log/ctld/runtime/req_blobs.h"
#include "proto/base/hash.h"
#include "proto/schema/pieces.h"
#include "proto/value/export_mask.h"
#include "query/store/view.h"

static struct mu_hash *blob_slot(struct ctl *c, const uint8_t *hash)
{
	return &c->blob_held[(hash[0] | (unsigned)hash[1] << 8) % CTL_BLOBS_HELD];
}

/* From memory alone: the view would know of older ones too, but its disk may be slow, and a blob that comes twice is kept once. */
static bool blob_known(struct ctl *c, const uint8_t *hash)
{
	return !memcmp(blob_slot(c, hash)->b, hash, MU_HASH_BYTES);
}

void ctl_blob_committed(struct ctl *c, struct mu_view blob)
{
	struct mu_hash hash;

	mu_hash_bytes(blob.data, blob.len, &hash);
	*blob_slot(c, hash.b) = hash;
}

static struct mu_view piece_at(struct mu_view data, size_t off)
{
	return (struct mu_view){data.data + off,
				data.len - off < MU_PIECE_BYTES ? data.len - off : MU_PIECE_BYTES};
}

static void hash_pieces(struct ctl_req *req, struct mu_view data, struct ctl_hashed *ret)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	size_t n = 0;

	ret->piece = mu_arena_alloc(&req->arena, (data.len / MU_PIECE_BYTES + 1) * sizeof *ret->piece);
	mu_buf_str(&list, MU_PIECES_HEAD);
	for (size_t off = 0; off < data.len; off += MU_PIECE_BYTES, n++) {
		struct mu_view piece = piece_at(data, off);

		mu_hash_bytes(piece.data, piece.len, &ret->piece[n]);
		mu_buf_add(&list, ret->piece[n].b, MU_HASH_BYTES);
	}
	ret->list = (struct mu_view){mu_arena_dup(&req->arena, list.data, list.len), list.len};
	mu_hash_bytes(ret->list.data, ret->list.len, &ret->list_hash);
}

void ctl_req_hash(struct ctl_req *req)
{
	const Mu__SubmitAsk *ask =
	    req->request->ask_case == MU__REQUEST__ASK_SUBMIT ? req->request->submit : NULL;

	if (!ask || !ask->n_blob)
		return;
	req->hashed = mu_arena_alloc(&req->arena, ask->n_blob * sizeof *req->hashed);
	memset(req->hashed, 0, ask->n_blob * sizeof *req->hashed);
	for (size_t i = 0; i < ask->n_blob; i++) {
		struct mu_view data = {ask->blob[i]->data.data, ask->blob[i]->data.len};

		if (data.len > CTL_BLOB_MAX)
			continue; /* refused by its length */
		mu_hash_bytes(data.data, data.len, &req->hashed[i].whole);
		if (data.len > CTL_BLOB_INLINE)
			hash_pieces(req, data, &req->hashed[i]);
	}
}

static bool is_hash(const ProtobufCBinaryData *named, const ProtobufCBinaryData *hash)
{
	return named->len == MU_HASH_BYTES && hash->len == MU_HASH_BYTES &&
	       !memcmp(named->data, hash->data, MU_HASH_BYTES);
}

/* Has blob I of the submission pieces that must be in the log before it? What the job does not name, or names wrongly, has none. */
static bool in_pieces(const struct ctl_req *req, size_t i)
{
	const Mu__SubmitAsk *ask = req->request->submit;
	const ProtobufCBinaryData *hash = &ask->blob[i]->hash;

	return req->hashed[i].piece && hash->len == MU_HASH_BYTES &&
	       !memcmp(req->hashed[i].whole.b, hash->data, MU_HASH_BYTES) &&
	       (is_hash(&ask->spec->script_hash, hash) || is_hash(&ask->spec->env_hash, hash) ||
		is_hash(&ask->spec->kept_script_hash, hash));
}

bool ctl_blobs_have_pieces(const struct ctl_req *req)
{
	for (size_t i = 0; i < req->request->submit->n_blob; i++)
		if (in_pieces(req, i))
			return true;
	return false;
}

/* Proposes the next pieces of blob I, of which *AT pieces of all blobs lie before; false while there are more than *LEFT. */
static bool send_pieces(struct ctl *c, struct ctl_req *req, size_t i, unsigned *at, unsigned *left)
{
	const struct ctl_hashed *h = &req->hashed[i];
	struct mu_view data = {req->request->submit->blob[i]->data.data,
			       req->request->submit->blob[i]->data.len};

	for (size_t off = 0, n = 0; off < data.len; off += MU_PIECE_BYTES, n++) {
		if ((*at)++ < req->sent || blob_known(c, h->piece[n].b))
			continue;
		if (!*left)
			return false;
		--*left;
		req->sent = *at;
		(void)ctl_propose_blob(c, piece_at(data, off), req);
	}
	if ((*at)++ >= req->sent) {
		req->sent = *at;
		(void)ctl_propose_blob(c, h->list, req);
	}
	return true;
}

bool ctl_blobs_send_slice(struct ctl *c, struct ctl_req *req)
{
	unsigned at = 0, left = CTL_BLOB_SLICE;

	for (size_t i = 0; i < req->request->submit->n_blob; i++)
		if (in_pieces(req, i) && !send_pieces(c, req, i, &at, &left))
			return false;
	return true;
}

int ctl_blobs_take(struct ctl *c, struct ctl_req *req, Mu__SubmitAsk *ask, protobuf_c_boolean has,
		   ProtobufCBinaryData *hash, const char *what, struct mu_err *err)
{
	if (!has)
		return 0;
	if (hash->len != MU_HASH_BYTES)
		return mu_fail(err, MU_EPROTO, "The hash of the %s has %zu bytes, not %d.", what, hash->len,
			       MU_HASH_BYTES);
	for (size_t i = 0; i < ask->n_blob; i++) {
		ProtobufCBinaryData *d = &ask->blob[i]->data;

		if (ask->blob[i]->hash.len != MU_HASH_BYTES ||
		    memcmp(ask->blob[i]->hash.data, hash->data, MU_HASH_BYTES) != 0)
			continue;
		if (d->len > CTL_BLOB_MAX)
			return mu_fail(err, MU_ELIMIT, "The %s has %zu bytes; at most %d are allowed.", what,
				       d->len, CTL_BLOB_MAX);
		if (memcmp(req->hashed[i].whole.b, hash->data, MU_HASH_BYTES) != 0)
			return mu_fail(err, MU_EPROTO, "The %s does not match its hash.", what);
		if (req->hashed[i].piece) /* they are proposed; what names them all is their list */
			hash->data = req->hashed[i].list_hash.b;
		else if (!blob_known(c, hash->data) &&
			 ctl_propose_blob(c, (struct mu_view){d->data, d->len}, req))
			return mu_fail(err, MU_EBUSY, "Cannot append the %s to the log now; try again.",
				       what);
		return 0;
	}
	/* Root or SlurmUser (rights.c) names what the log has already (muster undo): rare enough to look on
	 * the disk. */
	MU_CLEANUP(mu_buf_free) struct mu_buf stored = {0};
	if (blob_known(c, hash->data) || view_blob_get(c->view, hash->data, &stored, err) == 0)
		return 0;
	return mu_fail(err, MU_EPROTO, "The %s was not sent with the request.", what);
}

Mu__Blob *ctl_blob_kept_script(ProtobufCBinaryData script, Mu__JobSpec *spec, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf masked = {0};

	spec->has_kept_script_hash =
	    mu_export_mask((struct mu_view){script.data, script.len}, MU_EXPORT_SCRIPT, &masked);
	spec->kept_script_hash = (ProtobufCBinaryData){0};
	if (!spec->has_kept_script_hash)
		return NULL;
	Mu__Blob *blob = ctl_blob_make(
	    (ProtobufCBinaryData){masked.len, mu_arena_dup(arena, masked.data, masked.len)}, arena);

	spec->kept_script_hash = blob->hash;
	return blob;
}

static const Mu__Blob *find_blob(const Mu__SubmitAsk *ask, const ProtobufCBinaryData *hash)
{
	for (size_t i = 0; i < ask->n_blob; i++)
		if (is_hash(&ask->blob[i]->hash, hash))
			return ask->blob[i];
	return NULL;
}

bool ctl_blobs_add_kept_script(struct ctl_req *req)
{
	Mu__SubmitAsk *ask = req->request->ask_case == MU__REQUEST__ASK_SUBMIT ? req->request->submit : NULL;

	if (!ask || !ask->spec)
		return false;
	for (size_t i = 0; i < ask->n_component; i++)
		(void)ctl_blob_kept_script((ProtobufCBinaryData){0}, ask->component[i], &req->arena);
	const Mu__Blob *script = find_blob(ask, &ask->spec->script_hash);

	if (!script && ask->spec->script_hash.len) /* A restored job names what the log has already. */
		return false;
	Mu__Blob *kept =
	    ctl_blob_kept_script(script ? script->data : (ProtobufCBinaryData){0}, ask->spec, &req->arena);

	if (!kept || find_blob(ask, &kept->hash))
		return false;
	ctl_blobs_add(req, kept);
	return true;
}
