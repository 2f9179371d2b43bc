/* See blob.h. */
#include "cli/client/blob.h"

#include "cli/client/ask.h"

int cli_blob_fetch(struct cli *c, uint32_t job, ProtobufCBinaryData hash, struct mu_buf *out,
		   struct mu_err *err)
{
	mu_buf_str(out, "");
	for (uint64_t total = 1; out->len < total;) {
		Mu__Request request = MU__REQUEST__INIT;
		Mu__BlobAsk ask = MU__BLOB_ASK__INIT;
		Mu__Reply *reply;

		ask.has_hash = ask.has_offset = ask.has_job = true;
		ask.hash = hash;
		ask.offset = out->len;
		ask.job = job;
		request.ask_case = MU__REQUEST__ASK_BLOB;
		request.blob = &ask;
		if (cli_ask_done(c, &request, &reply, err))
			return err->code;
		if (reply->answer_case != MU__REPLY__ANSWER_BLOB || !reply->blob->data.len)
			break;
		mu_buf_add(out, reply->blob->data.data, reply->blob->data.len);
		total = reply->blob->total;
	}
	return 0;
}
