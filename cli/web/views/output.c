/* cli/web/views/output.c: see output.h. */
#include "cli/web/views/output.h"

#include <sodium.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/ask.h"
#include "cli/web/views/common.h"
#include "log/client/output_ticket.h"
#include "log/net/stream.h"
#include "proto/schema/pb.h"

enum { CONNECT_MSEC = 2000, ANSWER_MSEC = 6000, ANSWER_BYTES_MAX = 2 * OUTPUT_PIECE_BYTES };

static int get_grant(struct web_request *r, Mu__OutputAsk *ask, const Mu__OutputGrant **ret,
		     struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__Reply *reply = NULL;

	request.ask_case = MU__REQUEST__ASK_OUTPUT;
	request.output = ask;
	int code = cli_ask_done(&r->cli, &request, &reply, err);

	if (code)
		return code;
	if (!reply->output || !reply->output->node || !reply->output->addr)
		return mu_fail(err, MU_EPROTO, "The controller's reply names no node");
	*ret = reply->output;
	return 0;
}

static int connect_node(struct web_request *r, const Mu__OutputGrant *grant, int *ret_fd, struct mu_err *err)
{
	bool needs_brackets = strchr(grant->addr, ':') && grant->addr[0] != '[';
	const char *host = needs_brackets ? mu_arena_printf(&r->arena, "[%s]", grant->addr) : grant->addr;

	if (!stream_connect(mu_arena_printf(&r->arena, "tcp://%s:%u", host, grant->port), CONNECT_MSEC,
			    ret_fd, err))
		return 0;
	return mu_fail(err, MU_ECONNECT, "muster-web cannot reach the agent of node %s; use muster logs",
		       grant->node);
}

/* A refusal is not authenticated, so only its text is used. */
static int take_refusal(struct web_request *r, struct mu_view bytes, struct mu_err *err)
{
	const Mu__StepRefused *refusal =
	    (Mu__StepRefused *)mu_pb_unpack(&mu__step_refused__descriptor, bytes.data, bytes.len, &r->arena);

	return mu_fail(err, MU_EBUSY, "%.200s", refusal && refusal->text ? refusal->text : "it refuses");
}

static int exchange(struct web_request *r, int fd, const Mu__OutputGrant *grant, struct mu_buf *answer,
		    struct mu_err *err)
{
	MU_CLEANUP(stream_reader_free) struct stream_reader reader = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	int64_t deadline_msec = cli_mono_msec() + ANSWER_MSEC;
	struct stream_frame frame = {0};
	int code = stream_read_frame(fd, &reader, ANSWER_MSEC, &frame, err); /* the agent's greeting */

	stream_put(&out, STREAM_OUTPUT_ASK, 0, grant->ticket.data, grant->ticket.len);
	if (!code)
		code = stream_send(fd, &reader, &out, err);
	while (!code) {
		int64_t left_msec = deadline_msec - cli_mono_msec();

		code = left_msec > 0 ? stream_read_frame(fd, &reader, (unsigned)left_msec, &frame, err)
				     : MU_ETIMEOUT;
		if (code)
			break;
		if (frame.kind == STREAM_REFUSED)
			return take_refusal(r, frame.payload, err);
		if (frame.kind != STREAM_OUTPUT || answer->len > ANSWER_BYTES_MAX)
			return mu_fail(err, MU_EPROTO, "its answer is malformed");
		if (stream_join(answer, &frame) == 1)
			return 0;
	}
	if (code == MU_ETIMEOUT)
		return mu_fail(err, code, "no answer within %d s; the file system may hang",
			       ANSWER_MSEC / 1000);
	return mu_fail(err, MU_ECONNECT, "the agent has closed the connection");
}

/* If the run's node cannot be reached, another is tried. Should that fail too, the first error is the one to report. */
static int open_connection(struct web_request *r, Mu__OutputAsk *ask, const Mu__OutputGrant **ret_grant,
			   int *ret_fd)
{
	struct mu_err ignored = {0};
	struct mu_err err = {0};

	if (get_grant(r, ask, ret_grant, &r->err) || !*ret_grant)
		return r->err.code;
	if (!connect_node(r, *ret_grant, ret_fd, &err))
		return 0;
	ask->has_other_node = ask->other_node = true;
	if (get_grant(r, ask, ret_grant, &ignored) || connect_node(r, *ret_grant, ret_fd, &ignored))
		return mu_fail(&r->err, err.code, "%s", err.text);
	return 0;
}

static void write_piece(struct web_request *r, const Mu__OutputGrant *grant, const Mu__OutputPiece *piece)
{
	size_t text_bytes = sodium_base64_encoded_len(piece->data.len, sodium_base64_VARIANT_ORIGINAL);
	char *text = mu_arena_alloc(&r->arena, text_bytes);
	struct mu_json j = view_reply(r);

	if (piece->data.len)
		sodium_bin2base64(text, text_bytes, piece->data.data, piece->data.len,
				  sodium_base64_VARIANT_ORIGINAL);
	json_number(&j, "run", grant->run);
	json_text(&j, "node", grant->node);
	json_bytes(&j, "path", grant->path.data, grant->path.len);
	json_unsigned(&j, "size", piece->size);
	json_unsigned(&j, "offset", piece->offset);
	json_text(&j, "base64", text);
}

int view_output(struct web_request *r)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf answer = {0};
	Mu__OutputAsk ask = MU__OUTPUT_ASK__INIT;
	const Mu__OutputGrant *grant = NULL;
	struct mu_err err = {0};
	int64_t run = 0;
	int fd = -1;

	if (view_job_id(r, &ask.job) || view_number(r, "run", 1, UINT32_MAX, &run) ||
	    view_number(r, "offset", -(INT64_C(1) << 53), INT64_C(1) << 53, &ask.offset))
		return r->err.code;
	ask.has_job = ask.has_run = ask.has_offset = ask.has_std_err = true;
	ask.run = (uint32_t)run;
	ask.std_err = web_query_flag(r, "stderr");
	if (open_connection(r, &ask, &grant, &fd) || !grant)
		return r->err.code;
	int code = exchange(r, fd, grant, &answer, &err);

	close(fd);
	const Mu__OutputPiece *piece =
	    code ? NULL : output_piece_open(grant, (struct mu_view){answer.data, answer.len}, &r->arena);

	if (!code && !piece)
		mu_fail(&err, MU_EPROTO, "its answer was altered");
	if (piece && piece->code)
		mu_fail(&err, piece->code, "%s", piece->text ? piece->text : mu_strerror(piece->code));
	if (!piece || piece->code)
		return mu_fail(&r->err, err.code, "Node %s cannot read %.*s: %s", grant->node,
			       (int)grant->path.len, (const char *)grant->path.data, err.text);
	write_piece(r, grant, piece);
	return 0;
}
